//! The sampling session on a server that answers slowly.

use std::time::{Duration, Instant};

use crate::support::figures::report_time;
use crate::support::proxy::far_away;
use crate::support::queue::patient;
use crate::support::queue::{conninfo, migrated, run};
use crate::support::{self, DEADLINE, server, wait_until};
use pgwake::config::Sampling;
use pgwake::model::{Backlog, Cost, Trouble};
use pgwake::queue::profile::builtin;
use pgwake::sampler::{Sampler, Setup, SlowSampler};

/// The part of the time that passes may take whatever the other reads cost: half of the default budget of 5 %.
const SURE_SHARE: f64 = 0.025;

/// Asserts that only the server's work lengthens the interval. A slow count may do so for several passes.
fn assert_follows_the_work(costs: &[Cost]) {
    let slowest_ms = costs.iter().map(|cost| cost.pass_ms).fold(0.0, f64::max);
    let needed_ms = (slowest_ms / SURE_SHARE).ceil() as u64;
    let newest = costs.last().unwrap();
    assert!(newest.effective_ms <= newest.interval_ms.max(needed_ms), "{costs:?}");
    report_time("the interval", Duration::from_millis(newest.effective_ms));
}

fn assert_slow_follows_the_work(backlog: &Backlog) {
    let usual_ms = Sampling::default().slow_interval.as_secs_f64() * 1e3;
    assert!(backlog.interval_ms as f64 <= usual_ms.max(backlog.pass_ms / SURE_SHARE), "{backlog:?}");
    report_time("the slow interval", Duration::from_millis(backlog.interval_ms));
}

fn millis(ms: f64) -> Duration {
    Duration::from_secs_f64(ms / 1e3)
}

#[tokio::test]
async fn timeouts_in_three_queues_are_reported_and_the_session_is_kept() {
    // With such a budget, every pass is a slow one.
    let sampling = Sampling { probe_timeout: Duration::from_secs(8), budget: 1e-9, ..Sampling::default() };
    let cancel = "if current_setting('statement_timeout') = '8s' then raise query_canceled; end if";
    time_out_in_three_queues(sampling, cancel).await;
}

#[tokio::test]
#[ignore = "timed"]
async fn timed_statements_that_use_up_their_limits_leave_the_session_open() {
    time_out_in_three_queues(Sampling::default(), "perform pg_sleep(1)").await;
}

/// Every read of the queues runs the PL/pgSQL statement `on_read`.
async fn time_out_in_three_queues(sampling: Sampling, on_read: &str) {
    let hook = |body: &str| {
        format!(
            "create or replace function public.on_read() returns bool language plpgsql
             as $$ begin {body}; return true; end $$"
        )
    };
    let db = migrated().await;
    let client = db.connect().await;
    run(&client, "insert into pgwake.jobs (job_type, run_at) values ('t', now() - interval '1 hour')")
        .await;
    run(&client, &hook("null")).await;
    let mut profiles = Vec::new();
    for n in 1..=3 {
        // The subquery runs even if no row is read. After a timeout, the next pass skips older jobs.
        let view = format!("slow_{n}");
        run(
            &client,
            &format!(
                "create view public.{view} as select * from pgwake.jobs where (select public.on_read())"
            ),
        )
        .await;
        let mut profile = builtin("jobs").unwrap().unwrap();
        profile.schema = "public".into();
        profile.name.clone_from(&view);
        profile.table = view;
        profiles.push(profile);
    }
    // The first pass of a superuser also checks owners, which isn't counted.
    let role = format!("patient_{}", db.name);
    run(
        &client,
        &format!(
            "create role {role} login in role pg_monitor; grant usage on schema pgwake to {role};
                  grant select on all tables in schema public, pgwake to {role}"
        ),
    )
    .await;
    let setup =
        Setup { profiles, sampling, ..Setup::new(conninfo(&format!("{} user={role}", db.conninfo()))) };
    let mut sampler = Sampler::connect(setup).await.unwrap();
    run(&client, &hook(on_read)).await;
    let mut are_others_read = false;
    for pass in 1..=3 {
        let samples = sampler.sample().await.unwrap();
        assert_eq!(samples.len(), 3);
        for sample in &samples {
            assert_eq!(sample.counts.ready.trouble(), Some(&Trouble::TimedOut));
            assert_eq!(sample.counts.ready.value(), None, "and not zero");
            are_others_read |= sample.vitals.queue_usage.current().is_some();
            // The interval only grows after three slow passes.
            let is_slower = sample.cost.effective_ms > sample.cost.interval_ms;
            assert_eq!(is_slower, pass == 3, "pass {pass}");
        }
    }
    assert!(are_others_read);
}

