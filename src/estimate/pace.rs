//! How does work move in this queue: when did it last, what proves that, and what's usual?
//!
//! A queue pages if work is owed and none gets done. So the time of the last work must be neither too new nor too old.
//! A job that starts or ends is a *move*. Only some moves are *work*: in a crash loop, jobs start all day.
//!
//! 1. `line` looks up what has become of the first waiting jobs, and `change` compares the sample with the one before.
//! 2. `proof` dates the last work by that, and by the table's own times.
//! 3. `pauses` learns how long jobs usually wait for a start, and `shrinking` how quickly a backlog goes.
//!
//! Example: pgwake begins to look at 12:00:00, at a table that deletes its successes. At 12:00:10 it sees the fifth attempt of
//! a job begin. That's the last move. The last work was at 12:00:00, by `NotRuledOut`.

use chrono::{DateTime, TimeDelta, Utc};

use super::change::{Change, Moment, RunMemory};
use super::dropped::{Dropped, Leaving};
use super::history::Sums;
use super::line::LineWatch;
use super::observation::Observation;
use super::pauses::Pauses;
use super::proof::{self, Evidence, LastWork};
use super::shrinking::{Front, Shrinking, most_done};
use super::times::{latest, seconds_before, seconds_between};
use crate::config::Thresholds;
use crate::model::constants::{FEW_FAILED, HINTED_RATE, JUST_NOW_S, MISSING_IDS, WAITS_S};
use crate::model::{JobState, Lease, Line, Moves, Pace, Proof, Reading, Sample, Trail, Trouble};

/// A crash loop shows a restart at least this often.
const RESTARTS_WITHIN_S: f64 = 60.0;
const FAR_AHEAD_S: f64 = 1800.0;
/// A recorded time is worked out anew from each read, so it may seem to move by this much.
const SAME_TIME: TimeDelta = TimeDelta::milliseconds(500);

/// What the counters of the server and of pgwake's workers say.
#[derive(Clone, Copy, Default)]
pub(super) struct FromCounters {
    /// About this many jobs were ever added.
    pub ever_added: Option<i64>,
    pub last_id: Option<i64>,
    /// One of pgwake's workers has finished a job after this time.
    pub reported_after: Option<DateTime<Utc>>,
    /// Whether more ids were used since the last sample than there are new jobs. `None` if that's unknown.
    pub are_ids_gone: Option<bool>,
    /// Jobs per second that have lately left the table as if they had succeeded.
    pub done_by_ids: Option<f64>,
    /// The jobs that a person has given up since the last sample. They're neither failures nor work.
    pub newly_given_up: i64,
    /// Whether jobs that are missing from the counts may be in an unknown state.
    pub may_unknown_rows_grow: bool,
    /// Whether the first jobs have waited for less time than their rows say.
    pub do_retried_jobs_wait: bool,
}

#[derive(Default)]
pub(super) struct Progress {
    before: Option<Moment>,
    line: LineWatch,
    /// Whether the sample before had the first jobs.
    was_line_read: bool,
    runs: RunMemory,
    pauses: Pauses,
    shrinking: Shrinking,
    dropped: Dropped,
    leaving: Leaving,
    /// Since when no move can have been missed.
    watched_since: DateTime<Utc>,
    /// The last move that pgwake saw itself.
    last_move: Option<DateTime<Utc>>,
    last_work: Option<LastWork>,
    /// When a job last started that had been started before.
    last_restart: Option<DateTime<Utc>>,
    /// When jobs last vanished, which a purge would explain, too.
    last_vanishing: Option<DateTime<Utc>>,
    /// The last sample before which a job may have succeeded, by the ids.
    may_have_succeeded_at: Option<DateTime<Utc>>,
    late_since: Option<DateTime<Utc>>,
    had_worker: bool,
    /// Since the sample before the last.
    moves: Option<Moves>,
}

impl Progress {
    pub(super) fn followed_ids(&self) -> Vec<String> {
        self.line.ids()
    }

