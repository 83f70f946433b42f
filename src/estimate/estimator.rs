//! Turns the observations of one queue into its samples.

use std::mem::take;

use chrono::{DateTime, Utc};

use super::account::{Balance, DoneSources, JobCounts, Rollbacks, Vanished, set_rates};
use super::claims;
use super::clients::ClientMemory;
use super::doubts::{await_reconnects, doubt_zone, leave_to_primary};
use super::history::Sums;
use super::last_figures::LastFigures;
use super::leases::{MissingWorkers, group_by_holder};
use super::named_queues::{self, NamedQueues};
use super::observation::Observation;
use super::other_states::{UnknownRows, doubt_counts, forget_jobs};
use super::pace::{FromCounters, Progress};
use super::past::Remembered;
use super::rates::{WorkerHistory, WorkerRates};
use super::reclaims::Reclaims;
use super::releases::{Release, Releases};
use super::resume::{BRIDGE, EndedClients};
use super::resumes::Resumes;
use super::retries::Retries;
use super::returns::Returns;
use super::row_locks::RowLockWatch;
use super::runs::{RunWatch, mark_overtaken};
use super::shrinking::{done_by_ids, most_done};
use super::usage_growth::UsageGrowth;
use super::wanted::{Lull, Wanted, may_wait_for_locks, stands_still};
use crate::config::Thresholds;
use crate::model::{
    Activity, Counters, Counts, Flow, JobState, Lease, LockedRows, Reading, ReleasedJobs, Sample, Trail,
    Trouble, Turnover, Vitals, WorkerRow, WorkerRows,
};

#[derive(Default)]
pub(crate) struct Estimator {
    last: LastFigures,
    wanted: Option<Wanted>,
    usage: UsageGrowth,
    workers: WorkerHistory,
    missing: MissingWorkers,
    clients: ClientMemory,
    balance: Balance,
    rollbacks: Rollbacks,
    pace: Progress,
    named_queues: NamedQueues,
    ends: Sums,
    vanished: Vanished,
    unknown_rows: UnknownRows,
    past: Remembered,
    releases: Releases,
    resumes: Resumes,
    retries: Retries,
    returns: Returns,
    runs: RunWatch,
    reclaims: Reclaims,
    row_locks: RowLockWatch,
    /// For a table that may keep its rows: their last exact number, and whether that has ever fallen.
    rows: Option<u64>,
    has_shrunk: bool,
    /// The trail of the next sample, as far as it's known.
    trail: Trail,
    /// `None` unless it goes on from an earlier watcher.
    ended_clients: Option<EndedClients>,
    /// In that watcher's last sample. It stands for the first own one, unless their counts can be compared.
    were_ids_gone: Option<bool>,
    /// That sample's counts, if they can.
    earlier_counts: Option<JobCounts>,
}

/// What the counts and the workers' reports say about the time since the sample before.
struct Movement {
    counters: FromCounters,
    done: DoneSources,
    turnover: Option<Turnover>,
}

/// What pgwake's own workers have reported since then.
struct Reported {
    done: Option<Reading<f64>>,
    failed: Option<Reading<f64>>,
    worked_after: Option<DateTime<Utc>>,
}

