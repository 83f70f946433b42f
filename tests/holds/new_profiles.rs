//! What a suggested profile makes a worker write, and what the worker says about a saved one.

use super::scene::Scene;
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
    scene.drain("false").ends_with(1, "warning: A success leaves printed_at empty").await;
    scene.set_profile(&suggested);
    scene.drain("true").ends_with(0, "").await;
    assert_eq!(scene.text("select count(printed_at) from outbox").await, "7");
}
