//! The level of the verdict on real tables: what pages, what warns, and what counts as work.

mod harm;
