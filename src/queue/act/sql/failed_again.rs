//! The rule by which a give-up recognizes a job that has only failed again since it was shown.
//!
//! The job still waits. It has the same id, type and creation time, and in an application's table the same payload. If the table counts
//! attempts, it has more of them, or its first error.
//!
//! In a table without a key, the job is found only if the table counts attempts, and no other waiting row has the same
//! values.

use crate::queue::profile::RowSource;
use crate::queue::sql::{IdForm, LibraryBuilder, Origin};
use crate::queue::statement::fill;
use crate::text::{columns_of_row, quote_ident, quote_literal};

/// Further columns of a change, which say what `pgwake_again` has found.
pub(super) const LATER_VERSIONS: &str = ",
       array(select pgwake_shown_version from pgwake_again) as shown_versions,
       array(select pgwake_version from pgwake_again) as later_versions,
       array(select pgwake_place::text from pgwake_again) as later_places";

pub(super) const NO_TRAITS: &str = "null::text as identity, null::int8 as failures";

/// A value that takes more bytes than this is only compared by its size. A preview may have 100,000 jobs.
const LARGEST_COMPARED: u32 = 8192;

impl LibraryBuilder<'_> {
    /// The columns of [`crate::model::JobTraits`], for a row of the job table.
    pub(super) fn traits(&self) -> String {
        // Without a key, only its count shows that a row is a later version, and not another job of the same content.
        let is_anonymous = self.description.id.form == IdForm::Address && self.l.job.attempts.is_none();
        if is_anonymous || !self.l.give_up.is_offered() {
            return NO_TRAITS.to_owned();
        }
        format!("{} as identity, {} as failures", self.identity(), self.failures())
    }

    fn identity(&self) -> String {
        let (job, read) = (&self.l.job, &self.description.columns);
        // A fail-over, a restore or a TRUNCATE may hand out an id again.
        let mut parts = vec![
            "date_part('epoch', pg_postmaster_start_time())".to_owned(),
            format!("pg_relation_filenode(to_regclass({}))", quote_literal(&self.p.relation())),
            self.kind_alone(),
        ];
        let mut columns = Vec::new();
        if let Some(lasting_id) = &self.l.give_up.id_after {
            // Such a library adds a new row for each attempt.
            parts.push(format!("({lasting_id})"));
        } else if self.description.id.form == IdForm::Address {
            parts.extend(job.created_at.iter().chain(&job.key).map(|sql| format!("({sql})")));
            columns.extend(self.types.timeless.iter().filter(|name| !read.of_page.contains(*name)));
        } else {
            parts.push(self.id());
            // A relay may move a failed job to the back by its only time.
            parts.extend(
                job.created_at
                    .iter()
                    .filter(|sql| columns_of_row(sql) != columns_of_row(&job.run_at))
                    .map(|sql| format!("({sql})")),
            );
        }
        // Some libraries count their attempts in the payload.
        if self.p.is_of_application() {
            columns.extend(read.of_payload.difference(&read.of_result));
        }
        for name in columns {
            let value = format!("t.{}", quote_ident(name));
            let size = format!("pg_column_size({value})");
            parts.push(format!(
                "case when {size} > {LARGEST_COMPARED} then {size}::text else {value}::text end"
            ));
        }
        format!("md5(row({})::text)", parts.join(", "))
    }

    /// Some libraries count an attempt only when the next one starts. So the first error counts, too.
    fn failures(&self) -> String {
        match &self.l.job.attempts {
            Some(attempts) => {
                format!("(coalesce(({attempts})::int8, 0) + (({}) is not null)::int)", self.error())
            }
            None => "null::int8".to_owned(),
        }
    }

    /// The CTE `pgwake_again`, which has the present version of each job. `None` if no such rows are in the job table.
    pub(super) fn failed_again(&self, tables: &[RowSource]) -> Option<String> {
        let keeps_id = self.l.give_up.id_after.is_none()
            && match self.description.id.form {
                IdForm::Key => true,
                IdForm::Address => false,
                // Without an index, one pass over the waiting jobs is cheaper than one for each job.
                IdForm::Computed => !self.p.is_of_application(),
            };
        let mut selects = Vec::new();
        for table in
            tables.iter().filter(|table| self.description.sources.origin(table) == Origin::JobTable)
        {
            let mut is_candidate = self.is(table);
            if keeps_id {
                // COALESCE keeps the planner from taking an index of all waiting jobs.
                is_candidate = format!(
                    "{} and coalesce({is_candidate}, false)",
                    self.by_id_in(table, "pgwake_shown.pgwake_id")
                );
            }
            selects.push(fill!(
                "change/failed_again.sql",
                version = self.version(),
                identity = self.identity(),
                failures = self.failures(),
                from = self.from(table),
                is_candidate
            ));
        }
        (!selects.is_empty())
            .then(|| format!("pgwake_again as materialized (\n{}\n)", selects.join("\n  union all\n")))
    }
}
