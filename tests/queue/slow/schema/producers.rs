//! Debounced producers: when they send a wake-up, when they skip it, and that no job gets lost either way.

use crate::support;
use std::time::Duration;

use crate::support::Db;
use crate::support::notifications::Ears;
use crate::support::queue::{ask, migrated, number, run, session_for};
use crate::work::{Bench, Effects, settings};
use pgwake::config;
use pgwake::model::{ScanReason, WorkerEvent};
use pgwake::postgres::Purpose;
use pgwake::queue::create_queue;
use tokio_postgres::Client;

/// For each built-in queue: the sequence with the time of the last wake-up, the table, the channel, and the call.
const QUEUES: [[&str; 4]; 2] = [
    ["pgwake.jobs_woken", "pgwake.jobs", "pgwake_work", "select pgwake.enqueue_debounced('t')"],
    ["pgwake.outbox_woken", "pgwake.outbox", "pgwake_outbox", "select pgwake.publish_debounced('t', 'k')"],
];

#[tokio::test]
async fn a_custom_queue_wakes_only_its_own_workers() {
    let db = migrated().await;
    let session = session_for(&db, Purpose::Command).await;
    create_queue(&session, "billing", false).await.unwrap();
    create_queue(&session, "events", true).await.unwrap();
    let channels = ["pgwake_work", "pgwake_outbox", "pgwake_billing", "pgwake_events"];
    let ears = Ears::on(db.conninfo(), &channels).await;
    run(&db.connect().await, "select pgwake.enqueue_billing('t'), pgwake.publish_events('t', 'k')").await;
    let heard: Vec<String> = ears.take().await.into_iter().map(|(channel, _)| channel).collect();
    assert_eq!(heard, ["pgwake_billing", "pgwake_events"]);
}

const NOW_MS: &str = "floor(extract(epoch from clock_timestamp()) * 1000)::bigint";

async fn heard(ears: &Ears) -> usize {
    let heard = ears.take().await;
    assert!(heard.iter().all(|(_, payload)| payload.starts_with("ready")), "{heard:?}");
    heard.len()
}

/// Runs `sql` 50 ms after a simulated wake-up. Returns how many wake-ups it sent.
///
/// The clock of the wake-up triggers stands still meanwhile, at the time of the newest job.
async fn within_the_debounce(client: &Client, ears: &Ears, sequence: &str, sql: &str) -> usize {
    let table = sequence.trim_end_matches("_woken");
    let now = ask(client, &format!("select coalesce(max(created_at), now()) from {table}")).await.unwrap();
    let pause = format!(
        "create schema paused;
         create function paused.clock_timestamp() returns timestamptz language sql as $$ select timestamptz '{now}' $$;
         do $$ declare f regprocedure; begin
           for f in select oid from pg_proc where prorettype = 'trigger'::regtype and prosrc like '%woken%' loop
             execute format('alter function %s set search_path = paused, pg_catalog, pg_temp', f);
           end loop;
         end $$;
         select setval('{sequence}', floor(extract(epoch from paused.clock_timestamp()) * 1000)::bigint - 50)"
    );
    run(client, &pause).await;
    run(client, sql).await;
    run(client, "drop schema paused cascade").await;
    heard(ears).await
}

/// Runs `sql` once, in one message with a simulated wake-up. Returns how many wake-ups it sent.
async fn right_after_a_wake_up(client: &Client, ears: &Ears, sequence: &str, sql: &str) -> usize {
    run(client, &format!("select setval('{sequence}', {NOW_MS}); {sql}")).await;
    heard(ears).await
}

async fn long_ago(client: &Client, sequence: &str) {
    run(client, &format!("select setval('{sequence}', {NOW_MS} - 100)")).await;
}

async fn ears(db: &Db) -> Ears {
    Ears::on(db.conninfo(), &["pgwake_work", "pgwake_outbox"]).await
}

