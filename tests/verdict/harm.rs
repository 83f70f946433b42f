//! Harm sets the level, and `status`, `check` and the alerts agree on it.

use crate::exporter::Exporter;
use crate::program::patient_config;
use crate::support::levels::{TABLE, add, check, done, expect, running, table, waiting};
use crate::support::library::database_of;
use crate::support::own_table::Own;
use crate::support::queue::migrated;

#[tokio::test]
async fn a_stopped_queue_is_critical_unless_the_users_range_allows_the_wait() {
    let own = table(&[done("7 min", "1 s"), waiting(3, "mail", "6 min")]).await;
    let queue = expect(&own, "nothing-starts", &["stopped"]);
    assert_eq!(queue["problems"].as_array().unwrap().len(), 1);
    assert_eq!(check(&own, &["--critical", "oldest_ready_job_age=7200"]), 1);
}

#[tokio::test]
async fn jobs_behind_a_run_of_the_usual_length_only_warn() {
    let own = table(&[done("20 min", "30 min"), running("20 min"), waiting(3, "mail", "15 min")]).await;
    expect(&own, "oldest-ready", &[]);
}

#[tokio::test]
async fn ten_overtaken_jobs_are_leftovers_and_eleven_are_very_late() {
    let own = table(&[waiting(10, "export", "2 days"), done("70 s", "1 s")]).await;
    expect(&own, "leftovers", &[]);
    add(&own, &waiting(1, "export", "2 days")).await;
    expect(&own, "type-waits", &["very-late"]);
}

#[tokio::test]
async fn overtaken_jobs_only_warn_in_a_small_table_without_an_index() {
    let filler = "drop index jobs_status_run_at_idx, jobs_finished_at_idx;
                  insert into jobs (status, attempts, run_at, finished_at)
                  select 'done', 1, t, t from generate_series(now() - interval '25000 s', now() - interval '30 s', '1 s') t;";
    let own = table(&[
        waiting(5, "export", "2 days"),
        filler.to_owned(),
        done("1 s", "1 s"),
        "analyze".to_owned(),
    ])
    .await;
    expect(&own, "leftovers", &[]);
}

/// Workers take the jobs of a batch in any order, and newer jobs first.
#[tokio::test]
async fn a_batch_with_one_due_time_is_very_late_only_if_none_of_it_gets_done() {
    let own = table(&[waiting(900, "letter", "12 min"), done("1 s", "1 s")]).await;
    assert_eq!(check(&own, &[]), 2);
    add(
        &own,
        "update jobs set status = case when id = 601 then 'running' else 'done' end, attempts = 1, locked_by = 'w1', locked_at = now(),
                         finished_at = case when id > 601 then now() end
         where kind = 'letter' and id > 600",
    )
    .await;
    assert_eq!(check(&own, &[]), 1);
}

#[tokio::test]
async fn any_number_of_very_old_jobs_and_leases_hides_no_outage() {
    let own = table(&[waiting(40, "export", "90 days"), running("80 days"), done("7 min", "1 s")]).await;
    let queue = expect(&own, "leftovers", &[]);
    assert!(queue["oldest_ready_job_age_seconds"]["value"].as_f64().unwrap() > 89.0 * 86_400.0);
    add(&own, &waiting(1, "mail", "6 min")).await;
    let queue = expect(&own, "nothing-starts", &["stopped"]);
    assert_eq!(queue["problems"][1]["name"], "leftovers");
}

#[tokio::test]
async fn a_gap_between_workers_is_pending_until_it_has_lasted_for_broken_for() {
    let own = Own { db: migrated().await };
    own.execute("select pgwake.enqueue('mail', '{}')").await;
    assert_eq!(own.drain("jobs", "true").0.code, 0);
    // A job that has waited for seconds would look like the work of a worker that polls.
    own.execute("update pgwake.jobs set created_at = started_at, run_at = started_at").await;
    own.execute("select pgwake.enqueue('mail', '{}')").await;
    let config = own.profile(&patient_config("[thresholds]\noldest_ready = '1h'"));
    let options = ["--queue", "jobs", "--config", &config];
    let queue = own.queue(&options);
    assert_eq!(queue["diagnosis"]["level"], "ok");
    assert_eq!(queue["pending"][0]["name"], "no-worker");
    assert_eq!(queue["problems"], serde_json::json!([]));
    let check = [&["check", "--timeout", "60s"], &options[..]].concat();
    assert!(own.ok(&check).starts_with("PGWAKE OK - jobs: no worker alive"));
    own.profile(&patient_config("[thresholds]\noldest_ready = '1h'\n[alerts]\nbroken_for = '30m'"));
    assert_eq!(own.run(&check).code, 0);
    own.execute("update pgwake.jobs set run_at = run_at - interval '10 s' where status = 'ready'").await;
    own.profile(&patient_config("[thresholds]\noldest_ready = '1h'\n[alerts]\nbroken_for = '5s'"));
    assert_eq!(own.run(&check).code, 2);
}

