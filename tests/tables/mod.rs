//! The suite on a few tables, and a table with live workers.

mod live;

use crate::suite::{FIRST_PROFILES, FIRST_SEEDS, ask_built_in, ask_hand_written};

#[test]
fn hand_written_tables() {
    ask_hand_written(FIRST_SEEDS);
}

#[test]
fn built_in_profiles() {
    ask_built_in(&FIRST_PROFILES);
}
