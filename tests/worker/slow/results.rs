//! Jobs that are deferred again and again, or whose result the table rejects.

use std::time::{Duration, Instant};

use crate::support::queue::{LONG, PLAIN, ask, claim_one, open, run, session};
use crate::support::{DEADLINE, database, wait_until};
use crate::work::{Bench, Do, settings};
use pgwake::config;
use pgwake::queue::{Failure, Job};
use pgwake::worker::HandlerError;

fn busy() -> Do<impl Fn(Job) -> std::future::Ready<Result<(), HandlerError>> + Send + Sync + 'static> {
    Do(|_: Job| std::future::ready(Err(HandlerError::later("busy"))))
}

#[tokio::test]
async fn a_job_that_keeps_being_deferred_backs_off() {
    let bench = Bench::new().await;
    bench.enqueue(1).await;
    let base = config::WorkerSettings {
        backoff: Duration::from_millis(20),
        backoff_max: Duration::from_secs(600),
        ..settings()
    };
    let began = Instant::now();
    let worker = bench.start(base, busy()).await;
    // the first delay is 20 to 30 ms, and doubles each time
    let delay = "select coalesce(max(extract(epoch from run_at - clock_timestamp()) * 1000), 0)::bigint from pgwake.jobs where status = 'ready'";
    wait_until("a long delay", DEADLINE, async || (bench.number(delay).await > 600).then_some(())).await;
    let summary = worker.stop().await;
    assert_eq!(bench.number("select attempts from pgwake.jobs").await, 0, "no attempt counts");
    assert!(summary.deferred >= 5, "{summary:?}");
    let all_delays = base.backoff * (2_u32.pow(summary.deferred as u32 - 1) - 1);
    assert!(began.elapsed() >= all_delays, "{summary:?} in {:?}", began.elapsed());
    assert_eq!((summary.done, summary.failed, summary.lost), (0, 0, 0));
}

#[tokio::test]
async fn the_delay_of_a_deferred_job_is_capped_by_backoff_max() {
    let bench = Bench::new().await;
    bench.enqueue(1).await;
    let worker = bench.start(settings(), busy()).await;
    // The delays are 20, 40, 80, 80 … ms, plus up to 50% jitter.
    let deferred = "select coalesce(sum(jobs_deferred), 0) from pgwake.workers";
    wait_until("put off often", DEADLINE, async || (bench.number(deferred).await >= 12).then_some(()))
        .await;
    let delay = "select coalesce(max(extract(epoch from run_at - clock_timestamp()) * 1000), 0)::bigint from pgwake.jobs";
    let delay = bench.number(delay).await;
    assert!(delay <= 120, "{delay} ms");
    worker.stop().await;
}

#[tokio::test]
async fn a_rejected_result_does_not_keep_others_from_being_recorded() {
    let bench = Bench::new().await;
    bench
        .run(
            "create function refuse() returns trigger language plpgsql as $$
             begin
                 if new.status in ('done', 'failed') or new.last_error is not null then
                     raise exception 'not this one' using errcode = 'PT409';
                 end if;
                 return new;
             end $$;
             create trigger refuse before update on pgwake.jobs for each row when (new.job_type like 'bad%') execute function refuse();
             select pgwake.enqueue_many(array_agg(case i when 7 then 'bad' when 13 then 'bad, failed' when 14 then 'bad, later'
                                                         when 15 then 'failed' when 16 then 'later' else 't' end),
                                        array_agg('{}'::jsonb)) from generate_series(1, 20) i",
        )
        .await;
    let handler = Do(|job: Job| {
        std::future::ready(match job.job_type.as_str() {
            "bad, failed" | "failed" => Err(HandlerError::new("no")),
            "bad, later" | "later" => Err(HandlerError::later("later")),
            _ => Ok(()),
        })
    });
    let slow = config::WorkerSettings {
        batch: 20,
        concurrency: 20,
        backoff: Duration::from_secs(600),
        backoff_max: Duration::from_secs(600),
        ..settings()
    };
    let worker = bench.start(slow, handler).await;
    bench.until_done(15).await;
    let states = "select string_agg(distinct concat_ws(' ', job_type, status, attempts, last_error), '; ') from pgwake.jobs where job_type <> 't'";
    wait_until("the two results that the trigger allows", DEADLINE, async || {
        let now = bench.text(states).await;
        (now == "bad running 1; bad, failed running 1; bad, later running 1; failed ready 1 no; later ready 0 later")
            .then_some(())
    })
    .await;
    // Drop the trigger while the leases are still valid. The original results are then recorded without a second run.
    bench.run("drop trigger refuse on pgwake.jobs").await;
    bench.until_done(16).await;
    wait_until("all have ended", DEADLINE, async || {
        let now = bench.text(states).await;
        (now == "bad done 1; bad, failed ready 1 no; bad, later ready 0 later; failed ready 1 no; later ready 0 later")
            .then_some(())
    })
    .await;
    let summary = worker.stop().await;
    assert_eq!((summary.done, summary.failed, summary.deferred, summary.lost), (16, 2, 2, 0));
}

#[tokio::test]
async fn without_tokens_endless_deferral_fails_before_attempts_overflow() {
    let db = database().await;
    let client = db.connect().await;
    run(&client, PLAIN).await;
    run(
        &client,
        "alter table public.jobs alter attempts type smallint, alter max_attempts type smallint;
         insert into public.jobs (job_type, status, attempts, max_attempts) values ('t', 'ready', 31998, 31999)",
    )
    .await;
    let session = session(&db).await;
    let queue = open(&session, "jobs-plain").await;
    let put_off = async || {
        let job = claim_one(&session, &queue, "w", LONG).await;
        let claim = Failure { id: job.id, token: job.token, error: "busy".into(), delay: Duration::ZERO };
        queue.defer(&session, &[claim]).await.unwrap()
    };
    let now = "select concat_ws(' ', status, attempts, max_attempts, last_error) from public.jobs";
    let first = put_off().await;
    assert_eq!((first.recorded.len(), first.gave_up.len()), (1, 0));
    assert_eq!(ask(&client, now).await.unwrap(), "ready 31999 32000 busy");
    let second = put_off().await;
    assert_eq!((second.recorded.len(), second.gave_up.len()), (1, 1));
    assert_eq!(ask(&client, now).await.unwrap(), "failed 32000 32000 busy");
}
