//! The statement that tells how the last jobs of each type ended. Each job counts once.

use crate::model::JobState;
use crate::queue::plans::MissingFigures;
use crate::queue::profile::AttemptsCount;
use crate::queue::sql::{LibraryBuilder, NAME};

const LAST_JOBS: &str = include_str!("activity/last_jobs.sql");
const NOTHING_LOGGED: &str = "select ''::text, ''::text, ''::text, 0::float8, 0, 0, 0, 0, 0 where false";
const NOTHING_LISTED: &str = "select ''::text, ''::text, 0::float8, 0::float8, false, false where false";
const NUMBER: &str =
    "case when octet_length(job) between 1 and 18 and ltrim(job, '0123456789') = '' then job::int8 end";
/// Jobs that are read from each state, however far back the record of attempts is read.
pub(in crate::queue) const LISTED_JOBS: usize = 1_000;
/// Failed jobs that are searched for the newest, if the table has no order for them.
const SORTED_JOBS: usize = 10_000;
/// A job that has failed this often is unlikely to succeed with its next retry. If it fails again, it counts from its
/// creation. Otherwise, a few jobs that back off for days would always be among the last.
const LASTING_ATTEMPTS: u32 = 3;

impl LibraryBuilder<'_> {
    pub(super) fn lists_failed_jobs(&self, missing: &MissingFigures) -> bool {
        !self.l.sources(JobState::Failed).is_empty() && !missing.lacks_state(JobState::Failed)
    }

    /// `logged` selects the recorded attempts. Empty if nothing shows a failure.
    pub(super) fn last_jobs(&self, logged: Option<&str>, missing: &MissingFigures) -> String {
        let listed =
            [self.retried_jobs(missing), self.failed_jobs(missing)].concat().join("\n  union all\n  ");
        if listed.is_empty() && logged.is_none() {
            return String::new();
        }
        let fixed = LAST_JOBS
            .replace("{number}", NUMBER)
            .replace("{shares_ids}", &self.l.history.is_empty().to_string())
            .replace("{kind}", &self.types.excerpt("t.kind", NAME));
        // These come last, because the profile's SQL may contain anything.
        let Some((start, end)) = fixed.trim_end().split_once("{listed}") else { return String::new() };
        let start = start.replace("{logged}", logged.unwrap_or(NOTHING_LOGGED));
        format!("{start}{}{end}", if listed.is_empty() { NOTHING_LISTED } else { &listed })
    }

    /// Counts the $1 jobs that were last marked as failed, and those of them that a person gave up. Empty if the
    /// table doesn't tell them apart.
    pub(super) fn newest_given_up(&self, missing: &MissingFigures) -> String {
        let Some(given_up) = &self.l.job.given_up else { return String::new() };
        if !self.lists_failed_jobs(missing) {
            return String::new();
        }
        let mut selects = Vec::new();
        for source in self.l.sources(JobState::Failed) {
            let rows = self.rows(source);
            let order = self.order_by(source, JobState::Failed, missing);
            if order.is_empty() {
                // The newest rows were written by the youngest transactions.
                let some = format!("select {given_up}, age(t.xmin) from {rows} limit {SORTED_JOBS}");
                selects.push(format!("(select g from ({some}) s(g, age) order by age limit $1)"));
            } else {
                selects.push(format!("(select {given_up} from {rows}{order} limit $1)"));
            }
        }
        format!(
            "select count(*) as jobs, count(*) filter (where is_given_up) as given_up\nfrom ({}) f(is_given_up)",
            selects.join("\n  union all\n  ")
        )
    }

    /// Seconds since the first of these times that the row has.
    fn ago_of_first(&self, times: &[Option<&String>]) -> String {
        let mut known: Vec<String> = times.iter().flatten().map(|time| self.ago(time)).collect();
        known.push("null::float8".to_owned());
        format!("coalesce({})", known.join(", "))
    }

    fn retried_jobs(&self, missing: &MissingFigures) -> Vec<String> {
        let created = self.l.job.created_at.as_ref();
        let attempts = Self::whole(self.l.job.attempts.as_ref());
        let last = self.ago_of_first(&[self.failed_at(), created]);
        let first = self.ago_of_first(&[created, self.failed_at()]);
        let mut selects = Vec::new();
        for rows in self.retried_rows(&LISTED_JOBS.to_string(), missing) {
            selects.push(format!(
                "(select {}, {},\n          case when {attempts} > {LASTING_ATTEMPTS} then {first} else {last} end,\n          \
                 {last}, {attempts} >= {LASTING_ATTEMPTS} is true, false\n   from {rows})",
                self.id(),
                self.kind(),
            ));
        }
        selects
    }

    /// For each source, `FROM … WHERE …` for those of its first jobs that wait for a retry, or that run one.
    fn retried_rows(&self, limit: &str, missing: &MissingFigures) -> Vec<String> {
        let Some(has_failed) = self.has_failed() else { return Vec::new() };
        let mut all = Vec::new();
        for rows in self.first_rows_up_to(limit, &[JobState::Scheduled, JobState::Ready], missing) {
            all.push(format!("{rows} where {has_failed}"));
        }
        if let Some(runs_a_retry) = self.runs_a_retry() {
            for rows in self.first_rows_up_to(limit, &[JobState::Running], missing) {
                all.push(format!("{rows} where {runs_a_retry}"));
            }
        }
        all
    }

    /// The condition that a running job has failed before. Without an error, a later attempt may as well follow a deploy.
    pub(super) fn runs_a_retry(&self) -> Option<String> {
        let (error, attempts) = (self.l.job.error.as_ref()?, self.l.job.attempts.as_ref()?);
        let earlier = u8::from(self.p.attempts_count != AttemptsCount::Failures);
        Some(format!("({attempts}) > {earlier} and ({error})::text <> ''"))
    }

    fn failed_jobs(&self, missing: &MissingFigures) -> Vec<String> {
        if !self.lists_failed_jobs(missing) {
            return Vec::new();
        }
        let job = &self.l.job;
        let ago = self.ago_of_first(&[
            job.finished_at.as_ref(),
            self.failed_at(),
            job.created_at.as_ref(),
            Some(&job.run_at),
        ]);
        let mut selects = Vec::new();
        for source in self.l.sources(JobState::Failed) {
            selects.push(format!(
                "(select f.id, f.kind, f.ago, f.ago, true, true\n   \
                 from (select {}, {}, {ago}, {}\n         from {}{} limit {LISTED_JOBS}) f(id, kind, ago, is_given_up)\n   \
                 where f.is_given_up is not true and f.ago is not null)",
                self.id(),
                self.kind(),
                job.given_up.as_deref().unwrap_or("false"),
                self.rows(source),
                self.order_by(source, JobState::Failed, missing),
            ));
        }
        selects
    }
}
