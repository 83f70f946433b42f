//! Runs `pgwake doctor --json` and the SQL it suggests. Needs `program` and `support` as sibling modules.

use std::sync::LazyLock;

use pgwake::demo::{Halt, Options, Server};
use serde_json::Value;
use tokio_postgres::Client;

use super::program;
use super::support::queue::run as sql;
use super::support::{Db, copied, copy_of};

/// The migrated database that each of these servers has.
const TEMPLATE: &str = "migrated";

/// Starts a server with `fsync` and `full_page_writes` on, as in production.
pub fn server(settings: &[(&str, &str)]) -> Server {
    quick_server(&[&[("fsync", "on"), ("full_page_writes", "on")], settings].concat())
}

/// Starts a server that doesn't wait for its disk. The doctor reports that, so it's for tests of a single check.
pub fn quick_server(settings: &[(&str, &str)]) -> Server {
    static CLUSTER: LazyLock<Server> = LazyLock::new(|| {
        let mut server = Server::start(copied()).unwrap();
        let create = format!("create database {TEMPLATE}");
        let mut psql = std::process::Command::new(server.binaries().program("psql"));
        assert!(psql.args(["-Xqc", &create, &server.conninfo("postgres")]).status().unwrap().success());
        assert_eq!(program::run(&["migrate", &server.conninfo(TEMPLATE)], &[], "").code, 0);
        server.stop_only(Halt::Fast).unwrap();
        server
    });
    let settings = settings.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    Server::start(Options { settings, copy_of: Some(CLUSTER.folder().to_owned()), ..copied() }).unwrap()
}

/// Creates the table of the profile `jobs-plain`. `time` is the type of the columns that a worker reads.
pub fn plain_jobs(time: &str) -> String {
    format!(
        "create table public.jobs (id bigint primary key generated always as identity, job_type text, payload jsonb,
           status text, run_at {time} default now(), created_at timestamptz default now(), attempts int default 0,
           max_attempts int default 5, locked_by text, locked_until {time}, last_error text, finished_at timestamptz)"
    )
}

/// Creates a migrated database on a server from [`server`] or [`quick_server`].
pub async fn migrated_on(server: &Server) -> Db {
    copy_of(TEMPLATE, server).await
}

/// The doctor's JSON output and exit code.
pub struct Report {
    pub code: i32,
    pub json: Value,
}

/// Runs `pgwake doctor --json`, with `more` as extra arguments.
pub fn doctor(conninfo: &str, more: &[&str]) -> Report {
    let ran = program::run(&[&["doctor", "--json", conninfo], more].concat(), &[], "");
    let json = serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {}{}", ran.out, ran.err));
    Report { code: ran.code, json }
}

/// Whether this finding says that the test wake-up arrived, however late.
pub fn has_woken(finding: &Value) -> bool {
    finding["found"].as_str().is_some_and(|found| found.starts_with("a test wake-up took"))
}

impl Report {
    pub fn findings(&self) -> &[Value] {
        self.json["findings"].as_array().unwrap()
    }

    /// The findings that don't pass, except for a slow round trip or wake-up: on a local socket, that only means a busy machine.
    pub fn troubles(&self) -> Vec<&Value> {
        let is_slow_trip = |f: &Value| f["check"] == "round trip" && f["standing"] == "warn";
        self.findings()
            .iter()
            .filter(|f| f["standing"] != "pass" && !is_slow_trip(f) && !has_woken(f))
            .collect()
    }

    /// The finding of `check` that doesn't pass and mentions `part`. Panics if there is none.
    pub fn trouble(&self, check: &str, part: &str) -> &Value {
        let found = self
            .troubles()
            .into_iter()
            .find(|f| f["check"] == check && f["found"].to_string().contains(part));
        found.unwrap_or_else(|| panic!("no {check} with {part:?} in {:#}", self.json))
    }

    /// Whether `check` has a finding that doesn't pass.
    pub fn has_trouble(&self, check: &str) -> bool {
        self.troubles().iter().any(|f| f["check"] == check)
    }
}

/// Runs a finding's statements one by one, as if they were pasted into psql.
pub async fn paste(client: &Client, finding: &Value) {
    let all = finding["sql"].as_array().unwrap_or_else(|| panic!("no statement: {finding}"));
    assert!(!all.is_empty());
    for statement in all {
        sql(client, statement.as_str().unwrap()).await;
    }
}
