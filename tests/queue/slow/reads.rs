//! The dashboard's reads: capped counts, ages measured from the due time, and leases with untrusted text escaped.

use crate::support;
use crate::support::queue::{
    LONG, OVER, PLAIN, claim, claim_one, every_builtin, fill, key, lease_of, migrated, number, open,
    release_expired, run, session_for, with_queue,
};
use pgwake::model::{JobQuery, JobState, Lease};
use pgwake::postgres::Purpose;
use pgwake::queue::{ClaimRequest, JobFilter, Mark, mark_scratch, open_all};

#[tokio::test]
async fn a_count_is_exact_up_to_its_cap_and_says_when_there_are_more() {
    for name in ["jobs", "outbox"] {
        let (db, session, queue) = with_queue(name).await;
        assert_eq!(queue.counts(&session, 5).await.unwrap().ready, Some((0, false)));
        fill(&session, &queue, 20).await;
        assert_eq!(queue.counts(&session, 20).await.unwrap().ready, Some((20, false)));
        assert_eq!(queue.counts(&session, 21).await.unwrap().ready, Some((20, false)));
        assert_eq!(queue.counts(&session, 19).await.unwrap().ready, Some((19, true)));

        claim(&session, &queue, "w", 4, LONG).await;
        let jobs = claim(&session, &queue, "w", 1, LONG).await;
        queue.done(&session, &jobs.iter().map(key).collect::<Vec<_>>()).await.unwrap();
        claim(&session, &queue, "w", 3, OVER).await;
        let client = db.connect().await;
        let date = if name == "jobs" { ", finished_at = now()" } else { "" };
        let (failed, ready) = if name == "jobs" { ("failed", "ready") } else { ("FAILED", "PENDING") };
        let relation = queue.profile().relation();
        run(
            &client,
            &format!(
                "update {relation} set status = '{failed}'{date} where id in
                 (select id from {relation} where status = '{ready}' order by id limit 2)"
            ),
        )
        .await;
        assert_eq!(queue.counts(&session, 100).await.unwrap().ready, Some((10, false)));
        assert_eq!(queue.counts(&session, 100).await.unwrap().running, Some((7, false)));
        assert_eq!(queue.counts(&session, 6).await.unwrap().running, Some((6, true)));
        assert_eq!(queue.counts(&session, 100).await.unwrap().expired, Some((3, false)));
        assert_eq!(queue.counts(&session, 2).await.unwrap().expired, Some((2, true)));
        assert_eq!(queue.counts(&session, 100).await.unwrap().failed, Some((2, false)));
        assert_eq!(queue.counts(&session, 1).await.unwrap().failed, Some((1, true)));
        assert_eq!(queue.counts(&session, 100).await.unwrap().scheduled, Some((0, false)));
    }
}

/// A running job must be listed with its lease expiry. The wrong time could make every running job look expired.
#[tokio::test]
async fn a_job_list_shows_the_lease_expiry_of_running_jobs() {
    for (_db, session, queue) in every_builtin().await {
        fill(&session, &queue, 1).await;
        let job = claim_one(&session, &queue, "w", LONG).await;
        let listed = queue.jobs(&session, &JobQuery::default(), 10, 10).await.unwrap();
        let until = lease_of(&session, &queue, &job.id).await.expires;
        assert_eq!((listed[0].state, listed[0].due), (Some(JobState::Running), until));
    }
}

