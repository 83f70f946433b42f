//! The individual steps of workers, which they report only while someone is watching.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::support::figures::report;
use crate::support::{DEADLINE, wait_until};
use crate::work::{Bench, Effects, Running, settings};
use pgwake::config;
use pgwake::model::{Message, MessageSink, Moments, ScanReason, Step, Who, WorkerEvent};
use pgwake::sampler;
use tokio::sync::watch;

/// Collects the steps that a dashboard would receive.
struct Watcher {
    on: watch::Sender<bool>,
    seen: Arc<Mutex<Vec<Moments>>>,
}

impl Watcher {
    fn start(bench: &Bench) -> Self {
        let (on, is_on) = watch::channel(true);
        let seen: Arc<Mutex<Vec<Moments>>> = Arc::default();
        let told = seen.clone();
        let sink: Arc<dyn MessageSink> = Arc::new(move |event: Message| match event {
            Message::Moments(moments) => told.lock().unwrap().push(moments),
            other => panic!("{other:?}"),
        });
        tokio::spawn(sampler::watch(bench.conninfo.clone(), sink, is_on));
        Self { on, seen }
    }

    /// Steps of one worker on the queue `jobs`, with the milliseconds since the first.
    fn steps(&self, worker: &str) -> Vec<(i64, Step)> {
        let seen = self.seen.lock().unwrap();
        let mine = seen.iter().filter(|m| m.queue == "jobs" && m.who == Who::Worker(worker.to_owned()));
        let mut all = Vec::new();
        for report in mine {
            // The server's clock is read again for each report, so only times within one report are comparable.
            assert!(report.moments.is_sorted_by_key(|m| m.at), "{report:?}");
            all.extend(report.moments.clone());
        }
        all.iter().map(|m| ((m.at - all[0].at).num_milliseconds(), m.step.clone())).collect()
    }

    async fn until(&self, worker: &str, what: &str, which: impl Fn(&Step) -> bool) {
        wait_until(what, DEADLINE, async || self.steps(worker).iter().any(|(_, s)| which(s)).then_some(()))
            .await;
    }
}

#[tokio::test]
async fn a_wakeup_is_followed_from_its_arrival_to_the_finished_job() {
    let bench = Bench::new().await;
    let debounce = Duration::from_millis(150);
    let settings = config::WorkerSettings { debounce, ..settings() };
    let effects = Effects::default();
    let one = bench.start(settings, effects.handler()).await;
    let setup = pgwake::worker::Setup { name: "v".to_owned(), ..bench.setup(settings) };
    let two = Running::listening(setup, effects.handler()).await;
    two.until("its first scan", |e| matches!(e, WorkerEvent::Drained { .. })).await;
    bench.enqueue(1).await;
    // A slow reader may miss a report. One that starts after the job gets all steps in the first report.
    bench.until_counter("jobs_done", 1).await;
    let watcher = Watcher::start(&bench);
    // One worker gets the job. The other one scans too and finds nothing.
    let of_both = async |what: &str, which: &dyn Fn(&Step) -> bool| {
        wait_until(what, DEADLINE, async || {
            ["w", "v"].into_iter().find(|name| watcher.steps(name).iter().any(|(_, s)| which(s)))
        })
        .await
    };
    let got = of_both("the job is done", &|s| matches!(s, Step::Finished { .. })).await;
    let other = if got == "w" { "v" } else { "w" };
    watcher.until(other, "the other one has found nothing", |s| *s == Step::FoundNothing).await;
    let steps = watcher.steps(got);
    let heard = steps.iter().position(|(_, s)| *s == Step::Heard(1)).expect("it has heard the wake-up");
    let [heard, looked, claimed, later @ ..] = &steps[heard..] else { panic!("{steps:?}") };
    report("scan after the wake-up", (looked.0 - heard.0) as f64);
    assert_eq!(looked.1, Step::Looked(ScanReason::Notify));
    let Step::Claimed { jobs: 1, id, job_type, waited_ms, reason: ScanReason::Notify, .. } = &claimed.1
    else {
        panic!("{steps:?}")
    };
    assert_eq!((id.as_str(), job_type.as_str()), ("1", "t"));
    let waited = waited_ms.unwrap();
    // The claim comes after the shortest debounce and before the job's end. All these times are the server's.
    let ended = "select ceil(1000 * extract(epoch from finished_at - run_at)) from pgwake.jobs";
    let ended = bench.number(ended).await as f64;
    assert!((100.0..=ended).contains(&waited), "claimed after {waited} ms, done after {ended} ms");
    report("claim after the commit", waited);
    let done = Step::Finished { jobs: 1, id: Some("1".to_owned()), how: "done".to_owned(), left: 0 };
    // A timed scan may follow the claim, and find nothing.
    let is_scan = |step: &&Step| matches!(step, Step::Looked(ScanReason::Fallback) | Step::FoundNothing);
    let rest: Vec<&Step> = later.iter().map(|(_, step)| step).filter(|step| !is_scan(step)).collect();
    assert_eq!(rest, [&done], "{steps:?}");
    one.stop().await;
    two.stop().await;
}

#[tokio::test]
async fn workers_write_their_steps_only_while_somebody_watches() {
    let bench = Bench::new().await;
    let worker = bench.start(settings(), Effects::default().handler()).await;
    let written = "select count(*) from pgwake.workers where moments_at is not null";
    // Without a watcher, no steps are written, even several heartbeats after the job.
    bench.enqueue(1).await;
    bench.until_done(1).await;
    let beat = "select (extract(epoch from max(seen_at)) * 1000)::bigint from pgwake.workers";
    let beats = async |n: usize| {
        for _ in 0..n {
            let before = bench.number(beat).await;
            wait_until("a heartbeat", DEADLINE, async || (bench.number(beat).await > before).then_some(()))
                .await;
        }
    };
    beats(3).await;
    assert_eq!(bench.number(written).await, 0);
    // A watcher that starts later still sees the earlier steps.
    let watcher = Watcher::start(&bench);
    watcher.until("w", "the job from before", |s| matches!(s, Step::Finished { .. })).await;
    bench.enqueue(1).await;
    let is_second = |s: &Step| matches!(s, Step::Finished { id: Some(id), .. } if id == "2");
    watcher.until("w", "a job while it watches", is_second).await;
    watcher.on.send_replace(false);
    let locks = "select count(*) from pg_locks where locktype = 'advisory' and mode = 'ShareLock'
                 and database = (select oid from pg_database where datname = current_database())";
    bench.until(0, "nobody watches any more", locks).await;
    beats(2).await;
    let last = "select (extract(epoch from max(moments_at)) * 1e6)::bigint from pgwake.workers";
    let before = bench.number(last).await;
    bench.enqueue(1).await;
    bench.until_done(3).await;
    beats(3).await;
    assert_eq!(bench.number(last).await, before);
    worker.stop().await;
}
