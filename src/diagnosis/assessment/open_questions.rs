//! An open question never ends an alert. Rows whose word has become unknown leave the figures, but their jobs are still there.

use chrono::{DateTime, Utc};

use crate::model::{JobState, Sample};

/// The unknown words that may be those of jobs in trouble.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct OpenQuestions(Vec<Question>);

#[derive(Clone, Debug, PartialEq)]
struct Question {
    word: String,
    since: DateTime<Utc>,
}

impl OpenQuestions {
    pub(super) fn follow(&mut self, sample: &Sample) {
        let reading = &sample.activity.other_states;
        let Some(others) = reading.current() else {
            if reading.is_unread() {
                self.0.clear();
            }
            return;
        };
        self.0.retain(|known| others.words.iter().any(|other| other.word == known.word));
        for other in &others.words {
            // Rows without a word are unclear by a condition.
            let may_matter = other.word.is_empty()
                || matches!(other.may_be, Some(JobState::Ready | JobState::Running | JobState::Failed));
            if may_matter && self.0.iter().all(|known| known.word != other.word) {
                self.0.push(Question { word: other.word.clone(), since: sample.taken_at });
            }
        }
    }

    /// Whether one has opened since an alert fired. An older one didn't hide the alert's jobs.
    pub(super) fn is_any_newer_than(&self, fired: DateTime<Utc>) -> bool {
        self.0.iter().any(|question| question.since > fired)
    }
}
