//! Decides whether work has moved between two samples. It takes proof: ids, counters and ages alone never count.

use std::collections::{HashSet, VecDeque};

use chrono::{DateTime, Utc};

use super::line::Departures;
use crate::model::constants::{FRESH_ATTEMPTS, SAME_RHYTHM, VANISH_WITHIN_S};
use crate::model::{Lease, Reading, Sample};

/// Tolerance for two measurements of one job's age, in seconds.
const SAME_S: f64 = 0.2;
/// The jobs of this many runs are remembered, to know one that's started again.
const KNOWN_RUNS: usize = 200;

/// The parts of a sample that the next one is compared with.
pub(super) struct Moment {
    pub at: DateTime<Utc>,
    pub oldest_s: Option<f64>,
    /// The age was measured up to this long after `at`.
    delay_s: f64,
    /// Jobs in all states but done, if they were all counted.
    pub undone: Option<i64>,
    /// Failed and cancelled jobs, also if that's an estimate.
    set_aside: u64,
    /// Id and token of each lease, if they were all read. Leases enter and leave a partial list while their jobs run.
    leases: Option<HashSet<(String, String)>>,
}

impl Moment {
    pub(super) fn of(sample: &Sample) -> Self {
        let failed = sample.counts.failed.exact_value().map_or(0, |jobs| *jobs as i64);
        let mut leases = None;
        if sample.has_all_leases() && !sample.leases.is_bound() && !sample.activity.are_leases_cut {
            leases = sample.leases.current().map(|all| all.iter().map(key).collect());
        }
        Self {
            at: sample.taken_at,
            oldest_s: sample.vitals.oldest_ready.current().copied().flatten(),
            delay_s: sample.cost.pass_ms / 1e3,
            undone: sample
                .counts
                .open()
                .filter(|_| !sample.counts.has_earlier(sample.taken_at))
                .map(|open| open + failed),
            set_aside: set_aside(sample),
            leases,
        }
    }

    pub(super) fn has_all_leases(&self) -> bool {
        self.leases.is_some()
    }

    /// Those of these later leases that weren't there yet.
    pub(super) fn new_among<'a>(&self, later: impl Iterator<Item = &'a Lease>) -> Vec<&'a Lease> {
        let Some(known) = &self.leases else { return Vec::new() };
        later.filter(|lease| !known.contains(&key(lease))).collect()
    }

    /// Where jobs can't be followed by id, a later due time at the front says that the first one has left.
    pub(super) fn departures_by_age(&self, now: &Self, sample: &Sample) -> Departures {
        let least_growth = (now.at - self.at).as_seconds_f64() - self.delay_s - SAME_S;
        let is_age_bound = sample.vitals.oldest_ready.is_bound() && sample.survey.is_some();
        // In a large table, nothing else shows that the first jobs were given up.
        let may_be_given_up = sample.survey.is_some() && now.set_aside > self.set_aside;
        let has_left = !is_age_bound
            && !may_be_given_up
            && self.oldest_s.is_some_and(|was| now.oldest_s.is_none_or(|is| is < was + least_growth));
        Departures { vanished: has_left, first_left: has_left, ..Departures::default() }
    }
}

fn set_aside(sample: &Sample) -> u64 {
    let failed = sample.counts.failed.current().unwrap_or(&0);
    failed + sample.counts.cancelled.as_ref().and_then(Reading::current).unwrap_or(&0)
}

