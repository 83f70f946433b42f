//! Ids that are handed out again. A job is never marked done unless its own handler ran.

use std::sync::{Arc, Mutex};

use pgwake::config::WorkerSettings;
use pgwake::demo::{Server, Standby};
use pgwake::model::{JobAction, Message, WorkerEvent};
use pgwake::queue::{ClaimRequest, Job};
use pgwake::sampler::{self, Sampler};
use pgwake::worker::Setup;
use tokio::sync::{Semaphore, watch};

use super::tables::{Table, count, insert};
use crate::support::figures::side_by_side;
use crate::support::queue::{LONG, act, key, open, open_profile, patient, run, session, shown};
use crate::support::{DEADLINE, connect, premigrated, server, wait_until};
use crate::work::{Bench, Do, Effects, Running, profile, settings};

async fn until_note(events: &Mutex<Vec<Message>>, words: &str) {
    wait_until(words, DEADLINE, async || {
        let is_it = |event: &Message| matches!(event, Message::Note(note) if note.text.contains(words));
        events.lock().unwrap().iter().any(is_it).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn results_from_before_an_outage_do_not_count_for_new_jobs_with_their_ids() {
    let cases = Table::ALL.into_iter().zip([1, 2, 2, 1, 1]);
    side_by_side(cases.map(|(table, sessions)| async move {
        let (bench, p) = table.create().await;
        bench.run(&insert(&p, "old", 10)).await;
        let (effects, gate) = (Effects::default(), Arc::new(Semaphore::new(0)));
        let (noted, waits) = (effects.clone(), gate.clone());
        let handler = Do(move |job: Job| {
            let (noted, waits) = (noted.clone(), waits.clone());
            async move {
                if job.job_type == "old" {
                    waits.acquire().await.unwrap().forget();
                }
                noted.add(format!("{} {}", job.job_type, job.id));
                Ok(())
            }
        });
        let setup = bench.setup(WorkerSettings { sessions, ..settings() });
        let worker = Running::start(Setup { profiles: vec![p.clone()], ..setup }, handler);
        worker.until("ten jobs run", |e| matches!(e, WorkerEvent::Claim { jobs: 10, .. })).await;

        let admin = connect(&server().conninfo("postgres")).await;
        let allow = |on: bool| format!("alter database {} allow_connections {on}", bench.db.name);
        run(&admin, &allow(false)).await;
        let end_others = "select count(pg_terminate_backend(pid)) from pg_stat_activity
                          where datname = current_database() and pid <> pg_backend_pid()";
        bench.until(0, "the worker is cut off", end_others).await;
        gate.add_permits(10);
        wait_until("the old jobs end", DEADLINE, async || (effects.len() == 10).then_some(())).await;
        bench.run(&format!("truncate {} restart identity; {}", p.relation(), insert(&p, "new", 20))).await;
        run(&admin, &allow(true)).await;

        bench.until(20, "the new jobs are done", &count(&p, p.word("done").unwrap())).await;
        let ran = effects.all().into_iter().filter(|effect| effect.starts_with("new")).count();
        assert_eq!(ran, 20, "{table:?}");
        until_note(&worker.events, "the table's history has changed").await;
        assert_eq!(worker.stop().await.done, 20, "{table:?}: only the new jobs count as done");
    }))
    .await;
}

#[tokio::test]
async fn an_old_result_does_not_end_a_new_job_that_another_worker_runs() {
    for table in Table::ALL {
        let (bench, p) = table.create().await;
        let session = session(&bench.db).await;
        let queue = open_profile(&session, p.clone()).await;
        let mut claims = Vec::new();
        for worker in ["first", "second"] {
            bench.run(&format!("truncate {} restart identity; {}", p.relation(), insert(&p, "t", 1))).await;
            let claim = queue.claim_with(&session, &ClaimRequest::new(worker, 1, LONG)).await.unwrap();
            claims.push(key(&claim.jobs[0]));
        }
        assert_eq!(queue.done(&session, &claims[..1]).await.unwrap().lost, ["1"], "{table:?}");
        assert_eq!(queue.done(&session, &claims[1..]).await.unwrap().recorded, ["1"], "{table:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failover_is_an_event_and_an_open_dialog_does_not_reach_the_job_with_the_same_id() {
    let mut primary = Server::start(premigrated()).unwrap();
    let bench = Bench::on(&primary).await;
    let standby = Standby::start(&mut primary).unwrap();
    standby.fall_behind(bench.db.conninfo()).await.unwrap();
    // The same statement gives both jobs the same place in the table, and usually the same transaction number.
    let add = "insert into pgwake.jobs (job_type) values ('t')";
    let client = bench.db.connect().await;
    run(&client, add).await;
    let before = session(&bench.db).await;
    let seen = shown(&before, &open(&before, "jobs").await, "1").await;

    let events: Arc<Mutex<Vec<Message>>> = Arc::default();
    let sampled = events.clone();
    let sampler = Sampler::connect(patient(bench.db.conninfo())).await.unwrap();
    let ((_interval, intervals), (_stop, stopped)) = (watch::channel(DEADLINE), watch::channel(false));
    let sink = Arc::new(move |event: Message| sampled.lock().unwrap().push(event));
    tokio::spawn(sampler.run(sink, intervals, stopped));
    let has_sample = || events.lock().unwrap().iter().any(|event| matches!(event, Message::Sample(_)));
    wait_until("a sample", DEADLINE, async || has_sample().then_some(())).await;
    let outbox = Setup { profiles: vec![profile("outbox")], ..bench.setup(settings()) };
    let worker = Running::start(outbox, Effects::default().handler());
    worker.until("the first scan", |e| matches!(e, WorkerEvent::Drained { .. })).await;

    standby.promote().await.unwrap();
    let promoted = connect(&standby.conninfo(&bench.db.name)).await;
    run(&promoted, add).await;
    standby.replace(&mut primary).unwrap();

    let after = session(&bench.db).await;
    assert!(!act(&after, &open(&after, "jobs").await, JobAction::GiveUp, &seen).await);
    for events in [&events, &worker.events] {
        until_note(events, "the server's history has changed: timeline 2 instead of 1").await;
    }
    worker.stop().await;
}

#[tokio::test]
async fn jobs_that_vanish_with_their_table_do_not_count_as_done() {
    for how in ["truncate pgwake.jobs", "truncate pgwake.jobs restart identity"] {
        let bench = Bench::new().await;
        bench.insert(500).await;
        let setup = sampler::Setup { profiles: vec![profile("jobs")], ..patient(bench.db.conninfo()) };
        let mut sampler = Sampler::connect(setup).await.unwrap();
        sampler.sample().await.unwrap();
        bench.run(how).await;
        bench.insert(if how.contains("restart") { 500 } else { 1 }).await;
        bench.run("delete from pgwake.jobs").await;
        for _ in 0..3 {
            let done = sampler.sample().await.unwrap()[0].flow.done.current().copied();
            assert!(done.is_none_or(|rate| rate == 0.0), "{how}: {done:?} jobs a second");
        }
    }
}
