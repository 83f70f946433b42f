//! On every profile that has an undo, a give-up and its undo leave waiting jobs as they were.

use std::collections::BTreeMap;

use pgwake::queue::profile::BUILTIN;

use crate::program::undo;
use crate::support::queue::ask;
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

/// These have no give-up, or one that can't be undone.
const WITHOUT_UNDO: &str = "absurd awa bullmq cap cap-received db-scheduler dbos-1 django-tasks good-job-3 hangfire jobrunr \
                            pgmq pgqueuer procrastinate procrastinate-2 procrastinate-3.0 quartz spring-modulith \
                            sqlxmq symfony-messenger";

/// An error that's longer than any note keeps, with what JSON and SQL would have to escape.
const ERROR: &str = r#"repeat(E'it''s "bad" \\ é\n', 400)"#;

/// Gives some of the waiting jobs the other waiting states of their library, attempts and errors.
fn variations(profile: &str) -> String {
    let sql = match profile {
        "jobs" => "update pgwake.jobs set attempts = 2, last_error = {error} where random() < 0.5",
        "outbox" => "update pgwake.outbox set last_error = {error} where random() < 0.5",
        "river" => {
            "update river_job set state = 'pending' where id % 5 = 0;
             update river_job set state = 'retryable', attempt = 2, metadata = '{\"a\": [1.10, null]}' where id % 5 = 1"
        }
        "oban" => {
            "update oban_jobs set state = 'suspended' where id % 5 = 0;
             update oban_jobs set state = 'retryable', attempt = 2 where id % 5 = 1"
        }
        "graphile-worker" => {
            "update graphile_worker._private_jobs set attempts = 1, last_error = {error}, key = 'key ' || id where random() < 0.5"
        }
        "pg-boss" => "update pgboss.job set state = 'retry', retry_count = 1 where random() < 0.5",
        "laravel" => "update jobs set attempts = 2 where random() < 0.5",
        "delayed-job" => "update delayed_jobs set attempts = 3, last_error = {error} where random() < 0.5",
        "que" => "update que_jobs set error_count = 3, last_error_message = left({error}, 500) where random() < 0.5",
        "solid-queue" => {
            "create table solid_queue_semaphores (id bigserial primary key, key varchar not null unique, value int not null,
               expires_at timestamp not null, created_at timestamp not null, updated_at timestamp not null);
             with first as (select job_id, row_number() over (order by job_id) as n from solid_queue_ready_executions limit 6)
             update solid_queue_jobs set concurrency_key = 'key ' || n % 2 from first where id = job_id;
             insert into solid_queue_semaphores (key, value, expires_at, created_at, updated_at)
             select 'key ' || n, 0, now() + '1 h', now() - interval '1 day', now() from generate_series(0, 1) n;
             with later as (
               delete from solid_queue_ready_executions e using solid_queue_jobs j
               where j.id = e.job_id and j.id > (select min(id) from solid_queue_jobs where concurrency_key = j.concurrency_key)
               returning e.*, j.concurrency_key)
             insert into solid_queue_blocked_executions (job_id, queue_name, concurrency_key, expires_at, created_at)
             select job_id, queue_name, concurrency_key, now() + '1 h', created_at from later"
        }
        _ => "",
    };
    format!("select setseed(0.71); {}", sql.replace("{error}", ERROR))
}

/// The rows of every table but the audit, without the ids of rows that move.
async fn all_rows(table: &Table, profile: &str) -> BTreeMap<String, Option<String>> {
    let names = "select oid::regclass::text from pg_class
                 where relkind = 'r' and oid >= 16384 and oid is distinct from to_regclass('pgwake.actions')";
    let mut all = BTreeMap::new();
    for row in table.client.query(names, &[]).await.unwrap() {
        let name: String = row.get(0);
        let moves = profile == "laravel" || name.ends_with("_executions");
        let row = if moves { "(to_jsonb(t) - 'id')::text" } else { "t::text" };
        let rows = format!("select string_agg({row}, E'\\n' order by {row}) from {name} t");
        all.insert(name, ask(&table.client, &rows).await);
    }
    all
}

async fn assert_round_trip(profile: &str) {
    let table = Table::of(profile).await;
    let mut chance = fastrand::Rng::with_seed(profile.bytes().map(u64::from).sum());
    for kind in ["mail", "report"] {
        table.add("ready", chance.u64(10..70), &format!("'{kind}', '{} s'", chance.u32(1..9_999))).await;
        if table.has("scheduled").await {
            table.add("scheduled", chance.u64(1..20), &format!("'{kind}'")).await;
        }
    }
    table.sql(&variations(profile)).await;
    let before = all_rows(&table, profile).await;

    let given_up = table.run(Whole, &["job", "give-up", "--all", "--yes"]);
    assert!(given_up.code == 0 && given_up.out.contains("jobs given up"), "{profile}: {given_up:?}");
    assert_ne!(all_rows(&table, profile).await, before, "{profile}");
    let undone = undo(&given_up.err);
    assert_eq!(undone.code, 0, "{profile}: {undone:?}");
    for (name, rows) in all_rows(&table, profile).await {
        assert_eq!(rows, before[&name], "{profile}: {name}");
    }
}

#[tokio::test]
async fn a_give_up_and_its_undo_leave_waiting_jobs_as_they_were() {
    let with_undo =
        BUILTIN.iter().filter(|(profile, _)| !WITHOUT_UNDO.split(' ').any(|name| name == *profile));
    // The first ones are pgwake's own tables, an application's, and a library's.
    for (profile, _) in with_undo {
        assert_round_trip(profile).await;
    }
}
