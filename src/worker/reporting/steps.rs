//! The last steps of this worker on one queue, for dashboards that show how wake-ups work.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use chrono::TimeDelta;

use crate::model::{Step, TimedStep};
use crate::queue::ServerClock;

/// Maximum number of steps to keep while no dashboard is watching.
const KEEP: usize = 128;
/// Similar steps within this time are merged, so that a busy worker records at most 40 a second.
const MERGE: Duration = Duration::from_millis(50);
/// Each report repeats this many seconds of earlier steps, so that a slow reader misses none.
const REPEAT_S: i64 = 3;

#[derive(Debug, Default)]
pub(crate) struct Moments {
    new: VecDeque<(Instant, Step)>,
    reported: VecDeque<TimedStep>,
}

impl Moments {
    pub(crate) fn add(&mut self, now: Instant, step: Step) {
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

    /// Adds a step for jobs recorded as `done`, `failed` or `later`. `left` is how many jobs the worker still holds.
    pub(crate) fn finished(&mut self, now: Instant, ids: &[String], how: &str, left: u64) {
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

    /// Adds a step for a scan that found no job, unless it was only a follow-up to a scan that found jobs.
    pub(crate) fn found_nothing(&mut self, now: Instant) {
        let last = self.new.back().map(|(_, step)| step).or(self.reported.back().map(|m| &m.step));
        if matches!(last, Some(Step::Looked(_) | Step::Heard(_))) {
            self.add(now, Step::FoundNothing);
        }
    }

    /// The steps to report. `None` if there's no new one.
    pub(crate) fn report(&mut self, clock: ServerClock) -> Option<Vec<TimedStep>> {
        if self.new.is_empty() {
            return None;
        }
        for (at, step) in self.new.drain(..) {
            // The estimate of the server's clock shifts between reports, but readers rely on increasing timestamps.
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

/// Merges `step` into `earlier` if they are of the same kind. Returns whether they were merged.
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
