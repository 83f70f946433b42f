//! What has happened between two samples?
//!
//! A quick job may come, run and go without ever being seen. So this only notes differences, and `proof` says which are work.
//!
//! 1. A [`Moment`] keeps what the next sample is compared with: the leases, and the number of jobs that aren't done.
//! 2. [`RunMemory::compare`] makes a [`Change`] of two moments. It remembers which jobs it has seen running, and when jobs
//!    last vanished.
//!
//! Example: job 1 starts. Then job 2 starts while job 1 still runs, so runs pile up: each worker may have taken a job and
//! died. Then job 3 starts and job 2 is gone, so they don't.

use std::collections::{HashSet, VecDeque};

use chrono::{DateTime, Utc};

use super::times::seconds_between;
use crate::model::constants::{FRESH_ATTEMPTS, SAME_RHYTHM, VANISH_WITHIN_S};
use crate::model::{Lease, LineDepartures, Reading, Sample};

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
    undone: Option<i64>,
    /// Failed and cancelled jobs, also if that's an estimate.
    set_aside: u64,
    /// Id and token of each lease, if they were all read. Leases enter and leave a partial list while their jobs run.
    leases: Option<HashSet<(String, String)>>,
    have_leases_failed: bool,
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
            have_leases_failed: sample.leases.failure().is_some(),
        }
    }

    /// A finished sample may count some jobs twice, as ready and as blocked.
    pub(super) fn forget_count(&mut self) {
        self.undone = None;
    }

    /// The leases of a later sample that weren't there yet.
    pub(super) fn new_runs_in<'a>(&self, later: &'a Sample) -> Vec<&'a Lease> {
        let Some(known) = &self.leases else { return Vec::new() };
        later.leases.current().into_iter().flatten().filter(|lease| !known.contains(&key(lease))).collect()
    }

    /// Where jobs can't be followed by id, a later due time at the front says that the first one has left.
    pub(super) fn departures_by_age(&self, now: &Self, sample: &Sample) -> LineDepartures {
        let least_growth = (now.at - self.at).as_seconds_f64() - self.delay_s - SAME_S;
        let is_age_bound = sample.vitals.oldest_ready.is_bound() && sample.survey.is_some();
        // In a large table, nothing else shows that the first jobs were given up.
        let may_be_given_up = sample.survey.is_some() && now.set_aside > self.set_aside;
        let has_left = !is_age_bound
            && !may_be_given_up
            && self.oldest_s.is_some_and(|was| now.oldest_s.is_none_or(|is| is < was + least_growth));
        // In a crash loop, the first job leaves again and again, or each new one is lost.
        let new_runs = self.new_runs_in(sample);
        let is_restarted = new_runs.iter().any(|run| run.attempts > Some(FRESH_ATTEMPTS));
        let has_only_started = is_restarted || !new_runs.is_empty() && !has_run_ended(self, now);
        LineDepartures {
            vanished: has_left && !has_only_started,
            first_left: has_left,
            front_moved: has_left,
            ..LineDepartures::default()
        }
    }
}

fn set_aside(sample: &Sample) -> u64 {
    let failed = sample.counts.failed.current().unwrap_or(&0);
    failed + sample.counts.cancelled.as_ref().and_then(Reading::current).unwrap_or(&0)
}

fn key(lease: &Lease) -> (String, String) {
    (lease.id.clone(), lease.token.clone())
}

/// The default is that of a sample which can't be compared with the one before.
#[derive(Default)]
pub(super) struct Change {
    /// What has become of the first jobs in line.
    pub left: LineDepartures,
    /// Whether missing jobs may have been given up, or be in an unknown state.
    pub may_be_set_aside: bool,
    /// Whether all leases of the sample before are known.
    pub are_runs_compared: bool,
    /// Whether either read of the leases has failed, so that runs may have piled up unseen.
    pub have_leases_failed: bool,
    pub has_new_run: bool,
    /// It may have been started before.
    pub has_any_job_started: bool,
    /// One of the first attempts of a job that wasn't seen running before.
    pub has_new_job_started: bool,
    /// Whether a job has started although no run has ended since the start before.
    pub do_runs_pile_up: bool,
    pub has_run_ended: bool,
    /// Whether fewer jobs are in the states other than done.
    pub are_fewer_undone: bool,
    /// In a table that's too large to count.
    pub have_pages_lost_jobs: bool,
    pub have_unread_pages_changed: bool,
    /// Whether jobs are gone, and no record of ends, give-up or unknown state says why.
    pub have_jobs_vanished: bool,
    /// The same for the third time, at a steady beat.
    pub do_jobs_keep_vanishing: bool,
}

#[derive(Default)]
pub(super) struct RunMemory {
    /// The last two samples in which jobs had vanished, the older one first.
    vanished: [Option<DateTime<Utc>>; 2],
    /// Ids of the jobs that were last seen running.
    started: VecDeque<String>,
    /// Whether a job has started, and no run has ended since.
    awaits_end: bool,
}

