//! The dashboard as a person uses it: the real binary in a pseudo-terminal, on a real server that some tests break
//! while it runs.

use crate::program::PATIENT_WORKER;
use crate::program::{Screen, run};
use crate::support::figures::report_time;
use crate::support::queue::migrated;
use crate::support::{DEADLINE, Db, copied, database_on, wait_until};
use pgwake::config::keys::{Action, KEYS, Key};
use pgwake::demo::{Halt, Server};

const WIDE: (u16, u16) = (120, 36);

/// Fills `db` with `ready` ready jobs, an expired lease of worker `gone` and a live lease of worker `alive`.
async fn scene(db: &Db, ready: usize) {
    assert_eq!(run(&["migrate", db.conninfo(), "--scratch"], &[], "").code, 0);
    let lines = "{}\n".repeat(ready + 2);
    assert_eq!(run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines).code, 0);
    db.connect()
        .await
        .batch_execute(
            "update pgwake.jobs set status = 'running', locked_by = 'gone', lease_token = gen_random_uuid(),
             locked_until = now() - interval '1 minute', attempts = 1 where id = 1;
             update pgwake.jobs set status = 'running', locked_by = 'alive', lease_token = gen_random_uuid(),
             locked_until = now() + interval '1 hour', attempts = 1 where id = 2",
        )
        .await
        .unwrap();
}

async fn state(db: &Db, id: i64) -> String {
    let client = db.connect().await;
    client.query_one("select status from pgwake.jobs where id = $1", &[&id]).await.unwrap().get(0)
}

