//! The jobs of a scene by type and by cause. A test states them once, and they stay in the samples that follow.

use std::cell::Cell;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use pgwake::model::{Backlog, ByType, Causes, JobGroups, JobState, Reading, Sample};
use pgwake::tui::state::App;

thread_local! {
    /// Those that a test has stated before its first sample.
    static AWAITED: Cell<Option<JobGroups>> = Cell::default();
}

/// The figures of the slow pass read like its own.
#[derive(Clone, Default)]
pub struct Counted {
    pub ready: Reading<ByType>,
    pub scheduled: Reading<ByType>,
    pub running: Reading<ByType>,
    pub failed: Reading<ByType>,
    pub done: Reading<ByType>,
    pub cancelled: Reading<ByType>,
    pub blocked: Reading<ByType>,
    pub causes: Reading<Causes>,
    pub slow: Backlog,
}

impl Deref for Counted {
    type Target = Backlog;

    fn deref(&self) -> &Backlog {
        &self.slow
    }
}

impl DerefMut for Counted {
    fn deref_mut(&mut self) -> &mut Backlog {
        &mut self.slow
    }
}

impl Counted {
    pub fn groups(&self) -> JobGroups {
        let Self { ready, scheduled, running, failed, done, cancelled, blocked, causes, .. } = self.clone();
        let by_type = [
            (JobState::Ready, ready),
            (JobState::Scheduled, scheduled),
            (JobState::Running, running),
            (JobState::Failed, failed),
            (JobState::Done, done),
            (JobState::Cancelled, cancelled),
            (JobState::Blocked, blocked),
        ];
        JobGroups { by_type: by_type.into(), causes }
    }

    pub fn put_into_newest_sample(&self, app: &mut App) {
        match app.newest_sample_mut(&self.queue) {
            Some(sample) => *sample = Arc::new(Sample { groups: self.groups(), ..Sample::clone(sample) }),
            None => AWAITED.set(Some(self.groups())),
        }
    }
}

pub fn keep_groups(app: &mut App, sample: &mut Sample) {
    let awaited = AWAITED.take();
    if sample.groups == JobGroups::default() {
        let before = app.newest_sample_mut(&sample.queue).map(|before| before.groups.clone());
        sample.groups = before.or(awaited).unwrap_or_default();
    }
}
