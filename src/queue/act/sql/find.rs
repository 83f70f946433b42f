//! The statements that find the jobs for an action: by their ids, or by a filter.

use super::failed_again::NO_TRAITS;
use crate::model::{JobAction, JobState};
use crate::queue::observe::{Additions, Test};
use crate::queue::plans::MissingFigures;
use crate::queue::profile::ActionCase;
use crate::queue::sql::{ID, LibraryBuilder, NAME, Origin};
use crate::queue::statement::parameters::LIVE;
use crate::queue::statement::{Statement, fill};
use crate::text::quote_literal;

impl LibraryBuilder<'_> {
    pub(in crate::queue::act) fn find_to_change(&self, id: &str) -> String {
        let (shown, table) = (self.shown_job(false), self.p.relation());
        let mut in_other_tables = String::new();
        for source in JobState::ALL.iter().flat_map(|state| self.l.sources(*state)) {
            if !self.description.sources.has_job_table(source) {
                let (from, has_id) = (self.from(source), self.by_id_in(source, id));
                in_other_tables += &format!(
                    "\n(select {shown}, false as is_shared from {from} where {has_id} limit 1)\nunion all"
                );
            }
        }
        fill!(
            "find/by_id.sql",
            in_other_tables,
            shown = self.shown_job(true),
            table,
            has_id = self.by_id(id)
        )
    }

    /// Has a row if the job has failed because a person gave it up.
    pub(in crate::queue::act) fn find_given_up(&self, id: &str) -> String {
        self.select_each(JobState::Failed, "\nunion all\n", |source| {
            let (rows, has_id) = (self.rows(source), self.by_id_in(source, id));
            format!("(select 1 from {rows} and {has_id} and {} limit 1)", self.is_given_up())
        })
    }

    /// Counts what has become of the retried jobs with the `WANTED_IDS`.
    pub(in crate::queue::act) fn outcomes(&self) -> Statement {
        let mut is_at_limit = "false".to_owned();
        if let Some(limit) = self.l.attempt_limit {
            is_at_limit = format!(
                "(j.state in ('ready', 'scheduled') and j.attempts >= {limit} and j.most is null) is true"
            );
        }
        Statement::new(&fill!("find/outcomes.sql", is_at_limit, job = self.job_with_id("wanted.id", false)))
    }

    /// Finds the jobs for a bulk action, except failed jobs that a person gave up. Cancelled and running jobs are found
    /// even if the action can't change them, because the preview counts them.
    pub(in crate::queue::act) fn matching(
        &self,
        case: ActionCase,
        missing: &MissingFigures,
        additions: &Additions,
    ) -> Option<Statement> {
        let is_counted = match case {
            ActionCase::RetryCancelled => true,
            ActionCase::GiveUpRunning => self.l.give_up.is_offered(),
            _ => false,
        };
        if !self.l.case(case).is_offered() && !is_counted {
            return None;
        }
        let also = match (case, &self.l.job.given_up) {
            (ActionCase::Release, _) => format!(" and ({LIVE} or {})", self.is_expired()),
            (ActionCase::Retry, Some(given_up)) => format!(" and ({given_up}) is not true"),
            _ => self.also_in(case),
        };
        self.matching_where(case, &also, missing, additions)
    }

    /// What a case asks of a job besides its state, as further conditions.
    pub(super) fn also_in(&self, case: ActionCase) -> String {
        if case != ActionCase::RetryAtLimit {
            return String::new();
        }
        format!(" and {}", self.is_at_limit_in(JobState::Ready).as_deref().unwrap_or("false"))
    }

    /// Finds the failed jobs that a person gave up.
    pub(in crate::queue::act) fn match_given_up(
        &self,
        missing: &MissingFigures,
        additions: &Additions,
    ) -> Option<Statement> {
        let given_up = self.l.job.given_up.as_ref().filter(|_| self.l.retry.is_offered())?;
        self.matching_where(ActionCase::Retry, &format!(" and ({given_up})"), missing, additions)
    }

    /// Its parameters are those of a [`crate::model::JobMatch`]. `also` adds conditions.
    fn matching_where(
        &self,
        case: ActionCase,
        also: &str,
        missing: &MissingFigures,
        additions: &Additions,
    ) -> Option<Statement> {
        let may_fail_again = case.action() == JobAction::GiveUp && case != ActionCase::GiveUpRunning;
        let mut selects = Vec::new();
        for state in case.states() {
            let word = quote_literal(state.word());
            let matches_in_state = Test::all(&self.matches_in(state, case == ActionCase::Release));
            for source in self.l.sources(state) {
                let order = match &source.order {
                    Some(order) => format!(" order by {order}"),
                    None => self.order_by(source, state, missing),
                };
                selects.push(fill!(
                    "find/matching_rows.sql",
                    shown = self.shown_job(
                        may_fail_again && self.description.sources.origin(source) == Origin::JobTable
                    ),
                    error = self.error(),
                    state = word,
                    kind = self.types.excerpt(&self.kind(), NAME),
                    added = self.finite(self.l.job.created_at.as_ref()),
                    rows = self.rows(source),
                    also,
                    matches_in_state,
                    matches = Test::all(&self.matches_in_any_state(source, &word, additions)),
                    order
                ));
            }
        }
        if selects.is_empty() {
            return None;
        }
        let error = self.types.error_excerpt("s.error");
        Some(Statement::new(&fill!("find/matching.sql", error, jobs = selects.join("\nunion all\n"))))
    }

    /// The columns of a job for [`crate::model::ShownJob`].
    fn shown_job(&self, has_traits: bool) -> String {
        let id = self.types.excerpt(&self.id(), ID);
        let traits = if has_traits { self.traits() } else { NO_TRAITS.to_owned() };
        format!("{id} as id, t.ctid::text as place, {} as version, {traits}", self.version())
    }
}
