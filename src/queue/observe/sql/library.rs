//! Statements for the monitor: the list of all, the first due jobs, and the trials for indexes.
//!
//! Every statement reads a limited number of rows from each `RowSource`. Figures without a suitable index are
//! [`MissingFigures`]: they read as null, and the lists of their states read only the pages that the sampler names.

use super::job_match::Additions;
use super::longest_wait::UNORDERED_JOBS;
use crate::model::JobState;
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::profile::FIRST_DUE_TIME;
use crate::queue::profile::{PausesSql, RowSource};
use crate::queue::sql::{LibraryBuilder, Statements};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{LIMIT, MARK, Parameter, WANTED_ID};

/// The limit with which an order is tried. With a large one, the planner would rather sort a table of middling size.
const ORDER_TRIAL: i64 = 100;

/// The statement's execution time so far, in seconds. It follows the other columns, so it's evaluated after them.
pub(super) const TOOK: &str =
    "extract(epoch from clock_timestamp() - statement_timestamp())::float8 as took";

impl LibraryBuilder<'_> {
    pub(in crate::queue) fn monitor_statements(&self, missing: &MissingFigures) -> Statements {
        // For the statements that read only the first jobs of a state.
        let lists = LibraryBuilder { placed: missing.placed(), ..*self };
        let id = WANTED_ID.to_string();
        Statements {
            activity: self.activity(&lists, missing),
            counts: Some(self.usual_groups(missing, false)),
            counts_from_marks: Some(self.usual_groups(missing, true)),
            oldest_ready: Some(self.edge(JobState::Ready, missing.has(Part::Oldest))),
            next_scheduled: Some(self.edge(JobState::Scheduled, missing.has(Part::Next))),
            leases: lists.leases(missing).as_deref().map(Statement::new),
            locked_rows: lists.locked_rows(missing),
            job_log: self.job_log(),
            jobs: self.search_states(&self.indexed_states(missing), true, missing, &Additions::default()),
            first_of_type: self.first_of_type(missing),
            job_lockers: Some(self.job_lockers()),
            ahead: Some(self.ahead()),
            job: Some(Statement::new(&self.job_with_id(&id, false))),
            job_with_payload: Some(Statement::new(&self.job_with_id(&id, true))),
            ..Statements::default()
        }
    }

    /// Statements whose plans show which figures lack an index.
    pub(in crate::queue) fn trials(&self) -> Vec<(Part, Statement)> {
        let all = MissingFigures::default();
        let count = |state| format!("select ({})", self.count(state));
        let mut out = vec![
            (Part::Ready, count(JobState::Ready)),
            (Part::Scheduled, count(JobState::Scheduled)),
            (Part::Running, count(JobState::Running)),
            (Part::Failed, count(JobState::Failed)),
            (Part::Expired, self.expired()),
            // Infinite times are rare, but skipping them would look like a filter that drops most rows.
            (Part::Oldest, self.firsts(JobState::Ready, false)),
            (Part::Next, self.firsts(JobState::Scheduled, false)),
        ];
        out.extend(self.leases(&all).map(|sql| (Part::Leases, sql)));
        let optional = OPTIONAL.into_iter().filter(|(_, state)| !self.l.sources(*state).is_empty());
        out.extend(optional.map(|(figure, state)| (figure, count(state))));
        out.extend(ORDERED.map(|(figure, state)| {
            let unioned = self.select_each(state, "\nunion all\n", |source| {
                let order = self.order_by(source, state, &all);
                format!("(select {} from {}{order} limit {ORDER_TRIAL})", self.id(), self.rows(source))
            });
            (figure, unioned)
        }));
        out.retain(|(_, sql)| !sql.is_empty());
        out.into_iter().map(|(figure, sql)| (figure, Statement::new(&sql))).collect()
    }

    pub(in crate::queue) fn rows(&self, source: &RowSource) -> String {
        match self.placed.iter().find(|state| self.l.sources(**state).contains(source)) {
            Some(state) => self.rows_on_pages(*state, source),
            None => format!("{} where {}", self.from(source), self.is(source)),
        }
    }

    /// Condition that skips jobs before a [`crate::queue::ReadFrom`] mark. Only plain tables use marks. The condition
    /// must not contain an OR, or the server would scan the index from the start.
    pub(super) fn since_mark(&self, time: &str, mark: Parameter) -> String {
        if self.is_watched_through_sql() {
            return String::new();
        }
        format!(" and {time} >= to_timestamp({mark})")
    }

    /// A condition for each range of the index that has ready jobs. A zero time is before every mark.
    pub(super) fn due_since(&self) -> Vec<String> {
        let due = self.l.indexed_due();
        let from_mark = self.since_mark(due, MARK);
        if from_mark.is_empty() || self.l.stored_due.is_none() {
            return vec![from_mark];
        }
        vec![format!("{from_mark} and {due} >= {FIRST_DUE_TIME}"), format!(" and {due} < {FIRST_DUE_TIME}")]
    }

    /// A count up to `LIMIT` for each source. Only its plan is of interest.
    fn count(&self, state: JobState) -> String {
        if self.l.sources(state).is_empty() { "0::int8".to_owned() } else { self.count_if(state, "") }
    }

    fn count_if(&self, state: JobState, also: &str) -> String {
        self.select_each(state, " + ", |source| {
            // The order makes the planner take the index that has only these jobs.
            let order = source.order.as_ref().filter(|_| state == JobState::Ready);
            let order = order.map_or_else(String::new, |order| format!(" order by {order}"));
            format!(
                "(select count(*) from (select 1 from {}{also}{order} limit {LIMIT}) capped)",
                self.rows(source)
            )
        })
    }

    /// Finds expired leases, for the plan. Without an index on expiry, only the first running jobs are checked.
    fn expired(&self) -> String {
        let is_expired = self.is_expired();
        if self.description.has_leases_by_expiry {
            return format!("select {}", self.count_if(JobState::Running, &format!(" and {is_expired}")));
        }
        self.select_each(JobState::Running, " union all ", |source| {
            format!("(select {is_expired} from {} limit {LIMIT})", self.rows(source))
        })
    }

    /// Seconds since the first job of a state became due, or until it does, and the execution time.
    fn edge(&self, state: JobState, lacking: bool) -> Statement {
        if self.l.sources(state).is_empty() || lacking {
            return Statement::new(&format!("select null::float8 as seconds, {TOOK}"));
        }
        let firsts = self.firsts(state, true);
        let now = self.l.now();
        let interval =
            if state == JobState::Ready { format!("{now} - due") } else { format!("due - {now}") };
        Statement::new(&format!(
            "select (select extract(epoch from {interval})::float8 from ({firsts}) firsts order by due limit 1) as seconds,\n       \
             {TOOK}"
        ))
    }

    /// The first due time of each source of a state.
    fn firsts(&self, state: JobState, skips_infinite: bool) -> String {
        self.select_each(state, "\nunion all ", |source| {
            let (rows, due) = (self.rows(source), self.due(source));
            let from_mark =
                if state == JobState::Ready { self.since_mark(&due, MARK) } else { String::new() };
            let order = source.order.as_ref().unwrap_or(&due);
            let is_finite = if skips_infinite && source.order.is_none() {
                format!(" and isfinite({due})")
            } else {
                String::new()
            };
            let since = self.waits_since(source);
            if state == JobState::Ready && skips_infinite && self.may_begin_with_zero_times(source) {
                return format!(
                    "(select {since} as due from {rows}{from_mark} and {due} >= {FIRST_DUE_TIME} order by {due} limit 1)\nunion all \
                     (select {since} from {rows} and {due} < {FIRST_DUE_TIME} order by {due} limit {UNORDERED_JOBS})"
                );
            }
            let limit =
                if state == JobState::Ready && self.has_moving_due_times() { UNORDERED_JOBS } else { 1 };
            format!(
                "(select {since} as due from {rows}{from_mark}{is_finite} order by {order} limit {limit})"
            )
        })
    }

    /// ` order by …`, or an empty string if no index provides that order.
    pub(in crate::queue) fn order_by(
        &self,
        source: &RowSource,
        state: JobState,
        missing: &MissingFigures,
    ) -> String {
        let lacks_order = ORDERED.iter().any(|(figure, of)| *of == state && missing.has(*figure));
        if lacks_order && !self.placed.contains(&state) {
            return String::new();
        }
        match state {
            JobState::Ready | JobState::Scheduled => {
                format!(" order by {}", source.order.clone().unwrap_or_else(|| self.due(source)))
            }
            JobState::Running => {
                self.l.lease.order.as_ref().map_or_else(String::new, |o| format!(" order by {o}"))
            }
            JobState::Blocked => {
                source.order.as_ref().map_or_else(String::new, |o| format!(" order by {o}"))
            }
            JobState::Failed | JobState::Done | JobState::Cancelled => {
                source.order.as_ref().map_or_else(String::new, |o| format!(" order by {o} desc"))
            }
        }
    }

    /// The condition that a job is paused.
    pub(super) fn is_paused(&self, pauses: &PausesSql) -> String {
        let is_in = |name: String, list: &str| {
            format!("{name} = any (array(select p.name::text from ({list}) p(name)))")
        };
        let queue = if self.l.job.queue.is_some() { self.queue() } else { self.kind_alone() };
        let mut is_paused = is_in(queue, &pauses.list);
        if let Some(kinds) = &pauses.kinds {
            is_paused += &format!(" or {}", is_in(self.kind_alone(), kinds));
        }
        if !self.is_watched_through_sql() {
            // In pgwake's own tables, the empty type stands for all.
            is_paused += &format!(" or {}", is_in("''".to_owned(), &pauses.list));
        }
        is_paused
    }
}

/// States that only some queues have.
const OPTIONAL: [(Part, JobState); 2] =
    [(Part::Cancelled, JobState::Cancelled), (Part::Blocked, JobState::Blocked)];

/// States whose jobs are listed in order only if an index has that order.
const ORDERED: [(Part, JobState); 2] =
    [(Part::ReadyOrder, JobState::Ready), (Part::ScheduledOrder, JobState::Scheduled)];
