//! The statement that sums up the attempts that ended lately, for each place where a queue may record them.

use crate::model::{Attempts, JobState};
use crate::queue::plans::MissingFigures;
use crate::queue::profile::HistorySql;
use crate::queue::sql::{LibraryBuilder, NAME};

const ATTEMPTS: &str = include_str!("activity/attempts.sql");

/// One way to read the attempts.
#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct HistorySource {
    /// $1 limit of rows from each source, $2 limit of types.
    pub statement: String,
    /// The same attempts over time. $1 limit of rows from each source.
    pub last_hour: String,
    /// The same by job, with the failed jobs. It has the parameters of `statement`.
    pub last_jobs: String,
    /// The part of the statement that may lack an index. `None` if the primary key is enough.
    pub trial: Option<String>,
    /// Whether it's only worth using if an index has its order.
    pub needs_order: bool,
    /// Whether it finds every attempt of its time.
    pub is_whole: bool,
    /// Whether it would show successes.
    pub has_successes: bool,
    /// Whether those may have been deleted.
    pub may_delete: bool,
    /// Whether `last_jobs` has the successes, with their due times in place of their ends.
    pub is_dated_by_due: bool,
}

impl LibraryBuilder<'_> {
    /// The ways to read attempts, the best first. The last one has only the jobs that wait for a retry.
    pub(super) fn history_sources(&self, missing: &MissingFigures) -> Vec<HistorySource> {
        let described = self.l.history.iter().map(|history| HistorySource {
            trial: Some(history.select.clone()),
            is_whole: true,
            has_successes: true,
            may_delete: history.may_delete,
            ..self.history_source(Some(history), missing)
        });
        let has_successes = self.has_state_in_table(JobState::Done) && self.l.job.finished_at.is_some();
        let derived = |select: String, is_whole: bool| HistorySource {
            trial: is_whole.then(|| select.clone()),
            is_whole,
            has_successes,
            may_delete: true,
            ..self.history_source(Some(&HistorySql { select, ..HistorySql::default() }), missing)
        };
        let by_time = self.newest_by_time().map(|select| derived(select, true));
        let by_key = self.newest_by_key(missing).map(|select| derived(select, false));
        let by_time = by_time.map(|source| HistorySource { needs_order: by_key.is_some(), ..source });
        let retries = self.history_source(None, missing);
        let all = described.chain(by_time).chain(by_key).chain([retries]);
        let mut all: Vec<HistorySource> = all.filter(|source| !source.statement.is_empty()).collect();
        if let Some(select) = self.history_by_due(missing) {
            for source in all.iter_mut().filter(|source| !source.has_successes) {
                source.last_jobs = self.last_jobs(Some(&self.ended(&select)), missing);
                source.may_delete = true;
                source.is_dated_by_due = true;
            }
        }
        all
    }

    /// A `history.select` for a table that keeps its successes, but not when they ended. Jobs count in the order of their
    /// due times, and one that waits for a retry from its creation.
    fn history_by_due(&self, missing: &MissingFigures) -> Option<String> {
        let job = &self.l.job;
        if !self.has_state_in_table(JobState::Done)
            || job.finished_at.is_some()
            || self.l.unknown_times.due.is_some()
        {
            return None;
        }
        let (done, failed) = (self.is_in_state(JobState::Done), self.has_failed_for_good());
        let retries = match self.has_failed().filter(|_| job.created_at.is_some()) {
            Some(has_failed) => format!(
                "({} or {}) and {has_failed}",
                self.is_in_state(JobState::Ready),
                self.is_in_state(JobState::Scheduled)
            ),
            None => "false".to_owned(),
        };
        let due = self.first_due();
        Some(format!(
            "select {id}, {queue}, {kind},\n          \
             case when {done} then 'succeeded' when {failed} or {retries} then 'failed' end,\n          \
             case when {done} or {failed} then {due} when {retries} then {created} end,\n          \
             {due}, {due}, {attempts}, null::text\n   from {rows}",
            id = job.id,
            queue = self.queue(),
            kind = job.kind.as_deref().unwrap_or("null::text"),
            created = job.created_at.as_ref().unwrap_or(&due),
            attempts = Self::whole(job.attempts.as_ref()),
            rows = self.newest_rows_by_key(missing)?,
        ))
    }

    fn has_failed_for_good(&self) -> String {
        let given_up = self.l.job.given_up.as_deref().unwrap_or("false");
        format!("{} and ({given_up}) is not true", self.is_in_state(JobState::Failed))
    }

    /// No job was due before it was created.
    fn first_due(&self) -> String {
        let job = &self.l.job;
        job.created_at.as_ref().map_or(job.run_at.clone(), |at| format!("greatest({}, {at})", job.run_at))
    }

    fn history_source(&self, history: Option<&HistorySql>, missing: &MissingFigures) -> HistorySource {
        let has_retries = history.is_some_and(|history| history.has_retries);
        let mut sources: Vec<String> = history.iter().map(|history| self.ended(&history.select)).collect();
        let last_jobs = self.last_jobs(sources.first().map(String::as_str), missing);
        sources.extend(self.retrying(has_retries, missing));
        if sources.is_empty() {
            return HistorySource::default();
        }
        let (statement, last_hour) = (self.attempts(&sources), self.last_hour(&sources, missing));
        HistorySource { statement, last_hour, last_jobs, ..HistorySource::default() }
    }

    fn attempts(&self, sources: &[String]) -> String {
        let fixed = ATTEMPTS
            .replace("{rate_span}", &Attempts::RATE_SPAN_S.to_string())
            .replace("{lately}", &Attempts::LATELY_S.to_string())
            .replace("{kind}", &self.types.excerpt("t.kind", NAME))
            .replace("{error}", &self.types.error_excerpt("x.error"));
        // This comes last, because the profile's SQL may contain anything.
        fixed.replace("{sources}", &sources.join("\n  union all\n  ")).trim_end().to_owned()
    }

    /// Turns the rows of a `history.select` into those of `seen`.
    fn ended(&self, select: &str) -> String {
        let job = &self.l.job;
        let kind = match (&job.queue, &job.kind) {
            (Some(queue), Some(kind)) if queue != kind => "concat_ws('/', h.queue::text, h.kind::text)",
            _ => "coalesce(h.kind::text, h.queue::text, '')",
        };
        // Entries of other queues stay, because they show how far back the rows go.
        let outcome = match self.only_queue().filter(|_| job.queue.is_some()) {
            Some(queue) => format!("case when h.queue::text = {queue} then h.outcome::text end"),
            None => "h.outcome::text".to_owned(),
        };
        format!(
            "(select h.job::text, {kind}, {outcome},\n          {at},\n          {due},\n          {started},\n          \
             h.attempts::int8, case when h.outcome::text = 'failed' then h.error::text end, false\n   \
             from ({select}) h(job, queue, kind, outcome, at, due, started, attempts, error))",
            at = self.ago("h.at"),
            due = self.ago("h.due"),
            started = self.ago("h.started"),
        )
    }

    /// Rows of `seen` for the first waiting jobs whose last attempt failed.
    fn retrying(&self, are_in_history: bool, missing: &MissingFigures) -> Vec<String> {
        let Some(has_failed) = self.has_failed() else { return Vec::new() };
        let outcome = if are_in_history { "null::text" } else { "'failed'::text" };
        let ago = self.failed_at().map_or_else(|| "null::float8".to_owned(), |at| self.ago(at));
        let error = format!("({})::text", self.error());
        let (id, kind, attempts) = (self.id(), self.kind(), Self::whole(self.l.job.attempts.as_ref()));
        let rows = self.first_rows(&[JobState::Scheduled, JobState::Ready], missing);
        let select = |rows| {
            format!(
                "(select {id}, {kind}, {outcome}, {ago}, null::float8, null::float8, {attempts}, {error}, true\n   \
                 from {rows} where {has_failed})"
            )
        };
        rows.into_iter().map(select).collect()
    }

    /// The condition that a waiting job's last attempt failed. `None` if the table doesn't say.
    pub(super) fn has_failed(&self) -> Option<String> {
        let job = &self.l.job;
        let condition = match (&job.has_failed, &job.attempts, &job.error) {
            (Some(condition), ..) => condition.clone(),
            (None, Some(attempts), Some(error)) => format!("({attempts}) > 0 and ({error}) is not null"),
            (None, Some(attempts), None) => format!("({attempts}) > 0"),
            (None, None, _) => return None,
        };
        Some(format!("({condition})"))
    }

    pub(super) fn failed_at(&self) -> Option<&String> {
        self.l.job.failed_at.as_ref().or(self.l.job.started_at.as_ref())
    }

    pub(super) fn has_state_in_table(&self, state: JobState) -> bool {
        self.l.sources(state).iter().any(|source| source.from.is_none())
    }

    pub(super) fn is_in_state(&self, state: JobState) -> String {
        let sources = self.l.sources(state).iter().filter(|source| source.from.is_none());
        let conditions: Vec<String> = sources.map(|source| format!("({})", source.condition)).collect();
        if conditions.is_empty() { "false".to_owned() } else { format!("({})", conditions.join(" or ")) }
    }

    /// A `history.select` over rows of the job table. `None` if they don't say when they ended.
    fn history_of_rows(&self, rows: &str) -> Option<String> {
        let job = &self.l.job;
        let done = self.is_in_state(JobState::Done);
        let failed = self.has_failed_for_good();
        let at = match (&job.finished_at, self.failed_at()) {
            (Some(finished), Some(failed_at)) => {
                format!("coalesce({finished}, case when {failed} then {failed_at} end)")
            }
            (Some(finished), None) => finished.clone(),
            (None, failed_at) => format!("case when {failed} then {} end", failed_at?),
        };
        let no_time = format!("nullif({0}, {0})", self.l.now());
        let due = self.first_due();
        Some(format!(
            "select {id}, {queue}, {kind},\n          \
             case when {done} then 'succeeded' when {failed} then 'failed' end,\n          \
             {at}, {due}, {started}, {attempts},\n          case when {failed} then ({error})::text end\n   from {rows}",
            id = job.id,
            queue = self.queue(),
            kind = job.kind.as_deref().unwrap_or("null::text"),
            started = job.started_at.as_ref().unwrap_or(&no_time),
            attempts = Self::whole(job.attempts.as_ref()),
            error = job.error.as_deref().unwrap_or("null"),
        ))
    }

    /// pgwake's own tables have no index on the end of a job.
    fn newest_by_time(&self) -> Option<String> {
        let finished = self.l.job.finished_at.as_ref().filter(|_| self.p.schema != "pgwake")?;
        let relation = self.p.relation();
        self.history_of_rows(&format!(
            "(select * from {relation} t where ({finished}) is not null order by ({finished}) desc limit $1) t"
        ))
    }

    fn newest_by_key(&self, missing: &MissingFigures) -> Option<String> {
        self.history_of_rows(&self.newest_rows_by_key(missing)?)
    }

    /// With a long backlog the newest rows are all still waiting, so it also reads back from where the workers are.
    fn newest_rows_by_key(&self, missing: &MissingFigures) -> Option<String> {
        let column = self.l.job.id.strip_prefix("t.")?.trim_matches('"');
        self.types.integers.iter().find(|name| *name == column)?;
        let (id, relation) = (&self.l.job.id, self.p.relation());
        let newest = format!("from {relation} t order by {id} desc");
        Some(format!(
            "(\n     (select * {newest} limit $1)\n     union all\n     \
             (select * from {relation} t where {id} <= ({reached})\n        \
             and {id} < (select {id} {newest} offset $1 - 1 limit 1)\n      \
             order by {id} desc limit $1)\n   ) t",
            reached = self.newest_reached(missing),
        ))
    }
}
