//! In a backlog, a claim goes by a list of ids. That must cost the server little, and change no outcome.

use std::sync::Arc;

use parking_lot::Mutex;
use pgwake::config::WorkerSettings;
use pgwake::model::Event;
use pgwake::postgres::{Conninfo, Options};
use pgwake::queue::Job;
use pgwake::queue::profile::Profile;
use pgwake::worker::{self, Handler, HandlerError, Setup, Stop};
use tokio_postgres::Client;

use crate::program;
use crate::support::drain_scene::Scene;
use crate::support::queue::run;
use crate::support::{DEADLINE, server, wait_until};

const JOBS: usize = 1_000;
const WORDS: &str = "columns.status = 'status'
    states = { ready = 'ready', running = 'running', done = 'done', failed = 'failed' }";
const LEASE: &str = "columns.locked_by = 'locked_by'\ncolumns.locked_until = 'locked_until'";
const ROW_LOCK: &str = "hold = 'row-lock'\ncolumns.done_at = 'sent_at'";

/// Notes each job's number. At the job 10, the application changes the table.
struct Noting {
    ran: Arc<Mutex<Vec<usize>>>,
    application: Client,
    change: &'static str,
}

impl Handler for Noting {
    async fn handle(&self, job: Job) -> Result<(), HandlerError> {
        let number = job.payload.parse().unwrap();
        self.ran.lock().push(number);
        if number == 10 {
            run(&self.application, self.change).await;
        }
        Ok(())
    }
}

async fn backlog(key: &str) -> Scene {
    let sql = format!(
        "create table outbox (id {key} primary key, n int, status text default 'ready', locked_by text,
           created_at timestamptz not null, locked_until timestamptz, token uuid, sent_at timestamptz);
         insert into outbox (n, created_at) select n, now() - interval '1 h' + n * interval '1 s' from generate_series(1, {JOBS}) n"
    );
    Scene::on(server(), &sql, "").await
}

async fn drain(scene: &Scene, holding: &str, change: &'static str) -> Vec<usize> {
    let (ran, has_ended_well) = try_to_drain(scene, holding, change).await;
    assert!(has_ended_well, "{ran:?}");
    ran
}

fn profile(holding: &str) -> String {
    format!(
        "table = 'outbox'\ncolumns.id = 'id'\ncolumns.payload = 'n'\ncolumns.created_at = 'created_at'\n{holding}"
    )
}

async fn try_to_drain(scene: &Scene, holding: &str, change: &'static str) -> (Vec<usize>, bool) {
    let options = Options { conninfo: Some(scene.conninfo.clone()), ..Options::default() };
    let setup = Setup {
        name: worker::unique_name(),
        conninfo: Conninfo::resolve(&options, &|_| None).unwrap(),
        profiles: vec![Profile::parse(&profile(holding), "outbox").unwrap()],
        settings: WorkerSettings { budget: None, concurrency: 1, ..WorkerSettings::default() },
        until_empty: true,
    };
    let ran = Arc::<Mutex<Vec<usize>>>::default();
    let handler = Noting { ran: ran.clone(), application: scene.db.connect().await, change };
    let (_stop, stopped) = Stop::new();
    let ended = Box::pin(worker::run(setup, handler, None, Arc::new(|_: Event| {}), stopped)).await;
    (ran.lock().clone(), ended.is_ok())
}

async fn rows_read(scene: &Scene) -> usize {
    let others = "select count(*) from pg_stat_activity where datname = current_database() and pid <> pg_backend_pid()";
    wait_until("the worker has reported", DEADLINE, async || {
        (scene.text(others).await == "0").then_some(())
    })
    .await;
    let read = "select seq_tup_read + idx_tup_fetch from pg_stat_user_tables where relname = 'outbox'";
    scene.text(read).await.parse().unwrap()
}

const FINISHED: usize = 100_000;

async fn short_backlog() -> Scene {
    let sql = format!(
        "create table outbox (id serial primary key, n int, status text default 'ready', created_at timestamptz not null default now(),
           sent_at timestamptz) with (autovacuum_enabled = off);
         insert into outbox (n, status, sent_at) select 0, 'done', now() from generate_series(1, {FINISHED});
         insert into outbox (n) select generate_series(1, 90);
         analyze outbox"
    );
    Scene::on(server(), &sql, "").await
}

