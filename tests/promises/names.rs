//! Metrics with their labels, and the names that scripts and alert rules use.

use pgwake::diagnosis::FINDINGS;
use pgwake::diagnosis::figures::FIGURES;
use pgwake::export::metrics::FAMILIES;
use pgwake::queue::profile::BUILTIN;
use pgwake::tui::Themes;

use super::list::{Lines, assert_listed};
use crate::program::run;

#[test]
fn metrics_and_labels_are_listed() {
    let mut lines = Lines::new();
    for family in FAMILIES {
        lines.insert(format!("{}: {}", family.name, family.kind()));
        lines.extend(family.labels.iter().map(|label| format!("{}: label {label}", family.name)));
    }
    assert_listed("metrics", &lines);
}

#[test]
fn names_are_listed() {
    let mut lines = Lines::new();
    lines.extend(FINDINGS.iter().map(|finding| format!("alert {}", finding.name)));
    lines.extend(FIGURES.iter().map(|figure| format!("figure of check {}", figure.name)));
    lines.extend(BUILTIN.iter().map(|(name, _)| format!("profile {name}")));
    lines.extend(Themes::built_in().names().map(|name| format!("theme {name}")));
    for (kind, command) in [("drill", "drill"), ("lesson", "demo")] {
        let listing = run(&[command, "--list"], &[], "").out;
        let names =
            listing.lines().filter_map(|line| line.split(' ').next()).filter(|name| !name.is_empty());
        lines.extend(names.map(|name| format!("{kind} {name}")));
    }
    assert_listed("names", &lines);
}
