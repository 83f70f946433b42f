//! Where the rows of each state come from.

use std::collections::{BTreeMap, BTreeSet};

use super::expression::is_never;
use crate::model::JobState;
use crate::queue::profile::{Library, RowSource};

#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct Sources {
    /// By the FROM list of a row source.
    lists: BTreeMap<String, FromList>,
    /// The orders that end with the job's id.
    orders_by_id: BTreeSet<String>,
    /// The states that a row can be in.
    states: BTreeSet<JobState>,
    /// The names of the tables with which the FROM lists of ready jobs begin.
    pub tables_of_ready_jobs: Vec<String>,
}

#[derive(Clone, Copy, Debug)]
struct FromList {
    origin: Origin,
    has_job_table: bool,
}

/// What `t` is in a row source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::queue) enum Origin {
    /// The job table itself, perhaps joined with others.
    JobTable,
    /// A subquery on the job table, which may pass on only some of its columns.
    Subquery,
    Elsewhere,
}

impl Origin {
    fn of(from: &str, relation: &str) -> Self {
        let ends_alias = |rest: &str| !rest.starts_with(|c: char| c.is_alphanumeric() || c == '_');
        if !from.split(&format!("{relation} t")).skip(1).any(ends_alias) {
            Self::Elsewhere
        } else if from.trim_start().starts_with('(') {
            Self::Subquery
        } else {
            Self::JobTable
        }
    }
}

impl Sources {
    pub(super) fn of(library: &Library, relation: &str) -> Self {
        let mut sources = Self::default();
        for (state, of_state) in &library.states {
            if of_state.iter().any(|source| !is_never(&source.condition)) {
                sources.states.insert(*state);
            }
        }
        let moved = library.mover.iter().flat_map(|mover| &mover.rows);
        for source in library.states.values().flatten().chain(moved) {
            if let Some(from) = &source.from {
                let list =
                    FromList { origin: Origin::of(from, relation), has_job_table: from.contains(relation) };
                sources.lists.insert(from.clone(), list);
            }
            sources
                .orders_by_id
                .extend(source.order.clone().filter(|order| order.ends_with(&library.job.id)));
        }
        for source in library.sources(JobState::Ready) {
            sources.tables_of_ready_jobs.extend(source.from.as_deref().and_then(first_table));
        }
        sources
    }

    pub(in crate::queue) fn origin(&self, source: &RowSource) -> Origin {
        let Some(from) = &source.from else { return Origin::JobTable };
        self.lists.get(from).map_or(Origin::Elsewhere, |list| list.origin)
    }

    /// Whether it reads the job table, under any alias.
    pub(in crate::queue) fn has_job_table(&self, source: &RowSource) -> bool {
        source.from.as_ref().is_none_or(|from| self.lists.get(from).is_some_and(|list| list.has_job_table))
    }

    pub(in crate::queue) fn is_ordered_by_id(&self, source: &RowSource) -> bool {
        source.order.as_ref().is_some_and(|order| self.orders_by_id.contains(order))
    }

    pub(in crate::queue) fn has_state(&self, state: JobState) -> bool {
        self.states.contains(&state)
    }
}

fn first_table(from: &str) -> Option<String> {
    let (_, name) = from.split_whitespace().next()?.rsplit_once('.')?;
    Some(name.trim_matches('"').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_source_is_in_the_job_table_only_if_t_is_its_alias() {
        for (from, origin) in [
            ("app.jobs t", Origin::JobTable),
            ("app.runs r join app.jobs t on t.id = r.job", Origin::JobTable),
            (" (select t.id from app.jobs t) t", Origin::Subquery),
            ("app.failed t join app.jobs t2 on t2.id = t.job", Origin::Elsewhere),
        ] {
            assert_eq!(Origin::of(from, "app.jobs"), origin, "{from}");
        }
    }
}
