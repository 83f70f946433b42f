//! Who has started jobs since the workers' sessions began?
//!
//! A worker that has only reconnected goes on to start jobs under its name. One that was replaced doesn't.

use std::collections::HashMap;

use chrono::{DateTime, Utc};

use crate::model::{Holder, Lease, Sample};

#[derive(Default)]
pub(super) struct HolderStarts {
    /// The last start of each holder that has a lease.
    by_holder: HashMap<String, DateTime<Utc>>,
    newest: Option<DateTime<Utc>>,
}

impl HolderStarts {
    pub(super) fn add(&mut self, lease: &Lease) {
        let Some(start) = lease.known_start() else { return };
        if lease.is_start_known() && Holder::is_name(&lease.holder) {
            let last = self.by_holder.entry(lease.holder.clone()).or_insert(start);
            *last = start.max(*last);
            self.newest = self.newest.max(Some(start));
        }
    }

    /// Marks the leases whose holders have left all later jobs to others. A list that's cut may lack a holder's last start.
    pub(super) fn update(&mut self, sample: &mut Sample, is_whole: bool) {
        let first_session = sample.activity.sessions.current().and_then(|sessions| sessions.first_started);
        let Some(leases) = sample.leases.current_mut() else { return };
        let mut before = std::mem::take(&mut self.by_holder);
        for lease in leases.iter() {
            self.by_holder.extend(before.remove_entry(&lease.holder));
            self.add(lease);
        }
        let Some(first_session) = first_session else { return };
        if !is_whole || self.newest.is_none_or(|start| start < first_session) {
            return;
        }
        for lease in leases {
            lease.run.is_holder_replaced =
                self.by_holder.get(&lease.holder).is_some_and(|start| *start < first_session);
        }
    }
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::model::{Reading, WorkerSessions};

    #[test]
    fn a_holder_is_replaced_while_only_others_have_started_jobs_on_the_new_sessions() {
        let at = |second| DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
        let lease = |holder: &str, second| Lease {
            holder: holder.to_owned(),
            since: Some(at(second)),
            ..Lease::default()
        };
        let mut starts = HolderStarts::default();
        for (other, expected) in [
            (lease("old", 5), false),
            (lease("a worker", 11), false),
            (lease("new", 12), true),
            (lease("old", 5), true),
            (lease("old", 13), false),
            (lease("new", 14), false),
        ] {
            let mut sample = Sample::empty("jobs", at(20));
            let sessions = WorkerSessions { first_started: Some(at(10)), ..WorkerSessions::default() };
            sample.activity.sessions = Reading::exact(sessions, at(20));
            sample.leases = Reading::exact(vec![lease("old", 0), other.clone()], at(20));
            starts.update(&mut sample, true);
            assert_eq!(sample.leases.current().unwrap()[0].run.is_holder_replaced, expected, "{other:?}");
        }
    }
}
