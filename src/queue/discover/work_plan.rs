//! Settles how pgwake's worker serves an application's table. Nothing here changes how its jobs are counted.

use super::recognize::{Habits, ServerTime, clocks_of};
use crate::model::JobState;
use crate::postgres::{Error, Purpose, Session};
use crate::queue::profile::{
    AttemptsCount, Clock, Clocks, Layout, LayoutSql, Role, STATES, Shape, WorkSql, squash, usual_state,
};

/// Columns that are filled in even if the profile doesn't name them, because their names leave no doubt.
const OBVIOUS: [(Role, &[&str]); 2] = [
    (Role::UpdatedAt, &["updatedat"]),
    (Role::HeartbeatAt, &["heartbeatat", "heartbeat", "lastheartbeat", "lastheartbeatat"]),
];

#[derive(Clone, Debug, Default)]
pub(in crate::queue) enum WorkPlan {
    /// The profile is plain and has a lease, or it's in SQL, or it's a guess.
    #[default]
    ByProfile,
    ByLayout(Box<WorkSql>),
    /// Says what's missing.
    Refused(String),
}

impl WorkPlan {
    pub(super) async fn of(
        session: &Session,
        shape: &Shape,
        layout: &Layout,
        time: &ServerTime,
    ) -> Result<Self, Error> {
        let mut layout = layout.clone();
        let mut habits = Habits::default();
        // A dashboard only needs to know whether a worker can start.
        if session.purpose() == Purpose::Work {
            habits = Habits::read(session, shape, &layout).await?;
        }
        for state in layout.usual_words.clone() {
            if let Some(word) = word_to_write(&layout, shape, state, &habits.words) {
                layout.set_word(&word, Some(state));
            }
        }
        add_obvious_columns(&mut layout, shape);
        let count = squash(layout.column(Role::Attempts).unwrap_or_default());
        if ["retr", "fail", "error"].iter().any(|part| count.contains(part)) {
            layout.attempts_count.get_or_insert(AttemptsCount::Failures);
        }
        let clocks = clocks_to_write(&layout, shape, time);
        let table = LayoutSql { layout: &layout, shape, clocks: &clocks };
        Ok(match table.work(&habits.kept) {
            Ok(sql) => Self::ByLayout(Box::new(sql)),
            Err(why) => Self::Refused(why),
        })
    }

    pub(in crate::queue) fn refusal(&self) -> Option<&str> {
        match self {
            Self::Refused(why) => Some(why),
            _ => None,
        }
    }

    pub(in crate::queue) fn sql(&self) -> Option<&WorkSql> {
        match self {
            Self::ByLayout(sql) => Some(sql),
            _ => None,
        }
    }
}

/// For a state without a word of its own: a usual word that the table has, or else the most usual one.
fn word_to_write(layout: &Layout, shape: &Shape, state: JobState, seen: &[String]) -> Option<String> {
    let status = shape.column(layout.column(Role::Status)?)?;
    // Such as `failed` among the words for ready. The application then knows no other word for it.
    let is_elsewhere =
        STATES.iter().flat_map(|s| layout.words(*s)).any(|word| usual_state(word) == Some(state));
    if !layout.words(state).is_empty() || !status.takes_any_word() || is_elsewhere {
        return None;
    }
    let mut usual = layout.unlisted_words(state);
    usual.retain(|word| status.max_length().is_none_or(|most| word.len() <= most as usize));
    usual.iter().find(|word| seen.contains(word)).or(usual.first()).cloned()
}

fn add_obvious_columns(layout: &mut Layout, shape: &Shape) {
    for (role, names) in OBVIOUS {
        for column in shape.columns.iter().filter(|column| column.kind.is_time()) {
            let is_free = !layout.has(role) && layout.roles().all(|(_, name)| name != column.name);
            if is_free && names.contains(&squash(&column.name).as_str()) {
                layout.add(role, &column.name);
            }
        }
    }
}

/// A column whose zone or unit isn't stated is written like another of its type, unless it decides which jobs run.
fn clocks_to_write(layout: &Layout, shape: &Shape, time: &ServerTime) -> Clocks {
    let known = clocks_of(layout, shape, time);
    let mut clocks = known.clone();
    let type_of = |name: &str| shape.column(name).map(|column| &column.base_type);
    for (role, name) in layout.roles() {
        if matches!(role, Role::RunAt | Role::LockedUntil) || known.get(name) != Some(&Clock::Unknown) {
            continue;
        }
        let like = known
            .iter()
            .find(|(other, clock)| **clock != Clock::Unknown && type_of(other) == type_of(name));
        if let Some((_, clock)) = like {
            clocks.insert(name.to_owned(), clock.clone());
        }
    }
    clocks
}
