//! The demo's producers: mixed jobs at a rate that rises and falls, with bursts, so that the charts move.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use chrono::{TimeDelta, Utc};
use tokio::time::sleep;

use super::DemoError;
use super::scheduler::{RECURRING_TYPE, Scheduler};
use crate::model::{Message, MessageSink, Moments, POISON, Step, TimedStep, Who};
use crate::postgres::{Backoff, Conninfo, Purpose, Session};
use crate::queue::profile::Profile;
use crate::queue::{NewJob, Queue, enqueue_one_by_one};

/// Milliseconds between commits. Each commit that adds jobs is one wake-up. The gaps are uneven and a few columns wide, so
/// that the Wake-ups screen shows which wake-up belongs to which commit.
const GAPS_MS: std::ops::Range<u64> = 200..600;
/// After an outage, make up for at most this much time, so that no flood follows.
const CATCH_UP: Duration = Duration::from_secs(1);
/// Period of the rate's sine wave in seconds, and its amplitude as a fraction of the rate.
const WAVE: (f64, f64) = (40.0, 0.4);
/// Seconds between two bursts, and their share of all jobs.
const BURSTS: (f64, f64) = (12.0, 0.25);
const JOBS_PER_MESSAGE: f64 = 8.0;

/// Job type, cumulative share in percent, average run time in milliseconds.
const JOB_TYPES: &[(&str, u32, u32)] = &[
    ("mail", 38, 40),
    ("webhook", 63, 150),
    ("thumbnail", 83, 250),
    ("invoice", 95, 120),
    ("report", 100, 800),
];
const TOPICS: &[&str] = &["orders.created", "orders.paid", "invoices.issued", "customers.updated"];

/// One job in 100 fails half of its attempts, one in 1000 all of them.
const SOMETIMES_FAILS: u32 = 100;
const ALWAYS_FAILS: u32 = 1000;
const SCHEDULED_PERCENT: u32 = 3;

const BURST: usize = crate::model::BURST as usize;

/// The rate of the producers, and switches that people use during the demo.
#[derive(Debug, Default)]
pub(super) struct Controls {
    /// Jobs per second.
    pub rate: f64,
    pub muted: AtomicBool,
    pub paused: AtomicBool,
    pub scheduler: Scheduler,
}

impl Controls {
    /// Jobs per second; 0 while the producers are paused.
    pub(super) fn rate(&self) -> f64 {
        if self.is_paused() { 0.0 } else { self.rate }
    }

    pub(super) fn is_paused(&self) -> bool {
        self.paused.load(Ordering::Relaxed)
    }

    /// Pauses or resumes the producers. Returns whether they were paused before.
    pub(super) fn set_paused(&self, paused: bool) -> bool {
        self.paused.swap(paused, Ordering::Relaxed)
    }

    pub(super) fn is_muted(&self) -> bool {
        self.muted.load(Ordering::Relaxed)
    }

    /// Switches wake-ups off or on. Returns whether they are off now.
    pub(super) fn toggle_muted(&self) -> bool {
        !self.muted.fetch_xor(true, Ordering::Relaxed)
    }
}

pub(super) struct Producer {
    pub(super) session: Session,
    pub(super) jobs: Queue,
    outbox: Queue,
}

impl Producer {
    pub(super) async fn connect(conninfo: &Conninfo, profiles: &[Profile; 2]) -> Result<Self, DemoError> {
        let session = Session::connect(conninfo, Purpose::Command).await?;
        let [jobs, outbox] = profiles.clone();
        let (jobs, outbox) = (Queue::open(&session, jobs).await?, Queue::open(&session, outbox).await?);
        Ok(Self { session, jobs, outbox })
    }

    /// Adds a thousand short jobs in one commit, each with its wake-up unless wake-ups are muted.
    pub(super) async fn add_burst(&self, muted: bool) -> Result<usize, DemoError> {
        let jobs = short_jobs(BURST);
        if muted {
            self.add(&self.jobs, &jobs, true).await?;
        } else {
            let payloads: Vec<String> = jobs.into_iter().map(|job| job.payload).collect();
            enqueue_one_by_one(&self.session, "mail", &payloads).await?;
        }
        Ok(BURST)
    }

    pub(super) async fn add_short_jobs(&self, n: usize, muted: bool) -> Result<(), DemoError> {
        self.add(&self.jobs, &short_jobs(n), muted).await.map(drop)
    }

