//! Libraries in other forms than the suite's: older schemas, ports, and other names and settings.

use chrono::Utc;
use pgwake::model::{JobAction, JobState};
use serde_json::{Value, json};

use crate::support::library;
use crate::support::library_fixture::{Fixture, uuid};
use crate::support::one_sample::figures;

fn status(fixture: &Fixture) -> Value {
    serde_json::from_str::<Value>(&fixture.pgwake("status --json").out).unwrap()["queues"][0].take()
}

async fn channels(fixture: &Fixture) -> Vec<String> {
    fixture.open().await.1.channels().map(str::to_owned).collect()
}

async fn assert_no_action(fixture: &Fixture) {
    let (_, queue) = fixture.open().await;
    for action in JobAction::ALL {
        assert!(queue.action_refusal(action).is_some(), "{action:?}");
    }
}

/// One field of each of the library's workers.
fn of_workers(status: &Value, field: &str) -> Value {
    let workers = status["library_workers"]["value"].as_array().unwrap_or_else(|| panic!("{status}"));
    workers.iter().map(|worker| worker[field].clone()).collect()
}

fn alert_figure<'a>(status: &'a Value, name: &str) -> &'a Value {
    &status["alerts"].as_array().unwrap().iter().find(|alert| alert["name"] == name).unwrap()["figure"]
}

#[tokio::test]
async fn hangfire_is_read_from_its_side_tables_in_old_and_new_schemas() {
    let before_version_19 = "
        set timezone = 'UTC';
        alter table hangfire.job alter createdat type timestamp, alter invocationdata type text;
        alter table hangfire.state alter createdat type timestamp, alter data type text;
        alter table hangfire.jobqueue alter fetchedat type timestamp;
        alter table hangfire.server alter lastheartbeat type timestamp, alter data type text;
        alter schema hangfire rename to \"Back Office\"";
    for changes in ["", before_version_19] {
        let w = Fixture::changed(library::fixture("hangfire"), changes).await;
        assert_eq!(w.tally().await, "3 2 3 1 1 1 2");
        w.assert_ten_minutes_late().await;
        assert_eq!(w.leases().await, ["6 web:41:b", "7 gone:7:c expired", "8 a server"]);
        let failed = w.job("9").await;
        assert_eq!(failed.row.job_type, "default/Mailer.Send");
        assert_eq!(failed.error.unwrap(), "Shop.MailException: no \"such\" mailbox");
        let scheduled = w.job("5").await;
        assert_eq!(scheduled.row.job_type, "slow/Reports.Build");
        assert!((115..=120).contains(&(scheduled.run_at.unwrap() - Utc::now()).num_minutes()));
        assert_eq!(w.job("7").await.row.attempts, Some(2));
        assert_eq!(w.job("10").await.waits_for.unwrap(), "job 9");

        let status = status(&w);
        // The first one holds a job, and its row is gone.
        assert_eq!(of_workers(&status, "queues"), json!([[], ["default", "slow"]]));
        assert_eq!(of_workers(&status, "alive"), json!([false, true]));
        assert_eq!(alert_figure(&status, "jobs-blocked"), "1 job", "only the failed parent is in the way");
    }
}

#[tokio::test]
async fn db_scheduler_executions_that_are_not_active_are_not_ready() {
    let changes = "
        alter table scheduled_tasks add state text;
        insert into scheduled_tasks (task_name, task_instance, execution_time, picked, state)
        select 'mail', s, now() - interval '1 minute', false, s
        from unnest('{ACTIVE,PAUSED,WAITING,FAILED,COMPLETE,RECORD}'::text[]) s;
        alter table scheduled_tasks rename to shop_scheduled_tasks";
    let w = Fixture::changed(library::fixture("db-scheduler"), changes).await;
    assert_eq!(w.tally().await, "3 1 2 1 1 - 2");
    assert_eq!(w.job("mail/RECORD").await.row.state, Some(JobState::Done));
}

