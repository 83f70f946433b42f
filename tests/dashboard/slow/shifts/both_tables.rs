//! A shift on a database with a hand-written table of jobs and an outbox, and without any profile. Each table has its own
//! dashboard, and their incidents run side by side.

use std::sync::Arc;
use std::time::{Duration, Instant};

use pgwake::demo::Server;
use serde_json::Value;
use tokio_postgres::Client;

use super::shop::{CHANNEL, Shop};
use crate::program::{self, LIMIT, Screen, patient_config};
use crate::support::{DEADLINE, backend_pid, copied, database_on, wait_until};

/// The notification queue has 8 GB, and a test can fill only a little of that.
const LIMITS: &str = "[thresholds]\noldest_ready = '20s'\nlong_transaction = '3s'\nqueue_usage_warn = 0.005\nqueue_usage_critical = 0.01\n\
                      [alerts]\nresolve_after = '3s'\n";

/// The person on call for one table.
struct Desk {
    table: &'static str,
    shop: Arc<Shop>,
    client: Client,
    screen: Screen,
    /// For pgwake, whatever the command.
    arguments: [String; 4],
}

/// The lines between the tabs and the first panel.
fn verdict(screen: &str) -> String {
    Vec::from_iter(screen.lines().skip(2).take_while(|line| !line.starts_with('╭'))).join("\n")
}

impl Desk {
    async fn open(table: &'static str, shop: &Arc<Shop>, arguments: &[String; 4]) -> Self {
        let screen = Screen::start(&arguments.each_ref().map(String::as_str), &[], (140, 42));
        let client = shop.session("test").await;
        let mut desk = Self { table, shop: shop.clone(), client, screen, arguments: arguments.clone() };
        let is_own = |text: &str| {
            text.lines().next().is_some_and(|header| header.contains(&format!("{table} (guessed")))
        };
        if !is_own(&desk.until("both queues", |text| text.contains(" of 2")).await) {
            desk.screen.press("p");
        }
        desk.until("its own queue", is_own).await;
        desk
    }

