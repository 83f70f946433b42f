//! Part `traffic`: the bytes between an untouched dashboard and its server, in both directions.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use crate::server::MANY_LEASES;
use crate::site::{ROLES, Site, conninfo};
use crate::terminal::Running;

/// Time for the first reads, which aren't counted.
const START: Duration = Duration::from_secs(8);
const WATCHED: Duration = Duration::from_secs(60);
const MORE_QUEUES: &str = "select pgwake.create_queue('q' || i) from generate_series(1, 48) i";

pub async fn all() {
    let scenes =
        [("idle", ""), ("50 empty queues", MORE_QUEUES), ("10,000 leases and 500 workers", MANY_LEASES)];
    let site = Site::start().await;
    let mut watched = Vec::new();
    for (at, (what, sql)) in scenes.into_iter().enumerate() {
        let database = format!("scene_{at}");
        site.create(&database).await;
        site.run(&database, sql).await;
        for role in ROLES {
            watched.push((
                format!("{what}, as {role}"),
                site.another_relay().await,
                database.clone(),
                role,
            ));
        }
    }
    let mut dashboards = Vec::new();
    for (_, relay, database, role) in &watched {
        let mut running = Running::start(&[&conninfo(relay, role, database)]);
        running.wait("a verdict", |text| text.contains("sampled"));
        // Many queues begin with a list to choose from.
        running.press("\x1b", "the Overview", |text| text.contains("Oldest ready"));
        dashboards.push(running);
    }
    sleep(START).await;
    watched.iter().for_each(|(_, relay, ..)| _ = relay.take_bytes());
    let began = Instant::now();
    sleep(WATCHED).await;
    for (what, relay, ..) in &watched {
        let per_second = relay.take_bytes() as f64 / began.elapsed().as_secs_f64();
        println!("traffic, {what}: {:.1} kB/s", per_second / 1e3);
    }
}
