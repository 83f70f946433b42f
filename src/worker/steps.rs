//! The last steps of this worker on one queue, for dashboards that show how wake-ups work.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use chrono::TimeDelta;

use crate::model::{Step, TimedStep};
use crate::queue::ServerClock;

/// Steps that are kept while nobody watches.
const KEEP: usize = 128;
/// Similar steps within this time become one, so that a busy worker has at most 40 a second.
const MERGE: Duration = Duration::from_millis(50);
/// Each report repeats the steps of this time, so that a slow reader misses none.
const REPEAT_S: i64 = 3;

#[derive(Debug, Default)]
pub(super) struct Moments {
    new: VecDeque<(Instant, Step)>,
    reported: VecDeque<TimedStep>,
}

impl Moments {
    pub(super) fn add(&mut self, now: Instant, step: Step) {
        let recent = self.new.iter_mut().rev().take(2);
        let mut recent = recent.filter(|(at, _)| now.saturating_duration_since(*at) < MERGE);
        if recent.any(|(_, earlier)| merge(earlier, &step)) {
            return;
        }
        self.new.push_back((now, step));
        if self.new.len() > KEEP {
            self.new.pop_front();
        }
    }

    /// Adds jobs that were recorded as `done`, `failed` or `later`. The worker still has `left` others.
    pub(super) fn finished(&mut self, now: Instant, ids: &[String], how: &str, left: u64) {
        if ids.is_empty() {
            return;
        }
        let steps = self.new.iter().map(|(_, step)| step).rev();
        let claimed =
            steps.chain(self.reported.iter().map(|m| &m.step).rev()).find_map(|step| match step {
                Step::Claimed { id, .. } => Some(id),
                _ => None,
            });
        let id = claimed.filter(|id| ids.contains(id)).cloned();
        self.add(now, Step::Finished { jobs: ids.len() as u64, id, how: how.to_owned(), left });
    }

    /// A scan ended without a job. That isn't worth a step if the scan only followed up on one that found some.
    pub(super) fn found_nothing(&mut self, now: Instant) {
        let last = self.new.back().map(|(_, step)| step).or(self.reported.back().map(|m| &m.step));
        if matches!(last, Some(Step::Looked(_) | Step::Heard(_))) {
            self.add(now, Step::FoundNothing);
        }
    }

    /// The steps to report. `None` if there's no new one.
    pub(super) fn report(&mut self, clock: ServerClock) -> Option<Vec<TimedStep>> {
        if self.new.is_empty() {
            return None;
        }
        for (at, step) in self.new.drain(..) {
            // The server's clock was read again since the last report, so it may be a bit off. Readers rely on the order.
            let after = self.reported.back().map(|last| last.at + TimeDelta::microseconds(1));
            let at = after.map_or(clock.at(at), |after| clock.at(at).max(after));
            self.reported.push_back(TimedStep { at, step });
        }
        let moments = self.reported.iter().cloned().collect();
        let last = self.reported.back().map(|last| last.at - TimeDelta::seconds(REPEAT_S));
        self.reported.retain(|m| last.is_some_and(|last| m.at > last));
        Some(moments)
    }
}

/// Adds a step to an earlier one of the same kind. Returns whether it was possible.
fn merge(earlier: &mut Step, step: &Step) -> bool {
    match (earlier, step) {
        (Step::Heard(n), Step::Heard(more)) => *n += more,
        (Step::Claimed { jobs, .. }, Step::Claimed { jobs: more, .. }) => *jobs += more,
        (
            Step::Finished { jobs, id, how, left },
            Step::Finished { jobs: more, id: named, how: same, left: now_left },
        ) if *how == *same => {
            *jobs += more;
            *left = *now_left;
            if named.is_some() {
                id.clone_from(named);
            }
        }
        _ => return false,
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use chrono::DateTime;

    #[test]
    fn a_busy_worker_keeps_few_steps_and_a_report_repeats_recent_ones() {
        let mut moments = Moments::default();
        let start = Instant::now();
        let clock = ServerClock { read_at: start, time: DateTime::UNIX_EPOCH };
        let ms = |ms| start + Duration::from_millis(ms);
        (0..1000).for_each(|t| moments.add(ms(t), Step::Heard(1)));
        let first = moments.report(clock).unwrap();
        let heard = first.iter().map(|m| if let Step::Heard(n) = m.step { n } else { 0 });
        assert_eq!((first.len(), heard.sum::<u64>()), (20, 1000));
        assert_eq!(moments.report(clock), None);
        moments.add(ms(3_500), Step::FoundNothing);
        let second = moments.report(clock).unwrap();
        assert_eq!(second.last().unwrap().at.timestamp_millis(), 3_500);
        assert!(second.len() > 1 && second.len() <= 21, "{}", second.len());
    }

    #[test]
    fn while_nobody_watches_the_oldest_steps_are_forgotten() {
        let mut moments = Moments::default();
        let start = Instant::now();
        for i in 0..1000 {
            moments.add(start + Duration::from_secs(i), Step::FoundNothing);
        }
        let clock = ServerClock { read_at: start, time: DateTime::UNIX_EPOCH };
        assert_eq!(moments.report(clock).unwrap().len(), KEEP);
    }
}
