//! A relay that retries a bad row writes a new version of it each time. A give-up must still find that job.

use tokio_postgres::Row;

use crate::model::{JobAction, JobState, ShownJob};
use crate::postgres::{Error, Param, texts_column};
use crate::queue::statement::Named;
use crate::queue::statement::parameters::{
    FAILURES, IDENTITIES, NEW_DUE_TIMES, PLACES, VERSIONS, WANTED_IDS,
};

/// The rows that a statement takes for the jobs that were shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Aim {
    AsShown,
    /// Also their later versions, if they still wait and have only failed again.
    FailedAgain,
}

impl Aim {
    /// Whether the action may look for this job with [`Aim::FailedAgain`].
    pub(crate) fn may_follow(action: JobAction, job: &ShownJob) -> bool {
        action == JobAction::GiveUp && job.state != Some(JobState::Running) && job.traits.is_some()
    }
}

/// The parameters by which a statement finds jobs, whatever its aim.
#[derive(Default)]
pub(super) struct Targets<'a> {
    places: Vec<&'a str>,
    versions: Vec<&'a str>,
    ids: Vec<Option<&'a str>>,
    identities: Vec<Option<&'a str>>,
    failures: Vec<Option<i64>>,
    new_due_times: serde_json::Value,
}

impl<'a> Targets<'a> {
    pub(super) fn of(jobs: &'a [ShownJob]) -> Self {
        let mut all = Self::default();
        for job in jobs {
            let traits = job.traits.as_deref();
            all.places.push(&job.place);
            all.versions.push(&job.version);
            all.ids.push(traits.map(|traits| traits.id.as_str()));
            all.identities.push(traits.map(|traits| traits.identity.as_str()));
            all.failures.push(traits.and_then(|traits| traits.failures));
            if let Some(due) = job.new_due {
                all.new_due_times[&job.version] = due.to_rfc3339().into();
            }
        }
        all
    }

    pub(super) fn values(&self) -> [Named<Param<'_>>; 6] {
        [
            PLACES.is(&self.places),
            VERSIONS.is(&self.versions),
            WANTED_IDS.is(&self.ids),
            IDENTITIES.is(&self.identities),
            FAILURES.is(&self.failures),
            NEW_DUE_TIMES.is(&self.new_due_times),
        ]
    }
}

/// The rows that a change with [`Aim::FailedAgain`] has tried.
pub(super) struct LaterVersions {
    pub jobs: Vec<ShownJob>,
    /// For each of them, the version that was shown.
    shown: Vec<String>,
}

impl LaterVersions {
    pub(super) fn read(row: &Row, state: Option<JobState>) -> Result<Self, Error> {
        let mut jobs = Vec::new();
        for (place, version) in
            texts_column(row, "later_places")?.into_iter().zip(texts_column(row, "later_versions")?)
        {
            jobs.push(ShownJob { id: String::new(), place, version, state, traits: None, new_due: None });
        }
        Ok(Self { jobs, shown: texts_column(row, "shown_versions")? })
    }

    /// Callers know each job by the version that was shown.
    pub(super) fn as_shown(&self, version: &str) -> Option<&String> {
        self.shown.get(self.jobs.iter().position(|job| job.version == version)?)
    }
}
