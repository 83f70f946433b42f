//! Drills that break wake-ups.

use std::cell::Cell;
use std::time::{Duration, Instant};

use super::fixture::{Fixture, all_done, settings};
use super::worker::DrillHandler;
use super::{DemoError, Report};
use crate::config;
use crate::postgres::{Purpose, Session};
use crate::queue;

pub(super) async fn listener_down(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    fixture.enqueue(100).await?;
    let began = Instant::now();
    let worker = fixture.start_worker(settings(), fixture.handler());
    fixture.wait_for_tally(|t| t.done == 100).await?;
    let took = began.elapsed();
    let mut report = fixture.judge(Report::default(), worker, all_done(100), Some(100)).await?;
    report.recovered(took);
    Ok(report)
}

const BURST: usize = 1000;

pub(super) async fn one_commit(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    let channel = fixture.queue.channel().unwrap_or_default();
    let listener = Session::connect(&fixture.conninfo, Purpose::Listen).await?;
    queue::listen(&listener, channel).await?;
    let worker = fixture.start_worker(settings(), fixture.handler());
    // after this job, the worker is known to be ready
    fixture.enqueue(1).await?;
    fixture.wait_for_tally(|t| t.done == 1).await?;
    let before = listener.count_wakeups(channel);
    let payloads = vec!["{}".to_owned(); BURST];
    queue::enqueue_one_by_one(&fixture.session, "drill", &payloads).await?;
    fixture.wait_for_tally(|t| t.done == 1001).await?;
    let wakeups = listener.count_wakeups(channel).saturating_sub(before);
    let mut report = fixture.judge(Report::default(), worker, all_done(1001), Some(1001)).await?;
    // only for information: the server may merge equal notifications
    report.evidence.push(format!("{wakeups} of {BURST} wake-ups arrived"));
    Ok(report)
}

/// Commits one job after the startup scan has taken its snapshot. Commits a second job long after it was due, when the
/// worker has already claimed a later job. Without their wake-ups, only a fallback scan would find the two.
pub(super) async fn late_commit(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    let producer = Session::connect(&fixture.conninfo, Purpose::Command).await?;
    queue::shut_gate(&producer).await?;
    let worker = fixture.start_worker(settings(), fixture.handler());
    let waiting = async || queue::count_waiting_at_gate(&fixture.session).await;
    let waiting = fixture.poll_until(waiting, |n| *n > 0).await?;
    let mut report = Report::default();
    report.expect(waiting > 0, || "the worker should look for jobs when it starts".to_owned());
    fixture.enqueue(1).await?;
    queue::open_gate(&producer).await?;
    let first = time_late_job(fixture, 1, &mut report, "committed during the startup scan").await?;

    queue::begin_with_job(&producer, "{}", Duration::from_secs(3600)).await?;
    fixture.enqueue(1).await?;
    fixture.wait_for_tally(|t| t.done == 2).await?;
    producer.batch("commit", crate::postgres::DEADLINE).await?;
    let second = time_late_job(fixture, 3, &mut report, "committed after a later job was claimed").await?;

    let mut report = fixture.judge(report, worker, all_done(3), Some(3)).await?;
    report.recovered(first);
    report.recovered(second);
    Ok(report)
}

/// Measures the time until `jobs` jobs are done. The last of them is the job that was committed late.
async fn time_late_job(
    fixture: &Fixture<'_>,
    jobs: u64,
    report: &mut Report,
    late: &str,
) -> Result<Duration, DemoError> {
    let began = Instant::now();
    let done = fixture.wait_for_tally(|t| t.done == jobs).await?.done;
    let took = began.elapsed();
    report.expect(done == jobs, || format!("a job {late} should be done by its wake-up"));
    report.evidence.push(format!("{late}: done after {:.1} s", took.as_secs_f64()));
    Ok(took)
}

const FALLBACK: Duration = Duration::from_secs(2);

