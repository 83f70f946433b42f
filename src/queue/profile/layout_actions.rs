//! Release, retry, give up, postpone and run now, for every profile that names columns.

use super::creation::why_fixed;
use super::give_up_note::GiveUpNote;
use super::layout::{AttemptsCount, Role};
use super::layout_sql::LayoutSql;
use super::library::Library;
use super::shape::Column;
use super::update::Update;
use super::writes::{Transition, Written};
use super::{ActionSql, OutcomeRule, SkipRule};
use crate::model::JobState;
use crate::text::{clean, quote_ident, quote_literal};

/// Upper bound for raising `max_attempts`, just below the maximum of a smallint.
pub(super) const MAX_ATTEMPTS: i64 = 32_000;

pub(super) const LEASE: [Role; 5] =
    [Role::LockedBy, Role::LockedAt, Role::LockedUntil, Role::LeaseToken, Role::HeartbeatAt];
const ENDS: [Role; 4] = [Role::FailedAt, Role::CancelledAt, Role::FinishedAt, Role::DoneAt];

impl Update<'_> {
    /// In an application's table, the effect names every column that changes. `refusal` applies if none does.
    fn into_action(mut self, effect: &str, refusal: &str) -> ActionSql {
        if self.columns().next().is_none() {
            return refuse(refusal);
        }
        self.mark(Role::UpdatedAt);
        if let Some(why) = self.why_unwritable() {
            return ActionSql { refuse: Some(why), ..ActionSql::default() };
        }
        let set = self.items();
        let names: Vec<String> = self.columns().map(|column| clean(&column.name)).collect();
        let mut effect = effect.to_owned();
        if self.table.shape.schema != "pgwake" {
            effect += &format!(" This changes {}.", names.join(", "));
        }
        ActionSql { set: Some(set.join(", ")), effect: Some(effect), ..ActionSql::default() }
    }
}

pub(in crate::queue) struct Retry<'a> {
    pub update: Update<'a>,
    effect: String,
}

/// A give-up without its note.
pub(in crate::queue) struct Stop<'a> {
    pub update: Update<'a>,
    pub state: JobState,
    /// Otherwise only a marker shows it.
    pub is_by_word: bool,
}

/// A new value for `most`. The upper bound keeps an overflow from failing an action on many jobs.
fn with_one_attempt_left(made: &Column, most: &Column) -> String {
    let made = made.sql();
    let limit = most.sql();
    format!(
        "case when {made} >= nullif({limit}, 0) and {made} < {MAX_ATTEMPTS} then {made} + 1 else {limit} end"
    )
}

/// Refuses for something that the profile doesn't say.
fn refuse(why: &str) -> ActionSql {
    let why = format!("{why}; add that to the profile, or change the job in the application");
    ActionSql { refuse: Some(why), ..ActionSql::default() }
}

impl<'a> LayoutSql<'a> {
    /// `library` must have its states.
    pub(in crate::queue) fn add_actions(self, library: &mut Library) {
        let can_wait = !self.layout.has(Role::Status) || !self.layout.words(JobState::Ready).is_empty();
        let offer =
            |state: JobState, action: ActionSql| match can_wait && !library.sources(state).is_empty() {
                true => action,
                false => refuse(&format!("the profile has no {} jobs", state.word())),
            };
        let release = offer(JobState::Running, self.release());
        let retry = offer(JobState::Failed, self.retry());
        let retry_cancelled = offer(JobState::Cancelled, self.retry());
        let run_now = match self.fixed_run_at() {
            Some(column) if self.layout.words(JobState::Scheduled).is_empty() => refuse(&why_fixed(column)),
            _ => offer(JobState::Scheduled, self.run_now()),
        };
        library.release = release;
        library.postpone = Some(self.postpone(library.job.key.as_deref()));
        if let Some(same) = self.shares_word_with_failed() {
            let why = format!(
                "the profile has the same state for failed and {} jobs, so pgwake can't distinguish them",
                same.word()
            );
            (library.retry, library.give_up, library.run_now) = (refuse(&why), refuse(&why), refuse(&why));
            return;
        }
        if !retry.is_offered() && retry_cancelled.is_offered() {
            library.retry_cancelled = Some(retry_cancelled);
        }
        (library.retry, library.give_up, library.run_now) = (retry, self.give_up(), run_now);
        library.retry_at_limit = library.attempt_limit.and_then(|limit| self.retry_at_limit(limit));
        // Giving up clears the lease.
        library.give_up_running = Some(library.give_up.clone());
        library.job.given_up = self.is_given_up();
        library.job.waits_since = self.retried_at();
    }

