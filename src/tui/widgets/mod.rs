//! Panels, lists and dialogs that screens are made of.

pub(super) mod alerts;
pub(super) mod chart;
pub(super) mod column_widths;
mod command;
pub(super) mod command_palette;
pub(super) mod details;
pub(super) mod dialog;
mod drain;
mod drain_plan;
pub(super) mod figures;
pub(super) mod grid;
pub(super) mod guide;
mod help;
pub(super) mod lease;
pub(super) mod operation;
mod operation_text;
mod place;
pub(super) mod reading;
mod report;
pub(super) mod rows;
pub(super) mod session;
mod table_reading;
pub(super) mod text_field;
pub(super) mod worker;
