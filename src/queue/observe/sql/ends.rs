//! The statement that reads how attempts ended, for each place where a queue may record that.

use super::limits_of_type;
use crate::model::JobState;
use crate::queue::plans::MissingFigures;
use crate::queue::profile::HistorySql;
use crate::queue::sql::{LibraryBuilder, NAME};
use crate::queue::statement::parameters::LIMIT;
use crate::queue::statement::{Statement, fill};

const NO_ROWS: &str = "select null::text, null::text, null::text, null::text, null::float8, null::float8, null::float8, \
                       null::int8, null::text where false";
pub(in crate::queue) const NUMBER: &str =
    "case when octet_length(job) between 1 and 18 and ltrim(job, '0123456789') = '' then job::int8 end";
/// Stands in for an id that's no number.
pub(in crate::queue) const HASH: &str = "hashtextextended(job, 0) | (1::int8 << 63)";

/// What a source of ends can show.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Record {
    /// Whether it has successes, unless they were deleted.
    pub has_successes: bool,
    pub may_delete: bool,
    /// Whether old failures outlive the successes of their time.
    pub prunes_successes_first: bool,
    /// Whether it finds every attempt of its time. The newest rows by key miss old jobs that ended just now.
    pub is_whole: bool,
    /// Whether it has the failed attempts of jobs that wait for a retry.
    pub has_retries: bool,
    /// Whether it tells those from the last attempt of a job.
    pub tells_deaths: bool,
    /// Whether starts or due times stand in for the ends of successes. They give an order, but date no success.
    pub lacks_end_times: bool,
    /// Whether the jobs that failed for good can be listed.
    pub has_failed_jobs: bool,
    /// Whether it has only the last runs of recurring jobs. They show that a type fails, and say nothing about the queue.
    pub only_last_runs: bool,
    /// Those of the queue's `Ways`.
    pub customs: crate::model::Customs,
}

/// One way to read the ends.
#[derive(Clone, Debug)]
pub(in crate::queue) struct HistorySource {
    pub statement: Statement,
    /// The part of the statement that may lack an index. `None` if the primary key is enough.
    pub trial: Option<String>,
    /// Whether it's only worth using if an index has its order.
    pub needs_order: bool,
    pub record: Record,
}

