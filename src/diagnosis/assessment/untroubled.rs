//! Tells the sampler whether a queue needs all its figures in each pass.

use std::sync::Arc;

use super::health::Health;
use super::verdicts::Verdicts;
use crate::config::Thresholds;
use crate::diagnosis::rule::finding::Verdict;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::memo::Memo;
use crate::model::constants::WAITS_S;
use crate::model::{Roster, Sample};

/// Whether the sample alone shows that no job waits, that the evidence for health is there, and that no finding is near.
pub(crate) fn is_untroubled(sample: &Sample, limits: &Thresholds) -> bool {
    let memo = Memo::with(Arc::new(Roster::of(sample)));
    let facts = Facts { memo: Some(&memo), ..Facts::new(sample, limits, 0.0) };
    if facts.blind_spot().is_some() || facts.waits().longest_s >= WAITS_S {
        return false;
    }
    let verdicts = Verdicts::new(facts);
    let has_finding =
        verdicts.all().any(|(_, judged)| matches!(judged.verdict, Verdict::Bad | Verdict::Near));
    !has_finding && !Health::new(facts, &verdicts).is_unknown()
}
