//! Finds the jobs that an action names by their ids.

use std::collections::{HashMap, HashSet};

use tokio_postgres::Row;

use crate::model::{JobFacts, JobState, JobTraits, ShownJob};
use crate::postgres::{Error, Session, column, text_column};
use crate::queue::observe::{ById, look_up_ids};
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::queue::{Queue, shown_id};

/// A job, and the version of its row that an action may change.
pub(crate) struct NamedJob {
    pub shown: ShownJob,
    pub facts: JobFacts,
}

impl Queue {
    #[cfg(feature = "internals")]
    pub async fn find_to_change(&self, session: &Session, id: &str) -> Result<Option<ShownJob>, Error> {
        let mut named = self.named_jobs(session, &[id.to_owned()]).await?;
        Ok(named.found.remove(&0).map(|job| job.shown))
    }

    /// Fails if a lock keeps readers out of the table.
    pub(crate) async fn ensure_unlocked(&self, session: &Session) -> Result<(), Error> {
        session.query(&format!("select from {} limit 0", self.profile().relation()), &[]).await.map(drop)
    }

    /// Saves the next [`Queue::named_jobs`] a round trip.
    pub(crate) async fn prepare_named_jobs(&self, session: &Session) {
        let (find, each_job) =
            (self.builder().for_each_id(LibraryBuilder::find_to_change), self.each_job());
        tokio::join!(find.approve_ahead(session), each_job.approve_ahead(session));
    }

    pub(crate) async fn named_jobs(
        &self,
        session: &Session,
        ids: &[String],
    ) -> Result<ById<NamedJob>, Error> {
        // The versions come first. If a job changes before its details are read, the action won't apply.
        let read_version = |row: &Row| match column(row, "is_shared")? {
            true => Ok(None),
            false => read_shown_job(row, None).map(Some),
        };
        let find = self.builder().for_each_id(LibraryBuilder::find_to_change);
        let each_job = self.each_job();
        let ahead = async {
            if !ids.is_empty() {
                each_job.approve_ahead(session).await
            }
        };
        let (versions, ()) = tokio::join!(biased; look_up_ids(session, &find, ids, read_version), ahead);
        let ById { found: mut versions, mut malformed, mut shared } = versions?;
        shared.extend(versions.iter().filter(|(_, version)| version.is_none()).map(|(at, _)| *at));
        let mut found = HashMap::new();
        if !versions.is_empty() {
            let details = look_up_ids(session, &each_job, ids, |row| self.read_job(row)).await?;
            malformed.extend(details.malformed);
            for (at, facts) in details.found {
                if let Some(shown) = versions.remove(&at).flatten() {
                    found.insert(
                        at,
                        NamedJob { shown: ShownJob { state: facts.row.state, ..shown }, facts },
                    );
                }
            }
        }
        Ok(ById { found, malformed, shared })
    }

    /// The indexes of the ids whose jobs count as failed because a person gave them up.
    pub(crate) async fn given_up_ids(
        &self,
        session: &Session,
        ids: &[String],
    ) -> Result<HashSet<usize>, Error> {
        if self.inner.library.job.given_up.is_none() {
            return Ok(HashSet::new());
        }
        let sql = self.builder().for_each_id(LibraryBuilder::find_given_up);
        Ok(look_up_ids(session, &sql, ids, |_| Ok(())).await?.found.into_keys().collect())
    }

    /// The indexes of the ids that a job has.
    pub(crate) async fn known_ids(
        &self,
        session: &Session,
        ids: &[String],
    ) -> Result<HashSet<usize>, Error> {
        Ok(look_up_ids(session, &self.each_job(), ids, |_| Ok(())).await?.found.into_keys().collect())
    }

    fn each_job(&self) -> Statement {
        self.builder().for_each_id(|builder, id| builder.job_with_id(id, false))
    }
}

pub(super) fn read_shown_job(row: &Row, state: Option<JobState>) -> Result<ShownJob, Error> {
    let stored_id = text_column(row, "id")?;
    let id = stored_id.as_deref().map(shown_id).unwrap_or_default();
    let mut traits = None;
    if let (Some(id), Some(identity)) = (stored_id, column(row, "identity")?) {
        traits = Some(Box::new(JobTraits { id, identity, failures: column(row, "failures")? }));
    }
    Ok(ShownJob {
        id,
        place: column(row, "place")?,
        version: column(row, "version")?,
        state,
        traits,
        new_due: None,
    })
}
