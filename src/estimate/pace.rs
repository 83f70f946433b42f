//! When work last moved, and which pauses are usual. `progress` decides what counts.

use std::collections::VecDeque;

use chrono::{DateTime, TimeDelta, Utc};

use super::history::Sums;
use super::line::{Departures, LineWatch};
use super::observation::Followed;
use super::progress::{Doubts, Moment, Progress, ProgressWatch};
use super::shrinking::{Front, Shrinking};
use crate::config::Thresholds;
use crate::model::constants::{FEW_FAILED, HINTED_RATE, JUST_NOW_S, MISSING_IDS, STOPPED_AFTER_S, WAITS_S};
use crate::model::{Lease, Pace, Reading, Sample, Trouble};

/// Pauses are forgotten after this time.
const MEMORY: TimeDelta = TimeDelta::minutes(30);
/// The usual pause is known once work has moved in this many samples.
const MOVES: u64 = 5;
/// Samples that are this many seconds apart count twice for that.
const FAR_APART_S: f64 = 4.0;
/// A give-up may be committed this long after the time that it records.
const COMMIT_S: f64 = 5.0;

/// What the counters of the server and of pgwake's workers say.
#[derive(Clone, Copy, Default)]
pub(super) struct Tallies {
    /// About this many jobs were ever added.
    pub ever_added: Option<i64>,
    pub last_id: Option<i64>,
    pub worked_after: Option<DateTime<Utc>>,
    /// Several jobs have ended that became due after this time.
    pub served_after: Option<DateTime<Utc>>,
    /// Whether more ids were used since the last sample than there are new jobs. `None` if that's unknown.
    pub are_ids_gone: Option<bool>,
    /// The jobs that a person has given up since the last sample. They're neither failures nor work.
    pub newly_given_up: i64,
}

#[derive(Default)]
pub(super) struct PaceWatch {
    before: Option<Moment>,
    line: LineWatch,
    progress: ProgressWatch,
    shrinking: Shrinking,
    since: DateTime<Utc>,
    last_progress: Option<DateTime<Utc>>,
    /// The last progress that was more than a restart.
    last_work: Option<DateTime<Utc>>,
    last_unproven: Option<DateTime<Utc>>,
    /// The last sample before which a job may have succeeded, by the ids.
    may_have_succeeded_at: Option<DateTime<Utc>>,
    late_since: Option<DateTime<Utc>>,
    had_worker: bool,
    /// Whether the runs of this sample were compared with those of the one before.
    are_runs_compared: bool,
    moves: u64,
    pauses: Longest,
}

/// Times in seconds that no later one has exceeded, so the first is the longest within [`MEMORY`].
#[derive(Default)]
struct Longest(VecDeque<(DateTime<Utc>, f64)>);

impl Longest {
    fn add(&mut self, seconds: f64, at: DateTime<Utc>) {
        self.0.retain(|(then, earlier)| *earlier > seconds && at - *then < MEMORY);
        self.0.push_back((at, seconds));
    }

    fn at(&self, now: DateTime<Utc>) -> Option<f64> {
        self.0.iter().find(|(then, _)| now - *then < MEMORY).map(|(_, seconds)| *seconds)
    }
}

impl PaceWatch {
    pub(super) fn followed_ids(&self) -> Vec<String> {
        self.line.ids()
    }

    /// The same ids may belong to other jobs now.
    pub(super) fn forget_jobs(&mut self) {
        self.line = LineWatch::default();
        self.before = None;
    }

