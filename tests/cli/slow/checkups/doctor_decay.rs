//! `pgwake doctor` on slow decay: ids that run out, a sequence behind its table, rows in a default partition, and a table
//! of old finished jobs. Each test runs the suggested SQL.

use tokio_postgres::Client;

use crate::checkup::{Report, doctor, paste, plain_jobs};
use crate::support::library::database_of;
use crate::support::queue::{ask, migrated, number, run as sql};
use crate::support::{Db, database};

fn examine(db: &Db) -> Report {
    doctor(db.conninfo(), &[])
}

#[track_caller]
fn assert_passes(db: &Db, check: &str) {
    let report = examine(db);
    let has_run = report.findings().iter().any(|finding| finding["check"] == check);
    assert!(has_run && !report.has_trouble(check), "{:#}", report.json);
}

/// Runs the fix of the finding that mentions `part`, and asserts that the check then passes. Returns its standing.
async fn fix(db: &Db, client: &Client, check: &str, part: &str) -> String {
    let report = examine(db);
    let finding = report.trouble(check, part);
    paste(client, finding).await;
    assert_passes(db, check);
    finding["standing"].as_str().unwrap().to_owned()
}

/// The table of the profile `jobs-plain`, with a plain sequence and without a key.
fn serial_jobs() -> String {
    plain_jobs("timestamptz").replace("bigint primary key generated always as identity", "bigserial")
}

/// A database with one job in a table of the user's own.
async fn own_table() -> (Db, Client) {
    let db = database().await;
    let client = db.connect().await;
    sql(&client, &serial_jobs()).await;
    sql(&client, "alter table jobs add primary key (id); insert into jobs default values").await;
    (db, client)
}

#[tokio::test]
async fn ids_run_out_at_the_smallest_of_column_sequence_and_foreign_key() {
    let column = "alter table jobs alter id type integer";
    let sequence = "alter sequence jobs_id_seq as integer";
    let foreign_key = "create table notes (job_id integer references jobs)";
    let (db, client) = own_table().await;
    for (narrow, last, left, standing) in [
        (column, 2_147_483_600, "47 ids left, and public.jobs.id holds", "fail"),
        (sequence, 1_747_483_647, "400.0M ids left, and it ends at 2147483647", "warn"),
        (foreign_key, 2_147_483_647, "0 ids left, and public.notes.job_id holds", "fail"),
    ] {
        sql(&client, &format!("select setval('jobs_id_seq', 1000000000); {narrow}")).await;
        assert_passes(&db, "ids");
        sql(&client, &format!("select setval('jobs_id_seq', {last})")).await;
        assert_eq!(fix(&db, &client, "ids", left).await, standing);
    }
    sql(&client, "insert into jobs default values; insert into notes select max(id) from jobs").await;
}

#[tokio::test]
async fn ids_and_partitions_of_a_library_are_reported_without_a_statement() {
    let db = database().await;
    let tables = "create table q_orders (msg_id serial, read_ct int default 0, enqueued_at timestamptz default now(),
                                         vt timestamptz default now(), message jsonb) partition by range (msg_id);
                  create table first partition of q_orders for values from (1) to (51);
                  create table rest partition of q_orders default;
                  insert into q_orders (message) select '{}' from generate_series(1, 100);
                  select setval('q_orders_msg_id_seq', 2147483600)";
    sql(&db.connect().await, tables).await;
    let report = examine(&db);
    for finding in [report.trouble("ids", "47 ids left"), report.trouble("partitions", "50 rows")] {
        assert!(finding["advice"].to_string().contains("pgmq") && finding["sql"].is_null(), "{finding}");
    }
}

#[tokio::test]
async fn an_identity_column_and_a_side_table_run_out_too() {
    let db = database().await;
    let client = db.connect().await;
    sql(&client, &plain_jobs("timestamptz").replace("id bigint", "id smallint")).await;
    sql(&client, "alter table jobs alter id restart with 32760").await;
    fix(&db, &client, "ids", "8 ids left").await;
    sql(&client, "create table events (id serial primary key, job_id bigint references jobs)").await;
    sql(&client, "select setval('events_id_seq', 2147483000)").await;
    fix(&db, &client, "ids", "events_id_seq has 647 ids left").await;
}

