//! Leases whose worker is proven to be gone, and what will become of them.

use std::collections::{HashMap, HashSet};

use chrono::{DateTime, TimeDelta, Utc};

use crate::diagnosis::state::facts::Facts;
use crate::model::{KnownWorker, Rescuer};
use crate::text::{age, ago};

/// A claim and the start of its process may be timed this differently.
const SAME_TIME: TimeDelta = TimeDelta::milliseconds(200);

/// The proof that a lease's worker is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Death {
    /// Its session has ended, or its heartbeats have.
    Dead,
    /// Another process runs under its name.
    Restarted,
    /// The lease follows a heartbeat, and has expired.
    Silent,
    /// Nobody holds the lock that goes with the job.
    Unlocked,
}

impl Death {
    pub(in crate::diagnosis) fn describe(self, holder: &str) -> String {
        match self {
            Self::Dead => format!("{holder} is dead"),
            Self::Restarted => format!("{holder} was restarted"),
            Self::Unlocked => format!("{holder} has lost its lock"),
            // Profiles use such words where the worker's row is gone.
            Self::Silent if holder.is_empty() || holder.starts_with("no ") => "a worker is gone".to_owned(),
            Self::Silent => format!("{holder} has stopped sending heartbeats"),
        }
    }
}

/// The parts of a lease that say whether it's an orphan.
#[derive(Clone, Copy)]
pub(in crate::diagnosis) struct Held<'a> {
    pub holder: &'a str,
    pub since: Option<DateTime<Utc>>,
    pub expires: Option<DateTime<Utc>>,
}

/// The workers by name, to judge many leases.
pub(in crate::diagnosis) struct Deaths<'a> {
    facts: Facts<'a>,
    gone: HashSet<&'a str>,
    /// When the oldest process of each name started.
    starts: HashMap<&'a str, DateTime<Utc>>,
    /// The library's workers, if one of them is dead.
    with_dead: Vec<KnownWorker<'a>>,
}

impl Deaths<'_> {
    pub(in crate::diagnosis) fn of(&self, held: Held<'_>) -> Option<Death> {
        let sample = self.facts.sample;
        if self.gone.contains(held.holder) || self.has_outlived_all(held) {
            return Some(Death::Dead);
        }
        if self
            .starts
            .get(held.holder)
            .zip(held.since)
            .is_some_and(|(start, since)| since + SAME_TIME < *start)
        {
            return Some(Death::Restarted);
        }
        let follows_heartbeat = sample.ways.leases_follow_heartbeats();
        (follows_heartbeat && held.expires.is_some_and(|at| at <= sample.taken_at)).then_some(Death::Silent)
    }

    /// Where a job doesn't name its worker: whether a worker has died, and every live one started after the job did.
    fn has_outlived_all(&self, held: Held<'_>) -> bool {
        let Some(since) = held.since else { return false };
        let could_hold =
            |worker: &&KnownWorker<'_>| worker.started_at.is_none_or(|start| start <= since + SAME_TIME);
        let mut candidates =
            self.with_dead.iter().filter(could_hold).filter(|worker| worker.lived_at(since)).peekable();
        candidates.peek().is_some()
            && candidates.all(|worker| !worker.is_alive)
            && !self.with_dead.iter().any(|worker| worker.name == held.holder)
    }
}

impl<'a> Facts<'a> {
    pub(in crate::diagnosis) fn deaths(&self) -> Deaths<'a> {
        let mut starts = HashMap::new();
        let mut with_dead = Vec::new();
        for worker in self.sample.known_workers() {
            // A row of a worker that uses the SQL functions begins with a call, not with its process.
            if let Some(start) = worker.started_at
                && worker.report().is_none_or(|row| !row.uses_sql())
            {
                let first = starts.entry(worker.name).or_insert(start);
                *first = start.min(*first);
            }
            if worker.report().is_none() && worker.role.is_none() {
                with_dead.push(worker);
            }
        }
        if with_dead.iter().all(|worker| worker.is_alive) {
            with_dead.clear();
        }
        Deaths { facts: *self, gone: self.gone_names(), starts, with_dead }
    }

    /// Whether a worker that's gone may hold leases, by the sums for each worker.
    pub(crate) fn has_dead_holder(&self) -> bool {
        let deaths = self.deaths();
        self.sample.holders.value().into_iter().flatten().any(|holder| {
            let held =
                Held { holder: &holder.name, since: holder.oldest_since, expires: holder.next_expiry };
            deaths.of(held).is_some()
        })
    }

    /// Who frees an expired lease. `None` if the profile doesn't say.
    pub(in crate::diagnosis) fn rescuer(&self) -> Option<Rescuer> {
        let ways = &self.sample.ways;
        let has_own_workers = self.sample.live_reports().next().is_some();
        let by_own_workers = (!ways.is_foreign || has_own_workers).then_some(Rescuer::Claim);
        ways.rescue.as_ref().map(|rescue| rescue.by).or(by_own_workers)
    }

    /// What becomes of a job whose lease has expired.
    pub(in crate::diagnosis) fn about_rescue(&self) -> String {
        let ways = &self.sample.ways;
        let library = ways.library.as_deref().unwrap_or("the table's workers");
        match self.rescuer() {
            Some(Rescuer::Claim) => "the next scan of a worker claims the job".to_owned(),
            Some(Rescuer::Maintenance) => {
                let name = ways.rescue.as_ref().and_then(|rescue| rescue.name.as_deref());
                format!("{} should free it", name.unwrap_or("the library's maintenance"))
            }
            Some(Rescuer::Nobody) => format!("{library} doesn't free it, so it needs a release"),
            None => format!("pgwake doesn't know whether {library} will free it"),
        }
    }

    /// `until the leases expire in 9m50s`, for jobs whose last lease ends at `expires`.
    pub(in crate::diagnosis) fn about_wait_for_rescue(&self, expires: Option<DateTime<Utc>>) -> String {
        let left = expires.map(|at| (at - self.sample.taken_at).as_seconds_f64());
        match (left, self.rescuer()) {
            (None, _) => "because the leases never expire".to_owned(),
            (_, Some(Rescuer::Nobody)) => "until somebody releases them".to_owned(),
            (Some(left), _) if left > 0.0 => format!("until the leases expire in {}", age(left)),
            (Some(left), Some(Rescuer::Claim)) => {
                format!("until a worker takes them over; the leases expired {}", ago(-left))
            }
            (Some(left), _) => format!("until they're freed; the leases expired {}", ago(-left)),
        }
    }
}
