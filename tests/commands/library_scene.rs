//! A database with a library's tables, and what pgwake's commands say about it.

use serde_json::Value;
use tokio_postgres::Client;

use crate::program::{self, Ran};
use crate::support::queue::run as sql;
use crate::support::{Db, database, one_sample};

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
        // Its last statement would make this session look like a worker's.
        sql(&client, "select 1").await;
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
