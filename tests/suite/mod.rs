//! One suite for every table. A table stores the story, and then gets all questions.
//!
//! An answer is right if it equals the story, or if the table doesn't record it and pgwake says so. Each table states
//! what it records, so that pgwake can't pass by refusing.

mod claims;
mod hand_written;
mod libraries;
mod live;
mod questions;
mod story;
mod table;

use std::ops::Range;
use std::sync::Mutex;
use std::thread;

use pgwake::queue::profile::BUILTIN;

use crate::effort::effort;
use crate::sets::{Set, in_two_sets};
use table::Table;

/// Most commands wait for their samples.
const TABLES_AT_ONCE: usize = 4;

/// Fails with the wrong answers of all tables.
fn ask_all<C: Send + std::fmt::Display>(cases: Vec<C>, store: impl AsyncFn(C) -> Table + Sync) {
    let cases = Mutex::new(cases.into_iter());
    let failed = Mutex::new(Vec::new());
    let next = || cases.lock().unwrap().next();
    let ask = |case| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async { questions::ask(&store(case).await).await });
    };
    thread::scope(|scope| {
        for _ in 0..TABLES_AT_ONCE {
            scope.spawn(|| {
                while let Some(case) = next() {
                    // A thread's name chooses its server, and its end drops its database.
                    let name = case.to_string();
                    let thread = thread::Builder::new().name(format!("suite::{name}"));
                    if thread.spawn_scoped(scope, move || ask(case)).unwrap().join().is_err() {
                        failed.lock().unwrap().push(name);
                    }
                }
            });
        }
    });
    assert_eq!(*failed.lock().unwrap(), [""; 0], "these tables got wrong answers");
}

/// `PGWAKE_SEEDS` has seeds and ranges, such as `7,20..30`.
fn chosen_seeds() -> Option<Vec<u64>> {
    let parse = |text: &str| -> Range<u64> {
        match text.split_once("..") {
            Some((first, end)) => first.parse().unwrap()..end.parse().unwrap(),
            None => text.parse().unwrap()..text.parse::<u64>().unwrap() + 1,
        }
    };
    Some(std::env::var("PGWAKE_SEEDS").ok()?.split(',').flat_map(parse).collect())
}

fn hand_written_tables(set: Set) {
    let seeds = chosen_seeds().unwrap_or_else(|| set.share(effort(3, 300), 0..effort(6, 300)));
    ask_all(seeds, hand_written::store);
}
in_two_sets!(sync hand_written_tables);

/// `PGWAKE_PROFILES` has names, such as `river,oban`.
fn built_in_profiles(set: Set) {
    let first = ["laravel", "solid-queue", "river"];
    let mut names: Vec<&str> = BUILTIN.iter().map(|(name, _)| *name).collect();
    match std::env::var("PGWAKE_PROFILES") {
        Ok(chosen) => names.retain(|name| chosen.split(',').any(|it| it == *name)),
        Err(_) => names.retain(|name| first.contains(name) == (set == Set::First)),
    }
    ask_all(names, libraries::store);
}
in_two_sets!(sync built_in_profiles);
