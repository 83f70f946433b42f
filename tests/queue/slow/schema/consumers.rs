//! Workers written in any language, using plain SQL on the tables or the SQL functions that claim and finish jobs.

use std::time::Duration;

use crate::support::queue::{LONG, ask, claim_one, key, migrated, number, refusal, run, with_queue};
use crate::support::{DEADLINE, Db, wait_until};
use pgwake::queue::Failure;
use tokio_postgres::Client;

/// A typical claim from a tutorial. It sets state, worker, expiry and attempts, but no token.
const CLAIM: &str = "
    update pgwake.jobs set status = 'running', locked_by = 'tutorial', locked_until = now() + interval '2 minutes',
           attempts = attempts + 1
    where id in (select id from pgwake.jobs
                 where status = 'ready' and run_at <= now() or status = 'running' and locked_until <= now()
                 order by run_at, id limit 10 for update skip locked)";

async fn text(client: &Client, sql: &str) -> String {
    ask(client, sql).await.expect("a text")
}

async fn one_job(db: &Db) -> Client {
    let client = db.connect().await;
    run(&client, "select pgwake.enqueue('mail')").await;
    client
}

const EXPIRE: &str = "update pgwake.jobs set locked_until = now() - interval '1 second'";

#[tokio::test]
async fn a_job_is_claimed_and_finished_in_plain_sql() {
    let db = migrated().await;
    let client = one_job(&db).await;
    run(&client, CLAIM).await;
    let job = "select concat_ws(' ', status, locked_by, attempts, lease_token is not null, finished_at is not null) from pgwake.jobs";
    assert_eq!(text(&client, job).await, "running tutorial 1 t f");
    run(&client, "update pgwake.jobs set status = 'done'").await;
    assert_eq!(text(&client, job).await, "done 1 f t");
}

#[tokio::test]
async fn a_message_is_claimed_and_sent_in_plain_sql_without_naming_a_worker() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "set application_name = 'mailer'; select pgwake.publish('orders', 'k')").await;
    let lease = "update pgwake.outbox set status = 'PROCESSING', lease_token = gen_random_uuid(), locked_until = now() + interval '1 minute'";
    run(&client, lease).await;
    let message = "select concat_ws(' ', status, locked_by, lease_token is not null, sent_at is not null) from pgwake.outbox";
    assert_eq!(text(&client, message).await, "PROCESSING mailer t f");
    run(&client, "update pgwake.outbox set locked_by = 'dead', locked_until = now() - interval '1 second'")
        .await;
    run(&client, lease).await;
    assert_eq!(text(&client, message).await, "PROCESSING mailer t f", "not under the old worker's name");
    run(&client, "update pgwake.outbox set status = 'SENT'").await;
    assert_eq!(text(&client, message).await, "SENT f t");
}

/// The plain SQL here never mentions a job's token or a message's worker. Those columns must be cleared anyway.
#[tokio::test]
async fn a_lease_is_ended_in_plain_sql_by_clearing_the_columns_that_were_set() {
    let db = migrated().await;
    let client = one_job(&db).await;
    run(&client, "select pgwake.publish('orders', 'k')").await;
    let publishing = "status = 'PROCESSING', lease_token = gen_random_uuid(), locked_until = now() + interval '1 minute'";
    for end in ["status = 'ready', run_at = now()", "status = 'failed', last_error = 'x'"] {
        run(&client, CLAIM).await;
        run(&client, &format!("update pgwake.jobs set {end}, locked_by = null, locked_until = null")).await;
    }
    for end in ["status = 'PENDING', next_attempt_at = now()", "status = 'SENT', sent_at = now()"] {
        run(&client, &format!("update pgwake.outbox set {publishing}")).await;
        run(&client, &format!("update pgwake.outbox set {end}, lease_token = null, locked_until = null"))
            .await;
    }
    let left = "select count(*) from (select lease_token, locked_by from pgwake.jobs union all
                select lease_token, locked_by from pgwake.outbox) l where num_nonnulls(lease_token, locked_by) > 0";
    assert_eq!(number(&client, left).await, 0);
}

