//! How many jobs have left a table that keeps no trace of them?
//!
//! 1. The ids' sequence, or the server's count of inserts, says how many rows are new.
//! 2. The counts say by how many the jobs that aren't done have grown.
//! 3. What's missing has left the queue.
//!
//! That needs exact counts, and gives estimates, because an id may be used without a job. `rollbacks` takes off
//! those that the server shows.
//!
//! Example: in 2 s, the sequence goes from 100 to 140, and the open jobs from 50 to 30. So 20 jobs a second arrive, and 30
//! get done.

use super::done_rate::DoneSources;
use super::job_counts::{DONE_WINDOW, JobCounts, needs_second_sample};
use super::lagging_counter::LaggingCounter;
use super::open_inserts::OpenInserts;
use crate::model::{Reading, Trouble, Turnover};

#[derive(Default)]
pub(in crate::estimate) struct Balance {
    /// The passes within [`DONE_WINDOW`], oldest first.
    earlier: Vec<JobCounts>,
    inserts: LaggingCounter,
    open_inserts: OpenInserts,
    last: Entry,
}

/// What one pass adds to the account.
#[derive(Clone, Default)]
pub(in crate::estimate) struct Entry {
    pub arrived: Reading<f64>,
    pub done: DoneSources,
    pub turnover: Option<Turnover>,
}

impl Balance {
    /// The next pass can't be compared with the earlier ones.
    pub(in crate::estimate) fn clear(&mut self) {
        self.earlier.clear();
        self.open_inserts.clear();
    }

    pub(in crate::estimate) fn add(&mut self, mut now: JobCounts, arrivals_lag: bool) -> Entry {
        if arrivals_lag {
            self.inserts.correct(&mut now);
        }
        let may_lack_jobs = self.inserts.may_lack_jobs(now.at);
        self.last = Entry {
            arrived: match self.arrival_rate(&now) {
                Ok(rate) if may_lack_jobs => Reading::at_least(rate, now.at),
                Ok(rate) => Reading::estimate(rate, now.at),
                Err(why) => Reading::unknown(why),
            },
            done: DoneSources {
                lack_of_ids: now.lack_of_ids(),
                ids: match self.missing_rate(&now) {
                    Ok(rate) if may_lack_jobs => Reading::at_least(rate, now.at),
                    Ok(rate) => Reading::estimate(rate, now.at),
                    Err(why) => Reading::unknown(why),
                },
                ..DoneSources::default()
            },
            turnover: self.earlier.last().and_then(|last| now.turnover_since(last)),
        };
        self.last.done.settled_ids = self.open_inserts.add(&now, &self.last.done.ids, self.last.turnover);
        self.earlier.retain(|earlier| now.at - earlier.at < DONE_WINDOW);
        self.earlier.push(now);
        self.last.clone()
    }

    /// For a pass whose counts aren't all of one moment. The next entry covers its time.
    pub(in crate::estimate) fn repeat(&self) -> Entry {
        let turnover = Turnover { seconds: 0.0, inserted: 0, gone: 0, failed: None };
        Entry { turnover: (!self.earlier.is_empty()).then_some(turnover), ..self.last.clone() }
    }

    /// The open jobs of such a pass still show the inserts that the server hasn't counted yet.
    pub(in crate::estimate) fn follow_inserts(&mut self, mut now: JobCounts) {
        self.inserts.correct(&mut now);
    }

    fn arrival_rate(&self, now: &JobCounts) -> Result<f64, Trouble> {
        now.arrived.clone()?;
        let last = self.earlier.last().ok_or_else(needs_second_sample)?;
        Ok(now.inserted_since(last)? as f64 / now.seconds_since(last))
    }

    fn missing_rate(&self, now: &JobCounts) -> Result<f64, Trouble> {
        if let Some(why) = &now.failure {
            return Err(why.clone());
        }
        self.arrival_rate(now)?;
        self.counted_done_rate(now).ok_or_else(needs_second_sample)
    }

    fn counted_done_rate(&self, now: &JobCounts) -> Option<f64> {
        let first = self.earlier.iter().find(|then| then.left().is_some())?;
        let finished = now.finished_since(first)?;
        // In a growing queue where nothing had finished, these may be inserts that aren't committed yet.
        let was_stalled = self.earlier.last()?.finished_since(first).is_some_and(|jobs| jobs <= 0);
        if was_stalled && now.left()? > first.left()? {
            return Some(0.0);
        }
        Some(finished.max(0) as f64 / now.seconds_since(first))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::estimate::account::job_counts::counts;
    use crate::model::Flow;

    fn flow(passes: &[JobCounts]) -> Flow {
        let mut balance = Balance::default();
        let mut entries: Vec<_> = passes.iter().map(|pass| balance.add(pass.clone(), false)).collect();
        let last = entries.pop().unwrap();
        Flow { arrived: last.arrived, done: last.done.rate(), ..Flow::default() }
    }

    #[test]
    fn the_example() {
        let f = flow(&[counts(0, 100, Some(50)), counts(2, 140, Some(30))]);
        assert_eq!(f.arrived.current(), Some(&20.0));
        assert_eq!(f.done.current(), Some(&30.0));
    }

    #[test]
    fn the_first_pass_has_no_rate_and_does_not_say_zero() {
        let f = flow(&[counts(0, 100, Some(50))]);
        assert_eq!((f.arrived.value(), f.done.value()), (None, None));
        assert!(f.arrived.trouble().unwrap().to_string().contains("second sample"));
    }

    #[test]
    fn a_sequence_that_went_backwards_gives_no_rate() {
        let f = flow(&[counts(0, 100, Some(5)), counts(1, 3, Some(5))]);
        assert_eq!(f.arrived.value(), None);
        assert_eq!(f.done.value(), None);
    }

    #[test]
    fn a_counter_that_catches_up_is_no_rate() {
        let mut balance = Balance::default();
        for (second, inserts) in (0..).zip([0, 4, 7, 12, 15, 18, 21]) {
            let entry = balance.add(counts(second, inserts, Some(60 + 3 * second)), true);
            assert_eq!(entry.done.rate().current().unwrap_or(&0.0), &0.0, "second {second}");
        }
    }
}
