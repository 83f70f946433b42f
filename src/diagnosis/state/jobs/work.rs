//! Fills the records that decide whether the jobs are worth a page.
//!
//! Work is *owed* while a job is due, or while many are stuck. Paused jobs don't count for the queue, and neither do leftovers. The shares
//! of failures come from the history of ends, and are unknown unless the successes of the same time are known.

use std::collections::BTreeSet;
use std::sync::Arc;

use chrono::{DateTime, Utc};

use crate::diagnosis::harm::{Harm, Owed, Work, WorkState};
use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::limits::Lateness;
use crate::model::constants::{
    FEW_FAILED, FORGOTTEN_AFTER, FRESH_ATTEMPTS, JUST_NOW_S, LAST_JOBS, MANY_STUCK, MOST_LEFTOVERS,
    STOPPED_AFTER_S,
};
use crate::model::{Deaths, JobShare, Lease, Repeater, Rescuer};

/// Nothing takes a job from its worker sooner.
const QUICKEST_REAPER_S: f64 = 2.0;

impl<'a> Facts<'a> {
    pub(in crate::diagnosis) fn work(&self) -> Arc<Work> {
        // The work of a stale sample changes with time.
        match self.memo.filter(|_| self.age_s <= self.longest_pause_s()) {
            Some(memo) => memo.work(|| self.find_work()),
            None => self.find_work(),
        }
    }

    fn find_work(&self) -> Arc<Work> {
        let long_runs = self.types_with_usual_long_runs();
        Arc::new(Work {
            queue: self.work_of_queue(!long_runs.is_empty()),
            types: self.work_by_type(&long_runs),
        })
    }

    fn work_of_queue(&self, has_usual_long_run: bool) -> WorkState {
        let overdue = self.overdue_lateness();
        let late = overdue.unwrap_or(self.lateness());
        let at_most_s = if overdue.is_some() { None } else { self.longest_wait_since_resume_s() };
        let at_most_s = at_most_s.unwrap_or(f64::INFINITY);
        let oldest_due_s =
            self.sample.vitals.oldest_ready.is_current().then_some(late.seconds.min(at_most_s));
        // Even a few overdue jobs are owed. Their types aren't known, so they may have the longest limit.
        let overdue_s = self.sample.activity.overdue.current().map(|overdue| overdue.longest_s);
        let overdue_s = overdue_s.filter(|seconds| *seconds > self.longest_wait_limit());
        let late_since = self.sample.activity.pace.as_ref().and_then(|pace| pace.late_since);
        let late_for_s = late_since
            .filter(|_| self.is_any_late() && !self.has_type_limits())
            .map(|at| self.seconds_since(at).min(at_most_s));
        let mut work = WorkState {
            oldest_due_s,
            wait_limit_s: late.limit_s,
            last_success_s: self.last_work().map(|at| self.seconds_since(at)),
            proof: self.sample.activity.pace.as_ref().and_then(|pace| pace.proof),
            has_usual_long_run,
            death_share_of_hour: self.spread_deaths().map(Deaths::share),
            ..self.failing_work(None)
        };
        work.owe(if overdue.is_some() { Owed::OverdueJob } else { Owed::DueJob }, oldest_due_s);
        work.owe(Owed::LateJobs, late_for_s);
        if self.is_any_late() {
            work.owe(Owed::LateJobs, self.late_restart_s().map(|seconds| seconds.min(at_most_s)));
        }
        work.owe(Owed::OverdueJob, overdue_s);
        if let Some(unserved) = self.sample.activity.unserved
            && unserved.due_for_s > self.longest_wait_limit()
        {
            work.owe(Owed::CancelledJobs, Some(unserved.due_for_s));
        }
        self.owe_for_leases(&mut work);
        // The rates are those of the ready jobs, and may be from before a stop.
        if overdue.is_none() && work.without_success_s() <= STOPPED_AFTER_S {
            work.worked_off_in_s = self.worked_off_in_s();
        }
        work
    }

