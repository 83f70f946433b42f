//! What the rows show about the application's own workers, so that pgwake's worker can do the same.

use super::sample::Sample;
use super::states::known_words;
use crate::model::JobState;
use crate::postgres::{Error, Session};
use crate::queue::profile::{Layout, Role, Shape};

#[derive(Debug, Default)]
pub(in crate::queue) struct Habits {
    /// The words of the state column.
    pub words: Vec<String>,
    /// The columns of a lease that done jobs still have.
    pub kept: Vec<Role>,
}

impl Habits {
    pub(in crate::queue) async fn read(
        session: &Session,
        shape: &Shape,
        layout: &Layout,
    ) -> Result<Self, Error> {
        let Some(status) = layout.column(Role::Status).and_then(|name| shape.column(name)) else {
            return Ok(Self::default());
        };
        let sample = Sample::read(session, shape, layout).await?;
        let mut kept = Vec::new();
        for group in &sample.groups {
            if group.word.as_ref().and_then(|word| layout.state_of(word)) == Some(JobState::Done) {
                kept.extend(
                    [Role::LockedBy, Role::LockedAt].into_iter().filter(|role| group.has(layout, *role)),
                );
            }
        }
        Ok(Self { words: known_words(shape, status, &sample), kept })
    }
}
