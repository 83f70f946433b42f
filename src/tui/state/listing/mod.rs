//! The lists on the screens: their rows, order, filter and cursor.

pub(super) mod alert_list;
pub(super) mod board;
pub mod lists;
pub(super) mod queue_lines;
pub(super) mod rows;
pub(super) mod seen_types;
pub mod selection;
pub mod sessions;
pub mod table;
pub(super) mod tiles;
