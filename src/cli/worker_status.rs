//! What a dashboard needs to know about its worker when it quits or is suspended, and how it waits for that worker.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::print_err;
use super::signals::{Request, SAME_REQUEST, Signals};
use crate::text::time_text;
use crate::worker::Exec;

/// The longest wait for a worker after its grace time. A job is given back only after its command has exited, and the
/// server may be slow.
const WORKER_END: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(super) struct WorkerStatus {
    /// The grace time of the worker that runs.
    running: watch::Sender<Option<Duration>>,
    /// Whether a person has ended that grace time.
    is_hurried: watch::Sender<bool>,
    pub commands: Mutex<Option<Exec>>,
}

impl WorkerStatus {
    pub(super) fn set_started(&self, grace: Duration) {
        self.is_hurried.send_replace(false);
        self.running.send_replace(Some(grace));
    }

    pub(super) fn set_stopped(&self) {
        self.running.send_replace(None);
    }

    pub(super) fn is_running(&self) -> bool {
        self.running.borrow().is_some()
    }

    pub(super) async fn until_stopped(&self) {
        let _ = self.running.subscribe().wait_for(Option::is_none).await;
    }

    pub(super) fn hurry(&self) {
        self.is_hurried.send_replace(true);
    }

    pub(super) async fn until_hurried(&self) {
        let _ = self.is_hurried.subscribe().wait_for(|is_hurried| *is_hurried).await;
    }

    /// Waits for `stopped` once the screen is gone. A further signal ends the grace time. Returns whether a signal has
    /// asked the program to quit.
    pub(super) async fn wait_for_stop(&self, stopped: impl Future, signals: &mut Signals) -> bool {
        let grace = self.running.borrow().unwrap_or_default();
        let began = Instant::now();
        let mut end = began + grace + WORKER_END;
        let mut has_explained = false;
        let mut must_quit = false;
        tokio::pin!(stopped);
        loop {
            tokio::select! {
                biased;
                _ = &mut stopped => return must_quit,
                request = signals.next() => {
                    must_quit |= matches!(request, Request::Quit(_));
                    // A closing terminal sends several SIGHUPs.
                    if has_explained && !matches!(request, Request::Resume | Request::Quit("SIGHUP")) {
                        self.hurry();
                        end = end.min(Instant::now() + WORKER_END);
                    }
                }
                () = sleep_until(began + SAME_REQUEST), if !has_explained => {
                    has_explained = true;
                    if self.is_running() {
                        print_err(format_args!(
                            "pgwake: waiting for the worker to stop; its jobs get up to {}, and Ctrl-C ends them now",
                            time_text(grace)
                        ));
                    }
                }
                () = sleep_until(end) => return must_quit,
            }
        }
    }
}
