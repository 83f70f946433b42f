//! The demo of a fleet: a dozen databases on one throwaway server, two of them in trouble.

use std::sync::Arc;

use chrono::TimeDelta;
use tokio::task::{JoinSet, spawn_blocking};

use super::producers::{self, Controls, Producer};
use super::shared_server::{SharedServer, install_queues};
use super::{DemoError, Options, worker_settings};
use crate::model::Message;
use crate::postgres::{Conninfo, Purpose, Session};
use crate::queue::{self, profile::Profile};
use crate::worker::{self, Practice, Setup, Stop};

const TEMPLATE: &str = "queues";
const HEALTHY: [&str; 10] =
    ["billing_us", "crm", "mail", "reports", "search", "shop_1", "shop_2", "shop_3", "shop_4", "webhooks"];
/// Jobs arrive here, and no worker runs.
const WITHOUT_WORKER: &str = "billing_eu";
/// A session keeps the due jobs locked here.
const LOCKED: &str = "shop_5";
/// Jobs per second in each database.
const RATE: f64 = 2.0;

/// When it's dropped, or this process ends in any way, the server stops and its folder is removed.
pub(crate) struct FleetDemo {
    conninfo: Conninfo,
    tasks: JoinSet<()>,
    _stop: Stop,
    _locker: Session,
    server: SharedServer,
}

impl FleetDemo {
    /// Starts the server, and producers and workers on the current runtime.
    pub(crate) async fn start(mut options: Options) -> Result<Self, DemoError> {
        let profiles = [Profile::find("jobs")?, Profile::find("outbox")?];
        options.settings.push(("max_connections".to_owned(), "200".to_owned()));
        let server = SharedServer::start(options).await?;
        let (template, session) = server.create_queues(TEMPLATE, &profiles).await?;
        drop(session);
        let conninfo = template.with_database("postgres");
        let admin = Session::connect(&conninfo, Purpose::Command).await?;
        let (stop, stopped) = Stop::new();
        let (mut tasks, mut locker) = (JoinSet::new(), None);
        for name in HEALTHY.into_iter().chain([WITHOUT_WORKER, LOCKED]) {
            queue::copy_database(&admin, TEMPLATE, name).await?;
            let conninfo = template.with_database(name);
            let session = install_queues(&conninfo, &profiles).await?;
            if [WITHOUT_WORKER, LOCKED].contains(&name) {
                let (jobs, minutes) = if name == LOCKED { (200, 2) } else { (1_200, 4) };
                let producer = Producer::connect(&conninfo, &profiles).await?;
                producer.add_later(jobs, -TimeDelta::minutes(minutes)).await?;
            }
            if name == LOCKED {
                queue::lock_ready(&session).await?;
                locker = Some(session);
            } else {
                let controls = Arc::new(Controls { rate: RATE, ..Controls::default() });
                tasks.spawn(producers::produce(conninfo.clone(), profiles.clone(), controls, None));
            }
            let served = if name == WITHOUT_WORKER { &profiles[1..] } else { &profiles[..] };
            let setup = Setup {
                name: format!("{name}-1"),
                conninfo,
                profiles: served.to_vec(),
                settings: worker_settings(super::DemoOptions::default().fallback),
                until_empty: false,
            };
            let (handler, sink) = (Practice::Simulate { pace: 100 }, Arc::new(|_: Message| {}));
            let work = worker::run_with_messages(setup, handler, None, sink, stopped.clone());
            tasks.spawn(async { _ = work.await });
        }
        queue::drop_database(&admin, TEMPLATE).await?;
        Ok(Self { conninfo, tasks, _stop: stop, _locker: locker.ok_or(DemoError::Ending)?, server })
    }

    pub(crate) fn conninfo(&self) -> &Conninfo {
        &self.conninfo
    }

    pub(crate) async fn shutdown(mut self) -> Result<(), DemoError> {
        self.tasks.shutdown().await;
        if let Some(server) = self.server.take() {
            spawn_blocking(move || server.stop()).await??;
        }
        Ok(())
    }
}
