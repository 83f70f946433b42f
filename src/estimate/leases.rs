//! Who holds the leases, and is that worker still there?
//!
//! 1. Leases are summed up by their holder's name. That finds its heartbeat and its session, too.
//! 2. One of pgwake's workers is gone once its session is missing in two passes.
//!
//! Example: `alive` holds one lease. `dead` holds two, and one has expired. So `dead` comes first, and only `alive` has a session.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, Utc};

use crate::model::{Holder, Lease, WorkerRow, worker_of_session};

/// Workers whose session was missing in the last pass.
#[derive(Debug, Default)]
pub(super) struct MissingWorkers(BTreeSet<String>);

impl MissingWorkers {
    /// Marks a worker as gone once its session is missing in two passes in a row. After one, it may be reconnecting.
    pub(super) fn update(&mut self, workers: &mut [WorkerRow], backends: &[(String, i32)]) {
        let before = std::mem::take(&mut self.0);
        for worker in workers {
            // Programs that use the SQL functions may use a different session for each call.
            let Some(pid) = worker.backend.filter(|_| !worker.uses_sql()) else { continue };
            // A worker that has just reconnected hasn't reported its new session yet.
            let is_there =
                backends.iter().any(|(app, backend)| *backend == pid || is_session_of(app, &worker.name));
            if !is_there {
                self.0.insert(worker.name.clone());
            }
            worker.connected = (is_there || before.contains(&worker.name)).then_some(is_there);
        }
    }
}

/// Groups leases by holder. Sorts holders with expired leases first, then by name, so that screen rows don't jump.
pub(super) fn group_by_holder(
    leases: &[Lease],
    summed: Option<Vec<Holder>>,
    workers: &[WorkerRow],
    backends: &[(String, i32)],
    now: DateTime<Utc>,
) -> Vec<Holder> {
    let mut holders = summed.unwrap_or_else(|| sum_up(leases, now));
    let heartbeats: BTreeMap<&str, _> = workers.iter().map(|w| (w.name.as_str(), w.seen_at)).collect();
    for holder in &mut holders {
        holder.heartbeat = heartbeats.get(holder.name.as_str()).copied();
        holder.backend =
            backends.iter().find(|(app, _)| is_session_of(app, &holder.name)).map(|(_, pid)| *pid);
    }
    holders.sort_by(|a, b| (a.expired == 0, &a.name).cmp(&(b.expired == 0, &b.name)));
    holders
}

fn sum_up(leases: &[Lease], now: DateTime<Utc>) -> Vec<Holder> {
    let mut by_name: BTreeMap<&str, Holder> = BTreeMap::new();
    for lease in leases {
        let new = || Holder { name: lease.holder.clone(), ..Holder::default() };
        let holder = by_name.entry(&lease.holder).or_insert_with(new);
        holder.held += 1;
        holder.expired += u64::from(lease.is_expired(now));
        holder.oldest_since = holder.oldest_since.into_iter().chain(lease.since).min();
        holder.next_expiry = holder.next_expiry.into_iter().chain(lease.expires).min();
    }
    by_name.into_values().collect()
}

/// Whether a session with this application_name belongs to the holder. A pgwake worker appends its name to
/// application_name, which the server truncates to 63 bytes.
fn is_session_of(application: &str, holder: &str) -> bool {
    application == holder
        || worker_of_session(application).is_some_and(|name| {
            name == holder || (application.len() >= 63 && !name.is_empty() && holder.starts_with(name))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::from_timestamp(1_000_000 + second, 0).unwrap()
    }

    fn lease(id: &str, holder: &str, expires: i64) -> Lease {
        Lease {
            id: id.into(),
            token: "a".into(),
            holder: holder.into(),
            job_type: "t".into(),
            named_queue: None,
            expires: Some(at(expires)),
            attempts: Some(1),
            max_attempts: Some(5),
            expiries: None,
            since: Some(at(0)),
            ..Lease::default()
        }
    }

    #[test]
    fn the_example() {
        let leases = [lease("1", "alive", 100), lease("2", "dead", 5), lease("3", "dead", 100)];
        let backends = vec![("pgwake/work alive".to_owned(), 42)];
        let h = group_by_holder(&leases, None, &[], &backends, at(10));
        assert_eq!(
            h.iter().map(|h| (h.name.as_str(), h.held, h.expired)).collect::<Vec<_>>(),
            [("dead", 2, 1), ("alive", 1, 0)]
        );
        assert_eq!((h[0].backend, h[1].backend), (None, Some(42)));
        assert_eq!(h[0].next_expiry, Some(at(5)));
    }
}
