//! Profiles on tables that differ from the usual: other releases, names and types.

mod braces;
mod library_details;
mod library_variants;
mod releases;
mod unknowns;
mod unusual_tables;
