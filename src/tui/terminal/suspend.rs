//! Ctrl-Z: suspending the program and resuming it.

use std::io::IsTerminal;

use rustix::process::{Signal, getpgrp, getpid, getsid, kill_current_process_group, kill_process};

/// Checks that a shell can resume this process after it was suspended.
pub fn may_stop() -> Result<(), &'static str> {
    // a shell with job control gives every job its own process group; without one, nothing would resume us
    match getsid(None) {
        Ok(session) if session != getpgrp() => Ok(()),
        _ => Err("no shell with job control could resume it"),
    }
}

/// Suspends the process group, as Ctrl-Z does, and returns once it was resumed. The whole group must stop, because the
/// shell also waits for a wrapper that started this process. This process handles SIGTSTP, so it gets a SIGSTOP, too.
pub fn stop() -> std::io::Result<()> {
    kill_current_process_group(Signal::TSTP)?;
    kill_process(getpid(), Signal::STOP)?;
    Ok(())
}

/// Whether this process ignores `signal`. Only Linux reports that. Elsewhere, a hangup counts as ignored unless the output is a
/// terminal, because `nohup` always sends the output somewhere else.
pub fn is_ignored(signal: i32) -> bool {
    let Ok(status) = std::fs::read_to_string("/proc/self/status") else {
        return signal == Signal::HUP.as_raw() && !std::io::stdout().is_terminal();
    };
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|m| u64::from_str_radix(m.trim(), 16).ok()).is_some_and(|m| m >> (signal - 1) & 1 == 1)
}
