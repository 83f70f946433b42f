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

/// `cargo test` asks the tables of these seeds and profiles. The program `more` asks the others.
pub const FIRST_SEEDS: Range<u64> = 0..3;
pub const FIRST_PROFILES: [&str; 3] = ["laravel", "solid-queue", "river"];

pub fn ask_hand_written(seeds: impl IntoIterator<Item = u64>) {
    ask_all(Vec::from_iter(seeds), hand_written::store);
}

pub fn ask_built_in(profiles: &[&'static str]) {
    ask_all(profiles.to_vec(), libraries::store);
}
