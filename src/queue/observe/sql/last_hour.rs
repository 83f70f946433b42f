//! The statements that rebuild the last hour of a queue from its rows.

use crate::model::{JobState, Stretch};
use crate::queue::plans::MissingFigures;
use crate::queue::profile::RowSource;
use crate::queue::sql::{LibraryBuilder, NAME};

const LAST_HOUR: &str = include_str!("activity/last_hour.sql");
const NO_ATTEMPTS: &str = "select null::text, null::text, null::text, null::float8, null::float8, null::float8, \
                           null::int8, null::text, false where false";
const NO_JOBS: &str = "select null::text, null::float8, false where false";

impl LibraryBuilder<'_> {
    /// `attempts` are the sources of `seen` in the statement on recent attempts.
    pub(super) fn last_hour(&self, attempts: &[String], missing: &MissingFigures) -> String {
        let unioned = |parts: &[String], none: &str| match parts {
            [] => none.to_owned(),
            parts => parts.join("\n  union all\n  "),
        };
        let present = [JobState::Ready, JobState::Running].map(|state| self.due_times(state, missing));
        let fixed = LAST_HOUR
            .replace("{stretch}", &Stretch::SECONDS.to_string())
            .replace("{last}", &Stretch::IN_AN_HOUR.to_string())
            .replace("{kind}", &self.types.excerpt("m.kind", NAME));
        // The profile's SQL may contain anything, so nothing is replaced in it.
        let (start, rest) = fixed.split_once("{sources}").unwrap_or_default();
        let (middle, end) = rest.split_once("{present}").unwrap_or_default();
        let (attempts, present) = (unioned(attempts, NO_ATTEMPTS), unioned(&present.concat(), NO_JOBS));
        format!("{start}{attempts}{middle}{present}{}", end.trim_end())
    }

    /// For each source of a state, the id and due time of its first $1 jobs.
    fn due_times(&self, state: JobState, missing: &MissingFigures) -> Vec<String> {
        let select = |source: &RowSource| {
            format!(
                "(select {}, {}, {} from {}{} limit $1)",
                self.id(),
                self.ago(&self.due(source)),
                state == JobState::Ready,
                self.rows(source),
                self.cheap_order(source, state, missing)
            )
        };
        self.l.sources(state).iter().filter(|_| !missing.lacks_state(state)).map(select).collect()
    }

    /// The ages of the jobs with the ids in $1, oldest first. Empty if the table doesn't say when jobs were created.
    pub(super) fn ages(&self) -> String {
        let Some(created) = &self.l.job.created_at else { return String::new() };
        format!(
            "select a.ago from unnest($1::text[]) wanted(job),\n\
             lateral (select {} from {} t where {} limit 1) a(ago)\n\
             where a.ago is not null order by a.ago desc",
            self.ago(created),
            self.p.relation(),
            self.by_id("wanted.job"),
        )
    }
}
