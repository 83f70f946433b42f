//! A [`JobMatch`] as the server gets it: the parameters, and the conditions on columns and on the payload.

use std::collections::HashSet;

use chrono::{DateTime, Utc};
use tokio_postgres::types::Type;

use super::sql::Additions;
use crate::model::{JobMatch, JobQuery, JobState};
use crate::postgres::{Error, Param, Session, column};
use crate::queue::Queue;
use crate::text::error::has_cause;
use crate::text::{clean, did_you_mean, quote_ident, quote_literal};

const COLUMNS: &str = "\
select a.attname::text as name, exists (
         select from pg_type y join pg_cast c on c.castsource in (y.oid, y.typbasetype)
         where y.oid = a.atttypid and c.casttarget = 'text'::regtype and c.castmethod = 'f') as has_two_forms
from pg_attribute a
where a.attrelid = $1::text::regclass and a.attnum > 0 and not a.attisdropped order by a.attnum limit 1600";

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
    state: Option<&'static str>,
    text: Option<String>,
    in_payload: Option<String>,
    added: [Option<DateTime<Utc>>; 2],
    ended: [Option<DateTime<Utc>>; 2],
    column_values: Vec<String>,
    ids: Option<HashSet<String>>,
    additions: Additions,
}

impl Queue {
    /// Fails if the table lacks a time that the jobs are chosen by.
    pub(crate) fn ensure_times_for(&self, only: &JobMatch) -> Result<(), Error> {
        let why = if only.goes_by_time_added() && self.inner.library.job.created_at.is_none() {
            "this table doesn't say when a job was added; choose jobs by type or id, or with --older-than"
        } else if only.goes_by_time_ended() && !self.builder().dates_failures() {
            "this table doesn't say when a job ended; choose jobs by type, cause or id"
        } else {
            return Ok(());
        };
        Err(Error::NotApplicable(why.to_owned()))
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
        let in_payload = query.field().map(|(field, value)| payload_pattern(field, value));
        let value_in_payload = query.field().map(|(_, value)| value.to_owned());
        let now = Utc::now();
        let mut conditions = Conditions {
            only: only.clone(),
            searched_state: query.state,
            state: only.state.or(query.state).map(JobState::word),
            text: query.text.filter(|_| in_payload.is_none()),
            in_payload,
            added: [only.added_since, only.added_before].map(|it| Some(it?.at(now))),
            ended: [only.ended_since, only.ended_before].map(|it| Some(it?.at(now))),
            column_values: Vec::new(),
            ids: only.ids.as_ref().map(|ids| ids.iter().cloned().collect()),
            additions: Additions::default(),
        };
        if !only.columns.is_empty() {
            self.add_columns(session, &mut conditions).await?;
        }
        if let Some(value) = value_in_payload {
            let Some(payload) = &self.inner.library.job.payload else {
                return Err(Error::NotApplicable("this table has no payload".to_owned()));
            };
            // The regular expression is several times slower than a look for the value alone.
            conditions.column_values.push(value);
            let has_value =
                format!("strpos(({payload})::text, ($17::text[])[{}]) > 0", conditions.column_values.len());
            let matches = format!("case when {has_value} then ({payload})::text ~ $11::text end");
            conditions.additions.in_job_table.push(matches.clone());
            conditions.additions.elsewhere.push(matches);
        }
        Ok(conditions)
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
            let values = &mut conditions.column_values;
            values.extend([wanted.value.clone(), payload_pattern(&wanted.name, &wanted.value)]);
            let (value, pattern) = (values.len() - 1, values.len());
            let or_payload = match self.inner.library.job.payload.as_ref().filter(|_| wanted.or_in_payload)
            {
                Some(payload) => format!(" or ({payload})::text ~ ($17::text[])[{pattern}]"),
                None => String::new(),
            };
            let value = format!("($17::text[])[{value}]");
            let name = quote_literal(&wanted.name);
            conditions.additions.in_job_table.push(format!("({}{or_payload})", column.is(&value)));
            conditions.additions.elsewhere.push(format!("(to_jsonb(t) ->> {name} = {value}{or_payload})"));
        }
        Ok(())
    }
}

impl Conditions {
    pub(in crate::queue) fn add_to(&self, sql: &str) -> String {
        self.additions.add_to(sql)
    }

    /// `live`: whether leases that haven't expired match.
    pub(in crate::queue) fn params<'a>(&'a self, limit: &'a i64, live: &'a bool) -> Vec<Param<'a>> {
        let only = &self.only;
        vec![
            (limit, Type::INT8),
            (&only.job_type, Type::TEXT),
            (&only.workers, Type::TEXT_ARRAY),
            (&only.error, Type::TEXT),
            (&only.older_than_s, Type::FLOAT8),
            (&only.cause, Type::TEXT),
            (live, Type::BOOL),
            (&self.added[0], Type::TIMESTAMPTZ),
            (&self.added[1], Type::TIMESTAMPTZ),
            (&self.text, Type::TEXT),
            (&self.in_payload, Type::TEXT),
            (&self.ended[0], Type::TIMESTAMPTZ),
            (&self.ended[1], Type::TIMESTAMPTZ),
            (&self.state, Type::TEXT),
            (&only.has_failed, Type::BOOL),
            (&only.is_unclaimable, Type::BOOL),
            (&self.column_values, Type::TEXT_ARRAY),
        ]
    }

    /// What the server doesn't compare.
    pub(in crate::queue) fn accept(&self, id: &str, state: Option<JobState>, error: &str) -> bool {
        self.only.cause.as_ref().is_none_or(|cause| has_cause(error, cause))
            && self.ids.as_ref().is_none_or(|ids| ids.contains(id))
            && self.searched_state.is_none_or(|wanted| state == Some(wanted))
    }

    pub(super) fn wants(&self, state: JobState) -> bool {
        self.state.is_none_or(|word| word == state.word())
    }

    /// The text, if it's the only condition. It may be an id.
    pub(super) fn bare_text(&self) -> Option<&str> {
        let bare = JobMatch { search: self.only.search.clone(), ..JobMatch::default() };
        self.text.as_deref().filter(|_| self.only == bare)
    }
}

/// A regular expression that finds this JSON field and value in a payload's text, whatever the column's type.
fn payload_pattern(field: &str, value: &str) -> String {
    let quote = |text: &str| {
        let mut out = String::new();
        for c in text.chars() {
            if c.is_ascii() && !c.is_ascii_alphanumeric() {
                out.push('\\');
            }
            out.push(c);
        }
        out
    };
    let (field, value) = (quote(field), quote(value));
    format!(r#""{field}"\s*:\s*("{value}"|{value}\s*[],}}])"#)
}
