//! Do all jobs fail, although the table deletes its successes?
//!
//! Twenty new jobs must have failed over five minutes, in which none was seen to succeed. A job counts from its creation, so
//! the retries of old jobs don't. That's no proof yet, because quick jobs succeed unseen. It takes one of these, too:
//!
//! 1. Hardly any job that has left the table is unexplained (`seen_successes`).
//! 2. A type fails as often as it was seen to succeed before, and the samples would have caught some of its successes.
//! 3. Where each retry is a new row, those rows look like successes. The whole queue then has to fail as often as rows left before.
//!
//! The failures then have a share, which stays until something speaks against it.
//!
//! Example: an invoice was seen to succeed every 6 s. Now one fails every 6 s, so all fail. If one fails each minute, the others
//! may have become too quick to be seen.

use std::collections::{BTreeMap, HashMap};

use chrono::{DateTime, TimeDelta, Utc};

use super::History;
use super::jobs::JobEnd;
use super::seen_successes::{SeenRun, SeenSuccesses};
use super::shares::counts_for_queue;
use crate::estimate::account::MOST_TRIES;
use crate::estimate::times::{from_epoch_s, seconds_between};
use crate::model::constants::{
    BROKEN_SHARE, FAR_QUICKER, FEW_FAILED, LAST_JOBS, SHARE_MARGIN, STOPPED_AFTER_S,
};
use crate::model::{
    FailedJobs, FailureEvidence, JobShare, LastJobs, OnFailure, Sample, Served, TotalFailure, Trail,
};
use crate::queue::{EndsOfType, LISTED_JOBS};

/// The time before the failures that they're compared with.
const BEFORE: TimeDelta = TimeDelta::minutes(30);
/// If as many jobs succeeded as fail, the samples must have caught this many.
const WOULD_HAVE_SEEN: f64 = 4.0;
/// The successes that the samples missed are a rough guess. They may have been this many times the failures.
const ROUGHLY: f64 = 3.0;
/// One run that seems to succeed may have been released.
const SUCCESSES_THAT_END_IT: usize = 3;
/// Failures that have slowed by this factor may be everyday ones.
const SLOWED: f64 = 4.0;

/// The jobs of one type that have failed since its last success on record.
pub(super) struct FailedOfType {
    job_type: String,
    named_queue: Option<String>,
    /// When each was created, or else when it first failed.
    times: Vec<DateTime<Utc>>,
}

impl History {
    pub(super) fn failed_of_type(&self, of: &EndsOfType, jobs: &[JobEnd]) -> FailedOfType {
        let created: HashMap<i64, f64> =
            of.retried.iter().chain(&of.failed).filter_map(|end| Some((end.job, end.due?))).collect();
        let mut times = Vec::new();
        for job in jobs.iter().take_while(|job| job.has_failed()) {
            let at = created.get(&job.id).copied().unwrap_or(f64::INFINITY).min(self.ends.now - job.ago_s);
            times.extend(from_epoch_s(at).into_iter().cycle().take(job.jobs as usize));
        }
        FailedOfType { job_type: of.job_type.clone(), named_queue: of.named_queue.clone(), times }
    }

    /// Whether a job may wait for a retry without being listed.
    pub(super) fn are_retries_cut(&self) -> bool {
        self.ends.types.iter().map(|of| of.retried.len()).sum::<usize>() >= LISTED_JOBS
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Table,
    NamedQueue(String),
    Type(String),
}

#[derive(Clone, Copy)]
struct Proven {
    by: FailureEvidence,
    /// The first of the failures.
    since: DateTime<Utc>,
    /// Failed jobs per second at that moment.
    rate: f64,
}

#[derive(Default)]
pub(super) struct TotalFailures {
    pub types: Vec<FailedOfType>,
    pub are_retries_cut: bool,
    proven: BTreeMap<Subject, Proven>,
}

/// The failed jobs and the seen runs of a subject.
#[derive(Default)]
struct Case {
    /// Newest first.
    failed: Vec<DateTime<Utc>>,
    runs: Vec<SeenRun>,
}

/// The newest failures that are many and spread over minutes, and the time since the first of them.
#[derive(Clone, Copy)]
struct Window {
    from: DateTime<Utc>,
    jobs: f64,
    seconds: f64,
}

impl TotalFailures {
    pub(super) fn forget(&mut self) {
        self.proven.clear();
    }

