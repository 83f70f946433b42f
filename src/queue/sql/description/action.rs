//! What an action's SQL writes.

use crate::queue::profile::ActionSql;
use crate::text::assigned_columns;

const CLOCKS: [&str; 4] = ["now()", "current_timestamp", "localtimestamp", "clock_timestamp()"];

#[derive(Clone, Debug)]
pub(in crate::queue) struct Action {
    /// The columns of the job table that a plain update sets.
    pub columns: Vec<String>,
    /// Whether it leaves the time at which it ran.
    pub writes_time: bool,
}

impl Action {
    pub(super) fn of(action: &ActionSql) -> Self {
        let sql = action
            .set
            .as_ref()
            .or(action.with_list.as_ref())
            .map(|sql| sql.to_lowercase())
            .unwrap_or_default();
        Self {
            columns: assigned_columns(action.set.as_deref().unwrap_or_default()),
            writes_time: CLOCKS.iter().any(|clock| sql.contains(clock)),
        }
    }
}
