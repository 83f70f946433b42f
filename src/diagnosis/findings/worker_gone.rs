//! A worker that counts as dead still holds leases, so no other worker runs those jobs.

use std::collections::BTreeMap;

use super::{Clues, Facts, Judged, Since, finding};
use crate::diagnosis::leases::rescue::about_wait_for_rescue;
use crate::diagnosis::leases::rows as stuck_jobs;
use crate::diagnosis::state::workers::records::{why_deaths_are_unseen, why_heartbeats_are_unread};

use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::words::with_job;
use crate::model::{Death, Lease, RosterEntry};
use crate::text::counted;

finding! {
    name: "worker-gone",
    title: "a dead worker holds jobs",
    step: "restart that worker",
    gauge: Gauge::None,
    policy: Policy::Warning,
    kind: Kind::Specific,
    lasts: Lasts::ConfirmedFact,
    began: Began::By(began),
    scope: Scope::Queue,
    needs: Needs::OwnEvidence,
    stops_claims: StopsClaims::No,
    may_be_lockout: false,
    folds: Folds::Under(|cause| *cause == super::no_worker::FINDING),
    rows: Rows::By(stuck_jobs::abandoned),
    leads_to: LeadsTo::Workers,
    remedies: &[Remedy::Release],
}

fn judge(facts: Facts<'_>) -> Judged {
    let s = facts.sample;
    let Some(leases) = s.leases.current() else { return Judged::unread(&s.leases) };
    let orphans = find_orphans(facts, leases);
    if orphans.is_empty()
        && let Some(why) = why_deaths_are_unseen(facts)
    {
        return match why_heartbeats_are_unread(facts) {
            Some(why) => Judged::skipped(why.to_string()),
            None => Judged::lacking(why),
        };
    }
    let Some(((_, death), leases)) = orphans.iter().max_by_key(|(_, leases)| leases.len()) else {
        return Judged::good(if s.activity.are_leases_cut {
            "none among the leases that were read"
        } else {
            "none"
        });
    };
    let jobs = s.quality_of_leases().counted(leases.len() as u64, "job");
    let last_end = leases.iter().map(|lease| lease.expires).collect::<Option<Vec<_>>>();
    let until = if *death == Death::Unlocked {
        "until another worker takes over".to_owned()
    } else {
        about_wait_for_rescue(facts, last_end.and_then(|ends| ends.into_iter().max()))
    };
    let others = match orphans.len() - 1 {
        0 => String::new(),
        others => format!(" · and {}", counted(others as u64, "other worker")),
    };
    let whose = if *death == Death::Restarted {
        format!("{jobs} of the old process")
    } else {
        format!("its {jobs}")
    };
    let detail = format!("{} · {whose} can't run {until}{others}", facts.about_death(leases[0]));
    let title = (!death.is_proven()).then_some("a silent worker holds jobs");
    let judged = Judged { title, ..Judged::bad(jobs) }.because(detail).about_leases(facts);
    with_job(judged, leases.first().copied())
}

/// The earliest last sign of life among the dead workers that hold jobs.
fn began(clues: Clues<'_>) -> Option<Since> {
    let facts = clues.facts;
    let roster = facts.roster();
    let ends = facts.sample.holders.current()?.iter().filter_map(|holder| {
        roster.death_of(holder)?;
        let dead = roster.on_record().find(|worker| worker.is_dead() && worker.name == holder.name);
        let last_beat = dead.and_then(RosterEntry::last_heartbeat);
        last_beat.max(holder.oldest_since).or(holder.next_expiry)
    });
    ends.min().map(Since::at)
}

/// The leases of each worker that is gone. Those of paused jobs hurt nobody.
fn find_orphans<'a>(facts: Facts<'a>, leases: &'a [Lease]) -> BTreeMap<(&'a str, Death), Vec<&'a Lease>> {
    let mut orphans: BTreeMap<_, Vec<&Lease>> = BTreeMap::new();
    let roster = facts.roster();
    for lease in leases.iter().filter(|lease| facts.is_awaited(lease)) {
        if let Some(death) = roster.death_of_lease(lease) {
            orphans.entry((lease.holder.as_str(), death)).or_default().push(lease);
        }
    }
    orphans
}
