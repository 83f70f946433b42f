//! How pgwake's worker finds its jobs in a table whose profile names columns, unless it's served like pgwake's own.
//!
//! These are pieces for the statements in `work/sql`, which explain the parameters.

use std::collections::HashSet;

use super::layout::Role;
use super::layout_sql::{LayoutSql, any};
use super::library::Library;
use super::template::JOB_ID;
use super::work_writes::{WorkWrites, name_in};
use super::writes::Transition;
use super::{Column, Layout, WorkTable};
use crate::model::JobState;
use crate::queue::statement::parameters::{HOLDER, TOKEN};
use crate::text::quote_ident;

/// A shorter column can't tell workers or claims apart.
const SHORTEST_NAME: i32 = 12;

#[derive(Clone, Debug)]
pub(in crate::queue) struct WorkSql {
    /// The profile's layout, with the words that a worker writes where that has none.
    pub layout: Layout,
    pub id: String,
    pub by_id: String,
    /// What differs between two claims of a job. `None` if no column does, so that the row's version has to do.
    pub token: Option<String>,
    /// Whether a running row has the `HOLDER` or the `TOKEN`. `None` without such a column.
    pub is_own: Option<String>,
    pub is_ready: String,
    pub is_running: String,
    /// The same, but no partial index matches it. See [`WorkTable::is_running_by_key`].
    pub is_running_by_key: String,
    pub is_failed: String,
    /// Whether a job waits, but is skipped because it has had its attempts. `None` if no job ever is.
    pub is_at_limit: Option<String>,
    /// Whether an open transaction holds each job, whose row stays ready meanwhile.
    pub locks_rows: bool,
    pub deletes_done: bool,
    pub records_failures: bool,
    /// Whether a job will be ready when its time has come.
    pub is_later: String,
    /// The due time with a zone. It's never null.
    pub due: String,
    pub due_order: String,
    /// The order of claims, if the profile gives one.
    pub own_order: Option<String>,
    /// The index with which a claim passes over no finished row. `None` if the table keeps none.
    pub claim_index: Option<ClaimIndex>,
    pub lease_end: Option<LeaseEnd>,
    /// Whether a job became due later than it was created, so that no wake-up announced it.
    pub is_timed: String,
    pub holds_delays: bool,
    pub writes: WorkWrites,
}

#[derive(Clone, Debug)]
pub(in crate::queue) struct ClaimIndex {
    pub create: String,
    /// The columns that tell finished rows from the others.
    pub state_columns: Vec<String>,
}

#[derive(Clone, Debug)]
pub(in crate::queue) struct LeaseEnd {
    /// With a zone.
    pub time: String,
    /// Whether the job is running, its lease has an end, and nobody has cancelled it.
    pub is_leased: String,
    pub is_over: String,
}

impl WorkSql {
    pub(in crate::queue) fn is_expired(&self) -> String {
        match &self.lease_end {
            Some(end) => format!("{} and {}", end.is_leased, end.is_over),
            None => "false".to_owned(),
        }
    }

    pub(in crate::queue) fn is_claimable(&self) -> String {
        format!("({} or {})", self.is_ready, self.is_expired())
    }

    /// That of claims.
    pub(in crate::queue) fn order(&self) -> &str {
        self.own_order.as_deref().unwrap_or(&self.due_order)
    }

    /// The condition that finds the job whose id this SQL returns.
    pub(in crate::queue) fn has_id(&self, id: impl std::fmt::Display) -> String {
        self.by_id.replace(JOB_ID, &id.to_string())
    }
}

