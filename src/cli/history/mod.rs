//! The exporter's history: where it lies, who writes it, and who reads it.

pub(super) mod command;
mod folder;
mod keeping;

pub(super) use keeping::Keeping;
