//! A [`JobMatch`] as the server gets it: the parameters, and the conditions on columns and on the payload.

use std::collections::HashSet;

use chrono::Utc;

use super::field_pattern::{Sought, Value};
use super::filter_values::FilterValues;
use crate::model::jobs::search_terms::SearchTerms;
use crate::model::{JobMatch, JobQuery, JobState};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::observe::sql::Additions;
use crate::text::error::has_cause;
use crate::text::{clean, did_you_mean};

/// The hash by which lists name the jobs that have no type.
const KEY_OF_NO_TYPE: &str = "d41d8cd98f00b204e9800998ecf8427e";

#[derive(Clone, Debug)]
pub(in crate::queue) struct Conditions {
    pub only: JobMatch,
    /// The states that `only.search` and `only.find` leave.
    searched_states: Option<Vec<JobState>>,
    /// How each word of `only.find` was read.
    pub read_as: Vec<String>,
    /// Its names and values that only the payload can have.
    pub(in crate::queue::observe) fields: Vec<(String, String)>,
    pub has_column: bool,
    ids: Option<HashSet<String>>,
    pub values: FilterValues,
    pub additions: Additions,
}

impl Queue {
    /// Fails if the table lacks a time that the jobs are chosen by.
    pub(crate) fn ensure_times_for(&self, only: &JobMatch) -> Result<(), Error> {
        if only.goes_by_time_added()
            && let Some(lack) = self.lack_of(Fact::Added)
        {
            return Err(Error::NotApplicable(format!(
                "{lack}; choose jobs by type or id, or with --older-than"
            )));
        }
        if only.goes_by_time_ended()
            && let Some(lack) = self.lack_of(Fact::Ended)
        {
            return Err(Error::NotApplicable(format!("{lack}; choose jobs by type, cause or id")));
        }
        Ok(())
    }

    pub(in crate::queue) async fn conditions(
        &self,
        session: &Session,
        only: &JobMatch,
    ) -> Result<Conditions, Error> {
        let query = only.search.as_deref().map(JobQuery::search).unwrap_or_default();
        let now = Utc::now();
        let values = FilterValues {
            job_type: only.job_type.clone(),
            workers: only.workers.clone(),
            error: only.error.clone(),
            older_than_s: only.older_than_s,
            cause: only.cause.clone(),
            live: only.live,
            added_since: only.added_since.map(|it| it.at(now)),
            added_before: only.added_before.map(|it| it.at(now)),
            text: if query.field().is_some() { None } else { query.text.clone() },
            ended_since: only.ended_since.map(|it| it.at(now)),
            ended_before: only.ended_before.map(|it| it.at(now)),
            state: only.state.or(query.state).map(|state| state.word().to_owned()),
            has_failed: only.has_failed,
            is_unclaimable: only.is_unclaimable,
            ..FilterValues::default()
        };
        let mut conditions = Conditions {
            only: only.clone(),
            searched_states: query.state.map(|state| vec![state]),
            read_as: Vec::new(),
            fields: Vec::new(),
            has_column: false,
            values,
            ids: only.ids.as_ref().map(|ids| ids.iter().cloned().collect()),
            additions: Additions::default(),
        };
        if let Some(name) = &only.named_queue {
            let test =
                format!("({} = {})", self.builder().named_queue(), conditions.values.bind(name.clone()));
            conditions.additions.in_job_table.push(test.clone());
            conditions.additions.elsewhere.push(test);
        }
        if !only.columns.is_empty() {
            self.add_columns(session, &mut conditions).await?;
        }
        if let Some((field, value)) = query.field() {
            if let Some(lack) = self.lack_of(Fact::Payload) {
                return Err(Error::NotApplicable(lack.to_owned()));
            }
            let sought = Sought::field(&[], field, &Value::exactly(value));
            conditions.additions.payload = Some(self.payload_has(&sought, &mut conditions.values));
        }
        if let Some(text) = &only.find {
            Box::pin(self.add_terms(session, text, &mut conditions)).await?;
        }
        Ok(conditions)
    }

    /// The queue must record payloads.
    pub(super) fn payload_has(&self, sought: &Sought, values: &mut FilterValues) -> String {
        let mut formats = Vec::new();
        for pattern in &sought.formats {
            let sign = values.bind(pattern.sign.to_owned());
            let exact = values.bind(pattern.exact.clone());
            formats.push(format!("case when searched ~ {sign} then searched ~ {exact} end"));
        }
        let in_any_format = formats.join(" or ");
        let mut tests = Vec::new();
        for text in self.builder().searched_texts() {
            // Without OFFSET 0, the text would be made again for each pattern.
            let is_found = format!("select {in_any_format} from (select {text} offset 0) one(searched)");
            tests.push(format!("case when {} then ({is_found}) end", sought.rough.test(&text, values)));
        }
        format!("({})", tests.join(" or "))
    }

