//! A small `sh` process that stops the server and removes its folder as soon as this process is gone.
//!
//! Destructors don't run after SIGKILL or an abort. But the kernel always closes this process's end of a pipe, and the
//! shell waits at the other end.

use std::io::{self, PipeWriter};
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::Duration;

use super::process::{User, background, exit_within};

/// The reaper removes only a folder that contains this file.
pub(super) const MARKER: &str = "pgwake-throwaway";

/// `$1` is the folder, `$2` the marker.
///
/// The pid in `postmaster.pid` may have been reused. The script recognizes our postmaster by its working directory, the
/// data folder (without `/proc`, by its name). SIGCONT wakes a frozen postmaster, which kills hung children after 5 s.
/// A negative pid is `initdb`'s standalone backend. It exits once its files are gone, so the removal is retried.
const SCRIPT: &str = r#"
trap '' HUP INT TERM
while read -r _; do :; done
[ -f "$1/$2" ] || exit 0
data=$1/data
is_ours() {
    if [ -d /proc/self ]; then
        [ "/proc/$1/cwd" -ef "$data" ]
    else
        case $(ps -o comm= -p "$1") in *postgres*) return 0 ;; *) return 1 ;; esac
    fi
}
file=$data/postmaster.pid
pid=
[ -r "$file" ] && read -r pid <"$file"
case $pid in
'' | *[!0-9]*) ;;
*)
    is_ours "$pid" && kill -QUIT "$pid" && kill -CONT "$pid"
    n=0
    while [ -e "$file" ] && is_ours "$pid"; do
        n=$((n + 1))
        [ $n -eq 200 ] && kill -KILL "$pid" && break
        sleep 0.05
    done
    ;;
esac
n=0
while [ -e "$1" ] && [ $n -lt 100 ]; do
    rm -rf "$1" && [ ! -e "$1" ] && break
    n=$((n + 1))
    sleep 0.05
done
"#;

#[derive(Debug)]
pub(super) struct Reaper {
    child: Child,
    // closes on exec, so no child process can keep it open
    pipe: Option<PipeWriter>,
}

impl Reaper {
    /// Starts the shell as the server's user, so that it can do no more harm than the server could.
    pub(super) fn watch(folder: &Path, user: Option<&User>) -> io::Result<Self> {
        let (read, write) = io::pipe()?;
        let mut command = background(Path::new("/bin/sh"), user);
        command.args(["-c", SCRIPT, "pgwake-reaper"]).arg(folder).arg(MARKER);
        command.stdin(read).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(Self { child: command.spawn()?, pipe: Some(write) })
    }
}

impl Drop for Reaper {
    fn drop(&mut self) {
        drop(self.pipe.take());
        if let Ok(None) = exit_within(&mut self.child, Duration::from_secs(15)) {
            let _ = self.child.kill();
            let _ = self.child.wait();
        }
    }
}
