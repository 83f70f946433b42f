//! The exporter's history: where it lies, who writes it, and who reads it.

pub(super) mod command;
mod folder;
mod keeping;
mod pace;
mod past;

pub(super) use keeping::Keeping;
pub(super) use past::{Follower, Past, SPAN};
