//! Every built-in profile and three hand-written tables, with only their own indexes, on both sides of each limit.

use pgwake::queue::profile::BUILTIN;
use serde_json::Value;

use crate::advice::statements;
use crate::effort::effort;
use crate::program::Ran;
use crate::support::library_scene::come_to_rest;
use crate::support::sized_table::Reach::{Part, Whole};
use crate::support::sized_table::{CAP, SMALL, Table, assert_keeps_promise, json};

const CHECK: &[&str] = &["check"];
const STATUS: &[&str] = &["status", "--json"];
const LATE_S: f64 = 2_400.0;

#[derive(Clone, Copy, Debug, Default)]
struct Jobs {
    ready: u64,
    scheduled: u64,
    failed: u64,
}

#[track_caller]
fn assert_level(ran: &Ran, allowed: &[i32], when: &str) {
    assert!(allowed.contains(&ran.code), "{when}: {}", ran.out.split('|').next().unwrap_or(&ran.err));
}

/// Asserts the promises of all figures, and returns the queue's JSON.
fn assert_figures(status: &Ran, jobs: Jobs) -> Value {
    let queue = json(status)["queues"][0].clone();
    for (state, truth) in
        [("ready", jobs.ready), ("scheduled", jobs.scheduled), ("failed", jobs.failed), ("running", 0)]
    {
        assert_keeps_promise(&queue[state]["value"], &queue[state]["quality"], truth, state);
    }
    let age = &queue["oldest_ready_job_age_seconds"];
    assert!(age["value"].as_f64().is_some_and(|age| (LATE_S - 2.0..LATE_S * 2.0).contains(&age)), "{age}");
    assert!(queue["ready"]["value"].as_u64().is_some_and(|ready| ready > 0), "{}", queue["ready"]);
    assert!(queue["done_per_second"]["value"].as_f64().is_none_or(|done| done == 0.0), "{queue}");
    queue
}

/// No worker, and ever more late jobs.
async fn a_backlog_is_critical_at_any_size(table: &Table) {
    let mut jobs = Jobs::default();
    for ready in [CAP / 2, CAP * 3, SMALL + 2_000] {
        table.add_late(ready - jobs.ready, if ready < SMALL { "report" } else { "mail" }).await;
        jobs.ready = ready;
        if ready == CAP * 3 && table.has("scheduled").await {
            jobs.scheduled = CAP * 2;
            table.add("scheduled", jobs.scheduled, "'mail'").await;
        }
        if ready == CAP * 3 && table.has("failed").await {
            jobs.failed = 1_200;
            table.add("failed", jobs.failed, "'mail', 'the server is busy'").await;
        }
        table.sql("analyze").await;
        come_to_rest(&table.client).await;
        let reaches = if ready < SMALL { &[Whole][..] } else { &[Whole, Part] };
        for reach in reaches {
            let ran = table.run_all(&[(*reach, CHECK), (*reach, STATUS)]);
            assert_level(&ran[0], &[2], &format!("{ready} late jobs, {reach:?}"));
            let queue = assert_figures(&ran[1], jobs);
            if *reach == Whole {
                assert_ne!(queue["ready"]["quality"], "at_least", "{ready} late jobs");
            }
        }
    }
    causes_have_their_size(table, jobs);
}

fn causes_have_their_size(table: &Table, jobs: Jobs) {
    if jobs.failed > 0 {
        let cause = &json(&table.run(Whole, &["job", "failures", "--json"]))[0]["causes"][0];
        assert_keeps_promise(&cause["jobs"], &cause["quality"], jobs.failed, "the cause");
        assert_ne!(cause["quality"], "at_least", "{cause}");
    }
}

async fn running_jobs_are_listed(table: &Table) {
    if table.has("running").await {
        table.add("running", 3, "'mail'").await;
        let leases = json(&table.run(Whole, &["job", "leases", "--json"]));
        assert_eq!(leases.as_array().map(Vec::len), Some(3), "{leases}");
    }
}

fn advised_indexes(table: &Table) -> Vec<String> {
    let mut indexes = statements(&json(&table.run(Whole, &["doctor", "--json"])));
    indexes.retain(|sql| sql.starts_with("create index"));
    indexes
}

/// With the indexes that `doctor` advises, it advises no more, and the age needs no pages.
async fn advised_indexes_help(table: &Table) {
    for index in advised_indexes(table) {
        table.sql(&index).await;
    }
    table.sql("analyze").await;
    assert_eq!(advised_indexes(table), [""; 0], "after the advice was followed");
    let queue = &json(&table.run(Part, STATUS))["queues"][0];
    assert_eq!(queue["oldest_ready_job_age_seconds"]["quality"], "exact", "{}", queue["diagnosis"]);
}