#[tokio::test]
async fn a_short_backlog_does_not_read_the_finished_rows_for_each_job() {
    let scene = short_backlog().await;
    assert_eq!(drain(&scene, &format!("order = 'id'\n{ROW_LOCK}"), "").await, Vec::from_iter(1..=90));
    let passes = rows_read(&scene).await / FINISHED;
    assert!(passes <= 25, "{passes}");
}

#[tokio::test]
async fn with_the_advised_index_claims_read_no_finished_row_and_the_advice_ends() {
    for holding in [format!("order = 'id'\n{ROW_LOCK}"), format!("order = 'n'\n{WORDS}"), WORDS.to_owned()]
    {
        let scene = short_backlog().await;
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("outbox.toml");
        std::fs::write(&file, profile(&holding)).unwrap();
        let check = || {
            program::run(&["profile", "check", file.to_str().unwrap(), "-d", &scene.conninfo], &[], "").out
        };
        let advice = check();
        assert!(advice.contains("claims of a drain") && !advice.contains("through an index"), "{advice}");
        let for_claims =
            advice.lines().filter_map(|line| line.trim().strip_prefix("add: ")).next_back().unwrap();
        run(&scene.db.connect().await, for_claims).await;
        assert!(!check().contains("claims of a drain"), "{for_claims}");
        let before = rows_read(&scene).await;
        assert_eq!(drain(&scene, &holding, "").await, Vec::from_iter(1..=90));
        let passes = (rows_read(&scene).await - before) / FINISHED;
        assert!(passes <= 5, "{passes} with {for_claims}");
    }
}

#[tokio::test]
async fn a_job_costs_the_server_a_few_rows_and_not_the_backlog() {
    let marker = format!("hold = 'marker'\ncolumns.done_at = 'sent_at'\n{LEASE}");
    let fenced = format!(
        "fencing = 'token'\ncolumns.run_at = 'created_at'\ncolumns.lease_token = 'token'\n{LEASE}\n{WORDS}"
    );
    let random = "uuid default gen_random_uuid()";
    for (key, holding) in [("serial", ROW_LOCK), (random, WORDS), (random, &marker), ("serial", &fenced)] {
        let scene = backlog(key).await;
        assert_eq!(drain(&scene, holding, "").await, Vec::from_iter(1..=JOBS), "{holding}");
        let read = rows_read(&scene).await;
        // A scan for each job would read at least half of the rows each time.
        assert!((JOBS..JOBS * JOBS / 8).contains(&read), "{read} rows were read with {holding}");
    }
}

#[tokio::test]
async fn a_listed_job_that_has_ended_does_not_run_and_an_unlisted_one_does() {
    let change = "update outbox set status = 'done', sent_at = now() where n between 20 and 990;
                  update outbox set locked_by = null where n = 995;
                  insert into outbox (n, created_at) values (0, now() - interval '2 h')";
    for holding in [ROW_LOCK, WORDS] {
        let scene = backlog("serial").await;
        let mut ran = drain(&scene, holding, change).await;
        ran.remove(ran.iter().position(|job| *job == 0).expect("the late job"));
        assert_eq!(ran, Vec::from_iter((1..20).chain(991..=JOBS)), "{holding}");
    }
}

/// A backlog whose trigger runs `body` when the result of job 500 is committed.
async fn with_trigger_at_commit(body: &str) -> Scene {
    let scene = backlog("serial").await;
    let sql = format!(
        "create function at_commit() returns trigger language plpgsql as $$ begin {body}; return null; end $$;
         create constraint trigger at_commit after update of sent_at on outbox initially deferred
           for each row when (new.n = 500) execute function at_commit()"
    );
    scene.sql(&sql).await;
    scene
}

#[tokio::test]
async fn no_job_starts_behind_a_result_whose_commit_fails() {
    let scene = with_trigger_at_commit("perform pg_sleep(0.1); raise exception 'no'").await;
    let (ran, has_ended_well) = try_to_drain(&scene, ROW_LOCK, "").await;
    assert_eq!((ran, has_ended_well), (Vec::from_iter(1..=500), false));
}

#[tokio::test]
async fn a_result_may_change_the_next_job() {
    let change = "perform pg_sleep(0.1); update public.outbox set sent_at = now() where n = 501";
    let scene = with_trigger_at_commit(change).await;
    assert_eq!(drain(&scene, ROW_LOCK, "").await, Vec::from_iter((1..=500).chain(502..=JOBS)));
}
