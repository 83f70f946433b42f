//! The drill of a fail-over to a standby that lags.

use std::sync::Arc;
use std::time::Instant;

use tokio::sync::Notify;

use super::fixture::{Fixture, all_done, jobs, settings};
use super::worker::{DrillHandler, Hang, VANISHING};
use super::{DemoError, Report};
use crate::demo::shared_server::conninfo_of;
use crate::demo::{Halt, Standby};
use crate::postgres::{Purpose, Session};

/// Jobs that only the old primary has. They end while no server answers.
const OLD: usize = 10;
/// Jobs that the new primary gets. The first of them have the ids of the old ones.
const NEW: usize = 20;

pub(super) async fn failover(fixture: &mut Fixture<'_>) -> Result<Report, DemoError> {
    let database = fixture.conninfo.dbname.clone();
    let standby = fixture.server.control(Standby::start).await?;
    standby.fall_behind(&fixture.server.ask(|server| server.conninfo(&database))?).await?;
    fixture.session = Session::connect(&fixture.conninfo, Purpose::Command).await?;

    let outage = Arc::new(Notify::new());
    let handler = DrillHandler { hang: Some(Hang::IfVanishing(outage.clone())), ..fixture.handler() };
    let old_ids = fixture.queue.enqueue(&fixture.session, &jobs(VANISHING, OLD)).await?;
    let worker = fixture.start_worker(settings(), handler);
    let running = async || Ok(fixture.log.count_running());
    let started = fixture.poll_until(running, |n| *n == OLD).await?;

    let began = Instant::now();
    fixture.server.control(|server| server.stop_only(Halt::Immediate)).await?;
    outage.notify_waiters();
    fixture.poll_until(running, |n| *n == 0).await?;
    standby.promote().await?;
    let promoted = Session::connect(&conninfo_of(standby.conninfo(&database))?, Purpose::Command).await?;
    let new_ids = fixture.queue.enqueue(&promoted, &jobs("drill", NEW)).await?;
    promoted.close().await;
    fixture.server.control(|server| standby.replace(server)).await?;
    fixture.session = Session::connect(&fixture.conninfo, Purpose::Command).await?;
    fixture.wait_for_tally(|t| t.done == NEW as u64).await?;
    let took = began.elapsed();

    let mut report = fixture.judge(Report::default(), worker, all_done(NEW as u64), None).await?;
    let reused = new_ids.iter().filter(|id| old_ids.contains(id)).count();
    report
        .evidence
        .push(format!("{started} jobs ended in the outage, and {reused} new jobs got their ids"));
    report.expect((started, reused) == (OLD, OLD), || format!("{OLD} jobs should end, and lose their ids"));
    report.recovered(took);
    Ok(report)
}
