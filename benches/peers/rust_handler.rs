//! pgwake's worker with a handler in Rust, for the benchmark of wake-ups. It prints a line when a job starts.

use std::sync::Arc;

use pgwake::config::WorkerSettings;
use pgwake::model::Event;
use pgwake::postgres::{Conninfo, Options};
use pgwake::queue::Job;
use pgwake::queue::profile::builtin;
use pgwake::worker::{self, Handler, HandlerError, Setup, Stop};

struct ReportStart;

impl Handler for ReportStart {
    async fn handle(&self, _: Job) -> Result<(), HandlerError> {
        println!("started");
        Ok(())
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let setup = Setup {
        name: worker::unique_name(),
        conninfo: Conninfo::resolve(&Options::default(), &|name| std::env::var(name).ok())?,
        profiles: vec![builtin("jobs").ok_or("the profile jobs is built in")??],
        settings: WorkerSettings { eager: true, ..WorkerSettings::default() },
        until_empty: false,
    };
    let (_stop, stopped) = Stop::new();
    worker::run(setup, ReportStart, None, Arc::new(|_: Event| ()), stopped).await?;
    Ok(())
}