    /// The longest that a job has been due which was late when it started yet again. In a crash loop, a job leaves the line
    /// with each start, and comes back.
    pub(in crate::diagnosis) fn late_restart_s(&self) -> Option<f64> {
        let mut longest_s: Option<f64> = None;
        for lease in self.leases() {
            let (Some(due), Some(since)) = (lease.run.due, lease.since) else { continue };
            let is_restarted = lease.attempts.is_some_and(|attempts| attempts > FRESH_ATTEMPTS);
            let was_late = (since - due).as_seconds_f64() > self.wait_limit(Some(&lease.job_type));
            // An older run shows no loop.
            let is_new = self.seconds_since(since) < STOPPED_AFTER_S;
            if is_restarted && was_late && is_new {
                longest_s = Some(self.seconds_since(due).max(longest_s.unwrap_or(0.0)));
            }
        }
        longest_s
    }

    fn resumed_s(&self, job_type: &str) -> Option<f64> {
        let resumed = self.sample.activity.resumed.iter().find(|resumed| resumed.pause.covers(job_type))?;
        Some(self.seconds_since(resumed.at))
    }

    /// The longest wait, if each counts from the end of its type's pause. `None` if no job is older than that.
    fn longest_wait_since_resume_s(&self) -> Option<f64> {
        if let Some(seconds) = self.resumed_s("") {
            return Some(seconds);
        }
        let mut longest_s = 0.0_f64;
        let mut was_any_paused = false;
        for of in self.ready_types() {
            let waited_s = of.edge.unwrap_or(0.0);
            let resumed_s = self.resumed_s(&of.job_type).unwrap_or(f64::INFINITY);
            was_any_paused |= resumed_s < waited_s;
            longest_s = longest_s.max(waited_s.min(resumed_s));
        }
        was_any_paused.then_some(longest_s)
    }

