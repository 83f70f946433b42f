//! Dialogs and popups: what opens them, and what keys do in them.

pub(super) mod before_writing;
pub mod command_palette;
pub(super) mod command_view;
pub mod dialog;
pub(super) mod drain_plan;
pub(super) mod drain_steps;
pub(super) mod drain_view;
pub mod operation_popup;
pub mod outcome;
pub(super) mod release_lock;
pub mod start_operation;
pub mod table_view;
pub(super) mod tables;
pub(super) mod worker_stop;
