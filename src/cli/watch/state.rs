//! The watch of a command without a screen, with the clock that dates its events.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use crate::cli::{history, print_err};
use crate::config::Settings;
use crate::diagnosis::Watch;
use crate::model::{ErrorDetails, Link, Message, MessageSink, Sample};

pub(in crate::cli) struct State {
    watch: Mutex<Watch>,
    pub(super) start: Instant,
    /// Whether notes and lost connections go to standard error.
    logs: bool,
    /// The reason that was last logged for the current outage.
    logged_loss: Mutex<Option<ErrorDetails>>,
    /// A runner reports all samples of a pass before anything else runs, so this wakes once for each pass.
    pub(super) sampled: Notify,
}

impl State {
    pub(in crate::cli) fn logging(settings: &Settings) -> Arc<Self> {
        Self::new(settings, true)
    }

    pub(in crate::cli) fn quiet(settings: &Settings) -> Arc<Self> {
        Self::new(settings, false)
    }

    fn new(settings: &Settings, logs: bool) -> Arc<Self> {
        let watch = Watch::new(settings.thresholds, settings.worker.fallback.as_secs_f64());
        Arc::new(Self {
            watch: Mutex::new(watch),
            start: Instant::now(),
            logs,
            logged_loss: Mutex::default(),
            sampled: Notify::new(),
        })
    }

    pub(in crate::cli) fn watch(&self) -> MutexGuard<'_, Watch> {
        self.watch.lock()
    }

    fn log_name_doubt(&self, sample: &Sample) {
        let had_doubt = self.watch().newest().any(|last| last.ways.name_doubt.is_some());
        if let Some(why) = sample.ways.name_doubt.as_ref().filter(|_| !had_doubt) {
            print_err(format_args!("pgwake: warning: {why}"));
        }
    }

    /// It leaves room for a past.
    pub(super) fn mono(&self) -> Duration {
        self.start.elapsed() + history::SPAN
    }
}

impl MessageSink for State {
    fn emit(&self, event: Message) {
        match &event {
            Message::Note(note) if self.logs => {
                print_err(format_args!(
                    "pgwake: {}{}",
                    if note.warn { "warning: " } else { "" },
                    note.text
                ));
            }
            Message::Link(Link::Down(loss)) if self.logs => {
                print_err(format_args!("pgwake: lost the connection: {loss}; trying again"));
                *self.logged_loss.lock() = Some(loss.clone());
            }
            Message::Link(Link::Retry { loss, .. }) if self.logs => {
                let logged = self.logged_loss.lock().replace(loss.clone());
                if logged.as_ref() != Some(loss) {
                    print_err(format_args!("pgwake: can't connect: {loss}; trying again"));
                }
            }
            Message::Link(Link::Up(_)) => {
                let logged = self.logged_loss.lock().take();
                if logged.is_some() {
                    print_err("pgwake: connected again");
                }
            }
            Message::Sample(sample) => {
                if self.logs {
                    self.log_name_doubt(sample);
                }
                self.sampled.notify_waiters();
            }
            _ => {}
        }
        self.watch().add(event, self.mono());
    }
}
