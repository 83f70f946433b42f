//! Chooses a worker's queues, and makes sure that it can serve them without harm.

use std::time::Duration;

use futures_util::future::join_all;

use super::finishing::drain_tally::Tallies;
use super::policy::{Concurrency, Policy};
use super::running::handler::AnyHandler;
use super::running::row_file;
use super::{Setup, WorkerError, row_lock};
use crate::model::{FailedRuns, LeftOut, Message, MessageSink, Note, UnrecordedFailure, WorkReview};
use crate::postgres::{Session, Used};
use crate::queue::profile::Profile;
use crate::queue::{self, LocalReports, Queue, QueueError, SentRows};
use crate::text::clean;

/// Which jobs a worker runs.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Scope<'a> {
    /// Without names, it serves all queues of its setup.
    pub names: &'a [String],
    /// It stops after one job, and reports that job's row.
    pub is_trial: bool,
    /// Where it reports if the database has no table for that.
    pub local: Option<&'a LocalReports>,
    pub policy: Policy,
    /// Jobs that it leaves alone.
    pub skipped: &'a [UnrecordedFailure],
    pub left_out: &'a [LeftOut],
    /// Earlier streaks. Each of their jobs gets one more try.
    pub streaks: &'a [FailedRuns],
    /// What earlier workers of the same drain have recorded.
    pub tallies: Option<&'a Tallies>,
}

pub(super) struct Opened {
    pub queues: Vec<Queue>,
    /// One for each hand-written table.
    pub reviews: Vec<WorkReview>,
    /// Whether row security may keep jobs from it, and nobody has said that it should.
    pub may_miss_jobs: bool,
}

pub(super) async fn open(
    session: &Session,
    setup: &Setup,
    Scope { names, is_trial, policy: Policy { concurrency, refuses, expects_hidden_jobs, .. }, .. }: Scope<
        '_,
    >,
    handler: &dyn AnyHandler,
    sink: &dyn MessageSink,
) -> Result<Opened, WorkerError> {
    let mut queues = open_queues(session, &setup.profiles, names, sink).await?;
    if let Some(name) = names.iter().find(|name| queues.iter().all(|queue| queue.name() != *name)) {
        let why = "not found; check queues in [worker] of the configuration file, and this role's rights";
        return Err(WorkerError::UnfitQueue(clean(name), why.to_owned()));
    }
    // `--queue outbox` may also be the name of a library's queue.
    if names.is_empty()
        && setup.profiles.iter().all(|p| p.optional)
        && queues.iter().any(|queue| queue.work_refusal().is_none())
    {
        queues.retain(|queue| queue.work_refusal().is_none());
    }
    if queues.is_empty() {
        return Err(QueueError::NoQueue(clean(&setup.conninfo.dbname)).into());
    }
    for queue in &queues {
        ensure_workable(queue, handler, setup.settings.keep)?;
    }
    let mut hiding = Vec::new();
    for batch in queues.chunks(queue::BATCH) {
        let relations: Vec<String> = batch.iter().map(|queue| queue.profile().relation()).collect();
        let checks = relations.iter().map(|relation| session.ensure_trusted(Used::Written(relation)));
        join_all(checks).await.into_iter().collect::<Result<(), _>>()?;
        if !expects_hidden_jobs {
            hiding.extend(find_hiding(session, batch, sink).await?);
        }
    }
    let mut reviews = Vec::new();
    for queue in queues.iter_mut().filter(|queue| queue.profile().is_hand_written()) {
        let support = handler.runs_command().then(row_file::support);
        let has_rows = support.as_ref().is_some_and(|support| support.has_rows);
        let keeps_order = queue.locks_rows() && concurrency != Concurrency::Everywhere;
        let ids = queue.read_ids(session).await?;
        *queue = queue.with_claims(SentRows { claimed: has_rows, before: is_trial }, keeps_order, ids);
        let Some(mut review) = queue.review_work(session, setup.settings.keep.is_some()).await? else {
            continue;
        };
        if let Some(why) = review.refusal {
            return Err(WorkerError::UnfitQueue(review.queue, why));
        }
        let harms: Vec<&str> = review
            .harms
            .iter()
            .filter(|harm| refuses.includes(harm))
            .map(|harm| harm.text.as_str())
            .collect();
        if !harms.is_empty() {
            return Err(WorkerError::UnfitQueue(review.queue, harms.join(". Also, ")));
        }
        if hiding.contains(&review.queue) {
            review.warnings.insert(0, queue::HIDDEN_FROM_CLAIMS.to_owned());
            review.grave_warnings += 1;
        }
        review.warnings.extend(support.and_then(|support| support.warning));
        if has_rows {
            review.gives += &format!(", and the whole row as JSON in the file ${}", row_file::VARIABLE);
        } else if !handler.runs_command() {
            review.gives.clear();
        }
        if !handler.types().is_empty() {
            review.takes += &clean(&format!("; only of type {}", handler.types().join(", ")));
        }
        let is_serial = keeps_order || concurrency == Concurrency::Nowhere;
        review.jobs_at_once = if is_serial { 1 } else { setup.settings.concurrency };
        if queue.records_failures() {
            review.notes.push("Later jobs may overtake one that has failed.".to_owned());
        }
        if queue.locks_rows() {
            row_lock::add_terms(&mut review, handler);
        }
        if setup.settings.keep.is_some() {
            review.writes += "; done jobs get deleted, because keep is set";
        }
        review.notes.extend(queue.work_caveats());
        reviews.push(review);
    }
    Ok(Opened { queues, reviews, may_miss_jobs: !hiding.is_empty() })
}

