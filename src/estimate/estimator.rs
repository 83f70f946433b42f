//! Turns the observations of one queue into its samples.

use std::mem::take;

use chrono::{DateTime, Utc};

use super::account::{Balance, DoneSources, JobCounts, Rollbacks, Vanished, set_rates};
use super::claims;
use super::history::Sums;
use super::leases::{MissingWorkers, group_by_holder};
use super::named_queues::{self, NamedQueues};
use super::observation::{Counted, Followed};
use super::other_states::{UnknownRows, doubt_counts, forget_jobs};
use super::pace::{FromCounters, Progress};
use super::past::Remembered;
use super::rates::{WorkerHistory, WorkerRates};
use super::reclaims::Reclaims;
use super::releases::{Release, Releases};
use super::resumes::Resumes;
use super::retries::Retries;
use super::returns::Returns;
use super::row_locks::RowLockWatch;
use super::runs::{RunWatch, mark_overtaken};
use super::session_watch::SessionWatch;
use super::shrinking::{done_by_ids, most_done};
use crate::config::Thresholds;
use crate::model::{
    Activity, Counters, Counts, Flow, JobState, Lease, Reading, Sample, Trouble, Turnover, Vitals,
    WorkerRow,
};
use crate::queue::RowChanges;

#[derive(Default)]
pub(crate) struct Estimator {
    workers: WorkerHistory,
    missing: MissingWorkers,
    balance: Balance,
    rollbacks: Rollbacks,
    /// For the next pass.
    inserters: Vec<String>,
    pace: Progress,
    named_queues: NamedQueues,
    /// These three are from the first round, for the second.
    counters: FromCounters,
    done: DoneSources,
    turnover: Option<Turnover>,
    ends: Sums,
    vanished: Vanished,
    unknown_rows: UnknownRows,
    /// Whether rows are missing from the counts, after a sample in which no job got done.
    have_rows_begun_to_leave: bool,
    was_none_done: bool,
    past: Remembered,
    releases: Releases,
    resumes: Resumes,
    retries: Retries,
    returns: Returns,
    runs: RunWatch,
    reclaims: Reclaims,
    row_locks: RowLockWatch,
    sessions: SessionWatch,
    /// For a table that may keep its rows: their last exact number, and whether that has ever fallen.
    rows: Option<u64>,
    has_shrunk: bool,
}

impl Estimator {
    /// The table has gone back in time, so the next counts can't be compared with earlier ones.
    pub(crate) fn forget_counts(&mut self) {
        self.balance.clear();
        self.pace.forget_jobs();
        self.named_queues = NamedQueues::default();
    }

    /// The waiting jobs that the second round has to look up.
    pub(crate) fn followed_ids(&self) -> Vec<String> {
        self.pace.followed_ids()
    }

    /// Whether leases that are read between this sample and the next might give a running job its usual time.
    pub(crate) fn wants_glimpses(&self, sample: &Sample) -> bool {
        self.runs.wants_glimpses(sample)
    }

    /// Whether a type's deaths may raise a warning.
    pub(crate) fn do_deaths_count(&self) -> bool {
        self.past.do_deaths_count()
    }

    /// Whether the second round should look for rows in an unknown state now, before they're taken for finished jobs.
    pub(crate) fn wants_other_states(&self) -> bool {
        self.have_rows_begun_to_leave
    }

    pub(crate) fn add_release(&mut self, release: Release, ids: &[String]) {
        self.returns.add_release(ids, release.ended);
        self.runs.add_release(release.ended);
        self.retries.add_release();
        self.releases.add(release);
    }

    /// An empty name stands for all pauses.
    pub(crate) fn add_resume(&mut self, name: &str, at: DateTime<Utc>) {
        self.resumes.add_earlier(name, at);
    }

