//! Ids, counters and sessions that only look like work.

use pgwake::model::Sample;
use pgwake::queue::profile::Profile;
use pgwake::sampler::{Sampler, Setup};

use crate::support::library::database_of;
use crate::support::own_table::Own;
use crate::support::queue::{conninfo, run as sql};
use crate::support::{DEADLINE, wait_until};

const LARAVEL: &str = r#"
create table jobs (id bigserial primary key, queue varchar(255) not null default 'default',
  payload text not null default '{"displayName":"Mail"}', attempts smallint not null default 0, reserved_at int,
  available_at int not null default extract(epoch from now()) - 120, created_at int not null default extract(epoch from now()) - 120);
create table failed_jobs (id bigserial primary key, uuid varchar(255) not null unique, connection text not null, queue text not null,
  payload text not null, exception text not null, failed_at timestamp(0) not null default now());
insert into jobs (attempts) select 0 from generate_series(1, 20);"#;

/// A failure keeps `claimed_at`, so the lease is its delay.
const OUTBOX: &str = "
create table tasks (id bigserial primary key, item bigint not null default 1, attempts int not null default 0, claimed_at timestamptz,
  failed_at timestamptz, last_error text not null default '', created_at timestamptz not null default now());";

async fn watch(own: &Own) -> Sampler {
    watch_with(own, Vec::new()).await
}

async fn watch_tasks(own: &Own) -> Sampler {
    watch_with(own, vec![Profile::find(&own.suggested()).unwrap()]).await
}

async fn watch_with(own: &Own, profiles: Vec<Profile>) -> Sampler {
    let mut setup = Setup { profiles, ..Setup::new(conninfo(own.db.conninfo())) };
    setup.sampling.probe_timeout = std::time::Duration::from_secs(8);
    let mut sampler = Sampler::connect(setup).await.unwrap();
    sampler.sample().await.unwrap();
    sampler
}

async fn after(own: &Own, sampler: &mut Sampler, change: &str) -> Sample {
    own.execute(change).await;
    sampler.sample().await.unwrap().remove(0)
}

fn has_moved(sample: &Sample) -> bool {
    sample.activity.pace.as_ref().unwrap().last_progress.is_some()
}

#[tokio::test]
async fn upserts_and_a_purge_are_no_progress_but_a_claim_is() {
    let own = Own::new(LARAVEL).await;
    let mut sampler = watch(&own).await;
    for _ in 0..4 {
        let sample = after(
            &own,
            &mut sampler,
            "update jobs set available_at = available_at + 25; select nextval('jobs_id_seq')",
        )
        .await;
        assert!(!has_moved(&sample));
        assert_eq!(sample.flow.done.current(), Some(&0.0));
        assert!(sample.activity.line.unwrap().others_s > Some(119.0));
    }
    assert!(!has_moved(&after(&own, &mut sampler, "delete from jobs where id <= 5").await));
    assert!(has_moved(&after(&own, &mut sampler, "update jobs set attempts = 1").await));
}

#[tokio::test]
async fn a_sequence_with_steps_or_a_cache_counts_no_arrivals() {
    for option in ["increment 50", "cache 50"] {
        let own = Own::new(&format!(
            "{LARAVEL} alter sequence jobs_id_seq {option}; create table more () inherits (jobs)"
        ))
        .await;
        let mut sampler = watch(&own).await;
        let sample = after(&own, &mut sampler, "insert into more default values").await;
        assert_eq!(sample.activity.seen_ends.unwrap().arrived, 1, "{option}");
    }
}

#[tokio::test]
async fn a_session_that_only_reads_the_table_is_no_worker() {
    let own = Own::new(LARAVEL).await;
    let client = own.db.connect().await;
    for (statement, workers) in [
        ("select min(available_at) from jobs where reserved_at is null", 0),
        ("select * from jobs where reserved_at is null order by id limit 1", 0),
        ("select * from jobs where reserved_at is null order by id limit 1 for update", 1),
    ] {
        sql(&client, statement).await;
        let sample = watch(&own).await.sample().await.unwrap().remove(0);
        assert_eq!(sample.activity.sessions.value().unwrap().workers, workers, "{statement}");
    }
}

