//! Copies through tmux, which by default ignores a program's request to set the clipboard (manual: "set-clipboard").

use std::io::{self, Write};
use std::process::{Command, Stdio};

/// Gives the text to the tmux that this program runs in, if any. Returns advice if tmux may have dropped the copy.
pub(crate) fn copy_through_tmux(text: &str) -> Option<&'static str> {
    let is_local = std::env::var_os("TMUX").is_some_and(|socket| !socket.is_empty());
    if is_local && load_buffer(text).unwrap_or(false) {
        return None;
    }
    // Over SSH, only the terminal's name shows tmux.
    let term = std::env::var("TERM").unwrap_or_default();
    let may_be_dropped = is_local || term.starts_with("tmux") || term.starts_with("screen");
    may_be_dropped.then_some("a copy gets through tmux only after: tmux set -g set-clipboard on")
}

fn load_buffer(text: &str) -> io::Result<bool> {
    let mut tmux = Command::new("tmux")
        .args(["load-buffer", "-w", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    let is_written = tmux.stdin.take().is_some_and(|mut input| input.write_all(text.as_bytes()).is_ok());
    Ok(tmux.wait()?.success() && is_written)
}
