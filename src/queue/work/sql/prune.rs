//! Statements that delete old finished jobs, a page at a time. They follow the primary key and need no other index.

use crate::queue::profile::Role;
use crate::queue::sql::Builder;
use crate::queue::statement::parameters::WANTED_ID;
use crate::queue::statement::{Statement, fill};

impl Builder<'_> {
    /// With `after`, the page starts after `WANTED_ID`.
    pub(super) fn prune(&self, after: bool) -> Option<Statement> {
        let p = self.p;
        let done_at = p.column(Role::DoneAt).or(p.column(Role::FinishedAt))?;
        let created_at = p.column(Role::CreatedAt)?;
        let after = if after {
            format!(" where {} > {WANTED_ID}::{}", p.id(), self.types.id)
        } else {
            String::new()
        };
        Some(Statement::new(&fill!(
            "prune.sql",
            place = self.place(),
            id = p.id(),
            is_done = p.is_done(),
            done_at = p.t(done_at),
            created_at = p.t(created_at),
            table = p.relation(),
            after,
            picked_place = if self.types.is_partitioned { "p.at, p.part" } else { "p.at" },
            is_row_of_page = self.is_at("p"),
            is_picked_row = self.is_at("k"),
            usual_path = self.usual_path_for_triggers()
        )))
    }
}