    async fn add_columns(&self, session: &Session, conditions: &mut Conditions) -> Result<(), Error> {
        let columns = self.columns_to_choose_by(session).await?;
        for wanted in &conditions.only.columns {
            let Some(column) = columns.iter().find(|column| column.name == wanted.name) else {
                let near = did_you_mean(&wanted.name, columns.iter().map(|column| column.name.as_str()));
                let advice =
                    if near.is_empty() { "; --search NAME=VALUE looks in the payload" } else { &near };
                return Err(Error::NotApplicable(format!(
                    "this table has no column {}{advice}",
                    clean(&wanted.name)
                )));
            };
            let value = conditions.values.bind(wanted.value.clone());
            conditions.additions.in_job_table.push(format!("({})", column.is(&value)));
            conditions.additions.elsewhere.push(format!("({} = {value})", column.text_elsewhere()));
        }
        Ok(())
    }
}

impl Conditions {
    pub(super) fn keep_states(&mut self, mut states: Vec<JobState>) {
        if let [state] = states[..] {
            self.values.state.get_or_insert_with(|| state.word().to_owned());
        }
        states.retain(|state| self.wants(*state));
        self.searched_states = Some(states);
    }

    /// What the server doesn't compare.
    pub(in crate::queue) fn accept(&self, id: &str, state: Option<JobState>, error: &str) -> bool {
        self.only.cause.as_ref().is_none_or(|cause| has_cause(error, cause))
            && self.ids.as_ref().is_none_or(|ids| ids.contains(id))
            && self
                .searched_states
                .as_ref()
                .is_none_or(|all| state.is_some_and(|state| all.contains(&state)))
    }

    /// The facts that it needs to judge the jobs in these states.
    pub(in crate::queue::observe) fn facts(&self, queue: &Queue, states: &[JobState]) -> Vec<Fact> {
        let values = &self.values;
        let names_type = values.job_type.as_deref().is_some_and(|it| !["", KEY_OF_NO_TYPE].contains(&it));
        let goes_by_age = values.older_than_s.is_some();
        let by_due = self.additions.ages_by_due_time;
        let has_running =
            states.contains(&JobState::Running) && queue.lack_of(Fact::Jobs(JobState::Running)).is_none();
        let mut facts =
            Vec::from_iter(values.state.as_deref().and_then(JobState::from_word).map(Fact::Jobs));
        for (fact, is_needed) in [
            (Fact::Type, names_type || values.text.is_some()),
            (Fact::Error, self.names_error() || values.text.is_some()),
            (Fact::Payload, self.additions.payload.is_some()),
            (Fact::Worker, values.workers.is_some()),
            (Fact::Added, self.only.goes_by_time_added()),
            (Fact::Due, goes_by_age && (by_due || states != [JobState::Running])),
            (Fact::LeaseEnd, has_running && (goes_by_age && !by_due || !values.live)),
            (Fact::Ended, self.only.goes_by_time_ended()),
        ] {
            if is_needed || self.additions.terms.iter().any(|term| term.facts.contains(&fact)) {
                facts.push(fact);
            }
        }
        facts
    }

    pub(in crate::queue::observe) fn names_error(&self) -> bool {
        self.only.error.is_some() || self.only.cause.as_ref().is_some_and(|cause| !cause.is_empty())
    }

    pub(in crate::queue::observe) fn asks_for_failures(&self) -> bool {
        let is_about_ends = self.only.has_failed || self.names_error() || self.only.goes_by_time_ended();
        self.wants(JobState::Failed) && (self.values.state.is_some() || is_about_ends)
    }

    pub(in crate::queue::observe) fn wanted_states(&self) -> Vec<JobState> {
        JobState::ALL.into_iter().filter(|state| self.wants(*state)).collect()
    }

    pub(in crate::queue::observe) fn wants(&self, state: JobState) -> bool {
        self.values.state.as_deref().is_none_or(|word| word == state.word())
            && self.searched_states.as_ref().is_none_or(|all| all.contains(&state))
    }

    /// The text, if it's the only condition. It may be an id.
    pub(in crate::queue::observe) fn bare_text(&self) -> Option<String> {
        match &self.only.find {
            Some(text) if self.only == (JobMatch { find: Some(text.clone()), ..JobMatch::default() }) => {
                SearchTerms::parse(text).only_id().map(str::to_owned)
            }
            _ if self.only == (JobMatch { search: self.only.search.clone(), ..JobMatch::default() }) => {
                self.values.text.clone()
            }
            _ => None,
        }
    }
}
