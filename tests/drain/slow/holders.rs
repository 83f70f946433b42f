//! Where row locks are the leases, their sessions are the lease holders.

use serde_json::Value;

use crate::program::{self, Screen, patient_config};
use crate::support::drain_scene::{AT_GATE, COLUMNS, Scene};
use crate::support::queue::run;
use crate::support::{DEADLINE, server, wait_until};

const LOCK_TWO: &str = "set application_name = relay; begin; select from outbox where id <= 2 for update";
const RELAY: &str =
    "select pid from pg_stat_activity where datname = current_database() and application_name = 'relay'";

fn profile(scene: &Scene) -> String {
    format!("--profile={}", scene.file("profile.toml").display())
}

fn config(scene: &Scene) -> String {
    let path = scene.file("config.toml");
    std::fs::write(&path, patient_config("[thresholds]\nlong_transaction = '1s'\n")).unwrap();
    format!("--config={}", path.display())
}

fn json(scene: &Scene, args: &[&str]) -> Value {
    let ran =
        program::run(&[args, &["--json", "-d", scene.db.conninfo(), &config(scene)]].concat(), &[], "");
    serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{}", ran.err))
}

fn open(scene: &Scene, table: &str) -> Screen {
    Screen::start(&[scene.db.conninfo(), &config(scene), table], &[], (80, 24))
}

fn has_alert(status: &Value, name: &str) -> bool {
    let alerts = status["queues"][0]["alerts"].as_array().unwrap();
    let alert = alerts.iter().find(|alert| alert["name"] == name).unwrap();
    alert["state"] == "firing" || alert["state"] == "pending"
}

#[tokio::test(flavor = "multi_thread")]
async fn job_leases_lists_locked_rows_with_a_guess_and_with_a_profile_that_has_no_hold() {
    let plain = Scene::with_rows(5).await;
    plain.set_profile(COLUMNS);
    let sql =
        "create table outbox (id serial primary key, payload text, status text not null default 'pending',
                 created_at timestamptz not null default clock_timestamp());
               insert into outbox (status) values ('pending'), ('pending'), ('pending'), ('sent')";
    let words = "table = 'outbox'\ncolumns.status = 'status'\ncolumns.created_at = 'created_at'
                 states.ready = 'pending'\nstates.done = 'sent'";
    for scene in [plain, Scene::on(server(), sql, words).await] {
        let relay = scene.db.connect().await;
        run(&relay, LOCK_TWO).await;
        for table in [&profile(&scene), "--table=outbox"] {
            let leases = json(&scene, &["job", "leases", table]);
            let ids: Vec<_> = leases.as_array().unwrap().iter().map(|lease| &lease["id"]).collect();
            assert_eq!(ids, ["1", "2"], "{table}");
            assert_eq!(leases[0]["holder"], format!("pid {} (relay)", scene.text(RELAY).await));
        }
        let ran = program::run(&["job", "leases", scene.db.conninfo(), &profile(&scene)], &[], "");
        assert!(ran.code == 0 && ran.out.contains("more may be held"), "{}{}", ran.out, ran.err);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn r_explains_and_ends_the_session_after_a_warning() {
    let scene = Scene::with_rows(9).await;
    let mut screen = open(&scene, "--table=outbox");
    screen.wait_for("9 ready");
    screen.press("r");
    screen.wait_for("No session has locked");
    screen.close_dialog("No session has locked");
    let relay = scene.db.connect().await;
    run(&relay, LOCK_TWO).await;
    screen.wait_for("≥2 held");
    screen.wait_for("(relay)");
    screen.press("3");
    screen.wait_for("Leases · ≥2");
    screen.press("r");
    screen.wait_for("not committed");
    let free = "select count(*) from (select from outbox for update skip locked) free";
    assert_eq!(scene.text(free).await, "7");
    screen.press(&format!("{}\r", scene.text(RELAY).await));
    wait_until("the rows are free", DEADLINE, async || (scene.text(free).await == "9").then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lock_of_another_session_is_blamed_but_not_that_of_pgwakes_worker() {
    let scene = Scene::with_rows(2).await;
    let is_old = "select count(*) from pg_stat_activity
                  where datname = current_database() and backend_xid is not null and xact_start < now() - interval '2 s'";
    let until_old = || {
        wait_until("the lock is old", DEADLINE, async || (scene.text(is_old).await == "1").then_some(()))
    };
    let other = scene.db.connect().await;
    run(&other, LOCK_TWO).await;
    until_old().await;
    let limits = scene.file("limits.toml");
    std::fs::write(&limits, patient_config("[limits.'public.outbox']\nlongest_run = '1s'\n")).unwrap();
    let status_with_limit = || {
        let config = format!("--config={}", limits.display());
        let ran = program::run(
            &["status", "--json", "-d", scene.db.conninfo(), &profile(&scene), &config],
            &[],
            "",
        );
        serde_json::from_str::<Value>(&ran.out).unwrap()
    };
    assert!(has_alert(&status_with_limit(), "rows-locked"));
    run(&other, "rollback").await;

    let _worker = scene.drain(AT_GATE);
    scene.until_ran(1).await;
    until_old().await;
    let status = status_with_limit();
    assert!(!has_alert(&status, "rows-locked"), "{status}");
    let mut screen = open(&scene, &profile(&scene));
    screen.wait_for("≥1 held");
    screen.press("5");
    screen.wait_for("● holds jobs");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_type_is_served_and_deleted_jobs_have_a_rate() {
    let sql = "create table outbox (id serial primary key, kind text, created_at timestamptz not null default now());
               insert into outbox (kind, created_at) select 'slow', t from generate_series(now() - interval '1 h', now(), '1 s') t";
    let columns = "table = 'outbox'\nevery_row_waits = true\ncolumns.job_type = 'kind'\ncolumns.created_at = 'created_at'";
    let scene = Scene::on(server(), sql, columns).await;
    let relay = scene.db.connect().await;
    let work = tokio::spawn(async move {
        loop {
            run(&relay, "delete from outbox where id = (select min(id) from outbox); select pg_sleep(0.3)")
                .await;
        }
    });
    let status = json(&scene, &["status", &profile(&scene)]);
    work.abort();
    assert!(!has_alert(&status, "type-waits"), "{status}");
    assert!(status["queues"][0]["done_per_second"]["value"].is_number(), "{status}");
}
