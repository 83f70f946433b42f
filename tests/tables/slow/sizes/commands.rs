//! What the commands say about a table that is too large to count.

use pgwake::model::{ByType, JobState};
use pgwake::sampler::{Sampler, Setup};
use serde_json::json as to_json;

use crate::program::Ran;
use crate::support::queue::{ask, conninfo};
use crate::support::sized_table::Reach::{Part, Whole};
use crate::support::sized_table::{CAP, SMALL, Table, assert_keeps_promise, json};

#[track_caller]
fn says(ran: &Ran, code: i32, part: &str) {
    assert!(ran.code == code && ran.out.contains(part), "{code} and {part:?} in {ran:?}");
}

async fn backlog(name: &str, jobs: u64) -> Table {
    let table = Table::of(name).await;
    table.add_late(jobs, "mail").await;
    table.sql("analyze").await;
    table
}

/// A long history, and no index that could show that nothing waits.
async fn history() -> Table {
    let table = Table::of("own-status").await;
    table.add("done", SMALL * 3, "'mail'").await;
    table.add("ready", 1, "'mail', '-1 day'").await;
    table.sql("analyze").await;
    table
}

#[tokio::test]
async fn what_could_not_be_read_is_unknown_and_names_the_index() {
    let table = history().await;
    says(&table.run(Whole, &["check"]), 0, "0 ready");
    says(&table.run(Part, &["check"]), 3, "add: create index concurrently on");
    says(&table.run(Part, &["metrics", "--once"]), 0, "pgwake_waiting_unknown{queue=\"email_queue\"} 1");
    says(&table.run(Whole, &["metrics", "--once"]), 0, "pgwake_waiting_unknown{queue=\"email_queue\"} 0");
    assert_eq!(json(&table.run(Part, &["status", "--json"]))["queues"][0]["diagnosis"]["name"], "unknown");
}

#[tokio::test]
async fn a_fleet_and_a_new_exporter_see_a_backlog() {
    let table = backlog("oban", SMALL * 3).await;
    let pattern = format!("--fleet={}", table.db.name);
    says(&table.run(Part, &["check", "--each-database", &pattern]), 2, "probably no worker");
    let page = table.run(Part, &["metrics", "--once"]);
    says(&page, 0, "pgwake_jobs_capped{queue=\"oban\",state=\"ready\"} 1");
    says(&page, 0, "pgwake_jobs_capped{queue=\"oban\",state=\"running\"} 0");
    says(&page, 0, "pgwake_oldest_ready_job_age_capped{queue=\"oban\"} 1");
    let name = "pgwake_oldest_ready_job_age_seconds{queue=\"oban\"} ";
    let age: f64 = page.out.lines().find_map(|line| line.strip_prefix(name)).unwrap().parse().unwrap();
    assert!((2_400.0..3_600.0).contains(&age), "{age}");
}

#[tokio::test]
async fn a_range_of_the_users_own_is_decided_by_a_count_or_is_unknown() {
    let table = Table::of("delayed-job").await;
    table.add("failed", SMALL * 3, "'mail', 'no'").await;
    // The gaps are jobs that may have succeeded.
    table.sql("update delayed_jobs set id = id * 2 + 1000000").await;
    table.sql("vacuum full analyze delayed_jobs").await;
    says(&table.run(Whole, &["check", "-W", "failed=59999"]), 1, "failed 60000 (59999)");
    says(&table.run(Whole, &["check", "-W", "failed=60000"]), 0, "0 ready");
    for range in ["failed=30000", "failed=90000", "failed=30000:"] {
        says(&table.run(Part, &["check", "-W", range]), 3, "counting stopped before the limit");
    }
}

async fn ready_by_type(table: &Table, pages: i64) -> ByType {
    let mut setup = Setup::new(conninfo(table.db.conninfo()));
    setup.sampling.probe_timeout = std::time::Duration::from_secs(8);
    setup.sampling.pages = pages;
    setup.sampling.cap = CAP.cast_signed();
    let samples = Sampler::connect(setup).await.unwrap().sample().await.unwrap();
    samples[0].groups.jobs_in(JobState::Ready).current().unwrap().clone()
}

#[tokio::test]
async fn types_have_their_sizes_and_a_rare_one_is_counted_or_a_lower_bound() {
    let table = Table::of("oban").await;
    let sizes = [("mail", 45_000), ("rare", 70), ("report", 25_000)];
    for (kind, jobs) in sizes {
        table.add_late(jobs, kind).await;
    }
    table.sql("analyze").await;
    for pages in [300, 1] {
        let found = ready_by_type(&table, pages).await;
        for of in &found.types {
            let truth = sizes.iter().find(|(kind, _)| of.job_type.ends_with(kind)).unwrap().1;
            let quality = match (of.is_estimate, found.more) {
                (true, _) => "estimate",
                (false, true) => "at_least",
                (false, false) => "exact",
            };
            assert_keeps_promise(&to_json!(of.jobs), &to_json!(quality), truth, &of.job_type);
            assert!(truth < 100 || pages == 1 || quality != "at_least", "{of:?}");
        }
        assert!(
            table.types.iter().all(|name| found.types.iter().any(|of| of.job_type == *name)),
            "{found:?}"
        );
    }
}

