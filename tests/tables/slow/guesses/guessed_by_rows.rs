//! Where a name is unclear, the rows decide.

use serde_json::Value;

use crate::program::{self, Screen};
use crate::support::own_table::{Own, counts, waits_ten_minutes};
use crate::support::{DEADLINE, wait_until};

const TABLE: [&str; 2] = ["--table", "tasks"];

async fn counts_of(sql: &str) -> String {
    counts(&Own::new(sql).await.queue(&TABLE))
}

/// `taken` rows have the time, and three don't.
fn with_mark(name: &str, taken: u32) -> String {
    format!(
        "create table tasks (id serial primary key, data json, enqueued_at timestamptz not null default now(), {name} timestamptz);
         insert into tasks (enqueued_at, {name})
         select at, at + interval '1 s' from generate_series(1, {taken}) n, lateral (select now() - n * interval '1 h' as at) t;
         insert into tasks (enqueued_at) select now() - interval '10 min' from generate_series(1, 3);"
    )
}

#[tokio::test]
async fn a_time_of_taking_means_done_once_many_rows_keep_it() {
    assert_eq!(counts_of(&with_mark("dequeued_at", 40)).await, "3 0 - -");
    assert_eq!(counts_of(&with_mark("picked_at", 2)).await, "3 0 2 -", "a few may hang");
    assert_eq!(counts_of(&with_mark("locked_at", 40)).await, "3 0 40 -", "that name is clear");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_release_asks_what_an_unclear_time_means_and_e_corrects_any_column() {
    let own = Own::new(&with_mark("dequeued_at", 2)).await;
    let home = tempfile::tempdir().unwrap();
    let config = program::home().join(".config/pgwake/config.toml");
    let arguments = [own.db.conninfo(), "--table", "tasks", "--config", config.to_str().unwrap()];
    let mut screen = Screen::start(&arguments, &[("HOME", home.path().to_str().unwrap())], (80, 24));
    screen.wait_for("r release");
    screen.press("r");
    screen.wait_for("What does the column dequeued_at say?");
    screen.press("\r");
    screen.wait_for("Enter does nothing");
    screen.press("1");
    screen
        .wait("the answer", |text| text.contains("your answer") && !text.contains("What does the column"));
    drop(screen);

    let mut screen = Screen::start(&arguments, &[("HOME", home.path().to_str().unwrap())], (140, 42));
    screen.wait_for("e how it's read");
    screen.press("e");
    screen.wait_for("▶ ?");
    screen.press(&"j".repeat(20));
    screen.wait_for("▶ columns");
    screen.press("\r");
    screen.wait_for("enqueued_at: when a job was added");
    screen.press("data\r");
    screen.wait_for("the column data");
    screen.press("\r");
    screen.wait_for("▶ 1 the payload");
}

#[tokio::test]
async fn consumed_means_running_beside_a_word_for_done() {
    let table = |words: &str| {
        format!(
            "create type step as enum ({words});
             create table tasks (message_id uuid primary key default gen_random_uuid(), state step, mtime timestamptz default now(), message jsonb);
             insert into tasks (state) values ('queued'), ('consumed'), ('consumed');"
        )
    };
    let with_done =
        table("'queued', 'consumed', 'rejected', 'done'") + "insert into tasks (state) values ('rejected')";
    assert_eq!(counts_of(&with_done).await, "1 0 2 1");
    assert_eq!(counts_of(&table("'queued', 'consumed'")).await, "1 0 0 0");
}

#[tokio::test]
async fn a_number_waits_if_only_its_rows_were_never_updated() {
    let table = |lag: &str| {
        format!(
            "create table tasks (id serial primary key, status smallint, body text, created timestamptz, last_updated timestamptz);
             insert into tasks (status, created, last_updated)
             select 0, at, at + interval '{lag}' from generate_series(now() - interval '1 day', now() - interval '1 h', '1 h') at;
             insert into tasks (status, created, last_updated) select 2, at, at from generate_series(1, 4), lateral (select now() - interval '10 min' as at) t;"
        )
    };
    let queue = Own::new(&table("3 s")).await.queue(&TABLE);
    assert!(queue["ready"]["value"] == 4 && waits_ten_minutes(&queue), "{queue}");
    // Age alone proves nothing.
    let own = Own::new(&table("0 s")).await;
    assert!(own.queue(&TABLE)["ready"]["value"].is_null());
    own.execute("update tasks set status = 0 where status = 0").await;
    wait_until("the server's count of updates", DEADLINE, async || {
        (own.queue(&TABLE)["ready"]["value"] == 4).then_some(())
    })
    .await;
}

#[tokio::test]
async fn attempts_that_start_at_one_are_no_failures_and_a_retry_starts_there() {
    let own = Own::new(
        "create table tasks (id serial primary key, args jsonb, state text not null default 'queued', attempts int not null default 1,
                             run_at timestamptz not null default now());
         insert into tasks (state, attempts) values ('queued', 1), ('queued', 1), ('queued', 3), ('failed', 6), ('finished', 1);",
    )
    .await;
    let profile = own.ok(&["profile", "suggest", "tasks"]);
    assert!(profile.contains("attempts_from = 1"), "{profile}");
    for (id, failures) in [("1", 0), ("3", 2)] {
        let job: Value = serde_json::from_str(&own.ok(&["job", id, "--table", "tasks", "--json"])).unwrap();
        assert_eq!(job[0]["attempts"], failures, "{job}");
    }
    let profile = own.profile(&format!("attempt_limit = 5\n{profile}"));
    own.ok(&["job", "retry", "4", "--profile", &profile, "--yes"]);
    assert_eq!(own.text("select state || attempts from tasks where id = 4").await, "queued1");
}

