//! Runs a command on a Tokio runtime, and ends that runtime.

use std::time::Duration;

use super::{Failure, Outcome};

/// Builds a single-threaded runtime, which is enough because commands mostly wait for I/O.
pub(super) fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(Failure::failed)
}

/// How long runtime shutdown waits for blocking threads. Resolving an unknown host name can take many seconds.
const THREADS_END: Duration = Duration::from_millis(100);

pub(super) fn block_on(command: impl Future<Output = Outcome>) -> Outcome {
    run_to_end(command)?
}

pub(super) fn run_to_end<T>(run: impl Future<Output = T>) -> Result<T, Failure> {
    let runtime = runtime()?;
    let done = runtime.block_on(run);
    end_runtime(runtime);
    Ok(done)
}

pub(super) fn end_runtime(runtime: tokio::runtime::Runtime) {
    runtime.block_on(crate::postgres::let_sessions_end());
    runtime.shutdown_timeout(THREADS_END);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_that_hangs_does_not_keep_a_command_from_its_end() {
        let (let_go, held) = std::sync::mpsc::channel::<()>();
        let (begins, has_begun) = tokio::sync::oneshot::channel();
        let outcome = block_on(async {
            tokio::task::spawn_blocking(move || {
                begins.send(()).unwrap();
                held.recv_timeout(Duration::from_secs(60))
            });
            has_begun.await.unwrap();
            Ok(())
        });
        assert!(outcome.is_ok());
        assert!(let_go.send(()).is_ok(), "the thread still hangs");
    }
}