#[tokio::test]
async fn jobrunr_leases_last_four_poll_intervals() {
    let slow = "
        update jobrunr_backgroundjobservers set pollintervalinseconds = 120;
        alter table jobrunr_backgroundjobservers rename to shop_jobrunr_backgroundjobservers;
        alter table jobrunr_jobs rename to shop_jobrunr_jobs";
    assert_eq!(Fixture::changed(library::fixture("jobrunr"), slow).await.tally().await, "2 1 2 0 1 1 1");
    let no_servers = "drop table jobrunr_backgroundjobservers";
    assert_eq!(
        Fixture::changed(library::fixture("jobrunr"), no_servers).await.tally().await,
        "2 1 2 1 1 1 1"
    );
}

#[tokio::test]
async fn quartz_reads_the_same_from_milliseconds_and_from_ticks() {
    // .NET counts 10,000 ticks to the millisecond from the year 1, and writes null where Java writes -1.
    let as_dotnet = "
        create function pg_temp.ticks(ms bigint) returns bigint language sql
        as $$ select (nullif(ms, -1) + (date '1970-01-01' - date '0001-01-01') * 86400000::int8) * 10000 $$;
        update qrtz_triggers
        set next_fire_time = pg_temp.ticks(next_fire_time), prev_fire_time = pg_temp.ticks(prev_fire_time);
        update qrtz_fired_triggers
        set fired_time = pg_temp.ticks(fired_time), sched_time = pg_temp.ticks(sched_time);
        update qrtz_scheduler_state set last_checkin_time = pg_temp.ticks(last_checkin_time)";
    for changes in ["", as_dotnet] {
        let w = Fixture::changed(library::fixture("quartz"), changes).await;
        assert_eq!(w.tally().await, "2 2 3 1 1 0 2");
        w.assert_ten_minutes_late().await;
        assert_eq!(
            w.leases().await,
            ["shop/DEFAULT/hourly#web1 web", "shop/DEFAULT/once web", "shop/DEFAULT/taken gone expired"]
        );
        let status = status(&w);
        assert_eq!(of_workers(&status, "name"), json!(["gone", "web"]));
        assert_eq!(of_workers(&status, "alive"), json!([false, true]));
        assert_eq!(status["pauses"][0]["job_type"], "nightly");
        assert_eq!(alert_figure(&status, "jobs-blocked"), "1 job");
    }
}

#[tokio::test]
async fn quartz_without_a_cluster_has_no_dead_workers() {
    let changes = "
        truncate qrtz_scheduler_state;
        alter table qrtz_triggers rename to shop_triggers;
        alter table qrtz_fired_triggers rename to shop_fired_triggers;
        alter table qrtz_scheduler_state rename to shop_scheduler_state";
    let w = Fixture::changed(library::fixture("quartz"), changes).await;
    assert_eq!(w.tally().await, "2 2 3 0 1 0 2");
    assert_eq!(figures(&w.db)["workers_alive"]["quality"], "unknown");
}

#[tokio::test]
async fn spring_modulith_knows_running_and_failed_only_in_the_second_schema() {
    let second = Fixture::changed(library::fixture("spring-modulith"), "").await;
    let (session, queue) = second.open().await;
    let counts = queue.counts(&session, 100).await.unwrap();
    assert_eq!([counts.ready, counts.running, counts.failed], [3, 1, 1].map(|n| Some((n, false))));
    second.assert_ten_minutes_late().await;
    let resubmitted = second.job(&uuid(2)).await.row;
    assert_eq!(
        (resubmitted.job_type.as_str(), resubmitted.attempts),
        ("Inventory.on(OrderPlaced)", Some(2))
    );

    let changes =
        "alter table event_publication drop status, drop completion_attempts, drop last_resubmission_date";
    let first = Fixture::changed(library::fixture("spring-modulith"), changes).await;
    assert_eq!(first.tally().await, "5 0 - - - - -");
    assert_eq!(first.job(&uuid(6)).await.row.state, Some(JobState::Done));
}

