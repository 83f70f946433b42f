//! Individual steps of workers and producers: a job's path from commit to finish, and each worker's activity over time.

mod path;
pub(in crate::tui) mod seen_waits;

use std::collections::{BTreeMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use super::listing::worker_list::WorkerLine;
use super::{App, Screen};
use crate::model::{Moments, Now, ScanReason, Step, TimedStep, Wake, Who};
use crate::text::{count, counted};

const STEPS_PER_WORKER: usize = 1000;
const MOST_LANES: usize = 100;
const KEEP_VALUES: usize = 500;
/// Steps this close belong together. For example, workers that hear the same wake-up share one line.
const TOGETHER: TimeDelta = TimeDelta::milliseconds(400);

/// The screen shows steps with this delay, because worker reports take up to a second to arrive. That way it never has
/// to correct what it has already shown.
const DELAY: TimeDelta = TimeDelta::milliseconds(1200);
/// How far back slow motion starts.
pub(super) const REPLAYED: TimeDelta = TimeDelta::seconds(3);
const SLOWER: u32 = 10;
/// The screen moves on to another job at this interval, which leaves time to read.
pub const JOB_EVERY: TimeDelta = TimeDelta::seconds(4);

/// A worker's activity during one column of its timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cell {
    /// Before the worker's first known step.
    Unknown,
    Asleep,
    /// A wake-up arrived while the worker was asleep.
    Woken,
    /// The worker waits briefly, so that one scan covers several wake-ups.
    Debouncing,
    /// The worker started a fallback scan.
    Timer,
    Working,
    FoundNothing,
    /// After the last report of a worker that's gone.
    Gone,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    /// By the server's clock.
    pub at: DateTime<Utc>,
    /// Time since the first line.
    pub after_ms: f64,
    pub who: String,
    pub step: Step,
    pub text: String,
}

impl Line {
    /// `0.3 ms`, `2,091 ms`.
    pub fn after(&self) -> String {
        match self.after_ms {
            ms if ms < 9.95 => format!("{ms:.1} ms"),
            ms => format!("{} ms", count(ms.round() as u64)),
        }
    }
}

/// The newest steps on one queue.
#[derive(Clone, Debug, Default)]
pub struct Steps {
    lanes: BTreeMap<Who, VecDeque<TimedStep>>,
    /// Milliseconds that jobs waited to be claimed. Index 0: found after a wake-up; 1: without one, by the timer.
    waits: [VecDeque<f64>; 2],
    found: [u64; 2],
}

/// Adds a value, and forgets the oldest if there are too many.
fn push<T>(values: &mut VecDeque<T>, value: T) {
    values.push_back(value);
    if values.len() > KEEP_VALUES {
        values.pop_front();
    }
}

fn median(values: &VecDeque<f64>) -> Option<f64> {
    let mut sorted: Vec<f64> = values.iter().copied().collect();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 2).copied()
}

impl Steps {
    /// Records wake-ups that the dashboard's own listener received.
    pub(super) fn add_heard(&mut self, at: DateTime<Utc>, wake: &Wake) {
        let lane = self.lanes.entry(Who::Dashboard).or_default();
        push(lane, TimedStep { at, step: Step::Heard(wake.count) });
    }

    pub fn add(&mut self, new: Moments) {
        let lane = self.lanes.entry(new.who).or_default();
        lane.extend(new.moments.iter().cloned());
        lane.drain(..lane.len().saturating_sub(STEPS_PER_WORKER));
        for moment in &new.moments {
            self.count_wait(moment);
        }
        if self.lanes.len() > MOST_LANES {
            let quiet = self.lanes.iter().min_by_key(|(_, lane)| lane.back().map(|m| m.at));
            let quiet = quiet.map(|(who, _)| who.clone());
            quiet.map(|who| self.lanes.remove(&who));
        }
    }

    fn count_wait(&mut self, moment: &TimedStep) {
        let Step::Claimed { waited_ms: Some(ms), reason, jobs, .. } = moment.step else { return };
        let by = match reason {
            ScanReason::Notify => 0,
            ScanReason::Fallback if !self.was_announced(moment.at, ms) => 1,
            _ => return,
        };
        push(&mut self.waits[by], ms);
        self.found[by] = self.found[by].saturating_add(jobs);
    }