#[tokio::test]
async fn an_empty_queue_is_woken_even_right_after_the_last_wake_up() {
    let db = migrated().await;
    let (client, ears) = (db.connect().await, ears(&db).await);
    for [sequence, table, _, call] in QUEUES {
        for _ in 0..3 {
            run(&client, &format!("truncate {table}")).await;
            assert_eq!(right_after_a_wake_up(&client, &ears, sequence, call).await, 1, "{call}");
            let woken = number(&client, &format!("select {NOW_MS} - last_value from {sequence}")).await;
            assert!((0..30_000).contains(&woken), "the time of the wake-up is kept: {woken} ms ago");
            // Running jobs don't count as waiting work, so a wake-up is still sent.
            let held = "locked_by = 'w', locked_until = now() + '1 h', lease_token = gen_random_uuid()";
            let running = if table == "pgwake.jobs" { "running" } else { "PROCESSING" };
            run(&client, &format!("update {table} set status = '{running}', {held}")).await;
            assert_eq!(right_after_a_wake_up(&client, &ears, sequence, call).await, 1, "{call}");
        }
    }
}

#[tokio::test]
async fn wake_ups_are_debounced_while_work_is_waiting() {
    let db = migrated().await;
    let (client, ears) = (db.connect().await, ears(&db).await);
    for [sequence, table, channel, call] in QUEUES {
        run(&client, call).await;
        let due =
            ask(&client, &format!("select extract(epoch from created_at) from {table}")).await.unwrap();
        assert_eq!(ears.take().await, [(channel.to_owned(), format!("ready {due}"))]);
        assert_eq!(within_the_debounce(&client, &ears, sequence, call).await, 0, "{call}");
        long_ago(&client, sequence).await;
        run(&client, call).await;
        assert_eq!(heard(&ears).await, 1, "after the debounce: {call}");
        // Simulate a clock that was set back.
        run(&client, &format!("select setval('{sequence}', {NOW_MS} + 3600000)")).await;
        run(&client, call).await;
        assert_eq!(heard(&ears).await, 1, "the last one lies in the future: {call}");
        assert!(number(&client, &format!("select count(*) from {table}")).await >= 4);
    }
}

#[tokio::test]
async fn only_work_that_is_due_and_fresh_counts_as_waiting() {
    let db = migrated().await;
    let (client, ears) = (db.connect().await, ears(&db).await);
    let [sequence, _, _, call] = QUEUES[0];
    for due in ["now() + interval '1 h'", "now() - interval '1 min'", "'infinity'", "'-infinity'"] {
        run(
            &client,
            &format!(
                "truncate pgwake.jobs; insert into pgwake.jobs (job_type, run_at) values ('t', {due})"
            ),
        )
        .await;
        assert_eq!(right_after_a_wake_up(&client, &ears, sequence, call).await, 1, "{due}");
    }
}

#[tokio::test]
async fn a_wake_up_includes_the_due_time_if_all_its_jobs_share_it() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "select pgwake.create_queue('bills'), pgwake.create_queue('news', true)").await;
    let ears =
        Ears::on(db.conninfo(), &["pgwake_work", "pgwake_outbox", "pgwake_bills", "pgwake_news"]).await;
    let past = "now() - interval '1 h'";
    for (call, is_named) in [
        ("enqueue('t')".to_owned(), true),
        ("enqueue('t', '{}', null, 'key')".to_owned(), true),
        ("enqueue('t'), pgwake.enqueue('t', run_at => now())".to_owned(), true),
        (format!("enqueue('t', run_at => {past})"), false),
        ("enqueue_many('{t,t}', '{1,2}')".to_owned(), true),
        ("enqueue_many('{t,t}', '{1,2}', array[now(), null])".to_owned(), true),
        (format!("enqueue_many('{{t,t}}', '{{1,2}}', array[now(), {past}], '{{a,b}}')"), false),
        (format!("enqueue_debounced('t', run_at => {past})"), false),
        ("publish('t', 'k')".to_owned(), true),
        ("publish_many('{t}', '{k}', '{1}')".to_owned(), true),
        ("enqueue_bills('t')".to_owned(), true),
        (format!("enqueue_bills('t', run_at => {past})"), false),
        ("publish_news('t', 'k')".to_owned(), true),
    ] {
        run(&client, "select setval('pgwake.jobs_woken', 0)").await;
        run(&client, "begin").await;
        let began = ask(&client, "select extract(epoch from now())").await.unwrap();
        run(&client, &format!("select pgwake.{call}; select pg_sleep(0.01); select pgwake.{call}; commit"))
            .await;
        let heard: Vec<String> = ears.take().await.into_iter().map(|(_, payload)| payload).collect();
        let expected = if is_named { format!("ready {began}") } else { "ready".to_owned() };
        assert_eq!(heard, [expected], "{call}");
    }
}

