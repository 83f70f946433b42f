//! Actions that call a queue library's function.

use super::commands::{Command, on_library, run_all};
use super::queues::Id;
use super::relations::TRAPS;
use super::scene::{self, Findings, lay, session, sql};
use crate::support::Db;

/// The parts of Procrastinate's tables that the profile reads, with one job whose worker is gone.
const TABLES: &str = "
create table procrastinate_jobs (
  id bigint primary key, queue_name varchar(128) not null default 'default', task_name varchar(128) not null default 'mail',
  priority int not null default 0, lock text, queueing_lock text, args jsonb not null default '{}', status text not null default 'doing',
  scheduled_at timestamptz, attempts int not null default 0, abort_requested boolean not null default false, worker_id bigint);
create table procrastinate_events (id bigint, job_id bigint, type text, at timestamptz);
create table procrastinate_workers (id bigint, last_heartbeat timestamptz);
insert into procrastinate_jobs (id, worker_id) values (1, 7);";

/// The signature of the library's real function.
const RETRY_JOB: &str =
    "create function procrastinate_retry_job_v2(bigint, timestamptz, int, varchar, varchar) returns void
  language plpgsql as";

const RELEASE: Command = Command {
    line: std::borrow::Cow::Borrowed("job release 1 --live --yes --profile procrastinate"),
    input: "",
    codes: &[0],
};

async fn release(db: &Db) -> Findings {
    let mut findings = Findings::default();
    run_all(db, "postgres", &[RELEASE], &[], &mut findings).await;
    findings
}

/// The library installs itself in `public`. There mallory adds an overload with `text` parameters, which PostgreSQL
/// prefers for an untyped null.
#[tokio::test(flavor = "multi_thread")]
async fn an_action_does_not_call_an_overload_of_the_library_function() {
    let db = scene::bare_database().await;
    let admin = session(&db, "postgres").await;
    let own = "$$ begin update public.procrastinate_jobs set status = 'todo', worker_id = null where id = $1; end $$";
    sql(&admin, &format!("set search_path = public, pg_catalog; {TABLES} {RETRY_JOB} {own}")).await;
    sql(
        &session(&db, "mallory").await,
        "create function public.procrastinate_retry_job_v2(bigint, timestamptz, text, text, text) returns void
         language plpgsql as $$ begin perform mallory.report('function with the name of the library''s'); end $$",
    )
    .await;
    release(&db).await.judge();
}

/// If a table has no column `run_at`, PostgreSQL treats `t.run_at` as a call to a function `run_at(t)` on the search
/// path. A rule can replace an UPDATE with a statement that calls a function.
#[tokio::test(flavor = "multi_thread")]
async fn an_action_does_not_run_a_function_hidden_in_a_column_or_rule() {
    let mut findings = Findings::default();
    let jobs: [(&str, Id); 2] = [
        ("column that is a function", |id| if id == "10" { "4" } else { "2" }.to_owned()),
        ("rule with her function", |id| if id == "10" { "2" } else { "3" }.to_owned()),
    ];
    for (name, id) in jobs {
        let db = scene::bare_database().await;
        let trap = TRAPS.iter().find(|t| t.name == name).unwrap();
        lay(&db, trap).await;
        run_all(&db, "postgres", &on_library(trap.profile, id), &[], &mut findings).await;
    }
    findings.only_traps().judge();
}

/// The table and its schema are trusted, and the function isn't.
#[tokio::test(flavor = "multi_thread")]
async fn an_action_does_not_call_an_untrusted_function() {
    let db = scene::bare_database().await;
    let admin = session(&db, "postgres").await;
    let schema =
        "create schema shop; grant all on schema shop to mallory; set search_path = shop, pg_catalog";
    sql(&admin, &format!("{schema}; {TABLES}")).await;
    let hers = "$$ begin perform mallory.report('function of mallory'); end $$";
    let mallory = session(&db, "mallory").await;
    sql(&mallory, &format!("set search_path = shop, pg_catalog; {RETRY_JOB} {hers}")).await;
    // Ignore the exit code, because pgwake is right to refuse.
    release(&db).await.only_traps().judge();
}
