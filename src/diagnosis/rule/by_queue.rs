//! A harm's verdict for each named queue.

use std::collections::BTreeMap;

use super::verdict::Verdict;
use crate::diagnosis::harm::Harm;
use crate::diagnosis::records::record::Wait;
use crate::diagnosis::state::facts::Facts;

/// The empty name stands for what no named queue covers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::diagnosis) struct ByQueue {
    listed: BTreeMap<String, Verdict>,
    others: Verdict,
}

impl ByQueue {
    /// `None` if the table is one queue. `unharmed` has the verdicts of other queues. Those that are good may be left out.
    pub(in crate::diagnosis) fn new<'a>(
        facts: Facts<'_>,
        harm: Harm,
        unharmed: impl IntoIterator<Item = (&'a str, Verdict)>,
    ) -> Option<Self> {
        if facts.sample.ways.workers_serve.is_table() {
            return None;
        }
        let records = facts.records();
        let mut why_unknown = records.why_unread.clone();
        if harm != Harm::Broken && records.may_lack_queues {
            why_unknown.get_or_insert_with(|| "not all waiting jobs were read".to_owned());
        }
        let others = why_unknown.map_or(Verdict::Good, Verdict::Skipped);
        let mut listed = BTreeMap::from([(String::new(), Verdict::Good)]);
        if others != Verdict::Good {
            for record in &records.named_queues {
                let is_late = record.waits.iter().any(Wait::is_late);
                if !records.may_lack_waits || is_late || record.has_seen_work() {
                    listed.insert(record.queue_name().to_owned(), Verdict::Good);
                }
            }
        }
        for (name, verdict) in unharmed.into_iter().filter(|(_, verdict)| *verdict != Verdict::Good) {
            listed.insert(name.to_owned(), verdict);
        }
        for name in facts.harms().queues_with(harm, &records) {
            listed.insert(name.to_owned(), Verdict::Bad);
        }
        Some(Self { listed, others })
    }

    pub(in crate::diagnosis) fn of(&self, name: &str) -> &Verdict {
        self.listed.get(name).unwrap_or(&self.others)
    }

    pub(in crate::diagnosis) fn harmed(&self) -> impl Iterator<Item = &str> {
        self.listed.iter().filter(|(_, verdict)| **verdict == Verdict::Bad).map(|(name, _)| name.as_str())
    }

    /// Without all waiting jobs, no queue is known to be well.
    pub(super) fn withdraw_good(&mut self, why: &str) {
        for verdict in self.listed.values_mut().chain([&mut self.others]) {
            if *verdict != Verdict::Bad {
                *verdict = Verdict::Skipped(why.to_owned());
            }
        }
    }
}
