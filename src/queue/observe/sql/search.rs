//! The statements of a search.

use super::job_match::{Additions, Test};
use crate::model::JobState;
use crate::queue::observe::capabilities::records::Fact;
use crate::queue::plans::MissingFigures;
use crate::queue::profile::RowSource;
use crate::queue::sql::{LibraryBuilder, NAME};
use crate::queue::statement::parameters::{
    CAUSE, ENDED_BEFORE, ENDED_SINCE, ERROR, HAS_FAILED, IS_UNCLAIMABLE, LIVE, OLDER_THAN_S, STATE,
    WANTED_IDS,
};
use crate::queue::statement::{Statement, fill};

/// The expressions for a job that depend on its state.
struct OfState {
    word: String,
    due: String,
    ended: String,
}

impl LibraryBuilder<'_> {
    /// The states whose jobs an index finds. Done jobs never count, because they're most of the table.
    pub(in crate::queue) fn indexed_states(&self, missing: &MissingFigures) -> Vec<JobState> {
        let has_index = |state: &JobState| !missing.lacks_index(*state) && !missing.lacks_state(*state);
        JobState::ALL.into_iter().filter(|state| *state != JobState::Done).filter(has_index).collect()
    }

    /// `LIMIT` jobs of each of these states, from the job table or else from the library's other tables. Waiting jobs have the
    /// order in which workers take them. Empty if there are no such rows.
    pub(in crate::queue) fn search_states(
        &self,
        states: &[JobState],
        in_job_table: bool,
        missing: &MissingFigures,
        additions: &Additions,
    ) -> Option<Statement> {
        let mut selects = Vec::new();
        for state in states {
            for source in
                self.l.sources(*state).iter().filter(|it| self.is_in_job_table(it) == in_job_table)
            {
                let order = match self.order_by(source, *state, missing) {
                    order if order.is_empty() && state.is_finished() => NEWEST_FIRST.to_owned(),
                    order => order,
                };
                selects.push(self.search_source(*state, source, "", &order, additions));
            }
        }
        if selects.is_empty() {
            return None;
        }
        Some(Statement::new(&selects.join("\nunion all\n")))
    }

    /// The jobs in these states among the rows of a slice. With `id`, the highest ids come first.
    pub(in crate::queue) fn search_slice(
        &self,
        states: &[JobState],
        slice: &str,
        id: Option<&str>,
        additions: &Additions,
    ) -> Statement {
        let order = id.map_or_else(|| NEWEST_FIRST.to_owned(), |id| format!(" order by {id} desc"));
        let mut selects = vec![self.search_table(states, slice, &order, additions)];
        for state in states {
            for source in
                self.l.sources(*state).iter().filter(|it| it.from.is_some() && self.is_in_job_table(it))
            {
                selects.push(self.search_source(
                    *state,
                    source,
                    &format!(" and {slice}"),
                    &order,
                    additions,
                ));
            }
        }
        Statement::new(&selects.join("\nunion all\n"))
    }

    /// Those of the `WANTED_IDS` that at most one row of the job table has.
    pub(in crate::queue) fn unshared_ids(&self) -> Statement {
        Statement::new(&format!(
            "select pgwake_id from unnest({WANTED_IDS}) pgwake_id\n\
             where not exists (select from {table} t where {has_id} offset 1)",
            table = self.p.relation(),
            has_id = self.by_id("pgwake_id")
        ))
    }

    fn search_source(
        &self,
        state: JobState,
        source: &RowSource,
        also: &str,
        order: &str,
        additions: &Additions,
    ) -> String {
        let matches = format!(
            "{}\n       and {}",
            Test::all(&self.state_tests(state, additions)),
            Test::all(&self.other_tests(source, &self.of_state(state).word, additions))
        );
        // COALESCE keeps the order of the conditions, so that the payload comes last.
        let rows = format!("{}{also} and coalesce({matches}, false)", self.rows(source));
        self.select_found(&self.of_state(state), &rows, order)
    }

    /// All states that need no other table, in one scan.
    fn search_table(&self, states: &[JobState], slice: &str, order: &str, additions: &Additions) -> String {
        let by_state = |of: &dyn Fn(JobState) -> String, otherwise: &str| {
            let mut cases = String::new();
            for state in JobState::ALL.into_iter().filter(|state| self.has_state_in_table(*state)) {
                cases += &format!("\n       when {} then {}", self.is_in_state(state), of(state));
            }
            if cases.is_empty() {
                otherwise.to_owned()
            } else {
                format!("case{cases} else {otherwise} end")
            }
        };
        let is_wanted = |state| {
            if states.contains(&state) {
                Test::all(&self.state_tests(state, additions))
            } else {
                "false".to_owned()
            }
        };
        let has_joins = JobState::ALL.iter().flat_map(|it| self.l.sources(*it)).any(|it| it.from.is_some());
        let in_no_state = match has_joins || !self.l.shows_other_states() {
            true => "false".to_owned(),
            false => {
                format!(
                    "num_nonnulls({OLDER_THAN_S}, {ENDED_SINCE}, {ENDED_BEFORE}, {STATE}) = 0 and not ({HAS_FAILED} or {IS_UNCLAIMABLE})"
                )
            }
        };
        let word = by_state(&|state| self.of_state(state).word, "null::text");
        let everywhere = RowSource { condition: "true".to_owned(), ..RowSource::default() };
        let rows = format!(
            "{} t where {slice} and coalesce({}\n       and {}\n       and {}, false)",
            self.p.relation(),
            self.is(&everywhere),
            Test::all(&self.other_tests(&everywhere, &word, additions)),
            by_state(&is_wanted, &in_no_state),
        );
        let of = OfState {
            word,
            due: by_state(&|state| self.of_state(state).due, "null::timestamptz"),
            ended: by_state(&|state| self.of_state(state).ended, "null::timestamptz"),
        };
        self.select_found(&of, &rows, order)
    }

    pub(in crate::queue) fn state_tests(&self, state: JobState, additions: &Additions) -> Vec<Test> {
        let is_running = state == JobState::Running;
        let is_expired = if is_running { self.is_expired() } else { "false".to_owned() };
        let mut tests = vec![Test::on(&[Fact::LeaseEnd], format!("{LIVE} or {is_expired}"))];
        tests.extend(self.matches_in(state, is_running && !additions.ages_by_due_time));
        tests
    }

    /// A cause only rules out the jobs without an error. The caller compares the others.
    pub(in crate::queue) fn other_tests(
        &self,
        source: &RowSource,
        state: &str,
        additions: &Additions,
    ) -> Vec<Test> {
        let error = format!("({})::text", self.error());
        let mut tests = vec![
            Test::on(
                &[Fact::Error],
                format!("{ERROR} is null or strpos(lower({error}), lower({ERROR})) > 0"),
            ),
            Test::on(&[Fact::Error], format!("coalesce({CAUSE}, '') = '' or {error} is not null")),
        ];
        tests.extend(self.matches_in_any_state(source, state, additions));
        tests
    }

    fn of_state(&self, state: JobState) -> OfState {
        let due = if state == JobState::Running { &self.l.lease.until } else { &self.l.job.run_at };
        OfState {
            word: format!("'{}'::text", state.word()),
            due: self.finite(Some(due)),
            ended: self.last_end(state),
        }
    }

    fn select_found(&self, of: &OfState, rows: &str, order: &str) -> String {
        let job = &self.l.job;
        fill!(
            "found_jobs.sql",
            rows,
            order,
            kind = self.types.excerpt("b.kind", NAME),
            error = self.types.error_excerpt("b.error"),
            word = of.word,
            listed = self.listed(&self.kind(), &of.due, &format!("({})::text", self.error())),
            ended = of.ended,
            began = self.finite(job.started_at.as_ref()),
            started = self.finite(job.started_at.as_ref().filter(|_| job.finished_at.is_some())),
            added = self.finite(job.created_at.as_ref()),
            run_at = self.finite(Some(&job.run_at))
        )
    }
}

const NEWEST_FIRST: &str = " order by pgwake_recency desc nulls last";
