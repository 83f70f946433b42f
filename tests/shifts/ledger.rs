//! What became of each job, and when.
//!
//! A statement takes effect at some moment between its sending and its answer. So the ledger answers with ranges: a job was
//! *surely* in a state between the latest time at which it can have entered it, and the earliest at which it can have left.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use chrono::{DateTime, TimeDelta, Utc};

pub type Time = DateTime<Utc>;

/// Claims that come back empty beside an older row lock have failed.
const LONGEST_CLAIM: TimeDelta = TimeDelta::seconds(2);

/// The times between which something has happened.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    pub from: Time,
    pub to: Time,
}

impl Span {
    pub fn since(from: Time) -> Self {
        Self { from, to: Utc::now() }
    }

    /// For a change that pgwake is about to make. The job's next change ends it.
    pub fn from_now() -> Self {
        Self { from: Utc::now(), to: Time::MAX_UTC }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum State {
    Ready,
    Held(String),
    Done,
    Failed,
}

#[derive(Debug)]
struct Change {
    to: State,
    at: Span,
    due: Time,
}

#[derive(Debug, Default)]
pub struct Job {
    changes: Vec<Change>,
    pub runs: u32,
    pub successes: u32,
    /// Whether an episode has killed or failed it.
    pub may_run_again: bool,
}

impl Job {
    pub fn state(&self) -> &State {
        &self.changes.last().unwrap().to
    }

    /// Each change that may be the last one at this time.
    fn possible_at(&self, at: Time) -> impl Iterator<Item = &Change> {
        let first = self.changes.iter().rposition(|change| change.at.to < at).unwrap_or(0);
        self.changes[first..].iter().filter(move |change| change.at.from <= at)
    }

    fn exists_surely(&self, at: Time) -> bool {
        self.changes[0].at.to < at
    }
}

#[derive(Debug, Default)]
pub struct Ledger {
    pub jobs: BTreeMap<i64, Job>,
    /// A job that's held by a row lock still counts as ready, and so does one that the relay has left behind.
    pub locks_rows: bool,
    /// Sessions of a worker that were replaced under its name.
    pub reconnects: u64,
    /// `None` while no worker claims, or while claims skip a locked row.
    pub claims_succeed_since: Option<Time>,
}

/// What was true of the queue at some time in a span.
#[derive(Debug)]
pub struct Truth {
    pub ready: RangeInclusive<u64>,
    pub held: RangeInclusive<u64>,
    pub oldest_s: RangeInclusive<f64>,
    pub holders: BTreeSet<String>,
}

impl Ledger {
    pub fn add(&mut self, id: i64, due: Time, at: Span) {
        self.jobs.entry(id).or_default().changes.insert(0, Change { to: State::Ready, at, due });
    }

    /// A job keeps its due time, unless it gets a new one.
    pub fn change(&mut self, id: i64, to: State, at: Span, due: Option<Time>) {
        let changes = &mut self.jobs.entry(id).or_default().changes;
        let due = due.or(changes.last().map(|last| last.due)).unwrap_or(at.from);
        if let Some(last) = changes.last_mut() {
            last.at.to = last.at.to.min(at.to);
        }
        changes.push(Change { to, at, due });
    }

    pub fn ids_in(&self, is_wanted: impl Fn(&State) -> bool) -> Vec<i64> {
        self.jobs.iter().filter(|(_, job)| is_wanted(job.state())).map(|(id, _)| *id).collect()
    }

    pub fn last_id(&self) -> i64 {
        self.jobs.keys().next_back().copied().unwrap_or(0)
    }

    pub fn is_done_up_to(&self, id: i64) -> bool {
        self.jobs.range(..=id).all(|(_, job)| *job.state() == State::Done)
    }

    /// Whether a worker can have kept a row locked for long in this time, as one does if the machine stalls.
    pub fn has_long_lock(&self, span: Span) -> bool {
        if !self.locks_rows {
            return false;
        }
        for job in self.jobs.values() {
            for (at, change) in job.changes.iter().enumerate() {
                let end = job.changes.get(at + 1).map_or(span.to, |next| next.at.to.min(span.to));
                let is_held = matches!(change.to, State::Held(_));
                if is_held && end >= span.from && end - change.at.from >= LONGEST_CLAIM {
                    return true;
                }
            }
        }
        false
    }

    fn counts_as_ready(&self, state: &State) -> bool {
        *state == State::Ready || self.locks_rows && *state != State::Done
    }

    pub fn truth(&self, span: Span) -> Truth {
        let is_open =
            |job: &&Job| *job.state() != State::Done || job.changes.last().unwrap().at.to >= span.from;
        let jobs: Vec<&Job> = self.jobs.values().filter(is_open).collect();
        // Nothing changes between these.
        let mut moments = vec![span.from, span.to];
        for change in jobs.iter().flat_map(|job| &job.changes) {
            moments.extend(
                [change.at.from, change.at.to].into_iter().filter(|at| (span.from..span.to).contains(at)),
            );
        }
        let mut all = moments.into_iter().map(|at| self.truth_at(&jobs, at));
        let mut truth = all.next().unwrap();
        for other in all {
            truth.ready =
                *truth.ready.start().min(other.ready.start())..=*truth.ready.end().max(other.ready.end());
            truth.held =
                *truth.held.start().min(other.held.start())..=*truth.held.end().max(other.held.end());
            truth.oldest_s = truth.oldest_s.start().min(*other.oldest_s.start())
                ..=truth.oldest_s.end().max(*other.oldest_s.end());
            truth.holders.extend(other.holders);
        }
        truth
    }

    fn truth_at(&self, jobs: &[&Job], at: Time) -> Truth {
        let (mut least_ready, mut most_ready, mut least_held, mut most_held) = (0, 0, 0, 0);
        let (mut least_s, mut most_s) = (0.0_f64, 0.0_f64);
        let mut holders = BTreeSet::new();
        for job in jobs {
            let possible: Vec<&Change> = job.possible_at(at).collect();
            let waits: Vec<f64> = possible
                .iter()
                .filter(|change| self.counts_as_ready(&change.to))
                .map(|change| (at - change.due).as_seconds_f64())
                .collect();
            let mut held = 0;
            for change in &possible {
                if let State::Held(worker) = &change.to {
                    held += 1;
                    holders.insert(worker.clone());
                }
            }
            most_ready += u64::from(!waits.is_empty());
            most_held += u64::from(held > 0);
            most_s = waits.iter().copied().fold(most_s, f64::max);
            if job.exists_surely(at) && waits.len() == possible.len() {
                least_ready += 1;
                least_s = least_s.max(waits.iter().copied().fold(f64::MAX, f64::min));
            }
            least_held += u64::from(job.exists_surely(at) && held == possible.len());
        }
        Truth {
            ready: least_ready..=most_ready,
            held: least_held..=most_held,
            oldest_s: least_s..=most_s,
            holders,
        }
    }
}
