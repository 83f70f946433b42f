//! Giving up jobs of libraries, and the way back.

use pgwake::sampler::Sampler;

use super::library_actions::SOLID_JOBS;
use crate::program::undo;
use crate::support::library_fixture::Fixture;
use crate::support::one_sample::figures;
use crate::support::queue::{ask, patient};

async fn list(f: &Fixture, column: &str, table: &str) -> String {
    let sql = format!("select string_agg(({column})::text, ' ' order by {column}) from {table}");
    ask(&f.client, &sql).await.unwrap_or_default()
}

fn waiting(f: &Fixture) -> u64 {
    let queue = figures(&f.db);
    queue["ready"]["value"].as_u64().unwrap() + queue["scheduled"]["value"].as_u64().unwrap()
}

#[tokio::test]
async fn given_up_jobs_come_back_by_the_printed_command_and_not_by_retrying_all() {
    for library in ["river", "solid-queue", "oban", "laravel", "delayed-job"] {
        let f = Fixture::of(library, "").await;
        f.pgwake("job retry --all --yes");
        let before = waiting(&f);
        let said = f.act("give-up --all");
        assert_eq!(waiting(&f), 0, "{library}: {said}");
        f.pgwake("job retry --all --yes");
        assert_eq!(waiting(&f), 0, "{library}");
        let undone = undo(&said);
        assert_eq!((undone.code, waiting(&f)), (0, before), "{library}: {undone:?}");
    }
}

#[tokio::test]
async fn a_watcher_takes_no_job_that_somebody_else_gave_up_for_a_failure() {
    for library in ["solid-queue", "laravel", "delayed-job", "good-job", "que"] {
        let f = Fixture::of(library, "").await;
        let mut sampler = Box::pin(Sampler::connect(patient(f.db.conninfo()))).await.unwrap();
        let before = Box::pin(sampler.sample()).await.unwrap().remove(0);
        f.act("give-up --all");
        // The ends are read less often than the counts.
        let mut after = before.clone();
        while after.activity.attempts.at() == before.activity.attempts.at() {
            assert!((after.taken_at - before.taken_at).num_seconds() < 120, "{library}");
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
            after = Box::pin(sampler.sample()).await.unwrap().remove(0);
        }
        assert!(after.counts.failed.value() > before.counts.failed.value(), "{library}");
        let failed = |sample: &pgwake::model::Sample| {
            sample.activity.attempts.value().unwrap().all.last_minute.failed
        };
        assert!(failed(&after) <= failed(&before), "{library}");
    }
}

#[tokio::test]
async fn a_flood_that_good_job_has_discarded_raises_no_warning() {
    let f = Fixture::of("good-job", "good_jobs").await;
    f.run(
        "truncate good_jobs, good_job_processes;
         insert into good_jobs (id, active_job_id, queue_name, job_class, serialized_params, scheduled_at, created_at, updated_at)
         select gen_random_uuid(), gen_random_uuid(), 'default', 'Flood', '{}', now() + '1 day', now(), now()
         from generate_series(1, 200)",
    )
    .await;
    f.act("give-up --type Flood");
    let checked = f.pgwake("check");
    assert_eq!(checked.code, 0, "{checked:?}");
}

/// Graphile Worker's tables without a worker. `add_ready` adds jobs.
async fn graphile() -> Fixture {
    Fixture::with(include_str!("../../suite/schemas/graphile-worker.sql"), "graphile_worker._private_jobs")
        .await
}

#[tokio::test]
async fn a_dead_queue_stays_critical_when_the_flood_behind_its_first_jobs_is_given_up() {
    let f = graphile().await;
    f.run("select add_ready(4, 'mail', '30 min'); select add_ready(300, 'flood', '20 min')").await;
    let mut sampler = Box::pin(Sampler::connect(patient(f.db.conninfo()))).await.unwrap();
    Box::pin(sampler.sample()).await.unwrap();
    f.act("give-up --type flood");
    let seen = Box::pin(sampler.sample()).await.unwrap().remove(0).activity;
    assert_eq!((seen.line, seen.pace.unwrap().last_progress), (None, None));
    let checked = f.pgwake("check");
    assert_eq!(checked.code, 2, "{checked:?}");
}

