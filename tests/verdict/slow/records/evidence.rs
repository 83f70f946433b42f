//! What the libraries' own tables and the server's sessions prove about workers and failures.

use serde_json::Value;

use crate::support::queue::{ask, run};
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::{Table, json};
use crate::support::{DEADLINE, backend_pid, wait_until};

fn status(table: &Table) -> Value {
    json(&table.run(Whole, &["status", "--json"]))["queues"][0].clone()
}

#[track_caller]
fn assert_check(table: &Table, code: i32, text: &str) {
    let ran = table.run(Whole, &["check"]);
    assert!(ran.code == code && ran.out.contains(text), "{ran:?}");
}

#[tokio::test]
async fn a_hangfire_server_without_a_row_is_dead() {
    let table = Table::of("hangfire").await;
    table
        .sql(
            "select add_jobs(1, 'mail', 'Processing', now() - interval '10 min', now() - interval '10 min');
             insert into hangfire.server values ('w2', '{}', now() + interval '1 h')",
        )
        .await;
    assert_check(&table, 1, "w1 is no longer registered");
    table.sql("update hangfire.server set id = 'w1'").await;
    assert_check(&table, 0, "0 ready");
}

#[tokio::test]
async fn a_stopped_oban_has_no_worker_although_no_job_is_ready() {
    let table = Table::of("oban").await;
    table
        .sql(
            "select add_jobs(30, 'mail', 'scheduled', now() - interval '20 min');
             insert into oban_peers values ('Oban', 'web', now() - interval '1 h', now() - interval '20 min')",
        )
        .await;
    assert_eq!(status(&table)["diagnosis"]["name"], "no-worker");
    table.sql("update oban_peers set expires_at = now() + interval '1 h'").await;
    assert_eq!(status(&table)["diagnosis"]["name"], "scheduled-overdue");
}

#[tokio::test]
async fn a_db_scheduler_job_is_silent_after_two_missed_heartbeats() {
    let table = Table::of("db-scheduler").await;
    table
        .sql("select add_jobs(1, 'mail', 'picked', now() - interval '1 h', now() - interval '9 min')")
        .await;
    assert_check(&table, 0, "0 ready");
    table.sql("update scheduled_tasks set last_heartbeat = now() - interval '25 min'").await;
    assert_check(&table, 1, "no heartbeat for");
}

#[tokio::test]
async fn a_recurring_task_fails_by_its_own_row() {
    let table = Table::of("db-scheduler").await;
    table
        .sql(
            "insert into scheduled_tasks (task_name, task_instance, execution_time, picked, last_success, last_failure, consecutive_failures)
             select name, 'recurring', now() + '21 h', false, now() - interval '2 days 3 h', now() - interval '3 h', 2
             from unnest(array['invoices', 'reports', 'backup']) name",
        )
        .await;
    assert_check(&table, 0, "0 ready");
    table
        .sql(
            "update scheduled_tasks set consecutive_failures = 9, last_success = now() - interval '9 days 3 h'
             where task_name = 'invoices'",
        )
        .await;
    assert_check(&table, 1, "every invoices job fails, 9 in the last 8d");
}

#[tokio::test]
async fn failures_that_outlive_rivers_successes_are_no_streak() {
    let table = Table::of("river").await;
    table
        .sql(
            "select add_jobs(1, 'report', 'discarded', at, at, at, 'no')
             from generate_series(now() - interval '6 days', now() - interval '5 h', '19 h') at;
             select add_jobs(1, 'mail', 'completed', at, at, at)
             from generate_series(now() - interval '23 h', now(), '10 min') at",
        )
        .await;
    assert_check(&table, 0, "0 ready");
}

#[tokio::test]
async fn the_session_that_holds_a_que_job_is_listed() {
    let table = Table::of("que").await;
    table.add_late(1, "mail").await;
    let worker = table.db.connect().await;
    run(&worker, "select pg_advisory_lock(id) from que_jobs").await;
    let (pid, sessions) = (backend_pid(&worker).await, status(&table)["sessions"]["value"].clone());
    assert!(sessions.as_array().unwrap().iter().any(|session| session["pid"] == pid), "{sessions}");
}

#[tokio::test]
async fn a_type_of_a_paused_queue_names_the_command_that_resumes_it() {
    let table = Table::of("river").await;
    table.add_late(1, "mail").await;
    table
        .sql("delete from river_queue; insert into river_queue (name, paused_at, updated_at) values ('default', now(), now())")
        .await;
    for name in ["default/mail", "mail", "--all"] {
        let ran = table.run(Whole, &["job", "resume", name, "--yes"]);
        assert!(ran.code != 0 && ran.err.contains("pgwake job resume default"), "{ran:?}");
    }
    assert_eq!(table.run(Whole, &["job", "resume", "default", "--yes"]).code, 0);
    assert_eq!(ask(&table.client, "select count(paused_at) from river_queue").await.unwrap(), "0");
    let ran = table.run(Whole, &["job", "pause", "default/mail", "--yes"]);
    assert!(ran.code != 0 && ran.err.contains("pgwake job pause default"), "{ran:?}");
}

