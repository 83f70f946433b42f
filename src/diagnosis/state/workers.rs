//! One list of the workers on record, from pgwake's reports and from the library's heartbeats.

use std::collections::{BTreeMap, HashSet};

use chrono::{DateTime, Utc};

use super::facts::Facts;
use crate::diagnosis::constants::RECENT_REPORT_S;

#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) struct KnownWorker<'a> {
    pub name: &'a str,
    pub seen_at: DateTime<Utc>,
    pub is_alive: bool,
    /// It may have worked for this many seconds after its last heartbeat.
    pub unseen_s: f64,
    /// A supervisor or a scheduler doesn't.
    pub runs_jobs: bool,
}

impl<'a> Facts<'a> {
    /// A name that has several rows is alive if one of them is.
    pub(in crate::diagnosis) fn known_workers(&self) -> impl Iterator<Item = KnownWorker<'a>> + use<'a> {
        let now = self.sample.taken_at;
        let mut rows = Vec::new();
        for w in self.sample.workers.current().into_iter().flatten() {
            rows.push(KnownWorker {
                name: &w.name,
                seen_at: w.seen_at,
                is_alive: w.is_alive(now),
                unseen_s: RECENT_REPORT_S,
                runs_jobs: true,
            });
        }
        for w in self.sample.library_workers.current().into_iter().flatten() {
            rows.push(KnownWorker {
                name: &w.name,
                seen_at: w.seen_at,
                is_alive: w.is_alive(now),
                unseen_s: w.dead_after_s,
                runs_jobs: w.role.is_none(),
            });
        }
        let mut by_name = BTreeMap::new();
        for row in rows {
            let known = by_name.entry(row.name).or_insert(row);
            known.is_alive |= row.is_alive;
            known.runs_jobs |= row.runs_jobs;
            known.seen_at = known.seen_at.max(row.seen_at);
        }
        by_name.into_values()
    }

    /// Workers that once sent heartbeats but are now dead.
    pub(in crate::diagnosis) fn gone_names(&self) -> HashSet<&'a str> {
        self.known_workers().filter(|worker| !worker.is_alive).map(|worker| worker.name).collect()
    }
}
