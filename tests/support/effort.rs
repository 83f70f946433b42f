//! How many seeds and sizes the tests try. `PGWAKE_THOROUGH=1` asks for more.

pub fn effort<T>(usual: T, thorough: T) -> T {
    if std::env::var_os("PGWAKE_THOROUGH").is_some() { thorough } else { usual }
}
