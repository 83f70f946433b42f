//! The facts by which findings are judged.

use super::memo::Memo;
use super::series::{Heard, Trend};
use crate::config::Thresholds;
use crate::model::{
    Lease, NotifyLock, Pause, Reading, RowLocker, Sample, Session, SessionMark, TableLock, Trouble,
    WorkerRow,
};
use crate::text::{age, ago, rate};

/// Snapshot of one queue. It's plain data, so replaying a recording produces the same findings.
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    pub sample: &'a Sample,
    pub limits: &'a Thresholds,
    /// The fallback interval of the workers, in seconds. A lease may stay expired that long.
    pub fallback_s: f64,
    /// Seconds since the sample arrived.
    pub age_s: f64,
    /// `None` if pgwake doesn't listen.
    pub heard: Option<Heard>,
    pub trend: Trend,
    /// What's already known about this sample.
    pub memo: Option<&'a Memo>,
}

impl<'a> Facts<'a> {
    /// Facts for a sample that has just arrived.
    pub fn new(sample: &'a Sample, limits: &'a Thresholds, fallback_s: f64) -> Self {
        Self { sample, limits, fallback_s, age_s: 0.0, heard: None, trend: Trend::default(), memo: None }
    }

    /// Seconds without a new sample before the figures count as stale. Grows with the sampling interval.
    pub fn longest_pause_s(&self) -> f64 {
        self.sample.cost.longest_pause_s(self.limits.stale_s)
    }

    /// Seconds by which this standby lags behind its primary, if that's too long.
    pub(in crate::diagnosis) fn lag_s(&self) -> Option<f64> {
        self.sample.evidence.behind.current().copied().filter(|behind| *behind > self.longest_pause_s())
    }

    /// Why the sample is out of date, or `None` if it's current.
    pub(in crate::diagnosis) fn staleness(&self) -> Option<String> {
        let is_old = self.age_s > self.longest_pause_s();
        let no_sample = is_old.then(|| format!("no sample for {}", age(self.age_s)));
        no_sample.or_else(|| Some(format!("this standby is {} behind", age(self.lag_s()?.floor()))))
    }

