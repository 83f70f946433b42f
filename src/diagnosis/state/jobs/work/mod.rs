//! Fills the records that decide whether the jobs are worth a page.
//!
//! Work is *owed* while a job is due, or while many are stuck. Paused jobs don't count for the queue, and neither do leftovers. The shares
//! of failures come from the history of ends, and are unknown unless the successes of the same time are known.

mod causes;
mod excuses;
mod stuck;
mod waits;

use std::collections::BTreeSet;
use std::sync::Arc;

use chrono::{DateTime, Utc};

use crate::diagnosis::harm::{Owed, Work, WorkState};
use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{LAST_JOBS, STOPPED_AFTER_S};
use crate::model::{Deaths, JobShare};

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
}
