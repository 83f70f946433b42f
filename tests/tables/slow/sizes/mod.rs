//! Size changes how exact a figure is, and never the verdict.

mod changing;
mod commands;
mod every_profile;
mod many_types;
mod watching;
