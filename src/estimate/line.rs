//! What becomes of the first jobs in line?
//!
//! The age of the oldest job can't tell a queue that stands still from one forgotten job that all others pass.
//!
//! 1. pgwake follows the first waiting jobs by id, and looks them up again in each pass.
//! 2. Each has started, is done, has vanished, or still waits. That gives the [`LineDepartures`].
//! 3. A job that still waits is *left behind* if a later one of its named queue has started, or if many later ids are gone. Those
//!    ids name no queue, so they count only while `named_queues` doesn't put them down to another.
//! 4. Up to ten such jobs are leftovers, and so is any job after a week. The job behind them says how late the queue is. More
//!    are a type that starves.
//! 5. While the first jobs keep leaving, no further job counts as left behind. Parallel claims and unused ids only make it look so.
//!
//! Example: jobs 1, 2 and 3 have waited for 600, 20 and 10 s. In the next pass, job 2 is done. So job 1 is left behind, and the
//! others have waited for 10 s.

use chrono::{DateTime, Utc};

use super::history::Sums;
use super::observation::{FirstJobs, Observation};
use crate::model::constants::{
    FORGOTTEN_AFTER, FRESH_ATTEMPTS, JUST_NOW_S, MISSING_IDS, MOST_LEFTOVERS, OVERTAKING_IDS, SAME_AGE_S,
    WAITS_S,
};
use crate::model::{
    FollowedJob, JobState, Lease, Line, LineDepartures, LineSign, OvertakenJob, Pace, QueuePace, Sample,
    Served, Trail, UnheardJob,
};
use crate::queue::FirstJob;
use crate::text::clean;

/// Twice what one read can return, which leaves room for jobs that a new due time has moved back.
const MOST_FOLLOWED: usize = (MOST_LEFTOVERS + 1) * 4;

#[derive(Default)]
struct Waiting {
    /// With the due time that it had when it was first seen.
    job: FirstJob,
    is_replaced: bool,
    /// Whether a later job of any named queue has passed it.
    is_overtaken: bool,
    /// The same for a job of its own.
    is_passed_in_queue: bool,
    are_later_ids_gone: bool,
    /// Whether those ids are known to be another queue's.
    are_ids_of_others: bool,
    /// Ids up to this one were gone before it was seen to wait. A retried job has an old id, but they didn't pass it.
    joined_after: Option<i64>,
    /// Whether it has been left behind while the front of the line stood still.
    has_stood: bool,
    /// Set if a listener was away when it became due.
    listener_back: Option<ListenerBack>,
}

impl Waiting {
    fn is_left_behind(&self) -> bool {
        self.is_passed_in_queue || self.are_later_ids_gone && !self.are_ids_of_others
    }

    /// Whether the job of this run was behind it. A run may begin between two reads of a pass, and show only in the next.
    fn is_ahead_of(&self, run: &Lease) -> bool {
        match (run.run.due, run.id.parse::<i64>(), self.job.id.parse::<i64>()) {
            (Some(due), ..) => (due - self.job.due).as_seconds_f64() > SAME_AGE_S,
            (None, Ok(id), Ok(own_id)) => id > own_id,
            _ => true,
        }
    }
}

#[derive(Clone, Copy)]
struct ListenerBack {
    at: DateTime<Utc>,
    /// In the first sample since.
    ready_jobs: Option<u64>,
}

pub(super) fn first_job(job: &FollowedJob) -> FirstJob {
    let FollowedJob { id, named_queue, due, attempts, .. } = job.clone();
    FirstJob { id, named_queue, due, attempts, last_run: None }
}

#[derive(Default)]
pub(super) struct LineWatch {
    /// The longest wait comes first.
    waiting: Vec<Waiting>,
    skips_forgotten: bool,
    /// About the last id that had left the queue in the pass before.
    last_gone: Option<i64>,
    /// A new job that was due before this time hasn't joined at the end of the line.
    last_front: DateTime<Utc>,
    /// Whether the first job has left in this pass, and when one last did.
    has_first_left: bool,
    first_left_at: Option<DateTime<Utc>>,
}

impl LineWatch {
    pub(super) fn ids(&self) -> Vec<String> {
        self.waiting.iter().map(|it| it.job.id.clone()).collect()
    }

