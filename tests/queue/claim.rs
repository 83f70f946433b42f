//! Claims: no two workers get the same job, the limit holds, and ready jobs and expired leases share one order.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::support::queue::{
    LONG, OVER, ask, claim, claim_one, every_builtin, fill, ids, number, run, waiting_session, with_queue,
};
use crate::support::{DEADLINE, wait_until};
use pgwake::queue::profile::Profile;
use pgwake::queue::{ClaimRequest, JobFilter, Mark, NewJob, NextDue, Queue};

#[tokio::test]
async fn claimers_at_the_same_moment_never_share_a_job() {
    let (db, main, queue) = with_queue("jobs").await;
    fill(&main, &queue, 100).await;
    let gate = db.connect().await;
    let watch = db.connect().await;
    let mut sessions = Vec::new();
    for _ in 0..8 {
        sessions.push(waiting_session(&db).await);
    }
    // Block all claimers on a table lock, so that they start at the same moment.
    run(&gate, "begin; lock table pgwake.jobs in access exclusive mode").await;
    let mut claimers = Vec::new();
    for (n, session) in sessions.into_iter().enumerate() {
        let queue = queue.clone();
        claimers
            .push(tokio::spawn(async move { claim(&session, &queue, &format!("w{n}"), 10, LONG).await }));
    }
    let waiting = "select count(*) from pg_locks where relation = 'pgwake.jobs'::regclass and not granted";
    wait_until("all claimers wait", DEADLINE, async || (number(&watch, waiting).await == 8).then_some(()))
        .await;
    run(&gate, "commit").await;

    let mut seen = BTreeSet::new();
    let mut total = 0;
    for claimer in claimers {
        for job in claimer.await.unwrap() {
            total += 1;
            assert!(seen.insert(job.id.clone()), "job {} was given twice", job.id);
        }
    }
    // A claimer may get fewer jobs than it asked for if others have locked the rows, but never more.
    assert!((10..=80).contains(&total), "{total}");
    let running = "select count(*) from pgwake.jobs where status = 'running'";
    assert_eq!(number(&watch, running).await, total);
    // Each worker claimed once, so there must be one token per worker.
    let holders = "select count(distinct locked_by) from pgwake.jobs where status = 'running'";
    let holders = number(&watch, holders).await;
    assert!(holders > 1, "{holders}");
    for what in ["lease_token", "(locked_by, lease_token)"] {
        let tokens = format!("select count(distinct {what}) from pgwake.jobs where status = 'running'");
        assert_eq!(number(&watch, &tokens).await, holders, "every claim has a token of its own: {what}");
    }
}

#[tokio::test]
async fn a_claim_skips_rows_locked_by_another_session() {
    for (db, main, queue) in every_builtin().await {
        let all = fill(&main, &queue, 3).await;
        let relation = queue.profile().relation();
        let other = db.connect().await;
        run(&other, "begin").await;
        let held =
            ask(&other, &format!("select id from {relation} where id = {} for update", all[0])).await;
        assert_eq!(held.unwrap(), all[0], "the lock is held");

        let got = claim(&main, &queue, "w", 2, LONG).await;
        assert_eq!(ids(&got), [&all[1], &all[2]], "{}", queue.name());
        assert_eq!(claim(&main, &queue, "w", 2, LONG).await, []);
        assert_eq!(
            queue.next_due(&main, Mark::HEAD, &JobFilter::default(), false).await.unwrap(),
            NextDue::DueNow,
            "due, but held by others"
        );

        run(&other, "rollback").await;
        assert_eq!(ids(&claim(&main, &queue, "w", 2, LONG).await), [&all[0]]);
    }
}

