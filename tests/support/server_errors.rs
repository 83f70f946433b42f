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
        Self::on(super::server(), db)
    }

    /// For a server of the test's own, with the [`PREFIX`].
    pub fn on(server: &pgwake::demo::Server, db: &Db) -> Self {
        Self { log: server.folder().join("log"), database: db.name.clone() }
    }

    /// The errors so far.
    pub fn found(&self) -> Vec<String> {
        let log = String::from_utf8_lossy(&std::fs::read(&self.log).unwrap()).into_owned();
        let from_pgwake = format!("] {} pgwake", self.database);
        let is_expected =
            |line: &str| EXPECTED.iter().any(|code| line.contains(&format!(" {code} ERROR: ")));
        let errors = log.lines().filter(|line| line.contains(&from_pgwake) && line.contains(" ERROR: "));
        errors.filter(|line| !is_expected(line)).map(str::to_owned).collect()
    }
}

impl Drop for NoServerErrors {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            assert_eq!(self.found(), [""; 0]);
        }
    }
}
