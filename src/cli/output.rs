//! Writes results to standard output, and warnings to standard error.

use std::io::IsTerminal;

use parking_lot::Mutex;

use super::{Failure, Outcome, print_err};

pub(super) fn print_warnings(lines: &[String]) {
    for line in lines {
        print_err(format_args!("pgwake: warning: {line}"));
    }
}

/// The warnings that wait for the end of a dashboard. `None` while standard error can be seen.
static HELD: Mutex<Option<Vec<String>>> = Mutex::new(None);

pub(super) fn warn_when_visible(line: &str) {
    match &mut *HELD.lock() {
        Some(held) => held.push(line.to_owned()),
        None => print_warnings(&[line.to_owned()]),
    }
}

/// Holds warnings back until it's dropped, if they would spoil the screen.
pub(super) struct HeldWarnings;

impl HeldWarnings {
    pub(super) fn begin() -> Self {
        *HELD.lock() = std::io::stderr().is_terminal().then(Vec::new);
        Self
    }
}

impl Drop for HeldWarnings {
    fn drop(&mut self) {
        print_warnings(&HELD.lock().take().unwrap_or_default());
    }
}

/// Writes to standard output. It's fine if the reader has gone away (`| head`, a closed terminal).
pub(super) fn print(text: &str) -> Outcome {
    print_to_reader(text).map(drop)
}

/// Writes to standard output, and returns whether anybody still reads it.
pub(super) fn print_to_reader(text: &str) -> Result<bool, Failure> {
    use std::io::Write;
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => Ok(true),
        Err(e) if e.kind() == std::io::ErrorKind::BrokenPipe || crate::tui::terminal::is_closed(&out) => {
            Ok(false)
        }
        Err(e) => Err(Failure::failed(format!("can't write to standard output: {e}"))),
    }
}
