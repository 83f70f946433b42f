//! How many sizes and random cases the tests try. The weekly workflow sets `PGWAKE_THOROUGH`.

pub fn effort<T>(usual: T, thorough: T) -> T {
    if std::env::var_os("PGWAKE_THOROUGH").is_some() { thorough } else { usual }
}
