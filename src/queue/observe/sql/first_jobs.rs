//! Statements that follow the first waiting jobs by their ids.

use super::library::TOOK;
use super::longest_wait::UNORDERED_JOBS;
use crate::model::{JobState, Trouble};
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::profile::FIRST_DUE_TIME;
use crate::queue::sql::{LibraryBuilder, NAME};
use crate::queue::statement::parameters::{LIMIT, MARK};
use crate::queue::statement::{Statement, fill};

/// A job that is in none of these is gone.
const FOLLOWED: [JobState; 7] = [
    JobState::Running,
    JobState::Ready,
    JobState::Scheduled,
    JobState::Blocked,
    JobState::Done,
    JobState::Failed,
    JobState::Cancelled,
];
/// A job with a longer id isn't followed.
const LONGEST_ID: u32 = 400;

impl LibraryBuilder<'_> {
    /// Reads the index that gives the oldest job, or else the pages that have ready jobs.
    /// In a table without due times, these are the jobs with the lowest ids, and all are due now.
    pub(super) fn first_in_line(&self, missing: &MissingFigures) -> Option<Statement> {
        let is_undated = matches!(self.l.unknown_times.due, Some(Trouble::NotApplicable(_)))
            && !missing.has(Part::Ready);
        let is_on_pages =
            self.placed.contains(&JobState::Ready) && missing.unrecorded(Part::Oldest).is_none();
        if missing.has(Part::Oldest) && !is_undated && !is_on_pages
            || self.l.sources(JobState::Ready).is_empty()
        {
            return None;
        }
        let now = self.l.now();
        let named_queue = self.types.excerpt(&self.named_queue(), NAME);
        let sources = self.select_each(JobState::Ready, "\n  union all\n  ", |source| {
            let (due, order) = match is_undated {
                true => (now.to_string(), self.l.job.id.clone()),
                false => (self.due(source), source.order.clone().unwrap_or_else(|| self.due(source))),
            };
            let since = if is_undated { due.clone() } else { self.waits_since(source) };
            let attempts = Self::whole(self.l.job.attempts.as_ref());
            let select =
                format!("select {}, {since}, {attempts}, {named_queue}, {} from {}", self.id(), self.last_run(), self.rows(source));
            let mark = format!("{now} - make_interval(secs => date_part('epoch', now()) - {MARK})");
            let limit = if self.has_moving_due_times() { UNORDERED_JOBS.to_string() } else { LIMIT.to_string() };
            if is_undated || !self.may_begin_with_zero_times(source) {
                let due = self.l.unless_zero(&due);
                return format!("({select}\n   and {due} >= {mark} order by {order} limit {limit})");
            }
            format!(
                "({select}\n   and {due} >= greatest({mark}, {FIRST_DUE_TIME}) order by {order} limit {limit})\n  union all\n  \
                 (select * from ({select}\n   and {due} < {FIRST_DUE_TIME} order by {order} limit {UNORDERED_JOBS}) \
                 z(id, due, attempts, named_queue, last_run)\n   \
                 where z.due >= {mark})"
            )
        });
        let sql = fill!(
            "activity/first_jobs.sql",
            longest_id = LONGEST_ID,
            has_put_off_job = self.has_put_off_job(),
            now,
            took = TOOK,
            sources
        );
        Some(Statement::new(&sql))
    }

    fn last_run(&self) -> &str {
        self.l.job.last_run.as_deref().unwrap_or("null::int8[]")
    }

    /// The state of each job whose id is in the array `ids`. A job that's gone has no row.
    pub(in crate::queue::observe) fn followed_jobs(&self, ids: &str) -> Statement {
        const ID: &str = "pgwake_followed.id";
        let attempts = Self::whole(self.l.job.attempts.as_ref());
        let mut cases = String::new();
        let mut lookups = Vec::new();
        for state in FOLLOWED {
            let word = state.word();
            for source in self.l.sources(state) {
                if source.from.is_none() {
                    cases += &format!("\n     when {} then '{word}'", self.is(source));
                } else if !matches!(state, JobState::Done | JobState::Failed | JobState::Cancelled) {
                    // An archive may have other ids, or no index on them.
                    let rows = self.rows(source);
                    let by_id = self.by_id_in(source, ID);
                    lookups.push(format!(
                        "(select '{word}'::text, {attempts}, null::int8[] from {rows} and {by_id} limit 1)"
                    ));
                }
            }
        }
        if !cases.is_empty() {
            // With the states in the condition, the planner might prefer their index to the key.
            let table = self.p.relation();
            let by_id = self.by_id(ID);
            let mut columns = format!("case{cases} end, {attempts}");
            if let Some(given_up) = &self.l.job.given_up
                && self.has_state_in_table(JobState::Failed)
            {
                // Giving up may use up the attempts, without a run.
                let when = format!("when {} and ({given_up})", self.is_in_state(JobState::Failed));
                let cancelled = JobState::Cancelled.word();
                columns = format!(
                    "case {when} then '{cancelled}'{cases} end,\n     case {when} then null else {attempts} end"
                );
            }
            lookups.push(format!(
                "(select {columns}, {}\n   from {table} t where {by_id} limit 1)",
                self.last_run()
            ));
        }
        Statement::new(&fill!(
            "activity/followed_jobs.sql",
            ids,
            lookups = lookups.join("\n  union all\n  ")
        ))
    }
}
