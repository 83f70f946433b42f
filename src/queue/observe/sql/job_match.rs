//! The conditions of a [`crate::model::JobMatch`]. Lists and actions use the same, so that both take the same jobs.

use std::collections::BTreeSet;

use crate::model::{Counting, JobState};
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::profile::RowSource;
use crate::queue::sql::{LibraryBuilder, Origin};
use crate::queue::statement::parameters::{
    ADDED_BEFORE, ADDED_SINCE, ENDED_BEFORE, ENDED_SINCE, HAS_FAILED, IS_UNCLAIMABLE, JOB_TYPE,
    OLDER_THAN_S, STATE, TEXT, WORKERS,
};

/// Conditions that a statement has only on request. Not every role may read the payload.
#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct Additions {
    /// On columns of the job table.
    pub in_job_table: Vec<String>,
    /// On columns of the library's other tables, which may lack them.
    pub elsewhere: Vec<String>,
    pub payload: Option<String>,
    pub terms: Vec<TermTest>,
    /// Whether a running job's age counts from its due time, and not from the end of its lease.
    pub ages_by_due_time: bool,
}

/// The condition for one word of a search.
#[derive(Clone, Debug)]
pub(in crate::queue) struct TermTest {
    pub facts: &'static [Fact],
    pub in_job_table: String,
    pub elsewhere: String,
    /// One more way to meet the word.
    pub runs: Option<RunsTest>,
}

/// A condition on the attempts as lists show them. That's not always the number in the row.
#[derive(Clone, Debug)]
pub(in crate::queue) struct RunsTest {
    pub counting: Counting,
    /// Such as `>= 3`.
    pub comparison: String,
}

/// One condition of a filter, and the facts that it goes by.
pub(in crate::queue) struct Test {
    pub facts: &'static [Fact],
    pub sql: String,
}

impl Test {
    pub(super) fn on(facts: &'static [Fact], sql: String) -> Self {
        Self { facts, sql }
    }

    pub(in crate::queue) fn all(tests: &[Self]) -> String {
        let each: Vec<String> = tests.iter().map(|test| format!("({})", test.sql)).collect();
        each.join("\n       and ")
    }
}

impl LibraryBuilder<'_> {
    /// For each other table with jobs, a statement that lists its columns if it has a row.
    pub(in crate::queue) fn columns_elsewhere(&self) -> BTreeSet<String> {
        let mut all = BTreeSet::new();
        for source in JobState::ALL.into_iter().flat_map(|state| self.l.sources(state)) {
            if !self.is_in_job_table(source) {
                let row = format!("select to_jsonb(t) from {} limit 1", self.from(source));
                all.insert(format!("select jsonb_object_keys(({row})) as name limit 1600"));
            }
        }
        all
    }

    /// The conditions that are the same in each state. The payload comes last. `state` is SQL for the state's word.
    pub(in crate::queue) fn matches_in_any_state(
        &self,
        source: &RowSource,
        state: &str,
        additions: &Additions,
    ) -> Vec<Test> {
        let (kind, holder) = (self.kind(), &self.l.lease.holder);
        let (only, id, error) = (self.kind_alone(), self.id(), self.error());
        let added = self.finite(self.l.job.created_at.as_ref());
        let has_all_columns = self.description.sources.origin(source) == Origin::JobTable;
        let columns = if has_all_columns { &additions.in_job_table } else { &additions.elsewhere };
        let has_text = format!("strpos(lower(concat_ws(' ', {kind}, ({error})::text)), lower({TEXT})) > 0");
        let mut tests = vec![
            Test::on(
                &[Fact::Type],
                format!("{JOB_TYPE} is null or {JOB_TYPE} in ({kind}, md5({kind}), {only})"),
            ),
            Test::on(&[Fact::Worker], format!("{WORKERS} is null or ({holder})::text = any ({WORKERS})")),
            Test::on(&[Fact::Added], format!("{ADDED_SINCE} is null or {added} >= {ADDED_SINCE}")),
            Test::on(&[Fact::Added], format!("{ADDED_BEFORE} is null or {added} < {ADDED_BEFORE}")),
            Test::on(&[Fact::Type, Fact::Error], format!("{TEXT} is null or {id} = {TEXT} or {has_text}")),
        ];
        tests.extend(columns.iter().map(|sql| Test::on(&[], sql.clone())));
        for term in &additions.terms {
            let sql = if has_all_columns { &term.in_job_table } else { &term.elsewhere };
            let or_runs = term
                .runs
                .as_ref()
                .map(|runs| format!(" or {} {}", self.runs(runs.counting, state), runs.comparison));
            tests.push(Test::on(term.facts, format!("{sql}{}", or_runs.unwrap_or_default())));
        }
        tests.extend(additions.payload.clone().map(|sql| Test::on(&[Fact::Payload], sql)));
        tests
    }

    /// The runs that have started, as [`Counting`] works them out for a list.
    fn runs(&self, counting: Counting, state: &str) -> String {
        let stored = Self::whole(self.l.job.attempts.as_ref());
        let lacks_one = match counting {
            Counting::Claims => return stored,
            Counting::Ends => format!("{state} = 'running'"),
            Counting::Failures => format!("{state} in ('running', 'done')"),
            Counting::Retries => {
                format!(
                    "{state} in ('running', 'done', 'failed') or {stored} > 0 or ({}) is not null",
                    self.error()
                )
            }
        };
        format!("{stored} + case when {lacks_one} then 1 else 0 end")
    }

    /// The other conditions. With `by_lease`, a job's age counts from the end of its lease.
    pub(in crate::queue) fn matches_in(&self, state: JobState, by_lease: bool) -> Vec<Test> {
        let waits_since = self.waits_since(&RowSource::default());
        let since = self.l.to_timestamptz(if by_lease { &self.l.lease.until } else { &waits_since });
        let (ended, word) = (self.last_end(state), state.word());
        let has_failed = self.has_failed_in(state).unwrap_or_else(|| "false".to_owned());
        let unclaimable =
            self.l.job.unclaimable.as_deref().filter(|_| state == JobState::Ready).unwrap_or("null");
        vec![
            Test::on(&[], format!("coalesce({STATE}, '{word}') = '{word}'")),
            Test::on(&[], format!("not {HAS_FAILED} or {has_failed}")),
            Test::on(
                if by_lease { &[Fact::LeaseEnd] } else { &[Fact::Due] },
                format!(
                    "{OLDER_THAN_S} is null or {since} <= now() - make_interval(secs => {OLDER_THAN_S})"
                ),
            ),
            Test::on(&[Fact::Ended], format!("{ENDED_SINCE} is null or {ended} >= {ENDED_SINCE}")),
            Test::on(&[Fact::Ended], format!("{ENDED_BEFORE} is null or {ended} < {ENDED_BEFORE}")),
            Test::on(&[], format!("not {IS_UNCLAIMABLE} or ({unclaimable}) is not null")),
        ]
    }

    /// When a job ended, or when the last attempt of a waiting one failed.
    pub(super) fn last_end(&self, state: JobState) -> String {
        match self.has_failed_in(state).filter(|_| state != JobState::Running) {
            _ if state.is_finished() => self.ended(state),
            Some(has_failed) => format!("case when {has_failed} then {} end", self.ended(state)),
            None => "null::timestamptz".to_owned(),
        }
    }
}