    pub(super) fn are_jobs_dropped(&self, now: DateTime<Utc>) -> bool {
        self.dropped.is_recent(now)
    }

    /// The same ids may belong to other jobs now.
    pub(super) fn forget_jobs(&mut self) {
        self.line = LineWatch::default();
        self.before = None;
        self.dropped = Dropped::default();
    }

    /// Adds the pace and the line to the sample. It also returns the pace, so that a later step can't be put before it.
    pub(super) fn update(
        &mut self,
        sample: &mut Sample,
        read: &Observation,
        counters: FromCounters,
        ends: &Sums,
        limits: &Thresholds,
    ) -> Pace {
        let now = sample.taken_at;
        if counters.are_ids_gone != Some(false) {
            self.may_have_succeeded_at = Some(now);
        }
        let limit_s = sample.ways.limit(None, |own| own.oldest_ready_s).unwrap_or(limits.oldest_ready_s);
        let before = self.take_comparable(sample);
        let change = self.compare(before.as_ref(), sample, read, counters);

        let evidence = Evidence {
            sample,
            change: &change,
            reported_after: counters.reported_after,
            succeeded_after: ends.succeeded_after,
            do_all_fail: self.do_all_fail(sample),
            are_ids_gone: counters.are_ids_gone == Some(true),
            keeps_all_successes: ends.has_all_successes,
        };
        let has_moved = change.has_any_job_started || proof::is_end_seen(&evidence);
        let worked_before = self.last_work;
        self.last_work = proof::last_work(&evidence, worked_before);
        self.runs.remember(sample, &change);
        let (left, may_be_set_aside) = (change.left, change.may_be_set_aside);
        self.moves = before.as_ref().map(|_| Moves {
            left,
            has_moved,
            may_be_set_aside,
            are_ids_gone: counters.are_ids_gone,
        });
        match &before {
            Some(before) => self.note_moves(before, sample, &change, has_moved, counters, limit_s),
            None => self.begin_to_watch(now),
        }

        let mut pace = self.describe(sample, counters);
        self.had_worker = pace.had_worker;
        if let Some(first_jobs) = &read.first_jobs {
            if self.has_worked_since(worked_before) {
                self.line.accept_due_times(first_jobs);
            }
            self.line.mark_overtaken(sample, &pace, counters.last_id, ends, read);
            sample.activity.line = self.describe_line(now, counters);
            pace.is_first_overtaken = self.line.is_first_overtaken();
            pace.unheard_job = self.line.find_unheard(sample);
        }
        self.dropped.update(sample, |seconds| ends.succeeded_within(seconds));
        pace.dropped = self.dropped.recent_jobs(sample.taken_at);
        // A job that goes at once may have run, in an application that deletes some of its successes.
        let had_waited = before.as_ref().is_some_and(|before| before.oldest_s >= Some(JUST_NOW_S));
        let have_jobs_left = change.left.vanished && (had_waited || ends.has_all_successes);
        pace.leaving_since = self.leaving.update(sample, have_jobs_left, change.has_run_ended);
        pace.shrinks_by = self.shrinks_by(sample, &change, ends, counters);
        pace.late_since = self.late_since(sample, limit_s);
        sample.activity.pace = Some(pace.clone());
        if sample.ways.lacks_due_times && read.first_jobs.is_some() {
            self.stand_in_for_due_times(sample, limit_s);
        }
        if read.first_jobs.as_ref().is_some_and(|first| first.has_put_off_job)
            && let Some(seconds) = oldest_ready_s(sample)
        {
            sample.vitals.oldest_ready = Reading::at_least(Some(seconds), sample.taken_at);
        }
        pace
    }

    pub(super) fn leave_trail(&self, trail: &mut Trail) {
        trail.moves = self.moves;
        self.line.leave_trail(trail);
    }