    /// A timer that goes off for a retry also takes new jobs, whose wake-up wasn't lost.
    fn was_announced(&self, claimed: DateTime<Utc>, waited_ms: f64) -> bool {
        let waited = TimeDelta::milliseconds(waited_ms.clamp(0.0, path::LONGEST_WAIT_MS) as i64);
        let from = claimed.checked_sub_signed(waited + TOGETHER).unwrap_or(claimed);
        let to = claimed.checked_add_signed(TOGETHER).unwrap_or(claimed);
        self.between(from, to).any(|(_, moment)| matches!(moment.step, Step::Heard(_)))
    }

    /// The jobs behind [`Steps::median_waits`]. `None` while there are none.
    pub(crate) fn jobs_found(&self) -> Option<[u64; 2]> {
        (self.found != [0, 0]).then_some(self.found)
    }

    pub fn forget_after(&mut self, at: DateTime<Utc>) {
        for lane in self.lanes.values_mut() {
            lane.retain(|m| m.at <= at);
        }
    }

    /// Median milliseconds from a job's due time to its claim: `[after a wake-up, by a fallback scan]`.
    pub fn median_waits(&self) -> [Option<f64>; 2] {
        self.waits.each_ref().map(median)
    }

    pub fn knows(&self, who: &Who) -> bool {
        self.lanes.contains_key(who)
    }

    pub fn is_active(&self, since: DateTime<Utc>) -> bool {
        self.lanes.values().any(|lane| lane.back().is_some_and(|m| m.at >= since))
    }

    fn between(&self, from: DateTime<Utc>, to: DateTime<Utc>) -> impl Iterator<Item = (&Who, &TimedStep)> {
        let lanes = self.lanes.iter();
        lanes.flat_map(move |(who, lane)| {
            let first = lane.partition_point(|m| m.at < from);
            lane.range(first..).take_while(move |m| m.at <= to).map(move |m| (who, m))
        })
    }

    /// Count per column: jobs committed if `who` is the producer, or wake-ups received if it's the dashboard.
    pub fn counts(&self, who: &Who, edges: &[DateTime<Utc>]) -> Vec<u64> {
        let number = |moment: &TimedStep| match moment.step {
            Step::Committed { jobs: n, .. } | Step::Heard(n) => n,
            _ => 0,
        };
        edges.windows(2).map(|edge| self.of(who, edge[0], edge[1]).map(number).sum()).collect()
    }

    /// The steps of `who` from `from` until just before `to`.
    pub(crate) fn of(
        &self,
        who: &Who,
        from: DateTime<Utc>,
        to: DateTime<Utc>,
    ) -> impl DoubleEndedIterator<Item = &TimedStep> + use<'_> {
        self.lanes.get(who).into_iter().flat_map(move |lane| {
            let first = lane.partition_point(|m| m.at < from);
            lane.range(first..lane.partition_point(|m| m.at < to).max(first))
        })
    }

    /// The most jobs that a worker held at once in each column.
    pub(crate) fn running(&self, who: &Who, edges: &[DateTime<Utc>]) -> Vec<u64> {
        let mut steps = self.lanes.get(who).into_iter().flatten().peekable();
        let mut held = 0;
        let mut most_until = |end: &DateTime<Utc>| {
            let mut most = held;
            while let Some(moment) = steps.next_if(|m| m.at < *end) {
                match moment.step {
                    Step::Claimed { jobs, .. } => held += jobs,
                    Step::Finished { left, .. } => held = left,
                    Step::Looked(ScanReason::Startup) => {
                        held = 0;
                        most = 0;
                    }
                    _ => {}
                }
                most = most.max(held);
            }
            most
        };
        // The first edge only starts the first column.
        edges.iter().map(&mut most_until).skip(1).collect()
    }

    /// Activity of a worker in each column.
    pub fn cells(&self, who: &Who, edges: &[DateTime<Utc>]) -> Vec<Cell> {
        let empty = VecDeque::new();
        let mut steps = self.lanes.get(who).unwrap_or(&empty).iter().peekable();
        let mut state = Cell::Unknown;
        let mut cells = Vec::with_capacity(edges.len());
        for end in edges {
            let mut shown = None;
            while let Some(moment) = steps.next_if(|m| m.at < *end) {
                let (next, mark) = match &moment.step {
                    Step::Heard(_) if matches!(state, Cell::Working | Cell::Debouncing) => (state, None),
                    Step::Heard(_) => (Cell::Debouncing, Some(Cell::Woken)),
                    Step::Looked(ScanReason::Fallback) if state != Cell::Working => {
                        (Cell::Asleep, Some(Cell::Timer))
                    }
                    Step::Looked(ScanReason::Startup) if state == Cell::Working => (Cell::Asleep, None),
                    Step::Claimed { .. } => (Cell::Working, Some(Cell::Working)),
                    Step::FoundNothing => (Cell::Asleep, Some(Cell::FoundNothing)),
                    Step::Finished { left: 0, .. } => (Cell::Asleep, Some(Cell::Working)),
                    Step::Looked(_) | Step::Finished { .. } | Step::Committed { .. } | Step::Did(_) => {
                        (state, None)
                    }
                };
                state = next;
                // The reason for waking up matters most.
                if !matches!(shown, Some(Cell::Woken | Cell::Timer)) {
                    shown = mark.or(shown);
                }
            }
            cells.push(shown.unwrap_or(state));
        }
        // The first edge only starts the first column, so drop the cell that ends there.
        cells.drain(..cells.len().min(1));
        cells
    }

    pub fn story(&self, from: DateTime<Utc>, to: DateTime<Utc>) -> Vec<Line> {
        to_lines(self.between(from, to).filter(|(who, _)| **who != Who::Dashboard))
    }
}

