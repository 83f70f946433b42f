//! Part `fleet`: the table of 20 and of 200 databases on three servers. A tenth of them can't be reached.

use std::io::Write;
use std::net::TcpListener;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use crate::measures::{cpu, memory};
use crate::relay::{SILENT, STOPS};
use crate::site::{PASSWORD, ROLES, Site, conninfo};
use crate::terminal::Running;

const SERVERS: usize = 3;
const SIZES: [usize; 2] = [20, 200];
const WATCHED: Duration = Duration::from_secs(60);
/// The ways in which a database can't be reached, by the start of its name.
const REFUSED: &str = "refused_";
const WRONG_PASSWORD: &str = "locked_out_";
const OUTAGES: [&str; 4] = [STOPS, SILENT, REFUSED, WRONG_PASSWORD];
/// Faults that are timed, one after the other.
const FAULTS: usize = 3;
const FAULT: &str = "insert into pgwake.jobs (job_type, run_at) values ('mail', now() - interval '5 min')";

/// The name of database number `at`. Every tenth can't be reached.
fn name(at: usize) -> String {
    let kind = if at % 10 == 9 { OUTAGES[at / 10 % OUTAGES.len()] } else { "tenant_" };
    format!("{kind}{at:03}")
}

fn target(sites: &[Site], at: usize, role: &str) -> String {
    let (name, relay) = (name(at), &sites[at % SERVERS].relay);
    let mut text = conninfo(relay, role, &name);
    if name.starts_with(WRONG_PASSWORD) {
        text = text.replace(PASSWORD, "wrong");
    } else if name.starts_with(REFUSED) {
        let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        text = text.replace(&format!("port={}", relay.port), &format!("port={closed}"));
    }
    format!("[targets.{name}]\nconninfo = '{text}'\n")
}

pub async fn all() {
    let mut sites = Vec::new();
    for _ in 0..SERVERS {
        sites.push(Site::start().await);
    }
    for at in 0..SIZES[1] {
        sites[at % SERVERS].create(&name(at)).await;
    }
    for (size, role) in [(SIZES[0], ROLES[1]), (SIZES[1], ROLES[1]), (SIZES[1], ROLES[0])] {
        measure(&sites, size, role).await;
    }
}

/// The number between `before` and `after` on the screen.
fn number(screen: &str, before: &str, after: &str) -> Option<usize> {
    screen.split(before).skip(1).find_map(|rest| rest.split_once(after)?.0.parse().ok())
}

async fn measure(sites: &[Site], size: usize, role: &str) {
    let mut config = tempfile::NamedTempFile::new().unwrap();
    config.write_all((0..size).map(|at| target(sites, at, role)).collect::<String>().as_bytes()).unwrap();
    sites.iter().for_each(|site| site.relay.stop_answers(false));
    let reachable = size - size / 10;
    let healthy = |screen: &str| number(screen, "✔ ", " healthy").unwrap_or(0);

    let began = Instant::now();
    let running = Running::start(&["--fleet", "--config", config.path().to_str().unwrap()]);
    running.wait("the first rows", |screen| healthy(screen) > 0);
    let first_rows = began.elapsed();
    running.wait("all rows", |screen| !screen.contains("not read yet") && healthy(screen) >= reachable * 2);
    let all_rows = began.elapsed();

    sites.iter().for_each(|site| site.relay.stop_answers(true));
    sites.iter().for_each(|site| _ = site.relay.take_bytes());
    let (pid, began) = (running.pid(), Instant::now());
    let used = cpu(&pid);
    let (mut oldest, mut fewest) = (0, usize::MAX);
    while began.elapsed() < WATCHED {
        sleep(Duration::from_millis(250)).await;
        let screen = running.text();
        fewest = fewest.min(healthy(&screen));
        // Until a database that has stopped is named, its old figures count among the healthy ones.
        if healthy(&screen) <= reachable * 2 {
            oldest = oldest.max(number(&screen, "read within ", "s").expect("the age"));
        }
    }
    let seconds = began.elapsed().as_secs_f64();
    let share = (cpu(&pid) - used) / seconds;
    let bytes: u64 = sites.iter().map(|site| site.relay.take_bytes()).sum();
    let unread = number(&running.text(), "· ", " can't be read").unwrap_or(0);

    let mut slowest = Duration::ZERO;
    for at in 0..FAULTS {
        let (site, database) = (&sites[at % SERVERS], name(at));
        site.run(&database, FAULT).await;
        let is_named =
            |line: &str| line.contains(&format!("{database} / jobs")) && line.contains("no worker");
        slowest = slowest.max(running.wait("the fault", |screen| screen.lines().any(is_named)));
        site.run(&database, "delete from pgwake.jobs").await;
    }
    println!("fleet of {size} databases, as {role}, {unread} named as unreachable:");
    println!("  first rows after {first_rows:.2?}, all after {all_rows:.1?}");
    println!("  figures at most {oldest} s old, at least {fewest} of {} queues healthy", reachable * 2);
    println!("  a fault named after at most {slowest:.1?} ({FAULTS} faults)");
    println!("  {:.1} % of a core, at most {:.1} MiB", share * 100.0, memory(&pid, "VmHWM"));
    println!(
        "  {:.2} kB/s for each database that answers",
        bytes as f64 / seconds / reachable as f64 / 1e3
    );
}
