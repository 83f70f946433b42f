//! Finishing, failing, renewing and giving back jobs. A worker that has lost its lease can't change anything.

use std::time::Duration;

use crate::support::queue::{
    LONG, OVER, act, ask, claim, claim_one, every_builtin, fill, ids, key, number, row, run, shown,
    with_queue,
};
use pgwake::model::JobAction;
use pgwake::postgres::Session;
use pgwake::queue::{Failure, Giveback, Job, Queue};

const RETRY: Duration = Duration::from_secs(60);

fn failure(job: &Job) -> Failure {
    Failure { id: job.id.clone(), token: job.token.clone(), error: "smtp: refused".into(), delay: RETRY }
}

fn giveback(job: &Job, started: bool) -> Giveback {
    Giveback { id: job.id.clone(), token: job.token.clone(), started }
}

/// Tries every statement a worker can run on its job. Returns those that didn't report the lease as lost.
async fn try_everything(session: &Session, queue: &Queue, job: &Job) -> Vec<&'static str> {
    let mut recorded = Vec::new();
    let one = [key(job)];
    let mut lost = |what, lost: &[String], recorded_ids: &[String]| {
        if lost != [job.id.clone()] || !recorded_ids.is_empty() {
            recorded.push(what);
        }
    };
    let renewed = queue.renew(session, &one, LONG).await.unwrap();
    lost("renew", &renewed.lost, &renewed.recorded);
    let done = queue.done(session, &one).await.unwrap();
    lost("done", &done.lost, &done.recorded);
    let failed = queue.failed(session, &[failure(job)]).await.unwrap();
    lost("failed", &failed.lost, &failed.recorded);
    let deferred = queue.defer(session, &[failure(job)]).await.unwrap();
    lost("defer", &deferred.lost, &deferred.recorded);
    assert_eq!(failed.gave_up, Vec::<String>::new());
    for started in [true, false] {
        let back = queue.give_back(session, &[giveback(job, started)]).await.unwrap();
        lost("give_back", &back.lost, &back.recorded);
    }
    recorded
}

#[tokio::test]
async fn a_worker_that_lost_its_lease_changes_nothing() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        for moved in
            ["claimed again", "claimed again by the same name", "released", "finished", "failed", "deleted"]
        {
            fill(&session, &queue, 1).await;
            let late = claim_one(&session, &queue, "late", OVER).await;
            match moved {
                "claimed again" => drop(claim_one(&session, &queue, "new", LONG).await),
                "claimed again by the same name" => drop(claim_one(&session, &queue, "late", LONG).await),
                "released" => {
                    let seen = shown(&session, &queue, &late.id).await;
                    assert!(act(&session, &queue, JobAction::Release, &seen).await);
                }
                "failed" => {
                    let again = claim_one(&session, &queue, "new", LONG).await;
                    queue.failed(&session, &[failure(&again)]).await.unwrap();
                }
                "finished" => {
                    let again = claim_one(&session, &queue, "new", LONG).await;
                    queue.done(&session, &[key(&again)]).await.unwrap();
                }
                _ => run(&client, &format!("delete from {}", queue.profile().relation())).await,
            }
            let what = format!("{moved} on {}", queue.name());
            let relation = queue.profile().relation();
            let all =
                format!("select coalesce(string_agg(t::text, ' ' order by id), '') from {relation} t");
            let before = ask(&client, &all).await.unwrap();
            let recorded = try_everything(&session, &queue, &late).await;
            assert_eq!(recorded, Vec::<&str>::new(), "{what}");
            assert_eq!(ask(&client, &all).await.unwrap(), before, "{what}: the row is as it was");
            run(&client, &format!("delete from {relation}")).await;
        }
    }
}

#[tokio::test]
async fn a_batch_reports_lost_and_recorded_jobs_separately() {
    for (db, session, queue) in every_builtin().await {
        let all = fill(&session, &queue, 3).await;
        let jobs = claim(&session, &queue, "w", 3, LONG).await;
        let mut claims: Vec<_> = jobs.iter().map(key).collect();
        claims[1].1 = "00000000-0000-0000-0000-000000000000".into();
        claims.push(("987654321".into(), claims[0].1.clone()));
        let mut done = queue.done(&session, &claims).await.unwrap();
        done.recorded.sort();
        done.lost.sort();
        assert_eq!(done.recorded, [all[0].clone(), all[2].clone()]);
        assert_eq!(done.lost, [all[1].clone(), "987654321".into()]);
        let held = format!("select count(*) from {} where locked_by = 'w'", queue.profile().relation());
        assert_eq!(number(&db.connect().await, &held).await, 1);
        assert!(queue.done(&session, &[]).await.unwrap().recorded.is_empty(), "an empty batch is nothing");
    }
}

