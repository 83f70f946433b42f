//! Checks the time limits of the worker, connections, outages, the sampler and the dashboard:
//! `cargo bench --bench worker_limits [-- WORD…]`. With words, it runs only the tests whose names have one.
//!
//! The scenarios are tests. This program runs them one at a time, at full size and without optimization, and compares
//! the figures that they report (see `tests/support/figures.rs`) with the limits in `limits.rs`. Run it on a quiet
//! machine. The exit code is 1 if a limit was missed.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod limits;

use std::process::{Command, ExitCode};

use limits::{Limit, SCENARIOS, Scenario};

/// The result of a scenario's tests.
struct Run {
    passed: bool,
    output: String,
    /// One line for each value: the figure's name, a tab, and the value.
    figures: String,
}

fn live_tests() -> Command {
    let mut command = Command::new(env!("CARGO"));
    command
        .args(["test", "--locked", "--test", "live", "--test", "more", "--"])
        .current_dir(env!("CARGO_MANIFEST_DIR"));
    command
}

fn names_of_tests(scenario: &Scenario) -> Vec<String> {
    let listed = live_tests().args(["--list", scenario.tests]).output().expect("cargo");
    let folder = format!("{}::", scenario.folder);
    let mut names = Vec::new();
    for line in String::from_utf8_lossy(&listed.stdout).lines() {
        if scenario.folder.is_empty() || line.starts_with(&folder) {
            names.extend(line.strip_suffix(": test").map(str::to_owned));
        }
    }
    assert!(!names.is_empty(), "no test in {folder} has {:?} in its name: {listed:?}", scenario.tests);
    names
}

impl Run {
    fn start(scenario: &Scenario) -> Self {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        let ran = live_tests()
            .args(["--test-threads", "1", "--include-ignored", "--exact"])
            .args(names_of_tests(scenario))
            .env("PGWAKE_FIGURES", file.path())
            .output()
            .expect("cargo");
        Self {
            passed: ran.status.success(),
            output: String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat()).into_owned(),
            figures: std::fs::read_to_string(file.path()).unwrap(),
        }
    }

    /// The largest value of a figure, or `None` if no test reported it.
    fn worst(&self, figure: &str) -> Option<f64> {
        let values = self.figures.lines().filter_map(|line| line.strip_prefix(figure)?.strip_prefix('\t'));
        values.map(|value| value.parse().expect("a number")).reduce(f64::max)
    }
}

/// Prints a limit's line, and returns whether the limit held.
fn judge(limit: &Limit, worst: Option<f64>) -> bool {
    let Limit { figure, most, unit } = limit;
    let held = worst.is_some_and(|worst| worst <= *most);
    let measured = worst.map_or("not measured".to_owned(), |worst| format!("{worst:.1} {unit}"));
    println!("  {:<6}  {figure}: {measured}, limit {most} {unit}", if held { "held" } else { "MISSED" });
    held
}

fn main() -> ExitCode {
    // cargo adds flags of its own
    let words: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    let (mut limits, mut missed, mut failed) = (0, 0, 0);
    let mut has_match = false;
    for scenario in SCENARIOS {
        let name = format!("{} {}", scenario.folder, scenario.tests);
        if !words.is_empty() && !words.iter().any(|word| name.contains(word)) {
            continue;
        }
        has_match = true;
        println!("{}", name.trim());
        let run = Run::start(scenario);
        if run.passed && run.worst("skipped").is_some() {
            println!("  skipped: it needs a newer PostgreSQL");
            continue;
        }
        for limit in scenario.limits {
            limits += 1;
            missed += usize::from(!judge(limit, run.worst(limit.figure)));
        }
        if !run.passed {
            failed += 1;
            println!("  FAILED  {}", run.output.trim());
        }
    }
    if !has_match {
        eprintln!("worker_limits: no test matches {words:?}; benches/worker_limits/limits.rs lists them");
        return ExitCode::from(2);
    }
    println!("limits held: {} of {limits}; scenarios failed: {failed}", limits - missed);
    if missed + failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
