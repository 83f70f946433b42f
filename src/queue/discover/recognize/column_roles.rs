//! What a person can say that a column holds, and what that changes.

use super::clocks::is_in_future;
use super::draft::Draft;
use super::topic::Why;
use super::waiting::doubtful_due_times;
use super::{life, names};
use crate::model::JobState;
use crate::queue::profile::{Column, Kind, Role};

pub(super) const UNUSED: &str = "nothing that pgwake needs";

/// The roles that a person can choose, the most usual first.
const MEANINGS: [(Role, &str); 19] = [
    (Role::Status, "a job's state"),
    (Role::Attempts, "the attempts so far"),
    (Role::MaxAttempts, "the limit of attempts"),
    (Role::DoneAt, "that a job is done"),
    (Role::LockedAt, "that a job is running"),
    (Role::FailedAt, "that a job has failed for good"),
    (Role::RunAt, "when a job is due"),
    (Role::CreatedAt, "when a job was added"),
    (Role::LockedUntil, "when the lease ends"),
    (Role::StartedAt, "when the last attempt began"),
    (Role::FinishedAt, "when a job ended, in any way"),
    (Role::UpdatedAt, "when the row last changed"),
    (Role::HeartbeatAt, "the worker's last sign of life"),
    (Role::CancelledAt, "that a job was cancelled"),
    (Role::DeletedAt, "that the row counts as deleted"),
    (Role::JobType, "a job's type"),
    (Role::Payload, "the payload"),
    (Role::LockedBy, "the worker that holds a job"),
    (Role::LastError, "the last error"),
];

pub(super) fn meaning_of(role: Role) -> &'static str {
    MEANINGS.iter().find(|(known, _)| *known == role).map_or(role.key(), |(_, meaning)| meaning)
}

/// The roles that its type allows.
pub(super) fn possible_roles(column: &Column) -> Vec<Role> {
    let kind = column.kind;
    let is_time = names::may_hold_times(column) || kind == Kind::Number || column.type_name == "bigint";
    let is_flag = kind == Kind::Bool || column.is_number_flag();
    let is_possible = |role: &Role| match role {
        Role::Status => matches!(kind, Kind::Text | Kind::Enum | Kind::Integer),
        Role::Attempts | Role::MaxAttempts => kind == Kind::Integer,
        Role::JobType => matches!(kind, Kind::Text | Kind::Enum | Kind::Integer),
        Role::Payload | Role::LastError => matches!(kind, Kind::Text | Kind::Data | Kind::Other),
        Role::LockedBy => matches!(kind, Kind::Text | Kind::Uuid | Kind::Integer),
        Role::RunAt => is_time || kind == Kind::Date,
        _ if role.is_marker() => (is_time || is_flag) && column.no_mark().is_some(),
        _ => is_time,
    };
    MEANINGS.into_iter().map(|(role, _)| role).filter(is_possible).collect()
}

pub(super) struct OpenColumn<'a> {
    pub name: &'a String,
    pub doubt: &'static str,
}

impl Draft {
    /// The time of creation may stand in for the due time, but that's not what it holds.
    pub(super) fn role_of(&self, name: &str) -> Option<Role> {
        let mut roles = self.layout().roles().filter(|(_, own)| *own == name).map(|(role, _)| role);
        if self.layout().is(name, &[Role::CreatedAt]) {
            return Some(Role::CreatedAt);
        }
        roles.find(|role| !matches!(role, Role::Id | Role::RunAtUnset))
    }

    pub(super) fn correctable_columns(&self) -> impl Iterator<Item = &Column> {
        self.shape.columns.iter().filter(|column| self.shape.key != [column.name.as_str()])
    }

    /// A column with two possible meanings, of which one would run jobs twice or too early.
    pub(super) fn open_column(&self) -> Option<OpenColumn<'_>> {
        let layout = self.layout();
        let is_open =
            |column: &&Column| layout.is_guessed && !self.reading.why_column.contains_key(&column.name);
        if let Some(mark) = life::lone_mark_of_taking(&self.shape, layout).filter(is_open)
            && !self.shape.has_deletes
        {
            return Some(OpenColumn { name: &mark.name, doubt: "it may mean running or done" });
        }
        for time in doubtful_due_times(&self.shape, layout).into_iter().filter(is_open) {
            let is_ahead = self.groups.iter().any(|group| is_in_future(&self.time, group, time));
            if is_ahead || self.role_of(&time.name) == Some(Role::RunAt) {
                return Some(OpenColumn { name: &time.name, doubt: "it may be a due time or an expiry" });
            }
        }
        None
    }

    pub(super) fn set_role(&mut self, name: &str, role: Option<Role>) {
        self.asked_column = None;
        self.reading.why_column.insert(name.to_owned(), Why::Answered);
        if role == self.role_of(name) {
            return self.amend(|_| {});
        }
        let is_about = |wanted| role == Some(wanted) || self.role_of(name) == Some(wanted);
        let (changes_state, changes_attempts) = (is_about(Role::Status), is_about(Role::Attempts));
        let stored = self.shape.column(name).map(Column::stored_sql).unwrap_or_default();
        if changes_state {
            self.reading.words.clear();
            self.reading.why_word.clear();
        }
        self.amend(|layout| {
            for (known, names) in &mut layout.columns {
                if *known != Role::Id {
                    names.0.retain(|other| other != name && Some(*known) != role);
                }
            }
            layout.columns.retain(|_, names| !names.0.is_empty());
            if let Some(role) = role {
                layout.add(role, name);
            }
            if let Some(created) = layout.column(Role::CreatedAt).map(str::to_owned)
                && !layout.has(Role::RunAt)
            {
                layout.columns.remove(&Role::RunAtUnset);
                layout.add(Role::RunAt, &created);
            }
            // What the guess made of its old meaning goes with it.
            let rules = &mut layout.conditions;
            for rule in [&mut rules.done, &mut rules.failed, &mut rules.unclear, &mut rules.ended_badly] {
                rule.take_if(|sql| changes_state || sql.contains(&stored));
            }
            if changes_state {
                layout.states.clear();
                layout.usual_words.clear();
                layout.has_unclear.clear();
                layout.assumed.words.0.clear();
            }
            if changes_attempts {
                layout.attempts_from = None;
                layout.attempt_limit = None;
            }
            if matches!(role, Some(Role::DoneAt | Role::FinishedAt | Role::Status)) {
                layout.every_row_waits = false;
                layout.finish = None;
            }
            if changes_state || role.is_some_and(Role::is_marker) {
                layout.hold = None;
                layout
                    .unknown
                    .retain(|state, _| *state == JobState::Failed && role != Some(Role::FailedAt));
            }
        });
    }
}