#[tokio::test]
async fn a_claim_that_runs_long_is_the_cause_of_a_backlog() {
    let table = Table::of("own-status").await;
    table.add_late(50, "mail").await;
    let worker = table.db.connect().await;
    let pid = backend_pid(&worker).await;
    let claim = "select id from email_queue where (select pg_sleep(600)) is not null limit 1 for update skip locked";
    let running = tokio::spawn(async move { worker.batch_execute(claim).await });
    let is_old = format!(
        "select 1 from pg_stat_activity where pid = {pid} and query_start < now() - interval '20 s'"
    );
    wait_until("the claim is old", DEADLINE, async || ask(&table.client, &is_old).await).await;
    assert_check(&table, 2, &format!("claims are slow, pid {pid} has run what looks like a claim for"));
    table.sql(&format!("select pg_terminate_backend({pid})")).await;
    running.await.unwrap().unwrap_err();
}

#[tokio::test]
async fn a_misfired_quartz_trigger_has_waited_since_its_start() {
    let table = Table::of("quartz").await;
    table
        .sql(
            "select add_ready(30, 'mail', '1 s'), add_scheduled(1, 'mail');
             alter table qrtz_triggers add trigger_type text default 'SIMPLE',
               add start_time bigint default extract(epoch from now() - interval '3 h') * 1000",
        )
        .await;
    assert_check(&table, 2, "30 ready, the oldest for 3h");
    for change in ["prev_fire_time = start_time", "prev_fire_time = -1, trigger_type = 'CRON'"] {
        table.sql(&format!("update qrtz_triggers set {change}")).await;
        let ran = table.run(Whole, &["check"]);
        assert!(ran.out.contains("30 ready") && !ran.out.contains("3h"), "{change}: {ran:?}");
    }
}

#[tokio::test]
async fn only_a_quartz_trigger_that_does_not_repeat_has_waited_since_its_start() {
    let table = Table::of("quartz").await;
    table
        .sql(
            "select add_ready(1, 'daily', '3 s');
             alter table qrtz_triggers add trigger_type text default 'SIMPLE', add start_time bigint;
             update qrtz_triggers set start_time = next_fire_time - 86400000",
        )
        .await;
    let oldest = || {
        let status: serde_json::Value =
            serde_json::from_str(&table.run(Whole, &["status", "--json"]).out).unwrap();
        status["queues"][0]["oldest_ready_job_age_seconds"].clone()
    };
    let is_a_day_old = || oldest()["value"].as_f64().unwrap() > 86_400.0;
    assert!(!is_a_day_old(), "without the table of simple triggers");
    table
        .sql(
            "create table qrtz_simple_triggers as select sched_name, trigger_name, trigger_group, 0 as repeat_count from qrtz_triggers",
        )
        .await;
    assert!(is_a_day_old());
    table.sql("update qrtz_simple_triggers set repeat_count = -1; update qrtz_triggers set start_time = start_time - 1500").await;
    assert!(!is_a_day_old());

    // A cron trigger's turn is a whole second. The misfire handler moves it to the present.
    table
        .sql(
            "update qrtz_triggers set trigger_type = 'CRON', next_fire_time = next_fire_time / 1000 * 1000",
        )
        .await;
    assert_eq!(oldest()["quality"], "exact");
    table.sql("update qrtz_triggers set next_fire_time = next_fire_time + 417").await;
    assert_eq!(oldest()["quality"], "at_least");
}

#[tokio::test]
async fn a_retry_skips_a_quartz_trigger_without_a_time() {
    let table = Table::of("quartz").await;
    table
        .sql("select add_failed(1, 'mail', null); update qrtz_triggers set trigger_name = 'once', next_fire_time = -1")
        .await;
    for words in
        [&["job", "retry", "shop/DEFAULT/once", "--yes"][..], &["job", "retry", "--type", "mail", "--yes"]]
    {
        let ran = table.run(Whole, words);
        assert!(format!("{ran:?}").contains("no next fire time"), "{ran:?}");
    }
    assert!(table.run(Whole, &["job", "shop/DEFAULT/once"]).out.contains("it has failed"));
}

#[tokio::test]
async fn a_repeating_quartz_trigger_in_error_warns_until_it_is_retried() {
    let table = Table::of("quartz").await;
    table
        .sql(
            "select add_jobs(1, 'billing', 'ERROR', now() + interval '1 day');
             alter table qrtz_triggers add trigger_type text default 'SIMPLE';
             update qrtz_triggers set trigger_name = 'nightly'",
        )
        .await;
    assert_check(&table, 0, "0 ready");
    table.sql("update qrtz_triggers set trigger_type = 'CRON'").await;
    assert_check(&table, 1, "billing won't run again");
    let retry = || assert_eq!(table.run(Whole, &["job", "retry", "shop/DEFAULT/nightly", "--yes"]).code, 0);
    retry();
    assert_check(&table, 0, "0 ready");

    table.sql("update qrtz_triggers set trigger_state = 'ERROR'; insert into qrtz_paused_trigger_grps values ('shop', 'DEFAULT')").await;
    retry();
    let ran = table.run(Whole, &["job", "shop/DEFAULT/nightly"]);
    assert!(ran.out.contains("somebody to resume it"), "{ran:?}");
}

