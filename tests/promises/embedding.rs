//! The embedding examples of earlier commits still compile, and run a job. Public items keep their paths.

use std::process::{Child, Command, ExitCode};

use rustix::process::{Pid, Signal, kill_process};

use super::stored::migrated;
use crate::support::{DEADLINE, wait_until};

const HELPER: &str = "PGWAKE_TEST_HELPER";

/// The example of the commit with this schema version.
struct OldExample<const VERSION: u8>;

/// The schema version of the commit whose example is in this module.
#[allow(dead_code, reason = "rustc misses a use in the type of an impl")]
const fn version(module: &str) -> u8 {
    if matches!(module.as_bytes(), [.., b'v', b'6']) { 6 } else { 14 }
}

/// The example's `main` is private, and its file must stay as it is. It calls `eprintln!` once, so this macro can
/// add a function there that calls `main`.
macro_rules! eprintln {
    ($($text:tt)*) => {{
        impl super::OldExample<{ super::version(module_path!()) }> {
            pub fn run() -> ExitCode {
                self::main()
            }
        }
        std::eprintln!($($text)*)
    }};
}

#[allow(unused_imports)]
#[rustfmt::skip]
#[path = "stored/7fc8fe51/items.rs"]
mod documented_items;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/17509d3e/items.rs"]
mod public_items;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/202ce220/items.rs"]
mod later_public_items;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/c9d01924/items.rs"]
mod public_items_of_c9d01924;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/28309c1e/items.rs"]
mod public_items_of_28309c1e;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/045be9c9/items.rs"]
mod public_items_of_045be9c9;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/e04fb778/items.rs"]
mod public_items_of_e04fb778;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/f6593e11/items.rs"]
mod public_items_of_f6593e11;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/d6536417/items.rs"]
mod public_items_of_d6536417;

#[allow(unused, clippy::all)]
#[rustfmt::skip]
#[path = "stored/9dc97e79/items.rs"]
mod public_items_of_9dc97e79;

// The later commits have the same example, byte for byte.
#[allow(non_local_definitions, clippy::all)]
#[rustfmt::skip]
#[path = "stored/bec89912/embed.rs"]
mod example_v14;

#[allow(non_local_definitions, clippy::all)]
#[rustfmt::skip]
#[path = "stored/b877bf0/embed.rs"]
mod example_v6;

#[test]
#[ignore = "a helper that another test runs in a process of its own"]
fn old_example_runs_until_ctrl_c() {
    match std::env::var(HELPER).as_deref() {
        Ok("6") => assert_eq!(OldExample::<6>::run(), ExitCode::SUCCESS),
        Ok("14") => assert_eq!(OldExample::<14>::run(), ExitCode::SUCCESS),
        _ => {}
    }
}

/// Kills the example if the test fails.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test]
async fn the_old_examples_run_a_job_and_stop_gracefully() {
    run_example("6").await;
    run_example("14").await;
}

async fn run_example(version: &str) {
    let db = migrated().await;
    let client = db.connect().await;
    client.batch_execute(r#"select pgwake.enqueue('greet', '{"name": "Ada"}')"#).await.unwrap();
    let output = tempfile::NamedTempFile::new().unwrap();
    // The example connects to its first argument, which the test runner takes for a filter that matches nothing.
    let child = Command::new(std::env::current_exe().unwrap())
        .args([db.conninfo(), "old_example_runs_until_ctrl_c", "--ignored", "--nocapture"])
        .env_clear()
        .env(HELPER, version)
        .stdout(output.reopen().unwrap())
        .spawn();
    let mut example = Running(child.unwrap());

    let done = "select from pgwake.jobs where status = 'done'";
    wait_until("the job is done", DEADLINE, async || client.query_opt(done, &[]).await.unwrap()).await;
    kill_process(Pid::from_child(&example.0), Signal::INT).unwrap();
    let status = wait_until("the example ends", DEADLINE, async || example.0.try_wait().unwrap()).await;

    let printed = std::fs::read_to_string(&output).unwrap();
    assert!(status.success(), "{printed}");
    assert!(printed.contains("job 1 (attempt 1): hello, Ada\n"), "{printed}");
    assert!(printed.contains("1 done, 0 failed attempts, 0 given back\n"), "{printed}");
}
