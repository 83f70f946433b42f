//! When did the jobs of a type, or of the queue, begin to fail?
//!
//! The failures that raise the finding give a first answer. The rebuilt hour has more of them, and the record of a type reaches
//! furthest back, but only with deaths.

use super::since::{Clues, Since};
use crate::diagnosis::state::jobs::deaths::{death_share, steady_deaths};
use crate::model::{Deaths, TypeRecord};

impl Clues<'_> {
    pub(in crate::diagnosis) fn failing_since(&self, job_type: Option<&str>) -> Option<Since> {
        let failures = self.facts.failures_of(job_type)?;
        let mut since = Since { or_earlier: failures.or_earlier, ..self.ago(failures.since_s)? };
        // A final failure comes after all attempts of its job.
        let mut may_be_older =
            failures.is_by_record || self.facts.failed_jobs(job_type).is_some_and(|of| of.may_be_older);
        if let Some(rebuilt) = self.most_fail_since(job_type) {
            // A steady loss is older than the moment from which most jobs have failed.
            let is_better = !rebuilt.or_earlier && !failures.is_by_record;
            if is_better || rebuilt.at < since.at {
                since = rebuilt;
                may_be_older = false;
            }
        }
        if since.or_earlier
            && let Some(deaths) = self.lasting_deaths(job_type)
            && deaths.since < since.at
        {
            since = Since { at: deaths.since, or_earlier: true };
        }
        Some(Since { or_earlier: since.or_earlier || may_be_older, ..since })
    }

    fn most_fail_since(&self, job_type: Option<&str>) -> Option<Since> {
        let past = self.past?;
        let found = past.value()?.failing.iter().find(|of| of.job_type.as_deref() == job_type)?;
        Some(Since { or_earlier: found.or_earlier, ..Since::before(past.at()?, found.since_s)? })
    }

    /// The type with the most deaths stands for the queue.
    fn lasting_deaths(&self, job_type: Option<&str>) -> Option<Deaths> {
        let facts = self.facts;
        let has_many = |record: &&TypeRecord| death_share(facts, record).is_some();
        let record = match job_type {
            Some(name) => facts.record_of(name)?,
            None => {
                facts.type_records().iter().filter(has_many).max_by_key(|record| record.last_hour.deaths)?
            }
        };
        let steady = steady_deaths(facts, record);
        match facts.deaths_in_a_row(record) {
            Some(row) if steady.is_none_or(|all| all.jobs <= row.jobs * 2) => Some(row),
            _ => steady,
        }
    }
}
