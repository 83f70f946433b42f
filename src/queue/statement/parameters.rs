//! The parameters of all generated statements. SQL names one as `{JOB_TYPE}`, in a skeleton and in `format!` alike.

use std::fmt;

use tokio_postgres::types::{ToSql, Type};

use crate::postgres::Param;
use crate::postgres::skeleton::parameter_mark;

/// In SQL, it's a [`parameter_mark`] until its statement is finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::queue) struct Parameter(u8);

/// The value of a parameter.
#[derive(Clone, Copy, Debug)]
pub(in crate::queue) struct Named<V> {
    parameter: Parameter,
    value: V,
}

pub(super) struct Found<'a> {
    pub before: &'a str,
    pub parameter: Parameter,
    pub after: &'a str,
}

struct Declared {
    type_name: &'static str,
    driver_type: Type,
    /// A value for EXPLAIN, as SQL.
    example: &'static str,
}

impl fmt::Display for Parameter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&parameter_mark(self.0.into()))
    }
}

impl Parameter {
    /// Its value for the driver.
    pub(in crate::queue) fn is(self, value: &(dyn ToSql + Sync)) -> Named<Param<'_>> {
        self.with((value, self.declared().driver_type.clone()))
    }

    /// Its value for a worker's statement, or its example.
    pub(in crate::queue) const fn with<V>(self, value: V) -> Named<V> {
        Named { parameter: self, value }
    }

    pub(super) fn among<V>(self, values: &[Named<V>]) -> Option<&V> {
        Some(&values.iter().find(|named| named.parameter == self)?.value)
    }

    fn at(position: usize) -> Option<Self> {
        if position < Self::NAMES.len() { Some(Self(position as u8)) } else { None }
    }

    pub(super) fn first_in(sql: &str) -> Option<Found<'_>> {
        for (at, _) in sql.match_indices('\0') {
            if let Some((digits, after)) = sql[at + 1..].split_at_checked(3)
                && let Some(parameter) = digits.parse().ok().and_then(Self::at)
            {
                return Some(Found { before: &sql[..at], parameter, after });
            }
        }
        None
    }

    pub(super) fn name(self) -> &'static str {
        Self::NAMES[usize::from(self.0)]
    }

    pub(super) fn type_name(self) -> &'static str {
        self.declared().type_name
    }

    pub(super) fn example(self) -> &'static str {
        self.declared().example
    }

    fn declared(self) -> &'static Declared {
        &DECLARED[usize::from(self.0)]
    }
}

const fn declare(type_name: &'static str, driver_type: Type, example: &'static str) -> Declared {
    Declared { type_name, driver_type, example }
}