impl App {
    /// Notes that the listener passes on each wake-up at once from now on. It first reads those that have waited.
    pub(crate) fn time_wake_ups_from(&mut self, now: Now) {
        self.wake_ups_timed_from = Some(self.live_server_now(now) + TimeDelta::milliseconds(100));
    }

    /// Whether any worker of the queue on the screen reports its steps.
    pub(in crate::tui) fn has_reported_steps(&self) -> bool {
        let knows_producer = self.queue().is_some_and(|queue| queue.steps.knows(&Who::Producer));
        knows_producer || self.workers.iter().any(WorkerLine::reports_steps)
    }

    /// Cutoff time for choosing the job that the Wake-ups screen shows. It advances in steps of `JOB_EVERY`.
    pub fn path_until(&self, now: Now) -> DateTime<Utc> {
        let newest = self.steps_until(now);
        newest - TimeDelta::milliseconds(newest.timestamp_millis().rem_euclid(JOB_EVERY.num_milliseconds()))
    }

    /// Queue and id of the job whose path is shown. A lesson shows the steps of many jobs instead.
    pub(super) fn job_of_path(&self, now: Now) -> Option<(String, String)> {
        let queue =
            self.queue().filter(|_| self.world().guide.as_ref().is_none_or(|g| g.0.since.is_none()))?;
        queue.steps.path(self.path_until(now)).iter().rev().find_map(|line| match &line.step {
            Step::Finished { id, .. } => Some((queue.name.clone(), id.clone()?)),
            _ => None,
        })
    }

    /// The latest time that the Wake-ups screen shows, by the server's clock.
    pub fn steps_until(&self, now: Now) -> DateTime<Utc> {
        let live = self.server_now(now) - DELAY;
        self.slow.map_or(live, |(since, from)| {
            let shown = self.shown_now(now).mono.saturating_sub(since) / SLOWER;
            (from + shown).min(live)
        })
    }

    /// Whether the screen changes several times a second.
    pub fn is_moving(&self, now: Now) -> bool {
        let shown = TimeDelta::seconds(20);
        let steps = self.queue().map(|queue| &queue.steps);
        self.shows(Screen::WakeUps)
            && self.frozen.is_none()
            && steps.is_some_and(|steps| steps.is_active(self.steps_until(now) - shown))
    }
}

/// Steps that are merged into one line.
struct Group<'a> {
    first: DateTime<Utc>,
    last: DateTime<Utc>,
    who: Vec<&'a Who>,
    step: Step,
}

impl Group<'_> {
    fn takes(&self, who: &Who, moment: &TimedStep) -> bool {
        match (&self.step, &moment.step) {
            (Step::Heard(_), Step::Heard(_)) | (Step::FoundNothing, Step::FoundNothing) => {
                moment.at - self.first < TOGETHER
            }
            (Step::Looked(one), Step::Looked(other)) => one == other && moment.at - self.first < TOGETHER,
            (Step::Claimed { .. }, Step::Claimed { .. }) => {
                self.who == [who] && moment.at - self.last < TOGETHER
            }
            (Step::Finished { how, .. }, Step::Finished { how: other, .. }) => {
                self.who == [who] && how == other && moment.at - self.last < TOGETHER
            }
            _ => false,
        }
    }

    fn add(&mut self, moment: &TimedStep) {
        self.last = moment.at;
        match (&mut self.step, &moment.step) {
            (Step::Heard(n), Step::Heard(more)) => *n = (*n).max(*more),
            (Step::Claimed { jobs, .. }, Step::Claimed { jobs: more, .. })
            | (Step::Finished { jobs, .. }, Step::Finished { jobs: more, .. }) => *jobs += more,
            _ => {}
        }
    }

    /// The line's timestamp: the time of the last step for finished jobs, otherwise the time of the first.
    fn at(&self) -> DateTime<Utc> {
        if matches!(self.step, Step::Finished { .. }) { self.last } else { self.first }
    }
}

