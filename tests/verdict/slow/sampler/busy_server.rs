//! A slow server gets fewer readings, and the same figures. Views stand in for it: their reads sleep or time out.

use pgwake::config::{Sampling, Thresholds};
use pgwake::diagnosis::{Level, Watch};
use pgwake::model::{JobState, Quality, Sample, Trouble};
use pgwake::queue::profile::builtin;
use pgwake::sampler::{Sampler, Setup};
use tokio_postgres::Client;

use crate::support::queue::{migrated, patient, run};
use crate::support::{DEADLINE, Db, wait_until};

const SLEEPS: &str = "(select pg_sleep(0.03)) is not null";

async fn watch_view(db: &Db, client: &Client, condition: &str) -> Sampler {
    run(client, &format!("create view public.slow as select * from pgwake.jobs where {condition}")).await;
    let mut profile = builtin("jobs").unwrap().unwrap();
    (profile.schema, profile.table) = ("public".into(), "slow".into());
    let mut setup = Setup { profiles: vec![profile], ..patient(db.conninfo()) };
    setup.sampling.budget = Sampling::default().budget;
    Sampler::connect(setup).await.unwrap()
}

async fn next(sampler: &mut Sampler) -> Sample {
    sampler.sample().await.unwrap().remove(0)
}

async fn with_jobs(jobs: u32) -> (Db, Client) {
    let db = migrated().await;
    let client = db.connect().await;
    let add =
        format!("insert into pgwake.jobs (job_type) select 't' || n % 2 from generate_series(1, {jobs}) n");
    run(&client, &format!("set session_replication_role = replica; {add}")).await;
    (db, client)
}

#[tokio::test]
async fn slow_readings_stay_exact_and_blame_no_transaction() {
    let (db, client) = with_jobs(11_048).await;
    let open = db.connect().await;
    run(&open, "begin isolation level repeatable read; select 1").await;
    let mut sampler = watch_view(&db, &client, SLEEPS).await;
    for pass in 0..5 {
        let sample = next(&mut sampler).await;
        let ready = &sample.counts.ready;
        assert_eq!((ready.current(), ready.quality()), (Some(&11_048), Quality::Exact), "pass {pass}");
        let types = sample.groups.by_type[&JobState::Ready].current().unwrap();
        assert!(!types.more && types.types.iter().all(|of| of.jobs == 5_524), "pass {pass}: {types:?}");
        assert_eq!(sample.evidence.old_snapshot.current(), Some(&None));
    }
}

#[tokio::test]
async fn a_slow_read_of_the_ends_rests_while_jobs_are_late() {
    let (db, client) = with_jobs(30).await;
    run(&client, "update pgwake.jobs set run_at = now() - interval '1 h'").await;
    let mut sampler = watch_view(&db, &client, "(select pg_sleep(0.07)) is not null").await;
    // A rest takes two timed reads in a row. A read that plans its statements isn't timed, and plans may be made anew.
    let mut reads = Vec::new();
    wait_until("five seconds without a read of the ends", DEADLINE, async || {
        let sample = next(&mut sampler).await;
        reads.extend(sample.activity.attempts.at());
        reads.dedup();
        assert!(reads.len() <= 9, "no rest after any of {reads:?}");
        (reads.len() >= 3 && (sample.taken_at - *reads.last()?).num_seconds() >= 5).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_last_count_stays_after_a_timeout_and_gives_way_only_after_the_third() {
    let (db, client) = with_jobs(12_000).await;
    run(
        &client,
        "create table public.stalls (is_on bool); insert into public.stalls values (false);
         create function public.cancel() returns bool language plpgsql as $$ begin raise query_canceled; end $$",
    )
    .await;
    let stalls =
        "case when id > 11000 and (select is_on from public.stalls) then public.cancel() else true end";
    let mut sampler = watch_view(&db, &client, stalls).await;
    let mut ready_when = async |stalls: bool| {
        run(&client, &format!("update public.stalls set is_on = {stalls}")).await;
        let ready = next(&mut sampler).await.counts.ready;
        (ready.value().copied(), ready.quality(), ready.trouble().cloned())
    };
    let counted = (Some(12_000), Quality::Exact, None);
    let kept = (Some(12_000), Quality::Exact, Some(Trouble::TimedOut));
    assert_eq!(ready_when(false).await, counted);
    assert_eq!(ready_when(true).await, kept);
    assert_eq!(ready_when(false).await, counted);
    assert_eq!([ready_when(true).await, ready_when(true).await], [kept.clone(), kept]);
    // A view has no pages to estimate from.
    assert_eq!(ready_when(true).await, (Some(10_000), Quality::AtLeast, None));
}

#[tokio::test]
async fn what_is_read_from_a_mark_on_is_a_lower_bound_and_never_healthy() {
    let (db, client) = with_jobs(0).await;
    let old = db.connect().await;
    run(&old, "begin isolation level repeatable read; select 1").await;
    // Each of these dead rows has a page of its own.
    run(
        &client,
        "alter table pgwake.jobs set (fillfactor = 10);
         insert into pgwake.jobs (job_type, run_at, payload)
         select 'mail', now() - interval '1 h', to_jsonb(repeat('x', 800)) from generate_series(1, 5500);
         delete from pgwake.jobs",
    )
    .await;
    let mut sampler = watch_view(&db, &client, SLEEPS).await;
    let marked = wait_until("a read from a mark on", DEADLINE, async || {
        let sample = next(&mut sampler).await;
        (sample.counts.ready.quality() == Quality::AtLeast).then_some(sample)
    })
    .await;
    assert_eq!(marked.vitals.oldest_ready.quality(), Quality::AtLeast);
    let tracker = Watch::new(Thresholds::default(), 30.0);
    assert!(tracker.diagnose(&marked).level > Level::Ok);
    let status = pgwake::export::status(sampler.server(), &[marked], &tracker);
    assert_eq!(status["queues"][0]["oldest_ready_job_age_seconds"]["quality"], "at_least");
}