/// The receiver deduplicates with the statement from the documentation.
#[tokio::test]
async fn a_message_sent_twice_is_applied_once_with_the_first_stored_result() {
    let db = migrated().await;
    let client = db.connect().await;
    run(
        &client,
        "create table results (key text primary key, value text); create table heard (value text);
         create table applied (idempotency_key text primary key); select pgwake.publish('invoice', 'order-7')",
    )
    .await;
    for worker in ["crashes before SENT", "sends it again"] {
        run(&client, "drop table if exists mine").await;
        run(&client, &format!("create table mine as select * from pgwake.claim_messages('{worker}')"))
            .await;
        run(
            &client,
            &format!(
                "insert into results select idempotency_key, '{worker}' from mine on conflict do nothing"
            ),
        )
        .await;
        run(
            &client,
            "insert into heard select r.value from results r join mine on r.key = mine.idempotency_key",
        )
        .await;
        run(&client, "insert into applied select idempotency_key from mine on conflict do nothing").await;
        run(&client, "update pgwake.outbox set locked_until = now()").await;
    }
    assert_eq!(
        text(&client, "select string_agg(value, ', ') from heard").await,
        "crashes before SENT, crashes before SENT"
    );
    assert_eq!(number(&client, "select count(*) from applied").await, 1);
    let sent = "select count(*) from mine where pgwake.finish_message(id, lease_token)";
    assert_eq!(number(&client, sent).await, 1);
}

#[tokio::test]
async fn every_claim_records_when_the_job_started() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "select pgwake.create_queue('mails'), pgwake.create_queue('letters', true)").await;
    for (queue, like, kind, ready, running) in [
        ("jobs", "", "job_type", "ready", "running"),
        ("mails", "_mails", "job_type", "ready", "running"),
        ("outbox", "_messages", "topic", "PENDING", "PROCESSING"),
        ("letters", "_messages_letters", "topic", "PENDING", "PROCESSING"),
    ] {
        run(&client, &format!("insert into pgwake.{queue} ({kind}) values ('x')")).await;
        let lease = format!(
            "update pgwake.{queue} set status = '{running}', locked_until = now() + interval '1 minute'"
        );
        for claim in [
            format!("select pgwake.claim{like}('w')"),
            format!("{lease}, locked_by = 'tutorial'"),
            // This is how earlier versions of pgwake claim.
            format!("{lease}, locked_by = 'w', lease_token = gen_random_uuid()"),
        ] {
            let waits = format!("update pgwake.{queue} set status = '{ready}', started_at = '2020-01-01'");
            run(&client, &waits).await;
            run(&client, &claim).await;
            let started = format!(
                "select count(*) from pgwake.{queue} where started_at > now() - interval '1 minute'"
            );
            assert_eq!(number(&client, &started).await, 1, "{claim}");
        }
        // Renewing a lease doesn't change `started_at`.
        run(&client, &format!("update pgwake.{queue} set started_at = '2020-01-01'")).await;
        run(&client, &format!("update pgwake.{queue} set locked_until = now() + interval '1 hour'")).await;
        assert_eq!(
            number(
                &client,
                &format!("select count(*) from pgwake.{queue} where started_at = '2020-01-01'")
            )
            .await,
            1
        );
    }
}

#[tokio::test]
async fn reclaiming_an_expired_job_in_plain_sql_invalidates_the_old_token() {
    let db = migrated().await;
    let client = one_job(&db).await;
    let claimed = "select id || ', ' || quote_literal(lease_token) from pgwake.claim('w')";
    let old = text(&client, claimed).await;
    run(&client, EXPIRE).await;
    run(&client, CLAIM).await;
    for late in ["finish({})", "renew({})", "fail({}, 'x')", "defer({}, '1 s')"] {
        let late = format!("select pgwake.{}::text", late.replace("{}", &old));
        assert_eq!(text(&client, &late).await, "false", "{late}");
    }
    let job = "select status || ' ' || locked_by || ' ' || attempts from pgwake.jobs";
    assert_eq!(text(&client, job).await, "running tutorial 2");
    // The reverse also holds: once `pgwake.claim` takes the job over, the plain SQL worker can't finish it.
    run(&client, EXPIRE).await;
    assert_eq!(number(&client, "select count(*) from pgwake.claim('w')").await, 1);
    run(&client, "update pgwake.jobs set status = 'done' where locked_by = 'tutorial'").await;
    assert_eq!(text(&client, job).await, "running w 3");
}