#[tokio::test]
async fn a_transaction_sends_at_most_one_wake_up_and_decides_at_commit() {
    let db = migrated().await;
    let (client, other, ears) = (db.connect().await, db.connect().await, ears(&db).await);
    for [sequence, table, _, call] in QUEUES {
        run(&client, &format!("truncate {table}")).await;
        long_ago(&client, sequence).await;
        run(&client, &format!("begin; {call}; {call}; savepoint s; {call}; rollback to s; {call}")).await;
        assert_eq!(heard(&ears).await, 0, "nothing before the commit");
        run(&client, "commit").await;
        assert_eq!(heard(&ears).await, 1, "{call}");
        assert_eq!(number(&client, &format!("select count(*) from {table}")).await, 3);

        // The last wake-up is recent when the job is added, but old by the time of the commit.
        run(&client, &format!("begin; select setval('{sequence}', {NOW_MS}); {call}")).await;
        long_ago(&other, sequence).await;
        run(&client, "commit").await;
        assert_eq!(heard(&ears).await, 1, "{call}");
        // Other jobs are waiting when these are added, but gone by the time of the commit.
        run(&client, &format!("begin; {call}; {call}")).await;
        run(&other, &format!("delete from {table}")).await;
        let woken = right_after_a_wake_up(&client, &ears, sequence, "commit").await;
        assert_eq!(woken, 1, "its own jobs are no work that waits: {call}");
    }
}

#[tokio::test]
async fn a_rollback_sends_no_wake_up_and_does_not_suppress_later_ones() {
    let db = migrated().await;
    let (client, ears) = (db.connect().await, ears(&db).await);
    for [sequence, _, _, call] in QUEUES {
        long_ago(&client, sequence).await;
        run(
            &client,
            &format!("begin; {call}; rollback; begin; savepoint s; {call}; rollback to s; commit"),
        )
        .await;
        assert_eq!(heard(&ears).await, 0);
        // Rolling back to a savepoint undoes both the deferred trigger event and the flag that says it's queued.
        long_ago(&client, sequence).await;
        run(&client, &format!("begin; savepoint s; {call}; rollback to s; {call}; commit")).await;
        assert_eq!(heard(&ears).await, 1, "{call}");
        // SET CONSTRAINTS fires the trigger early, but the rollback still discards its wake-up.
        long_ago(&client, sequence).await;
        run(&client, &format!("begin; {call}; set constraints all immediate; rollback")).await;
        assert_eq!(heard(&ears).await, 0);
        long_ago(&client, sequence).await;
        run(
            &client,
            &format!(
                "begin; {call}; set constraints all immediate; set constraints all deferred; {call}; commit"
            ),
        )
        .await;
        assert_eq!(heard(&ears).await, 1, "one for the transaction, whenever it was decided");
    }
}

