//! What the table remembers of each type.

use serde_json::Value;

use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::{Table, json};

fn record(table: &Table, kind: &str) -> Value {
    let all = json(&table.run(Whole, &["job", "--types", "--json"]));
    let mut types = all[0]["types"].as_array().unwrap().iter();
    types.find(|of| of["type"].as_str().unwrap().ends_with(kind)).unwrap_or_else(|| panic!("{all}")).clone()
}

/// Oban jobs that ran for a second, one for each number of minutes ago that the SQL selects.
async fn add_ended(table: &Table, kind: &str, phase: &str, minutes: &str) {
    let error = if phase == "discarded" { "'no certificate'" } else { "null" };
    let sql = format!(
        "select public.add_jobs(1, '{kind}', '{phase}', at, at, at + interval '1 s', {error})
         from (select now() - m * interval '1 min' - interval '2 s' from {minutes} m order by m desc) times(at)"
    );
    table.sql(&sql).await;
}

#[tokio::test]
async fn a_type_that_ran_once_is_found_behind_many_newer_jobs() {
    for name in ["oban", "pg-boss", "good-job", "solid-queue", "procrastinate", "river", "jobs"] {
        let table = Table::of(name).await;
        table.add("done", 1, "'report'").await;
        table.add("failed", 2, "'report', 'no'").await;
        table.add("done", if name == "oban" { 45_000 } else { 3_000 }, "'mail'").await;
        table.sql("analyze").await;
        let found = record(&table, "report");
        assert!(found["last_success"].is_string() && found["last_death"].is_string(), "{name}: {found}");
        assert_eq!(
            (&found["last_day"]["successes"], &found["last_day"]["deaths"]),
            (&1.into(), &2.into()),
            "{name}"
        );
    }
}

#[tokio::test]
async fn a_rare_type_that_keeps_dying_warns_unless_its_successes_may_be_pruned() {
    let table = Table::of("oban").await;
    add_ended(&table, "report", "completed", "generate_series(300, 600, 60)").await;
    add_ended(&table, "report", "discarded", "generate_series(60, 240, 60)").await;
    add_ended(&table, "mail", "completed", "generate_series(0, 30, 0.02)").await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.code == 1 && ran.out.contains("the last 4 default/report jobs failed for good"), "{ran:?}");
    table.sql("delete from oban_jobs where completed_at < now() - interval '40 min'").await;
    let ran = table.run(Whole, &["check"]);
    assert_eq!(ran.code, 0, "{ran:?}");
}

#[tokio::test]
async fn a_steady_loss_warns_and_a_healthy_line_names_a_few_deaths() {
    let table = Table::of("oban").await;
    add_ended(&table, "mail", "completed", "generate_series(0, 180, 0.5)").await;
    add_ended(&table, "mail", "discarded", "generate_series(20, 40, 10)").await;
    let ran = table.run(Whole, &["status"]);
    assert!(
        ran.out.contains("HEALTHY") && ran.out.contains("3 failed for good in the last hour"),
        "{ran:?}"
    );
    add_ended(&table, "mail", "discarded", "generate_series(0.25, 100, 1)").await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.code == 1 && ran.out.contains("jobs failed for good"), "{ran:?}");
}

#[tokio::test]
async fn a_loss_that_is_spread_over_many_types_warns() {
    let table = Table::of("oban").await;
    table
        .sql(
            "select public.add_jobs(1, 'type' || n % 20, case when n % 3 = 0 then 'discarded' else 'completed' end,
                                    at, at, at + interval '1 s', case when n % 3 = 0 then 'no certificate' end)
             from generate_series(720, 1, -1) n, lateral (select now() - n * interval '10 s') times(at)",
        )
        .await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.code == 1 && ran.out.contains("jobs failed for good"), "{ran:?}");
}

#[tokio::test]
async fn a_db_scheduler_task_warns_if_three_runs_have_failed_or_one_hangs() {
    let table = Table::of("db-scheduler").await;
    table
        .sql(
            "delete from scheduled_tasks;
             insert into scheduled_tasks (task_name, task_instance, execution_time, picked, version,
                                          last_success, last_failure, consecutive_failures)
             values ('night', 'recurring', now() + interval '6 h', false, 1, now() - interval '90 h', now() - interval '18 h', 3)",
        )
        .await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.code == 1 && ran.out.contains("night"), "{ran:?}");
    let all = json(&table.run(Whole, &["job", "--types", "--json"]));
    assert_eq!(all[0]["recurring"][0]["result"], "failed", "{all}");
    table
        .sql(
            "update scheduled_tasks set task_instance = 'shop-7', execution_time = now() - interval '5 h', picked = true,
                    picked_by = 'node', last_heartbeat = now(), last_failure = null, consecutive_failures = 0",
        )
        .await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.code == 1 && ran.out.contains("night/shop-7"), "{ran:?}");
}

#[tokio::test]
async fn the_list_of_types_has_every_type_and_sum() {
    let table = Table::of("oban").await;
    add_ended(&table, "old", "completed", "generate_series(3000, 3000)").await;
    let sql = "select public.add_jobs(1, 'type' || n, 'completed', at, at, at, null)
               from generate_series(60, 1, -1) m, generate_series(1, 210) n,
                    lateral (select now() - m * interval '1 min') times(at)";
    table.sql(sql).await;
    assert_eq!(record(&table, "type7")["last_day"]["successes"], 60);
    let all = json(&table.run(Whole, &["job", "--types", "--json"]));
    assert_eq!((&all[0]["has_read_all"], all[0]["types"].as_array().unwrap().len()), (&true.into(), 211));
}

#[tokio::test]
async fn the_first_expiry_is_that_of_all_leases_that_are_counted() {
    let table = Table::of("river").await;
    let sql = "insert into river_job (state, kind, args, max_attempts, attempt, attempted_at, attempted_by)
               select 'running', 'mail', '{}', 25, 1, now() - make_interval(days => n, hours => 5), array['web']
               from generate_series(1, 90) n";
    table.sql(sql).await;
    let ran = table.run(Whole, &["status"]);
    assert!(ran.out.contains("90 leases, the first expired 90d"), "{ran:?}");
}
