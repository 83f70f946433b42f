//! `w` and `pgwake work` on a hand-written table.

mod dashboard;
mod one_policy;
mod stops;
