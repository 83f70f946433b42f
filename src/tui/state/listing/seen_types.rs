//! Keeps a job type in the list while it has no jobs. Where finished jobs can't be counted, a type whose jobs start at
//! once would otherwise come and go with every count.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use super::type_list::TypeLine;

const KEPT_FOR: Duration = Duration::from_secs(600);
/// Some applications put an id into each type.
const MOST: usize = 200;

#[derive(Clone, Debug, Default)]
pub(in crate::tui::state) struct SeenTypes {
    by_key: BTreeMap<String, Seen>,
}

#[derive(Clone, Debug)]
struct Seen {
    job_type: String,
    named_queue: Option<String>,
    /// When it last had jobs (monotonic).
    at: Duration,
}

impl SeenTypes {
    pub(in crate::tui::state) fn note(&mut self, lines: Vec<TypeLine>, at: Duration) {
        self.by_key.retain(|_, seen| at.saturating_sub(seen.at) < KEPT_FOR);
        for TypeLine { key, job_type, named_queue, .. } in lines {
            if self.by_key.len() < MOST || self.by_key.contains_key(&key) {
                self.by_key.insert(key, Seen { job_type, named_queue, at });
            }
        }
    }

    /// Lines without jobs for the types that `lines` lacks.
    pub(super) fn missing_from(&self, lines: &[TypeLine]) -> Vec<TypeLine> {
        let listed: HashSet<&str> = lines.iter().map(|line| line.key.as_str()).collect();
        let missing = self.by_key.iter().filter(|(key, _)| !listed.contains(key.as_str()));
        let empty = |(key, seen): (&String, &Seen)| TypeLine {
            key: key.clone(),
            job_type: seen.job_type.clone(),
            named_queue: seen.named_queue.clone(),
            ..TypeLine::default()
        };
        missing.map(empty).collect()
    }
}
