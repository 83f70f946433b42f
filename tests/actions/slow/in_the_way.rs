//! Actions on jobs that a key, a lock or a missing process holds back.

use crate::program::undo;
use crate::support::library_fixture::{Fixture, uuid};
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

#[tokio::test]
async fn a_running_good_job_is_given_up_only_after_its_holder_has_gone() {
    let f = Fixture::of("good-job", "good_jobs").await;
    let give_up = format!("give-up {} --live", uuid(10));
    f.run(&format!(
        "select pg_advisory_lock(('x' || left(md5('good_jobs-{}'), 16))::bit(64)::bigint)",
        uuid(10)
    ))
    .await;
    f.refuses(&give_up, "holds its advisory lock").await;
    f.run("select pg_advisory_unlock_all(); update good_job_processes set updated_at = now() at time zone 'UTC'").await;
    f.run("update good_jobs set lock_type = 1").await;
    f.refuses(&give_up, "may be alive").await;
    f.run("update good_jobs set lock_type = null").await;
    let said = f.act(&give_up);
    f.is(10, "finished_at is not null and error_event = 5").await;
    assert_eq!(undo(&said).code, 0);
    f.is(10, "finished_at is null and error is null").await;
}

#[tokio::test]
async fn a_good_job_with_a_concurrency_claim_or_an_open_execution_is_left_to_the_library() {
    let f = Fixture::of("good-job", "good_jobs").await;
    f.run(&format!(
        "create table good_job_concurrency_claims (job_id uuid, state smallint, key text);
         create table good_job_executions (active_job_id uuid, created_at timestamp, finished_at timestamp, error text);
         insert into good_job_concurrency_claims values ('{}', 1, 'one'), ('{}', 0, 'one');
         insert into good_job_executions select active_job_id, performed_at from good_jobs where id = '{}'",
        uuid(10),
        uuid(1),
        uuid(11)
    ))
    .await;
    f.refuses(&format!("release {} --live", uuid(10)), "concurrency claim").await;
    f.refuses(&format!("give-up {} --live", uuid(10)), "concurrency claim").await;
    f.refuses(&format!("give-up {} --live", uuid(11)), "execution is still open").await;
    f.act(&format!("release {} --live", uuid(11)));
    f.is(11, "locked_by_id is null").await;
    // It only waits for the claim.
    f.act(&format!("give-up {}", uuid(1)));
    f.is(1, "finished_at is not null").await;
}

#[tokio::test]
async fn a_ready_solid_queue_job_that_has_recorded_its_semaphore_is_left_to_the_library() {
    let f = Fixture::of("solid-queue", "solid_queue_ready_executions").await;
    f.run(
        r#"create table solid_queue_semaphores (id bigserial, key varchar unique, value int, expires_at timestamp, created_at timestamp);
           update solid_queue_jobs set concurrency_key = 'one', arguments = '{"solid_queue_concurrency_lock":{"semaphore_id":1,"limit":1}}'
           where id in (1, 6)"#,
    )
    .await;
    f.refuses("give-up 1", "holds a concurrency slot").await;
    f.act("give-up 2 6");
    f.holds("count(*) = 2 from solid_queue_failed_executions where job_id in (2, 6)").await;
}

#[tokio::test]
async fn a_quartz_trigger_that_awaits_another_is_blocked() {
    let f = Fixture::of("quartz", "qrtz_triggers").await;
    f.run("update qrtz_triggers set trigger_state = 'AWAITING' where trigger_name = 'late'").await;
    f.counts(&[("ready", 1), ("blocked", 3)]);
    f.says("job shop/DEFAULT/late", 0, "the firing that it continues");
}

