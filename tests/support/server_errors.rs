//! Fails a test if one of pgwake's statements has put an error into the log of the shared server.

use std::path::PathBuf;

use super::Db;

/// The shared server's `log_line_prefix`: the database, the application and the SQLSTATE.
pub const PREFIX: &str = "%m [%p] %d %a %e ";
/// A slow machine causes the time limits, and tests take rights away on purpose.
const EXPECTED: [&str; 3] = ["57014", "55P03", "42501"];

/// It reads the log when it's dropped.
pub struct NoServerErrors {
    log: PathBuf,
    database: String,
}

impl NoServerErrors {
    pub fn of(db: &Db) -> Self {
        Self { log: super::server().folder().join("log"), database: db.name.clone() }
    }
}

impl Drop for NoServerErrors {
    fn drop(&mut self) {
        if std::thread::panicking() {
            return;
        }
        let log = String::from_utf8_lossy(&std::fs::read(&self.log).unwrap()).into_owned();
        let from_pgwake = format!("] {} pgwake", self.database);
        for line in log.lines().filter(|line| line.contains(&from_pgwake) && line.contains(" ERROR: ")) {
            assert!(EXPECTED.iter().any(|code| line.contains(&format!(" {code} ERROR: "))), "{line}");
        }
    }
}
