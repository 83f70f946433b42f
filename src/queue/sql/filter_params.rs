//! The parameters of the statements that filter jobs. A statement names one as `{JOB_TYPE}`, which gives its number and type.

use std::fmt;

use chrono::{DateTime, Utc};
use tokio_postgres::types::Type;

use crate::postgres::Param;

pub(in crate::queue) struct Placeholder {
    number: usize,
    type_name: &'static str,
}

impl fmt::Display for Placeholder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "${}::{}", self.number, self.type_name)
    }
}

trait SqlType {
    const TYPE: Type;
    const NAME: &'static str;
    /// A value for EXPLAIN.
    const EXAMPLE: &'static str;
}

macro_rules! sql_types {
    ($($rust:ty: $type:ident, $name:literal, $example:literal;)*) => {
        $(impl SqlType for $rust {
            const TYPE: Type = Type::$type;
            const NAME: &'static str = $name;
            const EXAMPLE: &'static str = $example;
        })*
    };
}

sql_types! {
    i64: INT8, "int8", "100000";
    bool: BOOL, "bool", "false";
    Option<f64>: FLOAT8, "float8", "null";
    Option<String>: TEXT, "text", "null";
    Option<DateTime<Utc>>: TIMESTAMPTZ, "timestamptz", "null";
    Option<Vec<String>>: TEXT_ARRAY, "text[]", "null";
    Vec<String>: TEXT_ARRAY, "text[]", "null";
}

macro_rules! parameters {
    ($($(#[$doc:meta])* $name:ident = $field:ident: $rust:ty,)*) => {
        #[allow(non_camel_case_types, reason = "they have the names of the fields")]
        enum Position { $($field),* }

        $(pub(in crate::queue) const $name: Placeholder =
            Placeholder { number: Position::$field as usize + 1, type_name: <$rust as SqlType>::NAME };)*

        pub(super) const EXAMPLES: &[(&str, &str)] = &[$((<$rust as SqlType>::NAME, <$rust as SqlType>::EXAMPLE)),*];

        #[derive(Clone, Debug, Default)]
        pub(in crate::queue) struct FilterValues { $($(#[$doc])* pub $field: $rust),* }

        impl FilterValues {
            pub(in crate::queue) fn params(&self) -> Vec<Param<'_>> {
                vec![$((&self.$field, <$rust as SqlType>::TYPE)),*]
            }
        }
    };
}

parameters! {
    LIMIT = limit: i64,
    /// A type or its hash.
    JOB_TYPE = job_type: Option<String>,
    WORKERS = workers: Option<Vec<String>>,
    /// A part of the error.
    ERROR = error: Option<String>,
    OLDER_THAN_S = older_than_s: Option<f64>,
    /// The server only returns the errors for it. The caller compares them.
    CAUSE = cause: Option<String>,
    /// Whether leases that haven't expired match.
    LIVE = live: bool,
    ADDED_SINCE = added_since: Option<DateTime<Utc>>,
    ADDED_BEFORE = added_before: Option<DateTime<Utc>>,
    /// An id, or a part of the type or error.
    TEXT = text: Option<String>,
    ENDED_SINCE = ended_since: Option<DateTime<Utc>>,
    ENDED_BEFORE = ended_before: Option<DateTime<Utc>>,
    STATE = state: Option<String>,
    HAS_FAILED = has_failed: bool,
    IS_UNCLAIMABLE = is_unclaimable: bool,
    /// Values and patterns for columns and the payload.
    OTHERS = others: Vec<String>,
    SLICE_LOW = slice_low: Option<String>,
    SLICE_HIGH = slice_high: Option<String>,
}

impl FilterValues {
    /// Adds a text, and returns the SQL that stands for it.
    pub(in crate::queue) fn bind(&mut self, text: String) -> String {
        self.others.push(text);
        format!("({OTHERS})[{}]", self.others.len())
    }
}
