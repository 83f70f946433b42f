//! What will become of a lease whose worker is gone.

use chrono::{DateTime, Utc};

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{JUST_NOW_S, STOPPED_AFTER_S};
use crate::model::{Lease, Rescuer, WorkerEvidence};
use crate::text::{age, ago};

/// Workers count as claiming if a job has started or ended within this time.
const CLAIMS_WITHIN_S: f64 = 60.0;

impl Facts<'_> {
    /// Who frees an expired lease. `None` if the profile doesn't say.
    pub(in crate::diagnosis) fn rescuer(&self) -> Option<Rescuer> {
        let ways = &self.sample.ways;
        let has_own_workers = self.sample.live_reports().next().is_some();
        let by_own_workers = (!ways.is_foreign || has_own_workers).then_some(Rescuer::Claim);
        ways.rescue.as_ref().map(|rescue| rescue.by).or(by_own_workers)
    }

    /// Whether a claim takes a lease once it has ended. An application that writes the end into its row probably has such a claim.
    pub(in crate::diagnosis) fn may_claim_take_leases(&self) -> bool {
        let ways = &self.sample.ways;
        match self.rescuer() {
            Some(rescuer) => rescuer == Rescuer::Claim,
            None => ways.customs.may_claim_expired_leases && !ways.lacks_lease_ends,
        }
    }

    /// Whether the application's workers are connected and take no job, although they would take these once their leases end.
    pub(super) fn do_workers_hang(&self) -> bool {
        self.sample.ways.customs.may_claim_expired_leases
            && self.may_claim_take_leases()
            && self.has_worker_session()
            && self.standstill().is_some()
    }

    /// Whether leases stay expired only because the workers don't get to them. A release would just add their jobs to those
    /// that wait, and a worker that hangs may still finish them.
    pub(in crate::diagnosis) fn is_expiry_a_consequence(&self) -> bool {
        let waits = self.waits();
        let are_free_jobs_late = waits.longest_free_s > waits.latest.limit_s
            && self.rescuer() == Some(Rescuer::Claim)
            && !self.records().has_several_queues;
        self.expired_leases().next().is_some()
            && self.may_claim_take_leases()
            && (self.standstill().is_some() || are_free_jobs_late)
    }
}

/// Workers are claiming, and will get some leases as these end.
#[derive(Clone, Copy)]
pub(in crate::diagnosis) struct Takeover {
    /// Until the last of them ends.
    pub in_s: f64,
    leases: usize,
    is_certain: bool,
}

impl Takeover {
    /// `None` unless their rows hold their ends, and no heartbeat moves those.
    pub(in crate::diagnosis) fn of(facts: Facts<'_>, leases: &[&Lease]) -> Option<Self> {
        let (ways, roster) = (&facts.sample.ways, facts.roster());
        let is_renewed = |lease: &&Lease| roster.of_lease(lease).evidence == WorkerEvidence::Heartbeat;
        let is_end_in_row = ways.rescue.as_ref().is_none_or(|rescue| rescue.after.is_none());
        let last_start = leases.iter().filter_map(|lease| lease.known_start()).max()?;
        // Work right after these claims may be their own worker's.
        let has_claimed_since = |quiet_s: f64| quiet_s + JUST_NOW_S < facts.ago_s(last_start);
        let do_workers_claim = facts.standstill().is_none()
            && facts
                .quiet_s()
                .is_some_and(|quiet_s| quiet_s <= CLAIMS_WITHIN_S && has_claimed_since(quiet_s));
        if !facts.may_claim_take_leases()
            || !is_end_in_row
            || !do_workers_claim
            || leases.iter().any(is_renewed)
        {
            return None;
        }
        let ends = leases.iter().map(|lease| lease.expires).collect::<Option<Vec<_>>>()?;
        let in_s = (ends.into_iter().max()? - facts.sample.taken_at).as_seconds_f64();
        (in_s > 0.0).then_some(Self { in_s, leases: leases.len(), is_certain: facts.rescuer().is_some() })
    }

    /// `its lease ends in 40s, and a worker takes it then`.
    pub(in crate::diagnosis) fn describe(self) -> String {
        let (ends, them) =
            if self.leases == 1 { ("its lease ends", "it") } else { ("their leases end", "them") };
        let takes = if self.is_certain { "takes" } else { "may take" };
        format!("{ends} in {}, and a worker {takes} {them} then", age(self.in_s.ceil()).replace(".0s", "s"))
    }

    /// Whether waiting is better than a release, which may run a job twice.
    pub(in crate::diagnosis) fn is_soon(self) -> bool {
        self.in_s <= STOPPED_AFTER_S
    }
}

/// What becomes of a job whose lease has expired.
pub(in crate::diagnosis) fn about_rescue(facts: Facts<'_>) -> String {
    let ways = &facts.sample.ways;
    let library = ways.library.as_deref().unwrap_or("the table's workers");
    match facts.rescuer() {
        Some(Rescuer::Claim) => "the next scan of a worker claims the job".to_owned(),
        Some(Rescuer::Maintenance) => {
            let name = ways.rescue.as_ref().and_then(|rescue| rescue.name.as_deref());
            format!("{} frees such a job", name.unwrap_or("the library's maintenance"))
        }
        Some(Rescuer::Nobody) => format!("{library} doesn't free such a job, so it needs a release"),
        None => format!("pgwake doesn't know whether {library} will free such a job"),
    }
}

/// `until the leases expire in 9m50s`, for jobs whose last lease ends at `expires`.
pub(in crate::diagnosis) fn about_wait_for_rescue(
    facts: Facts<'_>,
    expires: Option<DateTime<Utc>>,
) -> String {
    let left = expires.map(|at| (at - facts.sample.taken_at).as_seconds_f64());
    match (left, facts.rescuer()) {
        (None, _) => "because the leases never expire".to_owned(),
        (_, Some(Rescuer::Nobody)) => "until somebody releases them".to_owned(),
        (Some(left), _) if left > 0.0 => format!("until the leases expire in {}", age(left)),
        (Some(left), Some(Rescuer::Claim)) => {
            format!("until a worker takes them over; the leases expired {}", ago(-left))
        }
        (Some(left), _) => format!("until they're freed; the leases expired {}", ago(-left)),
    }
}