    pub(super) fn leave_trail(&self, trail: &mut Trail) {
        trail.last_id_gone = self.last_gone;
        // A reader cleans what it reads, and would then look for another job.
        for known in self.waiting.iter().filter(|known| crate::text::is_plain(&known.job.id)) {
            let signs = [
                (LineSign::DueTimeReplaced, known.is_replaced),
                (LineSign::Overtaken, known.is_overtaken),
                (LineSign::PassedInQueue, known.is_passed_in_queue),
                (LineSign::LaterIdsGone, known.are_later_ids_gone),
                (LineSign::IdsOfOthers, known.are_ids_of_others),
                (LineSign::FrontStood, known.has_stood),
            ];
            trail.waiting.push(FollowedJob {
                id: known.job.id.clone(),
                named_queue: known.job.named_queue.clone(),
                due: known.job.due,
                attempts: known.job.attempts,
                joined_after: known.joined_after,
                signs: signs.into_iter().filter_map(|(sign, is_set)| is_set.then_some(sign)).collect(),
            });
        }
    }

    pub(super) fn resume(&mut self, trail: &Trail, now: DateTime<Utc>) {
        self.waiting.clear();
        for job in trail.waiting.iter().take(MOST_FOLLOWED) {
            let has = |sign| job.signs.contains(&sign);
            self.waiting.push(Waiting {
                job: first_job(job),
                is_replaced: has(LineSign::DueTimeReplaced),
                is_overtaken: has(LineSign::Overtaken),
                is_passed_in_queue: has(LineSign::PassedInQueue),
                are_later_ids_gone: has(LineSign::LaterIdsGone),
                are_ids_of_others: has(LineSign::IdsOfOthers),
                joined_after: job.joined_after,
                has_stood: has(LineSign::FrontStood),
                listener_back: None,
            });
        }
        self.last_gone = trail.last_id_gone;
        self.last_front = self.first_due().unwrap_or(now);
        if trail.moves.is_some_and(|moves| moves.left.first_left) {
            self.first_left_at = Some(now);
        }
    }

    /// `new_runs` began since the last pass. Retried jobs with old due times may have pushed the followed ones out of the read.
    pub(super) fn update(
        &mut self,
        read: &FirstJobs,
        new_runs: &[&Lease],
        has_retried: bool,
        served: Served,
    ) -> LineDepartures {
        let may_be_pushed_out = has_retried && read.jobs.len() > MOST_LEFTOVERS;
        let front_moved = new_runs.iter().any(|run| self.is_from_front(run));
        let mut left = LineDepartures { front_moved, ..LineDepartures::default() };
        let is_outsider =
            |run: &&Lease| run.attempts <= Some(1) && self.waiting.iter().all(|it| it.job.id != run.id);
        let outsiders = Vec::from_iter(new_runs.iter().copied().filter(is_outsider));
        let mut started = Vec::new();
        let mut vanished = Vec::new();
        for (place, mut known) in std::mem::take(&mut self.waiting).into_iter().enumerate() {
            let again = read.jobs.iter().find(|job| job.id == known.job.id);
            let found = read.found.as_ref().and_then(|found| found.get(&known.job.id));
            let state = found.and_then(|found| found.state);
            let attempts = found.map_or(again.and_then(|job| job.attempts), |found| found.attempts);
            let is_rescheduled = state == Some(JobState::Scheduled)
                || state == Some(JobState::Ready)
                    && again.is_none_or(|job| (job.due - known.job.due).as_seconds_f64() > SAME_AGE_S);
            let runs =
                known.job.last_run.zip(found.and_then(|found| found.last_run)).filter(|_| is_rescheduled);
            if let Some((before, now)) = runs.filter(|(before, now)| before != now) {
                let is_work = now.is_success_after(before);
                left.worked |= is_work;
                left.succeeded |= is_work;
                left.restarted |= !is_work;
                left.first_left |= place == 0;
                started.push(known.job);
            } else if matches!(state, Some(JobState::Running | JobState::Done))
                || attempts > known.job.attempts
            {
                // A job that's back in its old place has failed, and is still in the way of the others.
                let is_back =
                    again.is_some_and(|job| job.due == known.job.due) && state != Some(JobState::Running);
                let is_work = state == Some(JobState::Done) || attempts <= Some(FRESH_ATTEMPTS) && !is_back;
                left.worked |= is_work;
                left.succeeded |= state == Some(JobState::Done);
                left.restarted |= !is_work;
                left.first_left |= place == 0;
                started.push(known.job);
            } else if again.is_some()
                || state == Some(JobState::Ready)
                || may_be_pushed_out && read.found.is_none()
            {
                known.is_replaced |= match again {
                    Some(job) => (job.due - known.job.due).num_milliseconds() > 10,
                    None => !may_be_pushed_out,
                };
                known.job.due = again.map_or(known.job.due, |job| job.due.min(known.job.due));
                self.waiting.push(known);
            } else if !matches!(state, Some(JobState::Blocked | JobState::Cancelled)) {
                // Without a count of attempts or a last run, a quick run that failed or set the next turn looks like a person's change.
                let may_have_run = found.is_none() || attempts.is_none() && runs.is_none();
                left.vanished |= may_have_run && known.job.attempts <= Some(FRESH_ATTEMPTS);
                left.restarted |= may_have_run && known.job.attempts > Some(FRESH_ATTEMPTS);
                left.first_left |= may_have_run && place == 0;
                vanished.extend(may_have_run.then_some(known.job));
            }
        }
        for known in &mut self.waiting {
            let own = known.job.named_queue.clone();
            for run in outsiders.iter().filter(|run| known.is_ahead_of(run)).collect::<Vec<_>>() {
                known.is_overtaken = true;
                known.is_passed_in_queue |= run.served_as(served).unwrap_or("") == own;
            }
            for job in started.iter().filter(|job| job.due > known.job.due) {
                known.is_overtaken = true;
                known.is_passed_in_queue |= job.named_queue == own;
            }
            // One of the missing ids is then known to be its queue's.
            let is_behind = |job: &FirstJob| (job.due - known.job.due).as_seconds_f64() > WAITS_S;
            known.is_passed_in_queue |= known.are_later_ids_gone
                && vanished.iter().any(|job| job.named_queue == own && is_behind(job));
        }
        self.add(read);
        self.has_first_left = left.first_left;
        left
    }