impl Estimator {
    /// Makes the sample of a pass.
    pub(crate) fn step(&mut self, mut read: Observation, limits: &Thresholds) -> Sample {
        if read.is_rewound {
            self.forget_counts();
        }
        let mut sample = self.last.begin_sample(&mut read);
        let reported = self.add_workers(&mut sample, &mut read);
        let mut movement = self.add_flow(&mut sample, &mut read, reported);
        self.last = LastFigures::of(&sample);
        self.settle_evidence(&mut sample, &read);
        if read.is_rewound {
            // This pass may have counted the jobs just before the change.
            self.forget_counts();
        }
        let mut wanted = Wanted::default();
        if let Some(clients) = &read.clients {
            wanted.clients = self.clients.complete(&mut sample, clients, read.server.is_standby);
        }
        if let Some(earlier) = &self.ended_clients {
            earlier.add_events(&mut sample);
        }
        self.leave_out_unknown_rows(&mut sample, &read, &mut movement);
        self.add_ends(&mut sample, &mut read, &mut movement);
        self.add_progress(&mut sample, &mut read, movement, limits, &mut wanted);
        wanted.cancelled_in = Lull::of(&sample);
        if wanted.cancelled_in.is_some() {
            sample.activity.unserved = read.cancelled.found;
            sample.activity.missed.extend(read.cancelled.missed.take());
        }
        add_doubts(&mut sample, &read);
        self.trail.last_id.take_if(|_| sample.counts != self.last.counts);
        sample.cost = read.cost;
        let trail = take(&mut self.trail);
        if let Some(origin) = read.origin {
            let inflow = read
                .periodic
                .inflow
                .current()
                .map(|inflow| inflow.by_named_queue.clone().into_iter().collect());
            let mut trail = Trail { origin, inflow, ..trail };
            self.pace.leave_trail(&mut trail);
            self.retries.leave_trail(&mut trail);
            self.ends.leave_trail(&mut trail);
            sample.trail = Some(Box::new(trail));
        }
        self.wanted = Some(self.plan_next_pass(&sample, wanted));
        sample
    }

    /// Takes the samples of an earlier watcher, oldest first and before the first step.
    pub(crate) fn resume(&mut self, sample: &Sample, trail: &Trail, limits: &Thresholds) {
        let now = sample.taken_at;
        for released in &trail.releases {
            let jobs = released.numbers.iter().copied().collect();
            self.add_release(Release { began: released.began, ended: released.ended, jobs }, &released.ids);
        }
        self.trail = Trail::default();
        if let Some(rows) = sample.workers.current() {
            self.workers.update(rows, now);
        }
        self.usage.measure(&sample.vitals.queue_usage, now);
        self.resumes.resume(sample);
        self.retries.resume(sample, trail);
        let waiting = Vec::from_iter(trail.waiting.iter().map(super::line::first_job));
        self.runs.add_waiting(&waiting, now);
        self.pace.resume(sample, trail, limits);
        self.runs.resume(sample);
        self.reclaims.update(sample, Some(&waiting), self.runs.released_at());
        self.vanished.update(trail.turnover, sample);
        self.past.resume(sample);
        self.ends.resume(sample, trail, &self.vanished, take(&mut self.runs.ended));
        let inflow = trail.inflow.clone().map(|by_name| crate::queue::Inflow {
            all: sample.activity.became_due.current().copied().unwrap_or(0.0),
            by_named_queue: by_name.into_iter().collect(),
        });
        let context = named_queues::Context {
            ends: &self.ends,
            inflow: inflow.as_ref(),
            limits,
            most_done: None,
            put_back_at: self.retries.put_back_at(),
            are_jobs_dropped: self.pace.are_jobs_dropped(now),
        };
        self.named_queues.resume(sample, context);
        self.returns.follow(sample, sample.activity.pace.as_ref().and_then(|pace| pace.last_work()));
        if sample.ways.holds_by_lock {
            self.row_locks.update(sample);
        }
        self.clients.resume(sample);
        self.ended_clients = Some(EndedClients::of(sample));
        self.earlier_counts = trail.last_id.map(|id| JobCounts::new(now, Ok(Some(id)), &sample.counts));
        self.were_ids_gone = trail.moves.and_then(|moves| moves.are_ids_gone);
    }

    /// The waiting jobs that the next pass should look up. After [`Estimator::resume`], even the first pass has some.
    pub(crate) fn followed_ids(&self) -> Vec<String> {
        self.pace.followed_ids()
    }

    /// What the next pass should look up. `None` before the first sample.
    pub(crate) fn wanted(&self) -> Option<&Wanted> {
        self.wanted.as_ref()
    }

    /// The table has gone back in time, so the next counts can't be compared with earlier ones.
    pub(crate) fn forget_counts(&mut self) {
        self.balance.clear();
        self.pace.forget_jobs();
        self.named_queues = NamedQueues::default();
    }

