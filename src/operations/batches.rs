//! Changes many jobs in batches, and summarizes the outcome.
//!
//! Batches start at 100 jobs, and grow to 1,000 while the server is quick. On a connection that pgwake's sessions share,
//! they stay at 100. A give-up or undo also ends a batch at 1 MiB of saved values, such as long errors.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use tokio::time::sleep;

use super::Stopper;
use super::undo_file::UndoWriter;
use crate::model::{ActionEvent, Ended, JobAction, Message, MessageSink, ShownJob, Trouble};
use crate::postgres::{Error, Session, sqlstate};
use crate::queue::{Aim, Change, Exceptions, Fate, FoundJobs, Queue, Restorable, Saver, UndoPlan, by_case};
use crate::text::{count, counted};

/// Number of jobs changed per transaction, at first and on a shared connection. Each batch sends one wake-up.
const BATCH: usize = 100;
const LARGEST_BATCH: usize = 1_000;
/// The most that the saved values of a batch may take. They must cross a slow link within a statement's time limit.
const MOST_BYTES: usize = 1 << 20;
/// How often a give-up looks for a few jobs that weren't as shown. A relay that retries a job has it much of the time.
/// For more than a batch, it looks twice.
const LOOKS: u32 = 4;
const BETWEEN_LOOKS: Duration = Duration::from_millis(150);
/// A batch that takes the server less than this doubles the next one. One that takes twice as long halves it.
const QUICK: Duration = Duration::from_millis(250);
/// Maximum number of jobs or workers that a message lists by name.
pub(super) const NAMED: usize = 3;

/// How an action on jobs ended, with what the audit file needs to know.
pub(super) struct JobsChanged {
    pub ended: Ended,
    pub jobs: u64,
    /// Whether the database's audit tables have it.
    pub is_audited: bool,
}

/// The file of a give-up that's under way.
pub(super) struct Saving {
    pub plan: UndoPlan,
    pub file: UndoWriter,
    /// The jobs that were saved and committed.
    pub jobs: u64,
    pub kept_open: u64,
    /// The running jobs that weren't saved.
    pub running: u64,
    /// Whether it writes a time that may have only whole seconds.
    pub has_coarse_time: bool,
}

/// What a batch does to its jobs.
pub(super) enum Writer<'a> {
    Plain,
    /// A give-up or a postponement that can be undone.
    Saving(&'a mut Saving),
    /// The undo of some of these jobs.
    Restoring(&'a UndoPlan, &'a [Restorable<'a>]),
}

#[derive(Clone, Copy)]
pub(super) struct Batches<'a> {
    pub session: &'a Session,
    pub queue: &'a Queue,
    pub stopper: &'a Stopper,
    pub sink: &'a dyn MessageSink,
}

/// One go through some jobs.
#[derive(Clone, Copy)]
struct Pass<'a> {
    change: Change<'a>,
    aim: Aim,
    is_last: bool,
}

