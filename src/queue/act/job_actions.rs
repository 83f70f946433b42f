//! Manual actions on jobs: release, retry, give up, postpone and run now. An action applies only if the job hasn't changed since
//! it was shown, or if a give-up finds that it has only failed again. The audit record and the wake-up are part of the same
//! transaction.

use std::collections::{BTreeMap, HashSet};

use futures_util::future::try_join_all;
use tokio_postgres::Row;

use super::failed_again::{Aim, LaterVersions, Targets};
use super::saved::Saver;
use crate::model::{JobAction, JobRow, JobState, ShownJob};
use crate::postgres::{Error, Param, Session, column, count_column, texts_column};
use crate::queue::Queue;
use crate::queue::profile::{ActionCase, ActionSql, Stop};
use crate::queue::row_security::HIDDEN_BY_POLICY;
use crate::queue::statement::Named;
use crate::queue::statement::parameters::{HOW, LIVE, OPERATOR, QUEUE_NAME, REASON, WAKE, WANTED_IDS};
use crate::text::{clean, quote_literal};

/// Number of jobs that one statement foresees.
const FORESEEN_AT_ONCE: usize = 1_000;

/// After so many different reasons, those of further jobs no longer name the job in the way.
const MOST_REASONS: usize = 3;

/// Recorded with each action, if the schema has a table for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Audit {
    /// Operating system user and host.
    pub operator: String,
    pub reason: String,
}

#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    pub action: JobAction,
    /// Part of an operation on many jobs.
    pub many: bool,
    /// Releases leases that haven't expired, too.
    pub live: bool,
    /// Sends a wake-up, if the queue has a channel.
    pub wake: bool,
    pub audit: &'a Audit,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Changed {
    pub jobs: u64,
    /// Jobs that were still as shown and not locked. A library may have left some of them alone.
    pub found: u64,
    pub wakeups: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// Jobs that failed again, including jobs now scheduled for another attempt.
    pub failed: u64,
    /// Jobs that are ready or running.
    pub waiting: u64,
}

/// Jobs that an action treats differently, counted by the text that the profile has for them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Exceptions {
    /// Jobs that are left alone, by reason.
    pub skipped: BTreeMap<String, u64>,
    /// Jobs that are changed without becoming ready, by outcome.
    pub outcomes: BTreeMap<String, u64>,
}

impl Exceptions {
    pub(crate) fn count(&mut self, fate: &Fate) {
        match fate {
            Fate::Skipped(skip) => {
                let is_named = self.skipped.len() < MOST_REASONS || self.skipped.contains_key(&skip.text);
                let why = if is_named { &skip.text } else { &skip.rule };
                *self.skipped.entry(why.clone()).or_default() += 1;
            }
            Fate::Changed { outcome: Some(says) } => *self.outcomes.entry(says.clone()).or_default() += 1,
            Fate::Changed { outcome: None } | Fate::Declined => {}
        }
    }
}

/// What an action does to a job that is still as it was shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Changed {
        /// How it ends, if not as usual.
        outcome: Option<String>,
    },
    /// A rule of the profile leaves it alone, for this reason.
    Skipped(Skip),
    /// The library's own function didn't change it.
    Declined,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Skip {
    /// The reason, with the job that's in the way if that's known.
    pub text: String,
    /// The reason as the profile words it for all jobs.
    rule: String,
}

impl Skip {
    fn new(why: &str, in_the_way: &str) -> Self {
        let rule = clean(why);
        let text = if in_the_way.is_empty() {
            rule.clone()
        } else {
            format!("{rule} (job {} is in the way)", clean(in_the_way))
        };
        Self { text, rule }
    }
}

/// A job that an action has found.
#[derive(Clone, Debug)]
pub(crate) struct Found {
    /// As in [`ShownJob`].
    pub version: String,
    pub fate: Fate,
}

/// The result of one batch.
#[derive(Debug, Default)]
pub(crate) struct FoundJobs {
    pub changed: Changed,
    pub jobs: Vec<Found>,
}