    pub(super) fn leave_trail(&self, trail: &mut Trail) {
        for (subject, &Proven { by, since, rate }) in &self.proven {
            let (job_type, named_queue) = match subject.clone() {
                Subject::Table => (None, None),
                Subject::NamedQueue(name) => (None, Some(name)),
                Subject::Type(name) => (Some(name), None),
            };
            trail.total_failures.push(TotalFailure { job_type, named_queue, by, since, rate });
        }
    }

    pub(super) fn resume(&mut self, trail: &Trail) {
        self.proven.clear();
        for TotalFailure { job_type, named_queue, by, since, rate } in trail.total_failures.clone() {
            let subject = job_type.map(Subject::Type).or(named_queue.map(Subject::NamedQueue));
            self.proven.insert(subject.unwrap_or(Subject::Table), Proven { by, since, rate });
        }
    }

    /// Gives the failures a share, where it's proven that all jobs fail. `last` was read at `read_at`.
    pub(super) fn add_shares(
        &mut self,
        last: &mut LastJobs,
        read_at: DateTime<Utc>,
        sample: &Sample,
        seen: &SeenSuccesses,
    ) {
        let before = std::mem::take(&mut self.proven);
        for (subject, case) in self.cases(sample, seen) {
            let Some(window) = case.window(sample.taken_at) else { continue };
            let holds = |it: &Proven| case.still_holds(*it, window, seen, self.are_retries_cut);
            let kept = before.get(&subject).copied().filter(holds);
            let Some(proven) = kept.or_else(|| case.prove(&subject, window, sample, seen)) else {
                continue;
            };
            let of = match &subject {
                Subject::Table => &mut last.all,
                Subject::NamedQueue(name) => {
                    last.named_queues.entry(name.clone()).or_insert(case.last(read_at))
                }
                Subject::Type(name) => last.types.entry(name.clone()).or_insert(case.last(read_at)),
            };
            if of.lasting.is_none() {
                let jobs = case.failed_since(proven.since).max(window.jobs) as u64;
                let share =
                    JobShare { jobs, failed: jobs, since_s: seconds_between(proven.since, read_at) };
                *of = FailedJobs { recent: share, lasting: Some(share), in_a_row: share, ..*of };
            }
            self.proven.insert(subject, proven);
        }
    }

    fn cases(&self, sample: &Sample, seen: &SeenSuccesses) -> BTreeMap<Subject, Case> {
        let mut cases: BTreeMap<Subject, Case> = BTreeMap::new();
        if self.types.iter().map(|of| of.times.len() as u64).sum::<u64>() < LAST_JOBS {
            return cases;
        }
        for of in &self.types {
            let mut subjects = vec![Subject::Type(of.job_type.clone())];
            if counts_for_queue(sample, &of.job_type) {
                subjects.push(Subject::Table);
                let name = of.named_queue.as_ref().filter(|_| sample.ways.workers_serve == Served::Queue);
                // The failures of a single type are in that type's own share.
                let has_others = self.types.iter().any(|other| {
                    other.named_queue == of.named_queue
                        && other.job_type != of.job_type
                        && !other.times.is_empty()
                });
                subjects.extend(name.filter(|_| has_others).cloned().map(Subject::NamedQueue));
            }
            for subject in subjects {
                let case = cases.entry(subject).or_default();
                case.failed.extend(&of.times);
                case.runs.extend(seen.runs_of(&of.job_type));
            }
        }
        for case in cases.values_mut() {
            case.failed.sort_by(|a, b| b.cmp(a));
        }
        cases
    }
}

impl SeenRun {
    /// Long runs are all seen, so their number can be compared with that of the failures.
    fn may_be_success(&self) -> bool {
        self.has_succeeded || !self.is_long
    }
}

impl Case {
    fn last(&self, read_at: DateTime<Utc>) -> FailedJobs {
        FailedJobs { last_failure_s: seconds_between(self.failed[0], read_at), ..FailedJobs::default() }
    }

