//! Statements for the monitor: the next due job, leases, and one job in full.
//!
//! Every statement reads a limited number of rows from each `RowSource`. Figures without a suitable index are
//! [`MissingFigures`]: they read as null, and the lists of their states read only the pages that the sampler names.

use super::job_match::Additions;
use crate::model::{JobState, Trouble};
use crate::postgres::raw_text;
use crate::queue::observe::inspect::PAYLOAD;
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::profile::{PausesSql, RowSource, no_time};
use crate::queue::sql::{ID, LibraryBuilder, NAME, Statements};

/// Number of running jobs to read when searching for the earliest lease expiries without an index on expiry.
const UNORDERED_LEASES: i64 = 2_000;

/// The limit with which an order is tried. With a large one, the planner would rather sort a table of middling size.
const ORDER_TRIAL: i64 = 100;

/// The statement's execution time so far, in seconds. It follows the other columns, so it's evaluated after them.
pub(super) const TOOK: &str =
    "extract(epoch from clock_timestamp() - statement_timestamp())::float8 as took";

impl LibraryBuilder<'_> {
    pub(in crate::queue) fn monitor_statements(&self, missing: &MissingFigures) -> Statements {
        // For the statements that read only the first jobs of a state.
        let lists = LibraryBuilder { placed: missing.placed(), ..*self };
        let leases = lists.leases(missing);
        Statements {
            activity: self.activity(&lists, missing),
            counts: self.usual_groups(missing, &leases, false),
            counts_from_marks: self.usual_groups(missing, &leases, true),
            oldest_ready: self.edge(JobState::Ready, missing.has(Part::Oldest)),
            next_scheduled: self.edge(JobState::Scheduled, missing.has(Part::Next)),
            leases,
            locked_rows: lists.locked_rows(missing),
            job_log: self.job_log(),
            jobs: self.search_states(&self.indexed_states(missing), true, missing, &Additions::default()),
            first_of_type: self.first_of_type(missing),
            job_lockers: self.job_lockers(),
            ahead: self.ahead(),
            job: self.job(false),
            job_with_payload: self.job(true),
            ..Statements::default()
        }
    }

    /// Statements whose plans show which figures lack an index.
    pub(in crate::queue) fn trials(&self) -> Vec<(Part, String)> {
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
            (Part::Leases, self.leases(&all)),
        ];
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
        out
    }

    pub(in crate::queue) fn rows(&self, source: &RowSource) -> String {
        match self.placed.iter().find(|state| self.l.sources(**state).contains(source)) {
            Some(state) => self.rows_on_pages(*state, source),
            None => format!("{} where {}", self.from(source), self.is(source)),
        }
    }

    /// Condition that skips jobs before a [`crate::queue::ReadFrom`] mark. Only plain tables use marks. The condition
    /// must not contain an OR, or the server would scan the index from the start.
    pub(super) fn since_mark(&self, time: &str, mark: &str) -> String {
        if self.p.library.is_some() {
            return String::new();
        }
        format!(" and {time} >= to_timestamp({mark}::float8)")
    }

    /// Two conditions for running jobs: the lease expires at or after the mark, or it has no expiry and no mark is set.
    pub(super) fn leased_since(&self, mark: &str) -> Vec<String> {
        if !self.p.has_lease() {
            return vec![String::new()];
        }
        let until = &self.l.lease.until;
        vec![self.since_mark(until, mark), format!(" and {until} is null and {mark}::float8 = '-infinity'")]
    }

    /// A count up to $1 for each source. Only its plan is of interest.
    fn count(&self, state: JobState) -> String {
        if self.l.sources(state).is_empty() { "0::int8".to_owned() } else { self.count_if(state, "") }
    }

    fn count_if(&self, state: JobState, also: &str) -> String {
        self.select_each(state, " + ", |source| {
            // The order makes the planner take the index that has only these jobs.
            let order = source.order.as_ref().filter(|_| state == JobState::Ready);
            let order = order.map_or_else(String::new, |order| format!(" order by {order}"));
            format!(
                "(select count(*) from (select 1 from {}{also}{order} limit $1) capped)",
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
            format!("(select {is_expired} from {} limit $1)", self.rows(source))
        })
    }

    /// Seconds since the first job of a state became due, or until it does, and the execution time. $1 mark for ready jobs.
    fn edge(&self, state: JobState, lacking: bool) -> String {
        if self.l.sources(state).is_empty() || lacking {
            return format!("select null::float8, {TOOK}");
        }
        let firsts = self.firsts(state, true);
        let now = self.l.now();
        let interval =
            if state == JobState::Ready { format!("{now} - due") } else { format!("due - {now}") };
        format!(
            "select (select extract(epoch from {interval})::float8 from ({firsts}) firsts order by due limit 1),\n       {TOOK}"
        )
    }

    /// The first due time of each source of a state. $1 mark for ready jobs.
    fn firsts(&self, state: JobState, skips_infinite: bool) -> String {
        self.select_each(state, "\nunion all ", |source| {
            let (rows, due) = (self.rows(source), self.due(source));
            let from_mark =
                if state == JobState::Ready { self.since_mark(&due, "$1") } else { String::new() };
            let order = source.order.as_ref().unwrap_or(&due);
            let is_finite = if skips_infinite && source.order.is_none() {
                format!(" and isfinite({due})")
            } else {
                String::new()
            };
            let since = self.waits_since(source);
            format!("(select {since} as due from {rows}{from_mark}{is_finite} order by {order} limit 1)")
        })
    }

    /// $1 limit, $2 mark.
    fn leases(&self, missing: &MissingFigures) -> String {
        const NAMES: &str = "l(id, token, holder, kind, until, attempts, most, queue, started, expiries, hint, timeout, unlocked, beat, due)";
        let is_placed = self.placed.contains(&JobState::Running);
        if missing.has(Part::Leases) && !is_placed || !self.p.shows_leases() {
            return String::new();
        }
        let lease = format!(
            "{id}, {token}, {holder}, {kind}, {until}, {attempts}, {max}, {queue}, {started}, {expiries} as expiries, \
             {hint}, ({timeout})::float8, ({unlocked})::bool, {beat}, {due} as due",
            due = self.due_of_run(),
            beat = self.finite(self.l.job.heartbeat_at.as_ref()),
            hint = self.start_hint(),
            timeout = self.l.job.timeout.as_deref().unwrap_or("null"),
            unlocked = self.l.job.has_lost_lock.as_deref().unwrap_or("null"),
            id = self.types.excerpt(&self.id(), ID),
            token = self.types.excerpt(&self.token(), ID),
            holder = self.text(Some(&self.l.lease.holder), NAME),
            kind = self.types.excerpt(&self.kind(), NAME),
            until = self.finite(Some(&self.l.lease.until)),
            attempts = Self::whole(self.l.job.attempts.as_ref()),
            max = Self::whole(self.l.job.max_attempts.as_ref()),
            queue = self.queue_of_kind(),
            started = self.finite(self.run_start()),
            expiries = Self::whole(self.l.job.expiries.as_ref()),
        );
        let leases = |source: &RowSource, from_mark: &str| {
            let (order, limit) = match &self.l.lease.order {
                Some(order) => (format!(" order by {order}"), "$1".to_owned()),
                None => (String::new(), format!("greatest($1, {UNORDERED_LEASES})")),
            };
            format!("select {lease} from {}{from_mark}{order} limit {limit}", self.rows(source))
        };
        match (self.l.sources(JobState::Running), &self.l.lease.order) {
            ([only], Some(_)) => {
                let parts = self.leased_since("$2");
                let parts: Vec<String> = parts.iter().map(|part| leases(only, part)).collect();
                format!("({})", parts.join(")\nunion all\n("))
            }
            _ => {
                let all =
                    self.select_each(JobState::Running, ")\nunion all\n(", |source| leases(source, ""));
                format!("select * from (\n({all})\n) {NAMES}\norder by until nulls last, id limit $1")
            }
        }
    }

    pub(super) fn run_start(&self) -> Option<&String> {
        self.l.job.started_at.as_ref().or(self.l.job.running_since.as_ref())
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
        let mut applies = format!("({}) is null", self.run_start().cloned().unwrap_or_else(no_time));
        if times.is_empty() {
            // The creation says nothing about a later attempt.
            applies += &format!(" and coalesce({}, 0) <= 1", Self::whole(job.attempts.as_ref()));
        }
        let mut times: Vec<String> = times.into_iter().map(|time| self.finite(Some(time))).collect();
        times.push(self.finite(job.created_at.as_ref()));
        format!("case when {applies} then greatest({}) end", times.join(", "))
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

    /// The columns of a job in a list.
    pub(super) fn listed(&self, kind: &str, due: &str, error: &str) -> String {
        let j = &self.l.job;
        format!(
            "{id} as id, {kind} as kind, {due} as due, {attempts} as attempts, {max} as most, {holder} as holder, {error} as error, \
             {expiries} as expiries",
            id = self.types.excerpt(&self.id(), ID),
            attempts = Self::whole(self.l.job.attempts.as_ref()),
            max = Self::whole(self.l.job.max_attempts.as_ref()),
            holder = self.text(Some(&self.l.lease.holder), NAME),
            expiries = Self::whole(j.expiries.as_ref()),
        )
    }

    /// Finds the id of the first job of type $1 (with or without the queue prefix). Waiting jobs come first.
    fn first_of_type(&self, missing: &MissingFigures) -> String {
        let only = self.kind_alone();
        let first = |state| {
            let of_sources = self.select_each(state, "\nunion all\n", |source| {
let (id, rows, kind) = (self.id(), self.rows(source), self.kind());
let (due, order) = (self.due(source), self.order_by(source, state, missing));
format!("(select {id} as pgwake_id, {due} as pgwake_due from {rows} and $1 in ({kind}, {only}){order} limit 1)")
});
            format!("(select pgwake_id from ({of_sources}) firsts order by pgwake_due limit 1)")
        };
        let usual = [JobState::Ready, JobState::Scheduled, JobState::Running, JobState::Failed];
        let optional = [JobState::Blocked, JobState::Cancelled].into_iter();
        let states = usual.into_iter().chain(optional.filter(|state| !missing.lacks_state(*state)));
        let firsts: Vec<String> =
            states.filter(|state| !self.l.sources(*state).is_empty()).map(first).collect();
        if firsts.is_empty() {
            return String::new();
        }
        format!("select * from (\n{}\n) one limit 1", firsts.join("\nunion all\n"))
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
        if self.p.library.is_none() {
            // In pgwake's own tables, the empty type stands for all.
            is_paused += &format!(" or {}", is_in("''".to_owned(), &pauses.list));
        }
        is_paused
    }

    /// Finds the transaction that has locked a job. $1 limit, $2 id.
    fn job_lockers(&self) -> String {
        let (relation, by_id) = (self.p.relation(), self.by_id("$2"));
        lockers_of(&format!("select t.xmax as x from {relation} t where {by_id}"))
    }

    /// Counts the ready jobs that were due before $2, up to the limit $1.
    fn ahead(&self) -> String {
        let earlier = self.select_each(JobState::Ready, "\nunion all\n", |source| {
            let due = self.l.to_timestamptz(&self.due(source));
            format!("(select 1 from {} and {due} < $2 limit $1)", self.rows(source))
        });
        format!("select count(*) from (select * from (\n{earlier}\n) a limit $1) capped")
    }

    /// Reads the job with id $1. States whose rows are in another table are checked first.
    fn job(&self, payload: bool) -> String {
        let columns = self.all_columns(payload);
        let select = |from: &str, state: &str, condition: &str| {
            format!(
                "(select {columns} from {from}, lateral (select {state}) one(pgwake_state) where {condition} limit 1)"
            )
        };
        let (mut selects, mut cases) = (Vec::new(), String::new());
        for (state, source) in
            JobState::ALL.iter().flat_map(|s| self.l.sources(*s).iter().map(move |r| (s, r)))
        {
            let (word, is) = (state.word(), self.is(source));
            match &source.from {
                Some(from) => {
                    let condition = format!("{} and {is}", self.by_id_in(source, "$1"));
                    selects.push(select(from, &format!("'{word}'::text"), &condition));
                }
                None => cases.push_str(&format!(" when {is} then '{word}'")),
            }
        }
        let state = if cases.is_empty() { "null::text".to_owned() } else { format!("case{cases} end") };
        selects.push(select(&format!("{} t", self.p.relation()), &state, &self.by_id("$1")));
        format!("select * from (\n{}\n) one limit 1", selects.join("\nunion all\n"))
    }

    /// The columns of one job in full. `pgwake_state` is its state.
    fn all_columns(&self, payload: bool) -> String {
        let j = &self.l.job;
        let shown = self.shown_payload();
        let stored =
            self.description.payload_bytes.as_deref().or(j.payload.as_deref()).or(shown.as_deref());
        let payload = match stored.zip(shown.as_ref()) {
            Some((stored, shown)) if payload => format!(
                "pg_column_size({stored})::int8 as p1, octet_length(({shown})::text)::int8 as p2, {} as p3",
                self.text(Some(shown), PAYLOAD)
            ),
            Some((stored, _)) => {
                format!("pg_column_size({stored})::int8 as p1, null::int8 as p2, null::text as p3")
            }
            None => "null::int8 as p1, null::int8 as p2, null::text as p3".to_owned(),
        };
        format!(
            "pgwake_state as state, {listed}, {status} as status, {key} as key, {created} as created, {finished} as finished, \
             case when pgwake_state = 'running' then {until} end as until, {payload}, {run_at} as run_at, {started} as started, \
             case when pgwake_state = 'blocked' then {waits_for} end as waits_for, {full_error} as full_error, {worker} as worker",
            full_error = self.types.full_error(self.error()),
            worker = self.text(Some(j.worker.as_ref().unwrap_or(&self.l.lease.holder)), NAME),
            waits_for = self.text(j.waits_for.as_ref(), NAME),
            listed = self.listed(
                &self.types.excerpt(&self.kind(), NAME),
                &self.finite(Some(&self.l.job.run_at)),
                &self.types.error_excerpt(self.error())
            ),
            status = self.text(Some(j.status.as_ref().unwrap_or(&"pgwake_state".to_owned())), NAME),
            key = self.text(j.key.as_ref(), NAME),
            created = self.finite(j.created_at.as_ref()),
            finished = self.end_on_page(),
            until = self.finite(Some(&self.l.lease.until)),
            run_at = self.finite(Some(&j.run_at)),
            started = self.finite(self.run_start()),
        )
    }

    /// Finds the transactions that have locked any of the first $1 ready jobs.
    fn locked_rows(&self, missing: &MissingFigures) -> String {
        let sources = self.l.sources(JobState::Ready).iter().filter(|source| source.from.is_none());
        let mut job = String::new();
        if self.l.holds_by_lock {
            let (id, kind) = (self.types.excerpt(&self.id(), ID), self.types.excerpt(&self.kind(), NAME));
            job = format!(", coalesce({id}, '') as job_id, coalesce({kind}, '') as job_kind");
        }
        let first = |source| {
            let (rows, order) = (self.rows(source), self.order_by(source, JobState::Ready, missing));
            format!("(select t.xmax as x{job} from {rows}{order} limit $1)")
        };
        let firsts: Vec<String> = sources.map(first).collect();
        if firsts.is_empty() || missing.lacks_state(JobState::Ready) {
            return String::new();
        }
        let due = firsts.join("\n  union all ");
        if self.l.holds_by_lock { holders_of(&due) } else { lockers_of(&due) }
    }
}

/// States that only some queues have.
const OPTIONAL: [(Part, JobState); 2] =
    [(Part::Cancelled, JobState::Cancelled), (Part::Blocked, JobState::Blocked)];

/// States whose jobs are listed in order only if an index has that order.
const ORDERED: [(Part, JobState); 2] =
    [(Part::ReadyOrder, JobState::Ready), (Part::ScheduledOrder, JobState::Scheduled)];

/// Finds the transactions that have rows locked. `due` selects the rows' `xmax` as `x`; $1 limit of transactions.
pub(super) fn lockers_of(due: &str) -> String {
    lockers_with(due, "", "")
}

/// Finds the transactions that have rows locked, with their jobs. `due` selects `x`, `job_id` and `job_kind`.
fn holders_of(due: &str) -> String {
    let jobs = ",\n         array_agg(job_id order by length(job_id), job_id) as ids, \
                array_agg(job_kind order by length(job_id), job_id) as kinds";
    let columns = format!(
        ",\n       h.ids, h.kinds, coalesce(a.xact_start, p.prepared) as since, a.backend_start, {} as role_name,\n       \
         coalesce(a.query_start < now() - interval '15 s', false) as is_silent",
        raw_text("a.usename::text", NAME)
    );
    lockers_with(due, jobs, &columns)
}

fn lockers_with(due: &str, sums: &str, columns: &str) -> String {
    format!(
        "with due as materialized (\n  {due}\n\
             ), held as (\n  \
               select l.pid, min(l.virtualtransaction) as vxid, count(*) as n{sums}\n  \
               from due join pg_locks l on l.locktype = 'transactionid' and l.granted and l.transactionid = due.x\n  \
               where exists (select from due where x <> '0') and l.pid is distinct from pg_backend_pid()\n  \
               group by l.pid, case when l.pid is null then l.virtualtransaction end\n\
             )\n\
             select (select count(*) from due), h.n, h.pid, {gid},\n       \
                    {who}, a.state,\n       \
                    extract(epoch from clock_timestamp() - coalesce(a.xact_start, p.prepared))::float8{columns}\n\
             from (select 1) one\nleft join held h on true\n\
             left join pg_stat_activity a on a.pid = h.pid\n\
             left join pg_prepared_xacts p on h.pid is null and p.transaction = any (array(\n  \
               select t.transactionid from pg_locks t\n  \
               where t.pid is null and t.locktype = 'transactionid' and t.virtualtransaction = h.vxid))\n\
             order by h.n desc nulls last, h.pid\nlimit $1",
        gid = raw_text("p.gid", NAME),
        who = raw_text("coalesce(a.application_name, p.owner::text)", NAME),
    )
}
