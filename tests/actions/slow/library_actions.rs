//! Actions on other libraries' jobs must leave the rows as the library's own operation would. The expected values come
//! from each library's source, in the version that its profile names.

use pgwake::model::JobAction;

use crate::support::library;
use crate::support::library_fixture::{Fixture, uuid};
use crate::support::queue::{act, session, shown};

#[tokio::test]
async fn a_released_good_job_keeps_the_start_of_its_interrupted_run_and_is_ready() {
    let f = Fixture::of("good-job", "good_jobs").await;
    f.act("release --all");
    f.is(10, "locked_by_id is null and locked_at is null and performed_at is not null").await;
    f.counts(&[("ready", 7), ("running", 0)]);
}

#[tokio::test]
async fn a_good_job_that_was_claimed_but_never_started_can_be_released() {
    let f = Fixture::of("good-job", "good_jobs").await;
    f.run("update good_jobs set performed_at = null, lock_type = 1 where locked_by_id is not null").await;
    f.counts(&[("ready", 5), ("running", 2)]);
    f.act(&format!("release {}", uuid(10)));
    f.is(10, "locked_by_id is null").await;
}

#[tokio::test]
async fn a_good_job_is_left_alone_while_its_lock_is_held_with_any_built_in_hash() {
    let f = Fixture::of("good-job", "good_jobs").await;
    let first_bits = |hex: &str| format!("('x' || substr({hex}, 1, 16))::bit(64)::bigint");
    let keys = [
        first_bits("md5('good_jobs-' || id)"),
        first_bits("md5('good_jobs-' || active_job_id)"),
        first_bits("encode(sha256(('good_jobs-' || id)::bytea), 'hex')"),
        "hashtext('good_jobs-' || id)::bigint".to_owned(),
    ];
    for key in keys {
        f.run(&format!("select pg_advisory_unlock_all(); select pg_advisory_lock({key}) from good_jobs"))
            .await;
        for (action, n) in [("release", 10), ("give-up", 1), ("run-now", 6)] {
            f.refuses(&format!("{action} {}", uuid(n)), "advisory lock").await;
        }
    }
}

#[tokio::test]
async fn a_good_job_whose_process_was_cleaned_up_is_running_while_its_lock_is_held() {
    let f = Fixture::of("good-job", "good_jobs").await;
    let key = format!("('x' || substr(md5('good_jobs-{}'), 1, 16))::bit(64)::bigint", uuid(10));
    f.run(&format!("update good_jobs set locked_by_id = null; select pg_advisory_lock({key})")).await;
    f.counts(&[("ready", 6), ("running", 1)]);
}

#[tokio::test]
async fn giving_up_a_good_job_discards_it_with_or_without_the_column_for_the_event() {
    let f = Fixture::of("good-job", "good_jobs").await;
    let is_discarded = "finished_at is not null and error like 'GoodJob::Job::DiscardJobError: %'";
    f.act(&format!("give-up {}", uuid(1)));
    f.is(1, &format!("{is_discarded} and error_event = 5 and updated_at = finished_at")).await;
    f.run("alter table good_jobs drop error_event, drop updated_at, drop active_job_id").await;
    f.act(&format!("give-up {}", uuid(2)));
    f.is(2, is_discarded).await;
    f.act(&format!("run-now {}", uuid(6)));
    f.is(6, "scheduled_at <= now() at time zone 'utc'").await;
}

#[tokio::test]
async fn cancelled_jobs_of_oban_and_river_are_retried_only_by_id() {
    for (library, table) in [("oban", "oban_jobs"), ("river", "river_job")] {
        let f = Fixture::of(library, table).await;
        f.counts(&[("failed", 2), ("cancelled", 1)]);
        f.act("retry --all");
        f.is(13, "state = 'available'").await;
        f.is(14, "state = 'cancelled'").await;
        f.act("retry 14");
        f.is(14, "state = 'available' and max_attempts = 4").await;
    }
}

