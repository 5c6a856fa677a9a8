//! Process 1 of a container: starts the command once it has a lease, hands signals on, and takes everything in the
//! container with it when the lease has run out. A start fence alone asks no more once the command runs.

use std::{
    fs, io,
    os::unix::process::CommandExt as _,
    process::{Child, Command},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc::{Sender, channel},
    },
    thread,
    time::Duration,
};

use honey_lease::{FenceStatus, Lease, Order, Terms};
use nix::{
    errno::Errno,
    sys::{
        signal::{SigSet, Signal, kill},
        wait::{WaitStatus, waitpid},
    },
    unistd::{Pid, getpid},
};

use crate::ask;

/// The argument by which the program becomes the command.
pub(crate) const BECOME: &str = "become";
/// This program, also where another version has taken the place of its file.
pub(crate) const ITSELF: &str = "/proc/self/exe";
/// How the container ends when the lease has run out: it may be tried again (`EX_TEMPFAIL`).
const RUN_OUT: u8 = 75;
/// How often the lease is looked at where nothing happens.
const TICK: Duration = Duration::from_secs(1);
/// Questions in the length of a lease: a few that are lost cost nothing.
const QUESTIONS: u32 = 60;
/// A start fence asks as often as a lease of this length, and takes no older answer than that does.
const FOR_START: Duration = Duration::from_mins(1);
/// Signals that are meant for the command.
const HANDED_ON: [Signal; 7] = [
    Signal::SIGHUP,
    Signal::SIGINT,
    Signal::SIGQUIT,
    Signal::SIGTERM,
    Signal::SIGUSR1,
    Signal::SIGUSR2,
    Signal::SIGWINCH,
];

enum Event {
    /// An answer, and when its question was sent.
    Heard(Duration, FenceStatus),
    Signalled(Signal),
    /// The command ended with this code.
    Ended(u8),
}

/// Runs a command as long as the lease allows it; gives back the code that the container ends with.
///
/// # Errors
/// Where this is not process 1 of its container, the command cannot be started, or the machine has no clock.
pub(crate) fn hold(terms: &Terms, command: &[String]) -> io::Result<u8> {
    if getpid().as_raw() != 1 {
        let text = "it has to be process 1 of its container: only then nothing outlives it";
        return Err(io::Error::other(text));
    }
    // In every thread from here on: one of them waits for these.
    let signals: SigSet = HANDED_ON.into_iter().collect();
    signals.thread_block()?;
    let (tell, events) = channel();
    let signals_to = tell.clone();
    thread::spawn(move || {
        while let Ok(signal) = signals.wait() {
            let _ = signals_to.send(Event::Signalled(signal));
        }
    });
    let length = terms.seconds.map_or(FOR_START, Duration::from_secs);
    let listens = Arc::new(AtomicBool::new(true));
    let (name, heard, goes_on) = (terms.name.clone(), tell.clone(), Arc::clone(&listens));
    thread::spawn(move || {
        ask::again_and_again(&name, length / QUESTIONS, &goes_on, |asked, says| {
            let _ = heard.send(Event::Heard(asked, says));
        });
    });

    let mut lease = if terms.seconds.is_some() { Lease::new(length) } else { Lease::for_start(length) };
    let mut log = Log::default();
    let (mut running, mut has_run_out, mut last) = (None, false, None);
    loop {
        while let Some(order) = lease.due(ask::now()?) {
            match order {
                Order::Start => running = Some(start(command, tell.clone())?),
                Order::End => {
                    has_run_out = true;
                    hand_on(Signal::SIGTERM, running);
                    log.log(why_not(last));
                }
                // The kernel ends what is left in a container with its process 1.
                Order::Kill => return Ok(RUN_OUT),
            }
        }
        listens.store(lease.listens(), Ordering::Relaxed);
        match events.recv_timeout(TICK) {
            Ok(Event::Heard(asked, says)) => {
                last = Some(says);
                lease.hear(asked, says);
                // The answers of a short lease leave no tick without an event.
                if says == FenceStatus::Fenced && lease.listens() {
                    log.log(why_not(last));
                }
            }
            Ok(Event::Signalled(signal)) if running.is_some() => hand_on(signal, running),
            // Whoever wants an end has it: nothing has begun.
            Ok(Event::Signalled(signal @ (Signal::SIGINT | Signal::SIGQUIT | Signal::SIGTERM))) => {
                return Ok(code_of(signal));
            }
            Ok(Event::Ended(code)) => return Ok(if has_run_out { RUN_OUT } else { code }),
            Err(_) if running.is_none() => log.log(why_not(last)),
            Ok(Event::Signalled(_)) | Err(_) => {}
        }
    }
}

/// Starts the command, and tells how it ended.
fn start(command: &[String], tell: Sender<Event>) -> io::Result<Pid> {
    let child = Command::new(ITSELF).arg(BECOME).args(command).spawn()?;
    let pid = pid_of(&child);
    thread::spawn(move || tell.send(Event::Ended(ended(&child))));
    Ok(pid)
}

/// Becomes the command, which gets every signal: a new process begins with those blocked that its parent has blocked.
///
/// # Errors
/// Where there is no such program.
pub(crate) fn become_command(program: &str, arguments: &[String]) -> io::Result<u8> {
    SigSet::empty().thread_set_mask()?;
    let error = Command::new(program).args(arguments).exec();
    Err(io::Error::new(error.kind(), format!("{program}: {error}")))
}

/// Asked beside process 1, by a probe: that has a child once the command runs, and none before.
///
/// # Errors
/// Where it has none.
pub(crate) fn has_started() -> io::Result<u8> {
    let processes = fs::read_dir("/proc")?.flatten();
    let mut states = processes.filter_map(|process| fs::read(process.path().join("status")).ok());
    let is_child = |state: Vec<u8>| String::from_utf8_lossy(&state).contains("\nPPid:\t1\n");
    match states.any(is_child) {
        true => Ok(0),
        false => Err(io::Error::other("the command waits for its lease: the container's log says why")),
    }
}

/// Waits for the command, and for every process that lost its parent meanwhile: process 1 has to.
fn ended(command: &Child) -> u8 {
    let command = pid_of(command);
    loop {
        match waitpid(Pid::from_raw(-1), None) {
            Ok(WaitStatus::Exited(pid, code)) if pid == command => return u8::try_from(code).unwrap_or(1),
            Ok(WaitStatus::Signaled(pid, signal, _)) if pid == command => return code_of(signal),
            Err(Errno::ECHILD) => return 1,
            _ => {}
        }
    }
}

fn pid_of(child: &Child) -> Pid {
    Pid::from_raw(i32::try_from(child.id()).unwrap_or(i32::MAX))
}

/// One that has just ended needs no signal.
fn hand_on(signal: Signal, command: Option<Pid>) {
    let _ = command.map(|command| kill(command, signal));
}

/// As a shell has it.
fn code_of(signal: Signal) -> u8 {
    u8::try_from(signal as i32).map_or(1, |signal| 128 + signal)
}

fn why_not(last: Option<FenceStatus>) -> &'static str {
    match last {
        Some(FenceStatus::Fenced) => {
            "not run here: a failover abandoned this cluster, and another one runs it"
        }
        _ => "not run here: no DNS server says that this cluster may",
    }
}

/// The container's log, without repetitions.
#[derive(Default)]
struct Log(&'static str);

impl Log {
    /// Writes in a thread of its own: a log that is stuck must not give a lease more time.
    fn log(&mut self, text: &'static str) {
        if self.0 != text {
            self.0 = text;
            let _ = thread::Builder::new().spawn(move || eprintln!("honey-lease: {text}"));
        }
    }
}