fn key(lease: &Lease) -> (String, String) {
    (lease.id.clone(), lease.token.clone())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Progress {
    None,
    /// Jobs are gone, which a purge would explain, too.
    Unproven,
    /// Jobs were started that had been started before, or beside earlier runs that are all still there.
    Restart,
    Work,
}

/// Reasons why jobs may leave the line although none succeeds.
#[derive(Clone, Copy, Default)]
pub(super) struct Doubts {
    pub is_give_up: bool,
    /// Whether several jobs have just failed, and the ids show that none has gone since the last proof of work.
    pub do_all_fail: bool,
}

#[derive(Default)]
pub(super) struct ProgressWatch {
    /// The last two samples in which jobs had vanished, the older one first.
    vanished: [Option<DateTime<Utc>>; 2],
    /// Ids of the jobs that were last seen running.
    started: VecDeque<String>,
    /// Whether a job has started, and no run has ended since.
    awaits_end: bool,
}

impl ProgressWatch {
    pub(super) fn between(
        &mut self,
        before: &Moment,
        now: &Moment,
        sample: &Sample,
        left: Departures,
        new_runs: &[&Lease],
        doubts: Doubts,
    ) -> Progress {
        // Otherwise, the missing jobs may have joined the failed ones, as those do that are given up.
        let are_failed_counted = sample.counts.failed.exact_value() == sample.counts.failed.current();
        let are_fewer = now.undone.is_some() && now.undone < before.undone && are_failed_counted;
        let has_run_ended =
            before.leases.as_ref().zip(now.leases.as_ref()).is_some_and(|(was, is)| !was.is_subset(is));
        let is_surveyed = sample.survey.as_ref().is_some_and(|survey| survey.last_finish == Some(now.at));
        let are_ends_recorded =
            sample.table_rates().is_some_and(|rates| rates.is_whole || sample.survey.is_none());
        let is_explained = are_ends_recorded || doubts.is_give_up;
        let have_vanished = (left.vanished || are_fewer || is_surveyed) && !is_explained;
        let keep_vanishing = have_vanished && self.goes_on(now.at);
        let is_fresh = new_runs.iter().any(|lease| self.is_fresh(lease));
        // A table that counts no attempts shows a restart only by the id.
        let has_started = is_fresh || left.worked && new_runs.is_empty();
        // A start shows work only if earlier runs are gone. Otherwise each worker may take a job and die.
        let is_any_gone = has_run_ended || left.vanished || now.leases.is_none();
        let piles_up = self.awaits_end && !is_any_gone && !new_runs.is_empty();
        self.awaits_end = !new_runs.is_empty() && now.leases.is_some() || self.awaits_end && !is_any_gone;
        let is_done_seen = is_surveyed
            && sample.activity.attempts.value().is_some_and(|all| all.all.last_success_s.is_some());
        let has_ended = left.succeeded || is_done_seen || keep_vanishing || has_run_ended && are_fewer;
        if has_ended || has_started && !piles_up && !doubts.do_all_fail {
            Progress::Work
        } else if left.restarted || left.worked || !new_runs.is_empty() {
            Progress::Restart
        } else if have_vanished {
            Progress::Unproven
        } else {
            Progress::None
        }
    }

    /// Whether this is one of the first runs of its job, and seen for the first time.
    pub(super) fn is_fresh(&self, lease: &Lease) -> bool {
        lease.attempts <= Some(FRESH_ATTEMPTS) && !self.started.contains(&lease.id)
    }

    /// `is_first`: these runs weren't compared with earlier ones.
    pub(super) fn remember(&mut self, leases: &[Lease], is_first: bool) {
        self.awaits_end |= is_first && !leases.is_empty();
        for lease in leases.iter().take(KNOWN_RUNS) {
            if !self.started.contains(&lease.id) {
                self.started.push_front(lease.id.clone());
            }
        }
        self.started.truncate(KNOWN_RUNS);
    }

    fn goes_on(&mut self, now: DateTime<Utc>) -> bool {
        let earlier = self.vanished;
        self.vanished = [earlier[1], Some(now)];
        let [Some(first), Some(second)] = earlier else { return false };
        let gap_before_s = (second - first).as_seconds_f64();
        let gap_s = (now - second).as_seconds_f64();
        gap_s.max(gap_before_s) <= VANISH_WITHIN_S.max(gap_s.min(gap_before_s) * SAME_RHYTHM)
    }
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::Surveyed;

    fn large_table(second: i64, oldest_s: f64, failed: u64) -> Sample {
        let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        let mut sample = Sample { taken_at: at, survey: Some(Surveyed::default()), ..Sample::default() };
        sample.vitals.oldest_ready = Reading::estimate(Some(oldest_s), at);
        sample.counts.failed = Reading::estimate(failed, at);
        sample
    }

    #[test]
    fn a_start_is_work_only_if_a_run_has_ended_since_the_one_before() {
        let run = |id: u32| Lease { id: id.to_string(), attempts: Some(1), ..Lease::default() };
        let running = |ids: &[u32]| {
            let mut sample = Sample::default();
            sample.leases = Reading::exact(ids.iter().copied().map(run).collect(), sample.taken_at);
            sample
        };
        let mut watch = ProgressWatch::default();
        let mut before = Moment::of(&running(&[]));
        for (ids, new, expected) in
            [(&[1][..], 1, Progress::Work), (&[1, 2], 2, Progress::Restart), (&[1, 3], 3, Progress::Work)]
        {
            let sample = running(ids);
            let now = Moment::of(&sample);
            let found = watch.between(
                &before,
                &now,
                &sample,
                Departures::default(),
                &[&run(new)],
                Doubts::default(),
            );
            assert_eq!(found, expected, "job {new}");
            before = now;
        }
    }

    #[test]
    fn the_first_jobs_of_a_large_table_have_not_vanished_if_more_have_failed() {
        let before = Moment::of(&large_table(0, 450.0, 12_000));
        for (failed, has_vanished) in [(12_000, true), (18_000, false)] {
            let sample = large_table(1, 420.0, failed);
            assert_eq!(before.departures_by_age(&Moment::of(&sample), &sample).vanished, has_vanished);
        }
    }
}