    /// Call it before [`Estimator::count`]. `None` if they weren't read in this pass.
    pub(crate) fn add_row_changes(&mut self, changes: Option<RowChanges>, at: DateTime<Utc>) {
        self.rollbacks.add_report(changes, at);
        self.vanished.since_vacuum = changes.and_then(|changes| changes.since_vacuum);
    }

    /// Call it before [`Estimator::count`], with the transactions that hold the lock on the ids' sequence.
    pub(crate) fn add_inserters(&mut self, transactions: Vec<String>) {
        self.inserters = transactions;
    }

    pub(crate) fn add_glimpse(&mut self, leases: Vec<Lease>, at: DateTime<Utc>) {
        self.runs.add_glimpse(leases, at);
    }

    /// Makes a sample of the first round. A figure that wasn't read keeps its value of the `last` one.
    pub(crate) fn count(&mut self, read: Counted<'_>, last: &Sample) -> Sample {
        let mut sample = read.figures;
        let now = sample.taken_at;
        if let Some(rows) = sample.workers.current_mut() {
            if read.has_all_backends {
                self.missing.update(rows, read.backends);
            }
            for row in rows {
                row.idle_s = self.workers.idle_s(&row.name);
            }
        }
        let rows: &[WorkerRow] = sample.workers.current().map_or(&[], Vec::as_slice);
        // A failed read doesn't show that the workers have gone.
        let reported = match sample.workers.failure() {
            Some(_) => WorkerRates::default(),
            None => self.workers.update(rows, now),
        };
        let by_reports = |rate: Option<f64>| match sample.workers.failure() {
            Some(why) => self.workers.has_any().then(|| Reading::unknown(why.clone())),
            None => rate.map(|rate| Reading::estimate(rate, now)),
        };
        let (reports, failed) = (by_reports(reported.done), by_reports(reported.failed));
        let holders = match sample.has_earlier_leases() {
            true => last.holders.clone(),
            false => {
                sample.leases.map(|leases| group_by_holder(leases, read.holders, rows, read.backends, now))
            }
        };
        sample.vitals = with_reports(&sample, &reported.window, &last.vitals);
        sample.holders = holders.or_last(&last.holders);
        sample.leases = sample.leases.or_last(&last.leases);
        sample.workers = sample.workers.or_last(&last.workers);
        let ever_added = read.arrived.clone().ok().flatten();
        let last_id = if read.arrivals_lag { None } else { ever_added };
        self.counters = FromCounters {
            ever_added,
            last_id,
            reported_after: reported.worked_after,
            newly_given_up: given_up(&sample).zip(given_up(last)).map_or(0, |(is, was)| (is - was).max(0)),
            ..FromCounters::default()
        };
        if !sample.has_earlier_leases()
            && let Some(last_id) = last_id
        {
            mark_overtaken(&mut sample, last_id);
        }

        let arrived = match read.arrived {
            // A standby sees a sequence only in steps of 32, and counts no inserts.
            Ok(_) if read.is_standby => Err(Trouble::NotApplicable(Trouble::ONLY_PRIMARY.to_owned())),
            Ok(counter) => Ok(Some(self.rollbacks.correct(counter.unwrap_or(0), now))),
            Err(why) => Err(why),
        };
        let mut counts = JobCounts::new(now, arrived, &sample.counts);
        counts.inserters = take(&mut self.inserters);
        counts.lacks_state &= !read.counts_unmarked;
        let entry = if sample.counts.has_earlier(now) {
            let open = Counts { failed: Reading::default(), ..sample.counts.clone() };
            if read.arrivals_lag && !open.has_earlier(now) {
                self.balance.follow_inserts(counts);
            }
            self.balance.repeat()
        } else {
            self.balance.add(counts, read.arrivals_lag)
        };
        self.done = DoneSources { pages: read.surveyed_done, ..entry.done };
        // Until the second round, it's what has left the table.
        let done = self.done.rate();
        self.done.reports = reports;
        let failed = failed.unwrap_or_else(|| {
            Reading::unknown(Trouble::NotApplicable("no worker is reporting".to_owned()))
        });
        sample.flow = Flow { arrived: entry.arrived, done, failed };
        self.turnover = entry.turnover;
        let is_any_done = sample.flow.done.current().is_some_and(|rate| *rate > 0.0);
        self.have_rows_begun_to_leave = take(&mut self.was_none_done) && is_any_done;
        self.was_none_done = !is_any_done;
        sample
    }

