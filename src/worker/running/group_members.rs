//! Finds out whether a process group still has a process that can do something.

use std::path::Path;

use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process_group};

/// Zombies don't count. In a container, nobody may ever reap them.
pub(super) async fn has_living_member(group: Pid) -> bool {
    if test_kill_process_group(group) == Err(Errno::SRCH) {
        return false;
    }
    !tokio::task::spawn_blocking(move || has_only_zombies(group)).await.unwrap_or(false)
}

/// False if `/proc` shows no member, as on macOS.
fn has_only_zombies(group: Pid) -> bool {
    let mut has_zombie = false;
    for entry in std::fs::read_dir("/proc").into_iter().flatten().flatten() {
        match Process::read(&entry.path()) {
            Some(process) if process.group != group.as_raw_pid() => {}
            Some(process) if process.is_zombie => has_zombie = true,
            Some(_) => return false,
            None => {}
        }
    }
    has_zombie
}

struct Process {
    group: i32,
    is_zombie: bool,
}

impl Process {
    /// proc_pid_stat(5) lists the fields. The name before them may have any bytes.
    fn read(folder: &Path) -> Option<Self> {
        let stat = std::fs::read(folder.join("stat")).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        // The state is that of the first thread.
        let is_zombie = *fields.first()? == "Z" && *fields.get(17)? == "1";
        Some(Self { group: fields.get(2)?.parse().ok()?, is_zombie })
    }
}