#[tokio::test]
async fn wait_and_run_times_by_type_are_reported_even_behind_a_backlog() {
    for (name, ended) in [("jobs", "finished_at"), ("outbox", "sent_at")] {
        let (db, session, queue) = with_queue(name).await;
        let client = db.connect().await;
        fill(&session, &queue, 21).await;
        let jobs = claim(&session, &queue, "w", 21, LONG).await;
        queue.done(&session, &jobs.iter().map(key).collect::<Vec<_>>()).await.unwrap();
        let started =
            format!("select count(*) from pgwake.{name} where started_at between created_at and {ended}");
        assert_eq!(number(&client, &started).await, 21);
        // The jobs waited 1 to 21 s and ran twice as long.
        let times = format!(
            "update pgwake.{name} set started_at = created_at + id * interval '1 second',
                                      {ended} = created_at + id * interval '3 seconds'"
        );
        run(&client, &times).await;
        fill(&session, &queue, 100).await;
        let done = queue.by_type(&session, JobState::Done, 30).await.unwrap();
        assert_eq!((done.seen, done.more, done.types.len()), (21, false, 1));
        let times = done.types[0].times.unwrap();
        let whole = |ms: Option<f64>| ms.unwrap().round();
        assert_eq!([whole(times.wait.p50), whole(times.wait.p95)], [11_000.0, 20_000.0]);
        assert_eq!([whole(times.run.p50), whole(times.run.p95)], [22_000.0, 40_000.0]);
    }
}

#[tokio::test]
async fn the_oldest_ready_job_is_measured_from_when_it_became_due() {
    for (name, due) in [("jobs", "run_at"), ("outbox", "next_attempt_at")] {
        let (db, session, queue) = with_queue(name).await;
        let client = db.connect().await;
        assert_eq!(queue.oldest_ready(&session).await.unwrap().0, None, "unknown is not zero");
        assert_eq!(queue.next_scheduled(&session).await.unwrap(), None);
        let kind = if name == "jobs" { "job_type" } else { "topic" };
        run(
            &client,
            &format!(
                "insert into pgwake.{name} ({kind}, created_at, {due}) values
                 ('later', now() - interval '10 h', now() + interval '1 h'),
                 ('ready', now() - interval '10 h', now() - interval '5 s')"
            ),
        )
        .await;
        let age = queue.oldest_ready(&session).await.unwrap().0.unwrap();
        assert!((5.0..65.0).contains(&age), "{age}");
        let next = queue.next_scheduled(&session).await.unwrap().unwrap();
        assert!((3540.0..=3600.0).contains(&next), "{next}");
        assert_eq!(queue.counts(&session, 9).await.unwrap().ready, Some((1, false)));
        assert_eq!(queue.counts(&session, 9).await.unwrap().scheduled, Some((1, false)));
        // A claimed job doesn't count as waiting, even if its lease has expired.
        claim_one(&session, &queue, "w", OVER).await;
        assert_eq!(queue.oldest_ready(&session).await.unwrap().0, None);
    }
    // A message without `next_attempt_at` is due from when it was created.
    let (db, session, queue) = with_queue("outbox").await;
    let insert = "insert into pgwake.outbox (topic, created_at) values ('x', now() - interval '100 s')";
    run(&db.connect().await, insert).await;
    let age = queue.oldest_ready(&session).await.unwrap().0.unwrap();
    assert!((100.0..160.0).contains(&age), "{age}");
}

#[tokio::test]
async fn an_infinite_time_never_breaks_a_figure() {
    let (db, session, queue) = with_queue("jobs").await;
    let client = db.connect().await;
    run(
        &client,
        "insert into pgwake.jobs (job_type, run_at) values
         ('never', 'infinity'), ('always', '-infinity'), ('ready', now() - interval '7 s'),
         ('later', now() + interval '60 s');
         insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token) values
         ('a', 'running', 'w', 'infinity', gen_random_uuid()),
         ('b', 'running', 'w', '-infinity', gen_random_uuid())",
    )
    .await;
    let age = queue.oldest_ready(&session).await.unwrap().0.unwrap();
    assert!((7.0..67.0).contains(&age), "{age}");
    let next = queue.next_scheduled(&session).await.unwrap().unwrap();
    assert!((1.0..=60.0).contains(&next), "{next}");
    assert_eq!(queue.counts(&session, 9).await.unwrap().ready, Some((2, false)));
    assert_eq!(queue.counts(&session, 9).await.unwrap().scheduled, Some((2, false)));
    assert_eq!(queue.counts(&session, 9).await.unwrap().running, Some((2, false)));
    assert_eq!(queue.counts(&session, 9).await.unwrap().expired, Some((1, false)));
    let leases = queue.leases(&session, 9).await.unwrap();
    assert_eq!(
        leases.iter().map(|l| (l.job_type.as_str(), l.expires)).collect::<Vec<_>>(),
        [("b", None), ("a", None)]
    );
    queue.next_due(&session, Mark::HEAD, &JobFilter::default(), false).await.unwrap();
    let mut got: Vec<String> =
        claim(&session, &queue, "w", 9, LONG).await.into_iter().map(|j| j.job_type).collect();
    got.sort();
    assert_eq!(got, ["always", "b", "ready"]);
    run(&client, "update pgwake.jobs set locked_until = '-infinity' where job_type = 'b'").await;
    assert_eq!(release_expired(&session, &queue, None).await, 1);
}

