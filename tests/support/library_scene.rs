//! A database with a library's tables, and what pgwake's commands say about it.

use serde_json::Value;
use tokio_postgres::Client;

use crate::program::{self, Ran};
use crate::support::queue::run as sql;
use crate::support::{Db, database, one_sample};

/// Call it after a session that stays open has written jobs. Its last statement would make it look like a worker's. And it
/// would report its inserts only 10 s later, which a slow command takes for jobs that came and went.
pub async fn come_to_rest(client: &Client) {
    // PostgreSQL 14 lacks the function, but there an idle session reports nothing.
    let report = "do $$ begin
                    if to_regproc('pg_stat_force_next_flush') is not null then perform pg_stat_force_next_flush(); end if;
                  end $$";
    sql(client, report).await;
    sql(client, "select 1").await;
}

pub struct Scene {
    pub db: Db,
    pub client: Client,
}

impl Scene {
    pub async fn new(tables: &str, more: &str) -> Self {
        let db = database().await;
        let client = db.connect().await;
        sql(&client, tables).await;
        // `now()` is then right for columns without a zone, too.
        sql(&client, "set timezone = 'UTC'").await;
        sql(&client, more).await;
        come_to_rest(&client).await;
        Self { db, client }
    }

    pub fn run(&self, args: &[&str]) -> Ran {
        program::run(&[args, &["-d", self.db.conninfo()]].concat(), &[], "")
    }

    pub fn figures(&self) -> Value {
        one_sample::figures(&self.db)
    }

    /// The first queue of `status --json`.
    pub fn status(&self) -> Value {
        let ran = self.run(&["status", "--json"]);
        let all: Value = serde_json::from_str(&ran.out).unwrap_or_else(|e| panic!("{e}: {ran:?}"));
        all["queues"][0].clone()
    }
}
