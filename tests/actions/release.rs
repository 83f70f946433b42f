//! Manual release of leases. A release applies only if the job hasn't changed since it was shown. It's audited,
//! wakes workers, and never waits for a row lock.

use crate::support;
use std::time::Duration;

use crate::support::Db;
use crate::support::notifications::Ears;
use crate::support::queue::{
    LONG, OVER, act, act_on_all, ask, claim, claim_one, every_builtin, fill, ids, key, lease_of, number,
    release_expired, row, run, shown, waiting_session, with_queue,
};
use pgwake::model::{JobAction, JobMatch};
use pgwake::queue::{Audit, Change, Failure, Queue};

const AUDITED: &str = "select count(*) from pgwake.releases";

async fn ears(db: &Db, queue: &Queue) -> Ears {
    Ears::on(db.conninfo(), &[queue.channel().unwrap()]).await
}

#[tokio::test]
async fn an_unchanged_lease_is_released_whether_live_or_expired() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        let ears = ears(&db, &queue).await;
        for (round, lease) in [LONG, OVER].into_iter().enumerate() {
            fill(&session, &queue, 1).await;
            let job = claim_one(&session, &queue, "dead", lease).await;
            let lease = lease_of(&session, &queue, &job.id).await;
            assert_eq!((lease.holder.as_str(), &lease.token), ("dead", &job.token));
            let seen = shown(&session, &queue, &job.id).await;
            ears.take().await;
            assert!(act(&session, &queue, JobAction::Release, &seen).await);
            assert_eq!(ears.take().await.len(), 1, "one wake-up");

            // A released message keeps its original due time.
            let due =
                if queue.name() == "outbox" { "coalesce(next_attempt_at, created_at)" } else { "run_at" };
            let ready = if queue.name() == "outbox" { "PENDING" } else { "ready" };
            let now = format!(
                "select concat_ws('|', status, locked_by, locked_until, {due} <= now()) from {} where id = {}",
                queue.profile().relation(),
                job.id
            );
            assert_eq!(ask(&client, &now).await.unwrap(), format!("{ready}|t"));

            let attempts = if queue.name() == "outbox" { 0 } else { 1 };
            let noted = "select concat_ws('|', released_by, client, operator, how, reason, ledger, job_id, holder, lease_token,
                                attempts, was_expired, locked_until = '{}', released_at <= now())
                         from pgwake.releases order by id desc limit 1"
                .replace("{}", &job.expires.unwrap().to_rfc3339());
            let expected = format!(
                "postgres|local socket|ann@desk|one|holder is dead|{}|{}|dead|{}|{attempts}|{}|t|t",
                queue.name(),
                job.id,
                job.token,
                if round == 0 { 'f' } else { 't' }
            );
            assert_eq!(ask(&client, noted.as_str()).await.unwrap(), expected);
            let again = claim_one(&session, &queue, "new", LONG).await;
            assert_eq!(again.id, job.id, "it can be taken again");
        }
        assert_eq!(number(&client, AUDITED).await, 2);
    }
}

#[tokio::test]
async fn a_lease_that_never_expires_can_be_released() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    fill(&session, &queue, 1).await;
    let job = claim_one(&session, &queue, "w", LONG).await;
    run(&client, "update pgwake.jobs set locked_until = 'infinity'").await;
    let seen = shown(&session, &queue, &job.id).await;
    assert_eq!(lease_of(&session, &queue, &job.id).await.expires, None);
    assert!(act(&session, &queue, JobAction::Release, &seen).await);
    let noted = "select concat_ws('|', locked_until, was_expired) from pgwake.releases";
    assert_eq!(ask(&client, noted).await.unwrap(), "infinity|f");
}

/// Tables without pgwake's constraints can hold malformed leases that no worker picks up. Those need a manual release.
#[tokio::test]
async fn incomplete_and_far_future_leases_are_listed_and_released() {
    let (db, session, queue) = every_builtin().await.remove(2);
    let client = db.connect().await;
    run(
        &client,
        "alter table public.jobs alter status drop not null;
         insert into public.jobs (job_type, status, locked_by, locked_until, attempts) values
         ('no expiry', 'running', 'w', null, 1), ('no holder', 'running', null, now() - interval '1 s', 1),
         ('beyond', 'running', 'w', '294000-01-01', 1), ('no state', null, 'w', now(), 1)",
    )
    .await;
    let mut leases = queue.leases(&session, 9).await.unwrap();
    leases.sort_by(|a, b| a.job_type.cmp(&b.job_type));
    let listed: Vec<_> = leases.iter().map(|l| (l.job_type.as_str(), l.expires.is_some())).collect();
    assert_eq!(listed, [("beyond", false), ("no expiry", false), ("no holder", true)]);
    assert_eq!(release_expired(&session, &queue, None).await, 1, "the one without a holder");
    for lease in leases.into_iter().filter(|l| l.expires.is_none()) {
        let seen = shown(&session, &queue, &lease.id).await;
        assert!(act(&session, &queue, JobAction::Release, &seen).await);
    }
    assert_eq!(number(&client, "select count(*) from public.jobs where status = 'ready'").await, 3);
    assert_eq!(number(&client, AUDITED).await, 3);
}