    /// Goes through an earlier watcher's sample. What that one has concluded from the ends is taken as it is.
    pub(super) fn resume(&mut self, sample: &Sample, trail: &Trail, limits: &Thresholds) {
        let Some(pace) = &sample.activity.pace else { return };
        let (now, moves) = (sample.taken_at, trail.moves.unwrap_or_default());
        let counters = FromCounters { are_ids_gone: moves.are_ids_gone, ..FromCounters::default() };
        if counters.are_ids_gone != Some(false) {
            self.may_have_succeeded_at = Some(now);
        }
        let limit_s = sample.ways.limit(None, |own| own.oldest_ready_s).unwrap_or(limits.oldest_ready_s);
        let before = self.take_comparable(sample).filter(|_| trail.moves.is_some());
        let mut change = Change::default();
        if let (Some(before), Some(moment)) = (&before, &self.before) {
            let new_runs = before.new_runs_in(sample);
            change =
                self.runs.compare(before, moment, sample, moves.left, &new_runs, moves.may_be_set_aside);
        }
        self.runs.remember(sample, &change);
        self.line.resume(trail, now);
        self.was_line_read = !trail.waiting.is_empty() || sample.counts.ready.exact_value() == Some(&0);
        match &before {
            Some(before) => self.note_moves(before, sample, &change, moves.has_moved, counters, limit_s),
            None => self.begin_to_watch(now),
        }
        if before.is_none() && trail.moves.is_some() {
            // That watcher began before these samples.
            self.last_move = pace.last_progress;
            self.pauses.resume(pace.longest_pause_s, limit_s, now);
        }
        self.watched_since = pace.known_since.unwrap_or(self.watched_since);
        if let Some((at, proof)) =
            pace.last_work().zip(pace.proof.filter(|proof| *proof != Proof::NotRuledOut))
        {
            self.last_work = Some(LastWork { at, proof });
        }
        self.had_worker = pace.had_worker;
        self.dropped.resume(pace.dropped, now);
        let has_all_successes =
            proof::whole_record(sample).is_some_and(|it| it.is_whole && it.has_all_successes);
        let had_waited = before.as_ref().is_some_and(|before| before.oldest_s >= Some(JUST_NOW_S));
        self.leaving.update(
            sample,
            change.left.vanished && (had_waited || has_all_successes),
            change.has_run_ended,
        );
        self.shrinks_by(sample, &change, &Sums::default(), counters);
        self.late_since =
            self.late_since(sample, limit_s).map(|since| pace.late_since.unwrap_or(since).min(since));
        if let Some(moment) = &mut self.before
            && sample.activity.held_back.current().is_some_and(|held| !held.blocked.is_empty())
        {
            moment.forget_count();
        }
    }

    /// Corrects the line of a sample that had the first jobs, once the pace of its named queues is known.
    pub(super) fn follow_named_queues(&mut self, sample: &mut Sample, counters: FromCounters) {
        if self.was_line_read && !sample.activity.named_queues.is_empty() {
            self.line.compare_with(&mut sample.activity.named_queues);
            sample.activity.line = self.describe_line(sample.taken_at, counters);
        }
    }

    fn describe_line(&self, now: DateTime<Utc>, counters: FromCounters) -> Option<Line> {
        let redated = || Line { others_s: self.line.first_wait_s(now), ..Line::default() };
        self.line.describe(now).or_else(|| counters.do_retried_jobs_wait.then(redated))
    }

    /// The moment before, unless anything may have happened since. It's replaced by this sample's.
    fn take_comparable(&mut self, sample: &Sample) -> Option<Moment> {
        let is_read = match sample.vitals.oldest_ready.trouble() {
            Some(Trouble::NotApplicable(_)) => sample.counts.ready.is_current(),
            _ => sample.vitals.oldest_ready.is_current(),
        };
        if !is_read {
            self.before = None;
            return None;
        }
        let before = self.before.replace(Moment::of(sample))?;
        let longest_gap_s = sample.cost.interval_ms as f64 / 1e3 * 3.0 + 30.0;
        (0.0..=longest_gap_s).contains(&seconds_between(before.at, sample.taken_at)).then_some(before)
    }

