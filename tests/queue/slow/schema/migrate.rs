//! The schema: migrations, constraints, and the SQL functions for producers.

use crate::support;
use std::time::{Duration, Instant};

use crate::support::database;
use crate::support::figures::{report_time, sized};
use crate::support::notifications::Ears;
use crate::support::queue::{
    ask, by_hand, conninfo, migrated, number, open_profile, refusal, run, session_for,
};
use pgwake::postgres::{Purpose, Session};
use pgwake::queue::{migrate, migrations};

const CHECK: &str = "23514";

/// The schema version after the newest migration.
const NEWEST: i64 = 17;

const TABLES: &str = "select string_agg(c.relname, ' ' order by c.relname) from pg_class c
    where c.relnamespace = 'pgwake'::regnamespace and c.relkind = 'r' and c.relname <> 'schema_history'";

#[tokio::test]
async fn migrating_creates_everything_and_doing_it_again_changes_nothing() {
    let db = database().await;
    let session = session_for(&db, Purpose::Command).await;
    let first = migrate(&session).await.unwrap();
    assert_eq!(first.applied.len(), migrations().len());
    assert_eq!(first.version, NEWEST);
    let client = db.connect().await;
    assert_eq!(ask(&client, TABLES).await.unwrap(), "actions jobs outbox pauses releases scratch workers");
    run(&client, "select pgwake.enqueue('mail')").await;

    let second = migrate(&session).await.unwrap();
    assert_eq!(second.applied, Vec::<String>::new());
    assert_eq!(second.version, NEWEST);
    assert_eq!(number(&client, "select count(*) from pgwake.jobs").await, 1, "rows are left alone");
}

#[tokio::test]
async fn two_migrations_at_the_same_moment_both_succeed() {
    let db = database().await;
    let one = session_for(&db, Purpose::Command).await;
    let other = session_for(&db, Purpose::Command).await;
    let (one, other) = tokio::join!(migrate(&one), migrate(&other));
    let (one, other) = (one.unwrap(), other.unwrap());
    assert_eq!(
        one.applied.len() + other.applied.len(),
        migrations().len(),
        "each is applied once: {one:?} {other:?}"
    );
    assert_eq!((one.version, other.version), (NEWEST, NEWEST));
}

#[tokio::test]
async fn a_migration_that_fails_leaves_nothing_half_done() {
    let db = database().await;
    let client = db.connect().await;
    // The third migration fails because this table already exists.
    run(&client, "create schema pgwake; create table pgwake.scratch ()").await;
    let session = session_for(&db, Purpose::Command).await;
    let refused = migrate(&session).await.unwrap_err();
    assert_eq!(refused.sqlstate(), Some("42P07"), "{refused}");
    assert!(!refused.to_string().contains('\n'));
    assert_eq!(ask(&client, TABLES).await.unwrap(), "scratch");
    run(&client, "drop table pgwake.scratch").await;
    assert_eq!(migrate(&session).await.unwrap().applied.len(), migrations().len(), "the lock was let go");
}

#[tokio::test]
async fn the_migrations_can_be_run_by_hand_in_the_simple_protocol() {
    let db = database().await;
    let client = db.connect().await;
    for (name, sql) in migrations() {
        by_hand(&client, &sql).await.unwrap_or_else(|e| panic!("{name}: {e:?}"));
    }
    assert_eq!(ask(&client, TABLES).await.unwrap(), "actions jobs outbox pauses releases scratch workers");
    run(&client, "select pgwake.enqueue('mail'); select pgwake.publish('orders', 'k')").await;
}