impl FoundJobs {
    /// Takes a job that the role can read. Counts it as left alone, unless the change has found it.
    pub(super) fn add_if_hidden(&mut self, version: &str) {
        if self.jobs.iter().all(|job| job.version != version) {
            self.changed.found += 1;
            let fate = Fate::Skipped(Skip::new(HIDDEN_BY_POLICY, ""));
            self.jobs.push(Found { version: version.to_owned(), fate });
        }
    }
}

/// Reads the arrays of `fates` in `sql/change.rs`.
fn read_found(row: &Row, action: &ActionSql) -> Result<Vec<Found>, Error> {
    let skips: Vec<Option<i32>> = column(row, "skips")?;
    let outcomes: Vec<Option<i32>> = column(row, "outcomes")?;
    let others = if action.names_other_jobs() { texts_column(row, "in_the_way")? } else { Vec::new() };
    let index = |rule: Option<i32>| usize::try_from(rule?).ok();
    let mut found = Vec::new();
    for (version, (skip, outcome)) in
        texts_column(row, "versions")?.into_iter().zip(skips.into_iter().zip(outcomes))
    {
        let outcome = index(outcome).and_then(|at| action.outcomes.get(at)).map(|rule| clean(&rule.says));
        let fate = match index(skip).and_then(|at| action.skip.get(at)) {
            Some(rule) => {
                Fate::Skipped(Skip::new(&rule.why, others.get(found.len()).map_or("", String::as_str)))
            }
            None => Fate::Changed { outcome },
        };
        found.push(Found { version, fate });
    }
    Ok(found)
}

/// Splits jobs into runs that one statement can change.
pub(crate) fn by_case(action: JobAction, jobs: &[ShownJob]) -> impl Iterator<Item = &[ShownJob]> {
    jobs.chunk_by(move |a, b| ActionCase::of(action, a.state) == ActionCase::of(action, b.state))
}

impl Queue {
    pub fn action_refusal(&self, action: JobAction) -> Option<String> {
        self.case_refusal(self.usual_case(action))
    }

    /// Whether the job waits, although it has had the profile's `attempt_limit`.
    pub(crate) fn is_at_limit(&self, job: &JobRow) -> bool {
        job.is_at_limit(self.inner.library.attempt_limit)
    }

    pub(crate) fn case_refusal(&self, case: ActionCase) -> Option<String> {
        let refusal = self.case(case).refusal();
        // A grant wouldn't help. But a guess has other actions once it's saved as a profile.
        let is_final = refusal.is_some() && self.library_name().is_some();
        if !is_final && let Some(why) = self.why_read_only() {
            return Some(why);
        }
        let why = refusal?;
        let which = if case == ActionCase::GiveUpRunning { " a running job" } else { "" };
        Some(format!("cannot {}{which}: {why}", case.action().word()))
    }

    /// A statement that deletes jobs, for a table whose application does that, and that can't mark one as given up.
    pub(crate) fn removal(&self, ids: &[String]) -> Option<String> {
        let library = &self.inner.library;
        let keeps_finished = !library.sources(JobState::Done).is_empty();
        if !self.profile().is_hand_written()
            || self.is_view()
            || keeps_finished
            || library.give_up.is_offered()
        {
            return None;
        }
        let jobs: Vec<String> = ids.iter().map(|id| library.by_id(&quote_literal(id))).collect();
        Some(clean(&format!("delete from {} t where {}", self.profile().relation(), jobs.join(" or "))))
    }

    /// What the action does to the run of a job in this state.
    pub(crate) fn stop_of(&self, action: JobAction, state: Option<JobState>) -> Option<Stop> {
        self.case(ActionCase::of(action, state)).stop
    }

    /// Whether a give-up saves this job for an undo. A running job's worker may write its row again, so a retry is its way back.
    /// Only a library that has neither a retry nor a signal keeps the undo.
    pub(crate) fn is_saved_for_undo(&self, job: &ShownJob) -> bool {
        job.state != Some(JobState::Running)
            || self.stop_of(JobAction::GiveUp, job.state).is_none()
                && self.action_refusal(JobAction::Retry).is_some()
    }