#[tokio::test]
async fn run_now_leaves_oban_jobs_that_are_suspended_or_on_hold() {
    let f = Fixture::of("oban", "oban_jobs").await;
    f.run(
        r#"update oban_jobs set state = 'suspended' where id = 6;
           update oban_jobs set meta = '{"on_hold": true}' where id = 7;
           update oban_jobs set max_attempts = attempt where id = 9"#,
    )
    .await;
    f.counts(&[("scheduled", 3), ("blocked", 1)]);
    f.refuses("run-now 7", "on hold").await;
    f.pgwake("job run-now --all --yes");
    f.is(6, "state = 'suspended'").await;
    f.is(7, "state = 'scheduled'").await;
    // Workers fetch only jobs with an attempt left.
    f.is(9, "state = 'available' and max_attempts = 2").await;
}

#[tokio::test]
async fn an_older_oban_table_without_suspended_jobs_or_meta_still_works() {
    let f = Fixture::of("oban", "oban_jobs").await;
    f.run("alter type oban_job_state rename value 'suspended' to 'other'; alter table oban_jobs drop meta")
        .await;
    assert!(f.act("release 11 --live").contains("no attempts were left"));
    f.act("run-now 6");
    f.counts(&[("ready", 6), ("failed", 3)]);
}

#[tokio::test]
async fn only_the_python_port_of_oban_gets_notes_in_meta() {
    let f = Fixture::of("oban", "oban_jobs").await;
    f.act("give-up 1");
    f.is(1, "meta = '{}'").await;
    f.run(
        "alter table oban_jobs alter errors drop default, alter errors type jsonb using to_jsonb(errors)",
    )
    .await;
    for command in ["give-up 2", "release 10 --live", "retry 12"] {
        f.act(command);
    }
    f.is(2, "meta ? 'cancel_attempted_at'").await;
    f.is(10, r#"meta = '{"rescued": 1}'"#).await;
    f.is(12, r#"meta = '{"uniq_bmp": []}'"#).await;
}

#[tokio::test]
async fn a_river_release_adds_an_error_and_honours_a_requested_cancel() {
    let f = Fixture::of("river", "river_job").await;
    let marks = r#"{"cancel_attempted_at": "2026-01-01T00:00:00Z", "river:rescue_count": 2}"#;
    f.run(&format!("update river_job set metadata = '{marks}' where id = 11")).await;
    f.act("release 10 --live");
    f.is(10, "state = 'retryable' and metadata -> 'river:rescue_count' = '1'").await;
    f.is(10, "errors[1] ?& '{at,error,trace}' and errors[1] -> 'attempt' = '1'").await;
    assert!(f.act("release 11 --live").contains("cancelled, because"));
    f.is(11, "state = 'cancelled' and cardinality(errors) = 1 and metadata -> 'river:rescue_count' = '3'")
        .await;
}

#[tokio::test]
async fn a_pending_river_job_is_not_started_but_can_be_cancelled() {
    let f = Fixture::of("river", "river_job").await;
    f.run("update river_job set state = 'pending' where id = 6").await;
    f.counts(&[("scheduled", 3), ("blocked", 1)]);
    f.act("run-now --all");
    f.is(6, "state = 'pending'").await;
    f.act("give-up 6");
    f.is(6, "state = 'cancelled' and metadata ? 'cancel_attempted_at'").await;
}

#[tokio::test]
async fn a_river_job_whose_unique_key_is_taken_does_not_stop_the_others() {
    let f = Fixture::of("river", "river_job").await;
    f.run(
        "create unique index on river_job (unique_key) where state not in ('cancelled', 'discarded');
         update river_job set unique_key = 'k' where id in (1, 12)",
    )
    .await;
    f.refuses("retry 12", "unique key").await;
    f.pgwake("job retry --all --yes");
    f.is(12, "state = 'discarded'").await;
    f.is(13, "state = 'available'").await;
}

/// Solid Queue's jobs, each with whether it's ready or scheduled.
pub(super) const SOLID_JOBS: &str = "(
    select j.*, j.id in (select job_id from solid_queue_ready_executions) as is_ready,
           j.id in (select job_id from solid_queue_scheduled_executions) as is_scheduled
    from solid_queue_jobs j)";

#[tokio::test]
async fn a_solid_queue_retry_resets_the_counters_and_keeps_the_arguments_as_they_are() {
    let f = Fixture::of("solid-queue", SOLID_JOBS).await;
    let own = r#""arguments":[{"zz":1.0,"executions":7,"a":"\u003c"}]"#;
    let counted = format!(r#"{{"executions":5,{own},"exception_executions":{{"[Timeout]":5}}}}"#);
    f.run(&format!("update solid_queue_jobs set arguments = '{counted}'")).await;
    f.act("retry 12");
    f.is(12, &format!(r#"arguments = '{{{own},"executions":0,"exception_executions":{{}}}}'"#)).await;
    f.is(12, "is_ready and not is_scheduled").await;

    f.run(r#"update solid_queue_jobs set arguments = '{"arguments":["\u0000"]}' where id = 13"#).await;
    f.refuses("retry 13", "NUL").await;
}

#[tokio::test]
async fn solid_queue_jobs_with_a_concurrency_key_never_bypass_the_limit() {
    let f = Fixture::of("solid-queue", SOLID_JOBS).await;
    f.run(
        "delete from solid_queue_scheduled_executions where job_id = 9;
         insert into solid_queue_blocked_executions (job_id, queue_name, concurrency_key, expires_at, created_at)
         values (9, 'default', 'MailJob/one', now(), now())",
    )
    .await;
    f.counts(&[("scheduled", 3), ("blocked", 1)]);
    f.act("run-now --all");
    f.is(9, "not is_ready and not is_scheduled").await;

    f.run("drop table solid_queue_blocked_executions; alter table solid_queue_jobs drop updated_at").await;
    f.act("retry 14");
    f.is(14, "is_scheduled and not is_ready and arguments::json ->> 'executions' = '0'").await;
}

#[tokio::test]
async fn a_solid_queue_release_warns_of_late_results_in_older_versions() {
    let f = Fixture::of("solid-queue", SOLID_JOBS).await;
    let ran = f.pgwake("job release 10 --dry-run");
    assert!(format!("{}{}", ran.out, ran.err).contains("only since 1.5"), "{ran:?}");
}

#[tokio::test]
async fn a_que_job_that_was_given_up_is_retried_only_by_id_and_keeps_its_error() {
    let f = Fixture::of("que", "que_jobs").await;
    f.run("update que_jobs set error_count = 2, last_error_message = 'Timeout' where id = 6").await;
    f.act("give-up 6");
    f.is(6, "expired_at is not null and error_count = 3").await;
    f.act("retry --all");
    f.is(12, "expired_at is null and error_count = 0").await;
    f.is(6, "expired_at is not null").await;
    f.act("retry 6");
    f.is(6, "expired_at is null and run_at <= now() and last_error_message = 'Timeout'").await;

    f.run("select pg_advisory_lock(7)").await;
    f.counts(&[("scheduled", 2), ("running", 1)]);
    f.refuses("give-up 7", "running").await;
}

#[tokio::test]
async fn an_underway_task_is_not_released_while_locked_or_past_its_time_to_live() {
    let f = Fixture::of("underway", "underway.task").await;
    f.counts(&[("failed", 2), ("cancelled", 1)]);
    let release = format!("release report/{}", uuid(10));
    f.run(&format!("select pg_advisory_lock(hashtext('{}'))", uuid(10))).await;
    f.refuses(&release, "advisory lock").await;
    f.run("select pg_advisory_unlock_all(); update underway.task set ttl = '1 hour'").await;
    f.refuses(&release, "time to live").await;
    // No worker takes over a task without attempts left.
    assert!(f.act(&format!("release report/{}", uuid(11))).contains("no attempts were left"));
}

#[tokio::test]
async fn run_now_leaves_absurd_tasks_that_sleep_or_wait_for_an_event() {
    let f = Fixture::of("absurd", "absurd.r_mail").await;
    f.counts(&[("scheduled", 2), ("blocked", 1), ("failed", 1), ("cancelled", 1)]);
    f.refuses(&format!("run-now {}", uuid(2)), "sleep").await;
    f.pgwake("job run-now --all --yes");
    f.is(1, "available_at <= now()").await;
    f.is(2, "available_at > now()").await;
    f.is(3, "available_at > now()").await;
}

#[tokio::test]
async fn an_apalis_retry_wakes_each_queue_and_leaves_killed_jobs() {
    let f = Fixture::of("apalis", "apalis.jobs").await;
    f.counts(&[("failed", 2), ("cancelled", 1)]);
    let sent = f.notifications("apalis::job::insert", "retry --all").await;
    let mut queues: Vec<_> = sent.iter().filter_map(|payload| payload["job_type"].as_str()).collect();
    queues.sort_unstable();
    assert_eq!(queues, ["mail", "report"]);
    f.is(3, "status = 'Killed'").await;
}

#[tokio::test]
async fn an_awa_release_adds_an_error_and_ends_the_wait_for_a_callback() {
    let f = Fixture::of("awa", "awa.jobs_hot").await;
    f.counts(&[("running", 3), ("blocked", 1)]);
    f.act("release --all");
    let is_rescued = "cardinality(errors) = 1 and callback_id is null and callback_filter is null";
    for (n, state) in [(1, "available"), (2, "available"), (3, "failed")] {
        f.is(n, &format!("state = '{state}' and {is_rescued}")).await;
    }
    f.is(4, "state = 'waiting_external'").await;
}

#[tokio::test]
async fn an_awa_retry_starts_the_attempts_again_unless_no_worker_reads_the_table() {
    let f = Fixture::of("awa", "awa.jobs_hot").await;
    f.act("retry --all");
    f.is(5, "state = 'available' and attempt = 0 and max_attempts = 3").await;
    f.is(6, "state = 'cancelled'").await;
    f.run("create table awa.storage_transition_state as select 'queue_storage' as current_engine").await;
    f.refuses("retry 6", "queue storage").await;
}

#[tokio::test]
async fn a_chancy_retry_leaves_cancelled_jobs_and_those_whose_unique_key_is_taken() {
    let f = Fixture::of("chancy", "chancy_jobs").await;
    f.counts(&[("failed", 2), ("cancelled", 1)]);
    f.pgwake("job retry --all --yes");
    f.is(3, "state = 'retrying' and attempts = 0 and max_attempts = 3 and claim_id is null").await;
    f.is(4, "state = 'failed'").await;
    f.is(5, "state = 'failed'").await;
}

#[tokio::test]
async fn a_chancy_release_asks_the_old_worker_to_stop() {
    let f = Fixture::of("chancy", "chancy_jobs").await;
    let sent = f.notifications("chancy_events", &format!("release {}", uuid(2))).await;
    let claim = "c1a10000-0000-4000-8000-000000000000";
    let stop = serde_json::json!({ "t": "job.recovered", "j": uuid(2), "c": claim });
    assert!(sent.contains(&stop), "{sent:?}");
    f.is(2, "state = 'pending' and claim_id is null and max_attempts = 4").await;
}

#[tokio::test]
async fn a_dbos_workflow_isnt_cancelled_while_another_is_suspended_on_it() {
    let waiter =
        "update workflow_status set result_waiter_ids = '{suspended}' where workflow_uuid = 'oldest'";
    let dbos = Fixture::changed(library::fixture("dbos"), waiter).await;
    for id in ["oldest", "suspended"] {
        dbos.says(&format!("job give-up --yes {id}"), 1, "dbos workflow cancel");
    }
    assert_eq!(dbos.tally().await, "3 1 1 - 3 1 1");
}

#[tokio::test]
async fn a_bulk_retry_unlocks_delayed_jobs_and_leaves_those_that_were_given_up() {
    let delayed = Fixture::changed(library::fixture("delayed-job"), "").await;
    delayed.says("job give-up 1 --yes", 0, "");
    delayed.says("job retry --all --yes", 0, "");
    assert_eq!(delayed.tally().await, "7 4 2 1 1 - -");
    delayed.holds("attempts = 0 and locked_by is null from delayed_jobs where id = 12").await;
    delayed.says("job retry 1 --yes", 0, "");
    delayed.holds("failed_at is null and last_error is null from delayed_jobs where id = 1").await;
}

#[tokio::test]
async fn a_retry_adds_an_attempt_and_a_lost_last_attempt_ends_the_job() {
    for (library, table) in [("river", "river_job"), ("oban", "oban_jobs")] {
        let jobs = Fixture::of(library, table).await;
        jobs.act("retry 13");
        jobs.is(13, "state = 'available' and attempt = 3 and max_attempts = 4").await;
        jobs.run(&format!("update {table} set attempt = max_attempts where id = 11")).await;
        jobs.act("release 11 --live");
        jobs.is(11, "state = 'discarded'").await;
    }
    let underway = Fixture::of("underway", "underway.task").await;
    underway.act("release --all");
    underway.is(10, "state = 'pending' and completed_at is null").await;
    underway.is(11, "state = 'failed' and completed_at is not null").await;
    underway.holds("count(*) = 0 from underway.task_attempt where state = 'in_progress'").await;
}

#[tokio::test]
async fn a_job_that_was_claimed_again_since_it_was_shown_is_not_released() {
    for (name, claim_again) in [
        ("river", "update river_job set attempt = 3, attempted_at = now() where id = 11"),
        ("oban", "update oban_jobs set attempted_at = now() at time zone 'utc' where id = 11"),
        ("good-job", "insert into good_job_processes (id, created_at, updated_at)
                  values ('beef0000-0000-4000-8000-000000000002', now() at time zone 'utc', now() at time zone 'utc');
                  update good_jobs set locked_by_id = 'beef0000-0000-4000-8000-000000000002', locked_at = now() at time zone 'utc'
                  where id::text like '%11'"),
        ("solid-queue", "insert into solid_queue_processes (id, kind, last_heartbeat_at, pid, created_at, name)
                  values (2, 'Worker', now() at time zone 'utc', 1, now() at time zone 'utc', 'worker-new');
                  update solid_queue_claimed_executions set process_id = 2 where job_id = 11"),
        ("underway", "update underway.task set last_attempt_at = now(), last_heartbeat_at = now() where id::text like '%11'"),
        ("pgmq", "update pgmq.q_orders set read_ct = 3, vt = now() + interval '30 seconds' where msg_id = 11"),
    ] {
        let jobs = Fixture::changed(library::fixture(name), "").await;
        let ((_, queue), session) = (jobs.open().await, session(&jobs.db).await);
        let leases = queue.leases(&session, 9).await.unwrap();
        let id = &leases.iter().find(|lease| lease.id.ends_with("11")).unwrap().id;
        let earlier = shown(&session, &queue, id).await;
        jobs.run(claim_again).await;
        assert!(!act(&session, &queue, JobAction::Release, &earlier).await, "{name}");
        let now = shown(&session, &queue, id).await;
        assert!(act(&session, &queue, JobAction::Release, &now).await, "{name}");
        assert!(!act(&session, &queue, JobAction::Release, &now).await, "{name}: it isn't held any more");
    }
}
