//! Seconds since something happened.

/// A row may be newer than the statement's clock, or be dated ahead. Its age is then 0.
pub(crate) fn as_age(seconds: Option<f64>) -> Option<f64> {
    seconds.map(|seconds| seconds.max(0.0))
}