async fn a_large_history_neither_alarms_nor_hides_late_jobs(table: &Table) {
    table.add("done", SMALL + 2_000, "'mail'").await;
    table.sql("analyze").await;
    let ran = table.run_all(&[(Whole, CHECK), (Part, CHECK)]);
    assert_level(&ran[0], &[0], "only done jobs");
    assert_level(&ran[1], &[0, 3], "only done jobs, read in part");
    table.add_late(50, "report").await;
    table.add("done", SMALL / 4, "'mail'").await;
    table.sql("analyze").await;
    let ran = table.run_all(&[(Whole, CHECK), (Part, CHECK)]);
    assert_level(&ran[0], &[2], "50 late jobs among done ones");
    assert_level(&ran[1], &[2, 3], "50 late jobs among done ones, read in part");
}

async fn go_through_all_sizes(name: &str) {
    let table = Table::of(name).await;
    a_backlog_is_critical_at_any_size(&table).await;
    running_jobs_are_listed(&table).await;
    advised_indexes_help(&table).await;
    if table.has("done").await {
        a_large_history_neither_alarms_nor_hides_late_jobs(&Table::of(name).await).await;
    }
}

/// Takes the path for large tables with a few thousand rows.
async fn go_beyond_lowered_limits(name: &str) {
    let mut table = Table::of(name).await;
    // Absurd's failed jobs come from a join, so they can't be found by their pages.
    table.lower_limit(if name == "absurd" { SMALL } else { CAP });
    let mut jobs = Jobs { ready: CAP * 2, ..Jobs::default() };
    if table.has("done").await {
        table.add("done", CAP + 100, "'mail'").await;
    }
    table.add_late(jobs.ready, "report").await;
    if table.has("scheduled").await {
        jobs.scheduled = CAP + 100;
        table.add("scheduled", jobs.scheduled, "'mail'").await;
    }
    if table.has("failed").await {
        jobs.failed = CAP + 100;
        table.add("failed", jobs.failed, "'mail', 'the server is busy'").await;
    }
    table.sql("analyze").await;
    come_to_rest(&table.client).await;
    let queue = assert_figures(&table.run(Whole, STATUS), jobs);
    assert!(
        matches!(queue["diagnosis"]["level"].as_str(), Some("warning" | "critical")),
        "{}",
        queue["diagnosis"]
    );
    // Counting stops at the cap, so only the table's pages can give a larger number.
    assert!(queue["ready"]["value"].as_u64() > Some(CAP + 1), "{}", queue["ready"]);
    assert_ne!(queue["ready"]["quality"], "at_least");
    causes_have_their_size(&table, jobs);
    running_jobs_are_listed(&table).await;
}

/// These always have their full size: pgwake's own table, which keeps done jobs, and that of a library which deletes them.
const AT_FULL_SIZE: [&str; 2] = ["jobs", "graphile-worker"];

async fn try_sizes(name: &str) {
    if effort(AT_FULL_SIZE.contains(&name), true) {
        go_through_all_sizes(name).await;
    } else {
        go_beyond_lowered_limits(name).await;
    }
}

macro_rules! tables {
    ($($test:ident)*) => {
        $(#[tokio::test]
        async fn $test() {
            try_sizes(&file_of(stringify!($test))).await;
        })*

        const TESTS: &[&str] = &[$(stringify!($test)),*];
    };
}

/// `pg_boss_12_dot_12` has the file `pg-boss-12.12`.
fn file_of(test: &str) -> String {
    test.replace("_dot_", ".").replace('_', "-")
}

tables! {
    absurd apalis awa bullmq cap cap_received chancy db_scheduler dbos dbos_1 delayed_job django_tasks
    good_job good_job_3 graphile_worker graphile_worker_0_dot_15 hangfire jobrunr jobs jobs_plain laravel
    oban outbox own_processed_at own_status own_uuid pg_boss pg_boss_10 pg_boss_11 pg_boss_12_dot_12
    pg_boss_9 pgmq pgqueuer procrastinate procrastinate_2 procrastinate_3_dot_0 quartz que river
    solid_queue spring_modulith sqlxmq symfony_messenger underway
}

#[test]
fn no_built_in_profile_is_left_out() {
    for (name, _) in BUILTIN {
        assert!(TESTS.iter().any(|test| file_of(test) == *name), "{name} has no test of its sizes");
    }
}
