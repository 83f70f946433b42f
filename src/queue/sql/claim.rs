//! Statements that claim due jobs and find out when the next one is due.

use super::Builder;
use crate::queue::profile::AttemptsCount;
use crate::text::{quote_ident, quote_literal};

/// Largest payload that is sent with the claim, in bytes. Larger ones are fetched when the job starts.
const MAX_INLINE_PAYLOAD: u32 = 65_536;

/// The due jobs to choose from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Only {
    /// All: waiting jobs, and those whose lease expired.
    Due,
    /// Only waiting jobs, if they have an index of their own.
    Waiting,
    /// Waiting jobs that became due at exactly the times in [`Params::mark`].
    DueAt,
    /// The job whose id is in the parameter.
    One,
}

/// Maximum number of job types included in the count of unpaused jobs.
const MAX_TYPES: u32 = 1000;

/// Maximum number of expired leases that a claim considers, earliest expiry first.
const MAX_EXPIRED: u32 = 1_000;

/// The statement's execution time in seconds. Evaluated once, after everything else.
const TOOK: &str = "select date_part('epoch', clock_timestamp() - statement_timestamp())::text";

const LEASE_END: &str = "now() + make_interval(secs => $3)";

pub(super) struct Params {
    pub limit: &'static str,
    /// Skip jobs that were due before this time, in seconds since 1970.
    pub mark: &'static str,
    /// Ids to skip, or the id for [`Only::One`]. An empty text adds no condition.
    pub ids: &'static str,
    pub types: &'static str,
    /// 1 skips jobs whose payload is too large to come with the claim.
    pub small: &'static str,
    /// The comparison applied to the due time, such as `<= now()`.
    pub until: &'static str,
}

pub(super) const DUE_NOW: &str = "<= now()";

const CLAIM: Params =
    Params { limit: "$1", mark: "$4", ids: "$6", types: "$7", small: "$8", until: DUE_NOW };
const PICK: Params =
    Params { limit: "$1", mark: "$2", ids: "$3", types: "$4", small: "$5", until: DUE_NOW };
const EARLIEST: Params =
    Params { limit: "1", mark: "$1", ids: "$2", types: "$3", small: "$4", until: "< 'infinity'" };

