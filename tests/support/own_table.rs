//! A database with tables that an application made, and the commands that look at it.

use serde_json::Value;

use crate::program::{self, Ran};
use crate::support::{self, Db};

/// Seven jobs are ready, the oldest for ten minutes. Three are scheduled, two are running and four have failed.
pub const MAILS: &str = "
create table mail_queue (
  id bigserial primary key, body text, status text not null default 'pending',
  run_after timestamptz not null default now(), attempts int not null default 0, last_error text);
insert into mail_queue (status, run_after)
select status, now() + shift
from (values ('pending', 7, interval '-10 min'), ('pending', 3, '1 day'), ('sending', 2, '-11 min'),
             ('failed', 4, '-1 hour'), ('sent', 30, '-2 hours')) v(status, n, shift), generate_series(1, n);";

pub struct Own {
    pub db: Db,
}

impl Own {
    pub async fn new(sql: &str) -> Self {
        let own = Self { db: support::database().await };
        own.execute(sql).await;
        own
    }

    /// The server's zone is set before the tables are filled.
    pub async fn in_zone(zone: &str, sql: &str) -> Self {
        let own = Self::new("").await;
        own.execute(&format!("alter database {} set timezone = '{zone}'", own.db.name)).await;
        own.execute(sql).await;
        own
    }

    pub async fn execute(&self, sql: &str) {
        self.db.connect().await.batch_execute(sql).await.unwrap();
    }

    pub async fn text(&self, sql: &str) -> String {
        self.db.connect().await.query_one(&format!("select ({sql})::text"), &[]).await.unwrap().get(0)
    }

    pub fn run(&self, args: &[&str]) -> Ran {
        program::run(&[args, &["-d", self.db.conninfo()]].concat(), &[], "")
    }

    pub fn ok(&self, args: &[&str]) -> String {
        let ran = self.run(args);
        assert_eq!(ran.code, 0, "{args:?}: {}{}", ran.out, ran.err);
        ran.out
    }

    pub fn queues(&self, options: &[&str]) -> Vec<Value> {
        let status = self.ok(&[&["status", "--json"], options].concat());
        serde_json::from_str::<Value>(&status).unwrap()["queues"].as_array().unwrap().clone()
    }

    /// The status of the only queue.
    pub fn queue(&self, options: &[&str]) -> Value {
        let mut queues = self.queues(options);
        assert_eq!(queues.len(), 1, "{queues:?}");
        queues.remove(0)
    }

    /// Saves the profile that pgwake suggests for the table `tasks`, and returns its path.
    pub fn suggested(&self) -> String {
        self.profile(&self.ok(&["profile", "suggest", "tasks"]))
    }

    /// Runs a shell script for each due job, one at a time. Also returns what the scripts wrote into the file `$0`.
    pub fn drain(&self, profile: &str, script: &str) -> (Ran, String) {
        let log = tempfile::NamedTempFile::new().unwrap();
        let work =
            ["work", "-d", self.db.conninfo(), "--profile", profile, "--until-empty", "--concurrency", "1"];
        let command = ["--", "sh", "-c", script, log.path().to_str().unwrap()];
        let ran = program::run(&[&work[..], &command].concat(), &[], "");
        (ran, std::fs::read_to_string(log.path()).unwrap())
    }

    /// Saves a profile, and returns its path.
    pub fn profile(&self, text: &str) -> String {
        let path = program::home().join(format!("{}.toml", self.db.name));
        std::fs::create_dir_all(program::home()).unwrap();
        std::fs::write(&path, text).unwrap();
        path.display().to_string()
    }
}

/// Ready, scheduled, running and failed jobs, with `-` for a count that's unknown.
pub fn counts(queue: &Value) -> String {
    let count = |state| queue[state]["value"].as_u64().map_or("-".to_owned(), |n| n.to_string());
    ["ready", "scheduled", "running", "failed"].map(count).join(" ")
}

/// Whether the oldest ready job has waited for ten minutes, plus the time that the test has taken.
pub fn waits_ten_minutes(queue: &Value) -> bool {
    queue["oldest_ready_job_age_seconds"]["value"]
        .as_f64()
        .is_some_and(|age| (599.0..1500.0).contains(&age))
}
