//! One suite for every table. A table stores the story, and then gets all questions.
//!
//! An answer is right if it equals the story, or if the table doesn't record it and pgwake says so. Each table states
//! what it records, so that pgwake can't pass by refusing.

mod hand_written;
mod libraries;
mod questions;
mod story;
mod table;
mod writes;

use std::ops::Range;
use std::sync::Mutex;
use std::thread;

use hand_written::Unprofiled;

/// Most commands wait for their samples.
const TABLES_AT_ONCE: usize = 4;

/// Fails with the wrong answers of all tables.
fn ask_all<C: Send + std::fmt::Display>(cases: Vec<C>, exam: impl AsyncFn(C) + Sync) {
    let cases = Mutex::new(cases.into_iter());
    let failed = Mutex::new(Vec::new());
    let next = || cases.lock().unwrap().next();
    let ask = |case| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(exam(case));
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

/// `cargo test` asks the tables of these seeds and profiles. The program `more` asks the others.
pub const FIRST_SEEDS: Range<u64> = 0..1;
pub const FIRST_PROFILES: [&str; 1] = ["river"];

pub fn ask_hand_written(seeds: impl IntoIterator<Item = u64>) {
    ask_all(Vec::from_iter(seeds), async |seed| questions::ask(&hand_written::store(seed).await).await);
}

pub fn ask_built_in(profiles: &[&'static str]) {
    ask_all(profiles.to_vec(), async |profile| questions::ask(&libraries::store(profile).await).await);
}

/// Drains each table without its profile, once as the story has left it, and once as after all workers have stopped.
pub fn ask_with_enter_alone(seeds: impl IntoIterator<Item = u64>) {
    let mut cases = Vec::new();
    for seed in seeds {
        cases.extend([false, true].map(|is_quiet| Unprofiled { seed, is_quiet }));
    }
    ask_all(cases, async |case| questions::enter_alone::ask(&case.store().await).await);
}

pub fn ask_the_guess(seeds: impl IntoIterator<Item = u64>) {
    let mut cases = Vec::from_iter(seeds.into_iter().map(|seed| Unprofiled { seed, is_quiet: false }));
    cases.retain(Unprofiled::has_guessable_zone);
    ask_all(cases, async |case| questions::guess::ask(&case.store().await).await);
}
