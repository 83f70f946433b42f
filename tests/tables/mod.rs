//! The suite on a few tables.

use crate::suite::{
    FIRST_PROFILES, FIRST_SEEDS, ask_built_in, ask_hand_written, ask_the_guess, ask_with_enter_alone,
};

#[test]
fn hand_written_tables() {
    ask_hand_written(FIRST_SEEDS);
}

#[test]
fn built_in_profiles() {
    ask_built_in(&FIRST_PROFILES);
}

#[test]
fn a_guess_is_right_or_says_that_it_does_not_know() {
    ask_the_guess(FIRST_SEEDS);
}

#[test]
fn enter_alone_runs_only_due_jobs_and_holds_them() {
    ask_with_enter_alone(FIRST_SEEDS);
}
