//! Builds the statements for changes that a person asks for: release, retry, give up and its undo, and run now.
//!
//! Jobs are identified by ctid and row version. Every update creates a new version, so a job that has changed since it
//! was shown is left alone. `failed_again` has the one exception.

mod change;
mod failed_again;
mod find;
mod undo;
mod unknown_parts;

use super::failed_again::Aim;
use crate::queue::observe::Additions;
use crate::queue::plans::MissingFigures;
use crate::queue::profile::ActionCase;
use crate::queue::sql::{LibraryBuilder, Statements};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::WANTED_ID;

pub(super) use undo::Lookup;

/// Identifies one version of a row: partition, ctid, the transaction that wrote it, and the server's start. After a
/// fail-over or a restore, another job can get the same ctid from a transaction with the same number.
const VERSION: &str = "t.tableoid::text || ' ' || t.ctid::text || ' ' || t.xmin::text \
                       || ' ' || date_part('epoch', pg_postmaster_start_time())::text";

impl LibraryBuilder<'_> {
    pub(in crate::queue) fn with_actions(
        &self,
        others: Statements,
        missing: &MissingFigures,
    ) -> Statements {
        Statements {
            change: ActionCase::ALL.map(|case| self.change(case, Aim::AsShown, "", "")),
            foresee: ActionCase::ALL.map(|case| self.foresee(case)),
            matching: ActionCase::ALL.map(|case| self.matching(case, missing, &Additions::default())),
            match_given_up: self.match_given_up(missing, &Additions::default()),
            find_to_change: Some(Statement::new(&self.find_to_change(&WANTED_ID.to_string()))),
            ..others
        }
    }

    /// The version includes the lease token, because some libraries keep leases in a separate table, where a new lease
    /// doesn't change the job's row.
    fn version(&self) -> String {
        format!("{VERSION} || ' ' || {}", self.token())
    }
}