#[tokio::test]
async fn leases_are_listed_by_expiry_up_to_the_limit_with_all_fields() {
    let (db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 3).await;
    let long = claim_one(&session, &queue, "w1", 2 * LONG).await;
    let over = claim_one(&session, &queue, "w2", OVER).await;
    let mid = claim_one(&session, &queue, "w3", LONG).await;
    let leases = queue.leases(&session, 10).await.unwrap();
    let seen: Vec<_> = leases.iter().map(|l| (l.id.as_str(), l.holder.as_str())).collect();
    assert_eq!(seen, [(over.id.as_str(), "w2"), (mid.id.as_str(), "w3"), (long.id.as_str(), "w1")]);
    assert_eq!(
        leases[1],
        Lease {
            id: mid.id.clone(),
            token: mid.token.clone(),
            holder: "w3".into(),
            job_type: "mail".into(),
            named_queue: None,
            expires: mid.expires,
            attempts: Some(1),
            max_attempts: Some(5),
            expiries: None,
            since: leases[1].since,
            run: leases[1].run,
            ..Lease::default()
        }
    );
    assert_eq!(queue.leases(&session, 2).await.unwrap(), leases[..2]);
    queue.done(&session, &[key(&mid)]).await.unwrap();
    assert_eq!(queue.leases(&session, 9).await.unwrap().len(), 2);
    assert_eq!(number(&db.connect().await, "select count(*) from pgwake.jobs").await, 3);
}

#[tokio::test]
async fn hostile_text_in_a_lease_is_escaped() {
    let (db, session, queue) = with_queue("jobs").await;
    run(
        &db.connect().await,
        "insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token) values
         (E'mail\\x1b]0;owned\\x07', 'running', E'w\\u009b31m\\n\\u202egnp', now(), gen_random_uuid())",
    )
    .await;
    let lease = queue.leases(&session, 9).await.unwrap().remove(0);
    assert_eq!(lease.job_type, "mail␛]0;owned␇");
    assert_eq!(lease.holder, "w<U+009B>31m <U+202E>gnp");
    // The lease can still be released.
    assert_eq!(release_expired(&session, &queue, None).await, 1);
}

#[tokio::test]
async fn arrivals_are_read_from_the_sequence_without_counting() {
    let (_db, session, queue) = with_queue("jobs").await;
    assert_eq!(queue.arrived(&session).await.unwrap(), None);
    fill(&session, &queue, 3).await;
    let first = queue.arrived(&session).await.unwrap().unwrap();
    fill(&session, &queue, 40).await;
    assert_eq!(queue.arrived(&session).await.unwrap().unwrap() - first, 40);
}