    fn compare(
        &mut self,
        before: Option<&Moment>,
        sample: &Sample,
        read: &Observation,
        counters: FromCounters,
    ) -> Change {
        let gap_s = before.map_or(0.0, |before| seconds_between(before.at, sample.taken_at));
        let is_give_up = counters.newly_given_up > 0 || read.has_give_up_within(gap_s);
        if is_give_up {
            // Such a job has left the line, or has more attempts, as if it had run.
            self.line = LineWatch::default();
        }
        let new_runs: Vec<&Lease> = before.map_or_else(Vec::new, |before| before.new_runs_in(sample));
        let may_be_unknown = counters.may_unknown_rows_grow && !self.is_followed_job_deleted(read);
        let by_id = read.first_jobs.as_ref().map(|first_jobs| {
            self.line.update(
                first_jobs,
                &new_runs,
                counters.do_retried_jobs_wait,
                sample.ways.workers_serve,
            )
        });
        let was_line_read = std::mem::replace(&mut self.was_line_read, by_id.is_some());
        let (Some(before), Some(now)) = (before, &self.before) else { return Change::default() };
        let left = match by_id {
            // After a gap in those reads, the jobs may have left at any time in it.
            Some(left) if was_line_read => left,
            _ => before.departures_by_age(now, sample),
        };
        let mut change =
            self.runs.compare(before, now, sample, left, &new_runs, is_give_up || may_be_unknown);
        if may_be_unknown {
            change.are_fewer_undone = false;
            change.have_pages_lost_jobs = false;
        }
        change
    }

    fn is_followed_job_deleted(&self, read: &Observation) -> bool {
        let Some(found) = read.first_jobs.as_ref().and_then(|first| first.found.as_ref()) else {
            return false;
        };
        self.line.ids().iter().any(|id| !found.contains_key(id))
    }

    fn begin_to_watch(&mut self, now: DateTime<Utc>) {
        self.watched_since = now;
        self.last_move = None;
        self.late_since = None;
    }

    fn note_moves(
        &mut self,
        before: &Moment,
        sample: &Sample,
        change: &Change,
        has_moved: bool,
        counters: FromCounters,
        limit_s: f64,
    ) {
        let now = sample.taken_at;
        if change.has_any_job_started && !change.has_new_job_started {
            self.last_restart = Some(now);
        }
        let do_jobs_restart =
            self.last_restart.is_some_and(|at| seconds_between(at, now) <= RESTARTS_WITHIN_S);
        if has_moved {
            // Jobs that pass the first one by may only have been seen rarely.
            let is_start_in_turn = change.has_new_run && !self.line.is_first_overtaken();
            let ends_pause = change.left.first_left || is_start_in_turn;
            let pause_s = if ends_pause { self.pause_s(before).ceil() } else { 0.0 };
            self.pauses.set_late(self.late_since.is_some());
            self.pauses.add(pause_s, limit_s, now);
            self.last_move = Some(now);
        } else if change.have_jobs_vanished {
            self.last_vanishing = Some(now);
        } else if change.have_unread_pages_changed && !do_jobs_restart {
            // Jobs may be getting done there. A crash loop changes pages, too.
            self.watched_since = now;
        }
        // Missing ids end no outage, and make no wait usual. They only let a suspicion come sooner.
        let is_work_plausible = self.last_move.is_some() || oldest_ready_s(sample).is_none();
        let do_ids_hint_at_work = counters.are_ids_gone == Some(true) && is_work_plausible;
        if has_moved || change.have_jobs_vanished || do_ids_hint_at_work {
            self.pauses.count_move(seconds_between(before.at, now), now);
        }
    }

    /// For how long a job had been due while none started.
    fn pause_s(&self, before: &Moment) -> f64 {
        let Some(oldest_s) = before.oldest_s else { return 0.0 };
        if let Some(last_move) = latest([self.last_move, self.last_vanishing]) {
            return oldest_s.min(seconds_between(last_move, before.at));
        }
        // A pause that began before pgwake looked may be as long as the oldest job's wait.
        let watched_s = seconds_between(self.watched_since, before.at);
        if watched_s >= WAITS_S { oldest_s } else { oldest_s.min(watched_s) }
    }

