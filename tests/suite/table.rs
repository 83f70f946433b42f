//! A table that stores the story, and what it says about itself.

use std::collections::BTreeMap;

use tokio_postgres::Client;

use super::story::{Job, Story};
use super::writes::Writes;
use crate::program::{self, Ran};
use crate::support::{Db, server};

/// Something about a job that a table may not record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
pub enum Fact {
    /// Without it, the job's row was deleted.
    Row,
    Type,
    Payload,
    Error,
    Worker,
    Attempts,
    Added,
    Due,
    LeaseEnd,
    Ended,
}

/// A change that a table may not allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
pub enum Change {
    Release,
    /// Only where the worker is gone.
    ReleaseExpired,
    Retry,
    /// Not of failed jobs.
    RetryCancelled,
    RunNow,
    /// Of all waiting jobs.
    Postpone,
    GiveUp,
    Undo,
    Work,
}

pub type Records = Box<dyn Fn(&Job, Fact) -> bool + Send + Sync>;

pub struct Table {
    /// What a person needs to make the table again.
    pub description: String,
    pub db: Db,
    pub client: Client,
    /// The options that open it.
    pub options: Vec<String>,
    /// The name of a built-in profile. Its table is opened by a role that's named like the database, and starts without rights.
    pub built_in: Option<&'static str>,
    /// Without the jobs in states that its application doesn't have.
    pub story: Story,
    pub records: Records,
    pub changes: Vec<Change>,
    pub writes: Writes,
    pub has_unread_schedules: bool,
    /// A column that has the order number.
    pub order_column: Option<String>,
    /// Selects `order_no`, and the fields of [`Row`] as the table's own application would see them.
    pub select_rows: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    pub id: String,
    pub state: String,
    /// All of its values, as a JSON object.
    pub whole: String,
}

/// By order number.
pub type Rows = BTreeMap<i64, Row>;

impl Table {
    pub fn records(&self, job: &Job, fact: Fact) -> bool {
        (self.records)(job, Fact::Row) && (self.records)(job, fact)
    }

    /// Whether there are such jobs, and the fact is recorded for each.
    pub fn records_all(&self, jobs: &[&Job], fact: Fact) -> bool {
        !jobs.is_empty() && jobs.iter().all(|job| self.records(job, fact))
    }

    pub fn jobs(&self, which: impl Fn(&Job) -> bool) -> Vec<&Job> {
        self.story.jobs.iter().filter(|job| which(job)).collect()
    }

    pub async fn rows(&self) -> Rows {
        let mut all = Rows::new();
        for row in self.client.query(&self.select_rows, &[]).await.unwrap() {
            let order: i32 = row.get("order_no");
            let row = Row { id: row.get("id"), state: row.get("state"), whole: row.get("whole") };
            assert!(all.insert(order.into(), row).is_none(), "order {order} has two jobs");
        }
        all
    }

    pub fn arguments<'a>(&'a self, command: &[&'a str]) -> Vec<&'a str> {
        let (own, of_handler) =
            command.split_at(command.iter().position(|it| *it == "--").unwrap_or(command.len()));
        let options: Vec<&str> = self.options.iter().map(String::as_str).collect();
        [own, &["-d", self.db.conninfo()], &options, of_handler].concat()
    }

    /// With `PGWAKE_SAVE_TABLES=FOLDER`, saves a dump and the description there, to try a question by hand.
    pub fn save_on_request(&self) {
        let Ok(folder) = std::env::var("PGWAKE_SAVE_TABLES") else { return };
        let path = format!("{folder}/{}", std::thread::current().name().unwrap().replace("suite::", ""));
        let mut dump = std::process::Command::new(server().binaries().program("pg_dump"));
        assert!(dump.args(["-f", &format!("{path}.sql"), self.db.conninfo()]).status().unwrap().success());
        std::fs::write(format!("{path}.txt"), &self.description).unwrap();
    }

    /// Names the profile, which saves a quarter of a command's time.
    pub fn run_named(&self, command: &[&str]) -> Ran {
        match self.built_in.filter(|_| self.options.iter().all(|option| option != "--profile")) {
            Some(profile) => self.run(&[command, &["--profile", profile]].concat()),
            None => self.run(command),
        }
    }

    pub fn run(&self, command: &[&str]) -> Ran {
        program::run(&self.arguments(command), &[], "")
    }
}
