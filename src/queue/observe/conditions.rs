//! A [`JobMatch`] as the server gets it: the parameters, and the conditions on columns and on the payload.

use std::collections::HashSet;

use chrono::Utc;
use tokio_postgres::types::Type;

use super::field_pattern::{format_patterns, rough_pattern};
use super::records::Fact;
use super::sql::Additions;
use crate::model::{JobMatch, JobQuery, JobState};
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::sql::filter_params::FilterValues;
use crate::text::error::has_cause;
use crate::text::{clean, did_you_mean, quote_ident, quote_literal};

const COLUMNS: &str = "\
select a.attname::text as name, exists (
         select from pg_type y join pg_cast c on c.castsource in (y.oid, y.typbasetype)
         where y.oid = a.atttypid and c.casttarget = 'text'::regtype and c.castmethod = 'f') as has_two_forms
from pg_attribute a
where a.attrelid = $1::text::regclass and a.attnum > 0 and not a.attisdropped order by a.attnum limit 1600";

/// The hash by which lists name the jobs that have no type.
const KEY_OF_NO_TYPE: &str = "d41d8cd98f00b204e9800998ecf8427e";

/// A column that jobs can be chosen by.
pub(super) struct Column {
    pub name: String,
    /// If not, only another table of the library has it, such as that of the failed jobs.
    is_in_job_table: bool,
    /// Whether psql prints it in another way than a cast does, such as `t` for `true`.
    has_two_forms: bool,
}

impl Column {
    /// Whether the row `t` of the job table has the text `value` here.
    fn is(&self, value: &str) -> String {
        let column = format!("t.{}", quote_ident(&self.name));
        if !self.is_in_job_table {
            "false".to_owned()
        } else if self.has_two_forms {
            format!("({column} is not null and {value} in ({column}::text, format('%s', {column})))")
        } else {
            format!("{column}::text = {value}")
        }
    }
}

#[derive(Clone, Debug)]
pub(in crate::queue) struct Conditions {
    pub only: JobMatch,
    /// The state that `only.search` names.
    searched_state: Option<JobState>,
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

    /// Those of the job table come first.
    pub(super) async fn columns_to_choose_by(&self, session: &Session) -> Result<Vec<Column>, Error> {
        let mut all = Vec::new();
        for row in session.query(COLUMNS, &[(&self.profile().relation(), Type::TEXT)]).await? {
            let (name, has_two_forms) = (column(&row, "name")?, column(&row, "has_two_forms")?);
            all.push(Column { name, is_in_job_table: true, has_two_forms });
        }
        for sql in self.builder().columns_elsewhere() {
            let rows = match session.query(&sql, &[]).await {
                Err(e) if e.is_session_lost() => return Err(e),
                // The search itself reports a table that it can't read.
                rows => rows.unwrap_or_default(),
            };
            for row in rows {
                all.push(Column {
                    name: column(&row, "name")?,
                    is_in_job_table: false,
                    has_two_forms: false,
                });
            }
        }
        Ok(all)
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
            searched_state: query.state,
            values,
            ids: only.ids.as_ref().map(|ids| ids.iter().cloned().collect()),
            additions: Additions::default(),
        };
        if !only.columns.is_empty() {
            self.add_columns(session, &mut conditions).await?;
        }
        if let Some((field, value)) = query.field() {
            if let Some(lack) = self.lack_of(Fact::Payload) {
                return Err(Error::NotApplicable(lack.to_owned()));
            }
            conditions.additions.payload = Some(self.has_field(field, value, &mut conditions.values));
        }
        Ok(conditions)
    }

    /// The condition that a job's payload has this field and value. The queue must record payloads.
    fn has_field(&self, field: &str, value: &str, values: &mut FilterValues) -> String {
        let rough = values.bind(rough_pattern(field, value));
        let mut formats = Vec::new();
        for pattern in format_patterns(field, value) {
            let (sign, exact) = (values.bind(pattern.sign.to_owned()), values.bind(pattern.exact));
            formats.push(format!("case when searched ~ {sign} then searched ~ {exact} end"));
        }
        let in_any_format = formats.join(" or ");
        let mut tests = Vec::new();
        for text in self.builder().searched_texts() {
            // Without OFFSET 0, the text would be made again for each pattern.
            let is_found = format!("select {in_any_format} from (select {text} offset 0) one(searched)");
            tests.push(format!("case when {text} like {rough} then ({is_found}) end"));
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
            let mut or_payload = String::new();
            if wanted.or_in_payload && self.lack_of(Fact::Payload).is_none() {
                or_payload =
                    format!(" or {}", self.has_field(&wanted.name, &wanted.value, &mut conditions.values));
            }
            let name = quote_literal(&wanted.name);
            conditions.additions.in_job_table.push(format!("({}{or_payload})", column.is(&value)));
            conditions.additions.elsewhere.push(format!("(to_jsonb(t) ->> {name} = {value}{or_payload})"));
        }
        Ok(())
    }
}

impl Conditions {
    /// What the server doesn't compare.
    pub(in crate::queue) fn accept(&self, id: &str, state: Option<JobState>, error: &str) -> bool {
        self.only.cause.as_ref().is_none_or(|cause| has_cause(error, cause))
            && self.ids.as_ref().is_none_or(|ids| ids.contains(id))
            && self.searched_state.is_none_or(|wanted| state == Some(wanted))
    }

    /// The facts that it needs to judge the jobs in these states.
    pub(super) fn facts(&self, queue: &Queue, states: &[JobState]) -> Vec<Fact> {
        let values = &self.values;
        let names_type = values.job_type.as_deref().is_some_and(|it| !["", KEY_OF_NO_TYPE].contains(&it));
        let goes_by_age = values.older_than_s.is_some();
        let has_running =
            states.contains(&JobState::Running) && queue.lack_of(Fact::Jobs(JobState::Running)).is_none();
        let mut facts = Vec::from_iter(self.only.state.or(self.searched_state).map(Fact::Jobs));
        for (fact, is_needed) in [
            (Fact::Type, names_type || values.text.is_some()),
            (Fact::Error, self.names_error() || values.text.is_some()),
            (Fact::Payload, self.additions.payload.is_some()),
            (Fact::Worker, values.workers.is_some()),
            (Fact::Added, self.only.goes_by_time_added()),
            (Fact::Due, goes_by_age && states != [JobState::Running]),
            (Fact::LeaseEnd, has_running && (goes_by_age || !values.live)),
            (Fact::Ended, self.only.goes_by_time_ended()),
        ] {
            if is_needed {
                facts.push(fact);
            }
        }
        facts
    }

    pub(super) fn names_error(&self) -> bool {
        self.only.error.is_some() || self.only.cause.as_ref().is_some_and(|cause| !cause.is_empty())
    }

    pub(super) fn asks_for_failures(&self) -> bool {
        let is_about_ends = self.only.has_failed || self.names_error() || self.only.goes_by_time_ended();
        self.wants(JobState::Failed) && (self.values.state.is_some() || is_about_ends)
    }

    pub(super) fn wanted_states(&self) -> Vec<JobState> {
        JobState::ALL.into_iter().filter(|state| self.wants(*state)).collect()
    }

    pub(super) fn wants(&self, state: JobState) -> bool {
        self.values.state.as_deref().is_none_or(|word| word == state.word())
    }

    /// The text, if it's the only condition. It may be an id.
    pub(super) fn bare_text(&self) -> Option<&str> {
        let bare = JobMatch { search: self.only.search.clone(), ..JobMatch::default() };
        self.values.text.as_deref().filter(|_| self.only == bare)
    }
}
