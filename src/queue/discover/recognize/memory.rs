//! What a watch has seen of a table. A healthy queue soon loses the rows that a guess went by.

use std::collections::BTreeMap;

use crate::model::JobState;
use crate::queue::profile::{Layout, Role, STATES};

#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct Memory {
    /// The words that rows have had, each with the state that it was taken for.
    pub words: BTreeMap<String, Option<JobState>>,
    pub due_columns: Vec<String>,
    pub lease_end: Option<String>,
    pub job_type: Option<String>,
    pub forms: BTreeMap<String, String>,
    pub attempts_from: Option<u32>,
    /// Whether jobs were seen to wait without the mark of a lock.
    pub do_unlocked_rows_wait: bool,
}

impl Memory {
    pub(in crate::queue) fn of(layout: &Layout) -> Self {
        let mut words = BTreeMap::new();
        for state in STATES {
            for word in layout.words(state).iter().filter(|word| !layout.assumed.words.0.contains(word)) {
                words.insert(word.clone(), Some(state));
            }
        }
        let mut due_columns = layout.all(Role::RunAt).to_vec();
        due_columns.retain(|name| layout.column(Role::CreatedAt) != Some(name.as_str()));
        let mut forms = layout.forms.clone();
        forms.retain(|name, _| !layout.assumed.forms.0.contains(name));
        Self {
            words,
            due_columns,
            lease_end: layout.column(Role::LockedUntil).map(str::to_owned),
            job_type: layout.column(Role::JobType).map(str::to_owned),
            forms,
            attempts_from: layout.attempts_from,
            do_unlocked_rows_wait: false,
        }
    }
}