#[tokio::test]
async fn a_job_has_a_complete_lease_if_and_only_if_it_is_running() {
    let db = migrated().await;
    let client = db.connect().await;
    let tables = [
        (
            "jobs",
            "job_type",
            "finished_at",
            [("ready", false), ("running", false), ("done", true), ("failed", true)],
        ),
        (
            "outbox",
            "topic",
            "sent_at",
            [("PENDING", false), ("PROCESSING", false), ("SENT", true), ("FAILED", false)],
        ),
    ];
    for (table, kind, date, states) in tables {
        for (place, (state, dated)) in states.into_iter().enumerate() {
            for set in 0..8 {
                let part = |bit: i32, value: &'static str| if set & bit == 0 { "null" } else { value };
                let insert = format!(
                    "insert into pgwake.{table} ({kind}, status, locked_by, locked_until, lease_token, {date})
                     values ('x', '{state}', {}, {}, {}, {})",
                    part(1, "'w'"),
                    part(2, "now()"),
                    part(4, "gen_random_uuid()"),
                    if dated { "now()" } else { "null" },
                );
                let whole = if place == 1 { 7 } else { 0 };
                if set == whole {
                    run(&client, &insert).await;
                } else {
                    assert_eq!(refusal(&client, &insert).await, CHECK, "{insert}");
                }
            }
            // The finish time must be set in exactly the states that have one.
            let lease = if place == 1 { "'w', now(), gen_random_uuid()" } else { "null, null, null" };
            let wrong = format!(
                "insert into pgwake.{table} ({kind}, status, locked_by, locked_until, lease_token, {date})
                 values ('x', '{state}', {lease}, {})",
                if dated { "null" } else { "now()" },
            );
            assert_eq!(refusal(&client, &wrong).await, CHECK, "{wrong}");
        }
        let unknown = format!("insert into pgwake.{table} ({kind}, status) values ('x', 'other')");
        assert_eq!(refusal(&client, &unknown).await, CHECK);
    }
    // Clearing only part of a lease is rejected too.
    for half in ["locked_until = null", "lease_token = null"] {
        let update = format!("update pgwake.jobs set {half} where status = 'running'");
        assert_eq!(refusal(&client, &update).await, CHECK, "{half}");
    }
}

#[tokio::test]
async fn releases_are_append_only() {
    let db = migrated().await;
    let client = db.connect().await;
    run(
        &client,
        "insert into pgwake.releases (operator, how, reason, ledger, job_id, holder, lease_token, locked_until, was_expired)
         values ('o', 'one', 'r', 'jobs', '1', 'h', 't', now(), true)",
    )
    .await;
    for change in [
        "update pgwake.releases set reason = 'other'",
        "delete from pgwake.releases",
        "truncate pgwake.releases",
    ] {
        assert_eq!(refusal(&client, change).await, "42501", "{change}");
    }
    assert_eq!(ask(&client, "select reason from pgwake.releases").await.unwrap(), "r");
}

