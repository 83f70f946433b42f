//! Drills that need a server of their own: they restart it or fill its notification queue.

use std::time::{Duration, Instant};

use super::fixture::{Fixture, all_done, settings};
use super::worker::DrillHandler;
use super::{DemoError, Report};
use crate::config::{self, Thresholds};
use crate::demo::Halt;
use crate::model::{Sample, SessionMark};
use crate::postgres::{Purpose, Session};
use crate::queue;
use crate::sampler::{self, Sampler};

const JOBS: u64 = 400;

pub(super) async fn server_restarted(fixture: &mut Fixture<'_>) -> Result<Report, DemoError> {
    fixture.enqueue(JOBS as usize).await?;
    // Jobs whose result couldn't be recorded run again when their leases expire.
    let (lease, fallback) = (Duration::from_secs(5), Duration::from_secs(2));
    let slow = DrillHandler { takes: Duration::from_millis(50), ..fixture.handler() };
    let worker = fixture.start_worker(config::WorkerSettings { lease, fallback, ..settings() }, slow);
    let mut report = Report::default();
    for (how, from) in [(Halt::Fast, 50), (Halt::Immediate, 150)] {
        let before = fixture.wait_for_tally(|t| t.done >= from).await?;
        report.expect(before.done < JOBS, || format!("the {how:?} restart came after the last job"));
        let began = Instant::now();
        fixture.server.control(move |server| server.restart(how)).await?;
        let up = began.elapsed();
        fixture.session = Session::connect(&fixture.conninfo, Purpose::Command).await?;
        // Wait for more jobs than were running, so that some must have been claimed after the restart.
        let enough = (before.done + 20).min(JOBS);
        let after = fixture.wait_for_tally(|t| t.done >= enough).await?;
        report.expect(after.done >= enough, || {
            format!(
                "work should go on after the {how:?} restart: {} done, then {}",
                before.done, after.done
            )
        });
        if !report.held() {
            break;
        }
        report.recovered(began.elapsed());
        report.evidence.push(format!(
            "{how:?} restart at {} done: the server was back after {:.1} s, work after {:.1} s",
            before.done,
            up.as_secs_f64(),
            began.elapsed().as_secs_f64()
        ));
    }
    if report.held() {
        fixture.wait_for_tally(|t| t.done == JOBS).await?;
    }
    fixture.judge(report, worker, all_done(JOBS), None).await
}

/// The notification queue holds 8 GB by default (manual: NOTIFY), and pgwake warns at 10 %. The drill divides that
/// threshold by this factor, so that it has less to fill.
const SCALE: f64 = 200.0;
/// Notifications to send. At about 8 kB each, they add up to twice the scaled threshold.
const NOTIFICATIONS: i64 = 1000;

pub(super) async fn listener_holds_queue(fixture: &Fixture<'_>) -> Result<Report, DemoError> {
    let thresholds = Thresholds { long_transaction_s: 1.0, ..Thresholds::default() };
    let limit = thresholds.queue_usage_warn / SCALE;
    let sampler = Sampler::connect(sampler::Setup {
        profiles: vec![fixture.queue.profile().clone()],
        thresholds,
        ..sampler::Setup::new(fixture.conninfo.clone())
    })
    .await?;
    let sampler = tokio::sync::Mutex::new(sampler);
    let sample = async || Ok(sampler.lock().await.sample().await?.into_iter().next());
    let usage = |s: &Option<Sample>| s.as_ref().and_then(|s| s.vitals.queue_usage.current().copied());

    let worker = fixture.start_worker(settings(), fixture.handler());
    fixture.enqueue(1).await?;
    fixture.wait_for_tally(|t| t.done == 1).await?;
    let culprit = Session::connect(&fixture.conninfo, Purpose::Listen).await?;
    let channel = fixture.queue.channel().unwrap_or_default();
    queue::listen_in_transaction(&culprit, channel).await?;
    queue::fill_queue(&fixture.session, NOTIFICATIONS).await?;
    fixture.enqueue(20).await?;
    fixture.wait_for_tally(|t| t.done == 21).await?;
    let is_full = |s: &Option<Sample>| usage(s).is_some_and(|u| u > limit) && !find_suspects(s).is_empty();
    let full = fixture.poll_until(sample, is_full).await?;
    let suspects = find_suspects(&full);

    let mut report = Report::default();
    let percent = |u: Option<f64>| u.map_or("unknown".to_owned(), |u| format!("{:.3} %", u * 100.0));
    report.expect(usage(&full).is_some_and(|u| u > limit), || "the usage should pass its limit".to_owned());
    report.expect(suspects == [culprit.pid()], || {
        format!("the suspect should be {} alone, not {suspects:?}", culprit.pid())
    });
    queue::terminate_session(&fixture.session, culprit.pid()).await?;
    let is_clear = |s: &Option<Sample>| usage(s).is_some_and(|u| u < limit) && find_suspects(s).is_empty();
    let after = fixture.poll_until(sample, is_clear).await?;
    report.expect(is_clear(&after), || "the end of that session should clear the queue".to_owned());
    report.evidence.push(format!(
        "queue usage {} with the session of pid {} in its transaction, {} after its end (limit {})",
        percent(usage(&full)),
        culprit.pid(),
        percent(usage(&after)),
        percent(Some(limit))
    ));
    fixture.judge(report, worker, all_done(21), Some(21)).await
}

/// Pids of probable listeners that are in a long-running transaction.
fn find_suspects(sample: &Option<Sample>) -> Vec<i32> {
    let sessions = sample.as_ref().and_then(|s| s.sessions.current());
    let is_suspect = |marks: &[SessionMark]| {
        marks.contains(&SessionMark::LongTransaction) && marks.contains(&SessionMark::ProbableListener)
    };
    sessions.into_iter().flatten().filter(|s| is_suspect(&s.marks)).map(|s| s.pid).collect()
}
