//! Configuration files with targets, and databases for them.

use std::io::Write;
use std::net::TcpListener;

use pgwake::demo::{Options, Server};
use tempfile::NamedTempFile;

use crate::support::queue::migrated;
use crate::support::{self, Db};

/// A job that has waited for five minutes. No worker runs in these tests.
pub const STUCK: &str =
    "insert into pgwake.jobs (job_type, run_at) values ('mail', now() - interval '5 min')";

/// A configuration file that only its owner can read.
pub struct Config(NamedTempFile);

impl Config {
    /// Each target is a name, a connection string, and more keys.
    pub fn of(targets: &[(&str, &str, &str)]) -> Self {
        let mut text =
            crate::program::patient_config("[thresholds]\nstale = '1h'\n[fleet]\ninterval = '2s'");
        for (name, conninfo, more) in targets {
            text += &format!("[targets.{name}]\nconninfo = \"{conninfo}\"\n{more}\n");
        }
        let mut file = NamedTempFile::new().unwrap();
        file.write_all(text.as_bytes()).unwrap();
        Self(file)
    }

    /// With a long interval, no database is read again while a command waits for the others.
    pub fn with_interval(self, interval: &str) -> Self {
        let text = std::fs::read_to_string(self.0.path()).unwrap();
        std::fs::write(self.0.path(), text.replace("interval = '2s'", &format!("interval = '{interval}'")))
            .unwrap();
        self
    }

    pub fn env(&self) -> [(&str, &str); 1] {
        [("PGWAKE_CONFIG", self.0.path().to_str().unwrap())]
    }
}

pub async fn stuck() -> Db {
    let db = migrated().await;
    db.connect().await.batch_execute(STUCK).await.unwrap();
    db
}

/// A port that accepts connections and never answers, and its connection string.
pub fn silent() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, format!("host=127.0.0.1 port={port} dbname=x"))
}

/// A connection string of a socket that doesn't exist.
pub fn nowhere(database: &str) -> String {
    format!("host={} dbname={database}", env!("CARGO_TARGET_TMPDIR"))
}

/// A server that also listens on TCP, with pgwake's queues in these databases.
pub async fn own_server(databases: &[&str]) -> Server {
    let server = support::on_tcp(Options::default());
    let admin = support::connect(&server.conninfo("postgres")).await;
    admin.batch_execute("create database model").await.unwrap();
    let ran = crate::program::run(&["migrate", &server.conninfo("model")], &[], "");
    assert_eq!(ran.code, 0, "{ran:?}");
    admin.batch_execute("alter database model is_template true").await.unwrap();
    for name in databases {
        admin.batch_execute(&format!("create database {name} template model")).await.unwrap();
    }
    server
}

/// The lines of a page of metrics that start with `start`.
pub fn series<'a>(page: &'a str, start: &str) -> Vec<&'a str> {
    page.lines().filter(|line| line.starts_with(start)).collect()
}
