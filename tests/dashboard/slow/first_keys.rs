//! The first key of each problem helps. A test beside the runbooks fails if a finding with a remedy has no case here.

use tokio_postgres::Client;

use super::problem_jobs::{ended, ready};
use crate::program::{self, Screen};
use crate::support::library::database_of;
use crate::support::queue::{ask, migrated, run};
use crate::support::{DEADLINE, Db, wait_until};

const NONE_WAITS: &str =
    "not exists (select from pgwake.jobs where status = 'ready' and job_type = 'mail')";
const FIRST_IS_DONE: &str = "status = 'done' from pgwake.jobs where id = 1";

struct Scene {
    client: Client,
    db: Db,
}

impl Scene {
    async fn own(rows: &[String]) -> Self {
        let db = migrated().await;
        run(&db.connect().await, &rows.concat()).await;
        Self { client: db.connect().await, db }
    }

    async fn of(library: &str, rows: &str) -> Self {
        let db = database_of(library).await;
        run(&db.connect().await, &format!("set timezone = 'UTC'; {rows}")).await;
        Self { client: db.connect().await, db }
    }

    fn dashboard(&self) -> Screen {
        self.dashboard_with(&[])
    }

    fn dashboard_with(&self, options: &[&str]) -> Screen {
        self.dashboard_with_worker("", options)
    }

    /// `settings` are more lines for the configuration's `[worker]`.
    fn dashboard_with_worker(&self, settings: &str, options: &[&str]) -> Screen {
        let config = program::home().join(format!("{}-first-key.toml", self.db.name));
        std::fs::write(&config, format!("{}command = ['true']\n{settings}", program::PATIENT_WORKER))
            .unwrap();
        Screen::start(
            &[&["-d", self.db.conninfo(), "--config", config.to_str().unwrap()], options].concat(),
            &[],
            (110, 42),
        )
    }

    /// It finds jobs only at its start, and by a wake-up.
    fn worker(&self) -> Screen {
        Screen::start(
            &["work", "-d", self.db.conninfo(), "--queue", "jobs", "--fallback", "1h", "--", "true"],
            &[],
            (80, 24),
        )
    }

    async fn until(&self, condition: &str) {
        let sql = format!("select {condition}");
        wait_until(condition, DEADLINE, async || (ask(&self.client, &sql).await? == "true").then_some(()))
            .await;
    }

    async fn is_helped(&self, problem: &str, offer: &str, typed: &str, result: &str) {
        let mut screen = self.dashboard();
        press_first_key(&mut screen, problem, offer, typed);
        self.until(result).await;
    }

    /// A worker that starts after the key can do the first job.
    async fn work_goes_on(&self, problem: &str, offer: &str, typed: &str) {
        let is_ready = "status = 'ready' from pgwake.jobs where id = 1";
        self.is_helped(problem, offer, typed, is_ready).await;
        // Only now, because a release passes over a row that's locked.
        self.until(&format!("{is_ready} for update")).await;
        let _worker = self.worker();
        self.until(FIRST_IS_DONE).await;
    }
}

/// Opens the problem's details, whose first key must be `offer`. Presses that.
fn ask_with_first_key(screen: &mut Screen, problem: &str, offer: &str) {
    let is_selected = |text: &str| text.lines().any(|line| line.starts_with('▶') && line.contains(problem));
    let text = screen.wait(problem, |text| text.lines().take(6).any(|line| line.contains(problem)));
    if !is_selected(&text) {
        screen.press("j");
        screen.wait(problem, is_selected);
    }
    screen.press("\r");
    screen.wait(offer, |text| {
        let keys = [
            "K end",
            "w drain",
            "n send",
            "z pause",
            "r release",
            "a retry",
            "u run",
            "x give",
            "d postpone",
        ];
        let mut cells = text.lines().flat_map(|line| line.split('│').skip(1)).map(str::trim);
        cells
            .find(|cell| keys.iter().any(|key| cell.starts_with(key)))
            .is_some_and(|first| first.starts_with(offer))
    });
    screen.press(&offer[..1]);
}

/// Also confirms, with `typed` if the question wants a text.
fn press_first_key(screen: &mut Screen, problem: &str, offer: &str, typed: &str) {
    ask_with_first_key(screen, problem, offer);
    let question = screen.wait("the question", |text| {
        ["to confirm", "Enter confirm", "Enter yes"].iter().any(|it| text.contains(it))
    });
    if question.contains("to confirm") {
        screen.press(typed);
    }
    screen.press("\r");
}

