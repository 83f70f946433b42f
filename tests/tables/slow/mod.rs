//! The suite on the tables that `cargo test` leaves out, and the claims of every library.

mod claims;
mod guesses;
mod profiles;
mod sizes;
mod sums;

use pgwake::queue::profile::BUILTIN;

use crate::effort::effort;
use crate::suite::{
    FIRST_PROFILES, FIRST_SEEDS, ask_built_in, ask_hand_written, ask_the_guess, ask_with_enter_alone,
};

#[test]
fn hand_written_tables() {
    ask_hand_written(seeds());
}

#[test]
fn a_guess_is_right_or_says_that_it_does_not_know() {
    ask_the_guess(seeds());
}

#[test]
fn enter_alone_runs_only_due_jobs_and_holds_them() {
    ask_with_enter_alone(seeds());
}

/// `PGWAKE_SEEDS` chooses other tables, by seeds and ranges such as `7,20..30`.
fn seeds() -> Vec<u64> {
    let Ok(chosen) = std::env::var("PGWAKE_SEEDS") else {
        return (FIRST_SEEDS.end..effort(12, 300)).collect();
    };
    let mut seeds = Vec::new();
    for text in chosen.split(',') {
        match text.split_once("..") {
            Some((first, end)) => seeds.extend(first.parse::<u64>().unwrap()..end.parse().unwrap()),
            None => seeds.push(text.parse().unwrap()),
        }
    }
    seeds
}

/// `PGWAKE_PROFILES` chooses some by their names, such as `river,oban`.
#[test]
fn built_in_profiles() {
    let mut names: Vec<&str> = BUILTIN.iter().map(|(name, _)| *name).collect();
    match std::env::var("PGWAKE_PROFILES") {
        Ok(chosen) => names.retain(|name| chosen.split(',').any(|it| it == *name)),
        Err(_) => {
            names.retain(|name| !FIRST_PROFILES.contains(name) && effort(!is_older_release(name), true))
        }
    }
    ask_built_in(&names);
}

/// Such a profile has the release in its name, as `pg-boss-10` has.
fn is_older_release(profile: &str) -> bool {
    profile.ends_with(|last: char| last.is_ascii_digit())
}
