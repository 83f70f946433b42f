//! Whether pgwake has seen enough of the waiting jobs to say that all is well.

use crate::diagnosis::rule::figures::OLDEST;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::limits::is_limit_unknown;
use crate::model::Trouble;
use crate::text::age;

/// A figure of the waiting jobs that pgwake didn't get.
#[derive(Clone, Debug)]
pub(crate) struct BlindSpot {
    /// The name of the figure, as `check` has it.
    pub figure: &'static str,
    pub why: String,
}

impl Facts<'_> {
    /// `None` if the number of ready jobs and their age are known, or if the table has no age to know.
    pub(crate) fn blind_spot(&self) -> Option<BlindSpot> {
        let ready = &self.sample.counts.ready;
        if let Some(why) = ready.trouble() {
            return Some(BlindSpot { figure: "ready", why: why.to_string() });
        }
        let why = why_age_is_unknown(*self)?;
        Some(BlindSpot { figure: OLDEST, why })
    }
}

fn why_age_is_unknown(facts: Facts<'_>) -> Option<String> {
    if let Some(why) = &facts.sample.ways.zone_doubt {
        return Some(why.clone());
    }
    let oldest = &facts.sample.vitals.oldest_ready;
    // A library's own bound is a limit of its table, like a missing due time. No read has fallen short.
    let is_read_in_part =
        oldest.is_bound() && (facts.sample.survey.is_some() || !facts.sample.ways.puts_jobs_off);
    match oldest.trouble() {
        Some(Trouble::NotApplicable(_)) => None,
        Some(why) => Some(why.to_string()),
        // A lower bound can prove that a job is late, but never that none is.
        None if is_read_in_part && facts.waits().longest_s <= facts.thresholds().oldest_ready_s => {
            let why = facts.sample.survey.as_ref().and_then(|survey| survey.why_age.as_ref());
            let why = why.map_or_else(String::new, |why| format!(" ({why})"));
            Some(format!("only a lower bound is known, ≥{}{why}", age(facts.waits().longest_s)))
        }
        None if is_limit_unknown(facts) => Some(format!(
            "types have their own limits, and not all jobs that have waited up to {} were read for their type",
            age(facts.waits().longest_s)
        )),
        None => None,
    }
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, TimeDelta};

    use crate::config::Thresholds;
    use crate::diagnosis::findings::calm;
    use crate::diagnosis::views::check::{Ranges, check};
    use crate::diagnosis::{Level, Watch};
    use crate::model::{Limits, Reading, Sample, Trouble, WorkerSessions};

    /// A library's queue with 70,000 ready jobs and no worker's session.
    fn backlog(second: i64, oldest: Reading<Option<f64>>) -> Sample {
        let mut s = calm("oban");
        s.taken_at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        s.counts.ready = Reading::at_least(10_000, s.taken_at);
        s.vitals.oldest_ready = oldest;
        s.workers = Reading::unknown(Trouble::NotApplicable("not reported by Oban".to_owned()));
        s.activity.sessions = Reading::exact(WorkerSessions::default(), s.taken_at);
        s
    }

    fn unknown_ages() -> [Reading<Option<f64>>; 3] {
        [
            Reading::unknown(Trouble::Skipped("no index".to_owned())),
            Reading::unknown(Trouble::TimedOut),
            Reading::at_least(Some(2.0), DateTime::UNIX_EPOCH),
        ]
    }

    #[test]
    fn a_queue_whose_age_was_not_got_is_unknown_although_jobs_finish() {
        for oldest in unknown_ages() {
            let mut tracker = Watch::new(Thresholds::default(), 30.0);
            let mut sample = backlog(0, oldest);
            sample.flow.done = Reading::estimate(5.0, sample.taken_at);
            tracker.observe(&sample, None);
            assert_eq!(tracker.diagnose(&sample).level, Level::Unknown);
            let (level, line) = check(&[sample], &tracker, &Ranges::default());
            assert_eq!(level, Level::Unknown, "{line}");
            assert!(line.contains("oban oldest_ready_job_age "), "{line}");
        }
    }

    #[test]
    fn a_table_without_times_is_ok_only_once_a_job_has_started() {
        let mut sample = backlog(0, Reading::unknown(Trouble::NotApplicable("no due time".to_owned())));
        let tracker = Watch::new(Thresholds::default(), 30.0);
        assert_eq!(check(std::slice::from_ref(&sample), &tracker, &Ranges::default()).0, Level::Unknown);
        assert_eq!(tracker.diagnose(&sample).level, Level::Unknown);
        sample.activity.pace.as_mut().unwrap().last_progress = Some(sample.taken_at);
        let (level, line) = check(&[sample], &Watch::new(Thresholds::default(), 30.0), &Ranges::default());
        assert_eq!(level, Level::Ok, "{line}");
        assert!(line.contains("oban: ≥10000 ready (can't see how long jobs wait)"), "{line}");
    }

    fn check_with_six_hours_for_one_type(mut sample: Sample) -> (Level, String) {
        sample.ways.limits.push(Limits {
            job_type: Some("low".to_owned()),
            oldest_ready_s: Some(6.0 * 3_600.0),
            ..Limits::default()
        });
        check(&[sample], &Watch::new(Thresholds::default(), 30.0), &Ranges::default())
    }

    #[test]
    fn a_limit_of_a_type_that_was_not_read_never_falls_back_to_a_stricter_one() {
        for (waited_s, level) in [(30.0, Level::Ok), (1_200.0, Level::Unknown), (30_000.0, Level::Warn)] {
            let mut sample = calm("laravel");
            sample.counts.ready = Reading::exact(4_000, sample.taken_at);
            sample.vitals.oldest_ready = Reading::exact(Some(waited_s), sample.taken_at);
            sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
            sample.activity.pace.as_mut().unwrap().last_progress = Some(sample.taken_at);
            let (found, line) = check_with_six_hours_for_one_type(sample);
            assert_eq!(found, level, "{line}");
        }
    }

    #[test]
    fn a_missing_worker_pages_only_beyond_every_limit_if_types_were_not_read() {
        for (waited_s, level) in [(45.0, Level::Ok), (1_200.0, Level::Unknown), (30_000.0, Level::Critical)]
        {
            let sample = backlog(0, Reading::exact(Some(waited_s), DateTime::UNIX_EPOCH));
            let (found, line) = check_with_six_hours_for_one_type(sample);
            assert_eq!(found, level, "{line}");
        }
    }

    #[test]
    fn alerts_keep_firing_when_the_age_goes_away() {
        for oldest in unknown_ages() {
            let mut tracker = Watch::new(Thresholds::default(), 30.0);
            let mut fired = Vec::new();
            for second in 0..10 {
                let late = backlog(second, Reading::at_least(Some(1800.0), DateTime::UNIX_EPOCH));
                fired.extend(tracker.observe(&late, None).iter().map(|change| change.alert.name));
            }
            assert!(fired.contains(&"no-worker") && fired.contains(&"oldest-ready"), "{fired:?}");
            for second in 10..100 {
                assert_eq!(tracker.observe(&backlog(second, oldest.clone()), None), []);
            }
        }
    }
}
