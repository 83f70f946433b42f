//! What a suggested profile makes a worker write, and what the worker says about a saved one.

use crate::support::drain_scene::{COLUMNS, Scene};
use crate::support::server;

#[tokio::test]
async fn a_time_that_every_done_row_has_is_written_by_a_new_profile_and_missed_in_a_saved_one() {
    let sql = "create table outbox (id serial primary key, status text not null default 'pending',
                 created_at timestamptz not null default now(), printed_at timestamptz);
               insert into outbox (status, printed_at) select 'done', now() from generate_series(1, 5);
               insert into outbox select from generate_series(1, 2)";
    let saved = "hold = 'row-lock'\ntable = 'outbox'\nstates = { ready = 'pending', done = 'done' }";
    let scene = Scene::on(server(), sql, saved).await;
    let suggested = scene.suggested();
    scene.drain("true").ends_with(1, "a success leaves printed_at empty").await;
    assert!(scene.ran().is_empty());
    scene.set_profile(&suggested);
    scene.drain("true").ends_with(0, "").await;
    assert_eq!(scene.text("select count(printed_at) from outbox").await, "7");
}

/// Three rows, whose `n` says in which order they were added. The last one's transaction began first.
const OUT_OF_ORDER: &str =
    "insert into outbox (n, created_at) values (1, now()), (2, now()), (3, now() - interval '1 s')";

#[tokio::test]
async fn a_new_profile_has_the_order_of_the_index_of_waiting_rows_or_of_a_serial_column() {
    let random = "id uuid primary key default gen_random_uuid(), seq bigint generated always as identity";
    for (key, index, order) in [
        ("id serial primary key", "(id) where published_at is null", "1 2 3"),
        ("id serial primary key", "(created_at)", "1 2 3"),
        ("id serial primary key", "(published_at, created_at)", "3 1 2"),
        (random, "(n)", "1 2 3"),
        (random, "(created_at) where published_at is null", "3 1 2"),
    ] {
        let sql = format!(
            "create table outbox ({key}, n int, created_at timestamptz default now(), published_at timestamptz);
             create index on outbox {index}; {OUT_OF_ORDER}"
        );
        let scene = Scene::on(server(), &sql, "").await;
        scene.set_profile(&scene.suggested());
        let said = scene.drain("true").ends_with(0, "").await;
        let sent = scene.text("select string_agg(n::text, ' ' order by published_at) from outbox").await;
        assert!(sent == order && !said.contains("out of order"), "{index}: {sent}\n{said}");
    }
}

#[tokio::test]
async fn a_saved_profile_keeps_its_order_and_the_worker_names_a_better_one() {
    let sql = format!(
        "create table outbox (id serial primary key, n int, payload text, created_at timestamptz, published_at timestamptz);
         {OUT_OF_ORDER}"
    );
    let scene = Scene::on(server(), &sql, &format!("hold = 'row-lock'\n{COLUMNS}")).await;
    scene.drain("true").ends_with(0, "add to the profile: order = \"id\"").await;
    assert_eq!(scene.ran(), [3, 1, 2]);
}

#[tokio::test]
async fn a_worker_that_deletes_names_the_foreign_key_that_cascades() {
    let sql = "create table outbox (id serial primary key);
               create table receipts (job int constraint of_job references outbox on delete cascade)";
    let profile = "table = 'outbox'\nevery_row_waits = true\nhold = 'row-lock'\nfinish = 'delete'";
    let scene = Scene::on(server(), sql, profile).await;
    scene.drain("true").ends_with(0, "its rows in public.receipts, by the foreign key of_job").await;
}
