//! Parts `worker` and `drain`: the statements of an idle worker, and the jobs that a busy one does in a second.

use std::process::Stdio;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use pgwake::demo::{Options, Server};
use tokio::process::Command;
use tokio::time::sleep;
use tokio_postgres::Client;

use crate::measures::{ms, quantile};
use crate::program;
use crate::sessions::connect;

const START: Duration = Duration::from_secs(3);
/// Two fallback scans, and six heartbeats.
const WATCHED: Duration = Duration::from_secs(30);
const JOBS: u32 = 20_000;
const RUNS: usize = 3;
/// A superuser sends a guard with each statement, and an owner doesn't.
const ROLES: [&str; 2] = ["superuser", "nosuperuser"];

const STATEMENTS: &str = "\
select sum(calls)::float8 as total,
       coalesce(sum(calls) filter (where query ~ 'pgwake.workers|pg_listening_channels'), 0)::float8 as heartbeats,
       coalesce(sum(calls) filter (where query ~ 'select where case'), 0)::float8 as guards
from pg_stat_statements where userid = $1::text::regrole";

async fn start_server() -> (Server, Client) {
    let settings = vec![("shared_preload_libraries".to_owned(), "pg_stat_statements".to_owned())];
    let server = Server::start(Options { settings, ..Options::default() }).expect("a server");
    let admin = connect(&server.conninfo("postgres")).await;
    admin.batch_execute("create extension pg_stat_statements").await.unwrap();
    (server, admin)
}

/// Creates a role that's named after its right, and its database. Returns the connection string.
async fn create(server: &Server, admin: &Client, role: &str) -> String {
    admin.batch_execute(&format!("create role {role} login {role}")).await.unwrap();
    admin.batch_execute(&format!("create database {role} owner {role}")).await.unwrap();
    let conninfo = format!("{} user={role}", server.conninfo(role));
    let migrated = Command::new(program::path()).args(["migrate", &conninfo]).output().await.unwrap();
    assert!(migrated.status.success(), "{migrated:?}");
    let scratch = r#"insert into pgwake.scratch (relation) values ('"pgwake"."jobs"')"#;
    connect(&conninfo).await.batch_execute(scratch).await.unwrap();
    conninfo
}

fn work(conninfo: &str) -> Command {
    let mut command = Command::new(program::path());
    command.args(["work", conninfo, "--handler", "noop", "--profile", "jobs", "--eager"]);
    command.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
    command
}

pub async fn idle() {
    let (server, admin) = start_server().await;
    let conninfos = join_all(ROLES.map(|role| create(&server, &admin, role))).await;
    let _workers: Vec<_> = conninfos
        .iter()
        .map(|conninfo| work(conninfo).args(["--fallback", "15s"]).spawn().unwrap())
        .collect();
    sleep(START).await;
    admin.batch_execute("select pg_stat_statements_reset()").await.unwrap();
    sleep(WATCHED).await;
    for role in ROLES {
        let row = admin.query_one(STATEMENTS, &[&role]).await.unwrap();
        let [total, heartbeats, guards] = ["total", "heartbeats", "guards"]
            .map(|name| row.get::<_, f64>(name) * 15.0 / WATCHED.as_secs_f64());
        let others = total - heartbeats - guards;
        println!(
            "idle worker, {role}, in 15 s: {heartbeats:.1} heartbeats, {others:.1} other statements, {guards:.1} guards of both"
        );
    }
}

pub async fn drain() {
    let (server, admin) = start_server().await;
    let conninfo = create(&server, &admin, ROLES[0]).await;
    let client = connect(&conninfo).await;
    let fill = format!(
        "truncate pgwake.jobs; insert into pgwake.jobs (job_type, payload) select 'a', '{{}}' from generate_series(1, {JOBS})"
    );
    let mut times = Vec::new();
    for _ in 0..RUNS {
        client.batch_execute(&fill).await.unwrap();
        let began = Instant::now();
        let arguments = ["--until-empty", "--batch", "100", "--concurrency", "100", "--budget", "off"];
        assert!(work(&conninfo).args(arguments).status().await.unwrap().success());
        times.push(began.elapsed());
    }
    println!("drain: {:.0} jobs/s", f64::from(JOBS) * 1e3 / quantile(&ms(times), 0.5));
}
