//! `w` on a hand-written table.

mod dashboard;
mod stops;
