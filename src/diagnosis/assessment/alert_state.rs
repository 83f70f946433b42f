//! The state of one alert, and its timers.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::diagnosis::rule::finding::Verdict;
use crate::model::Trouble;

/// Phase of an alert. Times are sample timestamps, from the server's clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    #[default]
    Ok,
    /// The condition is true, but hasn't lasted long enough to fire.
    Pending {
        since: DateTime<Utc>,
    },
    Firing {
        since: DateTime<Utc>,
    },
}

impl Phase {
    pub fn word(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Pending { .. } => "pending",
            Self::Firing { .. } => "firing",
        }
    }

    pub fn is_firing(self) -> bool {
        matches!(self, Self::Firing { .. })
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct State {
    pub phase: Phase,
    /// How long the condition has been observed as true (while pending) or as cleared (while firing), in seconds.
    pub seen_s: f64,
    /// Whether the previous sample counted towards `seen_s`. Only then is the time since that sample added.
    counted: bool,
}

impl State {
    /// Applies a sample's verdict. `dt` is the seconds since the previous sample, or zero after a gap. Returns
    /// `Some(true)` if the alert just fired, `Some(false)` if it just ended.
    pub(super) fn step(
        &mut self,
        verdict: &Verdict,
        at: DateTime<Utc>,
        dt: f64,
        fires_after_s: f64,
        ends_after_s: f64,
    ) -> Option<bool> {
        let counted = std::mem::replace(&mut self.counted, false);
        // After a switchover, this server is a standby, and the old primary's problem is over.
        let is_over = verdict.why_unjudged() == Some(Trouble::ONLY_PRIMARY);
        let verdict = if is_over { &Verdict::Good } else { verdict };
        if verdict.why_unjudged().is_some() {
            return None;
        }
        let is_firing = self.phase.is_firing();
        let (sought, needed) =
            if is_firing { (Verdict::Good, ends_after_s) } else { (Verdict::Bad, fires_after_s) };
        if *verdict != sought {
            *self = Self { phase: if is_firing { self.phase } else { Phase::Ok }, ..Self::default() };
            return None;
        }
        self.counted = true;
        self.seen_s += if counted { dt } else { 0.0 };
        if self.phase == Phase::Ok {
            self.phase = Phase::Pending { since: at };
        }
        (self.seen_s >= needed).then(|| {
            let phase = if is_firing { Phase::Ok } else { Phase::Firing { since: at } };
            *self = Self { phase, ..Self::default() };
            !is_firing
        })
    }
}