#[tokio::test]
async fn an_index_added_while_sampling_replaces_the_survey() {
    let db = support::database().await;
    let client = db.connect().await;
    run(&client, include_str!("../../../libraries/fixtures/river.sql")).await;
    run(
        &client,
        "drop index river_job_prioritized_fetching_index;
         insert into river_job (id, kind, state, max_attempts, finalized_at)
         select n, 'send', 'completed', 5, now() from generate_series(1000, 60000) n;
         analyze river_job",
    )
    .await;
    let mut setup = patient(db.conninfo());
    (setup.sampling.interval, setup.sampling.pages) = (Duration::from_millis(10), 10);
    let mut sampler = Sampler::connect(setup.clone()).await.unwrap();
    let lacking = sampler.sample().await.unwrap().remove(0);
    assert_eq!(lacking.counts.ready.current(), Some(&5));
    let why = lacking.survey.unwrap().why_age.unwrap();
    assert!(why.contains("no index: it would read the whole of river_job"), "{why}");
    run(&client, "create index on river_job (state, queue, priority, scheduled_at, id)").await;
    // Indexes are only checked every so often.
    let told = wait_until("the news", DEADLINE, async || sampler.sample().await.err()).await.to_string();
    assert!(told.contains("the indexes have changed"), "{told}");
    let mut anew = Sampler::connect(setup).await.unwrap();
    let indexed = anew.sample().await.unwrap().remove(0);
    assert_eq!((indexed.counts.ready.current(), indexed.survey), (Some(&5), None));
}

#[tokio::test]
async fn a_locked_table_does_not_slow_down_sampling_of_the_other_queue() {
    let db = migrated().await;
    let setup = Setup {
        profiles: ["jobs", "outbox"].map(|name| builtin(name).unwrap().unwrap()).to_vec(),
        ..patient(db.conninfo())
    };
    let mut sampler = Sampler::connect(setup.clone()).await.unwrap();
    let mut slow = SlowSampler::new(setup);
    slow.pass().await.unwrap();
    let client = db.connect().await;
    run(&client, "begin; lock table pgwake.jobs in access exclusive mode").await;
    let mut costs = Vec::new();
    for pass in 0..6 {
        let began = Instant::now();
        let samples = sampler.sample().await.unwrap();
        assert_eq!(samples[0].counts.ready.trouble(), Some(&Trouble::Locked));
        assert_eq!(samples[1].counts.ready.current(), Some(&0));
        let cost = samples[1].cost;
        // The first pass prepares its statements, which takes further round trips.
        assert!(pass == 0 || cost.pass_ms > 0.0, "the other statements cost something");
        assert!(millis(cost.pass_ms + 50.0) <= began.elapsed(), "waits for the lock aren't work: {cost:?}");
        costs.push(cost);
        assert_follows_the_work(&costs);
    }
    let backlog = slow.pass().await.unwrap().remove(1);
    assert!(backlog.table.current().is_some());
    assert_slow_follows_the_work(&backlog);
}

#[tokio::test]
async fn network_latency_does_not_lengthen_the_sampling_interval() {
    let db = migrated().await;
    let socket = server().socket_dir().join(format!(".s.PGSQL.{}", server().port()));
    let way = far_away(socket, Duration::from_millis(300));
    let text = format!("host={} port=5432 user=postgres dbname={}", way.path().display(), db.name);
    let setup = patient(&text);
    let mut sampler = Sampler::connect(setup.clone()).await.unwrap();
    // While a session waits for a lock, each pass needs a second round trip.
    let (locker, waiter) = (db.connect().await, db.connect().await);
    run(&locker, "select pg_advisory_lock(1)").await;
    let waits = tokio::spawn(async move { waiter.batch_execute("select pg_advisory_lock(1)").await });
    let mut costs = Vec::new();
    for pass in 1..=8 {
        let began = Instant::now();
        let cost = sampler.sample().await.unwrap()[0].cost;
        assert!(millis(cost.pass_ms + 250.0) <= began.elapsed(), "a round trip isn't work: {cost:?}");
        costs.push(cost);
        assert_follows_the_work(&costs);
        // The first passes plan their statements.
        if pass >= 4 {
            report_time("a pass", began.elapsed());
        }
    }
    let backlog = SlowSampler::new(setup).pass().await.unwrap().remove(0);
    assert_slow_follows_the_work(&backlog);
    waits.abort();
}

#[tokio::test]
async fn jobs_that_are_still_being_added_do_not_count_as_done() {
    let db = migrated().await;
    let producer = db.connect().await;
    let add = "insert into pgwake.jobs (job_type) select 't' from generate_series(1, 10)";
    let mut sampler = Sampler::connect(patient(db.conninfo())).await.unwrap();
    let mut done = async || sampler.sample().await.unwrap()[0].flow.done.current().copied();
    for _ in 0..2 {
        done().await;
        run(&producer, add).await;
    }
    run(&producer, &format!("begin; {add}")).await;
    assert_eq!(done().await, Some(0.0), "their ids are used, but nobody can see them yet");
    run(&producer, "commit; update pgwake.jobs set status = 'done', finished_at = now()").await;
    assert!(done().await > Some(0.0));
}