/// Each row has a name, a type as SQL and as the driver's, and an example.
macro_rules! parameters {
    ($($(#[$doc:meta])* $name:ident: $type_name:literal, $driver_type:ident, $example:literal;)*) => {
        #[allow(non_camel_case_types, clippy::upper_case_acronyms, reason = "they have the names of the constants")]
        enum Position { $($name),* }

        $($(#[$doc])* pub(in crate::queue) const $name: Parameter = Parameter(Position::$name as u8);)*

        static DECLARED: [Declared; Parameter::NAMES.len()] = [$(declare($type_name, Type::$driver_type, $example)),*];

        impl Parameter {
            pub(in crate::queue) const NAMES: &[&str] = &[$(stringify!($name)),*];
        }
    };
}

parameters! {
    /// The rows to read, from each source of rows.
    LIMIT: "int8", INT8, "1000";
    /// The types, groups or other results to return of those rows.
    MOST_RESULTS: "int8", INT8, "100";
    WANTED_ID: "text", TEXT, "'1000'";
    WANTED_IDS: "text[]", TEXT_ARRAY, "'{1000}'";
    /// Jobs that were due before it are skipped. Seconds since 1970.
    MARK: "float8", FLOAT8, "'-infinity'";
    /// The same for the ends of leases.
    LEASE_MARK: "float8", FLOAT8, "'-infinity'";
    QUEUE_NAME: "text", TEXT, "'x'";
    RELATION: "text", TEXT, "'x'";

    // The pages on which the jobs of a state without an index are looked for.
    SCHEDULED_PAGES: "int8[]", INT8_ARRAY, "'{0}'";
    READY_PAGES: "int8[]", INT8_ARRAY, "'{0}'";
    BLOCKED_PAGES: "int8[]", INT8_ARRAY, "'{0}'";
    RUNNING_PAGES: "int8[]", INT8_ARRAY, "'{0}'";
    FAILED_PAGES: "int8[]", INT8_ARRAY, "'{0}'";
    CANCELLED_PAGES: "int8[]", INT8_ARRAY, "'{0}'";
    DONE_PAGES: "int8[]", INT8_ARRAY, "'{0}'";

    // Counts.
    /// The leases that a screen needs.
    FIRST_LEASES: "int8", INT8, "50";
    /// By state.
    ROW_LIMITS: "int8[]", INT8_ARRAY, "array_fill(10001, array[7])";
    /// The first page of each range.
    RANGE_STARTS: "int8[]", INT8_ARRAY, "'{0}'";
    RANGE_PAGES: "int8", INT8, "1";
    /// The start of the range that reaches to the end of the table.
    OPEN_RANGE: "int8", INT8, "-1";
    /// One row in so many is read: of all other jobs, and of the given-up ones.
    THINNING: "int8[]", INT8_ARRAY, "'{1,1}'";
    /// The types and named queues that have limits of their own.
    NAMED_TYPES: "text[]", TEXT_ARRAY, "'{}'";

    // Ends of attempts, and schedules.
    MOST_FAILED: "int8", INT8, "1000";
    /// The waiting jobs among which retries are looked for.
    MOST_WAITING: "int8", INT8, "1000";
    /// Older ends are known already.
    NEWER_THAN_S: "float8", FLOAT8, "'infinity'";
    /// Later ends don't count. Seconds since 1970.
    ENDED_BY: "float8", FLOAT8, "'infinity'";
    /// The last seconds that count.
    SPAN_S: "float8", FLOAT8, "3600";
    /// The same for a table that may delete its successes.
    CERTAIN_SPAN_S: "float8", FLOAT8, "60";
    BELOW_ID: "int8", INT8, "1000";
    FURTHER_IDS: "int8[]", INT8_ARRAY, "'{}'";
    AFTER_ID: "int8", INT8, "0";
    DUE_BEFORE: "timestamptz", TIMESTAMPTZ, "'infinity'";

    // Filters. A null leaves no job out.
    /// A type or its hash.
    JOB_TYPE: "text", TEXT, "null";
    WORKERS: "text[]", TEXT_ARRAY, "null";
    /// A part of the error.
    ERROR: "text", TEXT, "null";
    OLDER_THAN_S: "float8", FLOAT8, "null";
    /// The server only returns the errors for it. The caller compares them.
    CAUSE: "text", TEXT, "null";
    /// Whether leases that haven't expired match.
    LIVE: "bool", BOOL, "false";
    ADDED_SINCE: "timestamptz", TIMESTAMPTZ, "null";
    ADDED_BEFORE: "timestamptz", TIMESTAMPTZ, "null";
    /// An id, or a part of the type or error.
    TEXT: "text", TEXT, "null";
    ENDED_SINCE: "timestamptz", TIMESTAMPTZ, "null";
    ENDED_BEFORE: "timestamptz", TIMESTAMPTZ, "null";
    STATE: "text", TEXT, "null";
    HAS_FAILED: "bool", BOOL, "false";
    IS_UNCLAIMABLE: "bool", BOOL, "false";
    /// Values and patterns for columns and the payload.
    OTHERS: "text[]", TEXT_ARRAY, "null";
    SLICE_LOW: "text", TEXT, "null";
    SLICE_HIGH: "text", TEXT, "null";
    /// The rows to pass over.
    OFFSET: "int8", INT8, "0";
    FIELD_NAME: "text", TEXT, "'x'";
    FIELD_VALUE: "text", TEXT, "'x'";
    /// The chance that a job of the selection, and another one, is read.
    CHANCES: "float8[]", FLOAT8_ARRAY, "'{1,1}'";

    // Actions.
    /// The ctids of the jobs.
    PLACES: "text[]", TEXT_ARRAY, "array['(0,1)']";
    VERSIONS: "text[]", TEXT_ARRAY, "array['1 1']";
    /// The traits of the jobs with these versions.
    IDENTITIES: "text[]", TEXT_ARRAY, "array['x']";
    FAILURES: "int8[]", INT8_ARRAY, "'{0}'";
    /// Whether to send a wake-up.
    WAKE: "bool", BOOL, "false";
    /// The audit's word for how the jobs were chosen.
    HOW: "text", TEXT, "'x'";
    OPERATOR: "text", TEXT, "'x'";
    REASON: "text", TEXT, "'x'";
    /// The due times of postponed jobs, by their versions.
    NEW_DUE_TIMES: "jsonb", JSONB, "'{}'";
    /// An array of the jobs that a give-up has saved.
    SAVED_JOBS: "jsonb", JSONB, "'[]'";

    // Claims.
    HOLDER: "text", TEXT, "'x'";
    TOKEN: "text", TEXT, "'x'";
    LEASE_S: "float8", FLOAT8, "120";
    SKIPPED_IDS: "text[]", TEXT_ARRAY, "'{}'";
    TYPES: "text[]", TEXT_ARRAY, "'{}'";
    /// 1 skips the jobs whose payload is too large to come with the claim.
    ONLY_SMALL: "int8", INT8, "0";
    /// Seconds since 1970.
    DUE_TIMES: "float8[]", FLOAT8_ARRAY, "'{}'";
    /// Seconds since a claim was sent.
    SENT_AGO_S: "float8", FLOAT8, "0";

    // Results. Each array has an item for each of `WANTED_IDS`.
    TOKENS: "text[]", TEXT_ARRAY, "'{}'";
    ERRORS: "text[]", TEXT_ARRAY, "'{}'";
    DELAYS_S: "float8[]", FLOAT8_ARRAY, "'{}'";
    /// 1 if the attempt doesn't count.
    REFUNDS: "int4[]", INT4_ARRAY, "'{}'";
    /// How long done jobs are kept.
    KEEP_S: "float8", FLOAT8, "3600";

    // New jobs. Each array has an item for each of `TYPES`.
    PAYLOADS: "text[]", TEXT_ARRAY, "'{}'";
    KEYS: "text[]", TEXT_ARRAY, "'{}'";
    RUN_ATS: "timestamptz[]", TIMESTAMPTZ_ARRAY, "'{}'";
    IDEMPOTENCY_KEYS: "text[]", TEXT_ARRAY, "'{}'";

    // A worker's heartbeat.
    HOST: "text", TEXT, "'x'";
    PID: "int8", INT8, "1";
    RELEASE: "text", TEXT, "'x'";
    BUDGET: "text", TEXT, "'x'";
    RECONNECTS: "int8", INT8, "0";
    COUNTERS: "int8[]", INT8_ARRAY, "'{}'";
    PERCENTILES: "float8[]", FLOAT8_ARRAY, "'{}'";
    BACKEND: "int4", INT4, "null";
}