    pub(in crate::queue) fn releasing(self) -> Update<'a> {
        let mut update = Update::at(self, Transition::Release);
        // In an outbox, the message that has waited longest is sent first.
        let is_outbox = self.layout.attempts_count == Some(AttemptsCount::Failures);
        let is_own = self.shape.schema == "pgwake";
        // This goes first, because the due time may also be the end of the lease.
        if !is_outbox && !is_own {
            update.make_due_in_place();
        }
        update.clear(&LEASE);
        update.write_word(JobState::Ready);
        if !is_outbox && is_own {
            update.make_due();
        }
        if let (Some(expiries), Some(until)) = (self.number(Role::Expiries), self.column(Role::LockedUntil))
            && let Some(now) = self.now_in(until)
        {
            update.set(
                expiries,
                format!("{} + coalesce({} <= {now}, false)::int", expiries.sql(), until.sql()),
            );
        }
        // The application may claim only jobs with an attempt left.
        match (self.number(Role::Attempts), self.number(Role::MaxAttempts), self.layout.stated_limit()) {
            (Some(made), None, Some(limit)) => {
                let count = made.sql();
                update.set(made, format!("case when {count} >= {limit} then {limit} - 1 else {count} end"));
            }
            (Some(made), Some(most), _)
                if self.layout.strict && self.layout.has_all_words(JobState::Failed) =>
            {
                update.set(most, with_one_attempt_left(made, most));
            }
            _ => {}
        }
        update
    }

    fn release(self) -> ActionSql {
        let effect = format!("It becomes ready again, and any worker can take it.{}", self.goes_ahead());
        let mut action = self.releasing().into_action(&effect, "no column marks running jobs");
        if let Some(when) = self.is_cancelled() {
            let says = "cancelled, because it has the mark for that".to_owned();
            action.outcomes.push(OutcomeRule { when, says, only_if: None });
        }
        if let (Some(made), Some(most)) = (self.number(Role::Attempts), self.number(Role::MaxAttempts))
            && !self.layout.has_all_words(JobState::Failed)
        {
            let when = format!("{} >= nullif({}, 0)", made.sql(), most.sql());
            let says = "failed, because no attempts were left".to_owned();
            action.outcomes.push(OutcomeRule { when, says, only_if: None });
        }
        action
    }

    /// The error says why a retry is refused.
    pub(in crate::queue) fn retrying(self) -> Result<Retry<'a>, &'static str> {
        let mut update = Update::at(self, Transition::Retry);
        update.clear(&LEASE);
        update.write_word(JobState::Ready);
        update.make_due();
        let mut effect = "It becomes ready and due now.".to_owned();
        let conditions = &self.layout.conditions;
        let failed_if = conditions.failed.as_deref().unwrap_or_default();
        let is_in =
            |condition, role| self.layout.column(role).is_some_and(|name| mentions(condition, name));
        let is_undone =
            [Role::Status, Role::RunAt, Role::LastError].iter().any(|role| is_in(failed_if, *role));
        let is_by_own_limit = is_in(failed_if, Role::Attempts) && is_in(failed_if, Role::MaxAttempts);
        let is_undone = is_undone
            || is_by_own_limit
            || self
                .layout
                .writes_of(Transition::Retry)
                .any(|(name, how)| *how != Written::Keep && mentions(failed_if, name));
        match (self.number(Role::Attempts), self.number(Role::MaxAttempts)) {
            (Some(made), _) if is_by_own_limit && update.value_of(made) == "0" => {}
            (Some(made), _) if is_in(failed_if, Role::Attempts) && !is_by_own_limit => {
                update.set(made, "0")
            }
            _ if !failed_if.is_empty() && !is_undone => {
                return Err("pgwake doesn't know how to undo conditions.failed");
            }
            (Some(made), None) if self.layout.stated_limit().is_some() => update.set(made, "0"),
            // The count isn't reset. If holder and attempt number are the fencing token, a number that's used again
            // would let a late worker finish the new run.
            (Some(made), Some(most)) => {
                update.set(most, with_one_attempt_left(made, most));
                effect += " If its attempts are used up, one more is allowed.";
            }
            _ => {}
        }
        if self.number(Role::Attempts).is_some_and(|made| update.value_of(made) == "0") {
            effect += " Its attempts start from 0.";
        }
        update.clear(&ENDS);
        if let Some(expiries) = self.number(Role::Expiries) {
            update.set(expiries, "0");
        }
        let ended_badly = conditions.ended_badly.as_deref().unwrap_or_default();
        if is_in(failed_if, Role::LastError) || is_in(ended_badly, Role::LastError) {
            update.clear(&[Role::LastError]);
        }
        // If the note stayed, a later failure that writes no error would pass for given up.
        if let (Some(error), Some(note)) = (self.column(Role::LastError), self.note()) {
            update.set(
                error,
                format!("case when {} then {} else {} end", note.is_there, note.removed, error.sql()),
            );
        }
        Ok(Retry { update, effect })
    }

    fn retry(self) -> ActionSql {
        let Retry { update, mut effect } = match self.retrying() {
            Ok(retry) => retry,
            Err(why) => return refuse(why),
        };
        effect += &self.goes_ahead();
        let mut action = update.into_action(&effect, "no column marks failed jobs");
        let mut warnings = Vec::new();
        if self.give_up().is_offered() && !self.shows_stops() {
            warnings.push(
                "The table doesn't show which failed jobs somebody gave up, so none is left out for that.",
            );
        }
        if self.waits_since_creation() && self.retried_at().is_none() {
            warnings.push("The table won't show when a job was retried. It counts as waiting since it was added, so an old one may raise an alert.");
        }
        action.warning = (!warnings.is_empty()).then(|| warnings.join(" "));
        action
    }

    fn retry_at_limit(self, limit: u32) -> Option<ActionSql> {
        let made = self.number(Role::Attempts)?;
        let mut update = Update::at(self, Transition::Retry);
        update.set(made, (limit - 1).to_string());
        update.make_due();
        let mut effect = "It gets one more attempt, and is due now.".to_owned();
        if update.value_of(made) == "0" && limit > 1 {
            effect = "It becomes due now. Its attempts start from 0.".to_owned();
        } else if update.value_of(made) == made.sql() {
            return Some(refuse(&format!("a retry may not write {}", clean(&made.name))));
        }
        let mut action = update.into_action(&effect, "no column can be written");
        // Some applications claim a job by counting its attempt and moving its due time ahead.
        for column in self.due_columns() {
            let Some(now) = self.now_in(column) else { continue };
            action.skip.push(SkipRule {
                when: format!("{} > {now}", column.sql()),
                why: "its due time is ahead, so its last attempt may still be running".to_owned(),
                job: None,
                only_if: None,
            });
        }
        Some(action)
    }

    fn waits_since_creation(self) -> bool {
        self.due_columns().next().is_none() && self.due().is_ok()
    }

    /// In a table without a due time: when a person retried a waiting job. It's null for other jobs.
    ///
    /// The time of the last update alone won't do. A job that fails again and again would never seem to have waited.
    fn retried_at(self) -> Option<String> {
        let update = self.retrying().ok().filter(|_| self.waits_since_creation())?.update;
        let (updated, made) = (self.time(Role::UpdatedAt)?, self.number(Role::Attempts)?);
        let mut signs = vec![format!("{updated} > {}", self.due().ok()?)];
        if update.value_of(made) == "0" {
            signs.push(format!("{} = 0", made.sql()));
            let kept_error =
                self.column(Role::LastError).filter(|error| update.value_of(error).contains(&error.sql()));
            signs.extend(kept_error.map(|error| format!("{} is not null", error.sql())));
        } else {
            let most = self.number(Role::MaxAttempts)?;
            let usual: u32 = most.default.as_ref()?.parse().ok()?;
            signs.push(format!("{most} > {usual} and {most} = {} + 1", made.sql(), most = most.sql()));
        }
        Some(format!("case when {} then {updated} end", signs.join(" and ")))
    }

    /// `None` if nothing can mark a job as failed or cancelled.
    pub(in crate::queue) fn stopping(self) -> Option<Stop<'a>> {
        let mut update = Update::at(self, Transition::GiveUp);
        update.clear(&LEASE);
        // A word goes before a marker: a worker may look at nothing but the state column.
        let by_word =
            [JobState::Cancelled, JobState::Failed].into_iter().find(|state| update.write_word(*state));
        let is_marked_cancelled = update.mark(Role::CancelledAt);
        let state =
            by_word.unwrap_or(if is_marked_cancelled { JobState::Cancelled } else { JobState::Failed });
        if state == JobState::Failed && !update.mark(Role::FailedAt) && by_word.is_none() {
            return None;
        }
        // Without a word, this column would mark the job as done.
        if by_word.is_some() {
            update.mark(Role::FinishedAt);
        }
        // The application may try a failed job again until it has reached the limit.
        if let (Some(made), Some(limit)) = (self.number(Role::Attempts), self.layout.stated_limit())
            && state == JobState::Failed
        {
            update.set(made, format!("greatest({}, {limit})", made.sql()));
        }
        Some(Stop { update, state, is_by_word: by_word.is_some() })
    }

    fn give_up(self) -> ActionSql {
        let Some(Stop { mut update, state, is_by_word }) = self.stopping() else {
            return refuse("the profile has no word or column for failed or cancelled jobs");
        };
        let mut effect = format!("It is marked {} and won't run again.", state.word());
        if let (Some(error), Some(noted)) =
            (self.column(Role::LastError), self.note().and_then(|note| note.added))
        {
            update.set(error, noted);
            effect += " Your name and reason are added to its error.";
        } else if !self.shows_stops() {
            effect += " The table has no column for errors that can hold a note, so only the audit records why, \
                       and a retry of all failed jobs includes it.";
        }
        let mut action = update.into_action(&effect, "no column can be written");
        if !self.shows_stops() {
            let says = "marked failed like any other, which a retry of all failed jobs includes, and which may raise the \
                        alert that jobs fail"
                .to_owned();
            action.outcomes.push(OutcomeRule { when: "true".to_owned(), says, only_if: None });
        }
        if let Some(when) = self.ignores_markers().filter(|_| !is_by_word) {
            let why = "the profile has no word for failed or cancelled jobs".to_owned();
            action.skip.push(SkipRule { when, why, job: None, only_if: None });
        }
        action
    }

    fn run_now(self) -> ActionSql {
        let mut update = Update::of(self);
        if !self.layout.words(JobState::Scheduled).is_empty() {
            update.write_word(JobState::Ready);
        }
        update.make_due();
        let effect = "It becomes due now. A worker runs it when its turn comes.";
        update.into_action(effect, "the profile has no column for the due time")
    }

    /// `key` is the job's unique key, if it has one.
    fn postpone(self, key: Option<&str>) -> ActionSql {
        if let Some(column) = self.fixed_run_at() {
            return ActionSql { refuse: Some(why_fixed(column)), ..ActionSql::default() };
        }
        let mut update = Update::of(self);
        let mut is_set = Vec::new();
        let mut is_always_set = false;
        for column in self.due_columns() {
            let Some(due) = self.time_to_write(column, "g.pgwake_new_due") else {
                return refuse(&format!(
                    "the profile doesn't say what kind of time {} has",
                    clean(&column.name)
                ));
            };
            update.set(column, due);
            is_set.push(format!("{} is not null", column.sql()));
            is_always_set |= column.not_null || column.default.is_some();
        }
        if is_set.is_empty() {
            return refuse("the profile has no column for the due time");
        }
        // Where another word means scheduled, the claim may not look at the time.
        update.write_word(JobState::Scheduled);
        let mut action =
            update.into_action("It stays in the queue, and uses no attempt.", "no column can be written");
        // pgwake's own claims always look at it.
        if self.shape.schema != "pgwake" {
            let why =
                "it has no due time, so the application's claim may not look at that column".to_owned();
            action.skip.push(SkipRule {
                when: format!("not ({})", is_set.join(" or ")),
                why,
                job: None,
                only_if: None,
            });
        }
        if let Some(key) = key {
            let says = "unique, so it may swallow new requests with its key until it runs".to_owned();
            action.outcomes.push(OutcomeRule { when: format!("({key}) is not null"), says, only_if: None });
        }
        let is_outbox = self.layout.attempts_count == Some(AttemptsCount::Failures)
            || self.shape.table.to_lowercase().contains("outbox");
        if is_outbox {
            action.warning = Some("This is an outbox: later messages will overtake these.".to_owned());
        }
        action.is_not_advised = is_outbox || !is_always_set;
        action
    }

    /// Whether a job in the failed state was stopped on purpose. `None` if its row doesn't show that.
    fn is_given_up(self) -> Option<String> {
        let mut signs = Vec::new();
        if let Some(status) = self.column(Role::Status) {
            for word in self.layout.words(JobState::Failed).iter().filter(|word| means_cancelled(word)) {
                signs.push(format!("{} = {}", status.sql(), quote_literal(word)));
            }
        }
        signs.extend(self.is_cancelled());
        signs.extend(self.note().map(|note| note.is_there));
        (!signs.is_empty()).then(|| signs.join(" or "))
    }

    /// Whether a job that pgwake gives up can be told from one that failed by itself.
    fn shows_stops(self) -> bool {
        !self.layout.words(JobState::Cancelled).is_empty()
            || self.layout.words(JobState::Failed).first().is_some_and(|word| means_cancelled(word))
            || Update::of(self).mark(Role::CancelledAt)
            || self.note().is_some_and(|note| note.added.is_some())
    }

    /// The waiting jobs that a marker doesn't stop, because markers count only with a word for ready.
    fn ignores_markers(self) -> Option<String> {
        let words = [JobState::Scheduled, JobState::Blocked].into_iter().flat_map(|s| self.layout.words(s));
        let words: Vec<String> = words.map(|word| quote_literal(word)).collect();
        let status = self.column(Role::Status).filter(|_| !words.is_empty())?;
        Some(format!("{} in ({})", status.sql(), words.join(", ")))
    }

    fn shares_word_with_failed(self) -> Option<JobState> {
        let failed = self.layout.words(JobState::Failed).first()?;
        let others = [JobState::Done, JobState::Ready, JobState::Running];
        others.into_iter().find(|state| self.layout.words(*state).contains(failed))
    }

    /// The column for the due time, if it's the one that records when a job was created.
    fn fixed_run_at(self) -> Option<&'a str> {
        self.layout.column(Role::RunAt).filter(|_| self.due_columns().next().is_none())
    }

    fn goes_ahead(self) -> String {
        let Some(column) = self.fixed_run_at() else { return String::new() };
        format!(" The column {} isn't changed, so the job goes ahead of newer ones.", clean(column))
    }

    fn note(self) -> Option<GiveUpNote> {
        GiveUpNote::of(self.column(Role::LastError)?, self.layout.error_form)
    }

    pub(in crate::queue) fn number(self, role: Role) -> Option<&'a Column> {
        self.column(role).filter(|column| column.kind.is_number())
    }
}

/// Whether a piece of SQL has this column's name, and not only as a part of another.
fn mentions(sql: &str, column: &str) -> bool {
    sql.contains(&quote_ident(column))
        || sql.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == column)
}

fn means_cancelled(word: &str) -> bool {
    ["cancelled", "canceled"].iter().any(|known| word.eq_ignore_ascii_case(known))
}
