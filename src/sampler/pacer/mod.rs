//! Decides when each read is due, so that all of a watch's reads together keep to `sampling.budget`.
//!
//! Each account has a share, and may borrow what the others haven't used lately. The callers bring the time.
//!
//! `table` has each read's share and its pauses. Small reads at a fixed interval aren't timed. `Periodic` keeps a read's timer, its last
//! value and its failure. A sample carries such a failure as a `MissedRead`, which the verdict names.

mod periodic;
mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
pub(super) use periodic::Periodic;
use table::{Account, PACED};
pub(super) use table::{Read, SmallRead};

use crate::config::Sampling;
use crate::postgres::end_on_tick;

/// Spent time fades to about a third in this many seconds.
const FADES_S: f64 = 30.0;

/// Its clones share what has been spent.
#[derive(Clone, Debug)]
pub(super) struct Pacer {
    /// Of a server's core.
    budget: f64,
    slowness: f64,
    sharers: usize,
    loads: Arc<Mutex<BTreeMap<Account, Load>>>,
}

/// How much of a core an account has used lately.
#[derive(Clone, Copy, Debug)]
struct Load {
    cores: f64,
    at: Instant,
}

impl Load {
    fn cores_at(self, now: Instant) -> f64 {
        self.cores * (-now.saturating_duration_since(self.at).as_secs_f64() / FADES_S).exp()
    }
}

impl Pacer {
    pub(super) fn new(sampling: &Sampling) -> Self {
        Self { budget: sampling.budget, slowness: 1.0, sharers: 1, loads: Arc::default() }
    }

    /// For a reader whose figures may be this many times older.
    pub(super) fn slowed_by(&self, slowness: f64) -> Self {
        Self { slowness, ..self.clone() }
    }

    /// For each of so many readers that make the same read.
    pub(super) fn shared_by(&self, sharers: usize) -> Self {
        Self { sharers: sharers.max(1), ..self.clone() }
    }

    pub(super) fn spend(&self, read: Read, took: Duration, now: Instant) {
        let mut loads = self.loads.lock();
        let load = loads.entry(read.row().account).or_insert(Load { cores: 0.0, at: now });
        *load = Load { cores: load.cores_at(now) + took.as_secs_f64() / FADES_S, at: now };
    }

    /// The time from one such read to the next, if it `takes` the server this long.
    pub(super) fn pause(&self, read: Read, takes: Duration, now: Instant) -> Duration {
        let row = read.row();
        let with_whole_budget = takes.as_secs_f64() * self.slowness * self.sharers as f64 / self.budget;
        let usual = (with_whole_budget / row.usual).min(row.fresh_for.as_secs_f64() * self.slowness);
        let affordable = with_whole_budget / self.room_for(row.account, now);
        let pause = Duration::try_from_secs_f64(usual.max(affordable)).unwrap_or(row.longest);
        pause.clamp(row.shortest, row.longest)
    }

    /// Spends the time of a read, and says when the next one is due.
    pub(super) fn next_after(&self, read: Read, took: Duration, now: Instant) -> Instant {
        self.spend(read, took, now);
        end_on_tick(now, self.pause(read, took, now))
    }

    /// The part of the budget that an account may use now.
    fn room_for(&self, account: Account, now: Instant) -> f64 {
        let mut left = PACED;
        for (other, load) in self.loads.lock().iter() {
            if *other != account {
                left -= load.cores_at(now) / self.budget;
            }
        }
        left.max(account.share())
    }
}