#[tokio::test]
async fn causes_have_their_sizes() {
    let table = Table::of("oban").await;
    let sizes = [("the disk is full", 30_000), ("no such user", 15_000), ("out of memory", 40)];
    for (error, jobs) in sizes {
        table.add("failed", jobs, &format!("'mail', '{error}'")).await;
    }
    // With an id in each error, there are too many to read them all.
    table.sql("update oban_jobs set errors = array[jsonb_build_object('error', (errors[1] ->> 'error') || ' ' || id + 9999)]").await;
    table.sql("analyze").await;
    let found = json(&table.run(Whole, &["job", "failures", "--json"]));
    assert_eq!(found[0]["failed"], 45_040, "{found}");
    for (error, truth) in &sizes[..2] {
        let cause = found[0]["causes"]
            .as_array()
            .unwrap()
            .iter()
            .find(|cause| cause["cause"] == format!("{error} *"))
            .unwrap();
        assert_eq!(cause["quality"], "estimate");
        assert_keeps_promise(&cause["jobs"], &cause["quality"], *truth, error);
    }
    for cause in found[0]["causes"].as_array().unwrap() {
        let truth = sizes.iter().find(|(error, _)| cause["cause"] == format!("{error} *")).unwrap().1;
        assert_keeps_promise(&cause["jobs"], &cause["quality"], truth, "a cause");
    }
}

#[tokio::test]
async fn a_flood_that_was_given_up_does_not_crowd_out_the_failed_jobs() {
    let table = Table::of("graphile-worker").await;
    table.add("failed", 40, "'mail', 'no currency'").await;
    table.add("failed", 30_000, "'mail', 'given up by ann: a mistake'").await;
    table.sql("analyze").await;
    let run = |command: &[&str]| table.run_with("probe_timeout = '8s'\nbudget = 1.0", command);
    let queue = &json(&run(&["status", "--json"]))["queues"][0];
    assert_eq!([&queue["failed"]["value"], &queue["given_up"]["value"]], [30_040, 30_000]);
    assert_eq!(queue["given_up"]["quality"], "exact");
    let failures = run(&["job", "failures"]).out;
    assert!(failures.lines().nth(1).unwrap().starts_with("  no currency: 40 jobs"), "{failures}");
    let page = run(&["metrics", "--once"]);
    says(&page, 0, "pgwake_jobs{queue=\"graphile-worker\",state=\"failed\"} 30040");
    says(&page, 0, "pgwake_given_up_jobs{queue=\"graphile-worker\"} 30000");
}

#[tokio::test]
async fn totals_are_counted_although_the_types_cannot_be_read() {
    let mut table = backlog("oban", 70).await;
    std::mem::forget(table.errors.take());
    table.change_profile(|text| {
        text.replace("\nkind = \"t.worker\"", "\nkind = \"(1 / (t.id % 7))::text\"")
    });
    says(&table.run(Whole, &["check"]), 2, "70 ready");
}

#[tokio::test]
async fn a_dead_worker_leads_if_it_holds_all_that_runs_of_the_late_type_while_others_succeed() {
    let table = Table::of("pgqueuer").await;
    let jobs = "truncate pgqueuer, pgqueuer_log;
        select public.add_jobs(2, 'export', 'picked', now() - interval '25 min', now() - interval '25 min');
        select public.add_ready(150, 'export', '24 min');
        insert into pgqueuer_log (created, job_id, status, entrypoint)
        select now() - n * interval '1 s', 1000 + n, 'successful', 'mail' from generate_series(-60, 300) n; analyze";
    table.sql(jobs).await;
    let status = json(&table.run(Whole, &["status", "--json"]));
    assert_eq!(
        status["queues"][0]["problems"][0]["name"], "worker-gone",
        "{}",
        status["queues"][0]["problems"]
    );
}

#[tokio::test]
async fn a_key_that_is_held_is_the_cause_of_a_large_backlog_too() {
    let table = Table::of("procrastinate").await;
    table.add_late(SMALL + 2_000, "mail").await;
    table.add("running", 1, "'mail'").await;
    table
        .sql(
            "update procrastinate_jobs set lock = 'crm';
             update procrastinate_events set at = now() - interval '3 h';
             update procrastinate_workers set last_heartbeat = now() - interval '2 h'; analyze",
        )
        .await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.out.contains("jobs wait for the lock crm"), "{ran:?}");
}

#[tokio::test]
async fn paused_jobs_are_not_late_and_do_not_hide_others() {
    let table = backlog("river", SMALL + 2_000).await;
    table
        .sql(
            "delete from river_queue;
             insert into river_queue (name, paused_at, updated_at) values ('default', now(), now())",
        )
        .await;
    says(&table.run(Whole, &["check"]), 0, "0 ready");
    table.add_late(5, "report").await;
    table.sql("update river_job set queue = 'other' where kind = 'report'").await;
    let ran = table.run(Whole, &["check"]);
    let has_age = (40..60).any(|minutes| ran.out.contains(&format!("5 ready, the oldest for {minutes}m")));
    assert!(ran.code == 2 && has_age, "{ran:?}");
}

#[tokio::test]
async fn a_job_is_found_by_its_id_and_one_that_is_gone_is_called_gone() {
    let table = backlog("laravel", SMALL * 3).await;
    let id = ask(&table.client, "select max(id) from jobs").await.unwrap();
    says(&table.run(Part, &["job", &id]), 0, "ready");
    table.sql(&format!("delete from jobs where id = {id}")).await;
    let ran = table.run(Part, &["job", &id]);
    assert!(ran.code == 1 && ran.err.contains(&format!("no job has the id or the type {id}")), "{ran:?}");
}

#[tokio::test]
async fn the_past_of_a_backlog_that_was_read_in_part_is_not_drawn() {
    let table = backlog("oban", 40_000).await;
    let report = table.run(Whole, &["status", "--markdown"]);
    assert!(report.out.contains("40,000 ready") && !report.out.contains("30,000"), "{report:?}");
}
