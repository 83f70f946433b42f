//! Values read from the database, each with its accuracy and the time it was read.

use std::fmt;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::text_enum::text_enum;

text_enum! {
    mark:
    /// How exact a value is. `mark()` returns the prefix to display with the value, as in `≥10,000` or `~250`.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Quality {
        #[default]
        Exact = "",
        /// A lower bound, for example because counting stopped at its limit.
        AtLeast = "≥",
        /// Derived from counters or statistics.
        Estimate = "~",
    }
}

impl Quality {
    /// The quality of a number that was taken from a list.
    pub(crate) fn of_list(is_cut: bool) -> Self {
        if is_cut { Self::AtLeast } else { Self::Exact }
    }

    /// The quality of one group's count, in a list that may have left out `more` jobs.
    pub(in crate::model) fn of_group(is_estimate: bool, more: bool) -> Self {
        match (is_estimate, more) {
            (true, _) => Self::Estimate,
            (false, true) => Self::AtLeast,
            (false, false) => Self::Exact,
        }
    }
}

/// Why a value couldn't be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trouble {
    NotYet,
    /// SQLSTATE 42501.
    NoPrivilege,
    /// The statement reached its time limit (57014).
    TimedOut,
    /// The statement waited too long for a lock (55P03).
    Locked,
    /// The table or schema doesn't exist (42P01, 3F000 …).
    Missing,
    /// The value doesn't apply to this server or profile. The string says why.
    #[serde(rename = "not_here")]
    NotApplicable(String),
    /// The table holds the value, but pgwake didn't get it: an index is missing, or the time zone is unknown.
    Skipped(String),
    Disconnected,
    Failed {
        /// See the manual's appendix "PostgreSQL Error Codes".
        sqlstate: Option<String>,
        text: String,
    },
}

impl Trouble {
    /// The reason given in [`Trouble::NotApplicable`] for values that a standby can't provide.
    pub const ONLY_PRIMARY: &str = "only the primary knows";

    /// Whether no statement was sent, so that the server can't have failed.
    pub(crate) fn is_unasked(&self) -> bool {
        matches!(self, Self::NotApplicable(_) | Self::Skipped(_))
    }

    /// Whether a read went wrong, and the next one may work.
    pub(crate) fn is_failure(&self) -> bool {
        matches!(self, Self::TimedOut | Self::Locked | Self::Disconnected | Self::Failed { .. })
    }

    pub(crate) fn only_primary() -> Self {
        Self::NotApplicable(Self::ONLY_PRIMARY.to_owned())
    }

    pub fn hidden_rows() -> Self {
        Self::Failed { sqlstate: None, text: "row security hides jobs from this role".to_owned() }
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotYet => f.write_str("not read yet"),
            Self::NoPrivilege => f.write_str("no privilege"),
            Self::TimedOut => f.write_str("timed out"),
            Self::Locked => f.write_str("locked"),
            Self::Missing => f.write_str("a table, column or function is missing"),
            Self::NotApplicable(why) | Self::Skipped(why) => f.write_str(why),
            Self::Disconnected => f.write_str("disconnected"),
            Self::Failed { sqlstate: Some(code), text } => write!(f, "{code} {text}"),
            Self::Failed { sqlstate: None, text } => f.write_str(text),
        }
    }
}

/// A value with its accuracy and timestamp, or the reason it couldn't be read. Unknown is never reported as zero.
///
/// If the latest read failed, the previous value is kept, and [`Reading::trouble`] returns the error.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(bound(serialize = "T: Serialize", deserialize = "T: Deserialize<'de>"))]
pub struct Reading<T> {
    #[serde(with = "maybe")]
    value: Option<T>,
    quality: Quality,
    at: Option<DateTime<Utc>>,
    trouble: Option<Trouble>,
}

impl<T> Reading<T> {
    pub fn exact(value: T, at: DateTime<Utc>) -> Self {
        Self { value: Some(value), quality: Quality::Exact, at: Some(at), trouble: None }
    }

    pub fn at_least(value: T, at: DateTime<Utc>) -> Self {
        Self { value: Some(value), quality: Quality::AtLeast, at: Some(at), trouble: None }
    }