    fn failed_since(&self, since: DateTime<Utc>) -> f64 {
        self.failed.partition_point(|at| *at >= since) as f64
    }

    fn runs_since(&self, since: DateTime<Utc>) -> impl Iterator<Item = &SeenRun> {
        self.runs.iter().filter(move |run| run.at > since)
    }

    fn window(&self, now: DateTime<Utc>) -> Option<Window> {
        let newest = *self.failed.first()?;
        let within =
            |seconds: f64| self.failed.partition_point(|at| seconds_between(*at, newest) < seconds);
        // One bad batch and an everyday failure long before it aren't spread over the time between them.
        let spread = within(STOPPED_AFTER_S / 2.0) + FEW_FAILED as usize;
        let jobs = (within(STOPPED_AFTER_S) + 1).max(LAST_JOBS as usize).max(spread);
        let from = *self.failed.get(jobs - 1)?;
        Some(Window { from, jobs: jobs as f64, seconds: seconds_between(from, now) })
    }

    /// The first failure after `success`, and after the last long pause between two.
    fn start(&self, window: Window, success: Option<DateTime<Utc>>) -> DateTime<Utc> {
        let pause_s = window.seconds / window.jobs * FAR_QUICKER;
        let mut start = window.from;
        for at in self.failed.iter().skip(window.jobs as usize) {
            if Some(*at) < success || seconds_between(*at, start) > pause_s {
                break;
            }
            start = *at;
        }
        start
    }

    fn prove(
        &self,
        subject: &Subject,
        window: Window,
        sample: &Sample,
        seen: &SeenSuccesses,
    ) -> Option<Proven> {
        let last_run = |counts: fn(&SeenRun) -> bool| {
            self.runs.iter().filter(|run| counts(run)).map(|run| run.at).max()
        };
        let success = last_run(|run| run.has_succeeded);
        if success > Some(window.from) {
            return None;
        }
        let mut since = self.start(window, success);
        let is_replaced = sample.ways.on_failure() == OnFailure::Replaces;
        let by = match subject {
            _ if do_ids_explain(window, seen, BROKEN_SHARE) == Some(true) => FailureEvidence::Ids,
            Subject::Table if is_replaced && fails_as_often_as_rows_left(window, since, seen) => {
                FailureEvidence::ReplacedRows
            }
            Subject::Type(name) => {
                since = self.start(window, last_run(SeenRun::may_be_success));
                self.fails_as_often_as_seen(window, since, seen.has_runs_since(name)?)
                    .then_some(FailureEvidence::SeenRuns)?
            }
            _ => return None,
        };
        Some(Proven { by, since, rate: window.jobs / window.seconds })
    }