    fn add(&mut self, read: &FirstJobs) {
        for job in &read.jobs {
            if self.waiting.iter().all(|known| known.job.id != job.id) {
                self.waiting.push(Waiting {
                    job: job.clone(),
                    joined_after: if (self.last_front - job.due).as_seconds_f64() <= WAITS_S {
                        self.last_gone
                    } else {
                        None
                    },
                    ..Waiting::default()
                });
            }
        }
        self.waiting.sort_by_key(|known| known.job.due);
        self.waiting.truncate(MOST_FOLLOWED);
        self.skips_forgotten = read.skips_forgotten;
    }

    /// While work goes on, a job with a new due time may have run in between, as a recurring one does.
    pub(super) fn accept_due_times(&mut self, read: &FirstJobs) {
        self.waiting.retain(|known| !known.is_replaced);
        self.add(read);
    }

    /// Whether ids are missing before the first waiting job, even if all `other_jobs` came before it.
    pub(super) fn had_earlier_jobs(&self, other_jobs: i64) -> bool {
        let lowest = self.numbers().min();
        lowest.is_some_and(|id| id - 1 > other_jobs)
    }

    pub(super) fn first_due(&self) -> Option<DateTime<Utc>> {
        self.waiting.first().map(|first| first.job.due)
    }

    /// Whether the job of this run was as far in front as the first waiting one. Many jobs may have the same due time, and
    /// workers take other ones of those first than pgwake follows.
    fn is_from_front(&self, run: &Lease) -> bool {
        let first = self.first_due();
        run.attempts <= Some(FRESH_ATTEMPTS)
            && run
                .run
                .due
                .zip(first)
                .is_some_and(|(due, first)| (due - first).as_seconds_f64().abs() <= SAME_AGE_S)
    }

    pub(super) fn first_wait_s(&self, now: DateTime<Utc>) -> Option<f64> {
        Some((now - self.waiting.first()?.job.due).as_seconds_f64())
    }

    pub(super) fn is_first_overtaken(&self) -> bool {
        self.waiting.first().is_some_and(|first| first.is_overtaken)
    }

