//! Limits how many jobs a worker claims before it checks the load of the server.

use std::time::{Duration, Instant};

use crate::model::BudgetState;
use crate::queue::Load;

/// The server is under load if the median claim takes longer than this. A single slow claim has other causes: it waited
/// for a lock, or read dead index entries that an old snapshot keeps.
const CLAIM_MS: f64 = 100.0;
/// The server is under load if more than this share of its connections is in use.
const CONNECTIONS: f64 = 0.80;
/// The server is under load if the notification queue is fuller than this.
const QUEUE_USAGE: f64 = 0.10;

/// Allows `limit` jobs per window. After that, the server's load decides whether the next window opens early.
#[derive(Debug)]
pub(crate) struct Budget {
    limit: Option<u64>,
    window: Duration,
    spent: u64,
    opened: Instant,
    state: BudgetState,
}

impl Budget {
    pub(crate) fn new(limit: Option<u64>, window: Duration, now: Instant) -> Self {
        Self { limit, window, spent: 0, opened: now, state: BudgetState::Open }
    }

    /// Returns how many more jobs may be claimed. Opens the next window when this one is over.
    pub(crate) fn left(&mut self, now: Instant) -> u64 {
        let Some(limit) = self.limit else { return u64::MAX };
        if now.duration_since(self.opened) >= self.window {
            self.spent = 0;
            self.opened = now;
            self.state = BudgetState::Open;
        }
        limit.saturating_sub(self.spent)
    }

    pub(super) fn spend(&mut self, jobs: u64) {
        self.spent = self.spent.saturating_add(jobs);
    }

    /// Decides what to do after the budget is spent: open a new window at once, or wait for the end of this one.
    /// Returns the reason, or `None` if the worker is already waiting.
    pub(super) fn decide(&mut self, load: &Load, claim_ms: Option<f64>, now: Instant) -> Option<String> {
        match find_overload(load, claim_ms) {
            None => {
                self.spent = 0;
                self.opened = now;
                self.state = BudgetState::Renewed;
                Some("the load is healthy".to_owned())
            }
            Some(why) => self.wait(why),
        }
    }

    /// Pauses claims until the window ends. Returns `why`, or `None` if the worker is already waiting.
    pub(crate) fn wait(&mut self, why: String) -> Option<String> {
        let first = self.state != BudgetState::Waiting;
        self.state = BudgetState::Waiting;
        first.then_some(why)
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.state == BudgetState::Waiting
    }

    pub(crate) fn state(&self) -> BudgetState {
        self.state
    }

    pub(super) fn age(&self, now: Instant) -> Duration {
        now.duration_since(self.opened)
    }

    pub(crate) fn reopens(&self) -> Instant {
        self.opened + self.window
    }
}

fn find_overload(load: &Load, claim_ms: Option<f64>) -> Option<String> {
    if let Some(median) = claim_ms.filter(|ms| *ms > CLAIM_MS) {
        return Some(format!("claims take {median:.0} ms"));
    }
    let share = load.connections as f64 / load.max_connections.max(1) as f64;
    if share > CONNECTIONS {
        return Some(format!("{} of {} connections in use", load.connections, load.max_connections));
    }
    if load.queue_usage > QUEUE_USAGE {
        return Some(format!("notification queue {} full", crate::text::percent(load.queue_usage)));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Duration = Duration::from_secs(30);

    fn calm() -> Load {
        Load { queue_usage: 0.0, connections: 10, max_connections: 100 }
    }

    #[test]
    fn a_spent_budget_waits_for_the_window_under_load() {
        let t = Instant::now();
        let loads = [
            (calm(), Some(140.0), "claims take"),
            (Load { connections: 81, ..calm() }, None, "connections"),
            (Load { queue_usage: 0.2, ..calm() }, None, "notification queue"),
        ];
        for (load, p99, word) in loads {
            let mut b = Budget::new(Some(200), WINDOW, t);
            b.spend(210);
            let why = b.decide(&load, p99, t).unwrap();
            assert!(why.contains(word), "{why}");
            assert!(b.is_waiting());
            assert_eq!(b.decide(&load, p99, t), None, "said once");
            assert_eq!(b.left(t + WINDOW - Duration::from_millis(1)), 0);
            assert_eq!(b.left(t + WINDOW), 200);
            assert_eq!(b.state(), BudgetState::Open);
        }
    }
}