#[tokio::test]
async fn a_release_skips_a_job_that_changed_since_it_was_shown() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        let ears = ears(&db, &queue).await;
        let relation = queue.profile().relation();
        for moved in ["finished", "failed", "renewed", "claimed again", "vanished"] {
            fill(&session, &queue, 1).await;
            let lease = if moved == "renewed" { LONG } else { OVER };
            let job = claim_one(&session, &queue, "old", lease).await;
            let seen = shown(&session, &queue, &job.id).await;
            match moved {
                "finished" => drop(queue.done(&session, &[key(&job)]).await.unwrap()),
                "failed" => {
                    let (id, token) = key(&job);
                    let failure = Failure { id, token, error: "e".into(), delay: LONG };
                    queue.failed(&session, &[failure]).await.unwrap();
                }
                "renewed" => drop(queue.renew(&session, &[key(&job)], 2 * LONG).await.unwrap()),
                "claimed again" => drop(claim_one(&session, &queue, "new", LONG).await),
                _ => run(&client, &format!("delete from {relation}")).await,
            }
            let all = format!("select coalesce(string_agg(t::text, ' '), '') from {relation} t");
            let before = ask(&client, &all).await;
            ears.take().await;
            assert!(!act(&session, &queue, JobAction::Release, &seen).await, "{moved} on {}", queue.name());
            assert_eq!(ask(&client, &all).await, before, "nothing was done");
            assert_eq!(number(&client, AUDITED).await, 0, "and nothing noted");
            assert_eq!(ears.take().await, [], "and nobody woken");
            run(&client, &format!("delete from {relation}")).await;
        }
    }
}

#[tokio::test]
async fn a_release_skips_a_locked_row_without_waiting() {
    let (db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 1).await;
    let job = claim_one(&session, &queue, "w", OVER).await;
    let seen = shown(&session, &queue, &job.id).await;
    let client = db.connect().await;
    run(&client, "begin; select from pgwake.jobs for update").await;
    assert!(!act(&session, &queue, JobAction::Release, &seen).await);
    run(&client, "rollback").await;
    assert_eq!(number(&client, AUDITED).await, 0);
    assert_eq!(row(&client, &queue, &job.id).await.matches("running").count(), 1);
    assert!(act(&session, &queue, JobAction::Release, &seen).await, "a lock is no change");
}

#[tokio::test]
async fn expired_leases_are_released_in_batches_of_100_with_one_wake_up_each() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        fill(&session, &queue, 260).await;
        assert_eq!(claim(&session, &queue, "alive", 5, LONG).await.len(), 5);
        assert_eq!(claim(&session, &queue, "dead", 250, OVER).await.len(), 250);
        assert_eq!(queue.counts(&session, 1000).await.unwrap().expired, Some((250, false)));
        let ears = ears(&db, &queue).await;
        let batches = act_on_all(&session, &queue, JobAction::Release, &JobMatch::default()).await;
        assert_eq!(batches, [100, 100, 50], "{}", queue.name());
        assert_eq!(ears.take().await.len(), 3, "one wake-up per batch");
        assert_eq!(
            queue.counts(&session, 1000).await.unwrap().running,
            Some((5, false)),
            "the live ones are left"
        );

        let noted = "select concat_ws('|', count(*), count(distinct job_id), min(how), max(how), min(holder), max(holder),
                            bool_and(was_expired), min(operator), min(reason), min(ledger), count(lease_token), count(attempts))
                     from pgwake.releases";
        let expected = format!(
            "250|250|all expired|all expired|dead|dead|t|ann@desk|holder is dead|{}|250|250",
            queue.name()
        );
        assert_eq!(ask(&client, noted).await.unwrap(), expected);
        assert_eq!(claim(&session, &queue, "w", 300, LONG).await.len(), 255);
    }
}

#[tokio::test]
async fn a_bulk_release_can_be_limited_to_one_worker() {
    let (_db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 7).await;
    claim(&session, &queue, "o'ne", 7, OVER).await;
    claim(&session, &queue, "two", 3, OVER).await;
    let only = JobMatch { workers: Some(vec!["o'ne".to_owned()]), ..JobMatch::default() };
    let found = async |limit| queue.matching(&session, JobAction::Release, &only, limit).await.unwrap();
    assert_eq!((found(100).await.0.len(), found(100).await.1), (4, false));
    assert!(found(3).await.1, "it looks no further than its limit, and says so");
    assert_eq!(release_expired(&session, &queue, Some(&["o'ne", "three"])).await, 4);
    assert_eq!(release_expired(&session, &queue, Some(&["nobody"])).await, 0);
    assert_eq!(queue.counts(&session, 100).await.unwrap().expired, Some((3, false)));
}