    fn numbers(&self) -> impl Iterator<Item = i64> {
        self.waiting.iter().filter_map(|known| known.job.id.parse::<i64>().ok()).filter(|id| *id >= 0)
    }

    /// Marks the jobs that the rows show to be overtaken. `last_id` is the newest id that was handed out.
    pub(super) fn mark_overtaken(
        &mut self,
        sample: &Sample,
        pace: &Pace,
        last_id: Option<i64>,
        ends: &Sums,
        read: &Observation,
    ) {
        let newest_run =
            sample.leases.current().into_iter().flatten().filter_map(|lease| lease.id.parse::<i64>().ok());
        let newest = self.numbers().chain(last_id).chain(newest_run).max();
        let gap = (OVERTAKING_IDS * self.waiting.len() as i64).min(MISSING_IDS);
        // The ids of jobs that were given up are no gap, so they have to be counted.
        let mut given_up = sample.counts.given_up.as_ref().and_then(|jobs| jobs.current().copied());
        if given_up.is_none()
            && read.last_give_up_s().is_none_or(|ago_s| Some(ago_s) > self.first_wait_s(sample.taken_at))
        {
            given_up = Some(0);
        }
        let not_run = sample.counts.open().zip(given_up).map(|(open, given_up)| open + given_up as i64);
        let before_gap = newest.zip(not_run).map(|(id, jobs)| id.saturating_sub(jobs + gap));
        self.last_front = self.first_due().unwrap_or(sample.taken_at);
        self.last_gone = before_gap.map(|id| id.saturating_add(gap));
        if self.has_first_left {
            self.first_left_at = Some(sample.taken_at);
        }
        let does_front_move = self.does_front_move(sample.taken_at);
        for known in &mut self.waiting {
            let due = known.job.due;
            // A job that was scheduled has an old id, although nothing may have run since it became due.
            let may_have_worked = pace.last_progress > Some(due) || pace.known_since.is_some();
            let is_before_gap = !read.table.shares_ids
                && known
                    .job
                    .id
                    .parse::<i64>()
                    .is_ok_and(|id| Some(id).max(known.joined_after) <= before_gap);
            let is_passed = |served_after: Option<DateTime<Utc>>| {
                served_after.is_some_and(|at| (at - due).as_seconds_f64() > WAITS_S)
            };
            known.are_later_ids_gone |= is_before_gap && may_have_worked;
            known.is_overtaken |= known.are_later_ids_gone || is_passed(ends.served_after);
            if !known.is_passed_in_queue && is_passed(ends.served_after) {
                let served = sample.ways.workers_serve;
                known.is_passed_in_queue = is_passed(ends.served_after_in(served, &known.job.named_queue));
            }
            if known.is_replaced {
                known.is_overtaken = false;
                known.is_passed_in_queue = false;
                known.are_later_ids_gone = false;
            }
            known.has_stood |= known.is_left_behind() && !does_front_move;
        }
    }

    fn does_front_move(&self, now: DateTime<Utc>) -> bool {
        self.first_left_at.is_some_and(|at| (now - at).as_seconds_f64() < JUST_NOW_S)
    }

    /// Adds what is known about each job's own named queue.
    pub(super) fn compare_with(&mut self, paces: &mut [QueuePace]) {
        for known in self.waiting.iter_mut().filter(|known| !known.is_replaced) {
            let Some(pace) = paces.iter_mut().find(|pace| pace.name == known.job.named_queue) else {
                continue;
            };
            let was_left_behind = known.is_left_behind();
            known.is_passed_in_queue |= pace.has_passed(known.job.due);
            known.are_ids_of_others |= !pace.is_overtaken;
            if was_left_behind && !known.is_left_behind() {
                // That was the wait of the job behind it.
                pace.waits_since = None;
            }
        }
    }

    /// The job remembers the reconnect, which the sample has for only some minutes.
    pub(super) fn find_unheard(&mut self, sample: &Sample) -> Option<UnheardJob> {
        let ready_jobs = sample.counts.ready.current().copied();
        for known in self.waiting.iter_mut().filter(|known| known.listener_back.is_none()) {
            let back_at = sample.clients.listener_back_after(known.job.due);
            known.listener_back = back_at.map(|at| ListenerBack { at, ready_jobs });
        }
        let known = self.waiting.iter().find(|known| known.listener_back.is_some())?;
        let back = known.listener_back?;
        Some(UnheardJob {
            id: clean(&known.job.id),
            due: known.job.due,
            listener_back_at: back.at,
            is_overtaken: known.is_overtaken,
            has_line_grown: ready_jobs > back.ready_jobs,
        })
    }

