//! A way in which pgwake's rows would differ from the application's, and the change of the profile that ends it.

use crate::model::{Fencing, JobState, LikelyHarm};
use crate::queue::discover::recognize::choose_fencing;
use crate::queue::profile::{
    AttemptLimit, AttemptsCount, Layout, Role, Shape, Transition, Written, toml_text,
};
use crate::text::clean;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::queue) enum Harm {
    /// The application would take pgwake's lease for over, and run the job again.
    LeaseIsOver,
    /// The same, because of a time zone.
    WrongZone,
    /// The application may take a job that was given up.
    StillWaits,
    /// The server would reject the write.
    Rejected,
    /// A job may never run, or run although it shouldn't.
    Likely,
    /// A column lacks a record that the application keeps.
    Slight,
}

#[derive(Clone, Debug)]
pub(in crate::queue) struct Difference {
    pub at: Transition,
    pub harm: Harm,
    /// What pgwake does, as in `leaves x set`.
    pub(super) ours: String,
    /// What the table shows, as in `waiting jobs don't have it`.
    pub(super) theirs: String,
    /// `None` if the rows don't show what to do.
    pub(super) fix: Option<Fix>,
}

impl Difference {
    pub(in crate::queue) fn has_fix(&self) -> bool {
        self.fix.is_some()
    }

    /// The columns that `intended` must list to accept it. Empty unless its harm is only likely, and it has a fix.
    pub(super) fn columns(&self, layout: &Layout) -> Vec<String> {
        match &self.fix {
            _ if self.harm != Harm::Likely => Vec::new(),
            Some(Fix::Write { column, .. } | Fix::Holder(column)) => vec![column.clone()],
            Some(Fix::CancelMarks { columns, .. }) => {
                columns.iter().filter(|name| !layout.uses(name)).cloned().collect()
            }
            Some(Fix::Count(_) | Fix::AttemptLimit(_)) => layout.all(Role::Attempts).to_vec(),
            None => Vec::new(),
        }
    }

    pub(in crate::queue) fn likely_harm(&self, layout: &Layout) -> Option<LikelyHarm> {
        let columns = self.columns(layout);
        if columns.is_empty() {
            return None;
        }
        let names: Vec<String> =
            layout.intended.0.iter().chain(&columns).map(|name| toml_text(name)).collect();
        let way_out = format!(
            "if the difference is intended, begin the profile with intended = [{}]",
            names.join(", ")
        );
        let is_cancel_mark = matches!(self.fix, Some(Fix::CancelMarks { .. }));
        Some(LikelyHarm { text: format!("{}; {}", self.describe(), clean(&way_out)), is_cancel_mark })
    }

    /// A sentence without its capital and its full stop.
    pub(in crate::queue) fn describe(&self) -> String {
        let subject = match self.at {
            Transition::Claim => "a claim",
            Transition::Done => "a success",
            Transition::Failed => "the last failure",
            Transition::Release => "a release",
            Transition::Retry => "a retry",
            Transition::GiveUp => "a give-up",
        };
        let mut text = format!("{subject} {}, but {}", self.ours, self.theirs);
        match self.harm {
            Harm::LeaseIsOver | Harm::WrongZone => text += ", so jobs would run twice",
            Harm::StillWaits => text += ", so your application may still run the job",
            Harm::Likely if self.at.leads_to() == JobState::Ready => {
                text += ", so your application may never claim the job"
            }
            _ => {}
        }
        if let Some(fix) = &self.fix {
            text += &format!("; in the profile, set {}", fix.setting());
        }
        clean(&text)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Fix {
    Write { at: Transition, column: String, how: Written },
    Holder(String),
    CancelMarks { columns: Vec<String>, ends_fencing: bool },
    Count(AttemptsCount),
    AttemptLimit(u32),
}

impl Fix {
    /// The path of its key in a profile.
    pub(super) fn key(&self) -> String {
        match self {
            Self::Write { at, column, .. } => format!("writes.{}.{}", at.key(), toml_text(column)),
            Self::Holder(_) => "columns.locked_by".to_owned(),
            Self::CancelMarks { .. } => "columns.cancelled_at".to_owned(),
            Self::Count(_) => "attempts_count".to_owned(),
            Self::AttemptLimit(_) => "attempt_limit".to_owned(),
        }
    }

    pub(super) fn setting(&self) -> String {
        match self {
            Self::Write { at, column, how } => {
                let is_bare = column.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
                let key = if is_bare { column.clone() } else { toml_text(column) };
                format!("{key} = \"{}\" under [writes.{}]", how.key(), at.key())
            }
            Self::Holder(column) => format!("locked_by = {} under [columns]", toml_text(column)),
            Self::CancelMarks { columns, ends_fencing } => {
                let names: Vec<String> = columns.iter().map(|name| toml_text(name)).collect();
                let more = if *ends_fencing { ", without fencing" } else { "" };
                format!("cancelled_at = [{}] under [columns]{more}", names.join(", "))
            }
            Self::Count(AttemptsCount::Claims) => "attempts_count = \"claims\"".to_owned(),
            Self::Count(AttemptsCount::Failures) => "attempts_count = \"failures\"".to_owned(),
            Self::AttemptLimit(limit) => format!("attempt_limit = {limit}"),
        }
    }

    pub(super) fn apply(&self, layout: &mut Layout, shape: &Shape) {
        match self {
            Self::Write { at, column, how } => {
                layout.writes.entry(*at).or_default().insert(column.clone(), *how);
            }
            Self::Holder(column) => {
                layout.columns.retain(|_, names| !names.0.contains(column));
                layout.add(Role::LockedBy, column);
            }
            Self::CancelMarks { columns, .. } => {
                layout.columns.entry(Role::CancelledAt).or_default().0.clone_from(columns);
                let count = layout.attempts_count;
                choose_fencing(layout, shape);
                layout.attempts_count = count;
            }
            Self::Count(count) => {
                layout.attempts_count = Some(*count);
                if layout.fencing == Some(Fencing::HolderAttempts) {
                    layout.fencing = Some(Fencing::None);
                }
            }
            Self::AttemptLimit(limit) => layout.attempt_limit = Some(AttemptLimit::Attempts(*limit)),
        }
    }
}

/// As in `waiting jobs`.
pub(super) fn adjective(state: JobState) -> &'static str {
    if state == JobState::Ready { "waiting" } else { state.word() }
}