#[tokio::test]
async fn every_figure_can_be_read_on_a_read_only_session() {
    let (db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 2).await;
    claim_one(&session, &queue, "w", LONG).await;
    let stats = session_for(&db, Purpose::Stats).await;
    assert_eq!(queue.counts(&stats, 9).await.unwrap().ready, Some((1, false)));
    assert_eq!(queue.counts(&stats, 9).await.unwrap().scheduled, Some((0, false)));
    assert_eq!(queue.counts(&stats, 9).await.unwrap().running, Some((1, false)));
    assert_eq!(queue.counts(&stats, 9).await.unwrap().expired, Some((0, false)));
    assert_eq!(queue.counts(&stats, 9).await.unwrap().failed, Some((0, false)));
    assert!(queue.oldest_ready(&stats).await.unwrap().0.is_some());
    assert_eq!(queue.next_scheduled(&stats).await.unwrap(), None);
    assert_eq!(queue.leases(&stats, 9).await.unwrap().len(), 1);
    assert!(queue.arrived(&stats).await.unwrap().is_some());
    let refused = queue.claim_with(&stats, &ClaimRequest::new("w", 1, LONG)).await.unwrap_err();
    assert_eq!(refused.sqlstate(), Some("25006"), "{refused}");
}

#[tokio::test]
async fn open_all_finds_queues_and_skips_unrelated_tables() {
    let db = support::database().await;
    let session = support::queue::session(&db).await;
    assert!(open_all(&session, &[]).await.unwrap().is_empty());
    // An unrelated table that is also called `jobs`.
    run(&db.connect().await, "create table public.jobs (id int)").await;
    assert!(open_all(&session, &[]).await.unwrap().is_empty());
    let db = migrated().await;
    run(&db.connect().await, PLAIN).await;
    let session = support::queue::session(&db).await;
    let found = open_all(&session, &[]).await.unwrap();
    assert_eq!(found.iter().map(|l| l.name()).collect::<Vec<_>>(), ["jobs", "outbox", "jobs-plain"]);
}

#[tokio::test]
async fn only_an_empty_queue_can_be_marked_as_scratch_and_the_mark_persists() {
    let (db, session, queue) = with_queue("jobs").await;
    fill(&session, &queue, 1).await;
    let refused = mark_scratch(&session, &queue).await.unwrap_err().to_string();
    assert!(refused.contains("not empty") && !refused.contains('\n'), "{refused}");
    assert!(!open(&session, "jobs").await.is_scratch());
    run(&db.connect().await, "delete from pgwake.jobs").await;
    mark_scratch(&session, &queue).await.unwrap();
    let marked = open(&session, "jobs").await;
    assert!(marked.is_scratch());
    assert!(!open(&session, "outbox").await.is_scratch(), "one mark, one queue");
    fill(&session, &marked, 1).await;
    mark_scratch(&session, &marked).await.unwrap();
}

#[tokio::test]
async fn delete_worker_keeps_rows_of_other_workers_with_the_same_name() {
    let db = migrated().await;
    let session = session_for(&db, Purpose::Work).await;
    let client = db.connect().await;
    let row =
        "insert into pgwake.workers (name, ledger, host, pid, version) values ('w', 'jobs', 'h', 7, '0')";
    run(&client, row).await;
    for (host, pid, left) in [("h", 8, 1), ("other", 7, 1), ("h", 7, 0)] {
        pgwake::queue::delete_worker(&session, "w", host, pid).await.unwrap();
        assert_eq!(number(&client, "select count(*) from pgwake.workers").await, left);
    }
}

#[tokio::test]
async fn an_unexpected_null_fails_the_read_but_keeps_the_session() {
    let (db, session, _queue) = with_queue("jobs").await;
    let client = db.connect().await;
    run(
        &client,
        "alter table pgwake.workers alter column host drop not null;
         insert into pgwake.workers (name, ledger, host, pid, version, started_at, seen_at)
         values ('w', 'jobs', null, 1, '0', now(), now())",
    )
    .await;
    let error = pgwake::queue::workers(&session, "jobs").await.unwrap_err();
    assert!(matches!(error, pgwake::postgres::Error::Value(_)), "{error:?}");
    assert!(error.to_string().starts_with("can't read column host: "), "{error}");
    assert!(!error.is_session_lost(), "the session is sound");
    assert_eq!(session.query("select 1", &[]).await.unwrap().len(), 1);
}
