//! The keys of a profile that say how the application itself changes its rows: `[writes]` and `order`.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::model::{JobState, text_enum};

text_enum! {
    key:
    /// A change of a job's state. `key()` names its section under `[writes]`.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Transition {
        Claim = "claim",
        Done = "done",
        /// The last attempt has failed.
        Failed = "failed",
        /// A running job waits again: it was released or given back, or its attempt has failed.
        Release = "release",
        Retry = "retry",
        /// A person stops a job.
        GiveUp = "give_up",
    }
}

impl Transition {
    pub(in crate::queue) fn leads_to(self) -> JobState {
        match self {
            Self::Claim => JobState::Running,
            Self::Done => JobState::Done,
            Self::Failed | Self::GiveUp => JobState::Failed,
            Self::Release | Self::Retry => JobState::Ready,
        }
    }
}

text_enum! {
    key:
    /// What happens to a column, instead of what its role would do.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Written {
        Clear = "clear",
        /// A flag becomes true.
        Now = "now",
        Keep = "keep",
        /// Only in a claim. Each renewal writes it again.
        LeaseEnd = "lease_end",
    }
}

pub(in crate::queue) type Writes = BTreeMap<Transition, BTreeMap<String, Written>>;

/// An item of `order`, such as `priority desc`.
#[derive(Clone, Copy, Debug)]
pub(in crate::queue) struct SortKey<'a> {
    pub column: &'a str,
    pub is_descending: bool,
}

impl<'a> SortKey<'a> {
    pub(super) fn parse(text: &'a str) -> Self {
        if let Some((column, direction)) = text.rsplit_once(' ') {
            let is_descending = direction.eq_ignore_ascii_case("desc");
            if is_descending || direction.eq_ignore_ascii_case("asc") {
                return Self { column: column.trim_end(), is_descending };
            }
        }
        Self { column: text, is_descending: false }
    }
}
