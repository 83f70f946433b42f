//! The statements that draw some waiting jobs of a selection, and some other jobs to compare them with.

use super::job_match::{Additions, Test};
use crate::model::JobState;
use crate::queue::profile::RowSource;
use crate::queue::sql::{LibraryBuilder, Origin};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{CHANCES, LIMIT};
use crate::text::quote_ident;

/// The characters that are read of a payload, and of a column.
const PAYLOAD: u32 = 4_000;
const VALUE: u32 = 200;

pub(in crate::queue) struct Drawing<'a> {
    pub builder: LibraryBuilder<'a>,
    pub additions: &'a Additions,
    /// The waiting states that the selection may have.
    pub wanted: Vec<JobState>,
    pub columns: Vec<&'a str>,
    pub reads_payload: bool,
    /// Whether jobs are looked for only on some pages of the job table.
    pub is_by_pages: bool,
}

/// The rows of one source.
struct Part<'a> {
    source: &'a RowSource,
    rows: String,
    is_chosen: String,
}

impl Drawing<'_> {
    pub(in crate::queue) const WAITING: [JobState; 3] =
        [JobState::Ready, JobState::Scheduled, JobState::Blocked];

    fn parts(&self) -> Vec<Part<'_>> {
        let builder = self.builder;
        let mut parts = Vec::new();
        for state in Self::WAITING {
            for source in builder.l.sources(state) {
                let mut tests = builder.state_tests(state, self.additions);
                tests.extend(builder.other_tests(source, &format!("'{}'", state.word()), self.additions));
                let is_chosen =
                    format!("coalesce({} and {}, false)", self.wanted.contains(&state), Test::all(&tests));
                let rows = if self.is_by_pages && builder.is_in_job_table(source) {
                    builder.rows_on_pages(state, source)
                } else {
                    builder.rows(source)
                };
                parts.push(Part { source, rows, is_chosen });
            }
        }
        parts
    }

    /// Whether `LIMIT` jobs wait in some source. It reads no payload.
    pub(in crate::queue) fn has_many(&self) -> Statement {
        let mut tests = vec!["false".to_owned()];
        for Part { rows, .. } in self.parts() {
            tests.push(format!("exists (select from {rows} offset {LIMIT})"));
        }
        Statement::new(&format!("select {} as has_many", tests.join("\n    or ")))
    }

    /// A row for each source, with its jobs and those of them that are in the selection.
    pub(in crate::queue) fn counts(&self) -> Statement {
        let mut selects = vec!["select 0::int8 as jobs, 0::int8 as chosen".to_owned()];
        for Part { rows, is_chosen, .. } in self.parts() {
            selects.push(format!("select count(*), count(*) filter (where {is_chosen}) from {rows}"));
        }
        Statement::new(&selects.join("\nunion all\n"))
    }

    /// Each waiting job has one of the `CHANCES`.
    pub(in crate::queue) fn waiting_jobs(&self) -> Statement {
        let mut selects = Vec::new();
        for Part { source, rows, is_chosen } in self.parts() {
            for (at, wanted) in [(1, true), (2, false)] {
                selects.push(format!(
                    "(select {wanted} as is_chosen, {}\n from {rows}\n   \
                     and case when random() < ({CHANCES})[{at}] then {is_chosen} = {wanted} end limit {LIMIT})",
                    self.traits(source)
                ));
            }
        }
        Statement::new(&selects.join("\nunion all\n"))
    }

    /// Any `LIMIT` done jobs. `None` if the table keeps none.
    pub(in crate::queue) fn done_jobs(&self) -> Option<Statement> {
        let source = self.builder.l.sources(JobState::Done).first()?;
        let rows = self.builder.rows(source);
        Some(Statement::new(&format!(
            "select false as is_chosen, {} from {rows} limit {LIMIT}",
            self.traits(source)
        )))
    }

    fn traits(&self, source: &RowSource) -> String {
        let builder = self.builder;
        let mut payload = "null::text".to_owned();
        if self.reads_payload {
            payload = format!("concat_ws(chr(10), {})", builder.searched_texts().join(", "));
        }
        let mut all = vec![
            format!("{} as added", builder.finite(builder.l.job.created_at.as_ref())),
            format!("{} as due", builder.finite(Some(&builder.l.job.run_at))),
            format!("{} as error", builder.types.error_excerpt(&format!("({})::text", builder.error()))),
            format!("{} as payload", builder.types.excerpt(&payload, PAYLOAD)),
        ];
        let has_columns = builder.description.sources.origin(source) == Origin::JobTable;
        for (at, name) in self.columns.iter().enumerate() {
            let value = if has_columns {
                format!("t.{}::text", quote_ident(name))
            } else {
                "null::text".to_owned()
            };
            all.push(format!("{} as column_{at}", builder.types.excerpt(&value, VALUE)));
        }
        all.join(", ")
    }
}