#[tokio::test]
async fn cap_has_an_outbox_and_an_inbox_in_local_time() {
    for (other, counts, kind) in [
        ("received", "2 2 - - 2 - -", "order.placed"),
        ("published", "1 0 - - 2 - -", "billing/order.placed"),
    ] {
        // A message that was added just now shows the zone.
        let recent = |table| {
            format!(r#"update cap.{table} set "Added" = localtimestamp where "StatusName" = 'Succeeded';"#)
        };
        let w = Fixture::changed(
            library::fixture("cap"),
            &format!("{} drop table cap.{other}", ["published", "received"].map(recent).concat()),
        )
        .await;
        assert_eq!(w.tally().await, counts);
        w.assert_ten_minutes_late().await;
        let failed = w.job("5").await;
        assert_eq!(failed.row.job_type, kind);
        assert_eq!(failed.error.unwrap(), "BrokerException: no such mailbox");
    }
}

#[tokio::test]
async fn bullmq_is_read_with_and_without_the_prefix_of_its_first_releases() {
    for prefix in ["", "bullmq_"] {
        let bullmq = Fixture::changed(&library::fixture("bullmq").replace("/*prefix*/", prefix), "").await;
        assert_eq!(bullmq.tally().await, "4 2 2 1 1 - 1");
        bullmq.assert_ten_minutes_late().await;
        bullmq.says("profile check", 0, "works here");
        assert_eq!(bullmq.leases().await, ["mail/6 web aaaaaaaa", "mail/7 bbbbbbbb expired"]);
        assert!(bullmq.job("mail/8").await.error.unwrap().starts_with("no such mailbox"));
        assert_eq!(bullmq.job("mail/8").await.row.max_attempts, Some(1));
        assert_eq!(bullmq.open().await.1.channel(), Some("bullmq_jobs"));
        // The fixture lacks the functions that the actions call.
        assert_no_action(&bullmq).await;
    }
}

#[tokio::test]
async fn older_django_tasks_have_other_words_and_columns() {
    for done in ["COMPLETE", "SUCCEEDED"] {
        let older = format!(
            "drop index ready_tasks;
             alter table django_tasks_database_dbtaskresult
               drop worker_ids, drop traceback, drop exception_class_path, add exception_data jsonb;
             update django_tasks_database_dbtaskresult set
               status = case status when 'READY' then 'NEW' when 'SUCCESSFUL' then '{done}' else status end,
               run_after = case when run_after < '9000-01-01' then run_after end,
               exception_data = case when status = 'FAILED' then jsonb '{{\"exc_traceback\": \"too late\"}}' end"
        );
        let django = Fixture::changed(library::fixture("django-tasks"), &older).await;
        assert_eq!(django.tally().await, "3 1 1 - 1 - -");
        django.assert_ten_minutes_late().await;
        django.says("profile check", 0, "works here");
        assert_eq!(django.leases().await, [format!("{} a worker of mail", uuid(1))]);
        assert_eq!(django.job(&uuid(2)).await.error.unwrap(), "too late");
    }
}

#[tokio::test]
async fn an_older_dbos_has_its_errors_in_the_row_and_is_only_watched() {
    let older = "update workflow_status t set error = o.error from workflow_output o
                 where o.workflow_uuid = t.workflow_uuid;
                 update workflow_status set status = 'RETRIES_EXCEEDED' where workflow_uuid = 'lost';
                 delete from workflow_status where delay_until_epoch_ms is not null or status = 'SUSPENDED';
                 drop table workflow_input, workflow_output, queues;
                 drop index idx_workflow_status_failed;
                 alter table workflow_status drop creator_xid, drop owner_xid, drop delay_until_epoch_ms,
                   drop started_at_epoch_ms, drop completed_at, drop suspend_key, drop result_waiter_ids,
                   drop archive_pending, drop inputs, drop deduplication_id";
    let dbos = Fixture::changed(library::fixture("dbos"), older).await;
    assert_eq!(dbos.tally().await, "1 0 1 - 3 1 -");
    dbos.says("profile check", 0, "works here");
    assert_eq!(dbos.job("python").await.error.unwrap(), "KeyError: no such mailbox");
    assert_eq!(dbos.job("lost").await.row.state, Some(JobState::Failed));
    assert_no_action(&dbos).await;
}

#[tokio::test]
async fn tables_are_found_under_other_names_and_in_other_schemas() {
    let tables = [&["jobs", "failed_jobs"][..], &["messenger_messages"], &["delayed_jobs"]];
    for (library, tables) in ["laravel", "symfony-messenger", "delayed-job"].into_iter().zip(tables) {
        let fixture = Fixture::changed(library::fixture(library), "").await;
        fixture.run(r#"create schema "Shop""#).await;
        for table in tables {
            fixture.run(&format!(r#"alter table {table} rename to "App_{table}""#)).await;
            fixture.run(&format!(r#"alter table "App_{table}" set schema "Shop""#)).await;
        }
        assert_eq!(fixture.tally().await, "5 4 2 1 3 - -", "{library}");
        fixture.says("job release --expired --live --yes", 0, "released");
        assert_eq!(fixture.tally().await, "6 4 1 0 3 - -", "{library}");
    }
}

#[tokio::test]
async fn tables_that_only_look_alike_are_left_to_others() {
    for (library, change) in [
        (
            "laravel",
            "alter table jobs alter available_at type timestamptz using to_timestamp(available_at)",
        ),
        ("delayed-job", "alter table delayed_jobs add strand text"),
    ] {
        let fixture = Fixture::changed(library::fixture(library), "").await;
        fixture.run(change).await;
        let ran = fixture.pgwake(&format!("status --profile {library}"));
        assert!(ran.code != 0 && ran.err.contains("table in this database"), "{ran:?}");
    }
}

#[tokio::test]
async fn laravel_needs_neither_uuids_nor_a_table_of_failed_jobs() {
    let laravel = Fixture::changed(library::fixture("laravel"), "").await;
    laravel.run("alter table failed_jobs drop column uuid").await;
    laravel.says("job retry failed-1 --yes", 0, "");
    assert_eq!(laravel.tally().await, "6 4 2 1 2 - -");

    laravel.run("drop table failed_jobs").await;
    assert_eq!(laravel.tally().await, "6 4 2 1 - - -");
    laravel.says("job release 11 --live --yes", 0, "no tries are left");
}

#[tokio::test]
async fn the_channel_of_symfony_is_the_configured_name_of_its_table() {
    let symfony = Fixture::changed(library::fixture("symfony-messenger"), "").await;
    assert_eq!(channels(&symfony).await, ["messenger_messages"]);
    symfony.run("create schema bus; alter table messenger_messages set schema bus").await;
    assert_eq!(channels(&symfony).await, ["messenger_messages", "bus.messenger_messages"]);

    let trigger = "
        create function bus.wake() returns trigger language plpgsql
        as $$ begin perform pg_notify('bus.messenger_messages', NEW.queue_name); return null; end $$;
        create trigger wake after insert on bus.messenger_messages for each row execute function bus.wake()";
    symfony.run(trigger).await;
    assert_eq!(channels(&symfony).await[0], "bus.messenger_messages");
}

#[tokio::test]
async fn a_read_in_an_aborted_transaction_names_the_first_error() {
    let w = Fixture::changed(library::fixture("quartz"), "").await;
    let (session, queue) = w.open().await;
    let times_out = "begin; set local statement_timeout = 500; select pg_sleep(600)";
    session.batch(times_out, crate::support::DEADLINE).await.unwrap_err();
    assert_eq!(queue.oldest_ready(&session).await.unwrap_err().sqlstate(), Some("57014"));
}
