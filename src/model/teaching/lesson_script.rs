//! The statements of a lesson, and what each one means for its session's timeline.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{ScanReason, Step, Who};

/// The SQL behind a lesson's steps. Empty for a fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LessonScript {
    /// What the lesson's own sessions have done so far, oldest first.
    pub actions: Vec<LessonAction>,
    /// SQL that does in psql what pgwake's workers do. Their own statements are long, and take parameters.
    pub listen: String,
    pub claim: String,
    pub finish: String,
    /// Makes psql print the wake-ups that it has got. Empty in a recording whose steps don't begin with LISTEN.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub hear: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LessonAction {
    /// The time of its step.
    pub at: DateTime<Utc>,
    pub who: Who,
    /// One line, which can be pasted into psql.
    pub sql: String,
    /// `None` if the session stays as it was.
    pub stage: Option<SessionStage>,
}

/// What a lesson's session does from an action on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SessionStage {
    FoundNothing,
    Listening,
    InTransaction,
    /// A wake-up has arrived. This is a moment, and the stage before it continues.
    Woken,
    Working,
    /// The worker has this session from the pool.
    Lent,
    InPool,
    /// It has a lease, and does nothing.
    Stalled,
    Dead,
    Idle,
}

impl LessonScript {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The SQL of the step at this time. Empty if it isn't known.
    pub(crate) fn sql_of(&self, at: DateTime<Utc>, step: &Step) -> String {
        if self.is_empty() {
            return String::new();
        }
        match step {
            Step::Did(_) | Step::Committed { .. } => {
                let action = self.actions.iter().find(|action| action.at == at);
                action.map(|action| action.sql.clone()).unwrap_or_default()
            }
            Step::Heard(_) if self.hear.is_empty() => format!("/* before the COMMIT */ {}", self.listen),
            Step::Heard(_) => self.hear.clone(),
            Step::Looked(ScanReason::Startup | ScanReason::Reconnect) => {
                format!("{} {}", self.listen, self.claim)
            }
            Step::Looked(_) | Step::Claimed { .. } | Step::FoundNothing => self.claim.clone(),
            Step::Finished { .. } => self.finish.clone(),
        }
    }
}
