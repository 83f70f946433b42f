//! The survey: gets the figures of states that are too costly to count from the pages of a queue's table.
//!
//! It keeps a map of what each slice of pages had. A first look reads as much as a reserve pays for. After that, each
//! pass reads a fixed number of pages: those where jobs move, and the next ones of a slow sweep. A sample of pages
//! stands in for the unread slices, and checks the others. So size changes how exact a figure is, and not what it costs.
//!
//! A *sweep* keeps that map. *Places* are the pages where lists look for a state that has no index.

mod allowance;
mod finished;
mod of_queue;
mod page_map;
mod results;
mod shared;
mod spread;
mod sweep;

pub(super) use of_queue::{Survey, SurveyPass};
pub(super) use page_map::{SLICE, places_among};
pub(super) use results::Whereabouts;
pub(crate) use shared::Surveys;
pub(super) use spread::Spread;