/// Jobs that were started `apart`, the last one just now, and all still run.
fn lost(jobs: u32, apart: &str) -> String {
    format!(
        "insert into jobs (status, attempts, run_at, locked_at, locked_by)
         select 'running', 1, t, t, 'w' || n
         from generate_series({jobs} - 1, 0, -1) n, lateral (select now() - n * interval '{apart}') e(t);"
    )
}

#[tokio::test]
async fn starts_are_no_work_if_nothing_ends() {
    let own = table(&[done("20 min", "1 s"), lost(10, "2 min"), waiting(3, "mail", "7 min")]).await;
    let work = &own.queue(&TABLE)["work"]["queue"];
    assert!(work["last_success_seconds"].as_f64().unwrap() >= 1_200.0, "{work}");
    assert!(work["owed_for_seconds"].as_f64().unwrap() >= 420.0, "{work}");
    assert_eq!(check(&own, &[]), 2);
}

#[tokio::test]
async fn twenty_stuck_jobs_page_although_none_waits_until_another_job_succeeds() {
    let own = table(&[done("2 hours", "1 s"), lost(19, "2 min")]).await;
    expect(&own, "nothing-finishes", &[]);
    add(&own, &lost(40, "2 min")).await;
    expect(&own, "nothing-finishes", &["stopped"]);
    add(&own, &done("10 min", "1 s")).await;
    expect(&own, "nothing-finishes", &[]);
}

#[tokio::test]
async fn a_run_excuses_the_wait_only_until_it_passes_the_longest_that_succeeded() {
    let own = table(&[done("45 min", "30 min"), running("45 min"), waiting(3, "mail", "15 min")]).await;
    assert_eq!(check(&own, &[]), 2);
}

#[tokio::test]
async fn stuck_jobs_of_the_late_type_lead_and_the_late_jobs_fold_under_them() {
    let stuck = "insert into jobs (kind, status, attempts, run_at, locked_at, locked_by)
                 values ('export', 'running', 1, now() - interval '3 h', now() - interval '3 h', 'w2');";
    // With long usual pauses, the worker still counts as there when a busy machine looks late.
    let rare = "update jobs set locked_at = finished_at - interval '1 s' where status = 'done';";
    let rows = [stuck.to_owned(), waiting(30, "export", "2 hours"), done("1 s", "30 s"), rare.to_owned()];
    let own = table(&rows).await;
    let queue = expect(&own, "job-runs-long", &["very-late"]);
    assert_eq!(queue["problems"].as_array().unwrap().len(), 1, "{}", queue["problems"]);
}

#[tokio::test]
async fn in_a_table_without_times_the_watched_wait_makes_a_job_late() {
    let own = Own::new(
        "create table email_queue (id serial primary key, template text not null, context bytea not null);
         insert into email_queue (template, context) select 'verify', 'x' from generate_series(1, 90);
         delete from email_queue where id <= 60",
    )
    .await;
    let config = own.profile(&patient_config("[limits.email_queue]\noldest_ready = '2s'"));
    let exporter = Exporter::start(own.db.conninfo(), &["--table", "email_queue", "--config", &config]);
    let is_late = |line: &str| {
        line.starts_with("pgwake_alert_firing") && line.contains("\"oldest-ready\"") && line.ends_with(" 1")
    };
    exporter.until("the first job is late", |page| page.lines().any(is_late)).await;
}

#[tokio::test]
async fn check_names_a_pause_with_its_due_jobs() {
    let own = Own { db: database_of("river").await };
    own.execute(
        "delete from river_job; delete from river_queue;
         insert into river_queue (name, paused_at, updated_at) values ('held', now() - interval '2 days', now());
         insert into river_job (kind, queue, state, args, max_attempts, scheduled_at)
         select 'k', 'held', 'available', '{}', 5, now() - interval '23 hours' from generate_series(1, 30)",
    )
    .await;
    let line = own.run(&["check", "--timeout", "60s"]).out;
    assert!(line.contains("paused: held (30 due)"), "{line}");
    let page = own.ok(&["metrics", "--once"]);
    assert!(
        page.lines().any(|line| line.starts_with("pgwake_paused_jobs{") && line.ends_with(" 30")),
        "{page}"
    );
}

const TASKS: &str = "
create table tasks (id serial primary key, status text not null default 'pending', attempts int not null default 0,
  run_at timestamptz not null default now(), started_at timestamptz, finished_at timestamptz, locked_by text, last_error text);
insert into tasks (status, attempts, run_at, started_at, finished_at)
select 'done', 1, t, t, t + '1 s' from generate_series(now() - interval '1 h', now() - interval '40 min', '10 s') t;";

#[tokio::test]
async fn a_crash_loop_pages_although_its_reaper_lets_no_run_get_long() {
    let own = Own::new(&format!(
        "{TASKS} insert into tasks (status, attempts, started_at, locked_by) select 'running', 200, now(), 'w' from generate_series(1, 6)"
    ))
    .await;
    let ran = own.run(&["check", "--table", "tasks"]);
    assert!(ran.code == 2 && ran.out.contains("ended without a result 199 times"), "{ran:?}");
}
