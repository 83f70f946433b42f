//! How many sizes and random cases the tests try. The weekly workflow sets `PGWAKE_THOROUGH`.

pub fn effort<T>(usual: T, thorough: T) -> T {
    if std::env::var_os("PGWAKE_THOROUGH").is_some() { thorough } else { usual }
}

/// For a list whose cases take the same path through pgwake, and differ only in what another test covers.
#[allow(dead_code, reason = "only the tests with a server need it")]
pub fn every_third<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(effort(3, 1))
}
