//! Between points in time, and seconds.

use chrono::{DateTime, TimeDelta, Utc};

pub(super) fn seconds_before(at: DateTime<Utc>, seconds: f64) -> Option<DateTime<Utc>> {
    at.checked_sub_signed(TimeDelta::try_milliseconds((seconds * 1e3) as i64)?)
}

pub(super) fn seconds_between(from: DateTime<Utc>, to: DateTime<Utc>) -> f64 {
    (to - from).as_seconds_f64()
}

/// The latest of the times that are known.
pub(super) fn latest(times: impl IntoIterator<Item = Option<DateTime<Utc>>>) -> Option<DateTime<Utc>> {
    times.into_iter().flatten().max()
}

pub(crate) fn epoch_s(at: DateTime<Utc>) -> f64 {
    at.timestamp_micros() as f64 / 1e6
}

pub(super) fn from_epoch_s(seconds: f64) -> Option<DateTime<Utc>> {
    DateTime::from_timestamp_millis((seconds * 1e3).round() as i64)
}