fn to_lines<'a>(steps: impl Iterator<Item = (&'a Who, &'a TimedStep)>) -> Vec<Line> {
    let mut steps: Vec<_> = steps.collect();
    steps.sort_by_key(|(_, m)| m.at);
    let mut groups: Vec<Group<'_>> = Vec::new();
    // A line has the time of its first step, so it takes none after a commit. It would seem to claim an uncommitted job.
    let mut first_open = 0;
    for (who, moment) in steps {
        // A scan after a wake-up gets no line of its own. Only its result is shown.
        if moment.step == Step::Looked(ScanReason::Notify) {
            continue;
        }
        if matches!(moment.step, Step::Committed { .. }) {
            first_open = groups.len();
        }
        if let Some(group) = groups[first_open..].iter_mut().rev().find(|g| g.takes(who, moment)) {
            group.add(moment);
            if !group.who.contains(&who) {
                group.who.push(who);
            }
        } else {
            let step = moment.step.clone();
            groups.push(Group { first: moment.at, last: moment.at, who: vec![who], step });
        }
    }
    groups.sort_by_key(Group::at);
    let start = groups.first().map(Group::at).unwrap_or_default();
    let line = |group: Group<'_>| Line {
        at: group.at(),
        after_ms: (group.at() - start).num_microseconds().unwrap_or(i64::MAX) as f64 / 1e3,
        who: match group.who[..] {
            [Who::Worker(name)] => name.clone(),
            [Who::Producer] => "producer".to_owned(),
            [Who::Dashboard] => "pgwake".to_owned(),
            _ => counted(group.who.len() as u64, "worker"),
        },
        text: describe(&group.step, group.who.len() == 1),
        step: group.step,
    };
    groups.into_iter().map(line).collect()
}