#[tokio::test]
async fn the_sql_functions_claim_renew_finish_fail_and_defer_jobs() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "select pgwake.enqueue(t) from unnest('{mail,pdf,mail,mail}'::text[]) t").await;
    run(&client, "create table mine as select * from pgwake.claim('w', '{mail}', 2, '1 minute')").await;
    assert_eq!(
        number(&client, "select count(*) from mine where job_type = 'mail' and attempts = 1").await,
        2
    );
    assert_eq!(
        number(&client, "select count(*) from mine where pgwake.renew(id, lease_token, '1 hour')").await,
        2
    );
    let renewed = "select count(*) from pgwake.jobs where locked_until > now() + interval '50 minutes'";
    assert_eq!(number(&client, renewed).await, 2);
    let finish = "select count(*) from mine where id = (select min(id) from mine) and pgwake.finish(id, lease_token)";
    assert_eq!((number(&client, finish).await, number(&client, finish).await), (1, 0), "only once");
    let fail = "select count(*) from mine where id = (select max(id) from mine) and pgwake.fail(id, lease_token, 'no server')";
    // In one transaction, now() stands still, so the retry doesn't become due.
    run(&client, "begin").await;
    assert_eq!(number(&client, fail).await, 1);
    let retry = "select count(*) from pgwake.jobs where status = 'ready' and last_error = 'no server'
                 and run_at - now() between interval '1 second' and interval '3 seconds'";
    assert_eq!(number(&client, retry).await, 1);
    run(&client, "truncate mine; insert into mine select * from pgwake.claim('w')").await;
    assert_eq!(
        number(&client, "select count(*) from mine where pgwake.defer(id, lease_token, '1 hour')").await,
        2
    );
    run(&client, "commit").await;
    let deferred = "select count(*) from pgwake.jobs where status = 'ready' and attempts = 0";
    assert_eq!(number(&client, deferred).await, 2);
    assert_eq!(refusal(&client, "select pgwake.claim('w', max_jobs => 0)").await, "22023");
}

#[tokio::test]
async fn a_job_whose_worker_always_crashes_eventually_fails() {
    let db = migrated().await;
    let client = one_job(&db).await;
    run(&client, "select pgwake.publish('orders', 'k')").await;
    run(&client, "set pgwake.max_expiries = 3").await;
    for _ in 0..6 {
        run(&client, "select pgwake.claim('w'), pgwake.claim_messages('w')").await;
        run(&client, EXPIRE).await;
        run(&client, "update pgwake.outbox set locked_until = now() - interval '1 second'").await;
    }
    let failed =
        "select status || ' ' || attempts || ': ' || split_part(last_error, ';', 1) from pgwake.jobs";
    assert_eq!(text(&client, failed).await, "failed 5: lease expired on the last attempt");
    let failed =
        "select status || ' ' || expiries || ': ' || split_part(last_error, ';', 1) from pgwake.outbox";
    assert_eq!(text(&client, failed).await, "FAILED 3: lease expired 3 times without a result");
}

