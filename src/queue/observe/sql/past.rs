//! The statements that sum up finished jobs, and the one that lists the recurring jobs.

use super::ends::HistorySource;
use crate::model::{JobState, Recurring, rows_to_read};
use crate::queue::plans::MissingFigures;
use crate::queue::profile::RecurringSql;
use crate::queue::sql::{LibraryBuilder, NAME};
use crate::queue::statement::parameters::{BELOW_ID, FURTHER_IDS, LIMIT};
use crate::queue::statement::{Statement, fill};

/// The newest spans of time that a type keeps: the minutes of an hour, the hours of a day, and enough for a usual gap.
pub(crate) const MOST_BUCKETS: usize = 150;
/// Rows that one statement returns.
pub(in crate::queue) const MOST_SUMS: usize = 10_000;
/// The ages in days at which a schedule's zone is looked up, to notice a change to or from summer time.
pub(crate) const ZONE_AGES: [i64; 6] = [0, 1, 2, 8, 32, 183];

impl LibraryBuilder<'_> {
    /// The finished jobs among those rows of the job table that meet `condition`.
    pub(in crate::queue) fn ends_in_table(&self, condition: &str) -> String {
        let done = self.is_in_state(JobState::Done);
        let died = format!("{} and not {}", self.has_died(), self.is_given_up());
        let end = format!("case when {done} then {} else {} end", self.success_time(), self.death_time());
        let is_own = match (self.only_queue(), &self.l.job.queue) {
            (Some(queue), Some(of)) => format!(" and ({of})::text = {queue}"),
            _ => String::new(),
        };
        // As a CASE, the states can't draw the planner to their own index.
        let outcome = format!("case when {done} then true when {died} then false end");
        let rows = format!("{} t where {condition} and {outcome} is not null{is_own}", self.p.relation());
        self.select_ends(&outcome, &end, &rows)
    }

    /// The finished jobs that no slice has: those in other tables, and all failed ones unless `has_slices`.
    pub(in crate::queue) fn ends_beside(&self, has_slices: bool, missing: &MissingFigures) -> Vec<String> {
        let mut selects = Vec::new();

        for source in self.failed_sources(missing).into_iter().filter(|it| it.from.is_some() || !has_slices)
        {
            let order = self.order_by(source, JobState::Failed, missing);
            let rows = format!("{}{order} limit {LIMIT}", self.rows(source));
            let outcome = format!("case when not {} then false end", self.is_given_up());
            selects.push(self.select_ends(&outcome, &self.death_time(), &rows));
        }
        selects
    }

    /// The newest `LIMIT` entries of a library's log.
    pub(in crate::queue) fn ends_in_log(&self, source: &HistorySource) -> Option<String> {
        let select = source.trial.as_ref().filter(|_| source.record.has_successes)?;
        let death = if source.record.tells_deaths { "false" } else { "null" };
        let now = "date_part('epoch', now())";
        Some(format!(
            "(select kind, queue, case outcome when 'succeeded' then true when 'failed' then {death} end,\n          \
             {now} - ago, {now} - started, {now} - due, false\n   \
             from {logged} l(job, kind, queue, outcome, ago, due, started))",
            logged = self.logged(select)
        ))
    }

    pub(in crate::queue) fn sums_of(&self, selects: &[String]) -> Statement {
        let sql = fill!(
            "activity/past.sql",
            ends = selects.join("\n  union all\n  "),
            kind = self.types.excerpt("r.kind", NAME),
            queue = self.types.excerpt("r.queue", NAME),
            buckets = MOST_BUCKETS,
            rows = rows_to_read(MOST_SUMS)
        );
        Statement::numbered(&[LIMIT], &sql)
    }

    /// In an application's table, a failure without a time counts from its job's creation.
    fn death_time(&self) -> String {
        let ended = self.ended(JobState::Failed);
        match self.l.job.created_at.as_ref().filter(|_| self.p.customs().dates_failures_by_creation) {
            Some(created) => format!("coalesce({ended}, {})", self.finite(Some(created))),
            None => ended,
        }
    }

    /// Without its end, a success counts from its start, or else from its due time.
    fn success_time(&self) -> String {
        let job = &self.l.job;
        match (&job.finished_at, &job.started_at) {
            (Some(finished), _) => self.l.to_timestamptz(finished),
            (None, Some(started)) => {
                format!(
                    "coalesce({}, {})",
                    self.l.to_timestamptz(started),
                    self.l.to_timestamptz(&job.run_at)
                )
            }
            (None, None) => self.l.to_timestamptz(&job.run_at),
        }
    }

    fn select_ends(&self, outcome: &str, end: &str, rows: &str) -> String {
        let job = &self.l.job;
        let seconds = |time: Option<&String>| match time {
            Some(time) => format!("date_part('epoch', {})", self.l.to_timestamptz(time)),
            None => "null::float8".to_owned(),
        };
        let queue = if job.queue.is_some() && job.kind.is_some() && job.queue != job.kind {
            self.queue()
        } else {
            "null::text".to_owned()
        };
        let is_due_time = match (&job.finished_at, &job.started_at) {
            (Some(_), _) => "false".to_owned(),
            (None, Some(started)) => format!("({started}) is null"),
            (None, None) => "true".to_owned(),
        };
        let is_due_time = format!(
            "case when {outcome} then {is_due_time} else ({}) is null end",
            self.ended(JobState::Failed)
        );
        // The sums use each column several times, and mustn't work it out again.
        format!(
            "(select {kind}, {queue}, {outcome}, date_part('epoch', {end}), {started}, {added}, {is_due_time}\n   \
             from {rows} offset 0)",
            kind = self.kind(),
            started = seconds(job.started_at.as_ref().filter(|_| job.finished_at.is_some())),
            added = seconds(job.created_at.as_ref().or(Some(&job.run_at)))
        )
    }

    pub(super) fn recurring(&self) -> Option<Statement> {
        let RecurringSql { select, .. } = self.l.recurring.first()?;
        let text =
            |name: &str| format!("{} as {name}", self.types.excerpt(&format!("r.{name}::text"), NAME));
        let time = |name: &str| {
            format!("case when isfinite(r.{name}::timestamptz) then r.{name}::timestamptz end as {name}")
        };
        let is_own = self.only_queue().map_or_else(String::new, |queue| {
            let column = if self.l.job.queue.is_some() { "queue" } else { "type" };
            format!(" and coalesce(r.{column}::text, {queue}) = {queue}")
        });
        let sql = fill!(
            "activity/recurring.sql",
            select,
            is_own,
            texts = ["name", "queue", "type", "schedule", "zone"].map(text).join(", "),
            times = ["last_run", "next_run", "known_since"].map(time).join(",\n       "),
            most = rows_to_read(Recurring::MOST)
        );
        // A library whose schedules are only in its jobs finds them by these.
        Some(Statement::numbered(&[LIMIT, BELOW_ID, FURTHER_IDS], &sql))
    }
}
