//! The sums of the jobs that ended in a span of time, in words.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::model::Sums;
use crate::text::{count, counted};

const NAMED: usize = 4;

/// `120 jobs: 20 failed, 100 done`, and a line each for their types and their causes.
pub(crate) fn lines(sums: &Sums) -> Vec<String> {
    let states: Vec<String> =
        sums.by_state.iter().map(|(state, jobs)| format!("{} {}", count(*jobs), state.word())).collect();
    if states.is_empty() {
        return Vec::new();
    }
    let mut lines =
        vec![format!("{}: {}", counted(sums.by_state.values().sum(), "job"), states.join(", "))];
    lines.extend(largest(&sums.by_type).map(|text| format!("types: {text}")));
    lines.extend(largest(&sums.by_cause).map(|text| format!("causes: {text}")));
    lines
}

fn largest(counts: &BTreeMap<String, u64>) -> Option<String> {
    let mut all: Vec<(&String, &u64)> = counts.iter().filter(|(name, _)| !name.is_empty()).collect();
    all.sort_by_key(|(_, jobs)| Reverse(**jobs));
    let mut parts: Vec<String> =
        all.iter().take(NAMED).map(|(name, jobs)| format!("{} {name}", count(**jobs))).collect();
    if all.len() > NAMED {
        parts.push(format!("{} more", all.len() - NAMED));
    }
    (!parts.is_empty()).then(|| parts.join(" · "))
}
