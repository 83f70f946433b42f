//! Which rows of an application's table show a failure, although no state says so.
//!
//! Example: a relay takes only rows with fewer than five attempts. Nothing but its code knows that, so a row with five
//! attempts is in no state. It has an error and no end, so it has failed, whether it's tried again or not.

use super::layout::{AttemptsCount, Role};
use super::layout_sql::{LayoutSql, Rule, any};
use super::library::RowSource;
use super::shape::Kind;
use super::vocabulary::usual_words;
use crate::model::{JobState, Repeater};
use crate::text::quote_literal;

/// Up to this many rows, a state may be read without an index.
const FEW_ROWS: f64 = 300_000.0;

impl LayoutSql<'_> {
    /// A column that has a value from the start holds an empty text in place of null.
    pub(in crate::queue) fn error(self) -> Option<String> {
        let column = self.column(Role::LastError)?;
        if column.kind == Kind::Text && (column.not_null || column.default.is_some()) {
            return Some(format!("nullif({}, '')", column.sql()));
        }
        Some(column.sql())
    }

    /// Earlier claims that left no error had no result. If a claim may clear the error, a job that was put off has probably failed.
    /// Where that doesn't show either, a few attempts may be healthy retries.
    pub(in crate::queue) fn lost_runs(self, may_clear_error: bool) -> Option<String> {
        if self.layout.has(Role::Expiries) || self.layout.attempts_count == Some(AttemptsCount::Failures) {
            return None;
        }
        let attempts = self.column(Role::Attempts).filter(|column| column.kind.is_number())?.sql();
        let mut has_failed = self.has_error()?;
        if may_clear_error {
            has_failed += &match (self.time(Role::RunAt), self.time(Role::CreatedAt)) {
                (Some(due), Some(created)) if due != created => {
                    format!(" or {due} - interval '1 second' > {created}")
                }
                _ => format!(" or {attempts} < {}", Repeater::ATTEMPTS),
            };
        }
        Some(format!("case when ({has_failed}) is not true then {attempts} - 1 end"))
    }

    fn has_error(self) -> Option<String> {
        Some(format!("({})::text not in ('', 'null', '[]', '{{}}')", self.column(Role::LastError)?.sql()))
    }

    /// Without a count of attempts, the error alone says that a waiting job has failed. With a state for failed jobs, it
    /// may as well be left from before a person's retry.
    pub(super) fn has_failed_without_count(self, rules: &[Rule]) -> Option<String> {
        let may_be_retried =
            rules.iter().any(|rule| matches!(rule.state, JobState::Failed | JobState::Cancelled));
        self.has_error().filter(|_| !self.layout.has(Role::Attempts) && !may_be_retried)
    }

    /// See `Library::left_behind`.
    pub(super) fn left_behind(self) -> Option<RowSource> {
        let unclear: Vec<String> =
            self.unclear_rows().into_iter().chain(self.unclear_failed_words()).collect();
        if unclear.is_empty() {
            return None;
        }
        let mut conditions = vec![any(unclear.into_iter()), self.has_error()?];
        for name in &self.layout.out_marks {
            conditions.extend(self.shape.column(name).map(|column| column.marks(false)));
        }
        Some(RowSource { condition: conditions.join(" and "), ..RowSource::default() })
    }

    /// A guess leaves such a word unclear if its rows may be retried.
    fn unclear_failed_words(self) -> Option<String> {
        let layout = self.layout;
        let status =
            self.column(Role::Status).filter(|_| layout.has_unclear.contains(&JobState::Failed))?;
        if !status.traits.leads_index && self.shape.rows > FEW_ROWS {
            return None;
        }
        let mut words = usual_words(JobState::Failed, layout.words(JobState::Ready).first()?);
        words.retain(|word| {
            layout.state_of(word).is_none() && (status.takes_any_word() || status.labels.contains(word))
        });
        let listed: Vec<String> = words.iter().map(|word| quote_literal(word)).collect();
        (!listed.is_empty()).then(|| format!("{} in ({})", status.sql(), listed.join(", ")))
    }
}
