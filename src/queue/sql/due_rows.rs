//! Selects that choose the first jobs in claim order, each by an index.

use super::Builder;
use crate::queue::profile::Role;
use crate::queue::statement::fill;
use crate::queue::statement::parameters::{
    DUE_TIMES, LIMIT, MARK, ONLY_SMALL, SKIPPED_IDS, TYPES, WANTED_ID, WANTED_IDS,
};

/// Largest payload that is sent with the claim, in bytes. Larger ones are fetched when the job starts.
pub(in crate::queue) const MAX_INLINE_PAYLOAD: u32 = 65_536;

/// Maximum number of expired leases that a claim considers, earliest expiry first.
const MAX_EXPIRED: u32 = 1_000;

/// How a statement reads its rows.
#[derive(Clone, Copy)]
pub(in crate::queue) struct Manner {
    /// Otherwise it reads up to `LIMIT` jobs.
    pub only_first: bool,
    /// Whether it goes by `SKIPPED_IDS`, `TYPES` and `ONLY_SMALL`.
    pub skips_jobs: bool,
    pub until: Until,
    /// The locking clause with a leading space, or nothing.
    pub lock: &'static str,
}

impl Manner {
    pub(in crate::queue) fn limit(self) -> String {
        if self.only_first { "1".to_owned() } else { LIMIT.to_string() }
    }
}

/// The last due time that counts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::queue) enum Until {
    Now,
    Ever,
}

impl Until {
    fn comparison(self) -> &'static str {
        if self == Self::Now { "<=" } else { "<" }
    }

    fn time(self) -> &'static str {
        if self == Self::Now { "now()" } else { "'infinity'" }
    }
}

/// The meaning of `TYPES`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::queue) enum Listed {
    AllBut,
    Only,
}

/// Selects of `columns`, which must include `id` and `due`.
pub(in crate::queue) struct Rows<'a> {
    b: &'a Builder<'a>,
    columns: &'a str,
    at: Manner,
}

/// Indents all lines but the first. Line breaks in quoted names and literals are left alone.
pub(in crate::queue) fn nested(sql: &str, spaces: usize) -> String {
    let sql = sql.trim_end();
    let indent = " ".repeat(spaces);
    let mut out = String::new();
    let mut quote = None;
    let mut line_start = 0;
    let bytes = sql.as_bytes();
    let mut at = 0;
    // Opening a queue passes all its statements through this loop, and an iterator is slow in a debug build.
    while at < bytes.len() {
        match (bytes[at], quote) {
            (b'\n', None) => {
                out += &sql[line_start..=at];
                out += &indent;
                line_start = at + 1;
            }
            (byte @ (b'\'' | b'"'), None) => quote = Some(byte),
            (byte, Some(open)) if byte == open => quote = None,
            _ => {}
        }
        at += 1;
    }
    out + &sql[line_start..]
}

pub(in crate::queue) const PICK: Manner =
    Manner { only_first: false, skips_jobs: true, until: Until::Now, lock: "" };

impl Builder<'_> {
    pub(in crate::queue) fn rows<'a>(&'a self, columns: &'a str, at: Manner) -> Rows<'a> {
        Rows { b: self, columns, at }
    }

    /// Whether the payload's stored size is small enough for the claim to read it. A compressed payload can still turn
    /// out too large as text.
    pub(in crate::queue) fn is_stored_small(&self) -> String {
        let payload = self.p.column(Role::Payload);
        payload.map_or_else(
            || "true".to_owned(),
            |c| format!("pg_column_size({}) <= {MAX_INLINE_PAYLOAD}", self.p.t(c)),
        )
    }
}

