//! Demos and servers that leave the processor to each other.

use std::ops::Deref;

use pgwake::demo::{Demo, DemoOptions};
use pgwake::model::Fault;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio_postgres::Client;

use crate::support::figures::sized;
use crate::support::queue::{number, run};
use crate::support::{DEADLINE, premigrated, wait_until};

/// With more demos at once, their workers fall behind on a busy machine.
static TURNS: Semaphore = Semaphore::const_new(5);

/// A demo with few jobs.
pub fn options() -> DemoOptions {
    let usual = DemoOptions::default();
    DemoOptions { server: premigrated(), rate: sized(12.0, usual.rate), lesson_patience: DEADLINE, ..usual }
}

/// A demo that has waited for its turn.
pub struct Running {
    demo: Demo,
    _turn: SemaphorePermit<'static>,
}

impl Running {
    pub async fn start(options: DemoOptions) -> Self {
        let turn = TURNS.acquire().await.unwrap();
        Self { demo: Demo::start(options).await.expect("a demo"), _turn: turn }
    }

    pub async fn shutdown(self) {
        self.demo.shutdown().await.unwrap();
    }

    /// Crashes the doomed worker once it has jobs. Returns what the demo says about it.
    pub async fn crash_worker(&self, client: &Client) -> String {
        // Its jobs must not end before the crash, and no other worker may be kept busy with such jobs.
        let prolong = r#"create function prolong() returns trigger language plpgsql as
                           $$ begin new.payload = '{"ms": 600000}'; return new; end $$;
                         create trigger prolong before update on pgwake.jobs for each row
                           when (old.status = 'ready' and new.locked_by = 'doomed-1') execute function prolong()"#;
        run(client, prolong).await;
        let add = r#"select pgwake.enqueue('mail', '{"ms": 400}') from generate_series(1, 20)
                     where (select count(*) from pgwake.jobs where status = 'ready' and run_at <= now()) < 6"#;
        let running =
            "select count(*) from pgwake.jobs where payload ->> 'ms' = '600000' and locked_by = 'doomed-1'";
        let reported = "select count(*) from pgwake.workers where name = 'doomed-1' and ledger = 'jobs'";
        wait_until("the doomed worker has jobs", DEADLINE, async || {
            (number(client, reported).await > 0).then_some(())?;
            run(client, add).await;
            (number(client, running).await > 0).then_some(())
        })
        .await;
        let said = self.inject(Fault::CrashWorker).await.unwrap();
        run(client, r#"update pgwake.jobs set payload = '{"ms": 1}' where locked_by = 'doomed-1'"#).await;
        said
    }
}

impl Deref for Running {
    type Target = Demo;

    fn deref(&self) -> &Demo {
        &self.demo
    }
}
