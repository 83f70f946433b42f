//! Drains an outbox by row locks: pgwake's worker with an empty handler, and a plain SQL loop that does the same.
//!
//! The loop has prepared statements, and sends BEGIN, SELECT, UPDATE and COMMIT for each row. Both connect as the table's
//! owner, and their times include that. They take turns, and medians are printed.
//!
//! Then the worker drains a small and a large backlog from a table that has only its primary key.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::sync::Arc;
use std::time::{Duration, Instant};

use pgwake::config::WorkerSettings;
use pgwake::demo::{Options, Server};
use pgwake::model::Event;
use pgwake::postgres::{self, Conninfo};
use pgwake::queue::Job;
use pgwake::queue::profile::Profile;
use pgwake::worker::{self, Handler, HandlerError, Setup, Stop};
use tokio_postgres::{Client, NoTls};

const JOBS: u32 = 5_000;
const ROUNDS: usize = 5;
const TABLE: &str = "
    create role app login;
    create table outbox (id bigserial primary key, payload jsonb not null default '{}',
                         created_at timestamptz not null default clock_timestamp(), published_at timestamptz);
    create index on outbox (created_at, id) where published_at is null;
    alter table outbox owner to app";
const PROFILE: &str = "
    table = 'outbox'
    hold = 'row-lock'
    columns = { payload = 'payload', created_at = 'created_at', done_at = 'published_at' }";

const BACKLOGS: [u32; 2] = [3_000, 300_000];
const KEYS: [&str; 2] = ["bigserial", "uuid default gen_random_uuid()"];
/// A large backlog is drained only for this long.
const LONGEST_DRAIN: Duration = Duration::from_secs(10);

struct Nothing;

impl Handler for Nothing {
    async fn handle(&self, _: Job) -> Result<(), HandlerError> {
        Ok(())
    }
}

async fn connect(conninfo: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(conninfo, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

async fn plain_loop(conninfo: &str) {
    let client = connect(conninfo).await;
    let next = "select id, payload::text from outbox where published_at is null order by created_at, id limit 1 for no key update";
    let next = client.prepare(next).await.unwrap();
    let mark = client
        .prepare("update outbox set published_at = statement_timestamp() where id = $1")
        .await
        .unwrap();
    loop {
        client.batch_execute("begin").await.unwrap();
        let Some(row) = client.query_opt(&next, &[]).await.unwrap() else { return };
        client.execute(&mark, &[&row.get::<_, i64>("id")]).await.unwrap();
        client.batch_execute("commit").await.unwrap();
    }
}

async fn pgwake(conninfo: &str) {
    let options = postgres::Options { conninfo: Some(conninfo.to_owned()), ..postgres::Options::default() };
    let setup = Setup {
        name: worker::unique_name(),
        conninfo: Conninfo::resolve(&options, &|_| None).unwrap(),
        profiles: vec![Profile::parse(PROFILE, "outbox").unwrap()],
        settings: WorkerSettings { budget: None, ..WorkerSettings::default() },
        until_empty: true,
    };
    let (_stop, stopped) = Stop::new();
    worker::run(setup, Nothing, None, Arc::new(|_: Event| {}), stopped).await.unwrap();
}

/// Jobs a second, up to the last row's time of publication.
async fn measure(admin: &Client, drain: impl Future<Output = ()>) -> f64 {
    let fill = format!(
        "truncate outbox; insert into outbox select from generate_series(1, {JOBS}); analyze outbox"
    );
    admin.batch_execute(&fill).await.unwrap();
    let began = Instant::now();
    drain.await;
    let end = "select count(published_at) as sent, date_part('epoch', now() - max(published_at)) as idle from outbox";
    let took = began.elapsed().as_secs_f64();
    let end = admin.query_one(end, &[]).await.unwrap();
    assert_eq!(end.get::<_, i64>("sent"), i64::from(JOBS));
    f64::from(JOBS) / (took - end.get::<_, f64>("idle"))
}

/// Jobs a second, between the first row's time of publication and the last one's.
async fn pace_without_index(admin: &Client, as_owner: &str, key: &str, rows: u32) -> f64 {
    let table = format!(
        "drop table outbox;
         create table outbox (id {key} primary key, payload jsonb not null default '{{}}',
                              created_at timestamptz not null default clock_timestamp(), published_at timestamptz);
         insert into outbox select from generate_series(1, {rows}); alter table outbox owner to app"
    );
    admin.batch_execute(&table).await.unwrap();
    admin.batch_execute("vacuum analyze outbox").await.unwrap();
    let _ = tokio::time::timeout(LONGEST_DRAIN, Box::pin(pgwake(as_owner))).await;
    let pace = "select count(published_at) / date_part('epoch', max(published_at) - min(published_at)) as pace from outbox";
    admin.query_one(pace, &[]).await.unwrap().get("pace")
}

fn median(mut rates: Vec<f64>) -> f64 {
    rates.sort_by(f64::total_cmp);
    rates[rates.len() / 2]
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    for fsync in ["on", "off"] {
        let settings = vec![
            ("fsync".to_owned(), fsync.to_owned()),
            ("synchronous_commit".to_owned(), "on".to_owned()),
        ];
        let server = Server::start(Options { settings, ..Options::default() }).expect("a server");
        let admin = connect(&server.conninfo("postgres")).await;
        admin.batch_execute(TABLE).await.unwrap();
        let as_owner = format!("{} user=app", server.conninfo("postgres"));
        let (mut plain, mut ours) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            plain.push(measure(&admin, plain_loop(&as_owner)).await);
            ours.push(measure(&admin, Box::pin(pgwake(&as_owner))).await);
        }
        let (plain, ours) = (median(plain), median(ours));
        println!(
            "fsync {fsync}: plain SQL {plain:.0} jobs/s, pgwake {ours:.0} jobs/s, {:.2} of it",
            ours / plain
        );
        for key in KEYS {
            let small = pace_without_index(&admin, &as_owner, key, BACKLOGS[0]).await;
            let large = pace_without_index(&admin, &as_owner, key, BACKLOGS[1]).await;
            println!(
                "  {key}, no index: {small:.0} jobs/s with {} waiting, {large:.0} with {}, {:.2} of it",
                BACKLOGS[0],
                BACKLOGS[1],
                large / small
            );
        }
    }
}