    /// `None` if the age of the oldest ready job says it all.
    pub(super) fn describe(&self, now: DateTime<Utc>) -> Option<Line> {
        let waited_s = |known: &Waiting| (now - known.job.due).as_seconds_f64().max(0.0);
        let is_forgotten = |known: &Waiting| now - known.job.due > FORGOTTEN_AFTER;
        let first = self.waiting.first()?;
        let is_left_behind =
            |known: &Waiting| known.is_left_behind() && (known.has_stood || !self.does_front_move(now));
        let mut overtaken =
            self.waiting.iter().take_while(|known| is_left_behind(known) || is_forgotten(known)).count();
        // Workers take the jobs of one batch in any order, so its missing ids pass none of them.
        while let Some([last, next]) = self.waiting.get(overtaken.saturating_sub(1)..=overtaken)
            && !last.is_passed_in_queue
            && !is_forgotten(last)
            && last.job.due == next.job.due
        {
            overtaken -= 1;
        }
        let mut forgotten = 0;
        if self.skips_forgotten {
            forgotten = self.waiting[..overtaken].iter().filter(|known| is_forgotten(known)).count();
        }
        if overtaken - forgotten > MOST_LEFTOVERS {
            overtaken = forgotten;
        }
        if overtaken == 0 && !first.is_replaced || waited_s(first) < WAITS_S {
            return None;
        }
        let mut line = Line {
            overtaken: Vec::new(),
            has_more: forgotten > MOST_LEFTOVERS,
            others_s: self.waiting.get(overtaken).map(waited_s),
            others_in: self.waiting.get(overtaken).map(|known| known.job.named_queue.clone()),
        };
        for known in &self.waiting[..overtaken] {
            line.overtaken.push(OvertakenJob { id: clean(&known.job.id), due: known.job.due });
        }
        Some(line)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use chrono::TimeDelta;

    use super::*;
    use crate::queue::FoundJob;

    #[test]
    fn only_ids_that_go_while_a_job_waits_overtake_it() {
        let now = DateTime::UNIX_EPOCH;
        let mut sample = Sample::empty("jobs", now);
        let counts = &mut sample.counts;
        for count in [&mut counts.ready, &mut counts.scheduled, &mut counts.running, &mut counts.failed] {
            *count = crate::model::Reading::exact(1, now);
        }
        let pace = Pace { known_since: Some(now), ..Pace::default() };
        let mut line = LineWatch::default();
        line.mark_overtaken(&sample, &pace, Some(5_000), &Sums::default(), &Observation::default());
        let jobs =
            vec![FirstJob { id: "7".to_owned(), due: now, attempts: Some(0), ..FirstJob::default() }];
        line.update(
            &FirstJobs { jobs, skips_forgotten: false, has_put_off_job: false, found: None },
            &[],
            false,
            Served::Table,
        );
        for (last_id, is_overtaken) in [(5_000, false), (5_100, true)] {
            line.mark_overtaken(&sample, &pace, Some(last_id), &Sums::default(), &Observation::default());
            assert_eq!(line.is_first_overtaken(), is_overtaken, "{last_id}");
        }
    }

    #[test]
    fn jobs_that_retried_ones_push_out_of_the_read_go_on_waiting() {
        let now = DateTime::UNIX_EPOCH;
        let job = |id: i64, waited_s| FirstJob {
            id: id.to_string(),
            due: now - TimeDelta::seconds(waited_s),
            attempts: Some(0),
            ..FirstJob::default()
        };
        let still_ready = FoundJob { state: Some(JobState::Ready), attempts: Some(0), last_run: None };
        for found in [Some(HashMap::from([("99".to_owned(), still_ready)])), None] {
            let mut line = LineWatch::default();
            line.update(
                &FirstJobs {
                    jobs: vec![job(99, 700)],
                    skips_forgotten: false,
                    has_put_off_job: false,
                    found: None,
                },
                &[],
                false,
                Served::Table,
            );
            let released = FirstJobs {
                jobs: (1..=11).map(|id| job(id, 0)).collect(),
                skips_forgotten: false,
                has_put_off_job: false,
                found,
            };
            line.update(&released, &[], true, Served::Table);
            line.accept_due_times(&released);
            assert_eq!(line.first_wait_s(now), Some(700.0));
        }
    }

    #[test]
    fn the_example() {
        let now = DateTime::UNIX_EPOCH;
        let job = |id: &str, waited_s| FirstJob {
            id: id.to_owned(),
            due: now - TimeDelta::seconds(waited_s),
            attempts: Some(0),
            ..FirstJob::default()
        };
        let mut line = LineWatch::default();
        let jobs = vec![job("1", 600), job("2", 20), job("3", 10)];
        line.update(
            &FirstJobs { jobs, skips_forgotten: false, has_put_off_job: false, found: None },
            &[],
            false,
            Served::Table,
        );
        assert_eq!(line.describe(now), None);

        let done = FoundJob { state: Some(JobState::Done), attempts: Some(1), last_run: None };
        let found = Some(HashMap::from([("2".to_owned(), done)]));
        let jobs = vec![job("1", 600), job("3", 10)];
        let left = line.update(
            &FirstJobs { jobs, skips_forgotten: false, has_put_off_job: false, found },
            &[],
            false,
            Served::Table,
        );
        assert!(left.succeeded && !left.first_left);
        let described = line.describe(now).unwrap();
        assert_eq!(Vec::from_iter(described.overtaken.iter().map(|job| job.id.as_str())), ["1"]);
        assert_eq!(described.others_s, Some(10.0));
    }

    fn job_of(named_queue: &str, id: &str, waited_s: i64) -> FirstJob {
        let due = DateTime::UNIX_EPOCH - TimeDelta::seconds(waited_s);
        FirstJob {
            id: id.to_owned(),
            named_queue: named_queue.to_owned(),
            due,
            attempts: Some(0),
            last_run: None,
        }
    }

    fn read_of(jobs: &[FirstJob]) -> FirstJobs {
        FirstJobs { jobs: jobs.to_vec(), skips_forgotten: false, has_put_off_job: false, found: None }
    }

    #[test]
    fn only_a_later_job_of_its_own_queue_leaves_a_job_behind() {
        let waiting = read_of(&[job_of("mail", "5", 600)]);
        // The last run began between two reads of the pass before, and was ahead in the line.
        for (named_queue, waited_s, is_leftover) in
            [("mail", 20, true), ("other", 20, false), ("mail", 602, false)]
        {
            let mut line = LineWatch::default();
            line.update(&waiting, &[], false, Served::Queue);
            let mut run = Lease { named_queue: Some(named_queue.to_owned()), ..Lease::default() };
            run.run.due = Some(DateTime::UNIX_EPOCH - TimeDelta::seconds(waited_s));
            line.update(&waiting, &[&run], false, Served::Queue);
            assert_eq!(
                line.describe(DateTime::UNIX_EPOCH).is_some(),
                is_leftover,
                "{named_queue} {waited_s}"
            );
        }
    }

    #[test]
    fn an_attempt_that_puts_a_job_back_in_its_place_is_no_work() {
        for (waited_s, is_work) in [(600, false), (0, true)] {
            let mut line = LineWatch::default();
            line.update(&read_of(&[job_of("", "1", 600)]), &[], false, Served::Table);
            let tried = FirstJob { attempts: Some(1), ..job_of("", "1", waited_s) };
            let left = line.update(&read_of(&[tried]), &[], false, Served::Table);
            assert_eq!((left.worked, left.restarted), (is_work, !is_work));
        }
    }

    #[test]
    fn a_job_of_over_a_week_needs_no_overtaking_and_excuses_no_younger_one() {
        let mut line = LineWatch::default();
        line.update(
            &read_of(&[job_of("mail", "1", 8 * 86_400), job_of("mail", "2", 600)]),
            &[],
            false,
            Served::Queue,
        );
        let described = line.describe(DateTime::UNIX_EPOCH).unwrap();
        assert_eq!((described.overtaken.len(), described.others_s), (1, Some(600.0)));
    }
}
