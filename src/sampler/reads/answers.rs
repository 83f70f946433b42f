//! Turns the answer to a statement into a reading, and leaves out statements that aren't needed.

use chrono::{DateTime, Utc};

use crate::model::Reading;
use crate::postgres::Error;

pub(in crate::sampler) fn reading<T>(answer: Result<T, Error>, at: DateTime<Utc>) -> Reading<T> {
    match answer {
        Ok(value) => Reading::exact(value, at),
        Err(e) => Reading::unknown(e.trouble()),
    }
}

pub(in crate::sampler) async fn only_if<T>(is_needed: bool, read: impl Future<Output = T>) -> Option<T> {
    if is_needed { Some(read.await) } else { None }
}