/// A library's tables without jobs or workers. `add_ready` adds jobs.
async fn empty(library: &str, table: &'static str) -> Fixture {
    let f = Fixture::of(library, table).await;
    let file = format!("{}/tests/suite/schemas/{library}.sql", env!("CARGO_MANIFEST_DIR"));
    f.run(&std::fs::read_to_string(file).unwrap()).await;
    f
}

/// Gives up the oldest jobs of a dead queue in four steps, while a sampler watches.
async fn a_long_give_up_is_no_work(f: &Fixture) {
    for hours in [8, 6, 4, 2] {
        f.run(&format!("select add_ready(30, 'flood', '{hours} h')")).await;
    }
    f.run("select add_ready(30, 'mail', '30 min')").await;
    let mut sampler = Box::pin(Sampler::connect(patient(f.db.conninfo()))).await.unwrap();
    let began = Box::pin(sampler.sample()).await.unwrap().remove(0).taken_at;
    for hours in [7, 5, 3, 1] {
        assert!(f.act(&format!("give-up --added-before {hours}h")).contains("30 jobs given up"));
        let pace = Box::pin(sampler.sample()).await.unwrap().remove(0).activity.pace.unwrap();
        assert!(pace.last_progress < Some(began) && !pace.may_move, "before {hours}h: {pace:?}");
    }
}

#[tokio::test]
async fn messages_that_a_long_give_up_archives_are_no_work_of_pgmq() {
    a_long_give_up_is_no_work(&empty("pgmq", "pgmq.q_orders").await).await;
}

#[tokio::test]
async fn a_long_give_up_is_no_work_although_the_failed_jobs_are_too_many_to_count() {
    for f in [empty("laravel", "jobs").await, graphile().await] {
        f.run("select add_failed(10100, 'old', 'boom')").await;
        a_long_give_up_is_no_work(&f).await;
    }
}

#[tokio::test]
async fn only_messages_that_a_reader_has_archived_overtake_the_first_ones_of_pgmq() {
    for (reads, code) in [(0, 2), (1, 1)] {
        let f = empty("pgmq", "pgmq.q_orders").await;
        f.run(&format!(
            "select add_ready(4, 'mail', '30 min'); select add_ready(300, 'flood', '20 min');
             update pgmq.q_orders set read_ct = 1, vt = now() + '1 h' where enqueued_at > now() - interval '25 min' and {reads} = 1;
             with gone as (delete from pgmq.q_orders where enqueued_at > now() - interval '25 min' returning *)
             insert into pgmq.a_orders (msg_id, read_ct, vt) select msg_id, read_ct, vt from gone"
        ))
        .await;
        let checked = f.pgwake("check");
        assert_eq!(checked.code, code, "{checked:?}");
    }
}

#[tokio::test]
async fn graphile_jobs_come_back_to_their_place_with_their_error_unless_their_key_was_taken() {
    let f = graphile().await;
    f.run(
        "select add_ready(3, 'step', '10 min');
         update graphile_worker._private_jobs set key = 'key ' || id, last_error = case id when 2 then 'boom' end",
    )
    .await;
    let said = f.act("give-up --all");
    // This is what add_job does to a failed job when it adds another with that key.
    f.run("update graphile_worker._private_jobs set key = null where id = 3").await;
    let undone = undo(&said);
    assert!(undone.code == 1 && undone.err.contains("1 job left alone"), "{undone:?}");
    f.is(1, "is_available and run_at < now() - interval '10 min' and last_error is null").await;
    f.is(2, "is_available and last_error = 'boom'").await;
    f.is(3, "not is_available").await;
}