    /// The wait of scheduled jobs that are past their time, if they're later than any ready job, and can't be leftovers.
    fn overdue_lateness(&self) -> Option<Lateness<'a>> {
        let overdue = self.sample.activity.overdue.current()?;
        let late =
            Lateness { seconds: overdue.longest_s, limit_s: self.longest_wait_limit(), job_type: None };
        let ready = self.lateness();
        let are_awaited =
            overdue.jobs > MOST_LEFTOVERS as u64 && late.seconds < FORGOTTEN_AFTER.as_seconds_f64();
        // Behind an older backlog, they couldn't have started anyway.
        let are_first = late.seconds > ready.seconds && late.share() > ready.share().max(1.0);
        (are_awaited && are_first).then_some(late)
    }

    fn work_by_type(&self, long_runs: &BTreeSet<&'a str>) -> Vec<WorkState> {
        let mut names = long_runs.clone();
        names.extend(self.ready_types().map(|of| of.job_type.as_str()));
        if let Some(last) = self.sample.activity.last_jobs.current() {
            names.extend(last.types.keys().map(String::as_str));
        }
        for record in self.type_records() {
            if self.deaths_in_a_row(record).is_some() || self.death_share(record).is_some() {
                names.insert(&record.job_type);
            }
        }
        let mut records = Vec::new();
        for name in names {
            let ready = self.ready_types().find(|of| of.job_type == name && of.edge.is_some());
            let oldest_due_s = ready.map(|of| self.wait_of(of));
            let last_success = self.sample.activity.successes.by_type.get(name);
            let record = self.record_of(name);
            records.push(WorkState {
                deaths_in_a_row: match record {
                    Some(record) => self.deaths_in_a_row(record).map(|deaths| deaths.jobs),
                    None => self.failed_runs_in_a_row(name),
                },
                death_share_of_hour: record.and_then(|record| self.death_share(record)),
                oldest_due_s,
                owed_for_s: oldest_due_s,
                owed_because: oldest_due_s.and(Some(Owed::DueJob)),
                wait_limit_s: self.wait_limit(Some(name)),
                last_success_s: last_success.map(|at| self.seconds_since(*at)),
                has_usual_long_run: long_runs.contains(name),
                ..self.failing_work(Some(name))
            });
        }
        records
    }

    /// The part of a record that's about failures.
    fn failing_work(&self, job_type: Option<&str>) -> WorkState {
        let mut work = WorkState {
            job_type: job_type.map(str::to_owned),
            is_paused: self.pauses().iter().any(|pause| pause.covers(job_type.unwrap_or(""))),
            resumed_s: self.resumed_s(job_type.unwrap_or("")),
            ..WorkState::default()
        };
        let Some(of) = self
            .failed_jobs(job_type)
            .filter(|of| of.recent.failed + of.in_a_row.failed > 0 || of.surge.is_some())
        else {
            return work;
        };
        let share = |of: JobShare| of.failed as f64 / of.jobs.max(LAST_JOBS) as f64;
        work.failed_share = (of.recent.failed > 0).then(|| share(of.recent));
        work.lasting_failed_share = of.lasting.map(share);
        work.failed_in_a_row = Some(of.in_a_row.failed).filter(|jobs| *jobs > 0);
        work.failed_in_a_row_s = work.failed_in_a_row.map(|_| of.in_a_row.since_s + self.read_ago_s());
        work.probable_failed_share =
            of.surge.filter(|surge| !surge.is_too_early).and_then(|surge| surge.failed_share);
        work.last_failure_s = Some(of.last_failure_s + self.read_ago_s());
        work.failure_gap_s = of.failure_gap_s;
        work
    }

    fn seconds_since(&self, at: DateTime<Utc>) -> f64 {
        (self.sample.taken_at - at).as_seconds_f64().max(0.0)
    }

    fn last_work(&self) -> Option<DateTime<Utc>> {
        let pace = self.sample.activity.pace.as_ref()?;
        pace.only_restarts_since.or(pace.last_progress)
    }

    /// Since when many jobs have been stuck, or a job that workers should take over. Jobs that began before the last
    /// success don't count, or they would page in each idle hour.
    fn owe_for_leases(&self, work: &mut WorkState) {
        // Where successes leave no trace, only the ids can rule out that quick jobs come and go beside these. One missing
        // id may be an insert that isn't committed yet.
        let activity = &self.sample.activity;
        let Some(pace) = &activity.pace else { return };
        let known_since = pace.known_since;
        if known_since.is_some() && activity.seen_ends.is_none_or(|seen| seen.lately.succeeded > 1) {
            return;
        }
        let is_due = self.rescuer() == Some(Rescuer::Claim) && self.sample.ways.lease_assumption.is_none();
        let last_work = self.last_work().max(known_since);
        let mut judge = LeaseJudge::new(*self);
        let mut due_s = None;
        let mut stuck_s = Vec::new();
        let mut restarted = Vec::new();
        for lease in self.leases().iter().filter(|lease| self.is_awaited(lease)) {
            let expired_s = lease.expires.filter(|_| lease.has_lapsed(self.sample.taken_at));
            let expired_s = expired_s.map(|at| self.seconds_since(at));
            if is_due && lease.expires > last_work && expired_s > due_s {
                due_s = expired_s;
            }
            if lease.known_start() < last_work {
                continue;
            }
            match judge.standing(lease) {
                Standing::Long(run) => stuck_s.push(run.seconds - run.limit.seconds),
                Standing::Expired | Standing::Orphaned(_) => stuck_s.extend(expired_s),
                Standing::Normal if self.comes_back_at_once(lease) => {}
                Standing::Normal | Standing::Undated => continue,
            }
            if lease.attempts.is_some_and(|runs| runs > FRESH_ATTEMPTS) {
                restarted.push(lease);
            }
        }
        stuck_s.sort_by(|a, b| b.total_cmp(a));
        work.owe(Owed::ExpiredLease, due_s);
        work.owe(Owed::StuckJobs, stuck_s.get(MANY_STUCK - 1).copied());
        work.owe(Owed::RestartedJobs, self.owed_across_restarts_s(&restarted));
    }

    /// Whether a job is handed out again and again, without a back-off. An application's own reaper may do that before
    /// a run counts as long. A library's is slower, and its jobs may count their snoozes as attempts.
    fn comes_back_at_once(&self, lease: &Lease) -> bool {
        let has_many_attempts = lease.attempts.is_some_and(|runs| runs >= Repeater::ATTEMPTS);
        let Some(scheduled) = self.backlog.and_then(|backlog| backlog.scheduled.current()) else {
            return false;
        };
        let may_back_off = scheduled.more
            || scheduled.types.iter().any(|of| of.job_type == lease.job_type && of.retrying > 0);
        has_many_attempts && !may_back_off && self.sample.ways.is_hand_written
    }

    /// For how long several jobs have been stuck again and again. Whatever hands them out anew leaves them alone for at least
    /// as long as the longest has run now, so each earlier run took that long, too.
    fn owed_across_restarts_s(&self, restarted: &[&Lease]) -> Option<f64> {
        let runs_s = restarted.iter().filter_map(|lease| lease.known_run_s(self.sample.taken_at));
        let longest_s = runs_s.max_by(f64::total_cmp)?.max(QUICKEST_REAPER_S);
        let mut attempts: Vec<i64> = restarted.iter().filter_map(|lease| lease.attempts).collect();
        attempts.sort_by(|a, b| b.cmp(a));
        Some((attempts.get(FEW_FAILED as usize - 1)? - 1) as f64 * longest_s)
    }

    fn types_with_usual_long_runs(&self) -> BTreeSet<&'a str> {
        let mut judge = LeaseJudge::new(*self);
        let mut types = BTreeSet::new();
        let mut usual: Option<(&str, f64)> = None;
        for lease in self.leases() {
            let job_type = lease.job_type.as_str();
            if usual.is_none_or(|(known, _)| known != job_type) {
                // The new run time of a type that has slowed down is no excuse.
                let longest_s = self.seen_slowdown(job_type).map(|slowed| slowed.usual_s);
                usual = Some((job_type, longest_s.or(self.flow_of(job_type).longest_run_s).unwrap_or(0.0)));
            }
            let held_s = lease.known_run_s(self.sample.taken_at).unwrap_or(0.0);
            let allowed_s = self.allowed_run_s(lease, held_s).or(usual.map(|(_, seconds)| seconds));
            if allowed_s > Some(held_s.max(STOPPED_AFTER_S))
                && matches!(judge.standing(lease), Standing::Normal)
            {
                types.insert(job_type);
            }
        }
        if self.rows_at_work() > 0 {
            for lease in self.sample.shown_leases().current().into_iter().flatten() {
                let held_s = self.held_s(lease).unwrap_or(0.0);
                if self.allowed_run_s(lease, held_s) > Some(held_s.max(STOPPED_AFTER_S)) {
                    types.insert(&lease.job_type);
                }
            }
        }
        types
    }

    /// The user's limit. One for the whole queue says nothing about a job that has only just begun.
    fn allowed_run_s(&self, lease: &Lease, held_s: f64) -> Option<f64> {
        let limit = self.run_limit(&lease.job_type);
        let of_queue = self.sample.ways.limit(None, |limits| limits.longest_run_s);
        limit.filter(|_| limit != of_queue || held_s > JUST_NOW_S)
    }

    /// Whether a job has waited for longer than its limit. Until then, a suspicion about waiting jobs is pending.
    pub(in crate::diagnosis) fn is_any_late(&self) -> bool {
        let late = self.lateness();
        late.seconds > late.limit_s
    }

    /// Whether these abandoned jobs are why work is owed. Their workers are gone, so they fill no worker's place. But
    /// while other jobs succeed, they may fill a limit of their type that the library counts in the table.
    pub(in crate::diagnosis) fn is_owed_for(&self, abandoned: &[&Lease]) -> bool {
        let is_nothing_else_owed = self.work().has(Harm::Stopped) && !self.is_any_late();
        let queue = &self.work().queue;
        let do_others_succeed = queue.last_success_s.is_some_and(|seconds| seconds <= queue.wait_limit_s);
        let fill_limit_of_type =
            self.is_any_late() && do_others_succeed && self.are_all_of_latest_type(abandoned);
        is_nothing_else_owed || fill_limit_of_type || self.hold_what_others_need(abandoned)
    }

    /// Whether these long runs are why work is owed. They may fill all places that the latest type has, but only of a worker
    /// that's still there.
    pub(in crate::diagnosis) fn is_held_up_by(&self, long: &[&Lease]) -> bool {
        let are_many = long.len() >= MANY_STUCK;
        let is_nothing_else_owed = are_many && self.work().has(Harm::Stopped) && !self.is_any_late();
        let is_worker_there = self.has_active_worker() || self.unusual_pause(self.oldest_free()).is_none();
        let fill_all_places = self.is_any_late() && is_worker_there && self.are_all_of_latest_type(long);
        is_nothing_else_owed || fill_all_places || self.hold_what_others_need(long)
    }

    /// Whether they're all that runs of the type whose jobs wait longest.
    fn are_all_of_latest_type(&self, stuck: &[&Lease]) -> bool {
        let name = match self.latest_type() {
            Some(Culprit::Type(name)) => name,
            _ => String::new(),
        };
        let of_type = |lease: &Lease| name.is_empty() || lease.job_type == name;
        let running = self.leases().iter().filter(|lease| of_type(lease)).count();
        running > 0 && stuck.iter().filter(|lease| of_type(lease)).count() == running
    }

    /// Whether one of them has a lock, a key or a place under a limit, and all late jobs wait for such a thing.
    fn hold_what_others_need(&self, stuck: &[&Lease]) -> bool {
        let Some(held) = self.sample.activity.held_back.current() else { return false };
        let is_holder = |id: &String| stuck.iter().any(|lease| lease.id == *id);
        let are_in_the_way = held.blocked.iter().any(|group| group.by.job.as_ref().is_some_and(is_holder));
        are_in_the_way && self.is_any_late() && self.oldest_free() <= self.lateness().limit_s
    }

    /// Why it's too early to say that no work is done.
    pub(in crate::diagnosis) fn why_work_may_go_on(&self) -> Option<&'static str> {
        let Some(pace) = &self.sample.activity.pace else { return Some("starts of jobs weren't followed") };
        if pace.may_move {
            return Some("jobs have vanished, by work or by a purge");
        }
        let now = self.sample.taken_at;
        for lease in self.leases() {
            let is_undated = lease.since.is_none() && !lease.run.is_start_seen && !lease.is_expired(now);
            if is_undated && pace.known_since.is_some() && lease.known_run_s(now) < Some(STOPPED_AFTER_S) {
                return Some("a job runs, and the table doesn't say since when");
            }
        }
        let last_change = self.sample.survey.as_ref().and_then(|survey| survey.last_change);
        let has_changed = last_change
            .is_some_and(|at| Some(at) == pace.known_since && (now - at).as_seconds_f64() < JUST_NOW_S);
        has_changed.then_some("rows change on pages that weren't read")
    }

    /// Whether only watching can show work, or how quickly the backlog shrinks.
    pub(in crate::diagnosis) fn may_show_work(&self) -> bool {
        let is_unrecorded =
            self.sample.activity.pace.as_ref().is_some_and(|pace| pace.known_since.is_some());
        is_unrecorded || self.work().queue.without_success_s() < JUST_NOW_S
    }
}
