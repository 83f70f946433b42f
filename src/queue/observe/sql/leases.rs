//! Selects the leases of the running jobs.

use crate::model::{JobState, Trouble};
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::profile::no_time;
use crate::queue::sql::{ID, LibraryBuilder, NAME};
use crate::queue::statement::parameters::{LEASE_MARK, LIMIT};

/// Number of running jobs to read when searching for the earliest lease expiries without an index on expiry.
const UNORDERED_LEASES: i64 = 2_000;

impl LibraryBuilder<'_> {
    /// The first `LIMIT` leases by their ends. `None` if they can't be listed.
    pub(super) fn leases(&self, missing: &MissingFigures) -> Option<String> {
        let is_placed = self.placed.contains(&JobState::Running);
        if missing.has(Part::Leases) && !is_placed
            || self.plain_table().is_some_and(|table| !table.has_lease())
        {
            return None;
        }
        let sources = self.l.sources(JobState::Running);
        let (order, limit) = match &self.l.lease.order {
            Some(order) => (format!(" order by {order}"), LIMIT.to_string()),
            None => (String::new(), format!("greatest({LIMIT}, {UNORDERED_LEASES})")),
        };
        let is_in_order = sources.len() == 1 && self.l.lease.order.is_some();
        let marks = if is_in_order { self.leased_since() } else { vec![String::new()] };
        let columns = self.lease_columns();
        let mut selects = Vec::new();
        for source in sources {
            for from_mark in &marks {
                selects.push(format!(
                    "select {columns} from {}{from_mark}{order} limit {limit}",
                    self.rows(source)
                ));
            }
        }
        let merging = if is_in_order {
            String::new()
        } else {
            format!("\norder by until nulls last, id limit {LIMIT}")
        };
        Some(format!(
            "select * from (\n\
             ({selects})\n\
             ) l(id, token, holder, kind, until, attempts, most, queue, started, expiries, hint, timeout, unlocked, beat, \
             due, has_successor){merging}",
            selects = selects.join(")\nunion all\n(")
        ))
    }

    /// Two conditions for running jobs: the lease expires at or after the mark, or it has no expiry and no mark is set.
    pub(super) fn leased_since(&self) -> Vec<String> {
        if !self.plain_table().is_some_and(|table| table.has_lease()) {
            return vec![String::new()];
        }
        let until = &self.l.lease.until;
        vec![
            self.since_mark(until, LEASE_MARK),
            format!(" and {until} is null and {LEASE_MARK} = '-infinity'"),
        ]
    }

    fn lease_columns(&self) -> String {
        let (job, lease) = (&self.l.job, &self.l.lease);
        // `leases` names them. A name here could capture one in the profile's order.
        format!(
            "{id}, {token}, {holder}, {kind},\n       \
             {until}, {attempts}, {most}, {queue},\n       \
             {started}, {expiries} as expiries,\n       \
             {hint}, ({timeout})::float8, ({unlocked})::bool,\n       \
             {beat}, {due} as due, ({has_successor})::bool",
            id = self.types.excerpt(&self.id(), ID),
            token = self.types.excerpt(&self.token(), ID),
            holder = self.text(Some(&lease.holder), NAME),
            kind = self.types.excerpt(&self.kind(), NAME),
            until = self.finite(Some(&lease.until)),
            attempts = Self::whole(job.attempts.as_ref()),
            most = Self::whole(job.max_attempts.as_ref()),
            queue = self.queue_of_kind(),
            started = self.finite(self.run_start().as_ref()),
            expiries = Self::whole(job.expiries.as_ref()),
            hint = self.start_hint(),
            timeout = job.timeout.as_deref().unwrap_or("null"),
            unlocked = job.has_lost_lock.as_deref().unwrap_or("null"),
            has_successor = job.has_successor.as_deref().unwrap_or("null"),
            beat = self.finite(job.heartbeat_at.as_ref()),
            due = self.due_of_run()
        )
    }

    /// A lease begins when it was taken, even if its job hasn't started.
    pub(super) fn run_start(&self) -> Option<String> {
        match (&self.l.job.started_at, &self.l.job.running_since) {
            (Some(started), Some(taken)) => Some(format!("coalesce({started}, {taken})")),
            (started, taken) => started.clone().or_else(|| taken.clone()),
        }
    }

    fn due_of_run(&self) -> String {
        if self.l.unknown_times.due.is_some() { no_time() } else { self.finite(Some(&self.l.job.run_at)) }
    }

    /// For a running job without a start time, the latest of its other times.
    fn start_hint(&self) -> String {
        let job = &self.l.job;
        if matches!(self.l.unknown_times.due, Some(Trouble::Skipped(_))) {
            return no_time();
        }
        let mut times: Vec<&String> = job.updated_at.iter().collect();
        if let Some(due) = self.l.due_time()
            && *due != self.l.lease.until
            && Some(due) != job.created_at.as_ref()
        {
            times.push(due);
        }
        let mut applies = format!("({}) is null", self.run_start().unwrap_or_else(no_time));
        if times.is_empty() {
            // The creation says nothing about a later attempt.
            applies += &format!(" and coalesce({}, 0) <= 1", Self::whole(job.attempts.as_ref()));
        }
        let mut times: Vec<String> = times.into_iter().map(|time| self.finite(Some(time))).collect();
        times.push(self.finite(job.created_at.as_ref()));
        format!("case when {applies} then greatest({}) end", times.join(", "))
    }
}
