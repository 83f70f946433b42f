//! The screens' tests give their samples to the estimator, which is private. To time a frame, the samples can stay as they are.

use pgwake::model::Sample;
use pgwake::tui::state::App;

pub fn start_anew() {}

pub fn add_estimates(_: &App, _: &mut Sample) {}