impl Builder<'_> {
    /// $2 holder, $3 lease in seconds, $5 the token, and [`CLAIM`].
    ///
    /// MATERIALIZED enforces the limit under every plan. If the subquery is inlined into a join, it may run again for
    /// every outer row: it once locked 61 rows with LIMIT 5.
    pub(super) fn claim(&self, only: Only, is_typed: bool) -> String {
        let p = self.p;
        let c = &p.columns;
        if matches!(only, Only::Waiting | Only::DueAt)
            && p.has_index_per_state()
            && !self.types.is_partitioned
        {
            return self.claim_waiting(only, is_typed);
        }
        let suspect = match only {
            Only::One => "false".to_owned(),
            _ => format!("coalesce(({}) and ({}), false)", p.is_running(), p.is_suspect_when_expired()),
        };
        let columns = format!(
            "{place}, {id} as id, {due} as due, ({running}) as expired, ({timed}) as timed,\n         \
                      ({running}) and ({exhausted}) as exhausted,\n         \
                      {suspect} as suspect, {lease_end} as lease_end",
            lease_end = c.locked_until.as_ref().map_or_else(|| "0".to_owned(), |until| p.t(until)),
            place = self.place(),
            id = p.id(),
            due = p.claim_order(),
            running = p.is_running(),
            timed = self.is_timed(),
            exhausted = p.is_exhausted_when_expired(),
        );
        let mut set = self.set_claimed();
        if let Some(expiries) = &c.expiries {
            set.push(format!("{} = {} + d.expired::int", quote_ident(expiries), p.t(expiries)));
        }
        // Updating by ctid avoids a second lookup in the primary key. It's safe because this statement has the rows locked.
        // Id and partition are compared too, because a ctid is unique only within its partition. A row that another
        // transaction changed just before isn't in this snapshot, and waits for the next claim.
        let ctes = format!(
            "due as materialized (\n  {picked}\n\
             ), taken as (\n  \
               update {rel} t set {set}\n  from due d\n  where {at} and not d.exhausted and not d.suspect\n  {returning}\n\
             ), gave_up as (\n  \
               update {rel} t set {give_up}\n  from due d\n  where {at} and d.exhausted\n  \
               returning 1\n\
             )",
            picked = self.due_rows(only, is_typed, &columns, &CLAIM, " for no key update skip locked"),
            at = self.is_at("d"),
            rel = p.relation(),
            set = set.join(", "),
            returning = self.returning_claimed("d.expired", "d.timed", "d.due"),
            give_up = self.set_given_up().join(", "),
        );
        // The job that crashed a worker last has the latest expiry. It goes last, so that it can't keep the others waiting.
        let suspects = "(select json_agg(d.id::text order by d.lease_end)::text from due d \
                        where d.suspect and not d.exhausted)";
        self.read_claimed(&ctes, "from gave_up", suspects)
    }

    /// A cheaper claim for waiting jobs only. It needs no join and no check for leases that expired too often.
    fn claim_waiting(&self, only: Only, is_typed: bool) -> String {
        let p = self.p;
        let columns = format!("t.ctid as at, {} as id, {} as due", p.id(), p.run_at());
        let taken = format!(
            "taken as (\n  update {rel} t set {set}\n  where t.ctid = any (array(select d.at from (\n  {picked}\n  ) d))\n    and coalesce({status}::text, '') = {ready}\n  {returning}\n)",
            rel = p.relation(),
            set = self.set_claimed().join(", "),
            picked = self.due_rows(only, is_typed, &columns, &CLAIM, " for no key update skip locked"),
            // Recheck the status: a child table may be added at any time, and its rows can have the same ctids.
            status = p.status(),
            ready = quote_literal(&p.states.ready),
            returning = self.returning_claimed("false", &self.is_timed(), &p.run_at()),
        );
        self.read_claimed(&taken, "from (select) g where false", "null::text")
    }

    fn returning_claimed(&self, expired: &str, timed: &str, due: &str) -> String {
        let c = &self.p.columns;
        format!(
            "returning {sent_id} as id, {token} as token, {job_type} as job_type, case when {small} then {payload} end as payload, {small} as small, {key} as key,\n            \
                       {attempts} as attempts, {max} as max_attempts,\n            \
                       {expired} as expired, {timed} as timed, date_part('epoch', {due}::timestamptz) as due, {idempotency_key} as idempotency_key",
            sent_id = self.sent(Some(&c.id)),
            token = self.p.claim_token(),
            job_type = self.text_or_null(c.job_type.as_ref(), "text"),
            payload = self.text_or_null(c.payload.as_ref(), "text"),
            small = self.is_stored_small(),
            key = self.text_or_null(c.key.as_ref(), "text"),
            idempotency_key = self.text_or_null(c.idempotency_key.as_ref(), "text"),
            attempts = self.sent(c.attempts.as_ref()),
            max = self.sent(c.max_attempts.as_ref()),
        )
    }

    /// Returns the jobs in `taken`, or one row without a job. `gave_up` is a FROM clause for the jobs marked failed.
    /// `suspects` selects a JSON array with the ids of the jobs that were left to be claimed alone.
    fn read_claimed(&self, ctes: &str, gave_up: &str, suspects: &str) -> String {
        format!(
            "with {ctes}\n\
             select k.id, k.token, k.job_type, case when octet_length(k.payload) <= {MAX_INLINE_PAYLOAD} then k.payload end, k.key, k.attempts,\n       \
                    k.max_attempts, g.until, k.expired, k.timed, k.due, k.idempotency_key, g.n, g.took, not k.small or octet_length(k.payload) > {MAX_INLINE_PAYLOAD},\n       \
                    {suspects}\n\
             from (\n  \
               select count(*)::text as n, ({TOOK} from (select count(*) from taken) t) as took,\n         \
                      date_part('epoch', {LEASE_END})::text as until\n  {gave_up}\n\
             ) g left join taken k on true\nwhere {usual_path}",
            usual_path = self.usual_path_for_triggers(),
        )
    }

    /// Whether a job became due later than it was created, so that no wake-up announced it.
    fn is_timed(&self) -> String {
        let Some(created) = &self.p.columns.created_at else { return "false".to_owned() };
        // Adding a second to PostgreSQL's maximum timestamp would raise an error.
        format!(
            "case when {0} < '10000-01-01' then {1} > {0} + interval '1 second' else false end",
            self.p.t(created),
            self.p.run_at()
        )
    }

    /// The caller chooses the token, so that it can give the jobs back even if the response is lost. One token is
    /// enough for the whole claim, because it's always compared together with the id. Wrapping a value in `(select …)`
    /// evaluates it once instead of per row.
    fn set_claimed(&self) -> Vec<String> {
        let (p, c) = (self.p, &self.p.columns);
        let mut set = vec![format!("{} = {}", quote_ident(&c.status), self.state(&p.states.running))];
        set.extend(self.set(c.locked_by.as_ref(), "$2"));
        set.extend(self.set(c.locked_until.as_ref(), &format!("(select {LEASE_END})")));
        set.extend(self.set(c.lease_token.as_ref(), "(select $5::uuid)"));
        set.extend(self.set(c.started_at.as_ref(), "now()"));
        if p.attempts_count == AttemptsCount::Claims
            && let Some(attempts) = &c.attempts
        {
            set.push(format!("{} = {} + 1", quote_ident(attempts), p.t(attempts)));
        }
        set
    }

    fn set_given_up(&self) -> Vec<String> {
        let (p, c) = (self.p, &self.p.columns);
        let mut set = vec![format!("{} = {}", quote_ident(&c.status), self.state(&p.states.failed))];
        set.extend(p.clear_lease());
        let mut why = "'lease expired on the last attempt'".to_owned();
        if let Some(expiries) = &c.expiries {
            let next = format!("{} + 1", p.t(expiries));
            set.push(format!("{} = {next}", quote_ident(expiries)));
            why = format!("'lease expired ' || {next} || ' times without a result'");
        }
        // CONCAT leaves out a part that is null.
        let part = |words: &str, column: Option<&String>| {
            column.map_or_else(String::new, |column| format!(", '{words}' || {}::text", p.t(column)))
        };
        let holder = part("; held by ", c.locked_by.as_ref());
        let until =
            part(if holder.is_empty() { "; held until " } else { " until " }, c.locked_until.as_ref());
        set.extend(self.set(c.last_error.as_ref(), &format!("concat({why}{holder}{until})")));
        set.extend(self.set(c.finished_at.as_ref(), "now()"));
        set
    }

    /// Whether the payload's stored size is small enough for the claim to read it. A compressed payload can still turn
    /// out too large as text.
    fn is_stored_small(&self) -> String {
        let payload = self.p.columns.payload.as_ref();
        payload.map_or_else(
            || "true".to_owned(),
            |c| format!("pg_column_size({}) <= {MAX_INLINE_PAYLOAD}", self.p.t(c)),
        )
    }

    /// The ids of the jobs that a claim would choose, without locking them.
    pub(super) fn pick(&self, is_typed: bool) -> String {
        let columns = format!("{} as id, {} as due", self.p.id(), self.p.claim_order());
        format!("select r.id::text from ({}) r", self.due_rows(Only::Due, is_typed, &columns, &PICK, ""))
    }

    /// $1 the cap plus one. Counts ready jobs of types that aren't paused, and finds the age of the oldest.
    ///
    /// A loose index scan jumps from one type to the next, so a long paused backlog doesn't slow this down.
    pub(super) fn claimable(&self) -> String {
        let p = self.p;
        let (rel, ready, run_at) = (p.relation(), p.is_ready(), p.run_at());
        let kind = self.text_or_null(p.columns.job_type.as_ref(), "text");
        let all = Params { limit: "$1", mark: "'-infinity'", ..PICK };
        let first = Params { limit: "1", ..all };
        format!(
            "with recursive known as (\n  \
               (select {kind} as kind from {rel} t where {ready} order by {kind} limit 1)\n  union all\n  \
               select (select {kind} from {rel} t where {ready} and {kind} > n.kind order by {kind} limit 1)\n  \
               from known n where n.kind is not null\n\
             ), k as materialized (\n  \
               select n.kind as job_type from known n where n.kind is not null and not exists (\n    \
                 select from pgwake.pauses p where p.queue = {queue} and p.job_type in ('', n.kind)) limit {MAX_TYPES}\n\
             )\n\
             select (select count(*) from (select 1 from k cross join lateral (\n  {each}\n  ) r limit $1) c),\n       \
             (select extract(epoch from now() - min(r.run_at))::float8 from k cross join lateral (\n  {oldest}\n  ) r),\n       \
             (select count(*) >= {MAX_TYPES} from k)",
            queue = quote_literal(&p.table),
            each = self.ready_of_type("1", &all, "", ""),
            oldest = self.ready_of_type(&format!("{run_at} as run_at"), &first, "", ""),
        )
    }

    /// Seconds until the next job is due.
    pub(super) fn earliest(&self, only: Only, is_typed: bool) -> String {
        let columns = format!("{} as id, {} as due", self.p.id(), self.p.due());
        format!(
            "select (case when isfinite(r.due) then extract(epoch from r.due - now()) else 0 end)::text\nfrom ({}) r",
            self.due_rows(only, is_typed, &columns, &EARLIEST, "")
        )
    }

    /// Selects the first jobs in claim order, or by due time if `at.until` includes future jobs. With `is_typed`, the
    /// types parameter lists the types to include. Otherwise it lists the types to skip.
    pub(super) fn due_rows(
        &self,
        only: Only,
        is_typed: bool,
        columns: &str,
        at: &Params,
        lock: &str,
    ) -> String {
        let p = self.p;
        let Params { limit, mark, ids, types, until, .. } = at;
        let id = p.id();
        let job_type = self.text_or_null(p.columns.job_type.as_ref(), "text");
        let when = match only {
            Only::DueAt => {
                format!("= any (array(select to_timestamp(s) from unnest({mark}::float8[]) s))")
            }
            _ => format!(">= to_timestamp({mark}::float8)"),
        };
        let rows = |state: &str, due: &str, which: &str| {
            format!(
                "select {columns}\n  from {rel} t\n  where {state} and {due} {until} and {due} {when}{which}\n  \
                 order by {due}, {id}\n  limit {limit}{lock}",
                rel = p.relation(),
            )
        };
        let (live, due) = (p.live(), p.due());
        let other_types = format!(" and coalesce({job_type}, '') <> all ({types}::text[])");
        let wanted = self.not_skipped(at, if is_typed { "" } else { &other_types });
        let of_types =
            if is_typed { format!(" and {job_type} = any ({types}::text[])") } else { String::new() };
        let all_wanted = format!("{wanted}{of_types}");
        let ready = match only {
            Only::One => return rows(&live, &due, &format!(" and {id} = {ids}::text::{}", self.types.id)),
            // Look up each type separately, so that an index on type and due time finds a rare type no matter how many
            // other jobs are ahead.
            Only::Due | Only::Waiting if is_typed => format!(
                "select r.* from unnest({types}::text[]) k(job_type) cross join lateral (\n  {}\n  ) r\n  \
                 order by r.due, r.id limit {limit}",
                self.ready_of_type(columns, at, lock, &wanted)
            ),
            _ if !p.has_index_per_state() => return rows(&live, &due, &all_wanted),
            _ => rows(&p.is_ready(), &p.run_at(), &all_wanted),
        };
        if matches!(only, Only::Waiting | Only::DueAt) {
            return ready;
        }
        // The due-time indexes cover only ready jobs, because indexing running jobs would slow down every claim. The
        // few expired leases come from the lease index. A lease that expired after the last selected job was due can't
        // make the cut, so that range isn't scanned: an old snapshot may keep millions of dead entries there.
        let leased = p.columns.locked_until.as_ref().map_or_else(String::new, |end| {
            let leased = if p.keeps_place() && *until == DUE_NOW {
                self.expired_in_place(columns, &p.t(end), at, lock, &all_wanted)
            } else {
                let end = p.t(end);
                let is_next = format!(
                    "{all_wanted} and {end} <= coalesce((select max(w.due) from w having count(*) >= {limit}), 'infinity')"
                );
                rows(&p.is_running(), &end, &is_next)
            };
            format!("\n  union all select e.* from (\n  {leased}\n  ) e")
        });
        format!(
            "with w as materialized (\n  {ready}\n  )\n  select r.* from (\n  select w.* from w{leased}\n  ) r order by r.due, r.id limit {limit}"
        )
    }

    /// An ` and …` clause that excludes the jobs a claim must skip. Usually there are none, and the server checks for
    /// that case once instead of per row.
    fn not_skipped(&self, at: &Params, other_types: &str) -> String {
        let Params { ids, types, small, .. } = at;
        if ids.is_empty() {
            return String::new();
        }
        format!(
            " and ((select cardinality({ids}::text[]) + cardinality({types}::text[]) + {small}::int8 = 0)\n    \
             or {id}::text <> all ({ids}::text[]){other_types}\n    \
             and ({small}::int8 = 0 or coalesce({is_small} and octet_length({payload}) <= {MAX_INLINE_PAYLOAD}, true)))",
            id = self.p.id(),
            is_small = self.is_stored_small(),
            payload = self.text_or_null(self.p.columns.payload.as_ref(), "text")
        )
    }

    /// Running jobs with an expired or missing lease, by due time. No index has that order, so only a subset is sorted.
    fn expired_in_place(
        &self,
        columns: &str,
        until: &str,
        at: &Params,
        lock: &str,
        wanted: &str,
    ) -> String {
        let (p, Params { limit, mark, .. }) = (self.p, at);
        let (id, place, rel, running) = (p.id(), p.run_at(), p.relation(), p.is_running());
        let some = |lease: &str| {
            format!(
                "(select {id} from {rel} t where {running} and {lease} and {place} <= now(){wanted}\n    \
                 order by {until} limit {MAX_EXPIRED})"
            )
        };
        format!(
            "select {columns}\n  from {rel} t\n  where {id} = any (array(\n    {expired}\n    union all {unleased}))\n    \
             and {running_by_key} and {due} <= now()\n  order by {place}, {id}\n  limit {limit}{lock}",
            expired = some(&format!("{until} <= now() and {until} >= to_timestamp({mark}::float8)")),
            unleased = some(&format!("{until} is null")),
            running_by_key = p.is_running_by_key(),
            due = p.due(),
        )
    }

    /// The first ready jobs of type `k.job_type`.
    ///
    /// The row comparison forces the planner to use the index on type and due time. With `job_type = …`, it would pick
    /// the index on due time alone, because it expects every type to be frequent.
    fn ready_of_type(&self, columns: &str, at: &Params, lock: &str, skipped: &str) -> String {
        let (p, Params { limit, mark, .. }) = (self.p, at);
        let (compare, last) = at.until.split_once(' ').unwrap_or_default();
        let job_type = self.text_or_null(p.columns.job_type.as_ref(), "text");
        let run_at = p.run_at();
        format!(
            "select {columns}\n  from {rel} t\n  where {ready} and ({job_type}, {run_at}) >= (k.job_type, to_timestamp({mark}::float8))\n    \
             and ({job_type}, {run_at}) {compare} (k.job_type, {last}::timestamptz){skipped}\n  \
             order by {job_type}, {run_at}, {id}\n  limit {limit}{lock}",
            rel = p.relation(),
            ready = p.is_ready(),
            id = p.id(),
        )
    }
}