impl Rows<'_> {
    /// Waiting jobs, and those whose lease expired.
    pub(in crate::queue) fn due(&self, types: Listed) -> String {
        let p = self.b.p;
        if types == Listed::AllBut && !p.has_index_per_state() {
            return self.waiting(types);
        }
        let expired = p.column(Role::LockedUntil).map(|until| self.expired(&p.t(until), types));
        let add = |expired: String| {
            format!("\n  union all select e.* from (\n    {}\n  ) e", nested(&expired, 4))
        };
        fill!(
            "due_rows/ready_and_expired.sql",
            ready = nested(&self.waiting(types), 2),
            expired = expired.map(add).unwrap_or_default(),
            limit = self.at.limit()
        )
    }

    /// Waiting jobs. If they share their index with running jobs, expired leases may be among them.
    ///
    /// Each wanted type is looked up separately, so that an index on type and due time finds a rare type no matter how
    /// many other jobs are ahead.
    pub(in crate::queue) fn waiting(&self, types: Listed) -> String {
        match types {
            Listed::AllBut => self.by_due_time(&self.since_mark(), &self.filter(types)),
            Listed::Only => fill!(
                "due_rows/ready_of_types.sql",
                ready_of_type = nested(&self.ready_of_type(&self.not_skipped("")), 2),
                limit = self.at.limit()
            ),
        }
    }

    /// Waiting jobs that became due at exactly the `DUE_TIMES`.
    pub(in crate::queue) fn waiting_at(&self, types: Listed) -> String {
        let times = format!("= any (array(select to_timestamp(s) from unnest({DUE_TIMES}) s))");
        self.by_due_time(&times, &self.filter(types))
    }

    /// The job with `WANTED_ID`, if it's due.
    pub(in crate::queue) fn by_id(&self) -> String {
        let p = self.b.p;
        let is_it = format!(" and {} = {WANTED_ID}::{}", p.id(), self.b.types.id);
        self.in_order(&p.live(), &p.due(), &self.since_mark(), &is_it)
    }

    /// The jobs that are due among the `WANTED_IDS`.
    pub(in crate::queue) fn among(&self, types: Listed) -> String {
        let p = self.b.p;
        let is_listed = format!(" and {} = any ({WANTED_IDS}::{}[])", p.id(), self.b.types.id);
        self.in_order(&p.live(), &p.due(), &self.since_mark(), &(is_listed + &self.filter(types)))
    }

    /// The first ready jobs of type `k.job_type`.
    ///
    /// The row comparison forces the planner to use the index on type and due time. With `job_type = …`, it would pick
    /// the index on due time alone, because it expects every type to be frequent.
    pub(in crate::queue) fn ready_of_type(&self, filter: &str) -> String {
        let (p, at) = (self.b.p, self.at);
        fill!(
            "due_rows/ready_of_type.sql",
            columns = self.columns,
            table = p.relation(),
            ready = p.is_ready(),
            job_type = self.job_type(),
            run_at = p.run_at(),
            compare = at.until.comparison(),
            last = at.until.time(),
            filter,
            id = p.id(),
            limit = at.limit(),
            lock = at.lock
        )
    }

    /// Running jobs whose lease expired, to be merged with the ready jobs in `w`.
    ///
    /// The due-time indexes cover only ready jobs, because indexing running jobs would slow down every claim. The few
    /// expired leases come from the lease index. A lease that expired after the last ready job was due can't make the
    /// cut, so that range isn't scanned: an old snapshot may keep millions of dead entries there.
    fn expired(&self, until: &str, types: Listed) -> String {
        let (p, at, filter) = (self.b.p, self.at, self.filter(types));
        if p.keeps_place() && at.until == Until::Now {
            return self.expired_in_place(until, &filter);
        }
        let last_ready = format!("(select max(w.due) from w having count(*) >= {})", at.limit());
        let filter = format!("{filter}\n  and {until} <= coalesce({last_ready}, 'infinity')");
        self.in_order(&p.is_running(), until, &self.since_mark(), &filter)
    }

    /// Running jobs with an expired or missing lease, by due time. No index has that order, so only a subset is sorted.
    fn expired_in_place(&self, until: &str, filter: &str) -> String {
        let (p, at) = (self.b.p, self.at);
        fill!(
            "due_rows/expired_in_place.sql",
            columns = self.columns,
            table = p.relation(),
            id = p.id(),
            running = p.is_running(),
            until,
            place = p.run_at(),
            filter = nested(filter, 5),
            most = MAX_EXPIRED,
            running_by_key = p.is_running_by_key(),
            due = p.due(),
            limit = at.limit(),
            lock = at.lock
        )
    }

    /// Reads the index that has the waiting jobs of all types.
    fn by_due_time(&self, since: &str, filter: &str) -> String {
        let p = self.b.p;
        if p.has_index_per_state() {
            self.in_order(&p.is_ready(), &p.run_at(), since, filter)
        } else {
            self.in_order(&p.live(), &p.due(), since, filter)
        }
    }

    fn in_order(&self, state: &str, due: &str, since: &str, filter: &str) -> String {
        fill!(
            "due_rows/rows_in_order.sql",
            columns = self.columns,
            table = self.b.p.relation(),
            state,
            due,
            compare = self.at.until.comparison(),
            last = self.at.until.time(),
            since,
            filter,
            id = self.b.id(),
            limit = self.at.limit(),
            lock = self.at.lock
        )
    }

    fn since_mark(&self) -> String {
        format!(">= to_timestamp({MARK})")
    }

    fn job_type(&self) -> String {
        self.b.text_or_null(self.b.p.column(Role::JobType), "text")
    }

    /// An ` and …` clause for the jobs that a claim may take.
    pub(in crate::queue) fn filter(&self, types: Listed) -> String {
        let job_type = self.job_type();
        match types {
            Listed::AllBut => self.not_skipped(&format!(" and coalesce({job_type}, '') <> all ({TYPES})")),
            Listed::Only => format!("{}\n  and {job_type} = any ({TYPES})", self.not_skipped("")),
        }
    }

    /// An ` and …` clause that excludes the jobs a claim must skip. Usually there are none, and the server checks for
    /// that case once instead of per row.
    fn not_skipped(&self, other_types: &str) -> String {
        if !self.at.skips_jobs {
            return String::new();
        }
        let payload = self.b.text_or_null(self.b.p.column(Role::Payload), "text");
        let is_small =
            format!("{} and octet_length({payload}) <= {MAX_INLINE_PAYLOAD}", self.b.is_stored_small());
        let condition = format!(
            "((select cardinality({SKIPPED_IDS}) + cardinality({TYPES}) + {ONLY_SMALL} = 0)\n  \
             or {id}::text <> all ({SKIPPED_IDS}){other_types}\n  \
             and ({ONLY_SMALL} = 0 or coalesce({is_small}, true)))",
            id = self.b.id()
        );
        format!("\n  and {}", nested(&condition, 2))
    }
}