#[tokio::test]
async fn enqueue_takes_plain_literals_names_and_typed_values() {
    let db = migrated().await;
    let client = db.connect().await;
    for call in [
        "pgwake.enqueue('mail')",
        r#"pgwake.enqueue('mail', '{"a":1}')"#,
        r#"pgwake.enqueue('mail', '{"a":1}', '2030-01-01')"#,
        r#"pgwake.enqueue(job_type => 'mail', payload => '{"a":1}')"#,
        "pgwake.enqueue(job_type => 'mail', run_at => now() + interval '1 hour')",
        "pgwake.enqueue('mail'::text, jsonb_build_object('a', 1), now())",
        "pgwake.enqueue('mail', null, null)",
    ] {
        let id = ask(&client, &format!("select {call}")).await.unwrap_or_else(|| panic!("{call}"));
        let row =
            format!("select job_type || ' ' || status || ' ' || attempts from pgwake.jobs where id = {id}");
        assert_eq!(ask(&client, &row).await.unwrap(), "mail ready 0", "{call}");
    }
    assert_eq!(number(&client, r#"select count(*) from pgwake.jobs where payload = '{"a":1}'"#).await, 4);
    assert_eq!(number(&client, "select count(*) from pgwake.jobs where run_at > now()").await, 2);
    assert_eq!(
        number(&client, r#"select count(*) from pgwake.jobs where run_at is null or payload is null"#)
            .await,
        0
    );
}

#[tokio::test]
async fn publish_takes_plain_literals_names_and_typed_values() {
    let db = migrated().await;
    let client = db.connect().await;
    for call in [
        "pgwake.publish('orders', 'k')",
        "pgwake.publish('orders', null)",
        r#"pgwake.publish('orders', 'k', '{"a":1}')"#,
        r#"pgwake.publish(topic => 'orders', key => 'k', payload => '{"a":1}')"#,
        "pgwake.publish('orders'::text, 'k'::text, jsonb_build_object('a', 1))",
    ] {
        let id = ask(&client, &format!("select {call}")).await.unwrap_or_else(|| panic!("{call}"));
        let row =
            format!("select topic || ' ' || status || ' ' || attempts from pgwake.outbox where id = {id}");
        assert_eq!(ask(&client, &row).await.unwrap(), "orders PENDING 0", "{call}");
    }
    assert_eq!(number(&client, r#"select count(*) from pgwake.outbox where payload = '{"a":1}'"#).await, 3);
    assert_eq!(number(&client, "select count(*) from pgwake.outbox where key = 'k'").await, 4);
}

#[tokio::test]
async fn many_jobs_in_one_commit_are_one_notification_of_at_most_128_bytes() {
    let db = migrated().await;
    let client = db.connect().await;
    let ears = Ears::on(db.conninfo(), &["pgwake_work", "pgwake_outbox"]).await;
    run(&client, "begin; select pgwake.enqueue('mail') from generate_series(1, 1000); commit").await;
    let heard = ears.take().await;
    assert_eq!(heard.len(), 1, "{heard:?}");
    assert_eq!(heard[0].0, "pgwake_work");
    assert!(heard[0].1.len() <= 128, "{heard:?}");
    assert_eq!(number(&client, "select count(*) from pgwake.jobs").await, 1000);

    run(&client, "select pgwake.publish('orders', 'k', jsonb_build_object('secret', repeat('x', 9000)))")
        .await;
    let heard = ears.take().await;
    assert_eq!(heard.len(), 1, "{heard:?}");
    assert_eq!(heard[0].0, "pgwake_outbox");
    assert!(heard[0].1.len() <= 128 && !heard[0].1.contains('x'), "{heard:?}");
}

#[tokio::test]
async fn business_row_job_and_wake_up_commit_together_or_not_at_all() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "create table orders (id int primary key)").await;
    let ears = Ears::on(db.conninfo(), &["pgwake_work", "pgwake_outbox"]).await;
    let both = "insert into orders values (1); select pgwake.enqueue('mail'); select pgwake.publish('orders', '1')";
    let counts = "select concat_ws(' ', (select count(*) from orders), (select count(*) from pgwake.jobs),
                                   (select count(*) from pgwake.outbox))";

    run(&client, &format!("begin; {both}")).await;
    let outside = db.connect().await;
    assert_eq!(ask(&outside, counts).await.unwrap(), "0 0 0");
    assert_eq!(ears.take().await, [], "nothing is heard before the commit");
    run(&client, "rollback").await;
    assert_eq!(ask(&outside, counts).await.unwrap(), "0 0 0");
    assert_eq!(ears.take().await, [], "a rolled-back change wakes nobody");

    // An error later in the transaction also rolls everything back.
    assert_eq!(refusal(&client, &format!("begin; {both}; insert into orders values (1)")).await, "23505");
    run(&client, "rollback").await;
    assert_eq!(ask(&outside, counts).await.unwrap(), "0 0 0");
    assert_eq!(ears.take().await, []);

    run(&client, &format!("begin; {both}; commit")).await;
    assert_eq!(ask(&outside, counts).await.unwrap(), "1 1 1");
    let mut heard: Vec<String> = ears.take().await.into_iter().map(|(channel, _)| channel).collect();
    heard.sort();
    assert_eq!(heard, ["pgwake_outbox", "pgwake_work"]);
}

#[tokio::test]
async fn the_array_forms_add_many_in_order_with_one_wake_up() {
    let db = migrated().await;
    let client = db.connect().await;
    let ears = Ears::on(db.conninfo(), &["pgwake_work", "pgwake_outbox"]).await;
    let ids = "select array_agg(id) = array_agg(id order by id) from";
    for call in [
        r#"pgwake.enqueue_many('{mail,fax}', array['{"n":1}', '{"n":2}']::jsonb[])"#,
        r#"pgwake.enqueue_many(array['mail','fax'], array['{"n":1}','{"n":2}']::jsonb[], array[now(), null])"#,
        r#"pgwake.enqueue_many(job_types => '{mail,fax}', payloads => '{"{\"n\":1}","{\"n\":2}"}')"#,
    ] {
        assert_eq!(ask(&client, &format!("{ids} {call} as id")).await.unwrap(), "true", "{call}");
        assert_eq!(ears.take().await.len(), 1, "{call}");
    }
    let rows = "select string_agg(job_type || (payload ->> 'n'), ' ' order by id) from pgwake.jobs";
    assert_eq!(ask(&client, rows).await.unwrap(), "mail1 fax2 mail1 fax2 mail1 fax2");

    let call = r#"pgwake.publish_many('{a,b}', array['k', null], array['{"n":1}', '{"n":2}']::jsonb[])"#;
    assert_eq!(ask(&client, &format!("{ids} {call} as id")).await.unwrap(), "true");
    assert_eq!(ears.take().await.len(), 1);
    let rows = "select string_agg(concat(topic, key, payload ->> 'n'), ' ' order by id) from pgwake.outbox";
    assert_eq!(ask(&client, rows).await.unwrap(), "ak1 b2");

    run(&client, "select pgwake.enqueue_many('{}', '{}'); select pgwake.publish_many('{}', '{}', '{}')")
        .await;
    assert_eq!(ears.take().await, [], "nothing came in, nobody is woken");
}

#[tokio::test]
async fn arrays_that_differ_in_length_are_refused_and_nothing_is_added() {
    let db = migrated().await;
    let client = db.connect().await;
    for call in [
        "pgwake.enqueue_many('{a,b}', '{null}')",
        "pgwake.enqueue_many('{a}', '{null,null}')",
        "pgwake.enqueue_many('{a}', '{null}', '{now,now}')",
        "pgwake.enqueue_many('{a}', null)",
        "pgwake.enqueue_many(null, '{null}')",
        "pgwake.publish_many('{a,b}', '{k}', '{null,null}')",
        "pgwake.publish_many('{a}', '{k,k}', '{null}')",
        "pgwake.publish_many('{a}', '{k}', '{null,null}')",
        "pgwake.publish_many('{a}', null, '{null}')",
    ] {
        assert_eq!(refusal(&client, &format!("select {call}")).await, "2202E", "{call}");
    }
    let rows = "select (select count(*) from pgwake.jobs) + (select count(*) from pgwake.outbox)";
    assert_eq!(number(&client, rows).await, 0);
}

/// Reverts the schema to the last release, with a constraint that calls a user's function instead of the built-in one.
const LAST_RELEASE: &str = "
    create function public.num_nonnulls(text, timestamptz, uuid) returns int language sql immutable
        as 'select pg_catalog.num_nonnulls($1, $2, $3)';
    alter table pgwake.jobs drop constraint jobs_lease_whole, add constraint jobs_lease_whole check (
        public.num_nonnulls(locked_by, locked_until, lease_token) = case status when 'running' then 3 else 0 end);
    alter table pgwake.jobs drop column idempotency_key;
    alter table pgwake.outbox drop column idempotency_key, drop column expiries;
    drop index pgwake.jobs_ready_by_type, pgwake.outbox_pending_by_topic;
    drop function pgwake.complete_job, pgwake.complete_message cascade;
    delete from pgwake.schema_history where version > 6";

/// Waits until an index build is blocked by an old snapshot, and returns the pid of its session.
async fn until_building(client: &tokio_postgres::Client) -> i64 {
    let pid = "select pid from pg_stat_progress_create_index where datname = current_database() and phase ~ 'waiting for old'";
    support::wait_until("an index is built", support::DEADLINE, async || ask(client, pid).await)
        .await
        .parse()
        .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn producers_continue_while_an_upgrade_waits_for_a_long_report() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, LAST_RELEASE).await;
    let rows = sized(10_000, 1_000_000);
    let fill = format!(
        "insert into pgwake.jobs (job_type, status, finished_at) select 't', 'done', now() from generate_series(1, {rows});
         insert into pgwake.outbox (topic) select 't' from generate_series(1, {rows})"
    );
    run(&client, &fill).await;
    let report = db.connect().await;
    run(&report, "begin; select from pgwake.jobs, pgwake.outbox limit 1").await;
    let producer = db.connect().await;
    let producing = tokio::spawn(async move {
        let mut longest = Duration::ZERO;
        loop {
            let began = Instant::now();
            if producer.batch_execute("select pgwake.enqueue('t'), pgwake.publish('t', 'k')").await.is_err()
            {
                return longest;
            }
            longest = longest.max(began.elapsed());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    let watcher = db.connect().await;
    let reads = async {
        // Producers queue up behind the upgrade's lock request, so they continue only if it steps back.
        let blocked = "select pid from pg_locks where mode = 'AccessExclusiveLock' and not granted
                       and database = (select oid from pg_database where datname = current_database())";
        let newest = "select max(id) from pgwake.jobs";
        for _ in 0..2 {
            support::wait_until("the upgrade waits", support::DEADLINE, async || {
                ask(&watcher, blocked).await
            })
            .await;
            let before = number(&report, newest).await;
            let has_grown = async || (number(&report, newest).await > before + 1).then_some(());
            support::wait_until("producers continue", support::DEADLINE, has_grown).await;
        }
        run(&report, "commit").await;
    };
    let session = session_for(&db, Purpose::Command).await;
    let (done, ()) = tokio::join!(migrate(&session), reads);
    assert_eq!(done.unwrap().version, NEWEST);
    let sessions = "select pg_terminate_backend(pid) from pg_stat_activity
        where datname = current_database() and query ~ '^select pgwake.enqueue'";
    run(&client, sessions).await;
    report_time("producer blocked", producing.await.unwrap());
    let right = "select string_agg(convalidated::text || pg_get_constraintdef(oid), '') from pg_constraint where conname = 'jobs_lease_whole'";
    let right = ask(&client, right).await.unwrap();
    assert!(right.starts_with("trueCHECK") && !right.contains("public"), "{right}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_upgrade_resumes_and_leaves_no_invalid_index() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, LAST_RELEASE).await;
    let old = db.connect().await;
    run(&old, "begin isolation level repeatable read; select 1").await;
    let session = session_for(&db, Purpose::Command).await;
    let interrupted = tokio::spawn(async move { migrate(&session).await });
    let pid = until_building(&client).await;
    // A second migration waits for its turn. It must not block the index build.
    let session = session_for(&db, Purpose::Command).await;
    let next = tokio::spawn(async move { migrate(&session).await });
    run(&client, &format!("select pg_terminate_backend({pid})")).await;
    assert!(interrupted.await.unwrap().is_err());
    until_building(&client).await;
    run(&old, "commit").await;
    let next = next.await.unwrap().unwrap();
    assert_eq!((next.version, next.applied.len() as i64), (NEWEST, NEWEST - 7));
    let invalid = "select count(*) from pg_index where not indisvalid";
    assert_eq!(number(&client, invalid).await, 0);
    assert_eq!(
        number(&client, "select count(*) from pg_class where relname = 'jobs_ready_by_type'").await,
        1
    );
}

#[tokio::test]
async fn workers_and_roles_stay_compatible_across_a_schema_upgrade() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, LAST_RELEASE).await;
    run(&client, "create role teller; grant update (attempts) on pgwake.outbox to teller").await;
    let session = session_for(&db, Purpose::Work).await;
    let mut both = Vec::new();
    for name in ["jobs", "outbox"] {
        let new = open_profile(&session, pgwake::queue::profile::builtin(name).unwrap().unwrap()).await;
        let (_, text) = pgwake::queue::profile::BUILTIN.iter().find(|(n, _)| *n == name).unwrap();
        let is_old = |line: &&str| !line.starts_with("idempotency_key") && !line.starts_with("expiries");
        let text: Vec<&str> = text.lines().filter(is_old).collect();
        let old = pgwake::queue::profile::Profile::parse(&text.join("\n"), name).unwrap();
        both.push((new, open_profile(&session, old).await));
    }
    let work = async |queue: &pgwake::queue::Queue| {
        support::queue::fill(&session, queue, 1).await;
        let job = support::queue::claim_one(&session, queue, "w", support::queue::LONG).await;
        assert_eq!(job.idempotency_key, format!("{}/{}", queue.name(), job.id));
        assert_eq!(queue.done(&session, &[support::queue::key(&job)]).await.unwrap().recorded.len(), 1);
    };
    for (new, _) in &both {
        work(new).await;
    }
    migrate(&session_for(&db, Purpose::Command).await).await.unwrap();
    for (new, old) in &both {
        work(new).await;
        work(old).await;
    }
    let granted = "select has_column_privilege('teller', 'pgwake.outbox', 'expiries', 'update')";
    assert_eq!(ask(&client, granted).await.unwrap(), "true");
    run(&client, "drop owned by teller; drop role teller").await;
}

#[tokio::test]
async fn the_schema_owner_can_migrate_without_the_right_to_create_schemas() {
    let db = database().await;
    let owner = format!("owner_{}", db.name);
    let client = db.connect().await;
    run(&client, &format!("create role {owner} login; create schema pgwake authorization {owner}")).await;
    let as_owner = conninfo(&format!("{} user={owner}", db.conninfo()));
    let session = Session::connect(&as_owner, Purpose::Command).await.unwrap();
    assert_eq!(migrate(&session).await.unwrap().version, NEWEST);
    session.close().await;
}

#[tokio::test]
async fn create_queue_rejects_names_that_would_break_its_functions() {
    let db = migrated().await;
    let client = db.connect().await;
    for name in ["order", "left", "claim", "finish_many", "jobs"] {
        assert_eq!(
            refusal(&client, &format!("select pgwake.create_queue('{name}')")).await,
            "42710",
            "{name}"
        );
    }
    run(&client, "select pgwake.create_queue('claims'), pgwake.create_queue('orders')").await;
    run(&client, "select pgwake.enqueue_orders('t'); select pgwake.claim_orders('w')").await;
}