impl Batches<'_> {
    async fn write(
        self,
        Pass { change, aim, .. }: Pass<'_>,
        writer: &mut Writer<'_>,
        jobs: &[ShownJob],
    ) -> Result<FoundJobs, Error> {
        let Self { session, queue, .. } = self;
        match writer {
            Writer::Plain => queue.change_batch(session, change, aim, jobs, None).await,
            Writer::Saving(saving) if !jobs.iter().any(|job| queue.is_saved_for_undo(job)) => {
                let found = queue.change_batch(session, change, aim, jobs, None).await?;
                saving.running += found.changed.jobs;
                Ok(found)
            }
            Writer::Saving(Saving { plan, file, jobs: saved, kept_open, .. }) => {
                let saver = Saver { plan, save: &mut |batch| file.add(batch), jobs: saved, kept_open };
                queue.change_batch(session, change, aim, jobs, Some(saver)).await
            }
            Writer::Restoring(plan, all) => {
                let versions: HashSet<&String> = jobs.iter().map(|job| &job.version).collect();
                let saved: Vec<_> = all.iter().filter(|job| versions.contains(&job.row.version)).collect();
                queue.restore(session, change, plan, &saved).await
            }
        }
    }

    /// The sizes of the jobs' saved values, by version. They only choose the batches, so a read that fails is no error.
    async fn saved_bytes(self, aim: Aim, writer: &Writer<'_>, jobs: &[ShownJob]) -> HashMap<String, usize> {
        match writer {
            // A postponement saves only times.
            Writer::Saving(saving) if jobs.len() > 1 && saving.plan.action == JobAction::GiveUp => {
                self.queue.saved_bytes(self.session, aim, &saving.plan, jobs).await.unwrap_or_default()
            }
            Writer::Restoring(_, all) => {
                all.iter().map(|job| (job.row.version.clone(), job.saved_bytes())).collect()
            }
            _ => HashMap::new(),
        }
    }

    /// Changes jobs in batches, and adds to `tally`. Checks the stopper before each batch, and calls `after_batch` with its jobs.
    pub(super) async fn change(
        self,
        change: Change<'_>,
        mut writer: Writer<'_>,
        jobs: &[ShownJob],
        tally: &mut Tally,
        mut after_batch: impl FnMut(&[ShownJob], &Tally),
    ) {
        let first = Pass { change, aim: Aim::AsShown, is_last: false };
        let mut missed = Box::pin(self.pass(first, &mut writer, jobs, tally, &mut after_batch)).await;
        let mut looks = 0;
        while !missed.is_empty() && !tally.has_ended_early() {
            if looks > 0 {
                sleep(BETWEEN_LOOKS).await;
            }
            looks += 1;
            let is_last = looks == LOOKS || looks > 1 && missed.len() > BATCH;
            let again = Pass { change, aim: Aim::FailedAgain, is_last };
            missed = Box::pin(self.pass(again, &mut writer, &missed, tally, &mut after_batch)).await;
        }
    }

    /// Returns the jobs that it leaves to the next pass. `tally` doesn't have them yet.
    async fn pass(
        self,
        mut pass: Pass<'_>,
        writer: &mut Writer<'_>,
        jobs: &[ShownJob],
        tally: &mut Tally,
        after_batch: &mut impl FnMut(&[ShownJob], &Tally),
    ) -> Vec<ShownJob> {
        let Self { session, stopper, sink, .. } = self;
        let Change { action, many, .. } = pass.change;
        let bytes = Box::pin(self.saved_bytes(pass.aim, writer, jobs)).await;
        let mut missed = Vec::new();
        let mut left: Vec<&[ShownJob]> = by_case(action, jobs).collect();
        left.reverse();
        while let Some(run) = left.pop() {
            // A list of ids starts with one job, so that the first results come at once.
            let size = tally.batch_size.unwrap_or(if many { BATCH } else { 1 });
            let size = size.min(if session.shares_connection() { BATCH } else { LARGEST_BATCH });
            let (jobs, later) = run.split_at(jobs_that_fit(&run[..size.min(run.len())], &bytes));
            left.extend((!later.is_empty()).then_some(later));
            let began = session.server_time();
            if stopper.is_stopped() {
                tally.stopped = true;
                break;
            }
            let mut may_follow = false;
            match Box::pin(self.write(pass, writer, jobs)).await {
                Ok(FoundJobs { changed, jobs: found }) => {
                    may_follow = !pass.is_last;
                    let has_ready_jobs =
                        found.iter().any(|job| job.fate == Fate::Changed { outcome: None });
                    for job in found {
                        tally.exceptions.count(&job.fate);
                        tally.fates.insert(job.version, job.fate);
                    }
                    tally.done += changed.jobs;
                    tally.refused += changed.found.saturating_sub(changed.jobs);
                    if has_ready_jobs && (changed.wakeups > 0 || !pass.change.wake) {
                        tally.woke = Some(pass.change.wake);
                    }
                }
                Err(e)
                    if jobs.len() > BATCH && e.trouble() == Trouble::TimedOut && !e.is_session_lost() =>
                {
                    // It was rolled back.
                    tally.batch_size = Some(BATCH);
                    left.push(jobs);
                    continue;
                }
                Err(e) => {
                    let is_limit = e.sqlstate() == Some(sqlstate::PROGRAM_LIMIT_EXCEEDED);
                    if is_limit && pass.change.wake {
                        // The notification queue may be full, so retry the batch without the wake-up.
                        pass.change.wake = false;
                        left.push(jobs);
                        continue;
                    }
                    pass.change.wake |= is_limit;
                    if !is_limit && !e.is_about_a_row() && !e.is_retryable() {
                        tally.trouble = Some(e);
                        break;
                    }
                    // One bad row must not stop the rest, so bisect the batch to find it.
                    if let [_, _, ..] = jobs {
                        let (first, second) = jobs.split_at(jobs.len() / 2);
                        left.extend([second, first]);
                        continue;
                    }
                    // A retryable error, as from a concurrent move to another partition, counts as "changed meanwhile".
                    if !e.is_retryable() {
                        tally.failed.extend(jobs.iter().map(|j| (j.id.clone(), why_refused(&e))));
                    }
                }
            }
            tally.batch_size = Some(next_size(size, jobs.len(), session.server_time() - began));
            let is_missed = |job: &ShownJob| {
                may_follow && Aim::may_follow(action, job) && !tally.fates.contains_key(&job.version)
            };
            let (later, handled): (Vec<_>, Vec<_>) = jobs.iter().cloned().partition(is_missed);
            missed.extend(later);
            tally.handled += handled.len() as u64;
            after_batch(&handled, tally);
            sink.emit(Message::Action(ActionEvent::Progress(tally.handled)));
        }
        missed
    }
}

