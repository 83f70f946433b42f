//! `pgwake job --list` finds what plain SQL does, anywhere in the table.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::support::queue::{ask, run};
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

struct Kind {
    name: &'static str,
    table: &'static str,
    payload: &'static str,
    /// Makes a waiting job a done one.
    finish: &'static str,
    waits: &'static str,
}

const KINDS: [Kind; 3] = [
    Kind {
        name: "oban",
        table: "oban_jobs",
        payload: "args",
        finish: "state = 'completed', attempt = 1, completed_at = now()",
        waits: "state = 'available'",
    },
    Kind {
        name: "pg-boss",
        table: "pgboss.job",
        payload: "data",
        finish: "state = 'completed', completed_on = now()",
        waits: "state = 'created'",
    },
    Kind {
        name: "own-status",
        table: "email_queue",
        payload: "payload",
        finish: "status = 'done'",
        waits: "status = 'pending'",
    },
];

fn ids(table: &Table, options: &[&str]) -> BTreeSet<String> {
    let ran = table.run(Whole, &[&["job", "--list", "--ids"], options].concat());
    assert!(ran.code == 0 && !ran.err.contains("cut"), "{ran:?}");
    let ids: BTreeSet<String> = ran.out.lines().map(str::to_owned).collect();
    assert_eq!(ids.len(), ran.out.lines().count(), "an id is listed twice");
    ids
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_what_sql_does_while_jobs_get_done() {
    let mut random = fastrand::Rng::with_seed(88);
    for Kind { name, table: relation, payload, finish, waits } in KINDS {
        let table = Table::of(name).await;
        table.add("done", 44_000, "'mail'").await;
        table.add("failed", 500, "'report', 'no'").await;
        table.add_late(3_000, "mail").await;
        let mark = format!(
            "select setseed(0.88); alter table {relation} add \"Shop's id\" int default floor(random() * 60);
             update {relation} set {payload} = jsonb_build_object('order', floor(random() * 900)); analyze"
        );
        table.sql(&mark).await;
        let (worker, stops) = (table.db.connect().await, Arc::new(AtomicBool::new(false)));
        let work = format!(
            "update {relation} set {finish} where id in (select id from {relation} where {waits} limit 20)"
        );
        let has_stopped = stops.clone();
        let working = tokio::spawn(async move {
            while !has_stopped.load(Ordering::Relaxed) {
                run(&worker, &work).await;
                tokio::time::sleep(std::time::Duration::from_millis(30)).await;
            }
        });
        for _ in 0..3 {
            let (shop, order) = (random.u32(..60), random.u32(..900));
            for (option, value, condition) in [
                ("--column", format!("Shop's id={shop}"), format!("\"Shop's id\" = {shop}")),
                ("--search", format!("order={order}"), format!("{payload} ->> 'order' = '{order}'")),
            ] {
                let by_sql = format!("select string_agg(id::text, ' ') from {relation} where {condition}");
                let expected =
                    ask(&table.client, &by_sql).await.unwrap().split(' ').map(str::to_owned).collect();
                // pg-boss's key has the queue before the id.
                let found: BTreeSet<String> = ids(&table, &[option, &value])
                    .iter()
                    .map(|id| id.rsplit('/').next().unwrap().to_owned())
                    .collect();
                assert_eq!(found, expected, "{name}: {value}");
            }
        }
        stops.store(true, Ordering::Relaxed);
        working.await.unwrap();
    }
}

#[tokio::test]
async fn a_list_has_what_an_action_takes_and_says_when_it_is_cut() {
    let table = Table::of("oban").await;
    table.add("failed", 5, "'mail', 'no'").await;
    table.add("done", 3, "'report'").await;
    table
        .sql("update oban_jobs set priority = 2 where id in (select id from oban_jobs order by id limit 2)")
        .await;
    let listed = ids(&table, &["--column", "priority=2"]);
    assert!(ids(&table, &["--search", "priority=2"]).is_empty(), "--search looks only in the payload");
    let ran =
        table.run(Whole, &["job", "--list", "--limit", "2", "--ended-since", "3h", "--ended-before", "1h"]);
    assert!(ran.out.contains("8 jobs: 5 failed, 3 done") && ran.out.contains("causes: 5 no"), "{ran:?}");
    assert!(ran.code == 0 && ran.err.contains("cut at 2 jobs"), "{ran:?}");
    let ran = table.run(Whole, &["job", "--list", "--column", "priorty=2"]);
    assert!(ran.code == 1 && ran.err.contains("no column priorty"), "{ran:?}");
    assert_eq!(table.run(Whole, &["job", "retry", "--column", "priority=2", "--yes"]).code, 0);
    assert_eq!((listed.len(), ids(&table, &["--state", "ready"])), (2, listed));
}

#[tokio::test]
async fn a_procrastinate_job_names_the_earlier_job_that_waits_for_its_lock() {
    let table = Table::of("procrastinate").await;
    table.add("scheduled", 1, "'mail'").await;
    table.add_late(1, "mail").await;
    table.sql("update procrastinate_jobs set lock = 'crm'").await;
    let ran = table.run(Whole, &["job", "2"]);
    assert!(ran.out.contains("the lock crm, which job 1 gets first"), "{ran:?}");

    // Since 3.12, a mutex is held only by a job that's due.
    table.sql("alter table procrastinate_jobs add lock_mode text not null default 'ordered'").await;
    for (change, is_first) in
        [("'ordered'", true), ("'mutex'", false), ("'mutex', scheduled_at = now()", true)]
    {
        table.sql(&format!("update procrastinate_jobs set lock_mode = {change} where id = 1")).await;
        let ran = table.run(Whole, &["job", "2"]);
        assert_eq!(ran.out.contains("job 1 gets first"), is_first, "{change}: {ran:?}");
    }
}

#[tokio::test]
async fn a_list_takes_a_column_of_another_table_and_says_that_done_jobs_are_gone() {
    let table = Table::of("laravel").await;
    table.add("failed", 2, "'mail', 'no'").await;
    table
        .sql("update failed_jobs set connection = 'redis' where id = (select max(id) from failed_jobs)")
        .await;
    let found = table.run(Whole, &["job", "--list", "--ids", "--column", "connection=redis"]);
    assert_eq!((found.code, found.out.lines().count(), found.err.as_str()), (0, 1, ""), "{found:?}");
    let none = table.run(Whole, &["job", "--list", "--search", "order=4711"]);
    assert!(none.code == 0 && none.err.contains("done jobs are deleted or archived"), "{none:?}");
}

#[tokio::test]
async fn deleted_failures_and_unread_schedules_are_not_denied() {
    for name in ["delayed-job", "pgqueuer", "symfony-messenger", "quartz", "db-scheduler"] {
        let table = Table::of(name).await;
        table.add_late(1, "mail").await;
        let failures = table.run(Whole, &["job", "failures"]);
        assert!(failures.code == 0 && failures.out.contains(": can't "), "{name}: {failures:?}");
        let list = table.run(Whole, &["job", "--list", "--state", "failed"]);
        assert!(list.code == 0 && list.err.contains("doesn't record"), "{name}: {list:?}");
        let types = table.run(Whole, &["job", "--types"]);
        assert!(types.out.contains("doesn't record every failed job"), "{name}: {types:?}");
        if !["pgqueuer", "db-scheduler"].contains(&name) {
            let lack = if name == "quartz" { "stores schedules, but" } else { "doesn't record schedules" };
            assert!(types.out.contains(lack), "{name}: {types:?}");
            assert!(!types.out.contains(" 0 "), "no count of deaths: {name}: {types:?}");
        }
    }
}

#[tokio::test]
async fn a_filter_names_the_failed_jobs_of_laravel_that_have_no_time_of_adding() {
    let table = Table::of("laravel").await;
    table.add("failed", 2, "'mail', 'no'").await;
    for command in [&["job", "--list"][..], &["job", "retry", "--dry-run"]] {
        let ran = table.run(Whole, &[command, &["--added-since", "9h"]].concat());
        let said = format!("{}{}", ran.out, ran.err);
        assert!(said.contains("doesn't record the creation time of 2 failed jobs"), "{ran:?}");
    }
}
