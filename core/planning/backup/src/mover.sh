#!/bin/sh
# Backs up or restores the volume at /volume/data with restic, or without VOLUME the etcd snapshots below /server. The
# first argument names the action.
#
# Each instance has its own history in the repository, under the host name HOST. A snapshot starts with the tag
# `pending`, because restic also saves one that lacks unreadable files. Only `complete` ones are ever chosen for a restore.
# The result is the container's termination message: one line per snapshot.
set -eu
repository=${VOLUME:+volumes/$VOLUME}
export RESTIC_REPOSITORY="s3:${BUCKET_URL%/}/${repository:-etcd/$HOST}" RESTIC_CACHE_DIR=/tmp/restic TZ=UTC

# As PID 1, the shell must forward the signal, so that restic removes its lock.
trap 'trap "" TERM; kill -TERM 0; wait; exit 143' TERM

# Runs restic with its output in /tmp/out.
attempt() {
    restic --retry-lock 5m --quiet --json "$@" >/tmp/out &
    wait $!
}

fail() {
    case $1 in
    3) why="some files cannot be read" ;;
    10) why="the bucket has no such repository" ;;
    11) why="the repository is locked; a lock whose process is gone expires after 30 minutes" ;;
    12) why="the password does not open the repository" ;;
    *) why="restic failed" ;;
    esac
    echo "$why" >&2
    exit "$1"
}

run() { attempt "$@" || fail $?; }

field() { sed -n "s/.*\"$1\":\"*\([0-9a-f]*\).*/\1/p" /tmp/out; }

# Saves the volume with the tag $1, and sets id and bytes. The relative path makes the owner and mode of the top
# directory part of the snapshot.
save() {
    set -- backup data --host "$HOST" --tag "$@"
    attempt "$@" || {
        status=$?
        [ "$status" = 10 ] || fail "$status"
        run init
        run "$@"
    }
    id=$(field snapshot_id) bytes=$(field total_bytes_processed)
}

mark_complete() {
    run tag --set "complete,$KIND" "$id"
    id=$(field new_snapshot_id)
    report "complete,$KIND"
}

report() { printf '%.8s %s %s %s\n' "$id" "$(date +%Y-%m-%dT%H:%M:%S)" "$1" "$bytes" >/dev/termination-log; }

# Applies the retention, if there is one.
prune() {
    [ -n "${KEEP:-}" ] || return 0
    run forget --host "$HOST" --tag pending --keep-within 1d
    # shellcheck disable=SC2086 # KEEP is a list of flags.
    run forget --host "$HOST" --tag complete --prune $KEEP
}

# Saves what a restore is about to overwrite, unless the newest snapshot has it. Retention never removes it.
keep_aside() {
    [ -z "$(find data -mindepth 1 -maxdepth 1 ! -name lost+found)" ] || save kept --skip-if-unchanged
}

mkdir -p /volume
cd /volume
# After a failover no other process can hold a lock.
[ -z "${BREAK_LOCKS:-}" ] || run unlock --remove-all

case $1 in
backup)
    attempt unlock || true
    # The final copy reads every file: a write through a memory map may not have changed its times.
    if [ "$KIND" = final ]; then save pending --force; else save pending; fi
    mark_complete
    prune
    ;;
# A snapshot opens only with the token of its time.
upload-etcd)
    newest=
    for file in /server/db/snapshots/*; do
        case ${file##*/} in *.part | '*') continue ;; esac
        if [ -z "$newest" ] || [ "$(stat -c %Y "$file")" -ge "$(stat -c %Y "$newest")" ]; then newest=$file; fi
    done
    [ -n "$newest" ] || exit 0
    token=/server/db/tokens/${newest##*/}
    [ -f "$token" ] || token=/server/token
    mkdir data && cp -p "$newest" data/snapshot && cp -p "$token" data/token
    attempt unlock || true
    save pending --time "$(date -r "$newest" '+%Y-%m-%d %H:%M:%S')"
    KIND=etcd
    mark_complete
    prune
    ;;
download-etcd)
    run restore "$SNAPSHOT" --target . --no-lock --verify
    mkdir -p /server/db/snapshots /server/db/tokens
    cp -p data/token "/server/db/tokens/backup-$SNAPSHOT"
    cp -p data/snapshot "/server/db/snapshots/backup-$SNAPSHOT.part"
    mv "/server/db/snapshots/backup-$SNAPSHOT.part" "/server/db/snapshots/backup-$SNAPSHOT"
    ;;
precopy)
    attempt unlock || true
    save pending
    report pending
    ;;
keep)
    keep_aside
    find data -mindepth 1 -maxdepth 1 -exec rm -rf {} +
    ;;
unpack)
    run restore "$SNAPSHOT" --target . --no-lock --sparse --verify
    ;;
restore)
    keep_aside
    run restore "$SNAPSHOT" --target . --no-lock --sparse --verify --delete
    ;;
# Makes the restored data the newest snapshot of this instance. Only metadata is read and written.
adopt)
    save pending --parent "$SNAPSHOT" --ignore-inode
    if [ "$KIND" = precopy ]; then report pending; else mark_complete; fi
    ;;
list)
    attempt snapshots --host "$HOST" --no-lock || { status=$?; [ "$status" = 10 ] || fail "$status"; }
    # A termination message holds 4096 bytes.
    sed 's/{"time"/\n&/g' /tmp/out | sed -n '/"tags":\["pending"\]/d; s/","/,/g; s/^{"time":"\(.\{19\}\).*tags":\["\([a-z,]*\)"\].*"total_bytes_processed":\([0-9]*\).*short_id":"\([0-9a-f]*\).*/\4 \1 \2 \3/p' |
        tail -n 70 >/dev/termination-log
    ;;
verify)
    run check --read-data
    ;;
esac