pub(super) async fn wakeups_lost(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    let worker = fixture
        .start_worker(config::WorkerSettings { fallback: FALLBACK, ..settings() }, fixture.handler());
    let bound = FALLBACK + fixture.slack();
    let oldest = Cell::new(0.0_f64);
    let tally = async || {
        let (age, _) = fixture.queue.oldest_ready(&fixture.session).await?;
        oldest.set(oldest.get().max(age.unwrap_or(0.0)));
        fixture.queue.tally(&fixture.session).await
    };
    let mut times = Vec::new();
    for done in [10, 20, 30] {
        fixture.enqueue_quiet(10).await?;
        let began = Instant::now();
        // Give up eventually: a worker without a fallback scan would never find these jobs.
        let given_up = || began.elapsed() > bound + fixture.slack();
        fixture.poll_until(tally, |t| t.done == done || given_up()).await?;
        times.push(began.elapsed());
    }
    let oldest = oldest.get();
    let mut report = fixture.judge(Report::default(), worker, all_done(30), Some(30)).await?;
    report.evidence.push(format!("oldest ready {oldest:.1} s with a fallback of {} s", FALLBACK.as_secs()));
    report.expect(oldest < bound.as_secs_f64(), || {
        format!("the oldest ready job should stay under {} s", bound.as_secs())
    });
    times.into_iter().for_each(|t| report.recovered(t));
    Ok(report)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cut {
    Terminated,
    Frozen,
}

/// A worker whose sessions were idle for this many seconds has finished its scans.
const IDLE_S: f64 = 0.3;

pub(super) async fn cut_listener(fixture: &Fixture<'_>, cuts: &[Cut]) -> Result<Report, DemoError> {
    let slow = DrillHandler { takes: fixture.slack() / 4, ..fixture.handler() };
    let worker = fixture.start_worker(settings(), slow);
    let mut report = Report::default();
    let mut done = 0;
    let mut seen = Vec::new();
    for cut in cuts.iter().copied() {
        // Cut the LISTEN session while jobs run. None of the jobs may start a second time.
        wait_for_new_listener(fixture, &mut seen).await?;
        fixture.enqueue(5).await?;
        let running = fixture.wait_for_tally(|t| t.running == 5).await?.running;
        report.expect(running == 5, || format!("5 jobs should run before the session is {cut:?}"));
        let began = Instant::now();
        if cut == Cut::Frozen {
            let pid = seen.last().copied().unwrap_or_default();
            fixture.server.control(move |server| server.freeze_backend(pid)).await?;
        } else {
            queue::terminate_listeners(&fixture.session).await?;
            wait_for_new_listener(fixture, &mut seen).await?;
        }
        done += 5;
        fixture.wait_for_tally(|t| t.done == done).await?;
        // Once the worker is idle, only a new scan can find the jobs added below.
        wait_until_idle(fixture).await?;
        let began = if cut == Cut::Frozen {
            fixture.enqueue(10).await?;
            began
        } else {
            // Add the jobs before the cut, because the scan after the reconnect must find them.
            fixture.enqueue_quiet(10).await?;
            let began = Instant::now();
            queue::terminate_listeners(&fixture.session).await?;
            began
        };
        done += 10;
        let found = fixture.wait_for_tally(|t| t.done == done).await?.done;
        report.expect(found == done, || {
            format!("with the listen session {cut:?}, jobs should be found: {found} of {done} done")
        });
        if !report.held() {
            break;
        }
        report.recovered(began.elapsed());
        report.evidence.push(format!("{cut:?}: recovered after {:.1} s", began.elapsed().as_secs_f64()));
    }
    let all = 15 * cuts.len() as u64;
    fixture.judge(report, worker, all_done(all), Some(all)).await
}

/// Waits until the worker's sessions have been idle for `IDLE_S`. A worker that connects for each scan counts as idle
/// once it has had no session for that long.
async fn wait_until_idle(fixture: &Fixture<'_>) -> Result<(), DemoError> {
    let none_since = Cell::new(None::<Instant>);
    let idle = async || queue::seconds_idle(&fixture.session).await;
    let is_idle = |idle: &Option<f64>| match idle {
        Some(seconds) => {
            none_since.set(None);
            *seconds > IDLE_S
        }
        None => {
            let since = none_since.get().unwrap_or_else(Instant::now);
            none_since.set(Some(since));
            since.elapsed().as_secs_f64() > IDLE_S
        }
    };
    fixture.poll_until(idle, is_idle).await.map(drop)
}

/// Waits for a LISTEN session that isn't in `seen`, and adds it there.
async fn wait_for_new_listener(fixture: &Fixture<'_>, seen: &mut Vec<u32>) -> Result<(), DemoError> {
    let find_new = |pids: &Vec<i32>| {
        let mut all = pids.iter().filter_map(|pid| u32::try_from(*pid).ok());
        all.find(|pid| !seen.contains(pid))
    };
    let ask = async || queue::listeners(&fixture.session).await;
    let pids = fixture.poll_until(ask, |pids| find_new(pids).is_some()).await?;
    let pid = find_new(&pids).ok_or(DemoError::NotListening)?;
    seen.push(pid);
    Ok(())
}
