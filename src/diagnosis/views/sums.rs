//! The sums of the jobs that ended in a span of time, in words.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::model::{Quality, Sums};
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
    lines.extend(largest(&sums.by_type, sums.are_types_cut).map(|text| format!("types: {text}")));
    lines.extend(largest(&sums.by_cause, sums.are_causes_cut).map(|text| format!("causes: {text}")));
    lines
}

fn largest(counts: &BTreeMap<String, u64>, is_cut: bool) -> Option<String> {
    let quality = Quality::of_list(is_cut);
    let mut all: Vec<(&String, &u64)> = counts.iter().filter(|(name, _)| !name.is_empty()).collect();
    all.sort_by_key(|(_, jobs)| Reverse(**jobs));
    let mut parts: Vec<String> =
        all.iter().take(NAMED).map(|(name, jobs)| format!("{} {name}", quality.count(**jobs))).collect();
    if all.len() > NAMED {
        parts.push(format!("{} more", quality.count((all.len() - NAMED) as u64)));
    }
    (!parts.is_empty()).then(|| parts.join(" · "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::JobState;

    #[test]
    fn the_largest_cause_leads_however_many_came_before_it() {
        for (rare, start) in [(250, "causes: 50 refused · 1 "), (5_000, "causes: ≥50 refused · ≥1 ")]
        {
            let mut sums = Sums { by_state: [(JobState::Failed, rare + 50)].into(), ..Sums::default() };
            (0..rare).for_each(|n| sums.count_cause(format!("no user {n}")));
            (0..50).for_each(|_| sums.count_cause("refused".to_owned()));
            assert!(lines(&sums)[1].starts_with(start), "{:?}", lines(&sums));
        }
    }
}
