//! A library's fixture, for tests of what only that library has. What all have in common is in `tests/suite`.

use std::future::poll_fn;

use chrono::Utc;
use pgwake::model::JobFacts;
use pgwake::postgres::Session;
use pgwake::queue::{Queue, open_all};
use serde_json::Value;
use tokio::sync::mpsc;
use tokio_postgres::{AsyncMessage, Client, NoTls};

use crate::program::{self, Ran};
use crate::support::library::{database_of, monitor};
use crate::support::one_sample::figures;
use crate::support::queue::{ask, run};
use crate::support::{DEADLINE, Db, database};

/// A database with a library's fixture.
pub struct Fixture {
    pub db: Db,
    pub client: Client,
    table: &'static str,
}

impl Fixture {
    pub async fn of(library: &str, table: &'static str) -> Self {
        let db = database_of(library).await;
        Self { client: db.connect().await, db, table }
    }

    /// The same with other SQL in place of a library's fixture.
    pub async fn with(sql: &str, table: &'static str) -> Self {
        let db = database().await;
        let client = db.connect().await;
        run(&client, sql).await;
        Self { db, client, table }
    }

    pub async fn run(&self, sql: &str) {
        run(&self.client, sql).await;
    }

    pub fn pgwake(&self, command: &str) -> Ran {
        let conninfo = self.db.conninfo();
        let args: Vec<&str> = command.split(' ').chain(["-d", conninfo]).collect();
        program::run(&args, &[], "")
    }

    /// Runs `pgwake job COMMAND --yes`, which must succeed. Returns its output.
    #[track_caller]
    pub fn act(&self, command: &str) -> String {
        let ran = self.pgwake(&format!("job {command} --yes"));
        assert_eq!(ran.code, 0, "{command}: {ran:?}");
        ran.out + &ran.err
    }

    /// Runs `pgwake job COMMAND --yes`, which must fail, give this reason and change no job.
    pub async fn refuses(&self, command: &str, reason: &str) {
        let all = format!("select string_agg(t::text, ' ' order by t::text) from {} t", self.table);
        let before = ask(&self.client, &all).await;
        let ran = self.pgwake(&format!("job {command} --yes"));
        assert!(ran.code == 1 && format!("{}{}", ran.out, ran.err).contains(reason), "{command}: {ran:?}");
        assert_eq!(ask(&self.client, &all).await, before, "{command}");
    }

    /// Asserts that the job whose id ends in `n` meets a SQL condition.
    pub async fn is(&self, n: u32, condition: &str) {
        let id = if self.table.contains("r_mail") { "run_id" } else { "id" };
        let row = format!("from {} t where t.{id}::text ~ '(^|0000){n}$'", self.table);
        let is_met = ask(&self.client, &format!("select {condition} {row}")).await;
        let found = ask(&self.client, &format!("select to_json(t) {row}")).await;
        assert_eq!(is_met.as_deref(), Some("true"), "job {n} is not: {condition}\nbut {found:?}");
    }

    #[track_caller]
    pub fn counts(&self, expected: &[(&str, u64)]) {
        let queue = figures(&self.db);
        for (state, jobs) in expected {
            assert_eq!(queue[state]["value"].as_u64(), Some(*jobs), "{state}");
        }
    }

    /// The JSON payloads that an action sends on a channel.
    pub async fn notifications(&self, channel: &str, command: &str) -> Vec<Value> {
        let (client, mut connection) = tokio_postgres::connect(self.db.conninfo(), NoTls).await.unwrap();
        let (send, mut heard) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            while let Some(Ok(message)) = poll_fn(|cx| connection.poll_message(cx)).await {
                if let AsyncMessage::Notification(note) = message {
                    send.send(note.payload().to_owned()).unwrap();
                }
            }
        });
        run(&client, &format!("listen \"{channel}\"")).await;
        self.act(command);
        run(&client, &format!("notify \"{channel}\", 'the end'")).await;
        let mut payloads = Vec::new();
        loop {
            match tokio::time::timeout(DEADLINE, heard.recv()).await.unwrap().unwrap().as_str() {
                "the end" => return payloads,
                payload => payloads.push(serde_json::from_str(payload).unwrap()),
            }
        }
    }

    /// A fixture with changes, in a database that isn't on UTC.
    pub async fn changed(sql: &str, changes: &str) -> Self {
        let zone = "set timezone = 'America/New_York'";
        let fixture = Self::with(&format!("{zone}; {sql}; {changes}; analyze"), "").await;
        fixture.run(&format!("alter database {} {zone}", fixture.db.name)).await;
        fixture
    }

    /// Finds the only queue, without a profile.
    pub async fn open(&self) -> (Session, Queue) {
        let session = monitor(&self.db).await;
        let mut found = open_all(&session, &[]).await.unwrap();
        assert_eq!(found.len(), 1);
        (session, found.remove(0))
    }

    #[track_caller]
    pub fn says(&self, command: &str, code: i32, part: &str) {
        let ran = self.pgwake(command);
        assert!(ran.code == code && format!("{}{}", ran.out, ran.err).contains(part), "{command}: {ran:?}");
    }

    pub async fn holds(&self, condition: &str) {
        let is_met = ask(&self.client, &format!("select {condition}")).await;
        assert_eq!(is_met.as_deref(), Some("true"), "{condition}");
    }

    /// Ready, scheduled, running, expired, failed, cancelled and blocked jobs. `-` is unknown, or no such state.
    pub async fn tally(&self) -> String {
        let (session, queue) = self.open().await;
        let c = queue.counts(&session, 100).await.unwrap();
        let all = [c.ready, c.scheduled, c.running, c.expired, c.failed, c.cancelled, c.blocked];
        all.map(|count| count.map_or("-".to_owned(), |(jobs, _)| jobs.to_string())).join(" ")
    }

    pub async fn assert_ten_minutes_late(&self) {
        let (session, queue) = self.open().await;
        let oldest = queue.oldest_ready(&session).await.unwrap().0.unwrap();
        assert!((599.0..900.0).contains(&oldest), "{oldest}");
    }

    pub async fn job(&self, id: &str) -> JobFacts {
        let (session, queue) = self.open().await;
        queue.job(&session, id, true).await.unwrap().unwrap_or_else(|| panic!("no job {id}"))
    }

    /// Each lease as `id holder`, with `expired` behind it if it has.
    pub async fn leases(&self) -> Vec<String> {
        let (session, queue) = self.open().await;
        let mut all = Vec::new();
        for lease in queue.leases(&session, 100).await.unwrap() {
            let mark = if lease.expires.is_some_and(|end| end <= Utc::now()) { " expired" } else { "" };
            all.push(format!("{} {}{mark}", lease.id, lease.holder));
        }
        all.sort();
        all
    }
}

pub fn uuid(n: u32) -> String {
    format!("00000000-0000-4000-8000-0000000000{n:02}")
}
