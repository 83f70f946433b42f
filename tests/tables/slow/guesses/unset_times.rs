//! Times that say nothing: a zero time, and one that no row has.

use crate::program;
use crate::support::database;
use crate::support::queue::run;

async fn assert_has_waited_three_hours(columns: &str) {
    let db = database().await;
    let table = format!(
        "create table outbox (id serial primary key, created_at timestamptz not null, body text, {columns});
         insert into outbox (created_at) select now() - n * interval '1 min' from generate_series(1, 180) n"
    );
    run(&db.connect().await, &table).await;
    let ran = program::run(&["check", db.conninfo(), "--table", "outbox"], &[], "");
    assert!(ran.code == 2 && ran.out.contains("180 ready, the oldest for 3h"), "{columns}: {ran:?}");
}

#[tokio::test]
async fn a_zero_due_time_gives_way_to_the_creation() {
    for due in ["timestamptz default '0001-01-01'", "bigint default -62135596800"] {
        assert_has_waited_three_hours(&format!("status text default 'pending', run_at {due} not null"))
            .await;
    }
}

#[tokio::test]
async fn a_time_that_no_row_has_hides_no_job() {
    assert_has_waited_three_hours("handover_time timestamptz").await;
}