#[tokio::test]
async fn each_job_of_a_batch_needs_its_own_token_even_if_its_neighbours_share_one() {
    for (_db, session, queue) in every_builtin().await {
        let all = fill(&session, &queue, 4).await;
        let first = claim(&session, &queue, "w", 2, LONG).await;
        let second = claim(&session, &queue, "v", 2, LONG).await;
        let with_token_of_second = (first[1].id.clone(), second[0].token.clone());
        let batch = [key(&first[0]), key(&second[0]), with_token_of_second, key(&second[1])];
        let mut done = queue.done(&session, &batch).await.unwrap();
        done.recorded.sort();
        assert_eq!(done.recorded, [all[0].clone(), all[2].clone(), all[3].clone()]);
        assert_eq!(done.lost, [all[1].clone()]);
    }
}

#[tokio::test]
async fn done_clears_the_lease_and_sets_the_finish_time() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        fill(&session, &queue, 1).await;
        let job = claim_one(&session, &queue, "w", LONG).await;
        let done = queue.done(&session, &[key(&job)]).await.unwrap();
        assert_eq!((done.recorded, done.lost, done.gave_up), (vec![job.id.clone()], vec![], vec![]));
        let (date, state) =
            if queue.name() == "outbox" { ("sent_at", "SENT") } else { ("finished_at", "done") };
        let now = format!(
            "select concat_ws('|', status, locked_by, locked_until, {date} > now() - interval '1 min', {date} <= now())
             from {} where id = {}",
            queue.profile().relation(),
            job.id
        );
        assert_eq!(ask(&client, &now).await.unwrap(), format!("{state}|t|t"));
        assert_eq!(claim(&session, &queue, "w", 5, LONG).await, []);
    }
}

#[tokio::test]
async fn an_expired_lease_with_a_valid_token_can_be_finished_but_not_renewed() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        fill(&session, &queue, 1).await;
        let job = claim_one(&session, &queue, "w", OVER).await;
        let before = row(&client, &queue, &job.id).await;
        let renewed = queue.renew(&session, &[key(&job)], LONG).await.unwrap();
        assert_eq!((renewed.recorded, renewed.lost), (vec![], vec![job.id.clone()]), "{}", queue.name());
        assert_eq!(row(&client, &queue, &job.id).await, before);
        assert_eq!(queue.done(&session, &[key(&job)]).await.unwrap().recorded, [job.id]);
    }
}

#[tokio::test]
async fn renewing_changes_only_the_expiry_using_the_server_clock() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        fill(&session, &queue, 1).await;
        let job = claim_one(&session, &queue, "w", Duration::from_secs(100)).await;
        let relation = queue.profile().relation();
        let rest = format!("select to_jsonb(t) - 'locked_until' from {relation} t");
        let before = ask(&client, &rest).await;
        let renewed = queue.renew(&session, &[key(&job)], LONG).await.unwrap();
        assert_eq!(renewed.lost, Vec::<String>::new());
        assert_eq!(renewed.recorded, [job.id]);
        let close =
            format!("select abs(extract(epoch from locked_until - now()) - 600) < 30 from {relation}");
        assert_eq!(ask(&client, &close).await.unwrap(), "true");
        assert_eq!(ask(&client, &rest).await, before);
    }
}

#[tokio::test]
async fn a_failed_attempt_is_due_again_after_its_delay_and_not_before() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        fill(&session, &queue, 1).await;
        let job = claim_one(&session, &queue, "w", LONG).await;
        let failed = queue.failed(&session, &[failure(&job)]).await.unwrap();
        assert_eq!((failed.recorded, failed.gave_up, failed.lost), (vec![job.id.clone()], vec![], vec![]));
        let (due, state, end) = match queue.name() {
            "outbox" => ("next_attempt_at", "PENDING", "sent_at"),
            _ => ("run_at", "ready", "finished_at"),
        };
        let now = format!(
            "select concat_ws('|', status, attempts, last_error, locked_by, locked_until, {end},
                              abs(extract(epoch from {due} - now()) - 60) < 30) from {}",
            queue.profile().relation()
        );
        assert_eq!(ask(&client, &now).await.unwrap(), format!("{state}|1|smtp: refused|t"));
        assert_eq!(claim(&session, &queue, "w", 5, LONG).await, [], "not before its time");
    }
}