#[tokio::test]
async fn a_bulk_release_skips_locked_rows() {
    let (db, session, queue) = with_queue("jobs").await;
    let all = fill(&session, &queue, 3).await;
    claim(&session, &queue, "dead", 3, OVER).await;
    let client = db.connect().await;
    let lock = format!("select id from pgwake.jobs where id = {} for update", all[1]);
    run(&client, "begin").await;
    assert_eq!(ask(&client, &lock).await.unwrap(), all[1]);
    assert_eq!(release_expired(&session, &queue, None).await, 2);
    run(&client, "rollback").await;
    let left = claim(&session, &queue, "w", 5, LONG).await;
    let expired: Vec<&str> = left.iter().filter(|j| j.was_expired).map(|j| j.id.as_str()).collect();
    assert_eq!((expired, left.len()), (vec![all[1].as_str()], 3));
}

#[tokio::test]
async fn without_the_audit_table_a_release_still_works() {
    let (db, session, queue) = every_builtin().await.remove(2);
    let client = db.connect().await;
    drop(queue);
    run(&client, "drop table pgwake.releases").await;
    let queue = support::queue::open(&session, "jobs-plain").await;
    fill(&session, &queue, 3).await;
    let job = claim_one(&session, &queue, "w", OVER).await;
    let seen = shown(&session, &queue, &job.id).await;
    let odd = Audit { operator: "o".into(), reason: "it's \"odd\"; $9".into() };
    let change = Change { action: JobAction::Release, many: false, live: false, wake: true, audit: &odd };
    assert_eq!(queue.change(&session, change, &[seen]).await.unwrap().jobs, 1);
    claim(&session, &queue, "w", 3, OVER).await;
    assert_eq!(release_expired(&session, &queue, None).await, 3);
}

#[tokio::test]
async fn releasing_finishing_renewing_and_claiming_at_once_never_deadlock() {
    let (db, main, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    // Detect deadlocks quickly. One would make a statement below fail.
    run(&client, &format!("alter database {} set deadlock_timeout = '10ms'", db.name)).await;
    run(&client, "alter table pgwake.jobs alter max_attempts set default 1000000").await;
    fill(&main, &queue, 60).await;
    let mut tasks = Vec::new();
    for n in 0..3 {
        let (one, other, queue) = (waiting_session(&db).await, waiting_session(&db).await, queue.clone());
        tasks.push(tokio::spawn(async move {
            for round in 0..60_u32 {
                let lease = if round % 2 == 0 { OVER } else { LONG };
                let jobs = claim(&one, &queue, &format!("w{n}"), 25, lease).await;
                let claims: Vec<_> = jobs.iter().map(key).collect();
                let failures: Vec<Failure> = claims
                    .iter()
                    .map(|(id, token)| Failure {
                        id: id.clone(),
                        token: token.clone(),
                        error: "e".into(),
                        delay: Duration::ZERO,
                    })
                    .collect();
                // Renew the leases on one session while finishing the same jobs on another.
                let renewing = queue.renew(&other, &claims, lease);
                let (renewed, ended) = if round % 20 == 0 {
                    let (few, _) = claims.split_at(claims.len().min(1));
                    let (renewed, done) = tokio::join!(renewing, queue.done(&one, few));
                    (renewed, done)
                } else {
                    tokio::join!(renewing, queue.failed(&one, &failures))
                };
                renewed.unwrap();
                ended.unwrap();
            }
        }));
    }
    for _ in 0..2 {
        let (session, queue) = (waiting_session(&db).await, queue.clone());
        tasks.push(tokio::spawn(async move {
            for _ in 0..100 {
                release_expired(&session, &queue, None).await;
                for lease in queue.leases(&session, 3).await.unwrap() {
                    let seen = shown(&session, &queue, &lease.id).await;
                    act(&session, &queue, JobAction::Release, &seen).await;
                }
            }
        }));
    }
    for task in tasks {
        task.await.unwrap();
    }
    let deadlocks = "select deadlocks from pg_stat_database where datname = current_database()";
    assert_eq!(number(&client, deadlocks).await, 0);
    let states = "select string_agg(distinct status, ' ' order by status) from pgwake.jobs";
    assert!(!ask(&client, states).await.unwrap().contains("failed"));
    assert_eq!(number(&client, "select count(*) from pgwake.jobs").await, 60);
    assert_eq!(ids(&claim(&main, &queue, "w", 100, LONG).await).len() as i64, {
        number(&client, "select count(*) from pgwake.jobs where status = 'running'").await
    });
}
