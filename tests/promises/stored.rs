//! Opens the files in `stored/`, and compares values with those in them.

use std::path::Path;
use std::thread;

use pgwake::demo::Server;
use serde_json::Value;

use crate::program::run;
use crate::support::{Db, connect, database, database_on};

/// The commits whose files are stored, oldest first.
const COMMITS: [&str; 13] = [
    "b877bf0", "bec89912", "7fc8fe51", "17509d3e", "202ce220", "c9d01924", "28309c1e", "045be9c9",
    "e04fb778", "f6593e11", "d6536417", "9dc97e79", "5d3c722c",
];

/// The commit whose dump has today's schema, and the jobs of every stored give-up.
pub const V16: &str = "d6536417";

pub fn commits_with(file: &str) -> Vec<&'static str> {
    let commits =
        Vec::from_iter(COMMITS.into_iter().filter(|commit| Path::new(&path(commit, file)).exists()));
    assert!(!commits.is_empty(), "no commit has a {file}");
    commits
}

pub fn path(commit: &str, file: &str) -> String {
    format!("{}/tests/promises/stored/{commit}/{file}", env!("CARGO_MANIFEST_DIR"))
}

pub fn read(commit: &str, file: &str) -> String {
    std::fs::read_to_string(path(commit, file)).unwrap()
}

/// Restores the database that a commit wrote.
pub async fn restore(commit: &str, server: &Server) -> Db {
    let db = database_on(server).await;
    connect(db.conninfo()).await.batch_execute(&read(commit, "database.sql")).await.unwrap();
    db
}

/// A fresh database with today's schema.
pub async fn migrated() -> Db {
    let db = database().await;
    succeed(&db, "migrate");
    db
}

/// Runs a command whose words are separated by spaces, and returns its output.
pub fn succeed(db: &Db, command: &str) -> String {
    let ran = run(&[vec!["-d", db.conninfo()], command.split(' ').collect()].concat(), &[], "");
    assert_eq!(ran.code, 0, "{command}: {ran:?}");
    ran.out
}

/// Calls `each` for a few inputs at once, because a command mostly waits for its samples.
pub fn side_by_side<I: Sync, O: Send>(inputs: &[I], each: impl Fn(&I) -> O + Sync) -> Vec<O> {
    const THREADS: usize = 4;
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for part in inputs.chunks(inputs.len().div_ceil(THREADS)) {
            threads.push(scope.spawn(|| part.iter().map(&each).collect::<Vec<O>>()));
        }
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    })
}

/// Lists the places where `today` doesn't have the value of `old`. Objects may have gained keys.
pub fn differences(place: &str, old: &Value, today: &Value) -> Vec<String> {
    match (old, today) {
        (Value::Object(old), Value::Object(today)) => {
            let compare = |(key, old): (&String, &Value)| match today.get(key) {
                Some(today) => differences(&format!("{place}.{key}"), old, today),
                None => vec![format!("{place}.{key} is gone; it was {old}")],
            };
            old.iter().flat_map(compare).collect()
        }
        (Value::Array(old), Value::Array(today)) if old.len() == today.len() => {
            let pairs = old.iter().zip(today).enumerate();
            pairs.flat_map(|(i, (old, today))| differences(&format!("{place}[{i}]"), old, today)).collect()
        }
        _ if old == today => Vec::new(),
        _ => vec![format!("{place} is {today}; it was {old}")],
    }
}

#[track_caller]
pub fn assert_kept(place: &str, old: &Value, today: &Value) {
    let found = differences(place, old, today);
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn a_value_may_gain_keys_and_nothing_else() {
    use serde_json::json;
    let old = json!({ "a": [1, { "b": null }] });
    assert_kept("", &old, &json!({ "a": [1, { "b": null, "c": 3 }], "d": 4 }));
    assert_eq!(differences("", &old, &json!({ "a": [2, {}] })).len(), 2);
    assert_eq!(differences("", &old, &json!({ "a": [1, { "b": null }, 3] })).len(), 1);
}
