//! Compares the rows that pgwake would write into a hand-written table with the application's rows in that state.
//!
//! `rows` has the server work out both, without changing any. `values`, `attempts` and `lease` name the differences, and do
//! no I/O. A difference proposes a change of the profile, warns or refuses. It never alters a write by itself.
//!
//! What a guess had no evidence for stays under `[assumed]`, and `profile::assumed` says which writes must ask for it.

mod assumed;
mod attempts;
mod comparison;
mod difference;
mod error_form;
mod lease;
mod rows;
mod values;

pub(super) use assumed::layout_for_work;
pub(super) use comparison::{Comparison, fit};
pub(super) use difference::Harm;
pub(super) use error_form::read_error_form;
pub(super) use rows::read_kept;
