//! What each lease holder and each type had in the last hour, for their graphs.

use std::collections::BTreeMap;
use std::time::Duration;

use super::failing_spans::FailingSpans;
use super::lease_spans::LeaseSpans;
use super::tracks::{Load, RowLoad, Tracks};
use super::type_rates::{TypeRates, fresh_attempts};
use crate::diagnosis::Assessment;
use crate::model::{Attempts, ClientState, Holder, Now, ReportedPast, Roster, Sample};

#[derive(Clone, Debug, Default)]
pub(crate) struct RowHistory {
    /// The jobs that each worker held.
    pub holders: Tracks,
    /// Whether each client claimed.
    pub clients: Tracks,
    pub leases: LeaseSpans,
    /// The claim success before the first sample, if workers have reported it.
    pub earlier_claims: Tracks,
    /// When those reports begin, by the monotonic clock.
    pub reported_from_s: Option<f64>,
    /// Attempts per second. Where successes leave no trace, the running jobs take their place.
    pub types: Tracks,
    pub failing: FailingSpans,
    /// The longest wait in seconds, of a job that was just claimed or that still waits.
    pub waits: Tracks,
    /// Whether the table has ever shown a success, and a failure.
    pub has_successes: bool,
    pub(super) has_failures: bool,
}

/// All that's known at one sample.
#[derive(Clone, Copy)]
pub(in crate::tui::state) struct Look<'a> {
    pub sample: &'a Sample,
    pub roster: &'a Roster,
    pub assessment: &'a Assessment,
    /// The longest wait of the jobs that were just claimed.
    pub claimed_after_s: Option<f64>,
}

impl RowHistory {
    pub(in crate::tui::state) fn add_reported(&mut self, past: &ReportedPast, now: Now) {
        /// The last second lasts until the first sample.
        const LASTS_S: f64 = 5.0;
        let began_s = now.mono.as_secs_f64() - (now.wall - past.began).as_seconds_f64();
        self.reported_from_s = Some(began_s);
        for (at, second) in past.seconds.iter().enumerate() {
            let held =
                past.workers.iter().zip(&second.held).map(|(name, jobs)| row(name, f32::from(*jobs)));
            self.holders.push(&Vec::from_iter(held), began_s + at as f64, LASTS_S);
            self.earlier_claims.push(&[row("", second.has_claims.into())], began_s + at as f64, LASTS_S);
        }
    }

    pub(in crate::tui::state) fn note(&mut self, look: Look<'_>, at: Duration) {
        let lasts_s = Duration::from_millis(look.sample.cost.effective_ms.max(200)).as_secs_f64() * 2.5;
        if let Some(holders) = look.sample.shown_holders().current() {
            self.holders.push(&holder_loads(look, holders), at.as_secs_f64(), lasts_s);
        }
        if let Some(oldest_s) = look.sample.vitals.oldest_ready.current() {
            let wait_s = oldest_s.unwrap_or(0.0).max(look.claimed_after_s.unwrap_or(0.0));
            self.waits.push(&[row("", wait_s as f32)], at.as_secs_f64(), lasts_s);
        }
        self.clients.push(&client_loads(look.roster), at.as_secs_f64(), lasts_s);
        self.leases.note(look.sample, look.assessment, at.as_secs_f64(), lasts_s);
        self.failing.note(look.sample, look.assessment, at.as_secs_f64(), lasts_s);
        let attempts = fresh_attempts(look.sample);
        if attempts.is_some_and(|attempts| attempts.has_successes) && !self.has_successes {
            self.has_successes = true;
            self.types = Tracks::default();
        }
        self.has_failures |= attempts.is_some_and(|attempts| attempts.all.just_now.failed > 0);
        // A type without a row has had nothing.
        let names: Vec<String> = self.types.names().map(str::to_owned).collect();
        if let Some(mut loads) = self.type_loads(look, attempts) {
            for name in &names {
                loads.entry(name).or_default();
            }
            let blamed = &look.assessment.blamed;
            let row = |(name, load)| RowLoad { name, load, is_sick: blamed.failing_types.contains(name) };
            self.types.push(&Vec::from_iter(loads.into_iter().map(row)), at.as_secs_f64(), lasts_s);
        }
    }

    /// `None` if this sample doesn't say.
    fn type_loads<'a>(
        &self,
        look: Look<'a>,
        attempts: Option<&'a Attempts>,
    ) -> Option<BTreeMap<&'a str, Load>> {
        let mut loads: BTreeMap<&str, Load> = BTreeMap::new();
        if let Some(attempts) = attempts {
            for of in &attempts.types {
                let rates = TypeRates::new(attempts, of);
                loads.insert(
                    &of.job_type,
                    Load { usual: rates.done.unwrap_or(0.0) as f32, bad: rates.failed as f32 },
                );
            }
        }
        if self.has_successes {
            return attempts.filter(|attempts| attempts.has_successes).map(|_| loads);
        }
        let running = look.sample.groups.running().current();
        for of in running.iter().flat_map(|running| &running.types) {
            loads.entry(&of.job_type).or_default().usual = of.jobs as f32;
        }
        (running.is_some() || attempts.is_some()).then_some(loads)
    }
}

fn row(name: &str, usual: f32) -> RowLoad<'_> {
    RowLoad { name, load: Load { usual, bad: 0.0 }, is_sick: false }
}

/// A client has a row while it has a session. One that holds no known lease has this graph in their place.
fn client_loads(roster: &Roster) -> Vec<RowLoad<'_>> {
    let mut rows = Vec::from_iter(
        roster.drains.iter().filter(|name| roster.find(name).is_none()).map(|name| row(name, 1.0)),
    );
    for client in roster.clients.iter().filter(|client| client.absent_since().is_none()) {
        rows.push(row(client.name(), f32::from(client.state == ClientState::Claims)));
    }
    rows
}

/// A worker without jobs has a row until it's silent or gone.
fn holder_loads<'a>(look: Look<'a>, holders: &'a [Holder]) -> Vec<RowLoad<'a>> {
    let mut loads: BTreeMap<&str, Load> = BTreeMap::new();
    for worker in &look.roster.workers {
        if worker.role().is_none() && !worker.status.is_missing() {
            loads.insert(&worker.name, Load::default());
        }
    }
    for holder in holders {
        let is_stuck = look.assessment.stuck_leases.by_holder.contains_key(&holder.name);
        loads.insert(&holder.name, Load { usual: holder.held as f32, bad: f32::from(is_stuck) });
    }
    loads.into_iter().map(|(name, load)| RowLoad { name, load, is_sick: load.bad > 0.0 }).collect()
}