/// A worker whose last heartbeat is after `seen`. One in the future stays alive.
fn worker(name: &str, seen: &str, types: &str) -> String {
    format!(
        "insert into pgwake.workers (name, ledger, host, pid, version, started_at, seen_at, types)
         values ('{name}', 'jobs', '{name}', 7, '0.1.0', now() - interval '1 day', now() + '{seen}', '{{{types}}}');"
    )
}

fn running(holder: &str, started: &str, expires: &str) -> String {
    format!(
        "insert into pgwake.jobs (job_type, status, attempts, locked_by, lease_token, started_at, locked_until)
         values ('mail', 'running', 1, '{holder}', gen_random_uuid(), now() + '{started}', now() + '{expires}');"
    )
}

async fn ends_the_locker(lock: &str, problem: &str) {
    let scene = Scene::own(&[ready("mail", 30, "-2 min"), worker("box", "1 h", "")]).await;
    let mut screen = scene.dashboard();
    screen.wait_for("mail");
    let locker = scene.db.connect().await;
    let pid = ask(&locker, "select pg_backend_pid()").await.unwrap();
    run(&locker, &format!("begin; {lock}")).await;
    press_first_key(&mut screen, problem, &format!("K end session {pid}"), &pid);
    scene.until(&format!("not exists (select from pg_locks where pid = {pid})")).await;
    let _worker = scene.worker();
    scene.until(FIRST_IS_DONE).await;
}

#[tokio::test]
async fn table_locked_is_helped_by_terminate() {
    ends_the_locker("lock pgwake.jobs", "table locked").await;
}

#[tokio::test]
async fn rows_locked_is_helped_by_terminate() {
    ends_the_locker("select from pgwake.jobs for update", "rows are locked").await;
}

#[tokio::test]
async fn no_worker_is_helped_by_worker() {
    Scene::own(&[ready("mail", 1, "-2 min")])
        .await
        .is_helped("no worker", "w drain", "", FIRST_IS_DONE)
        .await;
}

#[tokio::test]
async fn type_waits_is_helped_by_worker() {
    let scene = Scene::own(&[ready("mail", 20, "-2 min"), worker("box", "1 h", "charge")]).await;
    // The worker's row never changes. With the usual interval, it would soon be a second problem, above this one.
    let mut screen = scene.dashboard_with_worker("fallback = '1h'", &[]);
    press_first_key(&mut screen, "one type of job waits", "w drain", "");
    scene.until(FIRST_IS_DONE).await;
}

#[tokio::test]
async fn wake_ups_missing_is_helped_by_wake() {
    let scene = Scene::own(&[ready("mail", 1, "0 s")]).await;
    let _worker = scene.worker();
    scene.until(FIRST_IS_DONE).await;
    let mut screen = scene.dashboard();
    screen.wait_for("healthy");
    run(&scene.client, "set session_replication_role = replica").await;
    wait_until("the problem", DEADLINE, async || {
        run(&scene.client, &ready("mail", 1, "0 s")).await;
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        screen.text().contains("wake-ups don't arrive").then_some(())
    })
    .await;
    press_first_key(&mut screen, "wake-ups don't arrive", "n send", "");
    scene.until(NONE_WAITS).await;
}

#[tokio::test]
async fn worker_gone_is_helped_by_release() {
    let scene = Scene::own(&[running("box", "-4 min", "1 h"), worker("box", "-3 min", "")]).await;
    scene.work_goes_on("silent worker", "r release 1 job", "1").await;
}

#[tokio::test]
async fn leases_expired_is_helped_by_release() {
    let scene = Scene::own(&[running("other", "-4 min", "-3 min"), worker("box", "1 h", "")]).await;
    scene.work_goes_on("leases stay expired", "r release 1 job", "1").await;
}

#[tokio::test]
async fn job_runs_long_is_helped_by_release() {
    let scene = Scene::own(&[running("box", "-3 h", "1 h")]).await;
    scene.work_goes_on("is stuck", "r release 1 job, if", "1").await;
}

#[tokio::test]
async fn nothing_finishes_is_helped_by_release() {
    let rows =
        [running("box", "-4 min", "1 h"), ready("mail", 20, "-3 min"), ended("done", 200, "8 min", "1 s")];
    Scene::own(&rows).await.work_goes_on("nothing finishes", "r release 1 job, if", "1").await;
}