#[tokio::test]
async fn the_limit_holds_under_every_plan() {
    // With hashing, sorting and materializing off, a subquery in the WHERE clause would run again
    // for every row of the table and claim five more jobs each time.
    let switches =
        ["nestloop", "hashjoin", "mergejoin", "indexscan", "bitmapscan", "hashagg", "sort", "material"];
    for name in ["jobs", "outbox"] {
        let (db, main, queue) = with_queue(name).await;
        let client = db.connect().await;
        let relation = queue.profile().relation();
        // Freeze the statistics of the empty table.
        run(&client, &format!("alter table {relation} set (autovacuum_enabled = off); analyze {relation}"))
            .await;
        fill(&main, &queue, 1400).await;
        let running = format!("select count(*) from {relation} where locked_by is not null");
        let mut taken = 0;
        for plan in 0..1 << switches.len() {
            let set: String = switches
                .iter()
                .enumerate()
                .map(|(bit, switch)| {
                    format!("set enable_{switch} = {};", if plan & (1 << bit) == 0 { "on" } else { "off" })
                })
                .collect();
            // Disabled plan types get huge costs, which would trigger slow JIT compilation.
            main.batch(&format!("set jit = off; {set}"), DEADLINE).await.unwrap();
            let got = claim(&main, &queue, "w", 5, LONG).await;
            taken += 5;
            assert_eq!(got.len(), 5, "{set}");
            assert_eq!(number(&client, &running).await, taken, "{set}");
        }
    }
}

