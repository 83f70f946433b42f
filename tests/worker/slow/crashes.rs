//! A job that kills its worker must not take the jobs beside it along.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pgwake::config::WorkerSettings;
use pgwake::queue::Job;
use pgwake::queue::profile::Profile;
use pgwake::worker::Setup;
use tokio::sync::Notify;

use super::tables::{Table, count, insert};
use crate::support::figures::side_by_side;
use crate::support::queue::{ask, migrated, number, run};
use crate::support::{DEADLINE, wait_until};
use crate::work::{Bench, Do, Running, settings};

/// Runs one worker until no job is left, or until a job of the type `boom` kills it. Returns whether it was killed. Other
/// jobs take long enough to die with it.
async fn run_until_killed(bench: &Bench, profile: &Profile, settings: WorkerSettings) -> bool {
    let killed = Arc::new(Notify::new());
    let (kill, booms) = (killed.clone(), Arc::new(AtomicUsize::new(0)));
    let handler = Do(move |job: Job| {
        let (kill, booms) = (kill.clone(), booms.clone());
        async move {
            if job.job_type == "boom" {
                booms.fetch_add(1, Ordering::SeqCst);
                kill.notify_one();
            }
            tokio::time::sleep(Duration::from_millis(30)).await;
            if booms.load(Ordering::SeqCst) > 0 {
                std::future::pending::<()>().await;
            }
            Ok(())
        }
    });
    let setup = Setup { profiles: vec![profile.clone()], until_empty: true, ..bench.setup(settings) };
    let mut worker = Running::start(setup, handler);
    tokio::select! {
        () = killed.notified() => worker.task.abort(),
        ended = &mut worker.task => return ended.unwrap().is_err(),
    }
    let _ = worker.task.await;
    let sessions = "select count(*) from pg_stat_activity
                    where datname = current_database() and application_name like 'pgwake/work%'";
    bench.until(0, "the worker's sessions have ended", sessions).await;
    let (relation, running) = (profile.relation(), profile.word("running").unwrap());
    bench
        .run(&format!(
            "update {relation} set locked_until = least(locked_until, now()) where status = '{running}'"
        ))
        .await;
    true
}

async fn failed_types(bench: &Bench, p: &Profile) -> String {
    let (column, failed) = (p.column("job_type").unwrap(), p.word("failed").unwrap());
    let types = format!("select string_agg({column}, ' ') from {} where status = '{failed}'", p.relation());
    bench.text(&format!("coalesce(({types}), '')")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_job_that_kills_its_worker_fails() {
    let cases = [
        (Table::Jobs, 5, 1),
        (Table::Jobs, 3, 2),
        (Table::Jobs, 2, 1),
        (Table::Outbox, 5, 2),
        (Table::Outbox, 2, 1),
        (Table::NoToken, 5, 1),
        (Table::NoHolder, 2, 1),
    ];
    side_by_side(cases.into_iter().map(|(table, most, sessions)| async move {
        let (bench, p) = table.create().await;
        for (job_type, n) in [("boom", 1), ("mail", 4), ("boom", 1), ("mail", 4)] {
            bench.run(&insert(&p, job_type, n)).await;
        }
        bench.run(&format!("update {} set max_attempts = {most}", p.relation())).await;
        let settings = WorkerSettings { max_expiries: most, sessions, ..settings() };
        let mut crashes = 0;
        while run_until_killed(&bench, &p, settings).await {
            crashes += 1;
            assert!(crashes <= 2 * most, "{table:?}: more crashes than the bad jobs have attempts");
        }
        assert_eq!(failed_types(&bench, &p).await, "boom boom", "{table:?} with {most} attempts");
        assert_eq!(
            bench.number(&count(&p, p.word("done").unwrap())).await,
            8,
            "{table:?} with {most} attempts"
        );
        let explained =
            format!("select count(*) from {} where last_error like 'lease expired %'", p.relation());
        assert_eq!(bench.number(&explained).await, 2, "{table:?}");
    }))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn good_jobs_get_done_in_a_table_that_cannot_count_crashes() {
    let (bench, p) = Table::Uncounted.create().await;
    for (job_type, n) in [("mail", 4), ("boom", 1), ("mail", 5)] {
        bench.run(&insert(&p, job_type, n)).await;
    }
    for _ in 0..10 {
        run_until_killed(&bench, &p, settings()).await;
    }
    assert_eq!(bench.number(&count(&p, "SENT")).await, 9);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suspect_runs_with_no_other_job_and_a_first_expiry_slows_nothing_down() {
    let bench = Bench::new().await;
    bench
        .run(
            "insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token)
             select t, 'running', case t when 'suspect' then 2 else 1 end, 'dead', now(), gen_random_uuid()
             from unnest('{once,suspect,once,suspect,once}'::text[]) t",
        )
        .await;
    bench.insert(20).await;
    let (running, groups) = (Arc::new(Mutex::new(Vec::new())), Arc::new(Mutex::new(Vec::new())));
    let seen = groups.clone();
    let handler = Do(move |job: Job| {
        let (running, seen) = (running.clone(), seen.clone());
        async move {
            running.lock().unwrap().push((job.id.clone(), job.job_type));
            let types: Vec<String> = running.lock().unwrap().iter().map(|(_, t)| t.clone()).collect();
            seen.lock().unwrap().push(types);
            tokio::time::sleep(Duration::from_millis(200)).await;
            running.lock().unwrap().retain(|(id, _)| *id != job.id);
            Ok(())
        }
    });
    let worker = Running::start(bench.setup(settings()), handler);
    bench.until_done(25).await;
    worker.stop().await;
    let groups = groups.lock().unwrap();
    let with_suspect: Vec<_> =
        groups.iter().filter(|types| types.contains(&"suspect".to_owned())).collect();
    assert_eq!(with_suspect, [&["suspect"], &["suspect"]]);
    assert!(groups.iter().any(|types| types.len() > 1 && types.contains(&"once".to_owned())), "{groups:?}");
}

/// The recipe in docs/reference/worker.md.
#[tokio::test]
async fn a_worker_in_sql_saves_its_batch_by_giving_back_the_jobs_beside_a_third_attempt() {
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "select pgwake.enqueue('boom'); select pgwake.enqueue('mail') from generate_series(1, 9)")
        .await;
    let round = "do $$ begin
        create temp table batch on commit drop as select * from pgwake.claim('w');
        perform pgwake.defer(id, lease_token, '0 s') from batch where id <> (select min(id) from batch where attempts >= 3);
        delete from batch where id <> (select min(id) from batch where attempts >= 3);
        if exists (select from batch where job_type = 'boom') then
            update pgwake.jobs set locked_until = now() where status = 'running';
        else
            perform pgwake.finish(id, lease_token) from batch;
        end if;
    end $$";
    wait_until("all jobs have ended", DEADLINE, async || {
        run(&client, round).await;
        let open =
            number(&client, "select count(*) from pgwake.jobs where status in ('ready', 'running')").await;
        (open == 0).then_some(())
    })
    .await;
    let failed = "select string_agg(job_type, ' ') from pgwake.jobs where status = 'failed'";
    assert_eq!(ask(&client, failed).await.unwrap(), "boom");
}
