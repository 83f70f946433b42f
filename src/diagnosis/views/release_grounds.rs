//! What speaks for a release: whether the workers of some leases are gone, and how pgwake knows.

use std::collections::BTreeMap;

use crate::diagnosis::leases::standing::{Basis, LeaseJudge, Standing};
use crate::diagnosis::state::facts::Facts;
use crate::model::{Lease, WorkerState};
use crate::text::{ago, count, sentence};

/// The surest come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Ground {
    Gone,
    ProbablyGone,
    MayBeGone,
    Expired,
    Unknown,
    Alive,
}

struct Group<'a> {
    leases: Vec<&'a Lease>,
    /// That of the first lease.
    evidence: String,
}

/// A sentence for each kind of evidence. `leases` are those of the release's `jobs` that the sample lists.
pub(crate) fn describe<'a>(facts: Facts<'a>, leases: &[&'a Lease], jobs: usize) -> Vec<String> {
    let mut judge = LeaseJudge::new(facts);
    let mut groups: BTreeMap<Ground, Group<'_>> = BTreeMap::new();
    for lease in leases {
        let (ground, evidence) = ground_of(facts, lease, judge.standing(lease));
        groups.entry(ground).or_insert(Group { leases: Vec::new(), evidence }).leases.push(lease);
    }
    let mut sentences = Vec::new();
    for (ground, group) in &groups {
        let text = word(facts, *ground, group);
        sentences.push(match group.leases.len() {
            some if some < jobs => format!("For {} of them, {text}.", count(some as u64)),
            _ => sentence(&text),
        });
    }
    sentences
}

fn ground_of(facts: Facts<'_>, lease: &Lease, standing: Standing) -> (Ground, String) {
    let status = facts.roster().of_lease(lease);
    let ground = match (standing, status.state()) {
        (Standing::Orphaned(death), _) if death.is_proven() => Ground::Gone,
        (Standing::Orphaned(_), _) => Ground::MayBeGone,
        (Standing::Long(run), _) if matches!(run.limit.basis, Basis::ReplacedHolder) => {
            Ground::ProbablyGone
        }
        (Standing::Expired, _) => Ground::Expired,
        (_, WorkerState::Gone) => Ground::ProbablyGone,
        _ if lease.run.has_successor => Ground::ProbablyGone,
        _ if status.is_in_doubt() => Ground::MayBeGone,
        (_, WorkerState::Active) => Ground::Alive,
        _ => Ground::Unknown,
    };
    (ground, facts.about_doubt(&lease.holder, status).unwrap_or_default())
}

/// It starts with a small letter of ASCII.
fn word(facts: Facts<'_>, ground: Ground, Group { leases, evidence }: &Group<'_>) -> String {
    let their = if leases.len() == 1 { "its" } else { "their" };
    let has_one_worker = leases.iter().all(|lease| lease.holder == leases[0].holder);
    let workers = format!("{their} {}", if has_one_worker { "worker" } else { "workers" });
    let are = if has_one_worker { "is" } else { "are" };
    match ground {
        Ground::Gone => format!("{workers} {are} gone: {evidence}"),
        Ground::ProbablyGone => format!("{workers} {are} probably gone: {evidence}"),
        Ground::MayBeGone => format!("{workers} may be gone: {evidence}"),
        Ground::Unknown => format!("nothing shows that {workers} {are} gone"),
        Ground::Alive => format!("{workers} {are} alive, as far as pgwake can see"),
        Ground::Expired => {
            let last_end =
                leases.iter().filter_map(|lease| lease.expires).max().unwrap_or(facts.sample.taken_at);
            let when = ago((facts.sample.taken_at - last_end).as_seconds_f64());
            let text = match leases.len() {
                1 => format!("its lease expired {when}"),
                _ => format!("their leases have expired, the last {when}"),
            };
            if facts.sample.ways.lease_assumption.is_some() {
                format!("{text}, but that end is only assumed")
            } else {
                text
            }
        }
    }
}