    /// Whether several jobs have just failed, and the ids show that none has succeeded since the last work.
    fn do_all_fail(&self, sample: &Sample) -> bool {
        let failed = sample.activity.attempts.current().map_or(0, |attempts| attempts.all.streak);
        let Some(work) = self.last_work else { return false };
        failed >= FEW_FAILED && self.may_have_succeeded_at.is_none_or(|at| at < work.at)
    }

    fn has_worked_since(&self, before: Option<LastWork>) -> bool {
        self.last_work.is_some_and(|work| before.is_none_or(|before| work.at > before.at + SAME_TIME))
    }

    fn describe(&self, sample: &Sample, counters: FromCounters) -> Pace {
        let now = sample.taken_at;
        let record = proof::whole_record(sample);
        let known_since = record.is_none().then_some(self.watched_since);
        let worked_at = self.last_work.map(|work| work.at);
        let last_progress = latest([self.last_move, worked_at, last_recorded_move(sample)]);
        // No work can have been missed after this time.
        let certain_since = latest([worked_at, known_since]).unwrap_or(self.watched_since);
        let dated_at = last_progress.map(|at| at.min(certain_since));
        let proof = match self.last_work {
            Some(work) if dated_at == Some(work.at) => Some(work.proof),
            _ => dated_at.map(|_| Proof::NotRuledOut),
        };
        let pauses = [self.pauses.usual_s(now), record.and_then(|record| record.longest_pause_s)];
        Pace {
            known_since,
            last_progress,
            only_restarts_since: dated_at.filter(|at| Some(*at) != last_progress),
            proof,
            may_move: self.last_vanishing.is_some_and(|at| seconds_between(at, now) < JUST_NOW_S),
            seems_to_move: sample.flow.done.current().is_some_and(|rate| *rate >= HINTED_RATE),
            had_worker: self.had_worker
                || last_progress.is_some()
                || self.has_trace_of_worker(sample, counters),
            lacks_jobs: were_far_more_added(sample, counters),
            longest_pause_s: pauses.into_iter().flatten().max_by(f64::total_cmp),
            ..Pace::default()
        }
    }

    fn has_trace_of_worker(&self, sample: &Sample, counters: FromCounters) -> bool {
        let counts = &sample.counts;
        let has_any = |count: &Reading<u64>| count.current().is_some_and(|jobs| *jobs > 0);
        let lacks_jobs = match (counts.open(), counts.ready.current()) {
            (Some(open), Some(ready)) => {
                were_far_more_added(sample, counters) || self.line.had_earlier_jobs(open - *ready as i64)
            }
            _ => false,
        };
        has_any(&counts.running)
            || has_any(&counts.failed)
            || lacks_jobs
            || sample.workers_alive().current().is_some_and(|workers| *workers > 0)
    }

    fn shrinks_by(
        &mut self,
        sample: &Sample,
        change: &Change,
        ends: &Sums,
        counters: FromCounters,
    ) -> Option<f64> {
        let due_by_age =
            oldest_in_turn_s(sample).and_then(|seconds| seconds_before(sample.taken_at, seconds));
        let front = Front {
            has_any_left: change.left.worked || change.left.vanished || change.left.front_moved,
            is_overtaken: self.line.is_first_overtaken(),
            // An age may have been measured late, so the job's own due time is better.
            due: latest([due_by_age, self.line.first_due()]),
        };
        if self.dropped.is_recent(sample.taken_at) {
            self.shrinking.forget_counts();
        }
        let rate =
            self.shrinking.update(sample, &front, ends, most_done(sample, ends, counters.done_by_ids));
        // Jobs that fail leave the line, too. And a job that starts again and again looks like a quick run.
        let only_restarts =
            self.last_restart.is_some() && self.last_work.is_none() && self.last_vanishing.is_none();
        rate.filter(|_| !self.do_all_fail(sample) && !only_restarts)
    }