impl LayoutSql<'_> {
    /// `kept` are the columns of a lease that the application leaves in finished jobs. The error says what's missing.
    pub(in crate::queue) fn work(self, kept: &[Role]) -> Result<WorkSql, String> {
        self.ensure_workable()?;
        let library = self.library();
        let mut due = "now()".to_owned();
        if library.unknown_times.due.is_none() {
            due = format!("coalesce({}, now())", library.to_timestamptz(&library.job.run_at));
        } else {
            // Nobody knows since when a job waits, but a later one still has its time.
            for time in self.due_columns().flat_map(|column| self.time_of(column)) {
                due = format!("greatest({due}, {})", library.to_timestamptz(&time));
            }
        }
        let mut is_timed = "false".to_owned();
        if let Some(created) = &library.job.created_at {
            is_timed = format!("{due} - interval '1 second' > {}", library.to_timestamptz(created));
        }
        let table = WorkTable { schema: &self.shape.schema, table: &self.shape.table, layout: self.layout };
        let mut is_running = table.is_running();
        let mut is_running_by_key = table.is_running_by_key();
        if !self.layout.holds_by_word() {
            is_running = self.is_in(JobState::Running);
            is_running_by_key = format!("coalesce({is_running}, false)");
        }
        Ok(WorkSql {
            layout: self.layout.clone(),
            is_running,
            is_running_by_key,
            is_failed: self.is_in(JobState::Failed),
            is_at_limit: self
                .at_stated_limit()
                .map(|limit| format!("{} and {limit}", self.is_in(JobState::Ready))),
            locks_rows: self.layout.locks_rows(),
            deletes_done: self.layout.deletes_done(),
            records_failures: self.records_failures(),
            id: library.job.id.clone(),
            by_id: library.job.by_id.clone(),
            token: self.claim_token(),
            is_own: self.is_own(),
            is_ready: self.waits_as(JobState::Ready),
            is_later: self.waits_as(JobState::Scheduled),
            due,
            due_order: self.due_order(&library),
            own_order: self.own_order(&library),
            claim_index: self.claim_index(),
            lease_end: self.end_of_claim(&library),
            is_timed,
            holds_delays: self.delay_column().is_some()
                && (self.records_failures() || !self.layout.locks_rows()),
            writes: self.work_writes(kept),
        })
    }

    /// The rows with a word for ready that count as ready, or as scheduled, and that have an attempt left.
    fn waits_as(self, state: JobState) -> String {
        let waiting = self.rules().into_iter().filter(|rule| rule.state == JobState::Ready);
        let by_time = waiting.flat_map(|rule| self.split_by_time(&rule));
        let waits = any(by_time.filter(|rule| rule.state == state).map(|rule| rule.condition));
        match self.at_stated_limit() {
            Some(limit) => format!("{waits} and ({limit}) is not true"),
            None => waits,
        }
    }

    /// By a bare column where possible, so that the application's index fits.
    fn due_order(self, library: &Library) -> String {
        let id = &library.job.id;
        let is_only_time = |time| self.due_substitute().is_none_or(|other| other == time);
        match self.column(Role::RunAt).or(self.column(Role::CreatedAt)) {
            None => id.clone(),
            Some(time) if time.not_null || time.default.is_some() && is_only_time(time) => {
                format!("{}, {id}", time.sql())
            }
            Some(time) if time.kind.is_time() && library.unknown_times.due.is_none() => {
                format!("{}, {id}", library.job.run_at)
            }
            Some(time) => format!("{} nulls first, {id}", time.sql()),
        }
    }

    fn own_order(self, library: &Library) -> Option<String> {
        let mut keys = Vec::new();
        for key in self.layout.sort_keys() {
            let column = self.shape.column(key.column)?;
            keys.push(column.sql() + direction(column, key.is_descending));
            // Later keys would only keep the key's index from giving the order.
            if self.shape.key == [column.name.as_str()] {
                return Some(keys.join(", "));
            }
        }
        (!keys.is_empty()).then(|| format!("{}, {}", keys.join(", "), self.due_order(library)))
    }

    /// It has the columns of the claim's order, up to the key.
    fn claim_index(self) -> Option<ClaimIndex> {
        if self.layout.deletes_done() {
            return None;
        }
        let unfinished = self.unfinished_rows()?;
        let mut order = Vec::new();
        for key in self.layout.sort_keys() {
            order.push((self.shape.column(key.column)?, key.is_descending));
        }
        order.extend(self.column(Role::RunAt).or(self.column(Role::CreatedAt)).map(|time| (time, false)));
        order.extend(self.shape.key.iter().filter_map(|name| Some((self.shape.column(name)?, false))));
        let mut seen = HashSet::new();
        let mut columns = Vec::new();
        for (column, is_descending) in order {
            if seen.insert(&column.name) {
                columns.push(quote_ident(&column.name) + direction(column, is_descending));
            }
            if self.shape.key == [column.name.as_str()] {
                break;
            }
        }
        let is_state = |name: &&String| unfinished.contains(&format!("t.{}", quote_ident(name)));
        let names = self.shape.columns.iter().map(|column| &column.name);
        (!columns.is_empty()).then(|| ClaimIndex {
            create: format!(
                "create index concurrently on {} ({}) where {}",
                self.shape.relation(),
                columns.join(", "),
                unfinished.replace("t.\"", "\"")
            ),
            state_columns: names.filter(is_state).cloned().collect(),
        })
    }

    fn end_of_claim(self, library: &Library) -> Option<LeaseEnd> {
        if self.layout.locks_rows() {
            return None;
        }
        let until = self.column(Role::LockedUntil)?;
        let mut is_leased = format!("{} and {}", self.is_in(JobState::Running), until.marks(true));
        for mark in self.cancel_marks() {
            is_leased += &format!(" and {}", mark.marks(false));
        }
        Some(LeaseEnd {
            time: library.to_timestamptz(&library.lease.until),
            is_leased,
            is_over: format!("{} < {}", until.sql(), self.now_in(until)?),
        })
    }

    /// Attempts alone don't identify a claim, because the application's workers may not count theirs.
    fn claim_token(self) -> Option<String> {
        if self.layout.locks_rows() {
            // A lock changes neither. So a result that has lost its connection can still be written, if nobody else has.
            return Some("concat(t.xmin, t.ctid, t.tableoid)".to_owned());
        }
        let mut is_unique = self.is_own().is_some();
        let mut parts = Vec::new();
        for role in [Role::LeaseToken, Role::LockedBy, Role::Attempts, Role::LockedAt, Role::StartedAt] {
            let Some(column) = self.column(role) else { continue };
            // A column that's also the heartbeat changes while the job runs.
            let is_shared = self.layout.roles().any(|(other, name)| other != role && name == column.name);
            if is_shared || self.layout.written(Transition::Claim, &column.name).is_some() {
                continue;
            }
            if column.kind.is_time() {
                parts.push(format!("date_part('epoch', {})", column.sql()));
                let has_milliseconds = !(0..3).contains(&column.precision) && column.base_type != "date";
                is_unique |= has_milliseconds && self.now_in(column).is_some();
            } else {
                parts.push(column.sql());
            }
        }
        (is_unique && !parts.is_empty()).then(|| format!("concat_ws('#', {})", parts.join(", ")))
    }

    fn is_own(self) -> Option<String> {
        for (role, text) in [(Role::LeaseToken, TOKEN), (Role::LockedBy, HOLDER)] {
            if let Some(column) = self.column(role)
                && self.layout.written(Transition::Claim, &column.name).is_none()
                && column.max_length().is_none_or(|length| length >= SHORTEST_NAME)
                && let Some(name) = name_in(column, role, text)
            {
                return Some(format!("{} = {name}", column.sql()));
            }
        }
        None
    }
}

fn direction(column: &Column, is_descending: bool) -> &'static str {
    match (is_descending, column.not_null) {
        (false, _) => "",
        (true, true) => " desc",
        (true, false) => " desc nulls last",
    }
}
