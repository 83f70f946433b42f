//! Reads the server's plans, and says which figures lack an index.

mod explain;
mod missing_indexes;
mod present_indexes;

pub(super) use explain::{
    AS_MONITOR, Affordable, flaw, is_unbounded, partial_indexes, relations, scans, sizes, walk,
};
pub(super) use missing_indexes::Lack;
pub use missing_indexes::{MissingFigures, Part};
pub(super) use missing_indexes::{figures_of, find_missing};
pub(super) use present_indexes::PresentIndexes;
