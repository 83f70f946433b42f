//! `pgwake drill`: breaks something, waits, and checks that no job was lost.
//!
//! A drill is judged by the queue's final state and the handlers' effects, never by which wake-ups arrived.

mod drills;
mod failover;
mod fixture;
mod leases;
mod process;
mod server;
mod wakeups;
mod worker;

use std::time::{Duration, Instant};

use serde::Serialize;

use super::shared_server::SharedServer;
use super::{DemoError, Options};
use crate::text::{clean, did_you_mean};
pub use drills::{ALL, Drill};
use fixture::Fixture;
#[cfg(feature = "internals")]
pub use worker::{DrillHandler, RunningWorker, WorkerArgs};
pub use worker::{PgwakeWorker, Worker};

#[derive(Clone, Debug, Default, Serialize)]
pub struct Report {
    pub name: &'static str,
    pub breaks: &'static str,
    pub promise: &'static str,
    /// Parts of the promise that were broken.
    pub broken: Vec<String>,
    /// Final states, effects and other measurements.
    pub evidence: Vec<String>,
    /// Recovery time in seconds for each fault that pgwake recovered from. It starts at the fault, or when recovery
    /// became possible, and ends when the affected jobs are done (after a server restart: the next few jobs).
    pub recoveries_s: Vec<f64>,
    /// Duration of the drill in seconds, excluding server startup.
    pub took_s: f64,
}

impl Report {
    pub fn held(&self) -> bool {
        self.broken.is_empty()
    }

    /// Checks a part of the promise. `otherwise` describes the problem if it's broken.
    fn expect(&mut self, holds: bool, otherwise: impl FnOnce() -> String) {
        if !holds {
            self.broken.push(otherwise());
        }
    }

    /// Records a recovery time, but only while the promise holds.
    fn recovered(&mut self, took: Duration) {
        if self.held() {
            self.recoveries_s.push(took.as_secs_f64());
        }
    }
}

/// The p95 of all recovery times in seconds, by nearest rank. `None` without any.
pub fn recovery_p95(reports: &[Report]) -> Option<f64> {
    let mut all: Vec<f64> = reports.iter().flat_map(|r| r.recoveries_s.iter().copied()).collect();
    all.sort_by(f64::total_cmp);
    let rank = (all.len() * 95).div_ceil(100);
    all.get(rank.checked_sub(1)?).copied()
}

pub struct DrillOptions<'a> {
    pub server: Options,
    pub worker: &'a dyn Worker,
    /// Timeout for each wait in a drill. Above a minute, drills also allow more time for single steps.
    pub patience: Duration,
}

impl Default for DrillOptions<'_> {
    fn default() -> Self {
        Self { server: Options::default(), worker: &PgwakeWorker, patience: Duration::from_secs(60) }
    }
}

/// Finds drills by their names. The name `all` stands for every drill.
pub fn find_drills(wanted: &[String]) -> Result<Vec<&'static Drill>, String> {
    let find = |name: &String| {
        ALL.iter().find(|d| d.name == name).ok_or_else(|| {
            let names: Vec<&str> = ALL.iter().map(|d| d.name).collect();
            let near = did_you_mean(name, names.iter().copied());
            format!("no drill {}{near}; the drills are: {}", clean(name), names.join(", "))
        })
    };
    let named = wanted.iter().filter(|name| *name != "all").map(find).collect::<Result<Vec<_>, _>>()?;
    Ok(if named.len() < wanted.len() { ALL.iter().collect() } else { named })
}

/// Runs drills one after the other, each in a database of its own. A broken promise is in the report, and isn't an error.
/// Dropping the future stops the server and cleans up.
pub async fn run(
    drills: &[&'static Drill],
    options: &DrillOptions<'_>,
    mut each: impl FnMut(&Report),
) -> Result<Vec<Report>, DemoError> {
    let server = SharedServer::start(options.server.clone()).await?;
    let mut reports = Vec::new();
    for drill in drills {
        // boxed, as the future is too large for the stack of a debug build
        let run = Box::pin(async {
            let conninfo =
                server.create_database(&format!("drill_{}", drill.name.replace('-', "_"))).await?;
            run_in(drill, Fixture::new(server.clone(), conninfo, drill, options).await?).await
        });
        let report = run.await.map_err(|error| DemoError::Drill(drill.name, Box::new(error)))?;
        each(&report);
        reports.push(report);
    }
    Ok(reports)
}

async fn run_in(drill: &'static Drill, mut fixture: Fixture<'_>) -> Result<Report, DemoError> {
    let began = Instant::now();
    let report = (drill.run)(&mut fixture).await?;
    let took_s = began.elapsed().as_secs_f64();
    Ok(Report { name: drill.name, breaks: drill.breaks, promise: drill.promise, took_s, ..report })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_recovery_p95_is_the_nearest_rank_over_all_drills() {
        let report = |times: &[f64]| Report { recoveries_s: times.to_vec(), ..Report::default() };
        assert_eq!(recovery_p95(&[report(&[])]), None);
        assert_eq!(recovery_p95(&[report(&[3.0])]), Some(3.0));
        let twenty: Vec<f64> = (1..=20).map(f64::from).collect();
        assert_eq!(recovery_p95(&[report(&twenty[10..]), report(&twenty[..10])]), Some(19.0));
    }
}