#[tokio::test]
async fn a_repeatable_read_transaction_always_sends_a_wake_up() {
    let db = migrated().await;
    let (client, other, ears) = (db.connect().await, db.connect().await, ears(&db).await);
    let [sequence, _, _, call] = QUEUES[0];
    run(&client, call).await;
    run(&client, &format!("begin isolation level repeatable read; {call}")).await;
    run(&other, "delete from pgwake.jobs").await;
    heard(&ears).await;
    assert_eq!(right_after_a_wake_up(&client, &ears, sequence, "commit").await, 1);
}

#[tokio::test]
async fn array_forms_keep_order_send_one_wake_up_and_reject_unequal_lengths() {
    let db = migrated().await;
    let (client, ears) = (db.connect().await, ears(&db).await);
    let ids = "select pgwake.enqueue_many_debounced(array['a', 'b', 'c'], array['{}', null, '{\"n\": 3}']::jsonb[],
                                                    array[null, null, 'infinity']::timestamptz[])";
    let rows = client.query(ids, &[]).await.unwrap();
    let ids: Vec<i64> = rows.iter().map(|r| r.get(0)).collect();
    assert_eq!(ids, [1, 2, 3]);
    assert_eq!(heard(&ears).await, 1);
    let now = "select string_agg(concat_ws(' ', job_type, payload, isfinite(run_at)), ', ' order by id) from pgwake.jobs";
    assert_eq!(support::queue::ask(&client, now).await.unwrap(), "a {} t, b {} t, c {\"n\": 3} f");

    let rows = client
        .query("select pgwake.publish_many_debounced(array['a', 'b'], array['k', null], array['1', null]::jsonb[])", &[])
        .await
        .unwrap();
    assert_eq!(rows.iter().map(|r| r.get::<_, i64>(0)).collect::<Vec<_>>(), [1, 2]);
    assert_eq!(heard(&ears).await, 1);

    run(
        &client,
        "select pgwake.enqueue_many_debounced('{}', '{}'), pgwake.publish_many_debounced('{}', '{}', '{}')",
    )
    .await;
    assert_eq!(heard(&ears).await, 0, "nothing was added");
    for wrong in [
        "select pgwake.enqueue_many_debounced(array['a', 'b'], array['{}']::jsonb[])",
        "select pgwake.enqueue_many_debounced(array['a'], array['{}']::jsonb[], array[now(), now()])",
        "select pgwake.publish_many_debounced(array['a', 'b'], array['k'], array['{}', '{}']::jsonb[])",
    ] {
        assert_eq!(support::queue::refusal(&client, wrong).await, "2202E", "{wrong}");
    }
    assert_eq!(number(&client, "select count(*) from pgwake.jobs").await, 3);
}

#[tokio::test]
async fn debouncing_does_not_affect_other_producers() {
    let db = migrated().await;
    let (client, ears) = (db.connect().await, ears(&db).await);
    let [sequence, _, _, call] = QUEUES[0];
    run(&client, call).await;
    heard(&ears).await;
    let woken = right_after_a_wake_up(&client, &ears, sequence, "select pgwake.enqueue('t')").await;
    assert_eq!(woken, 1, "pgwake.enqueue always sends one");
    let woken =
        within_the_debounce(&client, &ears, sequence, "insert into pgwake.jobs (job_type) values ('t')")
            .await;
    assert_eq!(woken, 0, "a plain insert sends none");
    long_ago(&client, sequence).await;
    run(&client, "insert into pgwake.jobs (job_type) values ('t')").await;
    assert_eq!(heard(&ears).await, 0, "a plain insert sends none");
}

#[tokio::test]
async fn a_debounced_producer_needs_only_the_right_to_add_jobs() {
    let db = migrated().await;
    let admin = db.connect().await;
    let role = format!("producer_{}", db.name);
    run(
        &admin,
        &format!(
            "create role {role}; grant usage on schema pgwake to {role};
             grant insert on pgwake.jobs, pgwake.outbox to {role};
             grant select (id) on pgwake.jobs, pgwake.outbox to {role}"
        ),
    )
    .await;
    let (client, ears) = (db.connect().await, ears(&db).await);
    run(&client, &format!("set role {role}")).await;
    for [_, _, _, call] in QUEUES {
        run(&client, call).await;
        assert_eq!(heard(&ears).await, 1, "{call}");
    }
    for closed in ["select pgwake.wake_jobs_debounced()", "select setval('pgwake.jobs_woken', 0)"] {
        assert_eq!(support::queue::refusal(&client, closed).await, "42501", "{closed}");
    }
    run(&client, "reset role").await;
    run(&admin, &format!("drop owned by {role}; drop role {role}")).await;
}

