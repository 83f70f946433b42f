//! `--fleet`: many databases at once, on the screen and in `status`, `check` and `metrics`.

mod opening;
pub(super) mod screen;
mod selection;
mod state;

use clap::Args;

pub(super) use selection::{Purpose, Selection};
pub(super) use state::State;

#[derive(Clone, Debug, Default, Args)]
pub struct FleetArgs {
    /// Watch all targets of the configuration file, or those whose names match, as in
    /// --fleet='prod-*,billing'. With --each-database, the pattern chooses databases. A part that starts
    /// with ! excludes, as in --fleet='!old_*'.
    #[arg(long, value_name = "PATTERN", overrides_with = "fleet")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "*")]
    pub fleet: Option<String>,
    /// Watch every database of one server. New databases appear by themselves.
    #[arg(long)]
    pub each_database: bool,
}

impl FleetArgs {
    pub(super) fn is_given(&self) -> bool {
        self.fleet.is_some() || self.each_database
    }
}
