//! Picks one job out of the steps of busy workers, and follows it from its commit to its result.

use chrono::{DateTime, TimeDelta, Utc};

use super::{JOB_EVERY, Line, Steps, TOGETHER, to_lines};
use crate::model::{Step, TimedStep, Who};
use crate::text::count;

/// A job is due from the start of its transaction. The commit and its wake-up follow within this time.
const COMMITS_WITHIN: TimeDelta = TimeDelta::milliseconds(150);
/// Tolerance for a worker's estimate of the server's clock.
const CLOCK_ERROR: TimeDelta = TimeDelta::milliseconds(10);
/// A longer wait is no real one: the job was added with a time in the past.
pub(super) const LONGEST_WAIT_MS: f64 = 3_600_000.0;
/// How many of each worker's last jobs are considered for a path.
const CANDIDATES: usize = 4;
static PRODUCER: Who = Who::Producer;

/// One job from its claim to its result.
struct Run<'a> {
    worker: &'a Who,
    /// The first of the steps that led to the claim.
    woken: Option<&'a TimedStep>,
    /// When the job became due, if that's known.
    start: Option<DateTime<Utc>>,
    claimed: &'a TimedStep,
    done: &'a TimedStep,
}

impl Steps {
    /// The steps of one job that finished shortly before `until`: its commit (if known), the wake-up, the claim and the
    /// result. Prefers a job whose wait is known.
    pub fn path(&self, until: DateTime<Utc>) -> Vec<Line> {
        let workers = || self.lanes.keys().filter(|who| matches!(who, Who::Worker(_)));
        let since = |from| {
            let runs = workers().flat_map(|who| {
                let ends = self.of(who, from, until + TimeDelta::microseconds(1)).rev();
                ends.filter_map(move |done| self.run(who, done)).take(CANDIDATES)
            });
            runs.max_by_key(|run| (run.start.is_some(), run.done.at))
        };
        let run = since(until - JOB_EVERY).or_else(|| since(DateTime::<Utc>::MIN_UTC));
        run.map_or_else(Vec::new, |run| self.lines_of(&run))
    }

    /// The run that `done` ends, if it names a job whose claim is known.
    fn run<'a>(&'a self, worker: &'a Who, done: &'a TimedStep) -> Option<Run<'a>> {
        let Step::Finished { id: Some(job), .. } = &done.step else { return None };
        let mut before = self.of(worker, DateTime::<Utc>::MIN_UTC, done.at).rev();
        let claimed = before.find(|m| matches!(&m.step, Step::Claimed { id, .. } if id == job))?;
        let Step::Claimed { jobs, waited_ms, .. } = claimed.step else { return None };
        let woken = before.take_while(|m| matches!(m.step, Step::Heard(_) | Step::Looked(_))).last();
        let waited = waited_ms.filter(|ms| (0.0..LONGEST_WAIT_MS).contains(ms));
        let due = waited.map(|ms| claimed.at - TimeDelta::microseconds((ms * 1e3) as i64));
        // A claim reports the wait of its newest job. The others are no older only if the worker slept until then.
        let first_heard = woken.filter(|m| matches!(m.step, Step::Heard(_))).map(|m| m.at);
        let start = match due {
            Some(due) if jobs == 1 => Some(due),
            Some(due) => {
                first_heard.filter(|heard| due > *heard - COMMITS_WITHIN).map(|heard| heard.min(due))
            }
            None => None,
        };
        Some(Run { worker, woken, start, claimed, done })
    }

    /// Only the steps that concern this one job, so that its numbers add up.
    fn lines_of(&self, run: &Run<'_>) -> Vec<Line> {
        let Run { worker, claimed, done, .. } = *run;
        let (Step::Claimed { jobs, id, job_type, .. }, Step::Finished { how, .. }) =
            (&claimed.step, &done.step)
        else {
            return Vec::new();
        };
        let commit = run.start.and_then(|start| {
            let mut commits =
                self.of(&Who::Producer, start - COMMITS_WITHIN, claimed.at.min(start + CLOCK_ERROR));
            commits.rfind(|m| matches!(m.step, Step::Committed { .. }))
        });
        let added = run.start.map(|at| TimedStep { at, step: Step::Did(format!("adds job {id}")) });
        let first = commit.or(added.as_ref());
        let mut steps: Vec<(&Who, &TimedStep)> = first.map(|m| (&PRODUCER, m)).into_iter().collect();
        let from = first.or(run.woken).unwrap_or(claimed).at;
        let is_silent = commit.is_some_and(|m| matches!(m.step, Step::Committed { wakeups: 0, .. }));
        let (heard_until, gave_up_until) =
            (claimed.at.min(from + TOGETHER), done.at.min(claimed.at + TOGETHER));
        let workers = || self.lanes.keys().filter(|who| matches!(who, Who::Worker(_)));
        let first_of = |from, to, is_meant: fn(&Step) -> bool| {
            workers()
                .filter_map(move |who| Some((who, self.of(who, from, to).find(|m| is_meant(&m.step))?)))
        };
        if first.is_some() && !is_silent {
            steps.extend(first_of(from - CLOCK_ERROR, heard_until, |step| matches!(step, Step::Heard(_))));
        }
        let scans = self.of(worker, from.max(run.woken.unwrap_or(claimed).at), claimed.at);
        // A timer that goes off just after the wake-up isn't why the job was found.
        let was_woken = claimed.at - from < TOGETHER && steps.iter().any(|(who, _)| *who == worker);
        let scan = scans.rev().find(|m| matches!(m.step, Step::Looked(_))).filter(|_| !was_woken);
        steps.extend(scan.map(|m| (worker, m)));
        steps.extend(
            first_of(claimed.at, gave_up_until, |step| *step == Step::FoundNothing)
                .filter(|s| s.0 != worker),
        );
        steps.extend([(worker, claimed), (worker, done)]);
        // Nothing about a job happens before it's there, whatever two clocks say.
        let steps: Vec<_> = steps
            .into_iter()
            .map(|(who, m)| (who, TimedStep { at: m.at.max(from), ..m.clone() }))
            .collect();
        let mut lines = to_lines(steps.iter().map(|(who, moment)| (*who, moment)));
        let with_others = |jobs: u64| match jobs {
            0 | 1 => String::new(),
            jobs => format!(" and {} more", count(jobs - 1)),
        };
        let mut waited = 0;
        for line in &mut lines {
            // Whole milliseconds, so that the sum is right as it's shown.
            let ms = line.after_ms.round() as u64;
            match &line.step {
                Step::Committed { jobs, wakeups } => {
                    let wakeup = if *wakeups == 0 { "no wake-up" } else { "with a wake-up" };
                    line.text = format!("COMMIT of job {id}{}, {wakeup}", with_others(*jobs));
                }
                Step::Heard(_) => {
                    let verb = if line.text.starts_with("hears") { "hears" } else { "hear" };
                    line.text = format!("{verb} the wake-up (NOTIFY)");
                }
                Step::Claimed { .. } => {
                    waited = ms;
                    line.text = format!("claims job {id} ({job_type}){}", with_others(*jobs));
                }
                Step::Finished { .. } => {
                    let wait = if first.is_some() {
                        format!("waited {} ms + ", count(waited))
                    } else {
                        String::new()
                    };
                    line.text =
                        format!("job {id} {how}: {wait}ran {} ms", count(ms.saturating_sub(waited)));
                }
                _ => {}
            }
        }
        lines
    }
}
