//! Part `far`: how long `check` takes on an idle queue over a slow link.

use std::time::{Duration, Instant};

use tokio::process::Command;

use crate::measures::{ms, quantile};
use crate::site::{ROLES, Site, conninfo};
use crate::{library, program};

const ROUND_TRIP: Duration = Duration::from_millis(100);
const RUNS: usize = 3;

pub async fn all() {
    let site = Site::start().await;
    site.create("own").await;
    site.create("oban").await;
    let only_oban = "truncate oban_jobs; grant select on all tables in schema public to watcher;
                     drop schema pgwake cascade; create schema pgwake";
    site.run("oban", &format!("{}; {only_oban}", library::TABLE)).await;
    let relay = site.far_relay(ROUND_TRIP).await;
    for database in ["own", "oban"] {
        for role in ROLES {
            let mut times = Vec::new();
            for _ in 0..RUNS {
                let began = Instant::now();
                let arguments = ["check", &conninfo(&relay, role, database), "--timeout", "30s"];
                let checked = Command::new(program::path()).args(arguments).output().await.unwrap();
                assert!(checked.status.success(), "{checked:?}");
                times.push(began.elapsed());
            }
            let seconds = quantile(&ms(times), 0.5) / 1e3;
            println!("check over a link of {ROUND_TRIP:?}, {database} tables, as {role}: {seconds:.1} s");
        }
    }
}
