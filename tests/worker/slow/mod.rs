//! The worker on slow links, under locks, and after crashes.

mod crashes;
mod far_away;
mod faults;
mod leases;
mod locks;
mod refused_results;
mod results;
mod rewinds;
mod slow_links;
mod speed;
mod tables;
