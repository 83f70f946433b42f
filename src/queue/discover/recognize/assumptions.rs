//! Notes what a guess has no evidence for, and takes it off that list once the table shows it.

use super::clocks::is_zone_shown;
use super::sample::Sample;
use super::states::known_words;
use crate::model::JobState;
use crate::postgres::{Error, Session};
use crate::queue::profile::{Kind, Layout, Role, STATES, Shape};

pub(super) fn note_assumptions(shape: &Shape, sample: &Sample, layout: &mut Layout) {
    let mut words = Vec::new();
    for state in STATES {
        words.extend(layout.words(state).iter().cloned());
        // A worker would write this word. It invents none for running jobs.
        if layout.words(state).is_empty() && state != JobState::Running {
            words.extend(layout.unlisted_words(state).into_iter().next());
        }
    }
    let is_zoneless = |name: &str| shape.column(name).is_some_and(|column| column.kind == Kind::Timestamp);
    // The time of creation is never written, and decides nothing about a job.
    let created = layout.column(Role::CreatedAt);
    let needs_zone = layout.roles().any(|(_, name)| is_zoneless(name) && Some(name) != created);
    layout.assumed.words.0 = words;
    layout.assumed.zone = needs_zone;
    layout.assumed.attempt_limit = layout.has(Role::Attempts) && !layout.has(Role::MaxAttempts);
    confirm(shape, sample, layout);
}

pub(super) fn confirm(shape: &Shape, sample: &Sample, layout: &mut Layout) {
    if let Some(status) = layout.column(Role::Status).and_then(|name| shape.column(name)) {
        layout.confirm_words(&known_words(shape, status, sample));
    }
    if layout.assumed.zone && is_zone_shown(shape, layout, sample) {
        layout.assumed.zone = false;
    }
}

/// Looks whether the table shows by now what the profile only assumes.
pub(in crate::queue) async fn confirm_assumptions(
    session: &Session,
    shape: &Shape,
    layout: &mut Layout,
) -> Result<(), Error> {
    let sample = Sample::read(session, shape, layout).await?;
    confirm(shape, &sample, layout);
    Ok(())
}