    fn fails_as_often_as_seen(
        &self,
        window: Window,
        since: DateTime<Utc>,
        watched_since: DateTime<Utc>,
    ) -> bool {
        if self.runs_since(window.from).any(SeenRun::may_be_success)
            || self.runs_since(window.from).count() as f64 * BROKEN_SHARE > window.jobs
        {
            return false;
        }
        let from = watched_since.max(since - BEFORE);
        let before = Vec::from_iter(self.runs_since(from).filter(|run| run.at <= since));
        let Some(last) = before.iter().map(|run| run.at).max() else { return false };
        let runs = before.len() as f64;
        let sampled_runs: f64 = before.iter().map(|run| run.weight).sum();
        let seen_share = before.iter().map(|run| run.seen_share * run.weight).sum::<f64>() / sampled_runs;
        // The runs may have become too quick to be seen some time before the failures began.
        let span_s =
            (seconds_between(from, last) * (runs + ROUGHLY) / runs).min(seconds_between(from, since));
        let seen_jobs = sampled_runs / span_s.max(1.0) * window.seconds;
        // Beside failures that were there all along, some minutes without a seen success are chance.
        let failed_before = self.failed_since(since - (self.failed[0] - since)) - self.failed_since(since);
        let failed = self.failed_since(since);
        let counted_share = seen_jobs / window.jobs;
        let would_have_seen = if counted_share * ROUGHLY >= seen_share {
            failed * seen_share >= WOULD_HAVE_SEEN
        } else {
            // Far fewer runs were seen than their lengths suggest: most are quicker, or the table has no starts.
            // Only their number is left to go by, and that's a rough guess.
            runs >= WOULD_HAVE_SEEN && failed * counted_share >= WOULD_HAVE_SEEN * ROUGHLY
        };
        is_as_many(window.jobs, seen_jobs)
            && window.jobs * ROUGHLY * seen_share >= seen_jobs
            && would_have_seen
            && failed_before * ROUGHLY <= failed
    }

    fn still_holds(
        &self,
        proven: Proven,
        window: Window,
        seen: &SeenSuccesses,
        are_retries_cut: bool,
    ) -> bool {
        let are_few = |counts: fn(&SeenRun) -> bool| {
            self.runs_since(window.from).filter(|run| counts(run)).count() < SUCCESSES_THAT_END_IT
        };
        if !are_few(|run| run.has_succeeded) {
            return false;
        }
        let by_ids = do_ids_explain(window, seen, BROKEN_SHARE - SHARE_MARGIN);
        let keeps_pace = window.jobs / window.seconds * SLOWED >= proven.rate;
        // Counts that can't be compared and a list that's cut say nothing against it.
        are_retries_cut
            || by_ids == Some(true)
            || match proven.by {
                FailureEvidence::Ids => by_ids.is_none(),
                FailureEvidence::SeenRuns => keeps_pace && are_few(SeenRun::may_be_success),
                FailureEvidence::ReplacedRows => {
                    keeps_pace && may_all_be_retries(window, seen) != Some(false)
                }
            }
    }
}

/// Whether the failures have this share, even if all unexplained jobs were successes.
fn do_ids_explain(window: Window, seen: &SeenSuccesses, share: f64) -> Option<bool> {
    // One may be an insert that isn't committed yet.
    let unexplained = seen.departed_since(window.from)?.unexplained - 1.0;
    // With far fewer than none, the counts can't be right.
    Some(window.jobs >= (window.jobs + unexplained) * share && unexplained > -window.jobs / 2.0)
}

fn may_all_be_retries(window: Window, seen: &SeenSuccesses) -> Option<bool> {
    Some(seen.departed_since(window.from)?.jobs <= window.jobs * MOST_TRIES as f64)
}

fn fails_as_often_as_rows_left(window: Window, since: DateTime<Utc>, seen: &SeenSuccesses) -> bool {
    let rate_before = || {
        let from = seen.counted_since()?.max(since - BEFORE);
        // The first tries of the failed jobs came shortly before `since`.
        let (first, last) =
            (seen.departed_since(from)?, seen.departed_since(from + (since - from) * 2 / 3)?);
        let jobs = first.jobs - last.jobs;
        (jobs >= FEW_FAILED as f64).then(|| jobs / seconds_between(first.at, last.at))
    };
    may_all_be_retries(window, seen) == Some(true)
        && rate_before().is_some_and(|rate| is_as_many(window.jobs, rate * window.seconds))
}

/// Of n jobs that come at random, √n more or fewer are chance.
fn is_as_many(jobs: f64, expected: f64) -> bool {
    jobs + 2.0 * jobs.sqrt() >= expected
}
