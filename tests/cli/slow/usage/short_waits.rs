//! A command doesn't ask the server for what can't change its answer. The server's log shows what it has asked.

use pgwake::demo::{Options, Server};
use tokio_postgres::Client;

use crate::program::{self, Ran};
use crate::support::library::fixture;
use crate::support::queue::run;
use crate::support::{self, Db};

/// Each pass runs this once.
const PASS: &str = ": select pg_notification_queue_usage()";
const LOCK_WAIT: &str = "canceling statement due to lock timeout";
const ADD_JOB: &str = "insert into oban_jobs (worker, inserted_at, scheduled_at)
  select 'Mail', t, t from (select timezone('UTC', now()) - interval '$ago') ago(t)";

struct Logged {
    server: Server,
    db: Db,
    sql: Client,
}

impl Logged {
    async fn new(tables: &str) -> Self {
        let settings = vec![("log_statement".to_owned(), "all".to_owned())];
        let server = Server::start(Options { settings, ..support::copied() }).unwrap();
        let db = support::database_on(&server).await;
        let sql = db.connect().await;
        run(&sql, tables).await;
        Self { server, db, sql }
    }

    async fn empty_oban() -> Self {
        Self::new(&format!("{}; delete from oban_jobs", fixture("oban"))).await
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.server.folder().join("log")).unwrap()
    }

    /// Also returns what the server has logged meanwhile.
    fn run(&self, args: &[&str]) -> (Ran, String) {
        let before = self.log().len();
        let ran = program::run(&[args, &["-d", self.db.conninfo()]].concat(), &[], "");
        (ran, self.log().split_off(before))
    }

    fn passes_of_status(&self) -> usize {
        let (ran, log) = self.run(&["status"]);
        assert_eq!(ran.code, 0, "{ran:?}");
        log.lines().filter(|line| line.ends_with(PASS)).count()
    }
}

#[tokio::test]
async fn status_takes_two_samples_of_a_queue_that_is_idle_or_has_stopped_hours_ago() {
    let oban = Logged::empty_oban().await;
    assert_eq!(oban.passes_of_status(), 2);
    run(&oban.sql, &ADD_JOB.replace("$ago", "20 minutes")).await;
    assert!(oban.passes_of_status() > 2, "lost wake-ups may explain a short stop");
    run(&oban.sql, &format!("delete from oban_jobs; {}", ADD_JOB.replace("$ago", "50 hours"))).await;
    assert_eq!(oban.passes_of_status(), 2);
}

#[tokio::test]
async fn a_change_does_not_wait_for_a_locked_table_with_each_of_its_statements() {
    let oban = Logged::empty_oban().await;
    run(&oban.sql, "begin; lock table oban_jobs").await;
    let (ran, log) = oban.run(&["job", "release", "1", "--yes"]);
    assert!(ran.code == 1 && ran.err.contains("another session has locked the table"), "{ran:?}");
    let waits = log.matches(LOCK_WAIT).count();
    assert!((1..=6).contains(&waits), "{waits} waits");
}

#[tokio::test]
async fn a_table_with_many_partitions_gets_more_time_for_its_plans() {
    let tasks = Logged::new(
        "create table tasks (id bigserial, status text not null default 'pending', run_at timestamptz default now(),
           attempts int default 0, locked_by text, locked_until timestamptz, primary key (id)) partition by range (id);
         create table tasks_0 partition of tasks for values from (0) to (100);
         insert into tasks (status) values ('done'), ('failed')",
    )
    .await;
    let limit_ms = || {
        let (_, log) = tasks.run(&["check", "--table", "public.tasks", "--config", "/dev/null"]);
        let of_pass = log.lines().find(|line| line.contains("set enable_seqscan = off; set max_parallel"));
        let (_, limit) = of_pass.unwrap().split_once("statement_timeout = ").unwrap();
        limit.split(';').next().unwrap().parse::<u32>().unwrap()
    };
    assert_eq!(limit_ms(), 500);
    for n in 1..100 {
        let range = format!("from ({n}00) to ({}00)", n + 1);
        run(&tasks.sql, &format!("create table tasks_{n} partition of tasks for values {range}")).await;
    }
    assert_eq!(limit_ms(), 700);
}
