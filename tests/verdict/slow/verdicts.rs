//! The verdict on a library's queue, from the evidence that its profile describes.

use serde_json::Value;

use crate::program::{Ran, patient_config, run, state_dir};
use crate::support::queue::{ask, migrated, run as sql, session_for};
use crate::support::{Db, database};

/// Times count from the start of each command or statement, so that a slow machine doesn't make the scene older.
const TABLES: &str = "
create table rows (id bigserial primary key, state text not null default 'todo', queue text not null default 'mail',
  due interval not null default '0', started interval, ended interval, tries int not null default 0, error text,
  key text, worker text);
create view tasks as
  select id, rows.state, queue, at - due as run_at, at - started as started_at, at - ended as ended_at, tries, error, key, worker
  from rows, pg_stat_get_activity(pg_backend_pid()) a,
       lateral (select case when rows.state in ('todo', 'doing') then a.backend_start else now() end) clock(at);
create table beats (name text, silent interval not null default '0', up interval not null default '1 day', queues text[],
  role text);";

const PROFILE: &str = r#"
name = "tasks"
library = "Tasks"
table = "tasks"
has = ["tries", "worker"]
fencing = "ignored"
keeps_connection = true

[job]
id = "t.id"
by_id = "t.id = {id}::bigint"
kind = "t.queue"
run_at = "t.run_at"
attempts = "t.tries"
started_at = "t.started_at"
finished_at = "t.ended_at"
error = "t.error"
unclaimable = "case when t.tries = 7 then 'its attempts are used up' end"

[states]
ready = "t.state = 'todo'"
scheduled = "t.state = 'later'"
running = "t.state = 'doing'"
failed = "t.state = 'failed'"
done = "t.state = 'done'"

[lease]
holder = "t.worker"
until = "t.started_at + {rescue_after}"
token = "t.tries"

[[blocked]]
key = "t.key"
holder = "select 'the key ' || o.key, o.id, o.worker, o.started_at, false from {table} o where o.key = k.key and o.state = 'doing'"

[mover]
name = "the mover"
role = "mover"

[rescue]
by = "nobody"
after = 3600
"#;

const WORKERS: &str = r#"
[workers]
select = "select name, null::text, null::int, now() - up, now() - silent, 30, queues, role from {schema}.beats"
"#;

/// 50 jobs of 0.1 s that ended in the last 50 s, each right when it was due.
const STEADY: &str = "insert into rows (state, due, started, ended, tries)
  select 'done', (n + 0.1) * interval '1 s', (n + 0.1) * interval '1 s', n * interval '1 s', 1
  from generate_series(49, 0, -1) n;";
const ALIVE: &str = "insert into beats (name) values ('w1');";

struct Scene {
    db: Db,
    profile: String,
    config: String,
}

impl Scene {
    async fn new(statements: &[&str]) -> Self {
        Self::with(&format!("{PROFILE}{WORKERS}"), statements).await
    }

    async fn with(profile: &str, statements: &[&str]) -> Self {
        let db = database().await;
        let client = db.connect().await;
        sql(&client, &format!("{TABLES}{}", statements.concat())).await;
        // This session may outlive its client for a while, and must not look like a worker's.
        sql(&client, "select 1").await;
        std::fs::create_dir_all(state_dir()).unwrap();
        let path = |kind: &str| state_dir().join(format!("{}-{kind}.toml", db.name)).display().to_string();
        let scene = Self { profile: path("profile"), config: path("config"), db };
        std::fs::write(&scene.profile, profile).unwrap();
        scene.configure("");
        scene
    }

    fn configure(&self, text: &str) {
        std::fs::write(&self.config, patient_config(text)).unwrap();
    }

    fn run(&self, args: &[&str]) -> Ran {
        let place = ["-d", self.db.conninfo(), "--profile", &self.profile, "--config", &self.config];
        run(&[args, &place].concat(), &[], "")
    }

