//! The statement that finds the values of jobs in unknown columns, and the jobs for which an action adds a row.

use crate::queue::act::failed_again::Aim;
use crate::queue::act::unknown_parts::UnknownColumn;
use crate::queue::profile::ActionCase;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::text::{quote_ident, quote_literal};

impl LibraryBuilder<'_> {
    /// `None` if the case isn't offered.
    pub(in crate::queue::act) fn unknown_parts(
        &self,
        case: ActionCase,
        columns: &[UnknownColumn],
    ) -> Option<Statement> {
        // The row `t` of another table may lack a column.
        let has_other_tables = self.l.case_sources(case).any(|source| source.from.is_some());
        let mut tests = Vec::new();
        for UnknownColumn { name, default_sql } in columns {
            // Not every type has an operator for equality, but each has a form in JSON.
            let value = match has_other_tables {
                true => format!("to_jsonb(t) -> {}", quote_literal(name)),
                false => format!("to_jsonb(t.{})", quote_ident(name)),
            };
            let default = default_sql.as_deref().unwrap_or("null::text");
            tests.push(format!("({value} not in ('null', coalesce(to_jsonb({default}), 'null'))) is true"));
        }
        let columns = format!(
            "{} as version, array[{}]::bool[] as has_values, ({}) is true as adds_row",
            self.version(),
            tests.join(", "),
            self.l.case(case).adds_row.as_deref().unwrap_or("false")
        );
        let found = self.found(case, Aim::AsShown, &columns, &self.also_in(case))?;
        Some(Statement::new(&format!("with {found}\nselect * from pgwake_found")))
    }
}