/// The names of the queues in which row security may keep jobs from the worker. Warns of those that get no review.
async fn find_hiding(
    session: &Session,
    queues: &[Queue],
    sink: &dyn MessageSink,
) -> Result<Vec<String>, WorkerError> {
    let answers = join_all(queues.iter().map(|queue| queue.may_hide_from_claims(session))).await;
    let mut names = Vec::new();
    for (queue, may_hide) in queues.iter().zip(answers) {
        if !may_hide? {
            continue;
        }
        names.push(queue.name().to_owned());
        if !queue.profile().is_hand_written() {
            let text = format!("{}: warning: {}", queue.name(), queue::HIDDEN_FROM_CLAIMS);
            sink.emit(Message::Note(Note { warn: true, text }));
        }
    }
    Ok(names)
}

/// Says what the worker is about to do on this many queues.
pub(super) fn announce(reviews: &[WorkReview], queues: usize, sink: &dyn MessageSink) {
    let say = |warn: bool, text: String| sink.emit(Message::Note(Note { warn, text }));
    if reviews.len() < queues {
        say(false, WorkReview::OF_OWN_QUEUE.to_owned());
    }
    for review in reviews {
        let queue = &review.queue;
        for (label, text) in review.terms() {
            say(false, format!("{queue}: {label:<9}  {text}"));
        }
        for warning in &review.warnings {
            say(true, format!("{queue}: warning: {warning}"));
        }
        for note in review.unchecked.iter().chain(&review.notes) {
            say(false, format!("{queue}: {note}"));
        }
    }
    if !reviews.is_empty() {
        say(false, WorkReview::UNKNOWN_RULES.to_owned());
    }
}

/// Opens the queues with these names, or all queues if there are no names.
async fn open_queues(
    session: &Session,
    profiles: &[Profile],
    names: &[String],
    sink: &dyn MessageSink,
) -> Result<Vec<Queue>, QueueError> {
    if !names.is_empty() {
        return queue::open_named(session, profiles, names).await;
    }
    let found = queue::find_queues(session, profiles, &[]).await?;
    if let Some(text) = crate::model::describe_unlisted(found.unlisted) {
        sink.emit(Message::Note(Note { warn: true, text }));
    }
    Ok(found.queues)
}

/// Checks that this handler can work on a queue, and that finished jobs can be kept for as long as configured.
fn ensure_workable(
    queue: &Queue,
    handler: &dyn AnyHandler,
    keep: Option<Duration>,
) -> Result<(), WorkerError> {
    let name = queue.name().to_owned();
    let relation = queue.profile().relation();
    let why = if let Some(why) = queue.work_refusal() {
        why
    } else if queue.locks_rows() && !queue.profile().is_hand_written() {
        "pgwake's own queues have leases; remove hold from the profile".to_owned()
    } else if queue.is_view() {
        queue.why_read_only().unwrap_or_default()
    } else if !queue.may_write() {
        format!("this role may not update the table; ask for: grant update on {relation}")
    } else if queue.deletes_done() && !queue.may_delete() {
        format!(
            "its profile has finish = \"delete\", but this role may not delete; ask for: grant delete on {relation}"
        )
    } else if keep == Some(Duration::ZERO) && !queue.may_delete() {
        format!(
            "keep = \"0\" deletes finished jobs, but this role may not delete them; ask for: grant delete on {relation}"
        )
    } else if let Some(problem) =
        keep.filter(|keep| !keep.is_zero()).and_then(|_| queue.retention_problem())
    {
        format!("cannot delete old jobs, because {problem}; correct the profile, or use keep = \"forever\"")
    } else if !handler.types().is_empty() && !queue.has_type_column() {
        "its profile has no column for job types; leave out --type, and types in the configuration"
            .to_owned()
    } else if handler.is_practice() && !queue.is_scratch() {
        return Err(WorkerError::NotScratch(name));
    } else {
        return Ok(());
    };
    Err(WorkerError::UnfitQueue(name, why))
}
