//! Signals that end, suspend and resume the program.

use std::future::pending;
use std::io;
use std::time::Duration;

use rustix::process;
use tokio::runtime::Handle;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::sleep;

use super::{Failure, Outcome};
use crate::tui::terminal;

/// Sessions get this many pauses to close before the program is suspended. A session whose server doesn't answer
/// takes a second. Unlike a deadline, a count isn't used up while the machine stands still.
const CLOSE_PAUSES: u32 = 300;
const CLOSE_PAUSE: Duration = Duration::from_millis(5);

/// Signals this close together count as one request: the shell, the kernel and `timeout` can each send a signal.
pub(super) const SAME_REQUEST: Duration = Duration::from_secs(1);

pub(super) enum Request {
    /// Shut down gracefully. Holds the signal's name.
    Quit(&'static str),
    Suspend,
    /// The program was resumed after a suspension.
    Resume,
}

pub(super) struct QuitSignals {
    term: Signal,
    hup: Option<Signal>,
    int: Option<Signal>,
}

impl QuitSignals {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self {
            term: signal(SignalKind::terminate())?,
            hup: unless_ignored(SignalKind::hangup())?,
            int: unless_ignored(SignalKind::interrupt())?,
        })
    }

    pub(super) async fn next(&mut self) -> &'static str {
        tokio::select! {
            biased;
            _ = self.term.recv() => "SIGTERM",
            () = wait_for(&mut self.hup) => "SIGHUP",
            () = wait_for(&mut self.int) => "SIGINT",
        }
    }

    /// Waits for a signal, and returns the exit code that a shell would report for it.
    pub(super) async fn next_exit_code(&mut self) -> u8 {
        tokio::select! {
            () = wait_for(&mut self.hup) => 129,
            () = wait_for(&mut self.int) => 130,
            _ = self.term.recv() => 143,
        }
    }
}

/// Runs a command that has no end of its own. A signal ends it in order, with the exit code that a shell would report.
pub(super) async fn until_quit(command: impl Future<Output = Outcome>) -> Outcome {
    let mut signals = QuitSignals::new()?;
    tokio::select! {
        outcome = command => outcome,
        code = signals.next_exit_code() => Err(Failure::already_reported(code)),
    }
}

pub(super) struct Signals {
    quit: QuitSignals,
    suspend: Signal,
    resume: Signal,
}

impl Signals {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self {
            quit: QuitSignals::new()?,
            suspend: signal(SignalKind::from_raw(process::Signal::TSTP.as_raw()))?,
            resume: signal(SignalKind::from_raw(process::Signal::CONT.as_raw()))?,
        })
    }

    /// Waits for the next signal. Suspend comes before resume if both have arrived.
    pub(super) async fn next(&mut self) -> Request {
        tokio::select! {
            biased;
            name = self.quit.next() => Request::Quit(name),
            _ = self.suspend.recv() => Request::Suspend,
            _ = self.resume.recv() => Request::Resume,
        }
    }

    /// Suspends the program and everything else in its shell job, and returns when they run again. Dropped sessions get
    /// time to close first: an open listener that doesn't read would block the server's notification queue.
    pub(super) async fn suspend(&mut self) -> io::Result<()> {
        for _ in 0..CLOSE_PAUSES {
            if Handle::current().metrics().num_alive_tasks() == 0 {
                break;
            }
            sleep(CLOSE_PAUSE).await;
        }
        terminal::stop()?;
        // Consume our own copy of the SIGTSTP that we sent to the whole shell job.
        self.suspend.recv().await;
        Ok(())
    }
}

/// Installs a handler unless the signal is ignored, as it can be under `nohup` or a shell without job control.
fn unless_ignored(kind: SignalKind) -> io::Result<Option<Signal>> {
    if terminal::is_ignored(kind.as_raw_value()) { Ok(None) } else { signal(kind).map(Some) }
}

async fn wait_for(signal: &mut Option<Signal>) {
    match signal {
        Some(signal) => drop(signal.recv().await),
        None => pending().await,
    }
}
