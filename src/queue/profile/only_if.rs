//! Drops the parts of a library's profile that don't fit the schema at hand. Each such part has an `only_if` condition.

use std::collections::BTreeSet;

use super::{ActionCase, ActionSql, Library};
use crate::model::Trouble;

/// The refusal of an action whose condition is false, if the profile has no other statement for it.
const NOT_HERE: &str =
    "this version of the library's schema lacks something that the action needs; use the library's own way";

impl Library {
    /// All `only_if` conditions, each once.
    pub(in crate::queue) fn conditions(&self) -> BTreeSet<&str> {
        let sources = self.states.values().flatten().chain(self.mover.iter().flat_map(|mover| &mover.rows));
        let mut all: Vec<&Option<String>> = sources.map(|source| &source.only_if).collect();
        all.extend(self.history.iter().map(|history| &history.only_if));
        all.extend(self.arguments.iter().map(|arguments| &arguments.only_if));
        all.extend(self.job_log.iter().map(|log| &log.only_if));
        all.extend(self.recurring.iter().map(|recurring| &recurring.only_if));
        all.extend(self.blocked.iter().map(|blocked| &blocked.only_if));
        all.extend(self.schema_version.iter().map(|version| &version.only_if));
        all.extend(self.workers.iter().map(|workers| &workers.only_if));
        let lookups = [
            &self.leader,
            &self.elsewhere,
            &self.queue_list,
            &self.last_give_up,
            &self.first_try,
            &self.exact_wait,
            &self.index_schema,
        ];
        for first in lookups {
            let alternatives = std::iter::successors(first.as_ref(), |lookup| lookup.otherwise.as_deref());
            all.extend(alternatives.map(|lookup| &lookup.only_if));
        }
        let undos = std::iter::successors(self.undo.as_ref(), |undo| undo.otherwise.as_deref());
        all.extend(undos.map(|undo| &undo.only_if));
        for first in ActionCase::ALL.map(|case| self.case(case)) {
            for action in std::iter::successors(Some(first), |action| action.otherwise.as_deref()) {
                all.push(&action.only_if);
                all.extend(action.skip.iter().map(|rule| &rule.only_if));
                all.extend(action.outcomes.iter().map(|rule| &rule.only_if));
            }
        }
        all.into_iter().filter_map(Option::as_deref).collect()
    }

    /// Keeps the parts that have no condition, or one of those that are `met`.
    pub(in crate::queue) fn keep_fitting(&mut self, met: &BTreeSet<String>) {
        let fits = |only_if: &Option<String>| only_if.as_ref().is_none_or(|sql| met.contains(sql));
        for sources in self.states.values_mut().chain(self.mover.iter_mut().map(|mover| &mut mover.rows)) {
            sources.retain(|source| fits(&source.only_if));
        }
        let lacks_zone =
            |why: &str| matches!(&self.unknown_times.due, Some(Trouble::Skipped(due)) if due == why);
        self.unknown
            .retain(|state, why| self.states.get(state).is_none_or(Vec::is_empty) || lacks_zone(why));
        self.history.retain(|history| fits(&history.only_if));
        self.arguments.retain(|arguments| fits(&arguments.only_if));
        self.job_log.retain(|log| fits(&log.only_if));
        self.recurring.retain(|recurring| fits(&recurring.only_if));
        self.blocked.retain(|blocked| fits(&blocked.only_if));
        self.schema_version.retain(|version| fits(&version.only_if));
        self.workers.take_if(|workers| !fits(&workers.only_if));
        for lookup in [
            &mut self.leader,
            &mut self.elsewhere,
            &mut self.queue_list,
            &mut self.last_give_up,
            &mut self.first_try,
            &mut self.exact_wait,
            &mut self.index_schema,
        ] {
            while let Some(unfit) = lookup.take_if(|lookup| !fits(&lookup.only_if)) {
                *lookup = unfit.otherwise.map(|other| *other);
            }
        }
        if let Some(lookup) = self.exact_wait.take() {
            self.job.waits_since = Some(format!("({}\n)", lookup.select));
        }
        while let Some(unfit) = self.undo.take_if(|undo| !fits(&undo.only_if)) {
            self.undo = unfit.otherwise.map(|other| *other);
        }
        for action in self.actions_mut() {
            while !fits(&action.only_if) {
                *action = match action.otherwise.take() {
                    Some(other) => *other,
                    None => ActionSql { refuse: Some(NOT_HERE.to_owned()), ..ActionSql::default() },
                };
            }
            action.skip.retain(|rule| fits(&rule.only_if));
            action.outcomes.retain(|rule| fits(&rule.only_if));
        }
    }
}