#[tokio::test]
async fn a_db_scheduler_release_writes_what_the_library_revives() {
    let table = Table::of("db-scheduler").await;
    table
        .sql(
            "select add_jobs(1, 'mail', 'picked', now() - interval '1 h', now() - interval '1 h');
             update scheduled_tasks set task_instance = '7'",
        )
        .await;
    let ran = table.run(Whole, &["job", "release", "mail/7", "--dry-run"]);
    assert!(format!("{ran:?}").contains("custom handler"), "{ran:?}");
    assert_eq!(table.run(Whole, &["job", "release", "mail/7", "--yes"]).code, 0);
    table
        .sql(
            "do $$ begin assert (
               select not picked and (picked_by, last_heartbeat) is null and version = 2 and consecutive_failures = 1
                 and execution_time = last_failure and execution_time > now() - interval '30 min'
               from scheduled_tasks); end $$",
        )
        .await;
}

#[tokio::test]
async fn a_db_scheduler_task_may_hang_beside_its_heartbeats_or_be_picked_late() {
    let table = Table::of("db-scheduler").await;
    table.sql("select add_jobs(1, 'mail', 'picked', now() - interval '3 h', now())").await;
    assert_check(&table, 0, "0 ready");
    table.sql("update scheduled_tasks set execution_time = now() - interval '2 days'").await;
    assert_check(&table, 1, "stuck");
    table.sql("select add_ready(20, 'mail', '47 h')").await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.out.contains("20 ready") && !ran.out.contains("stuck"), "{ran:?}");
}

#[tokio::test]
async fn a_new_db_scheduler_table_needs_no_further_index() {
    let table = Table::of("db-scheduler").await;
    // Without statistics, the planner expects some hundred rows.
    table.sql("create table fresh (like scheduled_tasks)").await;
    let profile: toml::Value =
        toml::from_str(include_str!("../../../../src/queue/profile/builtin/db-scheduler.toml")).unwrap();
    let select = profile["history"][0]["select"].as_str().unwrap();
    let explain =
        format!("explain (format json) {}", select.replace("{table}", "fresh").replace("$1", "1000"));
    let plan: Value = table.client.query_one(&explain, &[]).await.unwrap().get(0);
    assert!(plan[0]["Plan"]["Plans"][0]["Plan Rows"].as_u64().unwrap() < 20_000, "{plan}");
}

#[tokio::test]
async fn a_quartz_cron_trigger_in_error_warns_without_a_grant_on_the_simple_triggers() {
    let mut table = Table::of("quartz").await;
    let role = format!("{}_watcher", table.db.name);
    let rows = format!(
        "select add_jobs(1, 'billing', 'ERROR', now() + interval '1 day');
         alter table qrtz_triggers add trigger_type text default 'CRON';
         create role {role} login in role pg_monitor;
         grant select on all tables in schema public to {role};
         create table qrtz_simple_triggers (sched_name text, trigger_name text, trigger_group text, repeat_count bigint)"
    );
    table.sql(&rows).await;
    table.connect_as(&role);
    assert_check(&table, 1, "billing won't run again");
}

#[tokio::test]
async fn the_orphans_of_an_oban_node_that_has_restarted_under_its_name_are_told_from_hung_jobs() {
    let table = Table::of("oban").await;
    // The producer of the jobs before and after the three that still run, and whether the node has restarted.
    for (before, after, has_restarted) in
        [("old", "new", true), ("old", "old", false), ("twin", "twin", false)]
    {
        let rows = format!(
            "truncate oban_jobs;
             insert into oban_jobs (state, queue, worker, args, attempt, max_attempts, attempted_by, inserted_at, scheduled_at,
                                    attempted_at, completed_at)
             select case when runs then 'executing' else 'completed' end::oban_job_state, 'default', 'sync', '{{}}', 1, 20,
                    array['shop@a', case when runs then 'old' when ago > 420 then '{before}' else '{after}' end], t, t, t,
                    case when not runs then t + '0.3 s' end
             from generate_series(600, 1, -1) ago,
                  lateral (select now() at time zone 'UTC' - ago * interval '1 s' t, ago between 420 and 422 runs) j"
        );
        table.sql(&rows).await;
        let line = table.run(Whole, &["check"]).out;
        assert!(line.contains("stuck"), "{line}");
        assert_eq!(line.contains("probably gone"), has_restarted, "{before} {after}: {line}");
    }
}