    pub(super) async fn add_short_jobs_of(
        &self,
        job_type: &str,
        n: usize,
        muted: bool,
    ) -> Result<(), DemoError> {
        let mut jobs = short_jobs(n);
        for job in &mut jobs {
            job_type.clone_into(&mut job.job_type);
        }
        self.add(&self.jobs, &jobs, muted).await.map(drop)
    }

    /// Adds short jobs that become due after a while, without a wake-up.
    pub(super) async fn add_later(&self, n: usize, after: TimeDelta) -> Result<(), DemoError> {
        let mut jobs = short_jobs(n);
        jobs.iter_mut().for_each(|job| job.run_at = Some(Utc::now() + after));
        self.add(&self.jobs, &jobs, true).await.map(drop)
    }

    /// Adds a job that fails every time. Returns its id.
    pub(super) async fn add_poison(&self, muted: bool) -> Result<String, DemoError> {
        let ids = self.add(&self.jobs, &[new_job(POISON, 200, 1.0)], muted).await?;
        Ok(ids.into_iter().next().unwrap_or_default())
    }

    pub(super) async fn add_messages(&self, n: usize) -> Result<(), DemoError> {
        let messages: Vec<NewJob> = (0..n).map(|_| random_message()).collect();
        self.add(&self.outbox, &messages, false).await.map(drop)
    }

    /// Adds jobs in one commit, with a wake-up unless wake-ups are muted. Returns their ids.
    async fn add(&self, queue: &Queue, jobs: &[NewJob], muted: bool) -> Result<Vec<String>, DemoError> {
        if jobs.is_empty() {
            return Ok(Vec::new());
        }
        Ok(if muted {
            queue.enqueue_quiet(&self.session, jobs).await?
        } else {
            queue.enqueue(&self.session, jobs).await?
        })
    }
}

/// Adds jobs and messages forever, and reconnects when the session is lost.
pub(super) async fn produce(
    conninfo: Conninfo,
    profiles: [Profile; 2],
    controls: Arc<Controls>,
    sink: Option<Arc<dyn MessageSink>>,
) {
    let mut backoff = Backoff::default();
    let began = Instant::now();
    let mut flow = Flow::default();
    loop {
        if let Ok(producer) = Producer::connect(&conninfo, &profiles).await {
            backoff = Backoff::default();
            let mut last = began.elapsed();
            loop {
                sleep(Duration::from_millis(fastrand::u64(GAPS_MS))).await;
                let now = began.elapsed();
                let (jobs, messages) =
                    flow.advance(now, now.saturating_sub(last).min(CATCH_UP), controls.rate());
                last = now;
                let muted = controls.is_muted();
                let mut jobs: Vec<NewJob> = (0..jobs).map(|_| random_job(muted)).collect();
                if controls.scheduler.is_due(now) && controls.rate() > 0.0 {
                    jobs.push(new_job(RECURRING_TYPE, 300, 0.0));
                }
                let messages: Vec<NewJob> = (0..messages).map(|_| random_message()).collect();
                if let Some(sink) = sink.as_ref().filter(|_| !jobs.is_empty()) {
                    sink.emit(committed(jobs.len() as u64, u64::from(!muted)));
                }
                let added = async {
                    producer.add(&producer.jobs, &jobs, muted).await?;
                    producer.add(&producer.outbox, &messages, muted).await
                };
                if let Err(error) = added.await {
                    log::warn!("the demo's producer lost its connection: {error}");
                    break;
                }
            }
        }
        sleep(backoff.next_pause()).await;
    }
}

/// The event for a producer that commits jobs. The server is local, so it shares our clock.
pub(super) fn committed(jobs: u64, wakeups: u64) -> Message {
    let step = Step::Committed { jobs, wakeups };
    let moments = vec![TimedStep { at: Utc::now(), step }];
    Message::Moments(Moments { queue: "jobs".to_owned(), who: Who::Producer, moments })
}

#[derive(Debug, Default)]
pub(super) struct Flow {
    jobs: f64,
    messages: f64,
    bursts: u64,
}