    /// While jobs are late without a break: when the first of them became due.
    fn late_since(&mut self, sample: &Sample, limit_s: f64) -> Option<DateTime<Utc>> {
        let late_s = longest_wait_s(sample).filter(|seconds| *seconds > limit_s);
        let due = late_s.and_then(|seconds| seconds_before(sample.taken_at, seconds));
        self.late_since = due.map(|due| self.late_since.unwrap_or(due));
        self.late_since
    }

    /// The first job has waited at least for as long as pgwake has seen it. A bound below the limit would prove nothing.
    fn stand_in_for_due_times(&self, sample: &mut Sample, limit_s: f64) {
        if let Some(watched_s) = self.line.first_wait_s(sample.taken_at)
            && watched_s > limit_s
        {
            sample.vitals.oldest_ready = Reading::at_least(Some(watched_s), sample.taken_at);
        }
    }
}

fn oldest_ready_s(sample: &Sample) -> Option<f64> {
    sample.vitals.oldest_ready.current().copied().flatten()
}

/// The wait of the oldest job that others haven't overtaken.
pub(super) fn oldest_in_turn_s(sample: &Sample) -> Option<f64> {
    match &sample.activity.line {
        Some(line) => line.others_s,
        None => oldest_ready_s(sample),
    }
}

/// The same, if each resumed job waits only since its resume.
fn longest_wait_s(sample: &Sample) -> Option<f64> {
    let in_turn_s = oldest_in_turn_s(sample)?;
    let Some(newest) = sample.activity.resumed.first() else { return Some(in_turn_s) };
    let Some(ready) = sample.groups.by_type.get(&JobState::Ready).and_then(Reading::current) else {
        // The oldest job may be of any type.
        return Some(in_turn_s.min(seconds_between(newest.at, sample.taken_at)));
    };
    let mut longest_s: f64 = 0.0;
    for of in &ready.types {
        let waited_s = of.edge.unwrap_or(0.0).min(in_turn_s);
        longest_s = longest_s.max(waited_s.min(sample.resumed_s(&of.job_type).unwrap_or(waited_s)));
    }
    Some(longest_s)
}

/// The last start or end that the table records.
fn last_recorded_move(sample: &Sample) -> Option<DateTime<Utc>> {
    let attempts = &sample.activity.attempts;
    let last_end_s = attempts.current().and_then(|attempts| attempts.all.last_end_s());
    let last_end = attempts.at().zip(last_end_s).and_then(|(at, seconds)| seconds_before(at, seconds));
    // A start that's further ahead has the wrong zone.
    let starts = sample.leases.current().into_iter().flatten().filter_map(|lease| lease.since);
    latest([last_end, starts.filter(|since| seconds_between(sample.taken_at, *since) <= FAR_AHEAD_S).max()])
}

/// Jobs that arrive during a pass are missing from its counts, so it takes twice as many.
fn were_far_more_added(sample: &Sample, counters: FromCounters) -> bool {
    match (counters.ever_added, sample.counts.open()) {
        (Some(added), Some(open)) => added > open * 2 + MISSING_IDS,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example() {
        let noon = DateTime::UNIX_EPOCH + TimeDelta::hours(12);
        let later = noon + TimeDelta::seconds(10);
        let fifth = Lease { attempts: Some(5), since: Some(later), ..Lease::default() };
        let mut progress = Progress::default();
        let mut pace = Pace::default();
        for (at, leases) in [(noon, Vec::new()), (later, vec![fifth])] {
            let mut sample = Sample::empty("jobs", at);
            sample.vitals.oldest_ready = Reading::exact(None, at);
            sample.leases = Reading::exact(leases, at);
            let (read, ends) = (Observation::default(), Sums::default());
            progress.update(&mut sample, &read, FromCounters::default(), &ends, &Thresholds::default());
            pace = sample.activity.pace.unwrap();
        }
        assert_eq!(pace.last_progress, Some(later));
        assert_eq!((pace.only_restarts_since, pace.proof), (Some(noon), Some(Proof::NotRuledOut)));
    }
}