    pub(in crate::diagnosis) fn marked(&self, mark: SessionMark) -> impl Iterator<Item = &'a Session> {
        self.sample.sessions.current().into_iter().flatten().filter(move |s| s.marks.contains(&mark))
    }

    /// The session with this mark whose transaction is the oldest, and its age in seconds.
    pub(in crate::diagnosis) fn longest_of(&self, mark: SessionMark) -> Option<(&'a Session, f64)> {
        let open = |s: &'a Session| Some((s, s.transaction_age?));
        self.marked(mark).filter_map(open).max_by(|a, b| a.1.total_cmp(&b.1))
    }

    pub(in crate::diagnosis) fn pauses(&self) -> &'a [Pause] {
        self.sample.pauses.value().map_or(&[], Vec::as_slice)
    }

    /// Whether the type is paused, or may be among the pauses that weren't read. An empty name is the whole queue.
    pub(in crate::diagnosis) fn may_be_paused(&self, job_type: &str) -> bool {
        let may_be_unlisted = !job_type.is_empty() && Pause::is_list_cut(self.pauses().len());
        may_be_unlisted || self.pauses().iter().any(|pause| pause.covers(job_type))
    }

    /// Expired leases whose jobs somebody waits for. One that a lock on the table kept from being renewed isn't among them yet.
    pub(in crate::diagnosis) fn expired_leases(&self) -> impl Iterator<Item = &'a Lease> {
        let (facts, roster) = (*self, self.roster());
        self.leases().iter().filter(move |lease| {
            lease.has_lapsed(facts.sample.taken_at)
                && facts.is_awaited(lease)
                && !lease.expires.is_some_and(|at| roster.does_lock_explain(at))
        })
    }

    /// Whether the lease's job is neither paused nor a leftover.
    pub(in crate::diagnosis) fn is_awaited(&self, lease: &Lease) -> bool {
        !self.is_forgotten(lease) && !self.pauses().iter().any(|pause| pause.covers(&lease.job_type))
    }

    /// Ready jobs and expired leases, which a worker would claim now.
    pub(in crate::diagnosis) fn due(&self) -> Option<u64> {
        let mut expired = expired(*self)?;
        if self.leases().iter().any(|lease| !self.is_awaited(lease)) {
            expired = self.expired_leases().count() as u64;
        }
        Some(self.awaited_ready()? + expired)
    }

    /// The ready jobs, without the known leftovers and the rows that workers hold.
    pub(in crate::diagnosis) fn awaited_ready(&self) -> Option<u64> {
        let ready = self.sample.counts.ready.current()?;
        Some(if self.has_only_leftovers() {
            0
        } else {
            ready.saturating_sub(self.leftover_jobs().len() as u64 + self.rows_at_work())
        })
    }

    /// `1,204 ready, the oldest for 4m12s`. If a younger job is late by its type's own limit, that type follows.
    pub(in crate::diagnosis) fn waiting(&self) -> String {
        let Some(oldest) = self.about_oldest() else { return self.about_ready() };
        let mut text = format!("{}, {oldest}", self.about_ready());
        let late = &self.waits().latest;
        if let Some(name) = late
            .job_type
            .as_ref()
            .filter(|_| late.seconds > late.limit_s && late.seconds * 2.0 < self.waits().longest_s)
        {
            text += &format!(" · {name} has waited {}, limit {}", age(late.seconds), age(late.limit_s));
        }
        text
    }

    pub(in crate::diagnosis) fn about_ready(&self) -> String {
        format!("{} ready", quantity(&self.sample.counts.ready).unwrap_or_else(|| "—".to_owned()))
    }

    pub(in crate::diagnosis) fn about_oldest(&self) -> Option<String> {
        let mark = self.sample.vitals.oldest_ready.quality().mark();
        (self.waits().longest_s > 0.0)
            .then(|| format!("the oldest for {mark}{}", age(self.waits().longest_s)))
    }

    /// `12/s done`, `≥12/s done`, `12/s done 40s ago` or `— done`.
    pub(in crate::diagnosis) fn done_text(&self, done: Option<f64>) -> String {
        let Some(done) = done else { return "— done".to_owned() };
        let mark = if self.sample.flow.done.is_bound() { "≥" } else { "" };
        let date =
            self.sample.old_done_s().map_or_else(String::new, |seconds| format!(" {}", ago(seconds)));
        format!("{mark}{} done{date}", rate(done))
    }

    /// What the live workers report about themselves, or why that isn't known.
    pub(in crate::diagnosis) fn reports(&self) -> Result<Vec<&'a WorkerRow>, &'a Trouble> {
        self.sample.workers.trouble().map_or_else(|| Ok(self.sample.live_reports().collect()), Err)
    }

    /// Number of unexpired leases, excluding leftovers and leases of workers known to be dead.
    pub(in crate::diagnosis) fn at_work(&self) -> Option<u64> {
        if let jobs @ 1.. = self.own_row_locks() {
            return Some(jobs);
        }
        let c = &self.sample.counts;
        let live = c.running.current()?.saturating_sub(expired(*self)?);
        let holders = self.sample.holders.current().into_iter().flatten();
        let roster = self.roster();
        let of_gone: u64 = holders.filter(|h| roster.is_dead(&h.name)).map(|h| h.held - h.expired).sum();
        let mut forgotten = self.forgotten_leases();
        forgotten.retain(|lease| lease.expires.is_none() && !roster.is_dead(&lease.holder));
        Some(live.saturating_sub(of_gone + forgotten.len() as u64))
    }

    /// The jobs that pgwake's workers are seen to run under a row lock.
    pub(in crate::diagnosis) fn own_row_locks(&self) -> u64 {
        self.sample.row_lockers().filter(|locker| locker.is_own_job()).map(|locker| locker.rows).sum()
    }

    /// Whether jobs can't be claimed because of a lock or a read-only server.
    pub(in crate::diagnosis) fn is_blocked(&self) -> bool {
        let e = &self.sample.evidence;
        e.locked_rows.current().is_some_and(|rows| rows.stuck_by().is_some())
            || self.awaited_session().is_some()
            || e.table_locks.current().is_some_and(|locks| locks.iter().any(TableLock::lasts))
            || e.read_only.current() == Some(&true)
            || self.sample.notify_lock.current().is_some_and(NotifyLock::is_stuck)
    }

    /// Whether no job is running and none finished recently. Where the rate is unknown, work must stand still.
    pub(in crate::diagnosis) fn is_idle(&self) -> bool {
        let is_quiet = match self.sample.flow.done.current() {
            Some(done) => *done <= 0.0,
            None => self.standstill().is_some(),
        };
        self.at_work() == Some(0) && is_quiet
    }
}

/// Leases that are known to have expired. A lease without an end never is.
fn expired(facts: Facts<'_>) -> Option<u64> {
    let s = facts.sample;
    s.counts.expired.current().copied().or(s.ways.lacks_lease_ends.then_some(0))
}

/// `pid 71 (psql), idle in transaction for 4m12s`.
pub(in crate::diagnosis) fn describe_locker(locker: &RowLocker) -> String {
    let name = locker.name();
    let state = locker.state.as_ref().map_or_else(String::new, |state| format!(", {state}"));
    let lasted = locker.seconds.map_or_else(String::new, |s| format!(" for {}", age(s)));
    format!("{name}{state}{lasted}")
}

/// A count with its quality: `1,204`, `≥10,000`, `~400`.
pub(in crate::diagnosis) fn quantity(reading: &Reading<u64>) -> Option<String> {
    Some(reading.quality().count(*reading.current()?))
}