#[tokio::test(flavor = "multi_thread")]
async fn r_and_enter_release_an_expired_lease_and_write_the_audit_log() {
    let db = migrated().await;
    scene(&db, 3).await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait("the overview", |t| t.contains("● pgwake listens") && t.contains("gone"));
    screen.press("3");
    screen.wait("the leases, expired first", |t| {
        t.contains("expired") && t.find("gone").zip(t.find("alive")).is_some_and(|(a, b)| a < b)
    });
    screen.press("r");
    screen.wait("the popup with the worker", |t| {
        t.contains("Release job 1")
            && t.contains("Its lease expired")
            && t.contains("If gone still runs the job")
            && t.contains("Enter confirm")
    });
    screen.press("\r");
    wait_until("job 1 is ready again", DEADLINE, async || (state(&db, 1).await == "ready").then_some(()))
        .await;
    let client = db.connect().await;
    let row = client.query_one("select holder, how, was_expired from pgwake.releases", &[]).await.unwrap();
    let got: (String, String, bool) = (row.get(0), row.get(1), row.get(2));
    assert_eq!(got, ("gone".to_owned(), "one".to_owned(), true));
    screen.wait_for("job 1 released; a wake-up was sent");

    screen.press("q");
    let (code, took) = screen.end();
    assert_eq!(code, 0);
    report_time("exit", took);
    screen.wait_given_back();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_live_lease_needs_its_id_typed_and_a_paste_does_not_confirm() {
    let db = migrated().await;
    scene(&db, 0).await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait_for("alive");
    screen.press("3");
    screen.wait("the leases", |t| t.contains("Leases") && t.contains("attempts"));
    screen.press("G");
    screen.press("r");
    screen.wait_for(" to confirm: ");
    screen.press("\r");
    screen.press("\u{1b}[200~2\r\u{1b}[201~");
    screen.press("3\r");
    screen.wait_for("Release job 2");
    assert_eq!(state(&db, 2).await, "running");
    screen.press("\u{7f}\r");
    wait_until("job 2 is ready again", DEADLINE, async || (state(&db, 2).await == "ready").then_some(()))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn upper_r_counts_first_and_releases_only_expired_leases() {
    let db = migrated().await;
    scene(&db, 300).await;
    db.connect()
        .await
        .batch_execute(
            "update pgwake.jobs set status = 'running', locked_by = 'dead', lease_token = gen_random_uuid(),
             locked_until = now() - interval '5 minutes' where id between 10 and 259",
        )
        .await
        .unwrap();
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait("both holders", |t| t.contains("dead") && t.contains("alive"));
    screen.press("3");
    screen.wait("the leases", |t| t.contains("Leases") && t.contains("attempts"));
    screen.press("R");
    // The count also appears among the events, so wait for the confirmation prompt too.
    screen.wait("the question", |t| t.contains("251 expired leases") && t.contains("Enter confirm"));
    screen.press("\r");
    let client = db.connect().await;
    wait_until("all expired leases are free", DEADLINE, async || {
        let n: i64 = client
            .query_one("select count(*) from pgwake.jobs where status = 'running'", &[])
            .await
            .unwrap()
            .get(0);
        (n == 1).then_some(())
    })
    .await;
    assert_eq!(state(&db, 2).await, "running", "the live one is kept");
    let audited: i64 = client
        .query_one("select count(*) from pgwake.releases where how = 'all expired'", &[])
        .await
        .unwrap()
        .get(0);
    assert_eq!(audited, 251);
}

#[tokio::test(flavor = "multi_thread")]
async fn w_starts_a_worker_that_runs_jobs_and_q_releases_its_leases() {
    let db = migrated().await;
    assert_eq!(run(&["migrate", db.conninfo(), "--scratch"], &[], "").code, 0);
    let lines = "{\"ms\": 20}\n".repeat(60);
    run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &lines);
    let config = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&config, PATIENT_WORKER).unwrap();
    let env = [("PGWAKE_CONFIG", config.path().to_str().unwrap())];
    let mut screen = Screen::start(&[db.conninfo(), "--handler", "simulate"], &env, WIDE);
    screen.wait_for("no worker alive");
    screen.press("w");
    screen.wait_for("Start a worker");
    screen.press("\r");
    let client = db.connect().await;
    wait_until("all are done", DEADLINE, async || {
        let n: i64 = client
            .query_one("select count(*) from pgwake.jobs where status = 'done'", &[])
            .await
            .unwrap()
            .get(0);
        (n == 60).then_some(())
    })
    .await;
    // This job is still running when the user quits.
    run(&["enqueue", "mail", "{\"ms\": 600000}", "-d", db.conninfo()], &[], "");
    wait_until("it is held", DEADLINE, async || {
        let rows = client.query("select 1 from pgwake.jobs where status = 'running'", &[]).await.unwrap();
        (!rows.is_empty()).then_some(())
    })
    .await;
    screen.press("q");
    let (code, took) = screen.end();
    assert_eq!(code, 0);
    report_time("exit", took);
    let held: i64 = client
        .query_one("select count(*) from pgwake.jobs where status = 'running'", &[])
        .await
        .unwrap()
        .get(0);
    assert_eq!(held, 0, "given back");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_listener_is_shown_with_its_sqlstate_and_comes_back() {
    let db = migrated().await;
    scene(&db, 0).await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait_for("● pgwake listens");
    // On the Overview, a third event would push the loss out.
    screen.press("7");
    db.connect()
        .await
        .execute(
            "select pg_terminate_backend(pid) from pg_stat_activity
             where datname = current_database() and application_name like '%/listen'",
            &[],
        )
        .await
        .unwrap();
    screen.wait("the loss and the return", |t| t.contains("57P01") && t.contains("again"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_server_is_reported_and_reconnected_and_q_still_quits() {
    let mut server = Server::start(copied()).unwrap();
    let db = database_on(&server).await;
    scene(&db, 5).await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait("the first sample", |t| t.contains("● pgwake listens") && t.contains("sampled"));
    server.stop_only(Halt::Fast).unwrap();
    screen.wait("the loss", |t| t.contains("disconnected") || t.contains("lost") || t.contains("57P01"));
    screen.wait("old numbers, and no false light", |t| {
        t.contains("numbers are stale") && !t.contains("● pgwake listens")
    });
    server.start_again().unwrap();
    screen.wait_for("● pgwake listens");
    // A read that the stop cut off keeps that word in the events below the verdict.
    let is_connected = |text: &str| !text.split('╭').next().unwrap().contains("disconnected");
    screen.wait("live again", |t| t.contains("notify buffer 0%") && is_connected(t));
    server.stop_only(Halt::Immediate).unwrap();
    screen.wait("the second loss", |t| !is_connected(t) && !t.contains("● pgwake listens"));
    screen.press("q");
    let (code, took) = screen.end();
    assert_eq!(code, 0);
    report_time("exit", took);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_locked_or_missing_table_is_reported_until_it_is_back() {
    let db = migrated().await;
    scene(&db, 5).await;
    let screen = Screen::start(&[db.conninfo(), "--profile", "jobs"], &[], WIDE);
    screen.wait_for("● pgwake listens");
    let client = db.connect().await;
    client.batch_execute("begin; lock table pgwake.jobs in access exclusive mode").await.unwrap();
    // The events below the verdict may keep either word.
    let says = |text: &str, word: &str| text.split('╭').next().unwrap().contains(word);
    screen.wait("the lock", |t| says(t, "locked"));
    client.batch_execute("rollback").await.unwrap();
    screen.wait("live again", |t| t.contains("notify buffer 0%") && !says(t, "locked"));
    client.batch_execute("alter table pgwake.jobs rename to jobs_gone").await.unwrap();
    screen.wait_for("missing");
    client.batch_execute("alter table pgwake.jobs_gone rename to jobs").await.unwrap();
    screen.wait("live again", |t| t.contains("notify buffer 0%") && !says(t, "missing"));
}

/// What a terminal sends for a key.
fn sent(key: Key) -> String {
    match key {
        Key::Char(c) => c.to_string(),
        Key::Ctrl(c) => char::from(c as u8 & 0x1f).to_string(),
        Key::Enter => "\r".into(),
        // The unambiguous CSI u form. A bare ESC could merge with the next byte into another key.
        Key::Esc => "\u{1b}[27u".into(),
        Key::Tab => "\t".into(),
        Key::Backspace => "\u{7f}".into(),
        Key::BackTab => "\u{1b}[Z".into(),
        Key::Up => "\u{1b}[A".into(),
        Key::Down => "\u{1b}[B".into(),
        Key::Right => "\u{1b}[C".into(),
        Key::Left => "\u{1b}[D".into(),
        Key::Home => "\u{1b}[H".into(),
        Key::End => "\u{1b}[F".into(),
        Key::PageUp => "\u{1b}[5~".into(),
        Key::PageDown => "\u{1b}[6~".into(),
        Key::F(n) => format!("\u{1b}O{}", char::from(b'O' + n)),
        Key::Alt(c) => format!("\u{1b}{c}"),
        Key::Delete => "\u{1b}[3~".into(),
        // Insert
        Key::Other => "\u{1b}[2~".into(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_dashboard_survives_every_key_on_every_screen() {
    let db = migrated().await;
    scene(&db, 5).await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait("the overview", |t| t.contains("● pgwake listens") && t.contains("gone"));
    let ends = [Action::Quit, Action::Suspend];
    let mut keys: Vec<Key> =
        KEYS.iter().filter(|b| !ends.contains(&b.action)).flat_map(|b| b.keys.iter().copied()).collect();
    keys.extend(('a'..='z').chain('A'..='Z').chain('!'..='@').filter(|c| *c != 'q').map(Key::Char));
    for here in '1'..='7' {
        for key in &keys {
            screen.press(&here.to_string());
            screen.press(&sent(*key));
            screen.press(&sent(Key::Esc).repeat(3));
        }
        // Only this text proves that all keys before it were handled.
        let mark = format!("after-screen-{here}");
        screen.press(&format!("1:{mark}"));
        screen.close_dialog(&mark);
        screen.wait_for("Oldest ready");
    }
    assert_eq!(state(&db, 2).await, "running", "no key alone released a lease that is alive");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    screen.wait_given_back();
}

#[tokio::test(flavor = "multi_thread")]
async fn signals_end_the_dashboard_gracefully_and_restore_the_terminal() {
    let db = migrated().await;
    scene(&db, 1).await;
    for signal in ["TERM", "HUP", "INT"] {
        let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
        screen.wait_for("● pgwake listens");
        assert!(screen.is_alternate());
        let pid = screen.pid().to_string();
        assert!(std::process::Command::new("kill").args(["-s", signal, &pid]).status().unwrap().success());
        let (_, took) = screen.end();
        report_time("exit", took);
        screen.wait_given_back();
        let client = db.connect().await;
        wait_until("its sessions are gone", DEADLINE, async || {
            let n: i64 = client
                .query_one(
                    "select count(*) from pg_stat_activity
                     where datname = current_database() and application_name like 'pgwake/%'",
                    &[],
                )
                .await
                .unwrap()
                .get(0);
            (n == 0).then_some(())
        })
        .await;
    }
}
