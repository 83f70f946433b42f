//! Selects the names of a library's named queues.

use crate::model::JobState;
use crate::queue::sql::{LibraryBuilder, NAME};

const MOST_NAMES: u32 = 100;
/// Of each state.
const JOBS_FOR_NAMES: u32 = 1_000;

impl LibraryBuilder<'_> {
    /// Whether the chosen queue has a job. Each state is searched by itself, through its index, and the done jobs come last.
    pub(in crate::queue) fn has_any_job(&self) -> String {
        let mut tests = vec!["false".to_owned()];
        for state in JobState::OPEN_OR_FAILED.into_iter().chain([JobState::Done]) {
            for source in self.l.sources(state) {
                tests.push(format!("exists (select from {} where {})", self.from(source), self.is(source)));
            }
        }
        format!("select ({}) is true", tests.join("\n  or "))
    }

    /// The queues of the first jobs in each state, whichever one is chosen.
    pub(in crate::queue) fn queues_of_jobs(&self) -> String {
        let mut selects = Vec::new();
        for source in self.l.states.values().flatten() {
            selects.push(format!(
                "(select {} from {} where ({}) limit {JOBS_FOR_NAMES})",
                self.queue(),
                self.from(source),
                source.condition
            ));
        }
        self.distinct_names(&selects.join("\nunion all "))
    }

    /// `None` if the library keeps no list of its queues.
    pub(in crate::queue) fn listed_queues(&self) -> Option<String> {
        Some(self.distinct_names(&self.l.queue_list.as_ref()?.select))
    }

    fn distinct_names(&self, select: &str) -> String {
        format!(
            "select {name} as name from (select distinct q.name::text from ({select}\n) q(name)) q\n\
             where q.name <> '' order by q.name = {chosen} desc, q.name limit {MOST_NAMES}",
            name = self.types.excerpt("q.name", NAME),
            chosen = self.only_queue().unwrap_or_else(|| "''".to_owned())
        )
    }
}