#[tokio::test]
async fn concurrent_producers_send_fewer_wake_ups_than_jobs_and_every_job_runs() {
    const JOBS: usize = 400;
    let bench = Bench::new().await;
    let worker = config::WorkerSettings {
        debounce: Duration::from_millis(200),
        fallback: Duration::from_secs(2),
        ..settings()
    };
    let effects = Effects::default();
    let running = bench.start(worker, effects.handler()).await;
    let ears = ears(&bench.db).await;
    let mut producers = Vec::new();
    for _ in 0..8 {
        let client = bench.db.connect().await;
        producers.push(tokio::spawn(async move {
            for _ in 0..JOBS / 8 {
                run(&client, "select pgwake.enqueue_debounced('t')").await;
            }
        }));
    }
    for producer in producers {
        producer.await.unwrap();
    }
    bench.until_done(JOBS as i64).await;
    let wakeups = heard(&ears).await;
    assert!((1..JOBS).contains(&wakeups), "{wakeups} wake-ups for {JOBS} jobs");
    running.stop().await;
    effects.assert_each_once(JOBS);
}

#[tokio::test]
async fn a_job_whose_wake_up_was_skipped_is_found_by_the_fallback() {
    let bench = Bench::new().await;
    let worker = config::WorkerSettings { fallback: Duration::from_secs(2), ..settings() };
    let effects = Effects::default();
    let running = bench.start(worker, effects.handler()).await;
    let ears = ears(&bench.db).await;
    // The waiting job was inserted without a wake-up. A debounced job that skips its own has to wait with it.
    let [sequence, _, _, call] = QUEUES[0];
    // A scan that follows up on the startup must not find the jobs first.
    let by_fallback =
        |e: &WorkerEvent| matches!(e, WorkerEvent::Drained { reason: ScanReason::Fallback, .. });
    running.until("a fallback scan", by_fallback).await;
    // Both jobs are in one transaction, so that the first one still waits when the second is added.
    let both = format!(
        "insert into pgwake.jobs (job_type, run_at) values ('t', paused.clock_timestamp()); {call}"
    );
    assert_eq!(within_the_debounce(&bench.sql, &ears, sequence, &both).await, 0);
    bench.until_done(2).await;
    bench.until_counter("found_fallback", 2).await;
    running.stop().await;
    effects.assert_each_once(2);
}

#[tokio::test]
async fn the_check_for_waiting_work_reads_few_rows_despite_stale_statistics() {
    let db = migrated().await;
    let client = db.connect().await;
    for [sequence, table, _, call] in QUEUES {
        // Make the planner believe that the table is empty.
        run(&client, &format!("analyze {table}")).await;
        let column = if table == "pgwake.jobs" { "job_type" } else { "topic" };
        run(&client, &format!("insert into {table} ({column}) select 't' from generate_series(1, 3000)"))
            .await;
        let name = table.trim_start_matches("pgwake.");
        let read = format!(
            "select seq_tup_read + coalesce(idx_tup_fetch, 0) from pg_stat_xact_user_tables where relname = '{name}'"
        );
        run(&client, &format!("begin; select setval('{sequence}', {NOW_MS}); {call}")).await;
        let before = number(&client, &read).await;
        run(&client, "set constraints all immediate").await;
        let read = number(&client, &read).await - before;
        assert!(read <= 2, "{read} rows of {table}");
        run(&client, "commit").await;
    }
}
