//! When did the newest failures begin, if minutes of success lie between them and earlier ones?
//!
//! Going back in time, a stretch is healthy if hardly any job failed in it, although several would have at the later share.
//!
//! Example: of 60 jobs a minute, all failed for 20 minutes, none for eight, and now all have for two. That began two minutes ago.

use crate::model::Tally;
use crate::model::constants::FEW_FAILED;

/// A shorter time without failures is a part of the incident.
pub(super) const HEALTHY_FOR_S: f64 = 180.0;
const EVERYDAY_SHARE: f64 = 0.1;
/// So many failures don't stay away by chance.
const MISSING_FAILURES: f64 = 8.0;

/// Jobs that ended at about the same time. `at` is the first failure among them, or else the first success.
pub(super) struct Ended {
    pub at: f64,
    pub jobs: Tally,
}

/// `None` if no healthy stretch lies before the newest failures.
pub(super) fn start_of_relapse(newest_first: impl Iterator<Item = Ended>) -> Option<f64> {
    let mut start = None;
    // The first few failures don't show that all jobs fail.
    let mut incident = Tally { failed: 0, succeeded: FEW_FAILED };
    let mut before = Tally::default();
    for ended in newest_first.skip_while(|ended| ended.jobs.failed == 0) {
        add(&mut before, ended.jobs);
        if start.is_none() || share(before) > EVERYDAY_SHARE {
            add(&mut incident, std::mem::take(&mut before));
            start = Some(ended.at);
        } else if start? - ended.at >= HEALTHY_FOR_S {
            let expected = before.succeeded as f64 * share(incident);
            if expected >= MISSING_FAILURES && share(before) * 4.0 < share(incident) {
                return start;
            }
        }
    }
    None
}

fn add(sum: &mut Tally, more: Tally) {
    sum.failed += more.failed;
    sum.succeeded += more.succeeded;
}

fn share(jobs: Tally) -> f64 {
    jobs.failed as f64 / (jobs.failed + jobs.succeeded) as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes the failures of each minute, oldest first.
    fn first_minute(jobs: u64, failed: &[&[u64]]) -> Option<f64> {
        let minutes = failed.concat().into_iter().enumerate().rev();
        let ends = minutes.map(|(minute, failed)| Ended {
            at: minute as f64 * 60.0,
            jobs: Tally { failed, succeeded: jobs - failed },
        });
        Some(start_of_relapse(ends)? / 60.0)
    }

    #[test]
    fn the_example() {
        assert_eq!(first_minute(60, &[&[60; 20], &[0; 8], &[60; 2]]), Some(28.0));
        assert_eq!(first_minute(60, &[&[60; 20], &[2; 8], &[60; 2]]), Some(28.0), "some fail on any day");
    }

    #[test]
    fn a_short_break_or_a_few_lucky_jobs_end_no_incident() {
        assert_eq!(first_minute(60, &[&[60; 20], &[0; 1], &[60; 2]]), None);
        assert_eq!(first_minute(1, &[&[1; 20], &[0; 4], &[1; 20]]), None);
    }
}
