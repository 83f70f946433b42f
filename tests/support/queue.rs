//! Helpers for migrated databases, pgwake's own sessions, and common actions on queues.

use std::time::Duration;

use pgwake::model::{JobAction, JobMatch, Lease, ShownJob};
use pgwake::postgres::{Conninfo, Options, Purpose, Session};
use pgwake::queue::profile::{BUILTIN, Profile, builtin};
use pgwake::queue::{self, Audit, Change, ClaimRequest, Job, NewJob, Queue};
use tokio_postgres::Client;

use super::{DEADLINE, Db, copy_of, database, server, wait_until};

/// A lease that outlasts every test.
pub const LONG: Duration = Duration::from_secs(600);
/// A lease that expires immediately.
pub const OVER: Duration = Duration::ZERO;

/// Resolves a connection string as pgwake does, with an empty environment.
pub fn conninfo(text: &str) -> Conninfo {
    let options = Options { conninfo: Some(text.to_owned()), ..Options::default() };
    Conninfo::resolve(&options, &|_| None).expect("a connection string")
}

/// Opens a session like a worker's.
pub async fn session(db: &Db) -> Session {
    session_for(db, Purpose::Work).await
}

/// Opens a session like a worker's that waits for locks. Busy sessions wait briefly for each other, such as at commit.
pub async fn waiting_session(db: &Db) -> Session {
    let session = session(db).await;
    session.set(&[("lock_timeout", "0")]).await.expect("a setting");
    session
}

/// Opens one of pgwake's own sessions, set up for `purpose`.
pub async fn session_for(db: &Db, purpose: Purpose) -> Session {
    Session::connect(&conninfo(db.conninfo()), purpose).await.expect("a session")
}

/// A fresh, migrated database. It's copied from a template, which is faster than running all migrations.
pub async fn migrated() -> Db {
    let template = super::shared()
        .migrated
        .get_or_init(async || {
            let db = database().await;
            migrate_in(&db).await;
            db
        })
        .await;
    copy_of(&template.name, server()).await
}

/// Runs all migrations in a database.
pub async fn migrate_in(db: &Db) {
    let session = session_for(db, Purpose::Command).await;
    queue::migrate(&session).await.expect("a migration");
    session.close().await;
}

/// A fresh, migrated database, a session in it, and one of the built-in queues.
pub async fn with_queue(profile: &str) -> (Db, Session, Queue) {
    let db = migrated().await;
    let session = session(&db).await;
    let queue = open(&session, profile).await;
    (db, session, queue)
}

/// Opens the queue of a built-in profile.
pub async fn open(session: &Session, profile: &str) -> Queue {
    open_profile(session, builtin(profile).expect("a built-in profile").expect("a valid profile")).await
}

pub async fn open_profile(session: &Session, profile: Profile) -> Queue {
    Queue::open(session, profile).await.unwrap_or_else(|e| panic!("{e}"))
}

/// Runs a query and returns its single value as text, or `None` for null or no row.
pub async fn ask(client: &Client, sql: &str) -> Option<String> {
    let sql = format!("select (x.v)::text from ({sql}) as x(v)");
    client.query_opt(&sql, &[]).await.unwrap_or_else(|e| panic!("{sql}: {e:?}")).and_then(|row| row.get(0))
}

/// Runs a query that returns a single integer.
pub async fn number(client: &Client, sql: &str) -> i64 {
    ask(client, sql).await.expect("a number").parse().expect("a number")
}

/// The rows and index entries of one of pgwake's tables that have been read, dead ones included. Waits until pgwake's
/// sessions have ended, because that's when a session reports its last reads.
pub async fn entries_read(client: &Client, table: &str) -> i64 {
    let sessions = "select count(*) from pg_stat_activity
                    where datname = current_database() and application_name like 'pgwake/%'";
    wait_until("no session", DEADLINE, async || (number(client, sessions).await == 0).then_some(())).await;
    let read = format!(
        "select seq_tup_read + (select sum(idx_tup_read) from pg_stat_user_indexes i where i.relid = t.relid)
         from pg_stat_user_tables t where relid = 'pgwake.{table}'::regclass"
    );
    wait_until("statistics", DEADLINE, async || Some(number(client, &read).await).filter(|n| *n > 0)).await
}

