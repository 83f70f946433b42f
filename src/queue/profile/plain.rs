//! The part of a plain layout that pgwake's own statements go by.

use super::AttemptsCount;
use super::layout::{Layout, Role};
use super::shape::Shape;

/// Columns of pgwake's own tables that later migrations have added.
pub(super) const OF_NEWER_SCHEMAS: [Role; 3] = [Role::IdempotencyKey, Role::Expiries, Role::StartedAt];
/// Times that are kept up to date if the table has them.
const OPTIONAL: [Role; 2] = [Role::HeartbeatAt, Role::UpdatedAt];

impl Layout {
    /// Whether pgwake's workers can use it as it is.
    pub(in crate::queue) fn is_plain(&self) -> bool {
        self.fencing.is_some() && !self.is_guessed
    }

    /// The names of those of the wanted columns that a worker can't do without, in the order of their keys.
    pub(super) fn worker_columns(&self, is_wanted: impl Fn(Role) -> bool) -> Vec<String> {
        let mut columns =
            Vec::from_iter(self.roles().filter(|(role, _)| is_wanted(*role) && !OPTIONAL.contains(role)));
        columns.sort_by_key(|(role, _)| role.key());
        columns.into_iter().map(|(_, name)| name.to_owned()).collect()
    }

    /// Without the columns that this table lacks, and without clocks, an order or a way of holding jobs.
    pub(in crate::queue) fn for_own_statements(&self, shape: &Shape) -> Self {
        let mut plain = Self {
            fencing: self.fencing,
            attempts_count: self.attempts_count.or(Some(AttemptsCount::Claims)),
            attempt_limit: self.attempt_limit,
            strict: self.strict,
            states: self.states.clone(),
            writes: self.writes.clone(),
            error_form: self.error_form,
            assumed: self.assumed.clone(),
            ..Self::default()
        };
        for (role, name) in self.roles() {
            if shape.column(name).is_some_and(|column| column.kind.is_time() || !OPTIONAL.contains(&role)) {
                plain.add(role, name);
            }
        }
        plain
    }
}