#[tokio::test]
async fn a_blocked_solid_queue_job_goes_to_the_dispatcher_only_if_its_key_is_free() {
    let f = Fixture::of("solid-queue", "solid_queue_blocked_executions").await;
    f.run(
        "create table solid_queue_semaphores (id bigserial, key varchar unique, value int, expires_at timestamp, created_at timestamp);
         update solid_queue_jobs set concurrency_key = 'one' where id in (1, 10);
         delete from solid_queue_ready_executions;
         insert into solid_queue_blocked_executions values (1, 1, 'default', 0, 'one', now(), now())",
    )
    .await;
    // The semaphore has expired, but its job still runs.
    f.refuses("run-now 1", "job 10 is in the way").await;
    f.run("insert into solid_queue_semaphores (key, value) values ('one', 0)").await;
    f.refuses("run-now --state blocked", "job 10 is in the way").await;
    f.refuses("release 1", "behind job 10").await;
    f.run("update solid_queue_semaphores set value = 1").await;
    f.act("run-now 1");
    f.holds(
        "scheduled_at <= now() at time zone 'UTC' from solid_queue_scheduled_executions where job_id = 1",
    )
    .await;
    f.holds("not exists (select from solid_queue_blocked_executions union all select from solid_queue_ready_executions)").await;
    f.holds("value = 1 from solid_queue_semaphores").await;
}

#[tokio::test]
async fn an_overdue_solid_queue_job_needs_the_dispatcher_only_for_its_limit() {
    let f = Fixture::of("solid-queue", "solid_queue_scheduled_executions").await;
    f.run("update solid_queue_scheduled_executions set scheduled_at = scheduled_at - interval '2 h'").await;
    f.refuses("run-now 9", "only the dispatcher").await;
    f.act("run-now 6");
    f.holds("exists (select from solid_queue_ready_executions where job_id = 6)").await;
    f.holds("not exists (select from solid_queue_scheduled_executions where job_id = 6)").await;
}

#[tokio::test]
async fn a_retry_leaves_a_solid_queue_job_that_would_stop_the_others() {
    let f = Fixture::of("solid-queue", "solid_queue_failed_executions").await;
    f.run("delete from solid_queue_failed_executions; insert into solid_queue_failed_executions values (1, 10, 'boom', now())").await;
    f.refuses("retry --all", "still has a claim").await;
    f.run(
        "delete from solid_queue_claimed_executions; update solid_queue_jobs set concurrency_key = 'one' where id = 10;
         update solid_queue_failed_executions
         set error = json_build_object('message', 'uninitialized constant ' || (select class_name from solid_queue_jobs where id = 10))",
    )
    .await;
    f.refuses("retry 10", "its class was missing").await;
    f.run(
        "update solid_queue_failed_executions
         set error = json_build_object('message', 'uninitialized constant ' || (select class_name from solid_queue_jobs where id = 10) || '::Vat')",
    )
    .await;
    f.act("retry 10");
}

#[tokio::test]
async fn a_unique_awa_job_is_made_due_only_if_it_would_get_its_key() {
    let f = Fixture::of("awa", "awa.scheduled_jobs").await;
    f.run(
        "alter table awa.scheduled_jobs add unique_key bytea; alter table awa.jobs_hot add unique_key bytea;
         create table awa.job_unique_claims as select 'k'::bytea as unique_key;
         insert into awa.scheduled_jobs (id, state, attempt, run_at, unique_key, unique_states)
         values (70, 'scheduled', 0, now() + interval '1 h', 'k', '01100000'), (71, 'scheduled', 0, now() + interval '1 h', 'k', '11100000')",
    )
    .await;
    f.refuses("run-now 70", "the same unique key").await;
    // This one holds the key itself.
    f.act("run-now 71");
}

#[tokio::test]
async fn an_older_pg_boss_gets_no_due_job_whose_key_is_taken() {
    let table = Table::of("pg-boss").await;
    table
        .sql(
            "select add_scheduled(1, 'mail'), add_failed(1, 'mail', 'boom');
             update pgboss.job set policy = 'key_strict_fifo', singleton_key = 'a'",
        )
        .await;
    let run_now = || table.run(Whole, &["job", "run-now", "--type", "mail", "--yes"]);
    let refused = run_now();
    assert!(format!("{refused:?}").contains("another job holds its key"), "{refused:?}");
    table.sql("create index job_i10 on pgboss.job_common (name, singleton_key)").await;
    assert_eq!(run_now().code, 0);
}