#[tokio::test]
async fn a_session_that_only_adds_jobs_and_notifies_is_no_worker() {
    let own =
        Own::new(&format!("{OUTBOX} insert into tasks (created_at) values (now() - interval '1 min')"))
            .await;
    let client = own.db.connect().await;
    for (statement, workers) in [
        ("select pg_notify('tasks', '')", 0),
        ("notify tasks", 0),
        (
            "/* app */ insert into tasks (id) values (1) on conflict (id) do update set item = 2; notify tasks",
            0,
        ),
        ("update tasks set claimed_at = null; notify tasks", 1),
    ] {
        sql(&client, statement).await;
        let sample = watch_tasks(&own).await.sample().await.unwrap().remove(0);
        assert_eq!(sample.activity.sessions.value().unwrap().workers, workers, "{statement}");
    }
}

#[tokio::test]
async fn a_held_row_that_gains_an_error_has_failed_and_one_with_an_old_error_has_not() {
    let own = Own::new(&format!(
        "{OUTBOX} insert into tasks (attempts, claimed_at, failed_at, last_error) values (3, now(), now(), 'too large');
         insert into tasks (last_error) values ('before a retry by hand'), ('')"
    ))
    .await;
    let mut sampler = watch_tasks(&own).await;
    own.execute("update tasks set claimed_at = now() where id > 1; update tasks set attempts = 1, last_error = '502' where id = 3").await;
    let began = std::time::Instant::now();
    let sample = loop {
        let sample = sampler.sample().await.unwrap().remove(0);
        if sample.activity.attempts.current().is_some_and(|it| it.all.retrying > 0) {
            break sample;
        }
        assert!(began.elapsed() < DEADLINE, "{:?}", sample.activity.attempts);
        tokio::time::sleep(std::time::Duration::from_millis(300)).await;
    };
    assert_eq!(sample.activity.attempts.current().unwrap().all.retrying, 1);
    assert_eq!(sample.counts.running.current(), Some(&2));
}

#[tokio::test]
async fn doctor_gives_a_reader_the_grants_that_it_lacks() {
    let own = Own::new(LARAVEL).await;
    let role = format!("{}_reader", own.db.name);
    own.execute(&format!("create role {role} login; grant select on jobs to {role}")).await;
    let reader = format!("{} user={role}", own.db.conninfo());
    let doctor = || crate::program::run(&["doctor", "-d", &reader], &[], "").out;
    for grant in [
        "select on public.failed_jobs",
        "select on sequence public.jobs_id_seq",
        "update, delete on public.jobs",
    ] {
        let said = doctor();
        assert!(said.contains(grant) && !said.contains("can watch and change jobs"), "{said}");
        own.execute(&format!("grant {grant} to {role}")).await;
    }
}

#[tokio::test]
async fn inserts_that_were_rolled_back_are_neither_arrivals_nor_done_jobs() {
    let own =
        Own::new(&format!("{LARAVEL} alter table jobs set (autovacuum_enabled = off); delete from jobs"))
            .await;
    // A session reports its statistics when it ends, at the latest.
    let change = async |statements: &str, reported: &str| {
        sql(&own.db.connect().await, statements).await;
        let counters =
            "select n_tup_ins || ' ' || n_tup_del from pg_stat_user_tables where relname = 'jobs'";
        wait_until(reported, DEADLINE, async || (own.text(counters).await == reported).then_some(())).await;
    };
    let insert = "insert into jobs (attempts) select 0 from generate_series(1, 30)";
    change("select 1", "20 20").await;
    let mut sampler = watch(&own).await;
    change(&format!("begin; {insert}; rollback"), "50 20").await;
    let flow = sampler.sample().await.unwrap().remove(0).flow;
    assert_eq!([flow.arrived.current(), flow.done.current()], [Some(&0.0); 2]);
    change(&format!("{insert}; delete from jobs"), "80 50").await;
    let sample = sampler.sample().await.unwrap().remove(0);
    assert_eq!(sample.activity.seen_ends.unwrap().lately.succeeded, 30);
}

