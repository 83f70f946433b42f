//! What a worker assumes where a profile is silent.

use crate::model::JobState;
use crate::queue::profile::{AttemptsCount, Layout, Role, STATES, Shape, squash, usual_state};

/// Columns that are filled in even if the profile doesn't name them, because their names leave no doubt.
const OBVIOUS: [(Role, &[&str]); 2] = [
    (Role::UpdatedAt, &["updatedat"]),
    (Role::HeartbeatAt, &["heartbeatat", "heartbeat", "lastheartbeat", "lastheartbeatat"]),
];

/// `seen` are the words that the state column is known to have.
pub(in crate::queue) fn layout_for_work(layout: &Layout, shape: &Shape, seen: &[String]) -> Layout {
    let mut layout = layout.clone();
    for state in layout.usual_words.clone() {
        if let Some(word) = word_to_write(&layout, shape, state, seen) {
            layout.set_word(&word, Some(state));
        }
    }
    if !layout.holds_by_word()
        && let Some(word) = layout.assumed_word(JobState::Running).cloned()
    {
        layout.set_word(&word, None);
    }
    add_obvious_columns(&mut layout, shape);
    let count = squash(layout.column(Role::Attempts).unwrap_or_default());
    if ["retr", "fail", "error"].iter().any(|part| count.contains(part)) {
        layout.attempts_count.get_or_insert(AttemptsCount::Failures);
    }
    layout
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
    let may_invent = layout.hold.is_none() && !(layout.strict && state == JobState::Running);
    let invented = if may_invent { usual.first() } else { None };
    usual.iter().find(|word| seen.contains(word)).or(invented).cloned()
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
