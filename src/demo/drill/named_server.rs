//! Runs drills on a server that somebody has named, each in a new database that's dropped afterwards.

use std::pin::pin;

use super::fixture::Fixture;
use super::{DemoError, Drill, DrillOptions, Report, run_in};
use crate::postgres::{Conninfo, Purpose, Session};
use crate::queue;

/// These drills restart or freeze the server, or fill its notification queue.
const BREAK_THE_SERVER: [&str; 4] =
    ["listener-frozen", "server-restarted", "failover", "listener-holds-queue"];

/// Ends early, and still drops its database, when `stop` completes.
pub(crate) async fn run_on(
    server: &Conninfo,
    drills: &[&'static Drill],
    mut each: impl FnMut(&Report),
    stop: impl Future,
) -> Result<Vec<Report>, DemoError> {
    let (mut stop, options, mut reports) = (pin!(stop), DrillOptions::default(), Vec::new());
    for drill in drills {
        let report = if BREAK_THE_SERVER.contains(&drill.name) {
            Report { not_run: Some("it would break the server itself"), ..Report::of(drill) }
        } else {
            let admin = Session::connect(server, Purpose::Command).await?;
            let scratch = server.with_database(&format!("pgwake_drill_{:012x}", fastrand::u64(..1 << 48)));
            queue::create_database(&admin, &scratch.dbname).await?;
            let run = async {
                queue::close_database(&admin, &scratch.dbname).await?;
                run_in(drill, Fixture::new(None, scratch.clone(), drill, &options).await?).await
            };
            let report = tokio::select! {
                report = Box::pin(run) => report,
                _ = &mut stop => Err(DemoError::Ending),
            };
            queue::drop_database(&Session::connect(server, Purpose::Command).await?, &scratch.dbname)
                .await?;
            report.map_err(|error| DemoError::Drill(drill.name, Box::new(error)))?
        };
        each(&report);
        reports.push(report);
    }
    Ok(reports)
}
