//! Bytes, ids, names and values that are legal in a database and break careless programs.

mod bytes;
mod encodings;
mod ids;
mod names;
mod values;

/// A configuration file with which a failed attempt isn't repeated during the test.
fn config_with_late_retries() -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "[worker]\nbackoff = '1h'\n").unwrap();
    file
}
