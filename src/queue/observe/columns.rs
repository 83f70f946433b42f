//! Reads numbers from the columns of a result.

use tokio_postgres::Row;

use crate::postgres::{Error, column};

/// A count. Null and negative numbers are 0.
pub(in crate::queue) fn whole(row: &Row, name: &str) -> Result<u64, Error> {
    Ok(column::<Option<i64>>(row, name)?.and_then(|n| u64::try_from(n).ok()).unwrap_or(0))
}

/// Seconds, unless they come from an infinite time.
pub(in crate::queue::observe) fn seconds(row: &Row, name: &str) -> Result<Option<f64>, Error> {
    Ok(column::<Option<f64>>(row, name)?
        .filter(|s| s.is_finite())
        .map(|s| (s.max(0.0) * 1e3).round() / 1e3))
}
