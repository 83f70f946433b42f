//! Keeps the end of a command's outputs.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt};

use super::passwords::PASSWORDS;
use crate::text::clean_block;
use crate::text::error::hide_sure_secrets;

/// Bytes that are stored and shown.
const SHOWN: usize = 1900;
/// Bytes that are kept, so that a secret at the start of what's shown still has its name.
const KEPT: usize = 16_384;

/// The last [`KEPT`] bytes of an output.
pub(crate) type Tail = Arc<Mutex<VecDeque<u8>>>;

#[derive(Clone, Default)]
pub(crate) struct Output {
    pub stdout: Tail,
    pub stderr: Tail,
}

tokio::task_local! {
    /// Where a trial gets the output of its job.
    pub(crate) static TRIAL_OUTPUT: Output;
}

/// The last [`SHOWN`] bytes, clean and without what's surely a secret.
pub(super) fn text_of(tail: &Tail) -> String {
    let bytes: Vec<u8> = tail.lock().iter().copied().collect();
    let text = String::from_utf8_lossy(&bytes);
    let text = PASSWORDS
        .try_with(|passwords| passwords.hide(&text))
        .unwrap_or_else(|_| hide_sure_secrets(&text, &[]));
    // Cleaning cuts off the end of a long text, and its marks make a text longer.
    last_part(clean_block(last_part(&text)).trim()).to_owned()
}

fn last_part(text: &str) -> &str {
    &text[text.ceil_char_boundary(text.len().saturating_sub(SHOWN))..]
}

pub(super) async fn read_tail(mut from: impl AsyncRead + Unpin, tail: Tail) {
    let mut buffer = [0; 4096];
    while let Ok(n @ 1..) = from.read(&mut buffer).await {
        let mut tail = tail.lock();
        tail.extend(&buffer[..n]);
        let surplus = tail.len().saturating_sub(KEPT);
        tail.drain(..surplus);
    }
}