#[tokio::test]
async fn inserts_that_a_constraint_refuses_are_neither_arrivals_nor_done_jobs() {
    let own = Own::new(&format!("{LARAVEL} delete from jobs")).await;
    let mut sampler = watch(&own).await;
    let producer = own.db.connect().await;
    wait_until("rates of 0", DEADLINE, async || {
        producer.batch_execute("insert into jobs (payload) values (null)").await.unwrap_err();
        let flow = sampler.sample().await.unwrap().remove(0).flow;
        ([flow.arrived.current(), flow.done.current()] == [Some(&0.0); 2]).then_some(())
    })
    .await;
    wait_until("done jobs", DEADLINE, async || {
        sql(&producer, "insert into jobs default values; delete from jobs").await;
        let flow = sampler.sample().await.unwrap().remove(0).flow;
        (flow.done.current() > Some(&0.0)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_quiet_check_weighs_rare_failures_against_the_jobs_that_left_before_it() {
    let own = Own::new(&format!(
        "{LARAVEL} alter table jobs set (autovacuum_enabled = off); delete from jobs;
         insert into failed_jobs (uuid, connection, queue, payload, exception, failed_at)
         select n, 'database', 'default', '{{}}', 'Refused', now() - n * interval '55 s' from generate_series(22, 1, -1) n"
    ))
    .await;
    let reported = async |rows: &str| {
        let inserted = "select n_tup_ins::text from pg_stat_user_tables where relname = 'jobs'";
        wait_until(rows, DEADLINE, async || (own.text(inserted).await == rows).then_some(())).await;
    };
    let check =
        |args: &[&str]| crate::program::run(&[&["check", "-d", own.db.conninfo()], args].concat(), &[], "");
    reported("20").await;
    own.execute("vacuum jobs").await;
    own.execute(
        "insert into jobs (queue, available_at) select 'other', extract(epoch from now()) + 3600 from generate_series(1, 100)",
    )
    .await;
    reported("120").await;
    let while_they_wait = check(&[]);
    assert_eq!(while_they_wait.code, 1, "{while_they_wait:?}");
    own.execute(
        "update jobs set attempts = 1, available_at = created_at, reserved_at = extract(epoch from now())",
    )
    .await;
    let while_they_run = check(&[]);
    assert!(while_they_run.code == 1 && while_they_run.out.contains("failed lately"), "{while_they_run:?}");
    own.execute("delete from jobs").await;
    let when_done = check(&[]);
    assert_eq!(when_done.code, 0, "{when_done:?}");
    let of_failing_queue = check(&["--queue", "default"]);
    assert_eq!(of_failing_queue.code, 1, "{of_failing_queue:?}");
}

#[tokio::test]
async fn jobs_that_wait_in_a_pause_are_not_done() {
    let own = Own { db: database_of("solid-queue").await };
    let add = "with jobs as (
                 insert into solid_queue_jobs (queue_name, class_name, scheduled_at, created_at, updated_at)
                 select 'held', 'Mail', now(), now(), now() from generate_series(1, 100) returning *)
               insert into solid_queue_ready_executions (job_id, queue_name, created_at)
               select id, queue_name, created_at from jobs";
    own.execute(&format!("delete from solid_queue_jobs; delete from solid_queue_pauses; {add}")).await;
    let mut sampler = watch(&own).await;
    let pause = "insert into solid_queue_pauses (queue_name, created_at) values ('held', now())";
    for (change, paused) in [(pause, 100), (add, 200), (add, 300)] {
        let sample = after(&own, &mut sampler, change).await;
        assert_eq!(sample.counts.paused.as_ref().and_then(|jobs| jobs.current()), Some(&paused));
        assert_eq!(sample.flow.done.current(), Some(&0.0), "{paused} paused");
        assert!(!has_moved(&sample), "{paused} paused");
    }
    let of_paused_queue = own.run(&["status", "--queue", "held"]);
    assert_eq!((of_paused_queue.code, of_paused_queue.err.as_str()), (0, ""));
}

const FEEDS: &str = "
create table tasks (id bigserial primary key, payload jsonb, next_run_at timestamptz, running_since timestamptz, last_run_at timestamptz,
  last_error text, consecutive_failures int not null default 0, created_at timestamptz default now() - interval '9 days');
insert into tasks (next_run_at, last_run_at) select now() - interval '2 min', now() - interval '1 hour' from generate_series(1, 5);";

#[tokio::test]
async fn a_new_due_time_is_work_only_after_a_run_that_did_not_fail() {
    let own = Own::new(FEEDS).await;
    assert!(own.ok(&["profile", "suggest", "tasks"]).contains("locked_at = \"running_since\""));
    let mut sampler = watch_tasks(&own).await;
    for (id, change, is_work) in [
        (1, "payload = null", false),
        (2, "last_run_at = now(), last_error = 'timeout'", false),
        (3, "last_run_at = now(), consecutive_failures = 1", false),
        (4, "last_run_at = now()", true),
    ] {
        let change = format!("update tasks set next_run_at = now() + '1 hour', {change} where id = {id}");
        let pace = after(&own, &mut sampler, &change).await.activity.pace.unwrap();
        assert_eq!(pace.last_progress.is_some() && pace.only_restarts_since.is_none(), is_work, "{change}");
    }
}