#[tokio::test]
async fn nothing_starts_is_helped_by_worker() {
    let db = crate::support::database().await;
    let scene = Scene { client: db.connect().await, db };
    run(&scene.client,
        "create table mail_jobs (id bigserial primary key, payload jsonb default '{}', status text default 'pending',
           run_at timestamptz default now() - interval '2 min', finished_at timestamptz);
         insert into mail_jobs (status, run_at, finished_at)
         select 'done', t, t from generate_series(now() - interval '4 min', now() - interval '3 min', '1 s') t;
         insert into mail_jobs default values").await;
    // Its last statement must not look like a worker's.
    run(&scene.client, "select 1").await;
    let profile = program::home().join(format!("{}-mail.toml", scene.db.name));
    let text = "table = 'mail_jobs'
        columns = { id = 'id', status = 'status', payload = 'payload', run_at = 'run_at', finished_at = 'finished_at' }
        states = { ready = 'pending', running = 'running', done = 'done', failed = 'failed' }";
    std::fs::write(&profile, text).unwrap();
    let mut screen = scene.dashboard_with(&["--profile", profile.to_str().unwrap()]);
    ask_with_first_key(&mut screen, "no job starts", "w drain");
    screen.wait_for("Enter run one job");
    screen.press("\r");
    scene.until("bool_and(status = 'done') from mail_jobs").await;
}

#[tokio::test]
async fn leftovers_is_helped_by_worker() {
    let rows =
        [ready("mail", 1, "-1 h"), ended("done", 200, "200 s", "1 s"), worker("box", "1 h", "charge")];
    Scene::own(&rows).await.is_helped("no worker serves", "w drain", "", FIRST_IS_DONE).await;
}

#[tokio::test]
async fn leftovers_is_helped_by_release() {
    let rows = [
        running("old", "-30 days", "-29 days"),
        ended("done", 200, "200 s", "1 s"),
        worker("box", "1 h", ""),
    ];
    Scene::own(&rows).await.work_goes_on("left behind", "r release 1 job", "1").await;
}

#[tokio::test]
async fn failing_is_helped_by_pause() {
    let scene = Scene::own(&[ready("mail", 50, "1 h"), ended("failed", 40, "81 s", "2 s")]).await;
    let is_paused = "array(select job_type from pgwake.pauses) = '{charge}'";
    scene.is_helped("jobs fail", "z pause", "", is_paused).await;
}

/// A flood that began after `due`, and that would take its worker over an hour. `finding` may be a consequence in the row.
async fn puts_the_flood_aside(due: &str, row: &str, finding: &str) {
    let scene = Scene::own(&[ready("mail", 3000, due)]).await;
    let work =
        ["work", "-d", scene.db.conninfo(), "--queue", "jobs", "--concurrency", "1", "--", "sleep", "1.5"];
    let _worker = Screen::start(&work, &[], (80, 24));
    scene.until(FIRST_IS_DONE).await;
    let mut screen = scene.dashboard();
    screen.wait_for(finding);
    ask_with_first_key(&mut screen, row, "d postpone");
    let text = screen.wait_for(" ready jobs of type mail");
    let jobs = text.split(" ready jobs of type mail").next().unwrap().rsplit(' ').next().unwrap();
    screen.press(&format!("{jobs}\r"));
    scene.until(FEW_ARE_DUE).await;
}

const FEW_ARE_DUE: &str = "count(*) filter (where run_at <= now() and status = 'ready') < 100
                           and count(*) filter (where status = 'failed') = 0 from pgwake.jobs";

#[tokio::test]
async fn oldest_ready_is_helped_by_postpone() {
    puts_the_flood_aside("-4 min", "job is late", "job is late").await;
}

#[tokio::test]
async fn very_late_is_helped_by_postpone() {
    puts_the_flood_aside("-3 h", " late", "▶✖").await;
}

#[tokio::test]
async fn a_flood_in_an_outbox_is_given_up_and_never_postponed() {
    let flood = "insert into pgwake.outbox (topic, created_at)
                 select 'mail', now() - interval '4 min' from generate_series(1, 3000)";
    let scene = Scene::own(&[flood.to_owned()]).await;
    let work = [
        "work",
        "-d",
        scene.db.conninfo(),
        "--queue",
        "outbox",
        "--concurrency",
        "1",
        "--",
        "sleep",
        "1.5",
    ];
    let _worker = Screen::start(&work, &[], (80, 24));
    scene.until("exists (select from pgwake.outbox where status = 'SENT')").await;
    let mut screen = scene.dashboard_with(&["--queue", "outbox"]);
    ask_with_first_key(&mut screen, "job is late", "x give up");
    let text = screen.wait_for(" ready jobs of type mail");
    let jobs = text.split(" ready jobs of type mail").next().unwrap().rsplit(' ').next().unwrap();
    screen.press(&format!("{jobs}\r"));
    scene.until("not exists (select from pgwake.outbox where status = 'PENDING')").await;
}