    /// Such as `released`. pgwake doesn't see whether a job heeds a signal, so it never says "stopped".
    pub(crate) fn done_word(&self, action: JobAction, state: Option<JobState>) -> &'static str {
        if self.stop_of(action, state).is_some() { "asked to stop" } else { action.done() }
    }

    pub(crate) fn usual_case(&self, action: JobAction) -> ActionCase {
        self.inner.library.usual_case(action)
    }

    pub(crate) fn case(&self, case: ActionCase) -> &ActionSql {
        self.inner.library.case(case)
    }

    /// Whether the database's audit tables record this action.
    pub(crate) fn audits(&self, action: JobAction) -> bool {
        self.inner.types.audits(action)
    }

    #[cfg(feature = "internals")]
    pub fn effect(&self, action: JobAction) -> String {
        let action = self.inner.library.action(action);
        let sentences: Vec<&str> =
            action.effect.iter().chain(&action.warning).map(String::as_str).collect();
        sentences.join(" ")
    }

    pub(crate) fn case_sql(&self, case: ActionCase) -> &str {
        self.inner.sql.change[case as usize].as_ref().map_or("", |sql| sql.text())
    }

    /// Counts the outcomes of retried jobs. Jobs that are done or deleted aren't counted.
    pub async fn outcomes(&self, session: &Session, jobs: &[ShownJob]) -> Result<Outcomes, Error> {
        let ids: Vec<&str> = jobs.iter().map(|job| job.id.as_str()).collect();
        let outcomes = self.builder().outcomes();
        let row = outcomes.row(session, &[WANTED_IDS.is(&ids)]).await?;
        Ok(Outcomes { failed: count_column(&row, "failed")?, waiting: count_column(&row, "waiting")? })
    }

    /// Finds out what the action would do to those of these jobs that are still as they were shown. Changes nothing.
    pub(crate) async fn foresee(
        &self,
        session: &Session,
        action: JobAction,
        jobs: &[ShownJob],
    ) -> Result<Vec<Found>, Error> {
        let of_chunk = async |jobs: &[ShownJob]| {
            let case = case_of(action, jobs);
            let Some(sql) = &self.inner.sql.foresee[case as usize] else { return Ok(Vec::new()) };
            read_found(&sql.row(session, &Targets::of(jobs).values()).await?, self.case(case))
        };
        let mut reads = Vec::new();
        for chunk in by_case(action, jobs).flat_map(|run| run.chunks(FORESEEN_AT_ONCE)).collect::<Vec<_>>()
        {
            reads.push(of_chunk(chunk));
        }
        let found: Vec<Vec<Found>> = try_join_all(reads).await?;
        Ok(found.concat())
    }

    /// Saves the next [`Queue::foresee`] of this case a round trip.
    pub(crate) async fn prepare_foresight(&self, session: &Session, case: ActionCase) {
        if let Some(sql) = &self.inner.sql.foresee[case as usize] {
            sql.approve_ahead(session).await;
        }
    }

    /// Whether the profile has rules by which the action treats some jobs differently.
    pub(crate) fn has_rules(&self, action: JobAction) -> bool {
        let mut cases = ActionCase::ALL.into_iter().filter(|case| case.action() == action);
        cases.any(|case| !self.case(case).skip.is_empty() || !self.case(case).outcomes.is_empty())
    }

    /// Changes the jobs that are still as they were shown. Skips locked rows, so it never waits for a worker.
    #[cfg(feature = "internals")]
    pub async fn change(
        &self,
        session: &Session,
        change: Change<'_>,
        jobs: &[ShownJob],
    ) -> Result<Changed, Error> {
        let mut all = Changed::default();
        for jobs in by_case(change.action, jobs) {
            let changed = self.change_batch(session, change, Aim::AsShown, jobs, None).await?.changed;
            all.jobs += changed.jobs;
            all.found += changed.found;
            all.wakeups += changed.wakeups;
        }
        Ok(all)
    }

    /// Changes one run of [`by_case`] in one transaction.
    pub(crate) async fn change_batch(
        &self,
        session: &Session,
        change: Change<'_>,
        aim: Aim,
        jobs: &[ShownJob],
        saver: Option<Saver<'_>>,
    ) -> Result<FoundJobs, Error> {
        let case = case_of(change.action, jobs);
        let sql = match aim {
            Aim::AsShown => &self.inner.sql.change[case as usize],
            Aim::FailedAgain => &self.builder().change(case, aim, "", ""),
        };
        let Some(sql) = sql else { return Ok(Default::default()) };
        let targets = Targets::of(jobs);
        let how = match (change.many, change.action) {
            (true, JobAction::Release) if !change.live => "all expired",
            (true, action) if action != JobAction::Release => "many",
            _ => "one",
        };
        let mut values = self.values_of(&change, &how);
        values.extend(targets.values());
        let row = match saver {
            Some(saver) => self.change_saving(session, case, aim, &values, saver).await?,
            None => sql.row(session, &values).await?,
        };
        if aim == Aim::AsShown {
            return self.read_fates(session, case, &row, jobs).await;
        }
        let later = LaterVersions::read(&row, jobs.first().and_then(|job| job.state))?;
        let mut found = self.read_fates(session, case, &row, &later.jobs).await?;
        for job in &mut found.jobs {
            if let Some(shown) = later.as_shown(&job.version) {
                job.version.clone_from(shown);
            }
        }
        Ok(found)
    }

    /// What has become of the jobs that a change has tried. `row` is its answer.
    async fn read_fates(
        &self,
        session: &Session,
        case: ActionCase,
        row: &Row,
        jobs: &[ShownJob],
    ) -> Result<FoundJobs, Error> {
        let changed = read_counts(row)?;
        let mut found = read_found(row, self.case(case))?;
        let mut tried: Vec<&mut Found> =
            found.iter_mut().filter(|job| matches!(job.fate, Fate::Changed { .. })).collect();
        if changed.jobs == 0 {
            tried.iter_mut().for_each(|job| job.fate = Fate::Declined);
        } else if changed.jobs < tried.len() as u64 {
            // The statement only counts its changes. They are committed, so an error here must not look like a failure.
            let left = self.foresee(session, case.action(), jobs).await.unwrap_or_default();
            let left: HashSet<String> = left.into_iter().map(|left| left.version).collect();
            for job in tried.into_iter().filter(|job| left.contains(&job.version)) {
                job.fate = Fate::Declined;
            }
        }
        let mut found = FoundJobs { changed, jobs: found };
        if found.jobs.len() < jobs.len() && self.limits_updates(session).await {
            for left in self.foresee(session, case.action(), jobs).await.unwrap_or_default() {
                found.add_if_hidden(&left.version);
            }
        }
        Ok(found)
    }

    /// The values of a change, other than its jobs.
    pub(super) fn values_of<'a>(&'a self, change: &'a Change<'_>, how: &'a &str) -> Vec<Named<Param<'a>>> {
        vec![
            LIVE.is(&change.live),
            WAKE.is(&change.wake),
            HOW.is(how),
            OPERATOR.is(&change.audit.operator),
            REASON.is(&change.audit.reason),
            QUEUE_NAME.is(&self.profile().name),
        ]
    }
}

pub(super) fn read_counts(row: &Row) -> Result<Changed, Error> {
    Ok(Changed {
        jobs: count_column(row, "changed")?,
        found: count_column(row, "found")?,
        wakeups: count_column(row, "wakeups")?,
    })
}

pub(super) fn case_of(action: JobAction, jobs: &[ShownJob]) -> ActionCase {
    ActionCase::of(action, jobs.first().and_then(|job| job.state))
}
