//! Since when a finding has been true: by the times in the database, or else by when pgwake first saw it.

use super::alerts::Phase;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::{Began, Finding};
use crate::diagnosis::rule::since::{Clues, Since};
use crate::diagnosis::state::facts::Facts;
use crate::model::{Reading, Rebuilt};

/// A finding that appears within this many seconds of the first sample may have been true before it.
const FROM_THE_START_S: f64 = 5.0;

/// What pgwake knows from having watched.
#[derive(Clone, Copy)]
pub(in crate::diagnosis) struct Watched<'a> {
    pub phase: Phase,
    /// Seconds from the first sample to the newest.
    pub seconds: f64,
    pub past: Option<&'a Reading<Rebuilt>>,
}

pub(in crate::diagnosis) fn find(
    facts: Facts<'_>,
    finding: &Finding,
    culprits: &[Culprit],
    watched: Watched<'_>,
) -> Since {
    let now = facts.sample.taken_at;
    let first_seen = match watched.phase {
        Phase::Ok => now,
        Phase::Pending { since } => since,
        Phase::Firing { since } => {
            Since::before(since, finding.fires_after_s(facts).max(0.0)).map_or(since, |began| began.at)
        }
    };
    let was_there = watched.seconds - (now - first_seen).as_seconds_f64() < FROM_THE_START_S;
    // The rebuilt past says nothing about a problem that began after it was read.
    let past = watched.past.filter(|past| was_there || past.at().is_some_and(|at| at >= first_seen));
    let evidence = match finding.began {
        Began::WhenFirstSeen => None,
        Began::By(date) => date(Clues { facts, culprits, past, was_there }),
    };
    let seen = Since { at: first_seen, or_earlier: was_there };
    evidence.filter(|since| since.at <= first_seen).unwrap_or(seen)
}