#[tokio::test]
async fn a_sequence_that_went_on_below_zero_has_room_until_the_first_old_id() {
    let (db, client) = own_table().await;
    let restart = "alter table jobs alter id type integer;
                   alter sequence jobs_id_seq minvalue -2147483648 restart -2147483648";
    sql(&client, restart).await;
    assert_passes(&db, "ids");
    sql(&client, "select setval('jobs_id_seq', -10)").await;
    fix(&db, &client, "ids", "10 ids left, and it then reaches 1").await;
}

#[tokio::test]
async fn a_sequence_behind_its_table_is_moved_past_the_largest_id() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "insert into pgwake.jobs (job_type) select 't' from generate_series(1, 50)").await;
    assert_passes(&db, "ids");
    for back in ["select setval('pgwake.jobs_id_seq', 49)", "alter sequence pgwake.jobs_id_seq restart"] {
        sql(&client, back).await;
        assert_eq!(fix(&db, &client, "ids", "behind pgwake.jobs").await, "fail");
        sql(&client, "select pgwake.enqueue('t')").await;
    }
}

/// A table of the user's own that's partitioned by `key`, with one partition for `range`, a default partition, and no rows.
async fn partitioned(key: &str, range: &str) -> (Db, Client) {
    let db = database().await;
    let client = db.connect().await;
    let tables = format!(
        "{} partition by {key};
         create index on jobs (id);
         create table first partition of jobs for values {range};
         create table rest partition of jobs default",
        serial_jobs()
    );
    sql(&client, &tables).await;
    (db, client)
}

const ADD_100: &str = "insert into jobs (payload) select '{}' from generate_series(1, 100)";

#[tokio::test]
async fn rows_in_a_default_partition_are_moved_into_a_new_one() {
    for (key, range, part) in [
        ("range (id)", "from (1) to (51)", "50 rows in the default partition"),
        (
            "range (created_at)",
            "from ('2020-01-01') to ('2020-02-01')",
            "100 rows in the default partition",
        ),
    ] {
        let (db, client) = partitioned(key, range).await;
        assert_passes(&db, "partitions");
        sql(&client, ADD_100).await;
        assert_eq!(fix(&db, &client, "partitions", part).await, "warn");
        sql(&client, "insert into jobs (payload) values ('{}')").await;
        assert_eq!(number(&client, "select count(*) from jobs").await, 101);
        assert_eq!(number(&client, "select count(*) from rest").await, 0);
    }
}

#[tokio::test]
async fn rows_before_the_first_partition_get_advice_but_no_statement() {
    let (db, client) = partitioned("range (id)", "from (11) to (51)").await;
    sql(&client, ADD_100).await;
    assert!(examine(&db).trouble("partitions", "60 rows")["sql"].is_null());
}

#[tokio::test]
async fn the_default_partition_of_a_list_is_a_normal_place_for_jobs() {
    let (db, client) = partitioned("list (attempts)", "in (1)").await;
    sql(&client, ADD_100).await;
    assert!(!examine(&db).has_trouble("partitions"));
}

#[tokio::test]
async fn old_done_jobs_are_deleted_and_all_others_stay() {
    let db = database().await;
    let client = db.connect().await;
    sql(&client, &plain_jobs("timestamptz")).await;
    let add = "insert into jobs (status, run_at, finished_at)
               select 'done', now() - interval '1 year', now() - interval '1 day' from generate_series(1, 40000);
               insert into jobs (status, run_at, finished_at) values
                 ('ready', now() - interval '1 year', null), ('failed', now(), now() - interval '1 year')";
    sql(&client, add).await;
    assert_passes(&db, "retention");
    sql(&client, "update jobs set finished_at = run_at where status = 'done' and id > 1").await;
    fix(&db, &client, "retention", "finished over 7 days ago").await;
    let left = ask(&client, "select string_agg(status, ' ' order by id) from jobs").await;
    assert_eq!(left.as_deref(), Some("done ready failed"));
}

#[tokio::test]
async fn old_jobs_of_a_library_are_left_to_its_clean_up() {
    let db = database_of("oban").await;
    assert_passes(&db, "retention");
    let add = "insert into oban_jobs (worker, state, completed_at)
               select 'w', 'completed', now() - interval '90 days' from generate_series(1, 40000)";
    sql(&db.connect().await, add).await;
    let report = examine(&db);
    let finding = report.trouble("retention", "finished over 7 days ago");
    assert!(
        finding["advice"].to_string().contains("Oban's clean-up") && finding["sql"].is_null(),
        "{finding}"
    );
}