#[tokio::test]
async fn the_fifth_failure_gives_up() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        fill(&session, &queue, 1).await;
        for attempt in 1..=5 {
            let job = claim_one(&session, &queue, "w", LONG).await;
            assert_eq!((job.attempt, job.max_attempts), (Some(attempt), Some(5)), "{}", queue.name());
            let at_once =
                Failure { delay: Duration::ZERO, error: format!("error {attempt}"), ..failure(&job) };
            let failed = queue.failed(&session, &[at_once]).await.unwrap();
            assert_eq!(failed.recorded, std::slice::from_ref(&job.id));
            let expected = if attempt == 5 { vec![job.id] } else { vec![] };
            assert_eq!(failed.gave_up, expected, "attempt {attempt} on {}", queue.name());
        }
        assert_eq!(claim(&session, &queue, "w", 5, LONG).await, []);
        let relation = queue.profile().relation();
        let (end, state) = match queue.name() {
            "outbox" => ("sent_at is null", "FAILED"),
            _ => ("finished_at <= now()", "failed"),
        };
        let now = format!(
            "select concat_ws('|', status, attempts, last_error, locked_by, locked_until, {end}) from {relation}"
        );
        assert_eq!(ask(&client, &now).await.unwrap(), format!("{state}|5|error 5|t"));
    }
}

#[tokio::test]
async fn an_error_text_is_cleaned_and_cut_before_it_is_stored() {
    let (db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 1).await;
    let job = claim_one(&session, &queue, "w", LONG).await;
    let error = format!("\u{1b}[31mred\0\nsecond line {}", "x".repeat(5000));
    queue.failed(&session, &[Failure { error, ..failure(&job) }]).await.unwrap();
    let stored = ask(&db.connect().await, "select last_error from pgwake.jobs").await.unwrap();
    assert!(stored.starts_with("␛[31mred␀\nsecond line xxx"), "{stored}");
    assert!(stored.chars().count() <= 2001, "{}", stored.chars().count());
}

#[tokio::test]
async fn giving_back_refunds_the_attempt_only_if_the_job_never_started() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    let all = fill(&session, &queue, 2).await;
    let due = ask(&client, "select string_agg(run_at::text, ' ' order by id) from pgwake.jobs").await;
    let jobs = claim(&session, &queue, "w", 2, LONG).await;
    let back = [giveback(&jobs[0], true), giveback(&jobs[1], false)];
    let given = queue.give_back(&session, &back).await.unwrap();
    assert_eq!((given.recorded.len(), given.lost.len()), (2, 0));
    let now = "select string_agg(concat_ws('|', id, status, attempts, locked_by, locked_until, lease_token), ' ' order by id)
               from pgwake.jobs";
    assert_eq!(ask(&client, now).await.unwrap(), format!("{}|ready|1 {}|ready|0", all[0], all[1]));
    let after = ask(&client, "select string_agg(run_at::text, ' ' order by id) from pgwake.jobs").await;
    assert_eq!(after, due, "due as before");
    assert_eq!(claim(&session, &queue, "w", 5, LONG).await.len(), 2);
}

#[tokio::test]
async fn an_attempt_is_never_refunded_when_it_serves_as_the_token() {
    let (_db, session, queue) = every_builtin().await.remove(2);
    fill(&session, &queue, 1).await;
    let first = claim_one(&session, &queue, "w", LONG).await;
    queue.give_back(&session, &[giveback(&first, false)]).await.unwrap();
    let again = claim_one(&session, &queue, "w", LONG).await;
    assert_ne!(first.token, again.token);
    assert_eq!(queue.done(&session, &[key(&first)]).await.unwrap().lost, [first.id], "still fenced");
}

#[tokio::test]
async fn outbox_attempts_count_recorded_failures_only() {
    let (db, session, queue) = with_queue("outbox").await;
    let client = db.connect().await;
    fill(&session, &queue, 1).await;
    let attempts = "select attempts from pgwake.outbox";
    // Crash more often than the message has attempts.
    for _ in 0..7 {
        let job = claim_one(&session, &queue, "crashes", OVER).await;
        assert_eq!(job.attempt, Some(1));
        assert_eq!(number(&client, attempts).await, 0);
    }
    let job = claim_one(&session, &queue, "fails", LONG).await;
    queue.failed(&session, &[Failure { delay: Duration::ZERO, ..failure(&job) }]).await.unwrap();
    assert_eq!(number(&client, attempts).await, 1);
    let job = claim_one(&session, &queue, "gives back", LONG).await;
    assert_eq!(job.attempt, Some(2));
    queue.give_back(&session, &[giveback(&job, false)]).await.unwrap();
    assert_eq!(number(&client, attempts).await, 1);
}

