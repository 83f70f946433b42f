//! Reads standard input, and checks its lines.

use std::io::{BufRead, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::text::decoded;

/// One read of this size empties a pipe.
const PIPE_BYTES: usize = 64 << 10;

pub(super) struct Chunk {
    pub bytes: Vec<u8>,
    pub read_at: Instant,
}

/// Reads standard input on a thread. After a stop it empties the pipe once more, because a producer takes those lines
/// for delivered.
pub(super) fn read_input(is_stopped: Arc<AtomicBool>) -> mpsc::Receiver<std::io::Result<Chunk>> {
    let (sender, chunks) = mpsc::channel(1);
    std::thread::spawn(move || {
        let mut stdin = std::io::stdin().lock();
        // The search for a byte order mark would hold back a first line of two bytes.
        let is_plain = stdin.fill_buf().is_ok_and(|start| start.first().is_none_or(u8::is_ascii));
        let mut input: Box<dyn Read> = if is_plain { Box::new(stdin) } else { Box::new(decoded(stdin)) };
        let mut buffer = vec![0; PIPE_BYTES];
        loop {
            let is_last = is_stopped.load(Ordering::Relaxed);
            let chunk = match input.read(&mut buffer) {
                Ok(0) => break,
                Err(e) if e.kind() == std::io::ErrorKind::Interrupted => continue,
                read => {
                    read.map(|bytes| Chunk { bytes: buffer[..bytes].to_vec(), read_at: Instant::now() })
                }
            };
            if sender.blocking_send(chunk).is_err() || is_last {
                break;
            }
        }
    });
    chunks
}

/// `None` for an empty line.
pub(super) fn parse_line(bytes: &[u8]) -> Result<Option<String>, String> {
    let line = str::from_utf8(bytes).map_err(|_| "this isn't UTF-8; save it as UTF-8")?;
    if line.trim().is_empty() {
        return Ok(None);
    }
    let payload = line.trim_end_matches(['\r', '\n']);
    check_json(payload)?;
    Ok(Some(payload.to_owned()))
}

pub(super) fn check_json(text: &str) -> Result<(), String> {
    serde_json::from_str::<serde::de::IgnoredAny>(text).map(drop).map_err(|e| format!("not JSON: {e}"))
}
