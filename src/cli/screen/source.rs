//! Source of the screen's events: a server or a recording.

use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::Utc;
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TrySendError;

use super::player::Player;
use crate::model::{Intent, Message, Note, Now, Stamped};
use crate::sampler::EventBuffer;
use crate::text::counted;
use crate::tui::state::{self, App};
use crate::worker::time_asleep;

/// Receives every event that the screen shows.
pub type Recorder = Box<dyn FnMut(Stamped) + Send>;

pub(in crate::cli) enum Source {
    Live(Box<Live>),
    Replay(Box<Player>),
}

/// The screen's ends of the channels to the network thread.
pub(in crate::cli) struct Live {
    pub setup: state::Setup,
    pub events: Arc<EventBuffer>,
    pub intents: mpsc::Sender<Intent>,
    /// Zero of the monotonic clock.
    pub start: Instant,
    /// The clock begins with this time, to leave room for a past.
    pub ahead: Duration,
    /// The machine's total time in system sleep, as of `start`.
    pub asleep: Duration,
    pub recorder: Option<Recorder>,
    /// Number of dropped events that were already reported.
    pub dropped: u64,
}

impl Live {
    pub(in crate::cli) fn new(
        setup: state::Setup,
        events: Arc<EventBuffer>,
        intents: mpsc::Sender<Intent>,
        start: Instant,
    ) -> Self {
        Self {
            setup,
            events,
            intents,
            start,
            ahead: Duration::ZERO,
            asleep: time_asleep(),
            recorder: None,
            dropped: 0,
        }
    }
}

impl Source {
    pub(in crate::cli) fn app(&self) -> App {
        match self {
            Self::Live(live) => App::new(live.setup.clone()),
            Self::Replay(player) => player.playback.app(),
        }
    }

    /// Returns the current time. A replay returns the recording's time, and applies all events up to then to `app`.
    pub(in crate::cli) fn advance_to_now(&mut self, app: &mut App) -> Now {
        match self {
            Self::Live(live) => {
                // Whole milliseconds, as in a recording, so that a replay shows the same screens.
                let time = live.ahead + live.start.elapsed() + time_asleep().saturating_sub(live.asleep);
                let ms = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
                Now { mono: Duration::from_millis(ms), wall: Utc::now() }
            }
            Self::Replay(player) => player.sync(app),
        }
    }

    /// Waits for the next event. A live source returns it. A replay returns `None` once a recorded event is due, and
    /// the caller applies that event by calling [`Source::advance_to_now`]. Cancel-safe.
    pub(in crate::cli) async fn next(&self) -> Option<Message> {
        match self {
            Self::Live(live) => Some(live.events.next().await),
            Self::Replay(player) => {
                player.next().await;
                None
            }
        }
    }

    pub(in crate::cli) fn try_next(&self) -> Option<Message> {
        match self {
            Self::Live(live) => live.events.try_next(),
            Self::Replay(_) => None,
        }
    }

    pub(in crate::cli) fn record(&mut self, event: &Message, now: Now) {
        let Self::Live(live) = self else { return };
        if let Some(record) = &mut live.recorder {
            let mono_ms = u64::try_from(now.mono.as_millis()).unwrap_or(u64::MAX);
            record(Stamped { mono_ms, wall: now.wall, event: event.clone() });
        }
    }

    /// Sends an intent to the network thread or the player without blocking. The error says why it was refused.
    pub(in crate::cli) fn send(&mut self, intent: Intent) -> Result<(), &'static str> {
        match self {
            Self::Live(live) => match live.intents.try_send(intent) {
                Ok(()) | Err(TrySendError::Full(Intent::Quit) | TrySendError::Closed(Intent::Quit)) => {
                    Ok(())
                }
                Err(TrySendError::Full(_)) => Err("too many requests are running"),
                Err(TrySendError::Closed(_)) => {
                    Err("the connection to the server has ended; restart pgwake")
                }
            },
            Self::Replay(player) => player.control(&intent),
        }
    }

    /// A warning if the buffer dropped events since the last call.
    pub(in crate::cli) fn dropped_events(&mut self) -> Option<Message> {
        let Self::Live(live) = self else { return None };
        let more = live.events.dropped().checked_sub(live.dropped).filter(|n| *n > 0)?;
        live.dropped += more;
        let text = format!("the terminal was too slow: {} dropped", counted(more, "event"));
        Some(Message::Note(Note { warn: true, text }))
    }
}