#[tokio::test]
async fn the_sql_functions_need_only_execute_which_is_not_granted_by_default() {
    let db = migrated().await;
    let client = one_job(&db).await;
    let role = format!("consumer_{}", db.name);
    run(&client, &format!("create role {role}; grant usage on schema pgwake to {role}; set role {role}"))
        .await;
    assert_eq!(refusal(&client, "select pgwake.claim('w')").await, "42501");
    run(
        &client,
        &format!(
            "reset role; grant execute on function pgwake.claim, pgwake.finish to {role}; set role {role}"
        ),
    )
    .await;
    let ended = "select count(*) from pgwake.claim('w') c where pgwake.finish(c.id, c.lease_token)";
    assert_eq!(number(&client, ended).await, 1);
    assert_eq!(refusal(&client, "select from pgwake.jobs").await, "42501");
    run(&client, &format!("reset role; drop owned by {role}; drop role {role}")).await;
}

#[tokio::test]
async fn a_sql_worker_is_reported_and_never_waits_for_its_other_sessions() {
    let db = migrated().await;
    let (client, other) = (one_job(&db).await, db.connect().await);
    run(&client, "select pgwake.claim('w', '{mail}')").await;
    let reported = "select concat_ws(' ', name, version, types, claims_got) from pgwake.workers";
    assert_eq!(text(&client, reported).await, "w SQL {mail} 1");
    run(&client, "begin; update pgwake.workers set seen_at = now()").await;
    run(&other, "set lock_timeout = '1s'; select pgwake.claim('w')").await;
    run(&client, "commit").await;
    // The claim made while the worker's row was locked is reported later.
    let both = "select claims_got + claims_empty from pgwake.workers";
    wait_until("both claims are reported", DEADLINE, async || {
        run(&other, "select pgwake.claim('w')").await;
        (number(&client, both).await >= 3).then_some(())
    })
    .await;
}

/// A handler may insert rows that reference its job, and commit only when it finishes.
#[tokio::test]
async fn a_foreign_key_lock_does_not_block_claim_renew_or_fail() {
    let (db, session, queue) = with_queue("jobs").await;
    let (client, handler) = (one_job(&db).await, db.connect().await);
    run(&client, "create table imports (job bigint references pgwake.jobs)").await;
    run(&handler, "begin; insert into imports select id from pgwake.jobs").await;
    let job = claim_one(&session, &queue, "w", LONG).await;
    let renewed = queue.renew(&session, &[key(&job)], LONG).await.unwrap();
    assert_eq!(renewed.recorded, [job.id.clone()]);
    let failure =
        Failure { id: job.id.clone(), token: job.token, error: "e".into(), delay: Duration::ZERO };
    assert_eq!(queue.failed(&session, &[failure]).await.unwrap().recorded, [job.id]);
    assert_eq!(number(&client, "select count(*) from pgwake.claim('w')").await, 1);
    run(&handler, "commit").await;
}

#[tokio::test]
async fn exhausted_jobs_do_not_count_against_the_claim_limit() {
    let db = migrated().await;
    let client = one_job(&db).await;
    run(
        &client,
        "select pgwake.claim('w'); select pgwake.publish('t', null); select pgwake.claim_messages('w')",
    )
    .await;
    run(&client, &format!("{EXPIRE}, attempts = max_attempts")).await;
    run(&client, "update pgwake.outbox set locked_until = now() - interval '1 second', expiries = 99")
        .await;
    run(&client, "select pgwake.enqueue('mail'); select pgwake.publish('t', null)").await;
    run(&client, "select pgwake.enqueue('mail'); select pgwake.publish('t', null)").await;
    for (claim, table, running) in
        [("claim", "jobs", "running"), ("claim_messages", "outbox", "PROCESSING")]
    {
        // The lease of row 2 has expired too, but that row can still be claimed again.
        let leased = format!(
            "update pgwake.{table} set status = '{running}', locked_by = 'x', locked_until = now() - interval '1 ms'
             where id = 2"
        );
        run(&client, &leased).await;
        for _ in 0..2 {
            let claimed = format!("select count(*) from pgwake.{claim}('w', null, 1)");
            assert_eq!(number(&client, &claimed).await, 1, "{table}");
        }
        let failed = format!("select count(*) from pgwake.{table} where lower(status) = 'failed'");
        assert_eq!(number(&client, &failed).await, 1, "{table}");
    }
}
