//! The snapshots in `interface/`.

use std::collections::BTreeSet;
use std::fs;

pub type Lines = BTreeSet<String>;

const WRITE: &str = "PGWAKE_WRITE_DOCS=1 cargo test --test more promises::";

/// Fails unless the snapshot of this name has exactly the offered lines.
pub fn assert_listed(name: &str, offered: &Lines) {
    let path = format!("{}/tests/promises/interface/{name}.txt", env!("CARGO_MANIFEST_DIR"));
    if std::env::var_os("PGWAKE_WRITE_DOCS").is_some() {
        let lines: String = offered.iter().map(|line| format!("{line}\n")).collect();
        fs::write(&path, lines).unwrap();
    }
    let listed: Lines = fs::read_to_string(&path).unwrap().lines().map(str::to_owned).collect();
    let gone = Vec::from_iter(listed.difference(offered));
    let new = Vec::from_iter(offered.difference(&listed));
    assert!(
        gone.is_empty() && new.is_empty(),
        "{path} is out of date; write it again with: {WRITE}\ngone: {gone:#?}\nnew: {new:#?}"
    );
}