    pub(crate) fn add_release(&mut self, release: Release, ids: &[String]) {
        let (began, ended, numbers) =
            (release.began, release.ended, release.jobs.iter().copied().collect());
        self.trail.releases.push(ReleasedJobs { began, ended, ids: ids.to_vec(), numbers });
        self.returns.add_release(ids, release.ended);
        self.runs.add_release(release.ended);
        self.retries.add_release();
        self.releases.add(release);
    }

    /// An empty name stands for all pauses.
    pub(crate) fn add_resume(&mut self, name: &str, at: DateTime<Utc>) {
        self.resumes.add_earlier(name, at);
    }

    pub(crate) fn add_glimpse(&mut self, leases: Vec<Lease>, at: DateTime<Utc>) {
        self.runs.add_glimpse(leases, at);
    }

    fn add_workers(&mut self, sample: &mut Sample, read: &mut Observation) -> Reported {
        let (now, last, backends) = (sample.taken_at, &self.last, &read.server.backends);
        if let Some(rows) = sample.workers.current_mut() {
            if read.server.has_all_backends {
                self.missing.update(rows, backends);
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
        let (done, failed) = (by_reports(reported.done), by_reports(reported.failed));
        let holders = match sample.has_earlier_leases() {
            true => last.holders.clone(),
            false => sample
                .leases
                .map(|leases| group_by_holder(leases, read.jobs.holders.take(), rows, backends, now)),
        };
        sample.vitals = with_reports(sample, &reported.window, &last.vitals);
        sample.holders = holders.or_last(&last.holders);
        sample.leases = take(&mut sample.leases).or_last(&last.leases);
        sample.workers = take(&mut sample.workers).or_last(&last.workers);
        Reported { done, failed, worked_after: reported.worked_after }
    }

    fn add_flow(&mut self, sample: &mut Sample, read: &mut Observation, reported: Reported) -> Movement {
        let (now, arrivals_lag) = (sample.taken_at, sample.ways.arrivals_lag);
        let inserts = take(&mut read.inserts);
        self.rollbacks.add_report(inserts.row_changes, now);
        self.vanished.since_vacuum = inserts.row_changes.and_then(|changes| changes.since_vacuum);
        let ever_added = inserts.counter.clone().ok().flatten();
        let last_id = if arrivals_lag { None } else { ever_added };
        let given_up = given_up(&sample.counts).zip(given_up(&self.last.counts));
        let counters = FromCounters {
            ever_added,
            last_id,
            reported_after: reported.worked_after,
            newly_given_up: given_up.map_or(0, |(is, was)| (is - was).max(0)),
            ..FromCounters::default()
        };
        if !sample.has_earlier_leases()
            && let Some(last_id) = last_id
        {
            mark_overtaken(sample, last_id);
        }

        let arrived = match inserts.counter {
            // A standby sees a sequence only in steps of 32, and counts no inserts.
            Ok(_) if read.server.is_standby => Err(Trouble::only_primary()),
            Ok(counter) => Ok(Some(self.rollbacks.correct(counter.unwrap_or(0), now))),
            Err(why) => Err(why),
        };
        let mut counts = JobCounts::new(now, arrived, &sample.counts);
        counts.inserters = inserts.open;
        counts.lacks_state &= !read.table.counts_unmarked;
        self.trail.last_id = last_id.filter(|_| !read.server.is_standby && !sample.counts.has_earlier(now));
        // Another role may have another counter.
        if let Some(mut earlier) =
            self.earlier_counts.take().filter(|_| last_id.is_some() && !read.is_rewound)
        {
            earlier.lacks_state &= !read.table.counts_unmarked;
            self.balance.add(earlier, false);
        }
        let entry = if sample.counts.has_earlier(now) {
            let open = Counts { failed: Reading::default(), ..sample.counts.clone() };
            if arrivals_lag && !open.has_earlier(now) {
                self.balance.follow_inserts(counts);
            }
            self.balance.repeat()
        } else {
            self.balance.add(counts, arrivals_lag)
        };
        let mut done = DoneSources { pages: read.jobs.done.take(), ..entry.done };
        let failed = reported.failed.unwrap_or_else(|| {
            Reading::unknown(Trouble::NotApplicable("no worker is reporting".to_owned()))
        });
        // Until the ends are known, it's what has left the table.
        sample.flow = Flow { arrived: entry.arrived, done: done.rate(), failed };
        done.reports = reported.done;
        Movement { counters, done, turnover: entry.turnover }
    }

    fn settle_evidence(&mut self, sample: &mut Sample, read: &Observation) {
        sample.evidence.queue_growth = self.usage.measure(&read.server.queue_usage, sample.taken_at);
        // The first pass asks before it knows whether any job waits.
        if !sample.evidence.locked_rows.is_current()
            && sample.counts.ready.is_current()
            && !may_wait_for_locks(&self.last)
        {
            sample.evidence.locked_rows = LockedRows::not_asked();
        }
        if read.server.is_standby {
            leave_to_primary(sample);
        }
    }

    /// Withdraws what was made of missing rows, if they may be in an unknown state.
    fn leave_out_unknown_rows(&mut self, sample: &mut Sample, read: &Observation, moved: &mut Movement) {
        self.unknown_rows.update(&read.periodic.activity.other_states);
        if let Some(added) = &mut moved.counters.ever_added {
            *added -= self.unknown_rows.count();
        }
        if self.unknown_rows.may_grow() {
            moved.counters.may_unknown_rows_grow = true;
            moved.turnover = None;
            let why = Trouble::NotApplicable("some rows are in an unknown state".to_owned());
            sample.flow.done = Reading::unknown(why.clone());
            moved.done.drop_ids(why);
            moved.done.pages = None;
        }
    }

    fn add_ends(&mut self, sample: &mut Sample, read: &mut Observation, moved: &mut Movement) {
        if let Some(failed) = moved.turnover.as_mut().and_then(|it| it.failed.as_mut()) {
            *failed -= moved.counters.newly_given_up;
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
            self.ends.add(ends, sample, moved.counters.last_id, read.table.may_date_successes);
        }
        sample.activity = Activity {
            attempts: self.ends.attempts.clone(),
            are_leases_cut: read.most_leases.is_some_and(|most| are_leases_cut(sample, most)),
            became_due: read.periodic.inflow.map(|inflow| inflow.all),
            ..take(&mut read.periodic.activity)
        };
        sample.activity.resumed = self.resumes.update(sample);
        if !sample.groups.is_unread() && !self.ends.done.is_unread() {
            sample.groups.by_type.insert(JobState::Done, self.ends.done.clone());
        }
        if read.table.may_keep_rows {
            self.settle_doubt(sample);
        }
    }

    fn add_progress(
        &mut self,
        sample: &mut Sample,
        read: &mut Observation,
        moved: Movement,
        limits: &Thresholds,
        wanted: &mut Wanted,
    ) {
        let Movement { mut counters, done, turnover } = moved;
        let gone = turnover.map(|turnover| turnover.gone as f64);
        counters.are_ids_gone = gone.map(|jobs| jobs > 0.0).or(self.were_ids_gone.take());
        counters.done_by_ids = done_by_ids(&self.vanished);
        self.retries.follow(sample);
        if let Some(first_jobs) = &mut read.first_jobs {
            counters.do_retried_jobs_wait = self.retries.redate(first_jobs, sample);
            counters.do_retried_jobs_wait |= self.returns.redate(first_jobs, sample);
            self.runs.add_waiting(&first_jobs.jobs, sample.taken_at);
        }
        let pace = self.pace.update(sample, read, counters, &self.ends, limits);
        if let Some(clients) = &read.clients {
            wanted.clients.census =
                self.clients.count_sessions(sample, clients, &pace, read.server.is_standby);
        }
        if let Some(earlier) = &mut self.ended_clients {
            earlier.add_sessions(sample);
        }
        self.runs.update(sample);
        let waiting = read.first_jobs.as_ref().map(|first| first.jobs.as_slice());
        sample.activity.reclaimed = self.reclaims.update(sample, waiting, self.runs.released_at());
        let without_give_up = turnover.map(|mut it| {
            if read.has_give_up_within(it.seconds) {
                it.gone = it.gone.min(0);
            }
            it
        });
        let has_just_resumed = self.ended_clients.is_some() && self.wanted.is_none();
        self.trail.turnover = without_give_up
            .or((has_just_resumed && self.vanished.just_succeeded().is_some()).then_some(BRIDGE));
        sample.activity.seen_ends = self.vanished.update(self.trail.turnover, sample);
        let gone = self.vanished.just_succeeded().or(gone);
        self.past.note_release(self.runs.last_release());
        self.past.note_turnover(sample, turnover);
        self.past.complete(sample, self.ends.oldest_success_s(), gone);
        set_rates(sample, done, self.ends.recorded_rate.as_ref(), &self.vanished);
        let first_id = waiting.and_then(<[_]>::first).map(|job| job.id.as_str());
        sample.activity.failed_first = self.ends.failed_first(sample, first_id);
        sample.activity.last_jobs = self.ends.last_jobs(sample, &self.vanished, take(&mut self.runs.ended));
        let context = named_queues::Context {
            ends: &self.ends,
            inflow: read.periodic.inflow.current(),
            limits,
            most_done: most_done(sample, &self.ends, counters.done_by_ids),
            put_back_at: self.retries.put_back_at(),
            are_jobs_dropped: self.pace.are_jobs_dropped(sample.taken_at),
        };
        sample.activity.named_queues = self.named_queues.update(sample, context);
        self.returns.follow(sample, pace.last_work());
        self.pace.follow_named_queues(sample, counters);
        // Workers that report have their own figures.
        if let Some(reads) = read.claims.take()
            && sample.live_reports().next().is_none()
        {
            claims::add_success(sample, &pace, reads);
        }
        if sample.ways.holds_by_lock {
            sample.row_locks = self.row_locks.update(sample).map(Box::new);
        }
    }

    fn plan_next_pass(&self, sample: &Sample, wanted: Wanted) -> Wanted {
        let last = &self.last;
        let may_have_dead_holder =
            self.wanted.as_ref().is_some_and(|it| it.all_leases) || !sample.has_all_leases();
        Wanted {
            glimpses: self.runs.wanted_glimpses(sample),
            deaths: self.past.do_deaths_count(),
            row_locks: may_wait_for_locks(last)
                || sample.ways.holds_by_lock && last.counts.ready.value() > Some(&0),
            locked_rows: sample.evidence.locked_rows.value().cloned(),
            idle_lock_holders: stands_still(sample),
            backends: last.workers.value().is_some_and(|all| !all.is_empty())
                || last.holders.value().is_some_and(|all| !all.is_empty()),
            all_leases: may_have_dead_holder && WorkerRows::of(sample).have_dead_holder(sample),
            other_states: sample.flow.done.current().is_none_or(|rate| *rate <= 0.0),
            arrival_rate: sample.flow.arrived.current().copied(),
            ..wanted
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

fn add_doubts(sample: &mut Sample, read: &Observation) {
    doubt_counts(sample, &read.table.doubtful_states);
    count_blocked(sample);
    if let Some(why) = read.why_elsewhere().or_else(|| sample.ways.name_doubt.clone().map(Trouble::Skipped))
    {
        forget_jobs(sample, &why);
    }
    if sample.ways.zone_doubt.is_some() {
        doubt_zone(sample);
    }
    if let Some(before) = read.before_outage {
        await_reconnects(sample, before);
    }
}

fn are_leases_cut(sample: &Sample, most: u64) -> bool {
    let listed = sample.leases.current().map_or(0, Vec::len) as u64;
    sample.counts.running.exact_value().map_or(listed >= most, |jobs| *jobs > most)
}

fn given_up(counts: &Counts) -> Option<i64> {
    Some(*counts.given_up.as_ref()?.exact_value()? as i64)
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
