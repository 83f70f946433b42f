//! Whatever ends an action on many jobs, the terminal says how far it got.

use std::process::Command;

use pgwake::text::count;
use tokio_postgres::Client;

use crate::fleets::Config;
use crate::program::Screen;
use crate::support::queue::migrated;
use crate::support::{DEADLINE, Db, wait_until};

const SIZE: (u16, u16) = (160, 36);
const JOBS: u64 = 20_000;
const CTRL_C: &str = "\u{3}";
const CTRL_X: &str = "\u{18}";

struct Scene {
    db: Db,
    sql: Client,
}

impl Scene {
    /// Expired leases, of which each batch takes `seconds`. No test waits for all of them.
    async fn new(seconds: f64) -> Self {
        Self::with_batches_that(&format!("perform pg_sleep({seconds})")).await
    }

    /// Expired leases, of which the first batch lasts until [`Scene::end_the_batch_when_awaited`].
    async fn held() -> Self {
        // A lock wouldn't do, because pgwake waits only briefly for one.
        Self::with_batches_that(
            "while not exists (select from public.gate) loop perform pg_sleep(0.05); end loop",
        )
        .await
    }

    async fn with_batches_that(wait: &str) -> Self {
        let db = migrated().await;
        let sql = db.connect().await;
        let fill = format!(
            "insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token)
             select 'mail', 'running', 1, 'w1', now() - interval '10 min', gen_random_uuid()
             from generate_series(1, {JOBS});
             analyze pgwake.jobs;
             create table public.gate ();
             create function slow() returns trigger language plpgsql as
               'begin {wait}; return null; end';
             create trigger slow after update on pgwake.jobs execute function slow()"
        );
        sql.batch_execute(&fill).await.unwrap();
        Self { db, sql }
    }

    async fn number(&self, sql: &str) -> u64 {
        self.sql.query_one(sql, &[]).await.unwrap().get::<_, i64>(0).unsigned_abs()
    }

    async fn release_in(&self, screen: &mut Screen) {
        screen.wait_for("Oldest ready");
        screen.press("3");
        screen.wait("the leases", |text| text.contains("attempts") && text.contains("  expired "));
        screen.press("R");
        screen
            .wait("the question", |text| text.contains("expired leases") && text.contains("Enter confirm"));
        screen.press("\r");
        let busy = "select count(*) from pg_stat_activity
                    where wait_event = 'PgSleep' and datname = current_database()";
        wait_until("a batch", DEADLINE, async || (self.number(busy).await > 0).then_some(())).await;
    }

    async fn end_the_batch_when_awaited(&self, screen: &Screen) {
        screen.wait_for("waiting for the server");
        self.sql.batch_execute("insert into public.gate default values").await.unwrap();
    }

    /// Waits for the program's end, and compares its last words with the table.
    async fn expect_report(&self, screen: &mut Screen) {
        screen.end();
        screen.wait_given_back();
        let done = self.number("select count(*) from pgwake.jobs where status = 'ready'").await;
        screen.wait_for(&format!(
            "{} jobs released, stopped before the other {}",
            count(done),
            count(JOBS - done)
        ));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dashboard_that_quits_waits_for_a_slow_batch_and_says_how_far_it_got() {
    let scene = Scene::held().await;
    let mut screen = Screen::start(&[scene.db.conninfo(), "--queue", "jobs"], &[], SIZE);
    scene.release_in(&mut screen).await;
    screen.press(CTRL_C);
    scene.end_the_batch_when_awaited(&screen).await;
    scene.expect_report(&mut screen).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_to_a_dashboard_leaves_the_result_in_the_terminal() {
    for signal in ["-TERM", "-HUP"] {
        let scene = Scene::new(0.5).await;
        let mut screen = Screen::start(&[scene.db.conninfo(), "--queue", "jobs"], &[], SIZE);
        scene.release_in(&mut screen).await;
        Command::new("kill").args([signal, &screen.pid().to_string()]).status().unwrap();
        scene.expect_report(&mut screen).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fleet_reports_the_action_of_a_dashboard_that_was_left() {
    let scene = Scene::held().await;
    let config = Config::of(&[("shop", scene.db.conninfo(), "profiles = ['jobs']")]);
    let mut screen = Screen::start(&["--fleet"], &config.env(), SIZE);
    screen.wait_for("shop / jobs");
    screen.press("\r");
    scene.release_in(&mut screen).await;
    screen.press(CTRL_X);
    screen.wait_for("stopping after this batch");
    screen.press("0");
    screen.wait_for("pgwake fleet");
    screen.press("q");
    scene.end_the_batch_when_awaited(&screen).await;
    scene.expect_report(&mut screen).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_shows_its_progress_and_says_how_far_it_got() {
    let scene = Scene::new(0.5).await;
    let args = ["job", "release", "--expired", "--yes", "--queue", "jobs", "-d", scene.db.conninfo()];
    let mut screen = Screen::start(&args, &[], SIZE);
    screen.wait_for("00 of 20,000 jobs");
    screen.press(CTRL_C);
    scene.expect_report(&mut screen).await;
    assert!(!screen.text().contains("of 20,000 jobs"), "{}", screen.text());

    let screen = Screen::start(&args, &[], SIZE);
    screen.wait("a batch", |text| text.contains("00 of "));
    let end = "select count(pg_terminate_backend(pid)) from pg_stat_activity
               where application_name like '%/operator' and datname = current_database()";
    scene.number(end).await;
    let text = screen.wait_for("one more batch may have been committed");
    assert!(text.contains("00 jobs released, stopped before the other "), "{text}");
}