    /// Adds the pace and the line to the sample.
    pub(super) fn update(
        &mut self,
        sample: &mut Sample,
        read: &Followed,
        tallies: Tallies,
        ends: &Sums,
        limits: &Thresholds,
    ) {
        if tallies.are_ids_gone != Some(false) {
            self.may_have_succeeded_at = Some(sample.taken_at);
        }
        let worked_before = self.last_work;
        let limit_s = sample.ways.limit(None, |own| own.oldest_ready_s).unwrap_or(limits.oldest_ready_s);
        let left = self.watch(sample, read, tallies, limit_s);
        self.last_work = self.last_work.max(tallies.worked_after);
        let mut pace = self.with_table(sample);
        self.had_worker |= pace.last_progress.is_some() || self.has_trace_of_worker(sample, tallies);
        pace.seems_to_move = sample.flow.done.current() >= Some(&HINTED_RATE);
        pace.lacks_jobs =
            sample.counts.open().is_some_and(|open| tallies.ever_added > Some(open * 2 + MISSING_IDS));
        pace.had_worker = self.had_worker;
        if let Some(first_jobs) = &read.first_jobs {
            // A recorded time is worked out anew from each read, so it may seem to move a little.
            if self.last_work > worked_before.map(|at| at + TimeDelta::milliseconds(500)) {
                self.line.accept_due_times(first_jobs);
            }
            self.line.mark_overtaken(sample, &pace, tallies.last_id, tallies.served_after, read);
            sample.activity.line = self.line.describe(sample.taken_at);
        }
        let oldest_s = sample.vitals.oldest_ready.current().copied().flatten();
        let oldest_s = sample.activity.line.as_ref().map_or(oldest_s, |line| line.others_s);
        let front = Front {
            has_any_left: left.worked || left.vanished || left.front_moved,
            is_overtaken: self.line.is_first_overtaken(),
            // An age may have been measured late, so the job's own due time is better.
            due: oldest_s
                .and_then(|seconds| seconds_before(sample.taken_at, seconds))
                .max(self.line.first_due()),
        };
        let shrinks_by = self.shrinking.update(sample, &front, ends);
        // Jobs that fail leave the line, too.
        pace.shrinks_by = if self.do_all_fail(sample) { None } else { shrinks_by };
        let late_s = oldest_s.filter(|seconds| *seconds > limit_s);
        let due = late_s.and_then(|seconds| seconds_before(sample.taken_at, seconds));
        self.late_since = due.map(|due| self.late_since.unwrap_or(due));
        pace.late_since = self.late_since;
        sample.activity.pace = Some(pace);
        if sample.ways.lacks_due_times
            && let Some(watched_s) = self.line.first_wait_s(sample.taken_at).filter(|s| *s > limit_s)
            && read.first_jobs.is_some()
        {
            // A lower bound below the limit would prove nothing.
            sample.vitals.oldest_ready = Reading::at_least(Some(watched_s), sample.taken_at);
        }
    }

    /// Compares the sample with the one before. A pause beyond `limit_s` was an incident, and doesn't become usual.
    fn watch(&mut self, sample: &Sample, read: &Followed, tallies: Tallies, limit_s: f64) -> Departures {
        let now = Moment::of(sample);
        let longest_gap = sample.cost.interval_ms as f64 / 1e3 * 3.0 + 30.0;
        let is_read = match sample.vitals.oldest_ready.trouble() {
            Some(Trouble::NotApplicable(_)) => sample.counts.ready.is_current(),
            _ => sample.vitals.oldest_ready.is_current(),
        };
        let before = self.before.take().filter(|before| {
            is_read && (0.0..=longest_gap).contains(&(now.at - before.at).as_seconds_f64())
        });
        self.are_runs_compared = before.as_ref().is_some_and(Moment::has_all_leases);
        let leases = sample.leases.current().into_iter().flatten();
        let new_runs: Vec<&Lease> =
            before.as_ref().map_or_else(Vec::new, |before| before.new_among(leases));
        let gap_s = before.as_ref().map_or(0.0, |before| (now.at - before.at).as_seconds_f64());
        let is_give_up = tallies.newly_given_up > 0
            || read.last_give_up_s.is_some_and(|ago_s| ago_s <= gap_s + COMMIT_S);
        if is_give_up {
            // Such a job has left the line, or has more attempts, as if it had run.
            self.line = LineWatch::default();
        }
        let by_id = read.first_jobs.as_ref().map(|first_jobs| self.line.update(first_jobs, &new_runs));
        let Some(before) = before else {
            // Anything may have happened while the table couldn't be read.
            self.since = now.at;
            self.last_progress = None;
            self.late_since = None;
            self.before = is_read.then_some(now);
            return Departures::default();
        };
        let left = by_id.unwrap_or_else(|| before.departures_by_age(&now, sample));
        let doubts = Doubts { is_give_up, do_all_fail: self.do_all_fail(sample) };
        let progress = self.progress.between(&before, &now, sample, left, &new_runs, doubts);
        if progress >= Progress::Restart {
            // Jobs that pass the first one by may only have been seen rarely.
            let has_started = left.first_left || !new_runs.is_empty() && !self.line.is_first_overtaken();
            let pause_s = if has_started { self.pause_s(&before).ceil() } else { 0.0 };
            if pause_s <= limit_s {
                self.pauses.add(pause_s, now.at);
            }
            self.last_progress = Some(now.at);
        }
        // A hint ends no outage, and makes no wait usual. It only lets a suspicion come sooner.
        let is_plausible = self.last_progress.is_some() || now.oldest_s.is_none();
        if progress > Progress::None || tallies.are_ids_gone == Some(true) && is_plausible {
            self.pauses.add(0.0, now.at);
            self.moves += if gap_s >= FAR_APART_S { 2 } else { 1 };
        }
        let has_unread_change =
            now.undone.is_none() && sample.survey.as_ref().is_some_and(|it| it.last_change == Some(now.at));
        match progress {
            Progress::Work => self.last_work = Some(now.at),
            Progress::Unproven => self.last_unproven = Some(now.at),
            // Rows change on pages that weren't read, so jobs may be getting done.
            Progress::None if has_unread_change => self.since = now.at,
            Progress::None | Progress::Restart => {}
        }
        self.before = Some(now);
        left
    }

