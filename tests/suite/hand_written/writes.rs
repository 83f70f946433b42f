//! What each action writes into the table of a design, as the manual's page on profiles says.

use chrono::TimeDelta;

use super::design::{Clock, Design, Failures, Marks};
use crate::suite::story::{MOST_ATTEMPTS, State};
use crate::suite::table::Change::{self, GiveUp, Release, Retry, RunNow};
use crate::suite::writes::Writes;

impl Design {
    pub fn writes(&self) -> Writes {
        let hours_ahead = match self.clock {
            Clock::Local("Asia/Seoul") => 9,
            Clock::Local("America/Lima") => -5,
            _ => 0,
        };
        let mut writes = Writes::new(TimeDelta::hours(hours_ahead));
        let mut add = |changes: &[Change], role: &str, value: &str| {
            for change in changes {
                writes.add(*change, &self.name(role), value);
            }
        };
        let (set, unset) = if self.marks == Marks::Flags { ("true", "false") } else { ("now", "null") };
        add(&[Release, Retry, GiveUp, RunNow], "updated_at", "now");
        add(&[Retry, RunNow], "run_at", "now");
        // A due time that's null, although its column has a default, becomes the present.
        add(&[Release], "run_at", "kept|now if null");
        add(&[Release, Retry], "status", &self.word("ready"));
        add(&[Release, Retry, GiveUp], "locked_at", unset);
        for role in ["locked_by", "locked_until", "lease_token"] {
            add(&[Release, Retry, GiveUp], role, "null");
        }

        for role in ["failed_at", "cancelled_at", "done_at", "finished_at"] {
            add(&[Retry], role, unset);
        }
        if self.has_max_attempts {
            add(&[Retry], "max_attempts", &(MOST_ATTEMPTS + 1).to_string());
        } else if self.failures == Failures::UsedUp {
            add(&[Retry], "attempts", &self.first_attempt.to_string());
        }

        let stopped = if self.cancels { State::Cancelled } else { State::Failed }.word();
        add(&[GiveUp], "status", &self.word(&stopped));
        add(&[GiveUp], &format!("{stopped}_at"), set);
        add(&[GiveUp], "finished_at", set);
        // It gets a note with the person's name.
        add(&[GiveUp], "last_error", "*");
        writes
    }
}
