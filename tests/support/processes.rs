//! Looks at other processes, on Linux and on macOS.

use std::fmt::Display;
use std::process::Command;
use std::time::Duration;

fn output(program: &str, args: &[&str]) -> String {
    let out = Command::new(program).args(args).output().expect(program);
    String::from_utf8_lossy(&out.stdout).trim().to_owned()
}

/// `Z` is a zombie, `T` is stopped, and `t` is held by `tests/stalls/run`. `None` if the process is gone.
pub fn state_of(pid: impl Display) -> Option<char> {
    output("ps", &["-o", "state=", "-p", &pid.to_string()]).chars().next()
}

/// A zombie still has a pid, but doesn't count as alive.
pub fn lives(pid: impl Display) -> bool {
    state_of(pid).is_some_and(|state| state != 'Z')
}

pub fn children_of(pid: u32) -> Vec<String> {
    output("pgrep", &["-P", &pid.to_string()]).lines().map(str::to_owned).collect()
}

/// The CPU time that a process has used so far.
pub fn busy(pid: u32) -> Duration {
    // On Linux, ps gives only whole seconds.
    if cfg!(target_os = "linux") {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).expect("a living process");
        let fields: Vec<&str> = stat.rsplit(')').next().unwrap().split_whitespace().collect();
        let ticks = fields[11].parse::<u64>().unwrap() + fields[12].parse::<u64>().unwrap();
        return Duration::from_millis(ticks * 10);
    }
    let time = output("ps", &["-o", "time=", "-p", &pid.to_string()]);
    let (minutes, seconds) = time.split_once(':').expect("a living process");
    Duration::from_secs_f64(minutes.parse::<f64>().unwrap() * 60.0 + seconds.parse::<f64>().unwrap())
}