    fn do_all_fail(&self, sample: &Sample) -> bool {
        let failed = sample.activity.attempts.current().map_or(0, |attempts| attempts.all.streak);
        failed >= FEW_FAILED && self.may_have_succeeded_at < self.last_work
    }

    /// For how long a job had been due while none started.
    fn pause_s(&self, before: &Moment) -> f64 {
        let last_move = self.last_progress.max(self.last_unproven);
        let quiet = (before.at - last_move.unwrap_or(self.since)).as_seconds_f64();
        // A pause that began before pgwake looked may be as long as the oldest job's wait.
        let began_earlier = last_move.is_none() && quiet >= WAITS_S;
        before.oldest_s.map_or(0.0, |oldest| if began_earlier { oldest } else { oldest.min(quiet) })
    }

    fn has_trace_of_worker(&self, sample: &Sample, tallies: Tallies) -> bool {
        let counts = &sample.counts;
        let has_rows = [&counts.running, &counts.failed].iter().any(|count| count.current() > Some(&0));
        let lacks_jobs = counts.open().zip(counts.ready.current()).is_some_and(|(open, ready)| {
            // Jobs that arrive during a pass are missing from its counts.
            tallies.ever_added > Some(open * 2 + MISSING_IDS)
                || self.line.had_earlier_jobs(open - *ready as i64)
        });
        has_rows || lacks_jobs || sample.workers_alive().current() > Some(&0)
    }

    /// Adds what the table itself says.
    fn with_table(&mut self, sample: &Sample) -> Pace {
        let now = sample.taken_at;
        let reading = &sample.activity.attempts;
        let attempts = reading.current();
        let ago = |seconds: Option<f64>| seconds_before(reading.at()?, seconds?);
        // In a large table, the newest rows may be far from those that finish.
        let on_record = attempts
            .filter(|attempts| attempts.has_successes && (attempts.is_whole || sample.survey.is_none()));
        let last_success = on_record.and_then(|attempts| ago(attempts.all.last_success_s));
        let mut last_progress = self.last_progress;
        if let Some(all) = attempts.map(|attempts| &attempts.all) {
            last_progress = last_progress.max(ago(all.last_end_s()));
            // Where no success can be read, the failure of a new job is the next best proof.
            let is_end_proof = last_success.is_none()
                && all.retrying_again < all.streak.max(1)
                && !self.do_all_fail(sample);
            let proof_s = if is_end_proof { all.last_end_s() } else { all.last_success_s };
            self.last_work = self.last_work.max(ago(proof_s));
        }
        let leases = sample.leases.current().map_or(&[][..], Vec::as_slice);
        let stays = |lease: &Lease| {
            lease.since > last_success
                && lease.since.is_some_and(|at| (now - at).as_seconds_f64() > STOPPED_AFTER_S)
        };
        let do_starts_count =
            !(self.are_runs_compared || last_success.is_some() && leases.iter().any(stays));
        for lease in leases.iter().filter(|lease| lease.since <= Some(now + MEMORY)) {
            last_progress = last_progress.max(lease.since);
            if do_starts_count && lease.since > self.last_work && self.progress.is_fresh(lease) {
                self.last_work = lease.since;
            }
        }
        self.progress.remember(leases, !self.are_runs_compared);
        self.last_work = self.last_work.map(|at| at.min(now));
        let last_progress = last_progress.max(self.last_work);
        let known_since = on_record.is_none().then_some(self.since);
        let pause = self.pauses.at(now);
        let pause = pause.filter(|longest| self.moves >= MOVES || *longest >= MOVES as f64);
        let pauses = pause.into_iter().chain(on_record.and_then(|attempts| attempts.longest_pause_s));
        let restarts_since = self.last_work.max(known_since).unwrap_or(self.since);
        Pace {
            known_since,
            last_progress,
            only_restarts_since: (last_progress > Some(restarts_since)).then_some(restarts_since),
            may_move: self.last_unproven.is_some_and(|at| (now - at).as_seconds_f64() < JUST_NOW_S),
            longest_pause_s: pauses.max_by(f64::total_cmp),
            ..Pace::default()
        }
    }
}

pub(super) fn seconds_before(at: DateTime<Utc>, seconds: f64) -> Option<DateTime<Utc>> {
    at.checked_sub_signed(TimeDelta::try_milliseconds((seconds * 1e3) as i64)?)
}
