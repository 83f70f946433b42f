//! Says how much a guess knows about which rows wait.

use super::names;
use crate::model::JobState;
use crate::queue::profile::{Column, Kind, Layout, Role, Shape};
use crate::text::{clean, sql_name};

pub(in crate::queue) enum Waiting {
    Known,
    /// No column could say more. The text names the assumption.
    Assumed(String),
    /// Only this time could say more, and no row had it.
    UnlessSet(String),
    /// A column without a role could say. The text names it.
    Open(String),
}

impl Waiting {
    pub(in crate::queue) fn of(shape: &Shape, layout: &Layout) -> Self {
        if !layout.is_guessed {
            return Self::Known;
        }
        if let Some(word) = layout.assumed_word(JobState::Ready) {
            return Self::Assumed(format!("assuming that '{}' means ready", clean(word)));
        }
        if layout.reviewed_words.is_none()
            && let Some(due) = layout.column(Role::RunAt)
            && doubtful_due_times(shape, layout).iter().any(|column| column.name == due)
        {
            return Self::Assumed(format!(
                "assuming that {} says when a job is due",
                clean(&sql_name(due))
            ));
        }
        if has_marker(layout) || layout.every_row_waits && layout.reviewed_words.is_some() {
            return Self::Known;
        }
        match possible_markers(shape, layout).next() {
            Some(column)
                if !layout.every_row_waits && layout.empty_marker.as_ref() == Some(&column.name) =>
            {
                Self::UnlessSet(column.name.clone())
            }
            Some(column) if !layout.every_row_waits => Self::Open(format!(
                "the column {} may say which rows wait; answer with e in the dashboard",
                clean(&sql_name(&column.name))
            )),
            _ => Self::Assumed("assuming that every row waits".to_owned()),
        }
    }
}

/// Whether a column says which rows wait.
pub(super) fn has_marker(layout: &Layout) -> bool {
    has_state_column(layout) || has_due_column(layout)
}

fn has_state_column(layout: &Layout) -> bool {
    let markers =
        [Role::Status, Role::DoneAt, Role::FinishedAt, Role::LockedAt, Role::LockedUntil, Role::LockedBy];
    markers.iter().any(|role| layout.has(*role))
}

/// In a table where no name says which rows wait: the times that may be either a due time or an expiry.
pub(super) fn doubtful_due_times<'a>(shape: &'a Shape, layout: &Layout) -> Vec<&'a Column> {
    if has_state_column(layout) {
        return Vec::new();
    }
    let by_names = names::assign(shape, true);
    if by_names.has(Role::RunAt) {
        return Vec::new();
    }
    let is_unused = |name: &str| !by_names.uses(name) || by_names.is(name, &[Role::CreatedAt]);
    let is_doubtful = |column: &&Column| {
        names::is_expiry(&column.name) && names::may_hide_row(column) && is_unused(&column.name)
    };
    shape.columns.iter().filter(is_doubtful).collect()
}

pub(super) fn has_due_column(layout: &Layout) -> bool {
    layout.column(Role::RunAt) != layout.column(Role::CreatedAt)
}

/// The columns without a role that could mark finished rows.
pub(super) fn possible_markers<'a>(
    shape: &'a Shape,
    layout: &'a Layout,
) -> impl Iterator<Item = &'a Column> {
    shape.columns.iter().filter(move |column| {
        let is_unused = layout.roles().all(|(_, name)| name != column.name);
        let is_event =
            names::may_hold_times(column) && names::starts_unset(column) && !names::is_expiry(&column.name);
        let is_flag = column.kind == Kind::Bool || column.is_number_flag() || column.is_word_flag();
        is_unused && !names::is_aside(&column.name) && (is_flag || is_event)
    })
}