    pub fn estimate(value: T, at: DateTime<Utc>) -> Self {
        Self { value: Some(value), quality: Quality::Estimate, at: Some(at), trouble: None }
    }

    pub fn new(value: T, quality: Quality, at: DateTime<Utc>) -> Self {
        Self { value: Some(value), quality, at: Some(at), trouble: None }
    }

    pub fn unknown(trouble: Trouble) -> Self {
        Self { value: None, quality: Quality::Exact, at: None, trouble: Some(trouble) }
    }

    /// Keeps the value of `last` if this reading failed.
    pub fn or_last(self, last: &Self) -> Self
    where
        T: Clone,
    {
        match self {
            Self { value: None, trouble, .. } => {
                Self { value: last.value.clone(), quality: last.quality, at: last.at, trouble }
            }
            current => current,
        }
    }

    /// Makes the value a lower bound, if it comes from a list that was cut.
    pub(crate) fn bound_if(self, is_cut: bool) -> Self {
        if is_cut { Self { quality: Quality::AtLeast, ..self } } else { self }
    }

    /// The last known value, even if the latest read failed.
    pub fn value(&self) -> Option<&T> {
        self.value.as_ref()
    }

    /// The value, only if the latest read succeeded.
    pub fn current(&self) -> Option<&T> {
        if self.trouble.is_none() { self.value.as_ref() } else { None }
    }

    /// The current value, unless it's an estimate or a lower bound.
    pub(crate) fn exact_value(&self) -> Option<&T> {
        if self.quality == Quality::Exact { self.current() } else { None }
    }

    /// Whether the current value is only a lower bound.
    pub(crate) fn is_bound(&self) -> bool {
        self.is_current() && self.quality == Quality::AtLeast
    }

    /// Whether the table holds the value, but pgwake didn't ask for it.
    pub(crate) fn is_skipped(&self) -> bool {
        matches!(self.trouble, Some(Trouble::Skipped(_)))
    }

    pub fn is_current(&self) -> bool {
        self.trouble.is_none() && self.value.is_some()
    }

    /// Whether nothing has tried to read the value.
    pub(crate) fn is_unread(&self) -> bool {
        self.value.is_none() && self.trouble == Some(Trouble::NotYet)
    }

    pub fn quality(&self) -> Quality {
        self.quality
    }

    /// When the value was read, by the server's clock.
    pub fn at(&self) -> Option<DateTime<Utc>> {
        self.at
    }

    pub fn trouble(&self) -> Option<&Trouble> {
        self.trouble.as_ref()
    }

    /// The trouble, if it's a read that went wrong.
    pub(crate) fn failure(&self) -> Option<&Trouble> {
        self.trouble().filter(|why| why.is_failure())
    }

    /// Why the read failed, or was put off.
    pub(crate) fn missed(&self) -> Option<&Trouble> {
        self.trouble().filter(|why| why.is_failure() || matches!(why, Trouble::Skipped(_)))
    }

    pub(crate) fn value_mut(&mut self) -> Option<&mut T> {
        self.value.as_mut()
    }

    pub(crate) fn current_mut(&mut self) -> Option<&mut T> {
        if self.is_current() { self.value.as_mut() } else { None }
    }

    pub fn map<U>(&self, f: impl FnOnce(&T) -> U) -> Reading<U> {
        Reading {
            value: self.value.as_ref().map(f),
            quality: self.quality,
            at: self.at,
            trouble: self.trouble.clone(),
        }
    }
}

impl<T> Default for Reading<T> {
    fn default() -> Self {
        Self::unknown(Trouble::NotYet)
    }
}

/// Serializes an `Option` as a list of zero or one items, because null would be ambiguous: the age of the oldest ready
/// job can be unknown, or known to be `None` because nothing is ready.
mod maybe {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<T: Serialize, S: Serializer>(
        value: &Option<T>,
        s: S,
    ) -> Result<S::Ok, S::Error> {
        value.as_slice().serialize(s)
    }

    pub(super) fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
        d: D,
    ) -> Result<Option<T>, D::Error> {
        Ok(Vec::deserialize(d)?.pop())
    }
}
