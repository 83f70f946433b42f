//! Counts the jobs that a filter can't judge: they lack a fact that it goes by, and meet its other conditions.

use std::collections::BTreeMap;

use crate::model::{JobAction, JobMatch, JobState};
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::observe::filters::conditions::Conditions;
use crate::queue::observe::filters::filter_values::FilterValues;
use crate::queue::observe::sql::Test;
use crate::queue::profile::RowSource;
use crate::queue::statement::Statement;
use crate::text::{counted, quote_literal};

/// Of each state, in one statement.
const MOST_COUNTED: u64 = 10_000;

/// The rows that a statement looks at.
#[derive(Clone, Copy)]
pub(in crate::queue::observe) enum Among<'a> {
    JobTable,
    OtherTables,
    /// The rows of the job table that meet this condition.
    Slice(&'a str),
}

#[derive(Clone, Copy, Default)]
struct Count {
    jobs: u64,
    is_cut: bool,
}

#[derive(Default)]
pub(in crate::queue::observe) struct Unjudged(BTreeMap<Fact, BTreeMap<JobState, Count>>);

impl Unjudged {
    /// A sentence for each of these facts that some jobs lack. `is_partial`: not all rows were looked at.
    pub(super) fn describe(&self, queue: &Queue, facts: &[Fact], is_partial: bool) -> Vec<String> {
        let mut lines = Vec::new();
        for fact in facts {
            if let Some(reason) = queue.lack_of(*fact) {
                lines.push(reason.to_owned());
                continue;
            }
            let mut parts = Vec::new();
            for (state, Count { jobs, is_cut }) in self.0.get(fact).into_iter().flatten() {
                let at_least = if *is_cut || is_partial { "≥" } else { "" };
                parts.push(format!("{at_least}{}", counted(*jobs, &format!("{} job", state.word()))));
            }
            let jobs = match parts.split_last() {
                None => continue,
                Some((only, [])) => only.clone(),
                Some((last, others)) => format!("{} and {last}", others.join(", ")),
            };
            lines.push(format!("{}, so such jobs are left out", fact.describe_lack(&jobs)));
        }
        lines
    }

    /// Adds the counts of these states.
    pub(super) fn add(&mut self, other: Self, states: &[JobState]) {
        for (fact, by_state) in other.0 {
            for (state, count) in by_state.into_iter().filter(|(state, _)| states.contains(state)) {
                self.add_count(fact, state, count);
            }
        }
    }

    fn add_count(&mut self, fact: Fact, state: JobState, count: Count) {
        let sum = self.0.entry(fact).or_default().entry(state).or_default();
        sum.jobs += count.jobs;
        sum.is_cut |= count.is_cut;
    }

    /// Runs the counts in one statement.
    pub(in crate::queue::observe) async fn read(
        session: &Session,
        parts: &[GapCount],
        values: &FilterValues,
        is_patient: bool,
    ) -> Result<Self, Error> {
        let mut all = Self::default();
        if parts.is_empty() {
            return Ok(all);
        }
        let counts: Vec<&str> = parts.iter().map(|part| part.select.as_str()).collect();
        let statement = Statement::new(&format!("select array[{}] as jobs", counts.join(",\n")));
        let values = values.named();
        let rows = if is_patient {
            statement.rows_patiently(session, &values).await?
        } else {
            statement.rows(session, &values).await?
        };
        for row in &rows {
            let counts: Vec<i64> = column(row, "jobs")?;
            for (part, jobs) in parts.iter().zip(counts) {
                if jobs > 0 {
                    let jobs = jobs.unsigned_abs();
                    all.add_count(part.fact, part.state, Count { jobs, is_cut: jobs >= MOST_COUNTED });
                }
            }
        }
        Ok(all)
    }
}

/// Counts the jobs of one source that lack one fact.
pub(in crate::queue::observe) struct GapCount {
    fact: Fact,
    state: JobState,
    select: String,
}

impl Queue {
    /// Says what the filter of an action goes by, and the table doesn't record.
    pub(crate) async fn unrecorded(
        &self,
        session: &Session,
        action: JobAction,
        only: &JobMatch,
    ) -> Result<Vec<String>, Error> {
        let mut conditions = self.conditions(session, only).await?;
        conditions.values.live |= action != JobAction::Release;
        let mut states = action.states().to_vec();
        states
            .retain(|state| conditions.wants(*state) && (*state != JobState::Cancelled || only.cancelled));
        let facts = conditions.facts(self, &states);
        let mut counts = self.gap_counts(&conditions, &states, Among::JobTable);
        counts.extend(self.gap_counts(&conditions, &states, Among::OtherTables));
        let (unjudged, failure) = match Unjudged::read(session, &counts, &conditions.values, true).await {
            Ok(unjudged) => (unjudged, None),
            Err(e) => (Unjudged::default(), Some(e)),
        };
        let mut lines = unjudged.describe(self, &facts, false);
        match failure {
            Some(e) if e.is_session_lost() => return Err(e),
            Some(e) => {
                lines.push(format!("can't count the jobs that the filter can't judge: {}", e.trouble()))
            }
            None => {}
        }
        Ok(lines)
    }

    pub(super) fn gap_counts(
        &self,
        conditions: &Conditions,
        states: &[JobState],
        among: Among<'_>,
    ) -> Vec<GapCount> {
        let builder = self.builder();
        let facts = conditions.facts(self, states);
        let mut all = Vec::new();
        for &state in states {
            for source in self.inner.library.sources(state) {
                let slice = match (among, builder.is_in_job_table(source)) {
                    (Among::Slice(condition), true) => condition,
                    (Among::JobTable, true) | (Among::OtherTables, false) => "true",
                    _ => continue,
                };
                for &fact in &facts {
                    let Some(gap) = self.inner.records.gap(fact, state) else { continue };
                    let select = format!(
                        "(select count(*) from (select from {rows} and {slice}\n       \
                         and case when {gap} then {may_match} end limit {MOST_COUNTED}) capped)",
                        rows = builder.rows(source),
                        may_match = self.may_match(conditions, &facts, state, source)
                    );
                    all.push(GapCount { fact, state, select });
                }
            }
        }
        all
    }

    /// The condition that a job doesn't match, but could if its gaps were filled.
    fn may_match(
        &self,
        conditions: &Conditions,
        facts: &[Fact],
        state: JobState,
        source: &RowSource,
    ) -> String {
        let builder = self.builder();
        let mut tests = builder.state_tests(state, &conditions.additions);
        tests.extend(builder.other_tests(source, &quote_literal(state.word()), &conditions.additions));
        let mut sql = String::new();
        for test in &tests {
            let mut ways = Vec::new();
            for fact in test.facts.iter().filter(|fact| facts.contains(fact)) {
                ways.extend(self.inner.records.gap(*fact, state));
            }
            ways.push(test.sql.as_str());
            sql += &format!("({}) and ", ways.join(" or "));
        }
        format!("{sql}({}) is not true", Test::all(&tests))
    }
}