impl Flow {
    /// Numbers of jobs and messages to add for the last `dt`.
    pub(super) fn advance(&mut self, now: Duration, dt: Duration, rate: f64) -> (usize, usize) {
        let (now, dt) = (now.as_secs_f64(), dt.as_secs_f64());
        let wave = 1.0 + WAVE.1 * (now * std::f64::consts::TAU / WAVE.0).sin();
        self.jobs += rate * (1.0 - BURSTS.1) * wave * dt;
        self.messages += rate * dt / JOBS_PER_MESSAGE;
        let bursts = (now / BURSTS.0) as u64;
        if bursts > self.bursts {
            self.bursts = bursts;
            self.jobs += rate * BURSTS.1 * BURSTS.0;
        }
        (take_whole(&mut self.jobs), take_whole(&mut self.messages))
    }
}

fn take_whole(n: &mut f64) -> usize {
    let taken = n.trunc();
    *n -= taken;
    taken as usize
}

fn short_jobs(n: usize) -> Vec<NewJob> {
    (0..n).map(|_| new_job("mail", fastrand::u32(5..30), 0.0)).collect()
}

fn new_job(job_type: &str, ms: u32, fail: f64) -> NewJob {
    NewJob {
        job_type: job_type.to_owned(),
        payload: serde_json::json!({ "ms": ms, "fail": fail }).to_string(),
        ..NewJob::default()
    }
}

/// A type, and the milliseconds that its job runs.
pub(super) fn random_run() -> (&'static str, u32) {
    let pick = fastrand::u32(0..100);
    let (job_type, _, ms) = JOB_TYPES.iter().find(|(_, end, _)| pick < *end).unwrap_or(&JOB_TYPES[0]);
    (job_type, fastrand::u32(ms / 2..=ms + ms / 2))
}

/// While wake-ups are muted, every job is due immediately and succeeds. Retries and scheduled jobs would trigger timed
/// scans, which would pick up jobs that only the fallback scan should find.
fn random_job(muted: bool) -> NewJob {
    let (job_type, ms) = random_run();
    if muted {
        return new_job(job_type, ms, 0.0);
    }
    let fail = match fastrand::u32(0..ALWAYS_FAILS) {
        0 => 1.0,
        n if n % SOMETIMES_FAILS == 1 => 0.5,
        _ => 0.0,
    };
    let mut job = new_job(job_type, ms, fail);
    if fastrand::u32(0..100) < SCHEDULED_PERCENT {
        job.run_at = Some(Utc::now() + TimeDelta::seconds(fastrand::i64(3..=20)));
    }
    job
}

/// Whether this is the topic of a message in the outbox, and not the type of a job.
pub(super) fn is_topic(job_type: &str) -> bool {
    TOPICS.contains(&job_type)
}

fn random_message() -> NewJob {
    let topic = TOPICS[fastrand::usize(0..TOPICS.len())];
    let order = fastrand::u32(1000..9999);
    NewJob {
        job_type: topic.to_owned(),
        payload: serde_json::json!({ "ms": fastrand::u32(5..40), "order": order }).to_string(),
        key: Some(order.to_string()),
        ..NewJob::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_right_on_average() {
        let mut flow = Flow::default();
        let (mut jobs, mut messages, mut most, mut least) = (0, 0, 0, usize::MAX);
        let seconds = 240;
        for second in 0..seconds {
            let mut sum = 0;
            for tenth in 0..10 {
                let now = Duration::from_millis(second * 1000 + tenth * 100);
                let (j, m) = flow.advance(now, Duration::from_millis(100), 40.0);
                sum += j;
                messages += m;
            }
            jobs += sum;
            most = most.max(sum);
            least = least.min(sum);
        }
        let rate = jobs as f64 / seconds as f64;
        assert!((38.0..=42.0).contains(&rate), "{rate} jobs per second");
        assert!((1195..=1205).contains(&messages), "{messages}");
        assert!(most > 100 && least < 25, "it moves: {least} to {most} in a second");
    }

    #[test]
    fn about_one_percent_of_jobs_fail_and_a_few_are_scheduled() {
        let jobs: Vec<NewJob> = (0..20_000).map(|_| random_job(false)).collect();
        let fails = jobs.iter().filter(|j| !j.payload.contains("\"fail\":0.0")).count();
        assert!((120..340).contains(&fails), "{fails} of 20000");
        let later = jobs.iter().filter(|j| j.run_at.is_some()).count();
        assert!((400..800).contains(&later), "{later} of 20000");
    }

    #[test]
    fn muted_jobs_make_no_worker_scan_at_a_set_time() {
        let jobs: Vec<NewJob> = (0..1000).map(|_| random_job(true)).collect();
        assert!(jobs.iter().all(|j| j.run_at.is_none() && j.payload.contains("\"fail\":0.0")));
    }
}