/// Runs SQL statements, and panics on an error.
pub async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

/// Runs printed migrations as psql would. Concurrent statements are sent alone: they can't run in a transaction.
pub async fn by_hand(client: &Client, sql: &str) -> Result<(), tokio_postgres::Error> {
    let mut together = String::new();
    for statement in sql.split("\n\n") {
        if statement.contains(" concurrently ") {
            client.batch_execute(&std::mem::take(&mut together)).await?;
            client.batch_execute(statement).await?;
        } else {
            together.push_str(&format!("{statement}\n\n"));
        }
    }
    client.batch_execute(&together).await
}

/// Runs a statement that must fail, and returns its SQLSTATE.
pub async fn refusal(client: &Client, sql: &str) -> String {
    match client.batch_execute(sql).await {
        Ok(()) => panic!("accepted: {sql}"),
        Err(e) => e.code().unwrap_or_else(|| panic!("{sql}: {e}")).code().to_owned(),
    }
}

/// Adds `n` jobs that are due now, and returns their ids in order.
pub async fn fill(session: &Session, queue: &Queue, n: usize) -> Vec<String> {
    let job = NewJob { job_type: "mail".into(), payload: "{}".into(), ..NewJob::default() };
    queue.enqueue(session, &vec![job; n]).await.expect("jobs")
}

/// Claims up to `n` jobs for the worker `holder`.
pub async fn claim(session: &Session, queue: &Queue, holder: &str, n: usize, lease: Duration) -> Vec<Job> {
    queue.claim_with(session, &ClaimRequest::new(holder, n, lease)).await.expect("a claim").jobs
}

/// Claims exactly one job.
pub async fn claim_one(session: &Session, queue: &Queue, holder: &str, lease: Duration) -> Job {
    let mut jobs = claim(session, queue, holder, 1, lease).await;
    assert_eq!(jobs.len(), 1, "one job for {holder}");
    jobs.remove(0)
}

/// A job's whole row, as text.
pub async fn row(client: &Client, queue: &Queue, id: &str) -> String {
    let p = queue.profile();
    ask(client, &format!("select t from {} t where {}::text = '{id}'", p.relation(), column_sql(p, "id")))
        .await
        .unwrap_or_else(|| panic!("no row {id}"))
}

/// The job id and the lease token, which together identify a claim.
pub fn key(job: &Job) -> (String, String) {
    (job.id.clone(), job.token.clone())
}

pub fn ids(jobs: &[Job]) -> Vec<&str> {
    jobs.iter().map(|j| j.id.as_str()).collect()
}

/// The table that the profile `jobs-plain` expects: no token column.
pub const PLAIN: &str = "create table public.jobs (
    id bigserial primary key, job_type varchar(40) not null, payload json, status varchar(10) not null,
    run_at timestamptz not null default now(), created_at timestamptz not null default now(),
    attempts int not null default 0, max_attempts int not null default 5,
    locked_by text, locked_until timestamptz, last_error text, finished_at timestamptz);
    create index on public.jobs
    ((case status when 'ready' then run_at when 'running' then locked_until end), id)
    where status in ('ready', 'running');";

/// A jobs table and an outbox as tutorials describe them. The jobs have no token, and the messages no worker.
pub const DESCRIBED: &str = "
    create table public.jobs (
        id bigint generated always as identity primary key, job_type text not null, payload jsonb not null default '{}',
        status text not null default 'ready', run_at timestamptz not null default now(), attempts int not null default 0,
        locked_by text, locked_until timestamptz, created_at timestamptz not null default now());
    create index on public.jobs (run_at, id) where status = 'ready';
    create table public.messages (
        id bigint generated always as identity primary key, topic text not null, payload jsonb not null default '{}',
        status text not null default 'PENDING', attempts int not null default 0, next_attempt_at timestamptz,
        lease_token uuid, locked_until timestamptz, last_error text, created_at timestamptz not null default now(),
        sent_at timestamptz);
    create index on public.messages ((coalesce(next_attempt_at, created_at)), id) where status in ('PENDING', 'PROCESSING');";

