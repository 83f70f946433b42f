//! Problems found during the run, and the final report.

use std::sync::{Arc, Mutex};
use std::time::Instant;

/// Promises that broke during the run, before the final checks.
#[derive(Clone, Default)]
pub struct Trouble(Arc<Mutex<Vec<String>>>);

impl Trouble {
    pub fn add(&self, what: String) {
        say(&format!("BROKEN: {what}"));
        self.0.lock().unwrap().push(what);
    }

    pub fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

/// Prints a line with the time since the start.
pub fn say(line: &str) {
    static BEGAN: std::sync::OnceLock<Instant> = std::sync::OnceLock::new();
    println!("{:7.1} s  {line}", BEGAN.get_or_init(Instant::now).elapsed().as_secs_f64());
}

/// The final table. Facts only inform, while verdicts pass or fail.
#[derive(Default)]
pub struct Report {
    rows: Vec<(String, String, Option<bool>)>,
    evidence: Vec<String>,
}

impl Report {
    pub fn fact(&mut self, name: &str, value: impl Into<String>) {
        self.rows.push((name.to_owned(), value.into(), None));
    }

    pub fn verdict(&mut self, name: &str, value: impl Into<String>, held: bool) {
        self.rows.push((name.to_owned(), value.into(), Some(held)));
    }

    /// Adds lines to print below the table.
    pub fn evidence(&mut self, lines: Vec<String>) {
        self.evidence.extend(lines);
    }

    /// Prints the report. Returns whether all promises held.
    pub fn print(&self) -> bool {
        let wide = self.rows.iter().map(|r| r.0.chars().count()).max().unwrap_or(0);
        println!();
        for (name, value, held) in &self.rows {
            let mark = match held {
                None => "      ",
                Some(true) => "held  ",
                Some(false) => "BROKEN",
            };
            println!("{mark}  {name:wide$}  {value}");
        }
        for line in &self.evidence {
            println!("{line}");
        }
        let broken = self.rows.iter().filter(|r| r.2 == Some(false)).count();
        let verdicts = self.rows.iter().filter(|r| r.2.is_some()).count();
        println!("\n{verdicts} promises, {broken} broken");
        broken == 0
    }
}
