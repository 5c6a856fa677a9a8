# Copy this to .github/workflows/deploy.yml. It plans on each pull request, and applies on merge.
#
# Set the variable HONEY_DEB_URL to the package of a honey release, and the secrets SSH_KEY and HONEY_STATE_KEY. Add the
# tokens that your configuration reads from the environment below.
name: deploy

on:
  pull_request:
  push:
    branches: [main]

# Never cancel an apply.
concurrency:
  group: deploy-${{ github.ref }}
  cancel-in-progress: false

permissions:
  contents: read
  pull-requests: write

jobs:
  honey:
    runs-on: ubuntu-24.04
    env:
      HCLOUD_TOKEN: ${{ secrets.HCLOUD_TOKEN }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install honey and the keys
        env:
          PACKAGE: ${{ vars.HONEY_DEB_URL }}
          SSH_KEY: ${{ secrets.SSH_KEY }}
          STATE_KEY: ${{ secrets.HONEY_STATE_KEY }}
        run: |
          curl --fail --location --output "$RUNNER_TEMP/honey.deb" "$PACKAGE"
          sudo apt-get install --yes "$RUNNER_TEMP/honey.deb"
          umask 077
          mkdir -p ~/.ssh
          printf '%s\n' "$SSH_KEY" > ~/.ssh/id_ed25519
          printf '%s\n' "$STATE_KEY" > honey-key.txt
      - name: Plan
        if: github.event_name == 'pull_request'
        env:
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.number }}
        run: |
          honey plan --markdown > "$RUNNER_TEMP/plan.md"
          gh pr comment "$NUMBER" --body-file "$RUNNER_TEMP/plan.md" --edit-last --create-if-none
      - name: Apply
        if: github.event_name == 'push'
        run: honey apply --yes
