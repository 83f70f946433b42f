//! What is known about a fleet, with the clock that dates it.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use super::selection::{Purpose, Selection};
use crate::cli::print_err;
use crate::diagnosis::fleet::members::Database;
use crate::diagnosis::{Fleet, FleetView};
use crate::model::{FleetEvent, FleetSink};
use crate::sampler::{FleetSetup, watch_fleet};
use crate::worker::time_asleep;

/// How often a command that looks once asks whether all members have answered.
const BETWEEN_ASKS: Duration = Duration::from_millis(50);

pub(in crate::cli) struct State {
    fleet: Mutex<Fleet>,
    start: Instant,
    /// The machine's total time in system sleep, as of `start`.
    asleep: Duration,
    purpose: Purpose,
}

impl FleetSink for State {
    fn emit(&self, name: &str, mut event: FleetEvent) {
        // Only a screen counts down to the next attempt. A command may have ended by then.
        if let FleetEvent::Failed(outage) = &mut event
            && self.purpose != Purpose::Screen
        {
            outage.retry_in = None;
        }
        if let (FleetEvent::Note(note), Purpose::Metrics) = (&event, self.purpose) {
            print_err(format_args!("pgwake: {name}: {}", note.text));
        }
        let mut fleet = self.fleet.lock();
        let before = fleet.database(name).and_then(Database::failure).map(str::to_owned);
        fleet.add(name, event, self.mono());
        if self.purpose == Purpose::Metrics
            && let Some(database) = fleet.database(name)
            && database.failure() != before.as_deref()
        {
            let change = match &database.down {
                Some(down) => &down.outage.detail,
                None => database.failure().unwrap_or("it answers again"),
            };
            print_err(format_args!("pgwake: {name}: {change}"));
        }
    }

    fn has_queues(&self, name: &str) -> bool {
        self.fleet.lock().database(name).is_some_and(|database| database.has_queues)
    }
}

impl State {
    pub(in crate::cli) fn new(selection: &Selection) -> Self {
        let mut fleet =
            Fleet::new(selection.title.clone(), selection.setup.thresholds, selection.fallback_s);
        fleet.pattern.clone_from(&selection.pattern);
        let state = Self {
            fleet: Mutex::new(fleet),
            start: Instant::now(),
            asleep: time_asleep(),
            purpose: selection.purpose,
        };
        selection.announce(&state);
        state
    }

    fn mono(&self) -> Duration {
        self.start.elapsed() + time_asleep().saturating_sub(self.asleep)
    }

    /// Calls `ask` with the fleet and the monotonic time.
    pub(in crate::cli) fn ask<T>(&self, ask: impl FnOnce(&Fleet, Duration) -> T) -> T {
        ask(&self.fleet.lock(), self.mono())
    }

    pub(in crate::cli) fn view(&self) -> FleetView {
        self.ask(Fleet::view)
    }

    /// Samples the fleet until `work` is done.
    pub(in crate::cli) async fn watch_while<T>(
        &self,
        setup: &FleetSetup,
        work: impl Future<Output = T>,
    ) -> T {
        tokio::select! {
            biased;
            done = work => done,
            never = Box::pin(watch_fleet(setup, self)) => match never {},
        }
    }

    /// Waits until every member has a verdict or a reason, or for `at_most`.
    pub(in crate::cli) async fn settled(&self, at_most: Duration) {
        let wait = async {
            while !self.ask(Fleet::is_settled) {
                sleep(BETWEEN_ASKS).await;
            }
        };
        let _ = timeout(at_most, wait).await;
    }
}
