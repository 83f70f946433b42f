//! Writes errors, warnings and the log file, always without passwords.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, Write};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::Duration;

use crate::config::{open_private_log, state_file};
use crate::model::BUILD;
use crate::text::error::hide_secrets;
use crate::text::{clean, without_secrets};

/// Writes a line to standard error. Write errors are ignored, because there is nowhere to report them.
pub(super) fn print_err(line: impl Display) {
    let _ = io::stderr().write_all(format!("{}\n", without_secrets(&line.to_string())).as_bytes());
}

/// Writes on its own thread. A terminal that blocks for a while (Ctrl-S, a hanging connection) must not keep a worker
/// from renewing its leases.
#[derive(Clone)]
pub(super) struct Writer(SyncSender<Box<dyn FnOnce() + Send>>);

impl Writer {
    /// Maximum lines buffered while the terminal blocks. Further lines are dropped.
    const BUFFER: usize = 10_000;
    /// How long `flush` waits for the terminal.
    const FLUSH: Duration = Duration::from_secs(1);

    pub(super) fn start() -> Self {
        let (sender, receiver) = sync_channel::<Box<dyn FnOnce() + Send>>(Self::BUFFER);
        std::thread::spawn(move || receiver.into_iter().for_each(|write| write()));
        Self(sender)
    }

    pub(super) fn write(&self, write: impl FnOnce() + Send + 'static) {
        let _ = self.0.try_send(Box::new(write));
    }

    /// Writes a timestamped line to standard error.
    pub(super) fn log(&self, line: String) {
        let now = chrono::Utc::now().format("%Y-%m-%dT%H:%M:%S%.3fZ");
        self.write(move || print_err(format_args!("{now} {line}")));
    }

    /// Waits until everything is written, or the terminal seems to be blocked.
    pub(super) fn flush(&self) {
        let (sender, written) = sync_channel(1);
        self.write(move || {
            let _ = sender.send(());
        });
        let _ = written.recv_timeout(Self::FLUSH);
    }
}

struct LogFile(File);

impl log::Log for LogFile {
    fn enabled(&self, metadata: &log::Metadata<'_>) -> bool {
        metadata.target().starts_with("pgwake")
    }

    fn log(&self, record: &log::Record<'_>) {
        if self.enabled(record.metadata()) {
            let now = chrono::Utc::now().format("%Y-%m-%dT%H:%M:%S%.6fZ");
            let text = clean(&without_secrets(&hide_secrets(&record.args().to_string())));
            let line = format!("{now} {:5} {}: {text}\n", record.level(), record.target());
            let _ = (&self.0).write_all(line.as_bytes());
        }
    }

    fn flush(&self) {}
}

/// Starts logging to `pgwake.log` in the state folder if `PGWAKE_LOG` is set, for instance to `debug`. Log lines on the
/// terminal would spoil the screen.
pub(super) fn start() {
    let Some(level) = std::env::var("PGWAKE_LOG").ok().and_then(|level| level.parse().ok()) else { return };
    let Some(Ok(file)) = state_file("pgwake.log").map(|path| open_private_log(&path)) else { return };
    if log::set_boxed_logger(Box::new(LogFile(file))).is_ok() {
        log::set_max_level(level);
        log::info!("started, version {BUILD}");
    }
}
