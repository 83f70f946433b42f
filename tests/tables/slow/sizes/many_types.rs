//! Tables with more types, retries or failures than a list has room for.

use crate::exporter::{Exporter, value};
use crate::program::Ran;
use crate::support::sized_table::Table;

/// Adds one job for each of so many types.
async fn add_types(table: &Table, types: u32, state: &str, ago: &str) {
    table
        .sql(&format!(
            "insert into oban_jobs (state, queue, worker, args, attempt, max_attempts, inserted_at, scheduled_at, attempted_at,
                                    completed_at, discarded_at)
             select '{state}', 'default', '{state}' || n, '{{}}', ('{state}' <> 'available')::int, 1, t, t,
                    case when '{state}' <> 'available' then t end, case when '{state}' = 'completed' then t end,
                    case when '{state}' = 'discarded' then t end
             from generate_series(1, {types}) n, lateral (select now() - interval '{ago}' * n / {types}) s(t)"
        ))
        .await;
}

fn check(table: &Table, limits: &str) -> Ran {
    table.run_with(&format!("probe_timeout = '8s'\n{limits}"), &["check"])
}

#[tokio::test]
async fn a_type_with_a_limit_of_its_own_is_read_among_5000_types() {
    let table = Table::of("oban").await;
    table.sql("truncate oban_jobs").await;
    add_types(&table, 5_000, "available", "50 min").await;
    table.add("ready", 1, "'zz_urgent', '5 min'").await;
    let ran =
        check(&table, "[limits.oban]\noldest_ready = '6h'\n[limits.oban.zz_urgent]\noldest_ready = '1m'");
    assert!(matches!(ran.code, 1 | 2) && ran.out.contains("zz_urgent"), "{ran:?}");
}

#[tokio::test]
async fn the_successes_of_types_that_are_too_many_to_list_still_count_for_the_queue() {
    let table = Table::of("oban").await;
    table.sql("truncate oban_jobs").await;
    add_types(&table, 250, "discarded", "10 min").await;
    add_types(&table, 740, "completed", "10 min").await;
    table.sql("create index on oban_jobs (coalesce(completed_at, discarded_at))").await;
    let ran = check(&table, "[limits.oban.completed700]\nexpect_every = '1h'");
    assert_eq!(ran.code, 0, "{ran:?}");
}

#[tokio::test]
async fn failures_that_go_back_further_than_was_read_are_a_lower_bound() {
    let table = Table::of("laravel").await;
    table.add("failed", 1_500, "'mail', 'the disk is full'").await;
    table.sql("update failed_jobs set failed_at = now() - interval '20 ms' * (1500 - id)").await;
    let ran = check(&table, "");
    assert!(ran.code == 1 && ran.out.contains("jobs fail, ≥"), "{ran:?}");
}

#[tokio::test]
async fn jobs_that_back_off_are_found_behind_many_scheduled_ones() {
    let table = Table::of("graphile-worker").await;
    table.add("scheduled", 1_560, "'mail'").await;
    table
        .sql(
            "update graphile_worker._private_jobs
             set attempts = 6, last_error = 'bad gateway', run_at = run_at + interval '9 days',
                 created_at = now() - interval '10 s' * (id - 1500), updated_at = now() - interval '5 s'
             where id > 1500",
        )
        .await;
    let ran = check(&table, "");
    assert!(ran.code > 0 && ran.out.contains("bad gateway"), "{ran:?}");
}

#[tokio::test]
async fn each_stopped_named_queue_pages_with_all_its_jobs_among_2000_types() {
    let table = Table::of("oban").await;
    table.add("done", 1, "'mail'").await;
    add_types(&table, 2_000, "available", "1 min").await;
    table
        .sql(
            "update oban_jobs set queue = 'q' || substr(worker, 10)::int % 3, scheduled_at = scheduled_at - interval '50 min'
             where state = 'available';
             insert into oban_jobs (queue, worker, scheduled_at) values ('well', 'zz', now())",
        )
        .await;
    let of = |name: &str| format!(r#"queue="oban",named_queue="{name}""#);
    let very_late = |page: &str, name: &str| {
        value(
            page,
            &format!(
                r#"pgwake_named_queue_alert_firing{{{},alert="very-late",level="critical"}}"#,
                of(name)
            ),
        )
    };
    let exporter = Exporter::start(table.db.conninfo(), &[]);
    let all_fire = |page: &str| ["q0", "q1", "q2"].iter().all(|name| very_late(page, name) == Some(1.0));
    let page = exporter.until("three pages", all_fire).await;
    for (name, jobs) in [("q0", 666.0), ("q1", 667.0), ("q2", 667.0), ("well", 1.0)] {
        assert_eq!(
            value(&page, &format!("pgwake_named_queue_ready_jobs{{{}}}", of(name))),
            Some(jobs),
            "{page}"
        );
    }
    assert_ne!(very_late(&page, "well"), Some(1.0));
}