/// Describes a step without its subject, such as `claims 3 jobs`. `is_one` selects the singular verb form.
fn describe(step: &Step, is_one: bool) -> String {
    let s = if is_one { "s" } else { "" };
    match step {
        Step::Committed { jobs, wakeups: 0 } => {
            format!("COMMIT of {} without a wake-up", counted(*jobs, "job"))
        }
        Step::Committed { jobs, wakeups } => {
            let wakeups = counted(*wakeups, "wake-up");
            format!("COMMIT of {} and {wakeups} (NOTIFY)", counted(*jobs, "job"))
        }
        Step::Did(text) => text.clone(),
        Step::Heard(n) => format!("hear{s} {}, and wait{s} a moment for more", counted(*n, "wake-up")),
        Step::Looked(reason) => {
            let why = match reason {
                ScanReason::Startup => format!("start{s}"),
                ScanReason::Reconnect => format!("listen{s} again"),
                ScanReason::Notify => format!("wake{s} up"),
                ScanReason::Fallback => format!("wake{s} up by a timer"),
            };
            format!("{why}, and look{s} for jobs")
        }
        Step::Claimed { jobs: 1, id, job_type, ms, .. } => {
            format!("claims job {id} ({job_type}) in {ms:.1} ms")
        }
        Step::Claimed { jobs, .. } => format!("claims {}", counted(*jobs, "job")),
        Step::FoundNothing => format!("find{s} no job left to claim"),
        Step::Finished { jobs: 1, id: Some(id), how, .. } => format!("job {id} {how}"),
        Step::Finished { jobs, how, .. } => format!("{} {how}", counted(*jobs, "job")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: i64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + TimeDelta::milliseconds(ms)
    }

    fn worker(name: &str) -> Who {
        Who::Worker(name.to_owned())
    }

    fn claimed(id: &str) -> Step {
        let (id, job_type) = (id.to_owned(), "mail".to_owned());
        Step::Claimed { jobs: 1, id, job_type, ms: 1.1, reason: ScanReason::Notify, waited_ms: Some(134.0) }
    }

    fn finished(id: &str) -> Step {
        Step::Finished { jobs: 1, id: Some(id.to_owned()), how: "done".to_owned(), left: 0 }
    }

    /// One commit, which two workers hear. The first gets the job.
    fn one_job() -> Steps {
        let mut steps = Steps::default();
        let mut add = |who: Who, all: Vec<(i64, Step)>| {
            let moments = all.into_iter().map(|(ms, step)| TimedStep { at: at(ms), step }).collect();
            steps.add(Moments { queue: "jobs".to_owned(), who, moments });
        };
        let notify = Step::Looked(ScanReason::Notify);
        add(Who::Producer, vec![(1_000, Step::Committed { jobs: 1, wakeups: 1 })]);
        add(
            worker("a"),
            vec![
                (1_001, Step::Heard(1)),
                (1_130, notify.clone()),
                (1_134, claimed("7")),
                (1_430, finished("7")),
            ],
        );
        add(worker("b"), vec![(1_002, Step::Heard(1)), (1_250, notify), (1_251, Step::FoundNothing)]);
        steps
    }

    #[test]
    fn the_path_of_a_job_leads_from_its_commit_to_its_end() {
        let path: Vec<String> = one_job()
            .path(at(2_000))
            .iter()
            .map(|l| format!("{} {}: {}", l.after_ms, l.who, l.text))
            .collect();
        assert_eq!(
            path,
            [
                "0 producer: COMMIT of job 7, with a wake-up",
                "1 2 workers: hear the wake-up (NOTIFY)",
                "134 a: claims job 7 (mail)",
                "251 b: finds no job left to claim",
                "430 a: job 7 done: waited 134 ms + ran 296 ms",
            ]
        );
        assert!(one_job().path(at(1_400)).is_empty(), "it isn't done yet");
        let mut retried = one_job();
        let moments = vec![TimedStep { at: at(2_500), step: claimed("7") }];
        retried.add(Moments { queue: "jobs".to_owned(), who: worker("a"), moments });
        assert_eq!(retried.path(at(2_000)), one_job().path(at(2_000)), "a later claim doesn't matter");
    }

    #[test]
    fn no_job_seems_to_be_claimed_before_its_commit() {
        let mut steps = Steps::default();
        let commit = Step::Committed { jobs: 1, wakeups: 1 };
        for (ms, who, step) in [
            (0, Who::Producer, commit.clone()),
            (210, worker("a"), claimed("1")),
            (420, Who::Producer, commit),
            (500, worker("a"), claimed("2")),
        ] {
            steps.add(Moments {
                queue: "jobs".to_owned(),
                who,
                moments: vec![TimedStep { at: at(ms), step }],
            });
        }
        let times: Vec<f64> = steps.story(at(0), at(1_000)).iter().map(|line| line.after_ms).collect();
        assert_eq!(times, [0.0, 210.0, 420.0, 500.0]);
    }

    #[test]
    fn the_timer_counts_only_jobs_that_had_no_wake_up() {
        let mut steps = one_job();
        for (ms, waited) in [(1_003, 2.0), (9_000, 5_000.0)] {
            let mut step = claimed("8");
            if let Step::Claimed { reason, waited_ms, .. } = &mut step {
                *reason = ScanReason::Fallback;
                *waited_ms = Some(waited);
            }
            steps.add(Moments {
                queue: "jobs".to_owned(),
                who: worker("c"),
                moments: vec![TimedStep { at: at(ms), step }],
            });
        }
        assert_eq!(steps.median_waits(), [Some(134.0), Some(5_000.0)]);
        assert_eq!(steps.jobs_found(), Some([1, 1]));
    }

    #[test]
    fn lanes_show_what_each_worker_does() {
        let edges: Vec<_> = (9..=16).map(|tenth| at(tenth * 100)).collect();
        let look = |name: &str| one_job().cells(&worker(name), &edges);
        use Cell::{Asleep, Debouncing, FoundNothing, Unknown, Woken, Working};
        assert_eq!(look("a"), [Unknown, Woken, Working, Working, Working, Working, Asleep]);
        assert_eq!(look("b"), [Unknown, Woken, Debouncing, FoundNothing, Asleep, Asleep, Asleep]);
        assert_eq!(one_job().counts(&Who::Producer, &edges), [0, 1, 0, 0, 0, 0, 0]);
        assert_eq!(one_job().running(&worker("a"), &edges), [0, 0, 1, 1, 1, 1, 0]);
    }
}