#[tokio::test]
async fn failed_rows_with_the_most_attempts_have_failed_although_they_are_due_later() {
    let table = |fewest: u32| {
        format!(
            "create table tasks (id serial primary key, status text not null default 'ready', run_at timestamptz not null, attempts int not null);
             insert into tasks (status, run_at, attempts) select 'failed', now() + interval '1 h', n from unnest(array[{fewest}, 5, 5]) n;
             insert into tasks (run_at, attempts) values (now(), 0);"
        )
    };
    assert_eq!(counts_of(&table(5)).await, "1 0 0 3");
    assert!(counts_of(&table(2)).await.ends_with('-'));
}

#[tokio::test]
async fn a_due_time_that_may_be_null_gives_the_age() {
    let own = Own::new(
        "create table tasks (id serial primary key, status text not null default 'pending', run_at timestamptz);
         insert into tasks (run_at) values (now() - interval '10 min'), (now() + interval '1 day');",
    )
    .await;
    assert!(waits_ten_minutes(&own.queue(&TABLE)));
}

fn with_texts(format: &str) -> String {
    format!(
        "create table tasks (id serial primary key, status text not null default 'pending', attempts int not null default 0,
                             next_try_at text, created_at text not null, reason text);
         insert into tasks (status, next_try_at, created_at, reason)
         select status, to_char(at + shift, '{format}'), to_char(at, '{format}'), 'none'
         from (select now() at time zone 'UTC' - interval '10 min') t(at),
              (values ('pending', interval '0'), ('pending', '1 day'), ('pending', '1 day'), ('dead', '0')) v(status, shift);
         insert into tasks (next_try_at, created_at) values ('2026-02-30T10:00:00Z', 'yesterday');"
    )
}

#[tokio::test]
async fn times_as_text_are_read_beside_a_bad_one_and_written_in_their_form() {
    for (format, form) in [
        (r#"YYYY-MM-DD"T"HH24:MI:SS.MS"Z""#, "9999-99-99T99:99:99.999Z"),
        (r#"YYYY-MM-DD"T"HH24:MI:SS.US"+00:00""#, "9999-99-99T99:99:99.999999+99:99"),
        ("YYYY-MM-DD HH24:MI:SS", "9999-99-99 99:99:99"),
    ] {
        let own = Own::in_zone("UTC", &with_texts(format)).await;
        let queue = own.queue(&TABLE);
        assert_eq!(counts(&queue), "2 2 0 1", "{format}");
        assert!(waits_ten_minutes(&queue), "{format}: {queue}");
        let profile = own.profile(&format!("zone = 'UTC'\n{}", own.ok(&["profile", "suggest", "tasks"])));
        own.ok(&["job", "run-now", "2", "--profile", &profile, "--yes"]);
        let written = "select translate(next_try_at, '012345678', '999999999') from tasks
                       where id = 2 and next_try_at::timestamptz between now() - interval '10 min' and now()";
        assert_eq!(own.text(written).await, form);
    }
}

#[tokio::test]
async fn a_time_with_a_local_offset_is_read_but_not_written() {
    let own = Own::new(&with_texts(r#"YYYY-MM-DD"T"HH24:MI:SS"+02:00""#)).await;
    let age = own.queue(&TABLE)["oldest_ready_job_age_seconds"]["value"].as_f64().unwrap();
    assert!(age >= 7_800.0, "{age}");
    let before = own.text("select next_try_at from tasks where id = 2").await;
    let ran = own.run(&["job", "run-now", "2", "--profile", &own.suggested(), "--yes"]);
    assert!(ran.code != 0 && format!("{ran:?}").contains("local offset"), "{ran:?}");
    assert_eq!(own.text("select next_try_at from tasks where id = 2").await, before);
}

#[tokio::test]
async fn a_waiting_room_is_no_queue() {
    let own = Own::new(
        "create table patient_queue (id serial primary key, patient_name text, ticket int, status text not null default 'waiting',
                                     created_at timestamptz default now(), started_at timestamptz, finished_at timestamptz);
         insert into patient_queue (status) values ('waiting'), ('in_progress'), ('completed');",
    )
    .await;
    assert_ne!(own.run(&["status"]).code, 0);
}