#[tokio::test]
async fn pgmq_archives_messages_and_says_that_there_is_no_way_back() {
    let f = Fixture::of("pgmq", "pgmq.q_orders").await;
    assert!(f.act("give-up --all --dry-run").contains("pgwake can't undo this"));
    let said = f.act("give-up --all");
    assert!(!said.contains("to undo this") && said.contains("; pgwake can't undo this"), "{said}");
    assert_eq!(list(&f, "msg_id", "pgmq.q_orders").await, "10 11");
    f.refuses("give-up 10", "--live").await;
    f.act("give-up 10 --live");
    assert_eq!(list(&f, "(message ->> 'order')::int", "pgmq.a_orders").await, "1 2 3 4 5 6 7 8 9 10 12 13");
}

#[tokio::test]
async fn laravel_jobs_of_batches_and_chains_stay() {
    let f = Fixture::of("laravel", "jobs").await;
    for (id, command) in [
        (1, r#"s:7:"batchId";s:2:"b1";"#),
        (2, r#"s:7:"chained";a:1:{i:0;s:1:"x";}"#),
        (3, r#"s:7:"batchId";N;s:7:"chained";a:0:{}"#),
    ] {
        let data = format!("json_build_object('command', '{command}'::text)");
        f.run(&format!("update jobs set payload = rtrim(payload, '}}') || ',\"data\":' || {data} || '}}' where id = {id}")).await;
    }
    f.refuses("give-up 1", "batch").await;
    f.refuses("give-up 2", "chain").await;
    f.refuses("give-up 10 --live", "stop the workers").await;
    let preview = f.act("give-up 3 --dry-run");
    assert!(preview.contains("cache") && preview.contains("queue:retry all"), "{preview}");
    f.pgwake("job give-up --all --yes");
    assert_eq!(list(&f, "id", "jobs").await, "1 2 10 11");
}

#[tokio::test]
async fn a_solid_queue_job_passes_its_slot_to_the_next_blocked_job_or_gives_it_back() {
    let f = Fixture::of("solid-queue", SOLID_JOBS).await;
    f.run(
        "create table solid_queue_semaphores (id bigserial primary key, key varchar not null unique,
           value int not null, expires_at timestamp not null, created_at timestamp not null, updated_at timestamp not null);
         update solid_queue_jobs set concurrency_key = 'one' where id in (1, 2, 3);
         insert into solid_queue_semaphores (key, value, expires_at, created_at, updated_at)
         select 'one', 0, created_at + interval '1 hour', created_at, created_at from solid_queue_jobs where id = 1;
         with blocked as (delete from solid_queue_ready_executions where job_id in (2, 3) returning *)
         insert into solid_queue_blocked_executions (job_id, queue_name, concurrency_key, expires_at, created_at)
         select job_id, queue_name, 'one', created_at + interval '1 hour', created_at from blocked",
    )
    .await;
    for (id, ready, blocked, free) in [(1, "2 4 5", "3", "0"), (3, "2 4 5", "", "0"), (2, "4 5", "", "1")] {
        f.act(&format!("give-up {id}"));
        assert_eq!(list(&f, "job_id", "solid_queue_ready_executions").await, ready);
        assert_eq!(list(&f, "job_id", "solid_queue_blocked_executions").await, blocked);
        assert_eq!(list(&f, "value", "solid_queue_semaphores").await, free);
    }
    assert_eq!(list(&f, "job_id", "solid_queue_failed_executions").await, "1 2 3 12 13 14");

    // Jobs may be ready without a slot, as after their semaphore has expired. The limit may be 1.
    f.run("update solid_queue_jobs set concurrency_key = 'one' where id in (4, 5)").await;
    f.act("give-up 4 5");
    assert_eq!(list(&f, "value", "solid_queue_semaphores").await, "1");
}

#[tokio::test]
async fn solid_queue_jobs_that_run_or_belong_to_a_batch_stay() {
    let f = Fixture::of("solid-queue", SOLID_JOBS).await;
    f.run("alter table solid_queue_jobs add batch_id bigint; update solid_queue_jobs set batch_id = 1 where id = 1").await;
    f.refuses("give-up 1", "SolidQueue::Job#discard").await;
    f.refuses("give-up 10 --live", "end its worker process").await;
}

#[tokio::test]
async fn a_unique_laravel_job_stays_whether_its_payload_or_the_cache_shows_its_lock() {
    let f = Fixture::of("laravel", "jobs").await;
    f.run(
        r#"update jobs set payload = rtrim(payload, '}') || ',"illuminate:log:context":{"hidden":{"laravel_unique_job_key":"x"}}}'
           where id = 1;
           update jobs set payload = replace(payload, 'Mail', 'Sync') where id = 2;
           create table cache_locks (key varchar primary key, owner varchar, expiration int);
           insert into cache_locks values ('shop_laravel_unique_job:App\Jobs\Sync:7', 'a', extract(epoch from now()) + 86400)"#,
    )
    .await;
    f.refuses("give-up 1", "unique job").await;
    f.refuses("give-up 2", "unique job").await;
    f.act("give-up 3");
}

#[tokio::test]
async fn a_good_job_of_a_batch_stays() {
    let f = Fixture::of("good-job", "good_jobs").await;
    f.run("update good_jobs set batch_id = gen_random_uuid()").await;
    f.refuses("give-up 00000000-0000-4000-8000-000000000001", "batch").await;
}

#[tokio::test]
async fn a_job_counts_as_given_up_by_its_profile_and_not_by_the_words_of_its_error() {
    let f = graphile().await;
    f.run(
        "select add_failed(2, 'mail', 'Manually marked as failed'); select add_failed(1, 'mail', 'boom')",
    )
    .await;
    let found = f.pgwake("job failures --json");
    let causes = |given_up: bool| found.out.matches(&format!("\"given_up\": {given_up}")).count();
    assert_eq!((causes(true), causes(false)), (1, 1), "{found:?}");
}

/// The names and the forms of values are those of `CallQueuedListener`, `UniqueLock` and `InteractsWithUniqueJobs`.
#[tokio::test]
async fn a_laravel_listener_or_the_child_of_a_unique_job_is_not_unique_itself() {
    let hashed = "0123456789abcdef0123456789abcdef";
    for (name, command, lock, is_unique) in [
        ("Listener", r#"s:14:"shouldBeUnique";b:0;s:8:"uniqueId";N;s:9:"uniqueFor";N;"#, None, false),
        ("Listener", r#"s:14:"shouldBeUnique";b:1;s:8:"uniqueId";N;s:9:"uniqueFor";i:0;"#, None, true),
        (r"App\Sync", r#"s:15:"uniqueLockOwner";s:16:"aaaaaaaaaaaaaaaa";"#, None, true),
        (r"App\Sync", "", Some(r"App\Sync"), true),
        (r"App\Sync", "", Some(r"App\SyncAll"), false),
        (r"App\Sync", "", Some(hashed), false),
        ("a name of its own", "", Some(hashed), true),
    ] {
        let f = Fixture::of("laravel", "jobs").await;
        let mut payload = serde_json::json!({ "displayName": name, "data": { "commandName": r"App\Sync", "command": command } });
        if let Some(lock) = lock {
            let key = format!("s:9:\"laravel_unique_job:{lock}:7\";");
            payload["illuminate:log:context"] =
                serde_json::json!({ "hidden": { "laravel_unique_job_key": key } });
        }
        f.run(&format!("update jobs set payload = '{payload}' where id = 1")).await;
        if is_unique {
            f.refuses("give-up 1", "unique job").await;
        } else {
            f.act("give-up 1");
        }
    }
}

#[tokio::test]
async fn a_hung_workflow_of_an_older_dbos_gets_advice_that_works() {
    let tables = "create schema dbos;
        create table dbos.workflow_status (workflow_uuid text primary key, status text, name text, error text, queue_name text,
          priority int, executor_id text, application_version text, recovery_attempts bigint, created_at bigint, updated_at bigint,
          owner_xid text, deduplication_id text, delay_until_epoch_ms bigint, started_at_epoch_ms bigint,
          workflow_deadline_epoch_ms bigint, completed_at bigint);
        insert into dbos.workflow_status (workflow_uuid, status, created_at) values ('hung', 'PENDING', 1e12)";
    let f = Fixture::with(tables, "dbos.workflow_status").await;
    f.refuses("give-up hung --live", "dbos workflow cancel").await;
}