    async fn until(&self, what: &str, holds: impl Fn(&str) -> bool) -> String {
        let began = Instant::now();
        loop {
            let text = self.screen.text();
            if holds(&text) {
                return text;
            }
            assert!(began.elapsed() < LIMIT, "{}: not within {LIMIT:?}: {what}\n{text}", self.table);
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    async fn until_shown(&self, part: &str) -> String {
        self.until(part, |text| text.contains(part)).await
    }

    async fn until_verdict(&self, part: &str) -> String {
        verdict(&self.until(part, |text| verdict(text).contains(part)).await)
    }

    async fn run(&self, sql: &str) {
        self.client.batch_execute(sql).await.unwrap();
    }

    async fn until_true(&self, condition: &str) {
        let sql = format!("select coalesce(({condition}), false)");
        let holds =
            async || self.client.query_one(&sql, &[]).await.unwrap().get::<_, bool>(0).then_some(());
        wait_until(condition, DEADLINE, holds).await;
    }

    /// Waits until the jobs so far and `more` new ones are done.
    async fn until_jobs_are_done(&self, more: i64) {
        let last: i64 = self.client.query_one("select max(id) from jobs", &[]).await.unwrap().get(0);
        let last = last + more;
        self.until_true(&format!(
            "select max(id) >= {last} and bool_and(status = 'done') from jobs where id <= {last}"
        ))
        .await;
    }

    async fn end_sessions(&self, condition: &str) {
        self.run(&format!("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'billing' and {condition}"))
            .await;
    }

    /// The verdict's evidence for somebody who comes only now.
    async fn late_look(&self) -> String {
        let arguments = self.arguments.clone();
        let status = move || {
            program::run(
                &[&["status", "--json"][..], &arguments.each_ref().map(String::as_str)].concat(),
                &[],
                "",
            )
        };
        let ran = tokio::task::spawn_blocking(status).await.unwrap();
        let status: Value = serde_json::from_str(&ran.out).expect(&ran.err);
        let queues = status["queues"].as_array().unwrap();
        let own =
            queues.iter().find(|queue| queue["queue"].as_str().unwrap().ends_with(self.table)).unwrap();
        format!("{}: {}", own["diagnosis"]["headline"], own["diagnosis"]["detail"])
    }
}

async fn listener_goes_and_comes_back(desk: &mut Desk) {
    desk.screen.press("6");
    desk.until_shown("  within ").await;
    desk.until_shown("billing on ").await;
    desk.screen.press("1");

    desk.shop.listener_stays_off.set(true);
    desk.end_sessions("query like 'LISTEN%'").await;
    let shown = desk.until_verdict("for a poll").await;
    assert!(!shown.contains("worker alive") && !shown.contains("sessions ended"), "{shown}");
    desk.screen.press("7");
    let events = desk.until_shown("listener of billing on ").await;
    assert!(!events.lines().any(|line| line.contains("billing") && line.contains(" left")), "{events}");
    desk.screen.press("1");

    desk.run(&format!(
        "insert into jobs (payload) select '{{}}' from generate_series(1, 100); notify {CHANNEL}"
    ))
    .await;
    desk.shop.listener_stays_off.set(false);
    desk.until_jobs_are_done(0).await;
    desk.until("healthy again", |text| {
        verdict(text).contains("✔ healthy") && !verdict(text).contains("poll")
    })
    .await;
}

async fn worker_is_killed(desk: &Desk) {
    desk.shop.kills_worker.set(true);
    wait_until("the worker's end", DEADLINE, async || (!desk.shop.kills_worker.is_on()).then_some(()))
        .await;
    desk.until("its lease", |text| {
        text.lines().any(|line| line.starts_with("│ Leases ") && !line.contains(" 0 held"))
    })
    .await;
    let abandoned = "status = 'running' and run_at < now() - interval '2 s'";
    desk.until_true(&format!("select count(*) > 0 from jobs where {abandoned}")).await;
    desk.run(&format!("update jobs set locked_until = now() where {abandoned}")).await;
    desk.until_jobs_are_done(0).await;
    desk.until_true("select count(*) > 0 from jobs where attempts = 2").await;
}

async fn listener_is_cut(desk: &Desk) {
    let reconnects = |text: &str| -> Option<u32> {
        let line = text.lines().find_map(|line| line.strip_prefix("│ Reconnects"))?;
        line.split_whitespace().next()?.trim_start_matches(['≥', '~']).parse().ok()
    };
    let before = reconnects(&desk.until("the earlier reconnect", |text| reconnects(text) > Some(0)).await);
    desk.end_sessions("query like 'LISTEN%'").await;
    desk.until("one more reconnect", |text| reconnects(text) > before).await;
    desk.until_jobs_are_done(2).await;
    assert!(desk.shop.runs.lock().unwrap().values().all(|runs| *runs == 1), "a job ran twice");
}

/// The older of two long transactions has never listened, and pgwake can't see which has.
async fn listener_has_a_long_transaction(desk: &mut Desk) {
    let (report, listener) = (desk.shop.session("report").await, desk.shop.session("sleepy").await);
    let pids = format!("pid {} or {}", backend_pid(&report).await, backend_pid(&listener).await);
    listener.batch_execute("do $$ begin execute 'listen ballast'; end $$").await.unwrap();
    for session in [&report, &listener] {
        session.batch_execute("begin; select 1").await.unwrap();
    }
    desk.run("select count(pg_notify('other', n || repeat('x', 7900))) from generate_series(1, 12000) n")
        .await;
    let shown = desk.until_verdict(&format!("in use: {pids}")).await;
    assert!(shown.contains("✖ notification queue fills"), "{shown}");
    desk.until_shown("│ Notify queue").await;
    let late = desk.late_look().await;
    assert!(late.contains(&pids), "{late}");
    desk.screen.press("5");
    desk.until_shown("none is selected").await;
    desk.screen.press("jK");
    desk.until_shown("It may be the wrong one").await;
    desk.screen.close_dialog("It may be the wrong one");
    desk.screen.press("1");
    listener.batch_execute("commit").await.unwrap();
    desk.until_verdict("✔ healthy").await;
}

async fn relays_hang(desk: &mut Desk) {
    let (support, archive) = (desk.shop.session("support").await, desk.shop.session("archive").await);
    support
        .batch_execute(
            "update match_outbox set status = 'PENDING', lease_token = null where status = 'FAILED'",
        )
        .await
        .unwrap();
    desk.run("create table old_match_outbox (id int)").await;
    archive.batch_execute("select id from old_match_outbox limit 1 for update skip locked").await.unwrap();
    desk.until("the relays", |text| {
        ["not recorded", "relay-a ", "relay-b "].iter().all(|row| text.contains(row))
    })
    .await;
    desk.shop.relays_hang.set(true);
    desk.until_verdict("restart the workers").await;
    desk.run("update match_outbox set locked_until = now() - interval '1 s' where status = 'PROCESSING'")
        .await;
    desk.screen.press("3");
    desk.until("both leases have expired", |text| text.matches(" expired ").count() >= 2).await;
    desk.screen.press("1");
    let overview = desk.until_shown("│ Reconnects").await;
    assert!(!overview.contains("│   support ") && !overview.contains("│   archive "), "{overview}");
    let shown = desk.until_verdict("restart the workers").await;
    assert!(!shown.contains("stay expired") && !shown.contains("release"), "{shown}");
    let late = desk.late_look().await;
    assert!(!late.contains("leases stay expired"), "{late}");
    desk.shop.relays_hang.set(false);
    desk.until_verdict("✔ healthy").await;
}

async fn relay_is_killed(desk: &Desk) {
    desk.shop.kills_relay.set(true);
    let shown = desk.until_verdict("its lease ends in").await;
    assert!(!shown.contains("release"), "{shown}");
    desk.until("the relay has left", |text| {
        text.lines().any(|line| line.contains("relay-") && line.contains("left "))
    })
    .await;
    let abandoned = "status = 'PROCESSING' and locked_until < now() + interval '230 s'";
    desk.until_true(&format!("select count(*) > 0 from match_outbox where {abandoned}")).await;
    desk.run(&format!("update match_outbox set locked_until = now() where {abandoned}")).await;
    desk.until_true(
        "select bool_and(status = 'SENT') from match_outbox where created_at < now() - interval '10 s'",
    )
    .await;
    desk.until_verdict("✔ healthy").await;
}

async fn broker_is_down(desk: &Desk) {
    desk.shop.broker_is_down.set(true);
    let shown = desk.until_verdict("broker unreachable").await;
    assert!(shown.lines().next().unwrap().contains("jobs fail"), "{shown}");
    let late = desk.late_look().await;
    assert!(late.contains("broker unreachable") && !late.contains("no worker"), "{late}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn jobs_and_an_outbox_in_one_database() {
    let server = Server::start(copied()).unwrap();
    let db = database_on(&server).await;
    let (shop, _tasks) = Shop::open(db.conninfo()).await;
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("config.toml");
    std::fs::write(&config, patient_config(LIMITS)).unwrap();
    let arguments = ["-d", db.conninfo(), "--config", config.to_str().unwrap()].map(str::to_owned);
    let mut jobs = Desk::open("jobs", &shop, &arguments).await;
    let mut outbox = Desk::open("match_outbox", &shop, &arguments).await;

    let of_jobs = async {
        listener_goes_and_comes_back(&mut jobs).await;
        worker_is_killed(&jobs).await;
        listener_is_cut(&jobs).await;
    };
    let of_outbox = async {
        relays_hang(&mut outbox).await;
        relay_is_killed(&outbox).await;
    };
    tokio::join!(of_jobs, of_outbox);
    // This one is in the verdict of every queue.
    listener_has_a_long_transaction(&mut jobs).await;
    broker_is_down(&outbox).await;
}
