//! Keeps a queue's assessment for as long as it holds.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::diagnosis::assessment::Assessment;
use crate::diagnosis::state::memo::Data;

/// What an assessment is of.
#[derive(Debug, PartialEq)]
pub(super) struct Subject {
    pub data: Data,
    /// A stale sample is assessed for each moment, because the texts tell its age.
    pub stale_at: Option<Duration>,
}

#[derive(Debug)]
struct Kept {
    subject: Subject,
    assessment: Arc<Assessment>,
}

#[derive(Debug, Default)]
pub(super) struct KeptAssessment(Mutex<Option<Kept>>);

/// A copy starts empty, because the many copies for going back in time are rarely shown.
impl Clone for KeptAssessment {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl KeptAssessment {
    pub(super) fn get_or_make(
        &self,
        subject: Subject,
        make: impl FnOnce() -> Assessment,
    ) -> Arc<Assessment> {
        let mut kept = self.0.lock();
        kept.take_if(|kept| kept.subject != subject);
        kept.get_or_insert_with(|| Kept { subject, assessment: Arc::new(make()) }).assessment.clone()
    }
}