    fn status(&self) -> Value {
        let ran = self.run(&["status", "--json"]);
        serde_json::from_str::<Value>(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"))["queues"][0].take()
    }

    /// Checks the headline, and that `check` agrees with it.
    #[track_caller]
    fn expect(&self, name: &str, part: &str) {
        let found = self.status()["diagnosis"].take();
        let line = format!("{}: {}", found["headline"], found["detail"]);
        assert!(found["name"] == name && line.contains(part), "{found}");
        let check = self.run(&["check", "--timeout", "60s"]);
        match found["level"] == "ok" {
            true => assert_eq!(check.code, 0, "{check:?}"),
            false => assert!([1, 2].contains(&check.code) && check.out.contains(part), "{check:?}"),
        }
    }

    #[track_caller]
    fn expect_job(&self, id: u32, cause: &str, part: &str) {
        let ran = self.run(&["job", &id.to_string(), "--json"]);
        let job = serde_json::from_str::<Value>(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"))[0].take();
        assert!(job["cause"] == cause && job["text"].as_str().unwrap().contains(part), "{job}");
    }
}

fn failures(queue: &str, jobs: u32) -> String {
    format!(
        "insert into rows (state, queue, due, started, tries, error)
         select 'later', '{queue}', interval '-1 hour', n * interval '2 s', 1, 'HTTP 503' from generate_series(1, {jobs}) n;"
    )
}

#[tokio::test]
async fn a_type_whose_jobs_all_fail_is_named_and_occasional_failures_are_not() {
    let scene = Scene::new(&[ALIVE, STEADY, &failures("mail", 8)]).await;
    scene.expect("healthy", "");
    sql(&scene.db.connect().await, &failures("hook", 12)).await;
    // A slow look reads the ends twice, and its span then grows.
    scene.expect("failing", "every hook job fails, 12 in the last ");
    scene.expect_job(60, "not-due", "every hook job fails");
    let causes = scene.run(&["job", "failures"]);
    assert!(
        causes.out.contains("HTTP 503: 20 jobs") && causes.out.contains("20 to be retried"),
        "{causes:?}"
    );
}

#[tokio::test]
async fn failures_between_deleted_successes_do_not_mean_that_every_job_fails() {
    let scene = Scene::new(&[ALIVE, &failures("mail", 100)]).await;
    scene.expect("failing", "every mail job fails");
    sql(&scene.db.connect().await, "delete from rows where id % 10 <> 0").await;
    scene.expect("healthy", "");
}

#[tokio::test]
async fn one_look_has_the_rate_of_the_table() {
    // Eleven of the jobs ended in the last 10 s.
    let done = Scene::new(&[ALIVE, STEADY]).await.status()["done_per_second"]["value"].as_f64().unwrap();
    assert!((0.9..=1.2).contains(&done), "{done}");
}

#[tokio::test]
async fn a_wait_is_compared_with_the_usual_pause() {
    let waits = "insert into rows (due) values ('20 s'); update rows set due = due + '20 s', started = started + '20 s',
                 ended = ended + '20 s' where state = 'done';";
    let scene = Scene::new(&[ALIVE, STEADY, waits]).await;
    scene.expect("nothing-starts", "1 worker on record");
    scene.expect_job(51, "nothing-starts", "workers are alive, but take no job");
    let polled = "update rows set started = ceil(extract(epoch from started) / 30 - 1) * interval '30 s' + '20 s' where state = 'done';
                  update rows set due = started + case when id % 5 = 2 then interval '29 s' else '1 s' end,
                  ended = started where state = 'done'";
    sql(&scene.db.connect().await, polled).await;
    scene.expect("healthy", "workers usually pause for up to 29.0s");
}

#[tokio::test]
async fn heartbeats_say_whether_a_worker_is_there_and_what_it_serves() {
    let scene =
        Scene::new(&["insert into rows (due) values ('20 s'); insert into beats values ('w1', '45 s');"])
            .await;
    scene.expect("no-worker", "w1 was last seen ");
    scene.configure("[limits.tasks]\non_demand = true");
    scene.expect("healthy", "workers start on demand");
    scene.configure("");
    sql(&scene.db.connect().await, "update beats set silent = '0', queues = '{pdf}'").await;
    scene.expect("type-waits", "1 worker alive, but none serves this queue");
    let status = scene.status();
    assert_eq!(status["workers_alive"]["value"], 1);
    assert_eq!(status["library_workers"]["value"][0]["queues"][0], "pdf");
}

#[tokio::test]
async fn without_heartbeats_a_missing_worker_is_only_probable() {
    let scene = Scene::with(PROFILE, &["insert into rows (due) values ('45 s');"]).await;
    scene.expect("no-worker", "probably no worker");
    let worker = scene.db.connect().await;
    sql(&worker, "select from tasks limit 1").await;
    // A session that may be a worker's doesn't make the queue healthy, and doesn't excuse a late job.
    scene.configure("[thresholds]\noldest_ready = '10m'");
    assert_eq!(scene.status()["diagnosis"]["name"], "waiting");
    scene.configure("[thresholds]\noldest_ready = '40s'");
    assert_eq!(scene.status()["diagnosis"]["level"], "warning");
    assert_eq!(scene.run(&["check"]).code, 1);
}

#[tokio::test]
async fn a_lease_is_an_orphan_only_with_proof() {
    let held = "insert into rows (state, started, tries, worker) values ('doing', '4 min', 1, 'w1');";
    let unrecorded = Scene::with(PROFILE, &[held]).await;
    unrecorded.expect("healthy", "usual time unknown");
    unrecorded.expect_job(1, "running", "locked by w1 for ");
    let scene = Scene::new(&[held, "insert into beats (name, up) values ('w1', '1 min');"]).await;
    scene.expect("worker-gone", "w1 was restarted");
    scene.expect_job(1, "worker-gone", "w1 was restarted");
    scene.configure("[limits.tasks]\nrescue_after = '2m'");
    scene.expect_job(1, "lease-expired", "Tasks doesn't free such a job");
}

#[tokio::test]
async fn a_long_job_is_compared_with_its_type_or_its_limit() {
    let held = "insert into rows (state, started, tries, worker) values ('doing', '4 min', 1, 'w1');";
    let scene = Scene::new(&[ALIVE, STEADY, held]).await;
    scene.expect("job-runs-long", "usually up to 0.1s · its worker counts as alive · job 51 (mail) of w1");
    scene.expect_job(51, "job-runs-long", "usually up to");
    scene.configure("[limits.tasks.mail]\nlongest_run = '10m'");
    scene.expect("healthy", "none stuck");
}

#[tokio::test]
async fn a_cut_list_of_leases_does_not_show_that_none_is_stuck() {
    let held = "insert into rows (state, started, tries, worker) select 'doing', '1 s', 1, 'w1' from generate_series(1, 101);";
    let scene = Scene::new(&[ALIVE, held]).await;
    std::fs::write(&scene.config, "[sampling]\nleases = 100\nprobe_timeout = '8s'").unwrap();
    assert_eq!(scene.status()["diagnosis"]["level"], "unknown");
    let check = scene.run(&["check"]);
    assert!(check.code == 3 && check.out.contains("[sampling] leases"), "{check:?}");
}

#[tokio::test]
async fn finished_jobs_without_a_start_still_show_how_long_a_run_takes_at_most() {
    let held = "update rows set started = null;
                insert into rows (state, started, tries, worker) values ('doing', '4 min', 1, 'w1');";
    Scene::new(&[ALIVE, STEADY, held]).await.expect("job-runs-long", "usually up to 0.1s");
}

#[tokio::test]
async fn blocked_jobs_name_the_job_in_the_way() {
    let jobs = "insert into rows (state, started, worker, key) values ('doing', '3 min 5 s', 'w2', 'crm');
                insert into rows (due, key) select '40 s', 'crm' from generate_series(1, 3);
                insert into beats values ('w2', '2 min');";
    let scene = Scene::new(&[ALIVE, jobs]).await;
    scene.expect("jobs-blocked", "3 jobs wait for the key crm, which job 1 has held for 3m");
    scene.expect_job(2, "jobs-blocked", "w2 has sent no heartbeat for");
    assert_eq!(scene.status()["blocked"]["value"], 3);
}

#[tokio::test]
async fn an_overdue_job_is_pending_until_it_is_late() {
    let scene = Scene::new(&[ALIVE, "insert into rows (state, due) values ('later', '40 s');"]).await;
    let queue = scene.status();
    assert_eq!(queue["diagnosis"]["level"], "ok", "{queue}");
    assert_eq!(queue["pending"][0]["name"], "scheduled-overdue");
    sql(&scene.db.connect().await, "update rows set due = '70 s'").await;
    assert_eq!(scene.status()["diagnosis"]["level"], "warning");
}

#[tokio::test]
async fn many_jobs_that_nothing_makes_ready_page_once_they_are_very_late() {
    let many = "insert into rows (state, due) select 'later', '3 min' from generate_series(1, 40);";
    let scene = Scene::new(&[ALIVE, many]).await;
    assert_eq!(scene.status()["diagnosis"]["level"], "warning");
    sql(&scene.db.connect().await, "update rows set due = '20 min'").await;
    let queue = scene.status();
    assert_eq!(queue["diagnosis"]["level"], "critical", "{queue}");
    assert_eq!(queue["diagnosis"]["name"], "scheduled-overdue");
}

#[tokio::test]
async fn overdue_unclaimable_and_returning_jobs_are_named() {
    let scene =
        Scene::new(&[ALIVE, "insert into rows (state, due) values ('later', '3 hours 30 s');"]).await;
    scene.expect(
        "scheduled-overdue",
        "the mover makes such jobs ready, and none is running · 1 job up to 3h00m late",
    );
    scene.expect_job(1, "scheduled-overdue", "3h00m overdue");
    let client = scene.db.connect().await;
    sql(&client, "update rows set state = 'todo', due = '50 s', tries = 7").await;
    scene.expect("never-claimed", "job 1: its attempts are used up");
    scene.expect_job(1, "never-claimed", "its attempts are used up");
    sql(&client, "update rows set state = 'later', due = '-1 min', tries = 29, error = 'boom'").await;
    scene.expect("job-repeats", "job 1 (mail) was started 29 times");
}

#[tokio::test]
async fn a_type_has_its_own_limit_for_waiting() {
    let late = "insert into rows (queue, due) values ('report', '5 min');";
    let scene = Scene::new(&[ALIVE, STEADY, late]).await;
    scene.expect("leftovers", "has overtaken 1 ready job");
    scene.configure("[limits.tasks.report]\noldest_ready = '1h'");
    scene.expect("healthy", "1 ready");
    scene.configure("[limits.tasks.report]\noldest = '1h'");
    let refused = scene.run(&["status"]);
    assert!(
        refused.code == 2 && refused.err.contains(":2: limits.tasks.report.oldest: unknown key"),
        "{refused:?}"
    );
}

#[tokio::test]
async fn a_worker_that_starts_under_an_old_name_leaves_the_old_leases_as_orphans() {
    let db = migrated().await;
    let crashed = "
        insert into pgwake.workers (name, ledger, host, pid, version, started_at)
        values ('pod-0', 'jobs', 'elsewhere', 1, '0.1.0', now() - interval '1 day');
        insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token, started_at)
        values ('mail', 'running', 1, 'pod-0', now() + interval '1 hour', gen_random_uuid(), now() - interval '1 minute')";
    sql(&db.connect().await, crashed).await;
    let session = session_for(&db, pgwake::postgres::Purpose::Work).await;
    let row = pgwake::model::WorkerRow {
        name: "pod-0".into(),
        queue: "jobs".into(),
        pid: 2,
        ..Default::default()
    };
    pgwake::queue::upsert_worker(&session, &row).await.unwrap();
    let check = run(&["check", "--timeout", "60s", "--queue", "jobs", "-d", db.conninfo()], &[], "");
    assert!(check.code == 1 && check.out.contains("pod-0"), "{check:?}");
    let moved = "select started_at > now() - interval '1 hour' from pgwake.workers";
    assert_eq!(ask(&db.connect().await, moved).await.unwrap(), "true");
}
