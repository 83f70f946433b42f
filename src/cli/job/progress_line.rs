//! A line on standard error that counts the jobs of an action or a long read, if that is a terminal.

use std::io::{IsTerminal, Write, stderr};

use parking_lot::Mutex;

use crate::text::{count, counted};

#[derive(Default)]
pub(super) struct ProgressLine(Mutex<Option<Line>>);

struct Line {
    jobs: u64,
    /// Characters that are on the terminal.
    width: usize,
}

impl ProgressLine {
    pub(super) fn begin(&self, handled: u64, jobs: u64) {
        if stderr().is_terminal() {
            *self.0.lock() = Some(Line { jobs, width: 0 });
            self.show(handled);
        }
    }

    pub(super) fn show(&self, handled: u64) {
        if let Some(line) = &mut *self.0.lock() {
            let text = format!("{} of {}", count(handled), counted(line.jobs, "job"));
            line.width = text.len();
            write(&format!("\r{text}"));
        }
    }

    /// Erases the line, and stops counting.
    pub(super) fn end(&self) {
        if let Some(line) = self.0.lock().take() {
            // The terminal may have added ^C.
            write(&format!("\r{}\r", " ".repeat(line.width + 2)));
        }
    }
}

fn write(text: &str) {
    let _ = stderr().write_all(text.as_bytes());
}