    /// Completes a sample of [`Estimator::count`] with the second round.
    pub(crate) fn follow(&mut self, sample: &mut Sample, mut read: Followed, limits: &Thresholds) {
        sample.ways = take(&mut read.ways);
        sample.library_workers = take(&mut read.library_workers);
        self.leave_out_unknown_rows(sample, &read);
        let mut turnover = self.turnover.take();
        if let Some(failed) = turnover.as_mut().and_then(|it| it.failed.as_mut()) {
            *failed -= self.counters.newly_given_up;
        }
        if let Some(past) = read.past.take() {
            self.past.add_past(past);
        }
        if let Some(schedules) = read.schedules.take() {
            self.past.add_schedules(schedules, sample.taken_at);
        }
        if let Some(mut ends) = read.ends.take() {
            if let Ok(Some(ends)) = &mut ends {
                self.releases.take_out(ends);
                self.past.add_ends(ends, sample.counts.failed.exact_value().copied());
            }
            self.ends.add(ends, sample, self.counters.last_id, read.may_date_successes);
        }
        sample.activity = Activity { attempts: self.ends.attempts.clone(), ..take(&mut read.activity) };
        sample.activity.resumed = self.resumes.update(sample);
        if !sample.groups.is_unread() && !self.ends.done.is_unread() {
            sample.groups.by_type.insert(JobState::Done, self.ends.done.clone());
        }
        if read.may_keep_rows {
            self.settle_doubt(sample);
        }
        let gone = turnover.map(|turnover| turnover.gone as f64);
        self.counters.are_ids_gone = gone.map(|jobs| jobs > 0.0);
        self.counters.done_by_ids = done_by_ids(&self.vanished);
        self.retries.follow(sample);
        if let Some(first_jobs) = &mut read.first_jobs {
            self.counters.do_retried_jobs_wait = self.retries.redate(first_jobs, sample);
            self.counters.do_retried_jobs_wait |= self.returns.redate(first_jobs, sample);
            self.runs.add_waiting(&first_jobs.jobs, sample.taken_at);
        }
        let pace = self.pace.update(sample, &read, self.counters, &self.ends, limits);
        if let Some(connected) = &read.connected {
            self.sessions.add(connected, sample.taken_at);
        }
        let leases = sample.shown_leases().current().into_iter().flatten();
        let first_lease = leases.map(|lease| lease.since.unwrap_or_default()).min();
        self.sessions.complete(sample.activity.sessions.current_mut(), pace.last_progress, first_lease);
        self.runs.update(sample);
        let waiting = read.first_jobs.as_ref().map(|first| first.jobs.as_slice());
        sample.activity.reclaimed = self.reclaims.update(sample, waiting, self.runs.released_at());
        let without_give_up = turnover.map(|mut it| {
            if read.has_give_up_within(it.seconds) {
                it.gone = it.gone.min(0);
            }
            it
        });
        sample.activity.seen_ends = self.vanished.update(without_give_up, sample);
        let gone = self.vanished.just_succeeded().or(gone);
        self.past.note_release(self.runs.last_release());
        self.past.note_turnover(sample, turnover);
        self.past.complete(sample, self.ends.oldest_success_s(), gone);
        set_rates(sample, take(&mut self.done), self.ends.recorded_rate.as_ref(), &self.vanished);
        let first_id = waiting.and_then(<[_]>::first).map(|job| job.id.as_str());
        sample.activity.failed_first = self.ends.failed_first(sample, first_id);
        sample.activity.last_jobs = self.ends.last_jobs(sample, &self.vanished, take(&mut self.runs.ended));
        let context = named_queues::Context {
            ends: &self.ends,
            inflow: read.inflow.as_ref(),
            limits,
            most_done: most_done(sample, &self.ends, self.counters.done_by_ids),
            put_back_at: self.retries.put_back_at(),
            are_jobs_dropped: self.pace.are_jobs_dropped(sample.taken_at),
        };
        sample.activity.named_queues = self.named_queues.update(sample, context);
        self.returns.follow(sample, pace.last_work());
        self.pace.follow_named_queues(sample, self.counters);
        if let Some(reads) = read.claims.take() {
            claims::add_success(sample, &pace, reads);
        }
        if sample.ways.holds_by_lock {
            sample.row_locks = self.row_locks.update(sample).map(Box::new);
        }
        doubt_counts(sample, &read.doubtful_states);
        count_blocked(sample);
        if let Some(why) = &read.elsewhere {
            forget_jobs(sample, why);
        }
    }