/// The queues of the profiles `jobs`, `outbox` and `jobs-plain`, each in its own database.
pub async fn every_builtin() -> Vec<(Db, Session, Queue)> {
    let mut all = vec![with_queue("jobs").await, with_queue("outbox").await];
    let db = migrated().await;
    run(&db.connect().await, PLAIN).await;
    let session = session(&db).await;
    let queue = open(&session, "jobs-plain").await;
    all.push((db, session, queue));
    all
}

/// The operator and the reason that tests record with an operation.
pub fn audit() -> Audit {
    Audit { operator: "ann@desk".into(), reason: "holder is dead".into() }
}

/// The job as a preview would show it now.
pub async fn shown(session: &Session, queue: &Queue, id: &str) -> ShownJob {
    queue.find_to_change(session, id).await.expect("a job").unwrap_or_else(|| panic!("no job {id}"))
}

/// Changes a job, unless it has changed since it was shown. Returns whether it did.
pub async fn act(session: &Session, queue: &Queue, action: JobAction, seen: &ShownJob) -> bool {
    let change = Change { action, many: false, live: true, wake: true, audit: &audit() };
    match queue.change(session, change, std::slice::from_ref(seen)).await {
        // The row is moving to another partition right now.
        Err(e) if e.is_retryable() => false,
        changed => changed.expect("a change").jobs == 1,
    }
}

/// Changes all jobs that match in batches, as an operation does. Returns the size of each batch.
pub async fn act_on_all(session: &Session, queue: &Queue, action: JobAction, only: &JobMatch) -> Vec<u64> {
    let (jobs, _) = queue.matching(session, action, only, 100_000).await.expect("jobs");
    let mut batches = Vec::new();
    for jobs in jobs.chunks(100) {
        let change = Change { action, many: true, live: only.live, wake: true, audit: &audit() };
        batches.push(queue.change(session, change, jobs).await.expect("a change").jobs);
    }
    batches
}

/// Releases all expired leases of these workers, or of all. Returns how many.
pub async fn release_expired(session: &Session, queue: &Queue, workers: Option<&[&str]>) -> u64 {
    let workers = workers.map(|names| names.iter().map(|n| (*n).to_owned()).collect());
    let only = JobMatch { workers, ..JobMatch::default() };
    act_on_all(session, queue, JobAction::Release, &only).await.iter().sum()
}

/// Finds the lease of job `id` in the queue's list of leases.
pub async fn lease_of(session: &Session, queue: &Queue, id: &str) -> Lease {
    let leases = queue.leases(session, 1_000).await.expect("leases");
    leases.into_iter().find(|l| l.id == id).unwrap_or_else(|| panic!("{id} isn't leased"))
}

/// The sampler's default setup, except that a busy machine doesn't make its statements time out.
pub fn patient(text: &str) -> pgwake::sampler::Setup {
    let mut setup = pgwake::sampler::Setup::new(conninfo(text));
    if !super::figures::is_benchmark() {
        setup.sampling.probe_timeout = Duration::from_secs(8);
    }
    setup
}

/// A built-in profile whose text has each of these changes.
pub fn changed_profile(name: &str, changes: &[(&str, &str)]) -> Profile {
    let mut text = BUILTIN.iter().find(|(known, _)| *known == name).unwrap().1.to_owned();
    for (from, to) in changes {
        assert!(text.contains(from), "{name} has no {from}");
        text = text.replacen(from, to, 1);
    }
    Profile::parse(&text, name).unwrap()
}

/// The column under this key of the profile, for a row `t`.
pub fn column_sql(profile: &Profile, key: &str) -> String {
    format!("t.{}", pgwake::text::quote_ident(profile.column(key).unwrap()))
}
