//! Release, retry, give up and run now, for a table that a [`Layout`](super::Layout) describes.

use super::layout::Role;
use super::layout_sql::LayoutSql;
use super::library::Library;
use super::{ActionSql, OutcomeRule};
use crate::model::JobState;
use crate::queue::shape::Kind;
use crate::text::{clean, quote_ident, quote_literal};

const LOCK: [Role; 4] = [Role::LockedBy, Role::LockedAt, Role::LockedUntil, Role::LeaseToken];

/// The values that an update gives to columns.
#[derive(Default)]
struct Update(Vec<(String, String)>);

impl Update {
    /// A column that has two roles is set once.
    fn set(&mut self, column: &str, value: impl Into<String>) {
        if self.0.iter().all(|(known, _)| known != column) {
            self.0.push((column.to_owned(), value.into()));
        }
    }

    /// The action, whose effect names every column that it changes.
    fn into_action(self, outcome: &str, refusal: &str) -> ActionSql {
        if self.0.is_empty() {
            return refuse(refusal);
        }
        let set = self.0.iter().map(|(column, value)| format!("{} = {value}", quote_ident(column)));
        let names: Vec<String> = self.0.iter().map(|(column, _)| clean(column)).collect();
        ActionSql {
            set: Some(set.collect::<Vec<_>>().join(", ")),
            effect: Some(format!("{outcome} This changes {}.", names.join(", "))),
            ..ActionSql::default()
        }
    }
}

fn refuse(why: &str) -> ActionSql {
    ActionSql { refuse: Some(why.to_owned()), ..ActionSql::default() }
}

impl LayoutSql<'_> {
    pub(in crate::queue) fn add_actions(self, library: &mut Library) {
        let has = |state| !library.sources(state).is_empty();
        let no_such = |state: JobState| refuse(&format!("the profile has no {} jobs", state.word()));
        let can_wait = !self.layout.has(Role::Status) || !self.layout.words(JobState::Ready).is_empty();
        let release =
            if has(JobState::Running) && can_wait { self.release() } else { no_such(JobState::Running) };
        let retry =
            if has(JobState::Failed) && can_wait { self.retry() } else { no_such(JobState::Failed) };
        let run_now = if has(JobState::Scheduled) { self.run_now() } else { no_such(JobState::Scheduled) };
        (library.release, library.retry, library.run_now) = (release, retry, run_now);
        library.give_up = self.give_up();
    }

    fn release(self) -> ActionSql {
        let mut update = self.to_state(JobState::Ready);
        self.clear(&mut update, &LOCK);
        let mut action = update.into_action("It waits again.", "no column marks running jobs");
        let used_up = self.column(Role::Attempts).zip(self.column(Role::MaxAttempts));
        if let Some((made, most)) = used_up.filter(|_| self.layout.words(JobState::Failed).is_empty()) {
            let when = format!("{} >= nullif({}, 0)", made.sql(), most.sql());
            let says = "failed, because no attempts were left".to_owned();
            action.outcomes.push(OutcomeRule { when, says, only_if: None });
        }
        action
    }

    fn retry(self) -> ActionSql {
        let mut update = self.to_state(JobState::Ready);
        self.clear(&mut update, &LOCK);
        self.clear(&mut update, &[Role::FailedAt, Role::CancelledAt, Role::FinishedAt, Role::DoneAt]);
        self.make_due(&mut update);
        let mut outcome = "It becomes ready and due now.".to_owned();
        let conditions = &self.layout.conditions;
        let failed_if = conditions.failed.as_deref().unwrap_or_default();
        let is_in =
            |condition: &str, role| self.layout.column(role).is_some_and(|name| condition.contains(name));
        if is_in(conditions.ended_badly.as_deref().unwrap_or_default(), Role::LastError) {
            self.clear(&mut update, &[Role::LastError]);
        }
        let is_undone =
            failed_if.is_empty() || is_in(failed_if, Role::Status) || is_in(failed_if, Role::RunAt);
        match (self.column(Role::Attempts), self.column(Role::MaxAttempts)) {
            (Some(made), None) if is_in(failed_if, Role::Attempts) => {
                update.set(&made.name, "0");
                outcome += " Its attempts start from 0.";
            }
            _ if is_in(failed_if, Role::LastError) => self.clear(&mut update, &[Role::LastError]),
            _ if !is_undone => return refuse("pgwake doesn't know how to undo conditions.failed"),
            (Some(made), Some(most)) => {
                let (made, name, most) = (made.sql(), &most.name, most.sql());
                update.set(
                    name,
                    format!("case when {made} >= nullif({most}, 0) then {made} + 1 else {most} end"),
                );
                outcome += " If its attempts are used up, one more is allowed.";
            }
            _ => {}
        }
        update.into_action(&outcome, "no column marks failed jobs")
    }

    fn give_up(self) -> ActionSql {
        let ways = [(JobState::Cancelled, Role::CancelledAt), (JobState::Failed, Role::FailedAt)];
        for (state, role) in ways {
            let mut update = self.to_state(state);
            self.mark(&mut update, role);
            if !update.0.is_empty() {
                return update.into_action(&format!("It is marked {} and won't run.", state.word()), "");
            }
        }
        refuse("the profile has no word or column for failed or cancelled jobs")
    }

    fn run_now(self) -> ActionSql {
        let has_own_word = !self.layout.words(JobState::Scheduled).is_empty();
        let mut update = if has_own_word { self.to_state(JobState::Ready) } else { Update::default() };
        self.make_due(&mut update);
        update.into_action("It becomes due now.", "the profile has no column for the due time")
    }

    fn to_state(self, state: JobState) -> Update {
        let mut update = Update::default();
        if let Some((status, word)) = self.column(Role::Status).zip(self.layout.words(state).first()) {
            update.set(&status.name, quote_literal(word));
        }
        update
    }

    fn clear(self, update: &mut Update, roles: &[Role]) {
        for column in roles.iter().filter_map(|role| self.column(*role)) {
            column.no_mark().into_iter().for_each(|value| update.set(&column.name, value));
        }
    }

    fn mark(self, update: &mut Update, role: Role) {
        let Some(column) = self.column(role) else { return };
        let value = if column.kind == Kind::Bool { Some("true".to_owned()) } else { self.now_in(column) };
        value.into_iter().for_each(|value| update.set(&column.name, value));
    }

    fn make_due(self, update: &mut Update) {
        for column in self.due_columns() {
            self.now_in(column).into_iter().for_each(|now| update.set(&column.name, now));
        }
    }
}
