//! Parses the searches and times that people type. `queue/observe/jobs` runs a search.

mod dialects;
mod query;
mod times;

pub(crate) use query::{MAX_SEARCH_CHARS, parse_search};
pub(crate) use times::{TimeRange, parse_moment, parse_time_range};