#[tokio::test]
async fn a_crash_before_sent_publishes_twice_and_the_consumer_applies_it_once() {
    let (db, session, queue) = with_queue("outbox").await;
    let client = db.connect().await;
    run(
        &client,
        "create table orders (id int primary key);
         create table delivered (n serial, message_id text);
         create table applied (message_id text primary key)",
    )
    .await;
    run(&client, "begin; insert into orders values (1); select pgwake.publish('orders', '1'); commit")
        .await;
    let publish = async |job: &Job| {
        let id = &job.id;
        run(
            &client,
            &format!(
                "insert into delivered (message_id) values ('{id}');
                 insert into applied values ('{id}') on conflict do nothing"
            ),
        )
        .await;
    };

    let first = claim_one(&session, &queue, "crashes", OVER).await;
    publish(&first).await; // The worker crashes here, before it marks the message SENT.
    let second = claim_one(&session, &queue, "lives", LONG).await;
    assert_eq!((ids(std::slice::from_ref(&second)), second.was_expired), (vec![first.id.as_str()], true));
    publish(&second).await;
    assert_eq!(queue.done(&session, &[key(&second)]).await.unwrap().recorded, [second.id]);

    assert_eq!(number(&client, "select count(*) from delivered").await, 2, "at least once");
    assert_eq!(number(&client, "select count(*) from applied").await, 1, "applied once");
    assert_eq!(ask(&client, "select status || attempts from pgwake.outbox").await.unwrap(), "SENT0");
    // If the first worker was only slow and comes back, it changes nothing.
    assert_eq!(queue.done(&session, &[key(&first)]).await.unwrap().lost, [first.id]);
}

/// These statements don't wait for row locks. A locked row stays unchanged and isn't reported as lost.
#[tokio::test]
async fn a_locked_row_is_reported_busy_and_the_rest_is_recorded() {
    for (db, session, queue) in every_builtin().await {
        let all = fill(&session, &queue, 2).await;
        let jobs = claim(&session, &queue, "w", 2, LONG).await;
        let claims: Vec<_> = jobs.iter().map(key).collect();
        let other = db.connect().await;
        let relation = queue.profile().relation();
        run(&other, &format!("begin; select from {relation} where id = {} for update", all[0])).await;
        let renewed = queue.renew(&session, &claims, LONG).await.unwrap();
        assert_eq!((renewed.busy, renewed.lost), (vec![all[0].clone()], vec![]));
        assert_eq!(renewed.recorded.len(), 1);
        let done = queue.done(&session, &claims).await.unwrap();
        assert_eq!((done.recorded, done.busy), (vec![all[1].clone()], vec![all[0].clone()]));
        assert_eq!(done.lost, Vec::<String>::new());
        run(&other, "rollback").await;
        let done = queue.done(&session, &claims).await.unwrap();
        assert_eq!((done.recorded, done.lost), (vec![all[0].clone()], vec![all[1].clone()]));
    }
}

#[tokio::test]
async fn a_job_repeated_in_a_batch_is_recorded_once_under_its_current_token() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        fill(&session, &queue, 2).await;
        let late = claim_one(&session, &queue, "late", OVER).await;
        let jobs = claim(&session, &queue, "new", 2, LONG).await;
        let again = jobs.iter().find(|j| j.id == late.id).unwrap();
        let batch = [key(&late), key(again), key(again)];
        let done = queue.done(&session, &batch).await.unwrap();
        assert_eq!(
            (done.recorded, done.lost, done.busy),
            (vec![late.id.clone()], vec![late.id.clone()], vec![])
        );
        let held =
            format!("select count(*) from {} where locked_by is not null", queue.profile().relation());
        assert_eq!(number(&client, &held).await, 1, "the other one is still held");
    }
}

#[tokio::test]
async fn remove_done_deletes_a_job_unless_its_lease_was_lost() {
    for (db, session, queue) in every_builtin().await {
        let client = db.connect().await;
        fill(&session, &queue, 2).await;
        let mut claims: Vec<_> = claim(&session, &queue, "w", 2, LONG).await.iter().map(key).collect();
        claims[1].1 = "00000000-0000-0000-0000-000000000000".into();
        let done = queue.remove_done(&session, &claims).await.unwrap();
        assert_eq!((done.recorded, done.lost), (vec![claims[0].0.clone()], vec![claims[1].0.clone()]));
        let rows = format!("select id from {}", queue.profile().relation());
        assert_eq!(ask(&client, &rows).await.unwrap(), claims[1].0);
    }
}

#[tokio::test]
async fn jobs_finish_even_if_a_pooler_drops_prepared_statements() {
    let (_db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 4).await;
    for n in 0..4 {
        let job = claim_one(&session, &queue, "w", LONG).await;
        // Simulate a transaction pooler that switches to another server session.
        session.batch("deallocate all", LONG).await.unwrap();
        let done = queue.done(&session, &[key(&job)]).await.unwrap();
        assert_eq!(done.recorded, [job.id], "{n}");
    }
}