/// How many of the first jobs stay within [`MOST_BYTES`]. It's at least one.
fn jobs_that_fit(jobs: &[ShownJob], bytes: &HashMap<String, usize>) -> usize {
    let mut sum = 0;
    for (at, job) in jobs.iter().enumerate() {
        sum += bytes.get(&job.version).copied().unwrap_or(0);
        if sum > MOST_BYTES {
            return at.max(1);
        }
    }
    jobs.len()
}

/// A batch that wasn't full says nothing about a larger one.
fn next_size(size: usize, jobs: usize, on_server: Duration) -> usize {
    if on_server < QUICK {
        size.max(jobs * 2)
    } else if on_server > QUICK * 2 && size > BATCH {
        BATCH.max(size / 2)
    } else {
        size
    }
}

/// The server's error for one job, with what it means if that's known.
fn why_refused(error: &Error) -> String {
    match error.sqlstate() {
        Some(sqlstate::UNIQUE_VIOLATION) => {
            format!("{} (another job holds its unique key)", error.details())
        }
        _ => error.details().to_string(),
    }
}

/// Result of an operation on jobs.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) done: u64,
    /// Jobs that were tried.
    pub(super) handled: u64,
    /// Jobs that the queue's library declined to change.
    pub(super) refused: u64,
    /// Reasons for some of the `refused` jobs, and outcomes of some of the `done` ones.
    pub(super) exceptions: Exceptions,
    /// By version, for the jobs that were still as shown and not locked.
    pub(super) fates: HashMap<String, Fate>,
    /// Jobs that the server refused to change, with the reason.
    pub(super) failed: Vec<(String, String)>,
    /// Whether a wake-up was sent. `None`: none was needed.
    pub(super) woke: Option<bool>,
    stopped: bool,
    /// That of the next batch. `None` before the first.
    batch_size: Option<usize>,
    /// The error that ended the operation early.
    pub(super) trouble: Option<Error>,
}

impl Tally {
    pub(super) fn has_ended_early(&self) -> bool {
        self.stopped || self.trouble.is_some()
    }

    /// What to add to a result about the wake-up.
    pub(super) fn wake_up_text(&self) -> &'static str {
        match self.woke {
            Some(true) => "; a wake-up was sent",
            Some(false) => {
                "; no wake-up was sent, because the notification queue is full: a fallback scan finds them"
            }
            None => "",
        }
    }

    /// The jobs that were tried, but had changed or were locked.
    pub(super) fn missed(&self) -> u64 {
        self.handled.saturating_sub(self.done + self.refused + self.failed.len() as u64)
    }

    /// A summary such as `39 jobs released, job 7 skipped: 23505 duplicate key`, for the verb `release` and its form `released`.
    pub(super) fn text(&self, verb: &str, done: &str, of: u64) -> String {
        let failed = self.failed.len() as u64;
        let changed = self.missed();
        if self.done == 0 && changed == of {
            return format!(
                "nothing to {verb}: all {} changed or were locked meanwhile",
                counted(of, "job")
            );
        }
        let outcomes = self.exceptions.outcomes.iter();
        let outcomes: String = outcomes.map(|(says, jobs)| format!(" ({} {says})", count(*jobs))).collect();
        let mut parts = vec![format!("{} {done}{outcomes}", counted(self.done, "job"))];
        let skipped = &self.exceptions.skipped;
        parts.extend(skipped.iter().map(|(why, jobs)| format!("{} left alone: {why}", count(*jobs))));
        let named = self.failed.iter().take(NAMED);
        parts.extend(named.map(|(id, why)| format!("job {id} skipped: {why}")));
        if failed > NAMED as u64 {
            parts.push(format!("{} more skipped", count(failed - NAMED as u64)));
        }
        let unexplained = self.refused.saturating_sub(skipped.values().sum());
        if unexplained > 0 {
            parts.push(format!("{} not changed by the library", count(unexplained)));
        }
        if changed > 0 {
            parts.push(format!("{} changed or were locked meanwhile", count(changed)));
        }
        if self.has_ended_early() {
            parts.push(format!("stopped before the other {}", count(of - self.handled)));
        }
        if let Some(e) = &self.trouble {
            let what = if e.is_session_lost() {
                "one more batch may have been committed"
            } else {
                "because it failed"
            };
            parts.push(format!("{what}: {}", e.details()));
        }
        parts.join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_grow_while_the_server_is_quick_and_shrink_when_it_is_slow() {
        assert_eq!(next_size(200, 200, QUICK / 2), 400);
        assert_eq!(next_size(200, 3, QUICK / 2), 200);
        assert_eq!(next_size(200, 200, QUICK), 200);
        assert_eq!(next_size(800, 800, QUICK * 3), 400);
        assert_eq!(next_size(BATCH, BATCH, QUICK * 3), BATCH);
    }
}
