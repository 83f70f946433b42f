//! Writes results to standard output, and warnings to standard error.

use super::{Failure, Outcome, print_err};

pub(super) fn print_warnings(lines: &[String]) {
    for line in lines {
        print_err(format_args!("pgwake: warning: {line}"));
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