async fn with_oban_jobs(state: &str, attempt: u32) -> Scene {
    let rows = format!(
        "delete from oban_jobs;
         insert into oban_jobs (worker, state, attempt, max_attempts, scheduled_at)
         select 'Mail', '{state}', {attempt}, 20, now() - interval '4 min' from generate_series(1, 2)"
    );
    Scene::of("oban", &rows).await
}

#[tokio::test]
async fn scheduled_overdue_is_helped_by_run_now() {
    let scene = with_oban_jobs("scheduled", 0).await;
    scene.is_helped("overdue", "u run", "", "bool_and(state = 'available') from oban_jobs").await;
}

#[tokio::test]
async fn never_claimed_is_helped_by_give_up() {
    let scene = with_oban_jobs("available", 20).await;
    scene
        .is_helped("no worker can claim", "x give up", "2", "bool_and(state = 'cancelled') from oban_jobs")
        .await;
}

#[tokio::test]
async fn job_repeats_is_helped_by_give_up() {
    let id = "00000000-0000-4000-8000-000000000010";
    let rows = format!(
        "delete from good_jobs where id <> '{id}';
         update good_job_processes set updated_at = now();
         update good_jobs set lock_type = 0, executions_count = 12, error = 'GoodJob::InterruptError',
                              created_at = now() - interval '1 min',
                              performed_at = now() - interval '25 s', locked_at = now() - interval '25 s'"
    );
    let scene = Scene::of("good-job", &rows).await;
    scene.is_helped("coming back", "x give up job", id, "finished_at is not null from good_jobs").await;
}

/// Job 1 is behind job 10, whose worker is dead.
const BLOCKED: &str = "
    delete from solid_queue_jobs where id not in (1, 10);
    delete from solid_queue_ready_executions;
    update solid_queue_jobs set concurrency_key = 'one';
    create table solid_queue_semaphores as
      select 1 as id, 'one' as key, 0 as value, localtimestamp as expires_at, localtimestamp as created_at;
    insert into solid_queue_processes values (2, 'Worker', now() + '1 h', null, 2, 'app', null, now(), 'alive');
    insert into solid_queue_blocked_executions values (1, 1, 'default', 0, 'one', now() + '1 h', now() - interval '4 min');";

#[tokio::test]
async fn jobs_blocked_is_helped_by_release() {
    let scene = Scene::of("solid-queue", BLOCKED).await;
    let is_ready = "array(select job_id from solid_queue_ready_executions) = '{10}'";
    scene.is_helped("jobs are blocked", "r release 1 job", "10", is_ready).await;
}

#[tokio::test]
async fn jobs_behind_a_free_key_are_run() {
    let rows = format!(
        "{BLOCKED} delete from solid_queue_jobs where id = 10; update solid_queue_semaphores set value = 1"
    );
    let is_dispatched = "array(select job_id from solid_queue_scheduled_executions) = '{1}'";
    Scene::of("solid-queue", &rows).await.is_helped("jobs are blocked", "u run", "", is_dispatched).await;
}

#[tokio::test]
async fn no_success_is_helped_by_retry() {
    let rows = "delete from qrtz_triggers where trigger_state <> 'ERROR';
                truncate qrtz_fired_triggers, qrtz_scheduler_state, qrtz_paused_trigger_grps;
                alter table qrtz_triggers add trigger_type text default 'CRON'";
    let waits = "trigger_state = 'WAITING' from qrtz_triggers";
    Scene::of("quartz", rows).await.is_helped("a recurring job has stopped", "a retry", "", waits).await;
}

#[tokio::test]
async fn jobs_that_wait_for_their_next_attempt_are_offered_run_now_and_no_retry() {
    let db = crate::support::database().await;
    let scene = Scene { client: db.connect().await, db };
    run(&scene.client, include_str!("../../suite/schemas/graphile-worker.sql")).await;
    let rows = "select add_scheduled(30, 'invoice');
                update graphile_worker._private_jobs set attempts = 8, last_error = 'no tax rate'";
    run(&scene.client, rows).await;
    let mut screen = scene.dashboard();
    screen.wait_for("invoice");
    screen.press("f");
    let text =
        screen.wait("the cause", |text| text.contains("Why jobs failed") && text.contains("u run now"));
    assert!(!text.contains("a retry"), "{text}");
    screen.press("u");
    screen.wait_for("Enter confirm");
    screen.press("\r");
    scene.until("bool_and(run_at <= now()) from graphile_worker._private_jobs").await;
}
