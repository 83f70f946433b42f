//! What the preview of a release says about the workers, and whether Enter is enough to confirm it.

use tokio::join;

use super::ids::exact_ids;
use super::one_job::Scene;
use crate::model::{HeldLease, JobFacts, Preview, Release, Which};
use crate::postgres::Error;
use crate::queue::ActivityPlan;
use crate::text::{count, counted};

/// Up to this many expired leases are looked up, so that a dashboard can tell whether their workers are dead.
const LOOKED_UP: usize = 1_000;

pub(super) async fn add_warnings(
    scene: Scene<'_>,
    preview: &mut Preview,
    which: &Which,
    activity: Option<&ActivityPlan>,
) -> Result<(), Error> {
    let may_be_live = !which.goes_by_expiry() || scene.doubt.assumed_end.is_some();
    let mut ids = Vec::new();
    if !which.goes_by_expiry() || preview.jobs.len() <= LOOKED_UP {
        ids = exact_ids(preview);
    }
    let (named, idle, ()) = join!(
        scene.queue.named_jobs(scene.session, &ids),
        super::idle_queue::warning(scene, activity, &preview.jobs),
        scene.queue.prepare_foresight(scene.session, crate::queue::profile::ActionCase::Release)
    );
    let found = named?.found;
    let mut leases = Vec::new();
    for (at, job) in preview.jobs.iter().enumerate() {
        let mut lease = HeldLease { id: job.id.clone(), ..HeldLease::default() };
        match found.get(&at) {
            Some(named) => describe(scene, &named.facts, &mut lease),
            None => {
                lease.may_be_live =
                    Some("This lease may not have expired, so the job may run twice.".to_owned())
            }
        }
        lease.may_be_live.take_if(|_| !may_be_live);
        leases.push(lease);
    }
    preview.takes_live_jobs = leases.iter().any(|lease| lease.may_be_live.is_some());
    let late_result = super::caveats::late_result(scene.queue);
    let has_passed_end = leases.iter().any(|lease| lease.expires.is_none_or(|at| at <= scene.now));
    let assumed_end = scene.doubt.assumed_end.clone().filter(|_| has_passed_end);
    let assumption = scene.queue.lease_assumption();
    preview.release = Some(Release { leases, late_result, assumption, assumed_end, warnings: 0 });
    word_warnings(preview);
    preview.warnings.extend(idle?);
    Ok(())
}

fn describe(scene: Scene<'_>, facts: &JobFacts, lease: &mut HeldLease) {
    lease.holder.clone_from(&facts.row.holder);
    lease.expires = facts.expires;
    lease.may_be_live = scene.live_warning(facts);
}

/// Drops the warnings about leases whose workers are known to be dead.
pub(crate) fn note_dead_workers(preview: &mut Preview, is_dead: impl Fn(&HeldLease) -> bool) {
    for lease in preview.release.iter_mut().flat_map(|release| &mut release.leases) {
        lease.is_worker_dead = is_dead(lease);
    }
    word_warnings(preview);
}

fn word_warnings(preview: &mut Preview) {
    let Some(release) = &mut preview.release else { return };
    let unsure: Vec<&HeldLease> = release.leases.iter().filter(|lease| !lease.is_worker_dead).collect();
    let live: Vec<&String> = unsure.iter().filter_map(|lease| lease.may_be_live.as_ref()).collect();
    let mut warnings = Vec::new();
    match (release.leases.as_slice(), live.as_slice()) {
        _ if unsure.is_empty() => {}
        ([_], [warning]) => warnings.push((*warning).clone()),
        ([lease], _) => {
            let worker = lease
                .holder
                .as_deref()
                .filter(|name| crate::model::Holder::is_name(name))
                .unwrap_or("its worker");
            warnings.push(format!("The job may run twice, if {worker} is still running it."));
        }
        (_, []) => warnings.push("A job may run twice, if its worker is still running it.".to_owned()),
        (all, live) => {
            let leases = counted(all.len() as u64, "lease");
            let some = if live.len() < all.len() {
                format!("{} of the", count(live.len() as u64))
            } else {
                "These".to_owned()
            };
            warnings.push(format!(
                "{some} {leases} may not have expired. If a worker still runs such a job, it runs twice."
            ));
            warnings.extend(release.assumed_end.clone());
        }
    }
    if let Some(assumption) = &release.assumption
        && live.len() < unsure.len()
    {
        warnings.push(format!("The worker may still be running, because {assumption}."));
    }
    if !unsure.is_empty() {
        warnings.extend(release.late_result.clone());
    }
    let is_risky = !live.is_empty();
    let earlier = std::mem::replace(&mut release.warnings, warnings.len());
    preview.warnings.splice(..earlier, warnings);
    preview.typed_confirmation = None;
    if is_risky {
        preview.ask_to_type();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{JobAction, JobMatch, Operation, ShownJob};

    /// A lease for each letter: `e` has expired, and `l` is live. The workers of capitals are dead.
    fn preview(leases: &str) -> Preview {
        let which = Which::All(JobMatch::default());
        let mut preview = Preview::new(
            Operation::Jobs {
                queue: "jobs".into(),
                action: JobAction::Release,
                which,
                consent: Default::default(),
                delay: Default::default(),
            },
            "",
            "",
        );
        preview.warnings.push("other".into());
        let mut release = Release { late_result: Some("late".into()), ..Release::default() };
        for letter in leases.chars() {
            let id = letter.to_string();
            preview.jobs.push(ShownJob {
                id: id.clone(),
                place: String::new(),
                version: String::new(),
                state: None,
                traits: None,
                new_due: None,
            });
            let may_be_live = letter.eq_ignore_ascii_case(&'l').then(|| "live".to_owned());
            release.leases.push(HeldLease { id, may_be_live, ..HeldLease::default() });
        }
        preview.release = Some(release);
        word_warnings(&mut preview);
        note_dead_workers(&mut preview, |lease| lease.id.contains(char::is_uppercase));
        preview
    }

    #[test]
    fn enter_releases_abandoned_leases_and_only_a_dead_worker_needs_no_warning() {
        for (leases, first, warnings, typed) in [
            ("e", "The job may run twice", 3, None),
            ("eL", "A job may run twice", 3, None),
            ("L", "other", 1, None),
            ("EL", "other", 1, None),
            ("l", "live", 3, Some("l")),
            ("ll", "These 2 leases may not have expired", 3, Some("2")),
            ("elL", "1 of the 3 leases may not have expired", 3, Some("3")),
        ] {
            let preview = preview(leases);
            assert!(preview.warnings[0].starts_with(first), "{leases}: {:?}", preview.warnings);
            assert_eq!(preview.warnings.len(), warnings, "{leases}");
            assert_eq!(preview.typed_confirmation.map(|(_, text)| text).as_deref(), typed, "{leases}");
        }
    }
}
