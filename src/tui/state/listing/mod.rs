//! The lists on the screens: their rows, order, filter and cursor.

mod alarms;
pub(super) mod alert_list;
pub(super) mod board;
mod column_names;
mod empty_columns;
mod failing_spans;
pub(super) mod figure_marks;
pub(super) mod lease_spans;
pub mod lists;
pub(super) mod marks;
pub(super) mod queue_lines;
pub(super) mod rows;
pub(super) mod seen_causes;

pub(super) mod overview_rows;
mod ranking;
pub(super) mod row_history;
pub(super) mod seen_states;
pub(super) mod seen_types;
pub mod selection;
pub mod sessions;
pub mod table;
pub(super) mod tiles;
pub(super) mod tracks;
mod type_list;
pub(super) mod type_names;
mod type_rates;
mod unrecorded;
pub(super) mod worker_list;
