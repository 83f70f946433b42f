//! What will become of a lease whose worker is gone.

use chrono::{DateTime, Utc};

use crate::diagnosis::state::facts::Facts;
use crate::model::Rescuer;
use crate::text::{age, ago};

impl Facts<'_> {
    /// Who frees an expired lease. `None` if the profile doesn't say.
    pub(in crate::diagnosis) fn rescuer(&self) -> Option<Rescuer> {
        let ways = &self.sample.ways;
        let has_own_workers = self.sample.live_reports().next().is_some();
        let by_own_workers = (!ways.is_foreign || has_own_workers).then_some(Rescuer::Claim);
        ways.rescue.as_ref().map(|rescue| rescue.by).or(by_own_workers)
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