#[tokio::test]
async fn ready_jobs_and_expired_leases_are_claimed_in_one_order() {
    let (db, main, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    run(
        &client,
        "insert into pgwake.jobs (job_type, status, run_at, locked_by, locked_until, lease_token) values
         ('ready 10', 'ready',   now() - interval '10 s', null, null, null),
         ('lease 5',  'running', now() - interval '1 h', 'dead', now() - interval '5 s', gen_random_uuid()),
         ('ready 7',  'ready',   now() - interval '7 s', null, null, null),
         ('lease 20', 'running', now() - interval '9 s', 'dead', now() - interval '20 s', gen_random_uuid()),
         ('live',     'running', now() - interval '1 h', 'alive', now() + interval '1 h', gen_random_uuid()),
         ('later',    'ready',   now() + interval '1 h', null, null, null)",
    )
    .await;
    let mut order = Vec::new();
    for _ in 0..2 {
        order.extend(claim(&main, &queue, "w", 2, LONG).await);
    }
    let seen: Vec<(&str, bool)> = order.iter().map(|j| (j.job_type.as_str(), j.was_expired)).collect();
    assert_eq!(seen, [("lease 20", true), ("ready 10", false), ("ready 7", false), ("lease 5", true)]);
    assert_eq!(claim(&main, &queue, "w", 10, LONG).await, [], "neither the live nor the later one");
}

#[tokio::test]
async fn a_claim_sets_every_lease_column_using_the_server_clock() {
    let (db, main, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    let payload = r#"{"to": "a@b", "n": [1, 2]}"#.to_owned();
    let job = NewJob { job_type: "mail".into(), payload, ..NewJob::default() };
    let id = queue.enqueue(&main, &[job]).await.unwrap().remove(0);
    let before: chrono::DateTime<chrono::Utc> =
        client.query_one("select clock_timestamp()", &[]).await.unwrap().get(0);
    let got = claim_one(&main, &queue, "w1", Duration::from_secs(120)).await;
    let after: chrono::DateTime<chrono::Utc> =
        client.query_one("select clock_timestamp()", &[]).await.unwrap().get(0);

    assert_eq!((got.id.as_str(), got.job_type.as_str()), (id.as_str(), "mail"));
    assert_eq!(got.payload, r#"{"n": [1, 2], "to": "a@b"}"#, "jsonb text as stored");
    assert_eq!((got.attempt, got.max_attempts), (Some(1), Some(5)));
    assert!(!got.was_expired && !got.was_scheduled);
    let lease = chrono::Duration::seconds(120);
    assert!(got.expires.unwrap() >= before + lease && got.expires.unwrap() <= after + lease);
    let columns = "select concat_ws('|', status, locked_by, lease_token, attempts, locked_until = '{}') from pgwake.jobs";
    let columns = columns.replace("{}", &got.expires.unwrap().to_rfc3339());
    assert_eq!(ask(&client, &columns).await.unwrap(), format!("running|w1|{}|1|t", got.token));
}

#[tokio::test]
async fn every_claim_gets_a_new_token_even_for_the_same_worker() {
    for (_db, main, queue) in every_builtin().await {
        fill(&main, &queue, 1).await;
        let first = claim_one(&main, &queue, "w", OVER).await;
        let again = claim_one(&main, &queue, "w", LONG).await;
        assert_eq!(first.id, again.id);
        assert!(again.was_expired && !first.was_expired);
        if queue.name() != "outbox" {
            assert_eq!((first.attempt, again.attempt), (Some(1), Some(2)));
        }
        assert_ne!(first.token, again.token, "{}", queue.name());
    }
}

#[tokio::test]
async fn a_lease_expiring_on_the_last_attempt_fails_the_job_with_a_reason() {
    for (db, main, queue) in every_builtin().await {
        if queue.name() == "outbox" {
            continue; // its attempts count recorded failures only
        }
        let client = db.connect().await;
        let relation = queue.profile().relation();
        fill(&main, &queue, 1).await;
        run(&client, &format!("update {relation} set max_attempts = 2")).await;
        claim_one(&main, &queue, "w1", OVER).await;
        assert_eq!(claim_one(&main, &queue, "w2", OVER).await.attempt, Some(2));
        fill(&main, &queue, 1).await;

        let claim = queue.claim_with(&main, &ClaimRequest::new("w3", 10, LONG)).await.unwrap();
        assert_eq!((claim.gave_up, claim.jobs.len()), (1, 1), "{}", queue.name());
        assert_eq!(claim.jobs[0].attempt, Some(1), "the other job is not held up");
        let dead = format!(
            "select concat_ws('|', status, attempts, locked_by, locked_until, finished_at <= now()) from {relation} where max_attempts = 2"
        );
        assert_eq!(ask(&client, &dead).await.unwrap(), "failed|2|t");
        let reason = ask(&client, &format!("select last_error from {relation} where max_attempts = 2"))
            .await
            .unwrap();
        assert!(reason.contains("lease expired") && reason.contains("w2"), "{reason}");
        assert_eq!(
            queue.claim_with(&main, &ClaimRequest::new("w3", 10, LONG)).await.unwrap().gave_up,
            0,
            "it's reported once"
        );
    }
}

#[tokio::test]
async fn a_claim_that_finds_only_exhausted_jobs_counts_them_and_returns_none() {
    let (db, main, queue) = with_queue("jobs").await;
    fill(&main, &queue, 3).await;
    run(&db.connect().await, "update pgwake.jobs set max_attempts = 1").await;
    claim(&main, &queue, "w", 3, OVER).await;
    let claim = queue.claim_with(&main, &ClaimRequest::new("w", 10, LONG)).await.unwrap();
    assert_eq!((claim.gave_up, claim.jobs.len()), (3, 0));
}

#[tokio::test]
async fn a_claim_reports_whether_a_job_was_scheduled() {
    let (db, main, queue) = with_queue("jobs").await;
    run(
        &db.connect().await,
        "insert into pgwake.jobs (job_type, created_at, run_at) values
         ('timed', now() - interval '1 h', now() - interval '1 min'),
         ('at once', now() - interval '1 min', now() - interval '1 min')",
    )
    .await;
    let got = claim(&main, &queue, "w", 5, LONG).await;
    let seen: Vec<(&str, bool)> = got.iter().map(|j| (j.job_type.as_str(), j.was_scheduled)).collect();
    assert_eq!(seen, [("timed", true), ("at once", false)]);
}

#[tokio::test]
async fn next_due_reports_when_the_earliest_job_is_due() {
    let (db, main, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    assert_eq!(
        queue.next_due(&main, Mark::HEAD, &JobFilter::default(), false).await.unwrap(),
        NextDue::Nothing
    );
    let add = "insert into pgwake.jobs (job_type, run_at) values ('x', {})";
    run(&client, &add.replace("{}", "'infinity'")).await;
    assert_eq!(
        queue.next_due(&main, Mark::HEAD, &JobFilter::default(), false).await.unwrap(),
        NextDue::Nothing,
        "leased forever"
    );
    run(&client, &add.replace("{}", "now() + interval '100 s'")).await;
    let NextDue::In(pause) = queue.next_due(&main, Mark::HEAD, &JobFilter::default(), false).await.unwrap()
    else {
        panic!("due later")
    };
    assert!(pause > Duration::from_secs(60) && pause <= Duration::from_secs(100), "{pause:?}");
    run(&client, &add.replace("{}", "'-infinity'")).await;
    assert_eq!(
        queue.next_due(&main, Mark::HEAD, &JobFilter::default(), false).await.unwrap(),
        NextDue::DueNow
    );
    assert_eq!(claim(&main, &queue, "w", 5, LONG).await.len(), 1);
    let NextDue::In(pause) = queue.next_due(&main, Mark::HEAD, &JobFilter::default(), false).await.unwrap()
    else {
        panic!("due later")
    };
    assert!(pause > Duration::from_secs(60) && pause <= Duration::from_secs(100), "{pause:?}");
}

fn from(from: Mark, lease: Duration) -> ClaimRequest {
    ClaimRequest { from, ..ClaimRequest::new("w", 5, lease) }
}

#[tokio::test]
async fn a_claim_from_a_mark_skips_jobs_that_were_due_before_it() {
    for (_db, session, queue) in every_builtin().await {
        fill(&session, &queue, 2).await;
        let first = queue.claim_with(&session, &ClaimRequest::new("w", 1, LONG)).await.unwrap().last_due;
        for (mark, jobs) in [(Mark(first.0 + 60.0), 0), (first, 1)] {
            let claim = queue.claim_with(&session, &from(mark, LONG)).await.unwrap();
            assert_eq!(claim.jobs.len(), jobs, "{}", queue.name());
        }
    }
}

#[tokio::test]
async fn only_waiting_excludes_expired_leases_from_claims_and_next_due() {
    let (db, session, queue) = with_queue("jobs").await;
    let expired =
        "insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token, attempts)
                   values ('x', 'running', 'dead', now() - interval '1 s', gen_random_uuid(), 1)";
    run(&db.connect().await, expired).await;
    for types in [None, Some(vec!["x".to_owned()])] {
        let which = JobFilter { types, ..JobFilter::default() };
        let claim = ClaimRequest { which, only_waiting: true, ..ClaimRequest::new("w", 5, OVER) };
        assert_eq!(queue.claim_with(&session, &claim).await.unwrap().jobs.len(), 0);
        let check =
            async |waiting| queue.next_due(&session, Mark::HEAD, &claim.which, waiting).await.unwrap();
        assert_eq!((check(true).await, check(false).await), (NextDue::Nothing, NextDue::DueNow));
        let claim = ClaimRequest { only_waiting: false, ..claim };
        assert_eq!(queue.claim_with(&session, &claim).await.unwrap().jobs.len(), 1);
    }
}

#[tokio::test]
async fn a_claim_ignores_child_table_rows_with_the_same_ctid() {
    let (db, session, opened_before) = with_queue("jobs").await;
    let client = db.connect().await;
    run(
        &client,
        "create table pgwake.archive () inherits (pgwake.jobs);
         insert into pgwake.jobs (job_type) values ('x'), ('x');
         insert into pgwake.archive (id, job_type) values (101, 'x');
         insert into pgwake.archive (id, job_type, status, locked_by, locked_until, lease_token)
         values (102, 'x', 'running', 'other', now() + interval '1 h', gen_random_uuid())",
    )
    .await;
    let queue = Queue::open(&session, Profile::find("jobs").unwrap()).await.unwrap();
    let claim = ClaimRequest { only_waiting: true, ..ClaimRequest::new("w", 1, LONG) };
    assert_eq!(queue.claim_with(&session, &claim).await.unwrap().jobs.len(), 1);
    let count = async |worker: &str| {
        number(&client, &format!("select count(*) from pgwake.jobs where locked_by = '{worker}'")).await
    };
    assert_eq!(count("w").await, 1);
    // `opened_before` was opened before the child table existed, so it doesn't know about it.
    let claim = ClaimRequest { limit: 5, ..claim };
    opened_before.claim_with(&session, &claim).await.unwrap();
    assert_eq!((count("w").await, count("other").await), (3, 1));
}
