//! Restores the state of the dashboard at any moment of a recording.

use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Message, Now, Stamped};
use crate::tui::state::{App, Msg, Setup, update};

/// Position and speed of a replay, for the status line.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Playing {
    pub at: Duration,
    pub length: Duration,
    /// 2.0 plays twice as fast as recorded.
    pub speed: f64,
    pub paused: bool,
    /// Explains what is on the screen.
    pub caption: Option<&'static str>,
}

/// A recording and the position up to which its events were applied.
pub struct Playback {
    setup: Setup,
    events: Vec<Stamped>,
    applied: usize,
    at: Duration,
}

impl Playback {
    pub fn new(setup: Setup, mut events: Vec<Stamped>) -> Self {
        // make times increase, in case the clock went back while recording
        let mut latest = 0;
        for event in &mut events {
            latest = event.mono_ms.max(latest);
            event.mono_ms = latest;
        }
        let at = events.first().map_or(Duration::ZERO, mono);
        Self { setup, events, applied: 0, at }
    }

    pub fn app(&self) -> App {
        App::new(self.setup.clone())
    }

    /// Start of the recording on its own monotonic clock.
    pub fn begin(&self) -> Duration {
        self.events.first().map_or(Duration::ZERO, mono)
    }

    pub fn end(&self) -> Duration {
        self.events.last().map_or(Duration::ZERO, mono)
    }

    pub fn now(&self) -> Now {
        Now { mono: self.at, wall: self.wall() }
    }

    pub fn next(&self) -> Option<Duration> {
        self.events.get(self.applied).map(mono)
    }

    pub fn sample_after(&self, at: Duration) -> Option<Duration> {
        self.events.iter().filter(|e| is_sample(e)).map(mono).find(|t| *t > at)
    }

    pub fn sample_before(&self, at: Duration) -> Option<Duration> {
        self.events.iter().rev().filter(|e| is_sample(e)).map(mono).find(|t| *t < at)
    }

    /// Moves `app` forward or back to a moment of the recording. The current screen and selection stay. Always pass
    /// the same `app`, because moving forward only applies the events in between.
    pub fn go(&mut self, app: &mut App, to: Duration) {
        let to = to.clamp(self.begin(), self.end());
        if to < self.at {
            let mut again = self.app();
            self.applied = 0;
            self.apply_until(&mut again, to);
            app.replace_data(again);
        } else {
            self.apply_until(app, to);
        }
        self.at = to;
    }

    fn apply_until(&mut self, app: &mut App, to: Duration) {
        while let Some(event) = self.events.get(self.applied).filter(|e| mono(e) <= to) {
            let now = Now { mono: mono(event), wall: event.wall };
            update(app, Msg::Event(Box::new(event.event.clone())), now);
            self.applied += 1;
        }
    }

    /// The wall-clock time of the last applied event, plus the time elapsed since.
    fn wall(&self) -> DateTime<Utc> {
        self.events.get(self.applied.saturating_sub(1)).map_or(DateTime::UNIX_EPOCH, |e| {
            e.wall + TimeDelta::from_std(self.at.saturating_sub(mono(e))).unwrap_or_default()
        })
    }
}

fn mono(event: &Stamped) -> Duration {
    Duration::from_millis(event.mono_ms)
}

fn is_sample(event: &Stamped) -> bool {
    matches!(event.event, Message::Sample(_))
}