impl LibraryBuilder<'_> {
    /// The ways to read ends, the best first. The last one has only the jobs that have failed or are retried.
    pub(super) fn history_sources(&self, missing: &MissingFigures) -> Vec<HistorySource> {
        let listed = self.failing_jobs(missing);
        let has_done_jobs = !self.l.sources(JobState::Done).is_empty();
        let of_lists = Record {
            may_delete: true,
            has_failed_jobs: self.lists_failed_jobs(missing),
            customs: self.p.customs(),
            ..Record::default()
        };
        let mut all = Vec::new();
        for (history, &tells_deaths) in self.l.history.iter().zip(&self.description.histories_tell_deaths) {
            let HistorySql { select, may_delete, has_retries, only_last_runs, .. } = history;
            all.push(HistorySource {
                statement: self.ends(Some(select), &listed),
                trial: Some(select.clone()),
                needs_order: false,
                record: Record {
                    has_successes: (!may_delete || has_done_jobs) && !only_last_runs,
                    only_last_runs: *only_last_runs,
                    may_delete: *may_delete,
                    prunes_successes_first: history.prunes_successes_first,
                    is_whole: true,
                    has_retries: *has_retries,
                    tells_deaths,
                    ..of_lists
                },
            });
        }
        let of_rows = Record {
            has_successes: self.has_state_in_table(JobState::Done) && self.dates_successes(),
            lacks_end_times: self.l.job.finished_at.is_none(),
            tells_deaths: true,
            ..of_lists
        };
        let by_key = self.newest_by_key(missing).filter(|_| of_rows.has_successes || self.dates_failures());
        if let Some(select) = self.newest_by_time() {
            all.push(HistorySource {
                statement: self.ends(Some(&select), &listed),
                trial: Some(select),
                needs_order: by_key.is_some(),
                record: Record { is_whole: true, ..of_rows },
            });
        }
        if let Some(select) = by_key {
            let statement = self.ends(Some(&select), &listed);
            all.push(HistorySource { statement, record: of_rows, trial: None, needs_order: false });
        }
        if !listed.is_empty() {
            let statement = self.ends(None, &listed);
            all.push(HistorySource { statement, record: of_lists, trial: None, needs_order: false });
        }
        all
    }

    pub(in crate::queue) fn dates_successes(&self) -> bool {
        self.l.job.finished_at.is_some() || self.l.unknown_times.due.is_none()
    }

    fn ends(&self, history: Option<&str>, listed: &[String]) -> Statement {
        let sql = fill!(
            "activity/ends.sql",
            number = NUMBER,
            logged = history.map_or_else(|| NO_ROWS.to_owned(), |select| self.logged(select)),
            listed = if listed.is_empty() { NO_ROWS.to_owned() } else { listed.join("\n  union all\n  ") },
            hash = HASH,
            limits = limits_of_type(),
            kind = self.types.excerpt("t.kind", NAME),
            queue = self.types.excerpt("t.queue", NAME),
            error = self.types.error_excerpt("x.error")
        );
        Statement::numbered(&[LIMIT], &sql)
    }

    /// Turns the rows of a `history.select` into those of `logged`.
    pub(super) fn logged(&self, select: &str) -> String {
        let job = &self.l.job;
        let (kind, queue) = match (&job.queue, &job.kind) {
            (Some(queue), Some(kind)) if queue != kind => {
                ("concat_ws('/', h.queue::text, h.kind::text)", "h.queue::text")
            }
            _ => ("coalesce(h.kind::text, h.queue::text, '')", "null::text"),
        };
        // Entries of other queues stay, because they show how far back the rows go.
        let outcome = match self.only_queue().filter(|_| job.queue.is_some()) {
            Some(queue) => format!("case when h.queue::text = {queue} then h.outcome::text end"),
            None => "h.outcome::text".to_owned(),
        };
        format!(
            "(select h.job::text, {kind}, {queue}, {outcome}, {at}, {due}, {started},\n          \
             h.attempts::int8, case when h.outcome::text in ('failed', 'retried') then h.error::text end\n   \
             from ({select}) h(job, queue, kind, outcome, at, due, started, attempts, error))",
            at = self.ago("h.at"),
            due = self.ago("h.due"),
            started = self.ago("h.started")
        )
    }

    pub(in crate::queue) fn has_state_in_table(&self, state: JobState) -> bool {
        self.l.sources(state).iter().any(|source| source.from.is_none())
    }

    pub(in crate::queue) fn is_in_state(&self, state: JobState) -> String {
        let sources = self.l.sources(state).iter().filter(|source| source.from.is_none());
        let conditions: Vec<String> = sources.map(|source| format!("({})", source.condition)).collect();
        if conditions.is_empty() { "false".to_owned() } else { format!("({})", conditions.join(" or ")) }
    }

    /// A `history.select` over rows of the job table. A job without an end counts from its start, or else from its due time.
    fn history_of_rows(&self, rows: &str) -> String {
        let job = &self.l.job;
        let done = self.is_in_state(JobState::Done);
        let given_up = job.given_up.as_deref().unwrap_or("false");
        let failed = format!("{} and ({given_up}) is not true", self.is_in_state(JobState::Failed));
        // No job was due before it was created.
        let due = job
            .created_at
            .as_ref()
            .map_or(job.run_at.clone(), |at| format!("greatest({}, {at})", job.run_at));
        let no_time = format!("nullif({0}, {0})", self.l.now());
        let started = job.started_at.as_ref().unwrap_or(&no_time);
        let failed_at = self.failed_at().unwrap_or(&no_time);
        let at = match &job.finished_at {
            Some(finished) => format!("coalesce({finished}, case when {failed} then {failed_at} end)"),
            None => format!(
                "case when {done} then coalesce({started}, {due}) when {failed} then coalesce({failed_at}, {due}) end"
            ),
        };
        format!(
            "select {id}, {queue}, {kind},\n          \
             case when {done} then 'succeeded' when {failed} then 'failed' end,\n          \
             {at}, {due}, {started}, {attempts},\n          \
             case when {failed} then ({error})::text end\n   \
             from {rows}",
            id = job.id,
            queue = self.queue(),
            kind = job.kind.as_deref().unwrap_or("null::text"),
            attempts = Self::whole(job.attempts.as_ref()),
            error = job.error.as_deref().unwrap_or("null")
        )
    }

    /// pgwake's own tables have no index on the end of a job.
    fn newest_by_time(&self) -> Option<String> {
        let finished = self.l.job.finished_at.as_ref().filter(|_| self.p.schema != "pgwake")?;
        let relation = self.p.relation();
        Some(self.history_of_rows(&format!(
            "(select {} from {relation} t where ({finished}) is not null order by ({finished}) desc limit {LIMIT}) t",
            self.row_columns()
        )))
    }

    pub(super) fn id_gaps(&self) -> Option<Statement> {
        if self.has_state_in_table(JobState::Done) && !self.dates_successes() {
            return None;
        }
        let (id, relation) = (self.description.id.is_whole.then_some(&self.l.job.id)?, self.p.relation());
        Some(Statement::new(&fill!("activity/id_gaps.sql", id, table = relation)))
    }

    fn newest_by_key(&self, missing: &MissingFigures) -> Option<String> {
        let id = self.description.id.is_whole.then_some(&self.l.job.id)?;
        let reached = self.newest_reached(missing);
        // With a long backlog the newest rows are all still waiting, so it also reads back from where the workers are.
        let rows = format!(
            "( (select * from {table} t order by {id} desc limit {LIMIT})\n     \
             union all (select * from {table} t where {id} <= ({reached})\n       \
             and {id} < (select {id} from {table} t order by {id} desc offset {LIMIT} - 1 limit 1)\n     \
             order by {id} desc limit {LIMIT}) ) t",
            table = self.p.relation()
        );
        Some(self.history_of_rows(&rows))
    }

    /// The newest job that workers have reached: a running job, or the first ready job.
    fn newest_reached(&self, missing: &MissingFigures) -> String {
        let id = &self.l.job.id;
        let mut reached = vec![format!("(select {id} as id from {} t where false)", self.p.relation())];
        for (state, limit) in [(JobState::Running, LIMIT.to_string()), (JobState::Ready, "1".to_owned())] {
            let sources = self.l.sources(state).iter().filter(|_| !missing.lacks_state(state));
            reached.extend(sources.map(|source| {
                let (rows, order) = (self.rows(source), self.order_by(source, state, missing));
                format!("(select {id} as id from {rows}{order} limit {limit})")
            }));
        }
        format!("select r.id from ({}) r order by r.id desc limit 1", reached.join(" union all "))
    }
}