    /// Withdraws what the first round has made of missing rows, if they may be in an unknown state.
    fn leave_out_unknown_rows(&mut self, sample: &mut Sample, read: &Followed) {
        self.unknown_rows.update(&read.activity.other_states);
        if let Some(added) = &mut self.counters.ever_added {
            *added -= self.unknown_rows.count();
        }
        if self.unknown_rows.may_grow() {
            self.counters.may_unknown_rows_grow = true;
            self.turnover = None;
            let why = Trouble::NotApplicable("some rows are in an unknown state".to_owned());
            sample.flow.done = Reading::unknown(why.clone());
            self.done.drop_ids(why);
            self.done.pages = None;
        }
    }

    /// A table whose rows get deleted is no log.
    fn settle_doubt(&mut self, sample: &mut Sample) {
        if let Some(&rows) = sample.counts.ready.exact_value() {
            self.has_shrunk |= self.rows.replace(rows) > Some(rows);
        }
        if self.has_shrunk {
            sample.ways.doubt = None;
        }
    }
}

fn given_up(sample: &Sample) -> Option<i64> {
    Some(*sample.counts.given_up.as_ref()?.exact_value()? as i64)
}

/// Adds the figures that pgwake's own workers report.
fn with_reports(sample: &Sample, window: &Counters, last: &Vitals) -> Vitals {
    let alive = sample
        .workers
        .map(|rows| rows.iter().filter(|w| w.is_alive(sample.taken_at)).cloned().collect::<Vec<_>>());
    let largest = |f: fn(&WorkerRow) -> Option<f64>| {
        alive.map(|rows| rows.iter().filter_map(f).max_by(f64::total_cmp))
    };
    Vitals {
        claim_p99_ms: largest(|w| w.claim.p99).or_last(&last.claim_p99_ms),
        recovery_p95: largest(|w| w.recovery.p95.map(|ms| ms / 1000.0)).or_last(&last.recovery_p95),
        reconnects: alive.map(|rows| rows.iter().map(|w| w.reconnects).sum()).or_last(&last.reconnects),
        fallback_share: alive.map(|_| window.fallback_share()).or_last(&last.fallback_share),
        ..sample.vitals.clone()
    }
}

/// Counts the ready jobs that wait for another job as blocked, in a library that has no state for them.
fn count_blocked(sample: &mut Sample) {
    let Some(held) = sample.activity.held_back.current() else { return };
    let jobs: u64 = held.blocked.iter().filter(|group| group.are_ready).map(|group| group.jobs).sum();
    if jobs > 0 {
        let jobs = jobs + sample.counts.blocked.as_ref().and_then(Reading::current).unwrap_or(&0);
        let count = if held.more { Reading::at_least } else { Reading::exact };
        sample.counts.blocked = Some(count(jobs, sample.taken_at));
    }
}
