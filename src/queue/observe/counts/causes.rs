//! Names the causes of errors. The server groups only equal errors, so the groups with one cause are merged here.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::groups::{Class, Errors, Group};
use crate::model::TimeSpan;
use crate::postgres::{Error, Session, text_column};
use crate::queue::statement::parameters::WANTED_IDS;
use crate::queue::{Queue, shown_id};
use crate::text::error::{GAP, PYTHON_FRAME, cause_of, in_full};

/// So many groups get their example in full. The others keep the parts of it that decide the cause.
const MAX_EXAMPLES: usize = 100;

impl Queue {
    pub(super) async fn merge_by_cause(
        &self,
        session: &Session,
        groups: Vec<Group>,
    ) -> Result<Vec<Group>, Error> {
        let mut by_cause: BTreeMap<(Class, String), Group> = BTreeMap::new();
        for mut group in groups {
            let mut cause = String::new();
            if let Some(errors) = &mut group.errors {
                cause = cause_of(&errors.example);
                errors.cause.clone_from(&cause);
            }
            match by_cause.entry((group.class.clone(), cause)) {
                Entry::Vacant(entry) => drop(entry.insert(group)),
                Entry::Occupied(entry) => merge(entry.into_mut(), group),
            }
        }
        let mut groups: Vec<Group> = by_cause.into_values().collect();
        groups.sort_by_key(|group| Reverse(group.jobs));
        self.complete_examples(session, &mut groups).await?;
        for errors in groups.iter_mut().filter_map(|group| group.errors.as_mut()) {
            errors.spans = TimeSpan::joined(std::mem::take(&mut errors.spans));
            errors.example = in_full(&errors.example);
            errors.example_id = shown_id(&errors.example_id);
        }
        Ok(groups)
    }

    /// Replaces excerpts with whole errors. An excerpt stays if its job has changed or can't be read.
    async fn complete_examples(&self, session: &Session, groups: &mut [Group]) -> Result<(), Error> {
        let all = groups.iter_mut().filter_map(|group| group.errors.as_mut());
        let may_be_excerpt =
            |errors: &&mut Errors| errors.example.contains(GAP) || errors.example.contains(PYTHON_FRAME);
        let mut cut: Vec<&mut Errors> = all.filter(may_be_excerpt).take(MAX_EXAMPLES).collect();
        if cut.is_empty() {
            return Ok(());
        }
        let ids: Vec<&str> = cut.iter().map(|errors| errors.example_id.as_str()).collect();
        let full_errors = self.builder().full_errors();
        let rows = match full_errors.rows(session, &[WANTED_IDS.is(&ids)]).await {
            Err(e) if e.is_session_lost() => return Err(e),
            rows => rows.unwrap_or_default(),
        };
        for (errors, row) in cut.iter_mut().zip(&rows) {
            if text_column(row, "error")?.as_ref() == Some(&errors.example)
                && let Some(whole) = text_column(row, "full_error")?
            {
                errors.example = whole;
            }
        }
        Ok(())
    }
}

fn merge(group: &mut Group, other: Group) {
    group.jobs += other.jobs;
    group.subcounts.add(other.subcounts);
    group.version += other.version;
    group.ranges += other.ranges;
    group.waited_s = group.waited_s.into_iter().chain(other.waited_s).max_by(f64::total_cmp);
    if let Some((errors, mut other)) = group.errors.as_mut().zip(other.errors) {
        let mut spans = std::mem::take(&mut errors.spans);
        spans.append(&mut other.spans);
        let first = errors.first.into_iter().chain(other.first).min();
        if other.last > errors.last {
            *errors = other;
        }
        errors.first = first;
        errors.spans = spans;
    }
}