impl RunMemory {
    pub(super) fn compare(
        &mut self,
        before: &Moment,
        now: &Moment,
        sample: &Sample,
        left: LineDepartures,
        new_runs: &[&Lease],
        may_be_set_aside: bool,
    ) -> Change {
        let survey = sample.survey.as_ref();
        let has_new_run = !new_runs.is_empty();
        let mut change = Change {
            left,
            may_be_set_aside,
            are_runs_compared: before.leases.is_some(),
            have_leases_failed: before.have_leases_failed || now.have_leases_failed,
            has_new_run,
            has_any_job_started: has_new_run || left.worked || left.restarted,
            // A table that counts no attempts shows a restart only by the id.
            has_new_job_started: match has_new_run {
                true => new_runs.iter().any(|lease| self.is_fresh(lease)),
                false => left.worked,
            },
            has_run_ended: has_run_ended(before, now),
            are_fewer_undone: are_fewer_undone(before, now, sample),
            have_pages_lost_jobs: survey.is_some_and(|survey| survey.last_finish == Some(now.at)),
            have_unread_pages_changed: now.undone.is_none()
                && survey.is_some_and(|survey| survey.last_change == Some(now.at)),
            ..Change::default()
        };

        let are_jobs_missing = left.vanished || change.are_fewer_undone || change.have_pages_lost_jobs;
        let are_ends_recorded =
            sample.table_rates().is_some_and(|rates| rates.is_whole || survey.is_none());
        change.have_jobs_vanished = are_jobs_missing && !are_ends_recorded && !may_be_set_aside;
        change.do_jobs_keep_vanishing = change.have_jobs_vanished && self.note_vanishing(now.at);

        let may_run_have_ended = change.has_run_ended || left.vanished || now.leases.is_none();
        let still_awaits_end = self.awaits_end && !may_run_have_ended;
        let is_new_run_followed = has_new_run && now.leases.is_some();
        change.do_runs_pile_up = still_awaits_end && has_new_run;
        self.awaits_end = still_awaits_end || is_new_run_followed;
        change
    }

    /// Whether this is one of the first runs of its job, and seen for the first time.
    fn is_fresh(&self, lease: &Lease) -> bool {
        lease.attempts.is_none_or(|attempts| attempts <= FRESH_ATTEMPTS)
            && !self.started.contains(&lease.id)
    }

    /// From now on, the runs of this sample aren't fresh.
    pub(super) fn remember(&mut self, sample: &Sample, change: &Change) {
        let leases = sample.leases.current().map_or(&[][..], Vec::as_slice);
        self.awaits_end |= !change.are_runs_compared && !leases.is_empty();
        for lease in leases.iter().take(KNOWN_RUNS) {
            if !self.started.contains(&lease.id) {
                self.started.push_front(lease.id.clone());
            }
        }
        self.started.truncate(KNOWN_RUNS);
    }

    /// Returns whether that goes on: the last three times were close together, or about equally far apart.
    fn note_vanishing(&mut self, now: DateTime<Utc>) -> bool {
        let earlier = self.vanished;
        self.vanished = [earlier[1], Some(now)];
        let [Some(first), Some(second)] = earlier else { return false };
        let (one_s, other_s) = (seconds_between(first, second), seconds_between(second, now));
        let (shorter_s, longer_s) = (one_s.min(other_s), one_s.max(other_s));
        longer_s <= VANISH_WITHIN_S || longer_s <= shorter_s * SAME_RHYTHM
    }
}

fn has_run_ended(before: &Moment, now: &Moment) -> bool {
    match (&before.leases, &now.leases) {
        (Some(was), Some(is)) => !was.is_subset(is),
        _ => false,
    }
}

fn are_fewer_undone(before: &Moment, now: &Moment, sample: &Sample) -> bool {
    // Otherwise, the missing jobs may have joined the failed ones, as those do that are given up.
    let are_failed_counted = sample.counts.failed.exact_value() == sample.counts.failed.current();
    are_failed_counted && before.undone.zip(now.undone).is_some_and(|(was, is)| is < was)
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
    fn the_example() {
        let run = |id: u32| Lease { id: id.to_string(), attempts: Some(1), ..Lease::default() };
        let running = |ids: &[u32]| {
            let mut sample = Sample::default();
            sample.leases = Reading::exact(ids.iter().copied().map(run).collect(), sample.taken_at);
            sample
        };
        let mut memory = RunMemory::default();
        let mut before = Moment::of(&running(&[]));
        for (ids, new, piles_up) in [(&[1][..], 1, false), (&[1, 2], 2, true), (&[1, 3], 3, false)] {
            let sample = running(ids);
            let now = Moment::of(&sample);
            let change =
                memory.compare(&before, &now, &sample, LineDepartures::default(), &[&run(new)], false);
            assert_eq!((change.has_new_job_started, change.do_runs_pile_up), (true, piles_up), "job {new}");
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
