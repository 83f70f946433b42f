//! Tests against real queue libraries. The figures that pgwake shows without any options must match the library's own
//! counts. Then pgwake releases a killed worker's job, and the library's worker must run it exactly once more.
//! For some libraries, every action is also compared with the library's own operation.
//! Last, the library must still work after every statement that `doctor` prints for its tables.
//! Run them with `tests/libraries/run [--million] [--newest] [NAME[@RELEASE]…]`.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod actions;
#[path = "../support/advice.rs"]
mod advice;
mod database;
mod doctor;
mod driver;
mod jobs;
mod million;
mod older;
mod postpone;
#[path = "../support/program.rs"]
mod program;
mod rows;
mod search;
mod undo;
mod unknowns;
mod wakeups;
mod workers;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use database::Databases;
use driver::Driver;
use jobs::Job;
use pgwake::demo::{Options, Server};
use serde_json::Value;

/// The checks of one library, with their results.
struct Row {
    name: String,
    found: Vec<(&'static str, Result<String, String>)>,
}

#[derive(Clone, Copy)]
struct Wanted {
    million: bool,
    newest: bool,
}

fn main() -> ExitCode {
    let (flags, mut names): (Vec<String>, Vec<String>) =
        std::env::args().skip(1).partition(|a| a.starts_with("--"));
    let mut known = driver::all();
    known.extend(workers::WORKERS.map(str::to_owned));
    known.extend(older::RELEASES.iter().map(|name| name.to_string()));
    if let Some(unknown) = names.iter().find(|n| !known.iter().any(|k| k == older::split(n).0)) {
        eprintln!("no driver {unknown}; there are: {}", known.join(", "));
        return ExitCode::from(2);
    }
    let has = |flag: &str| flags.iter().any(|f| f == flag);
    let wanted = Wanted { million: has("--million"), newest: has("--newest") };
    if names.is_empty() {
        names = known.into_iter().filter(|name| !wanted.newest || driver::has_registry(name)).collect();
    }
    let password = format!("{:032x}", fastrand::u128(..));
    let options = Options { password: Some(password.clone()), ..Options::default() };
    let server = Server::start(options).expect("a throwaway server");
    let home = std::env::var_os("LIBRARIES_HOME")
        .map_or_else(|| std::env::temp_dir().join("pgwake-peers"), PathBuf::from);
    // What was the newest release last time may not be so now.
    let fresh = wanted.newest.then(|| tempfile::tempdir().expect("a folder"));
    let home = fresh.as_ref().map_or(home, |folder| folder.path().to_owned());
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let mut rows = Vec::new();
    for name in names {
        eprintln!("== {name}");
        let mut row = Row { name: name.clone(), found: Vec::new() };
        let outcome = one(&name, &home, (&server, &password), &runtime, wanted, &mut row);
        if let Err(e) = outcome {
            row.found.push(("stopped", Err(e)));
        }
        for (what, outcome) in &row.found {
            match outcome {
                Ok(text) => eprintln!("   ✔ {what}: {text}"),
                Err(text) => eprintln!("   ✖ {what}: {text}"),
            }
        }
        rows.push(row);
    }
    println!("{:<24} result", "library");
    for row in &rows {
        let bad: Vec<&str> = row.found.iter().filter(|(_, o)| o.is_err()).map(|(w, _)| *w).collect();
        let good = row.found.len() - bad.len();
        let end = if bad.is_empty() { String::new() } else { format!(", FAILED: {}", bad.join(", ")) };
        println!("{:<24} {good} of {} hold{end}", row.name, row.found.len());
    }
    let failed = rows.iter().any(|r| r.found.iter().any(|(_, o)| o.is_err()));
    if failed { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

fn one(
    name: &str,
    home: &Path,
    (server, password): (&Server, &str),
    runtime: &tokio::runtime::Runtime,
    wanted: Wanted,
    row: &mut Row,
) -> Result<(), String> {
    let databases = Databases { server, password };
    let database = runtime.block_on(databases.create(&name.replace(['-', '.', '@'], "_"), "template1"))?;
    let conninfo = database.conninfo.clone();
    if workers::WORKERS.contains(&name) {
        let outcome = runtime.block_on(workers::judge(name, &home.join(name), &database.url));
        row.found.push(("jobs while nobody listened", outcome));
        return Ok(());
    }
    let driver = Driver::install(name, home, wanted.newest, &database)?;
    if let Some(packages) = driver.packages() {
        row.found.push(("installed", Ok(packages)));
    }
    jobs::create_schema(&driver)?;
    let finished = jobs::finish(&driver)?;
    let (holders, held) = jobs::hold(&driver)?;
    // Some libraries' tables don't show which jobs are running.
    let tells = !finished["running"].is_null();
    if tells {
        row.found.push(("leases while the worker lives", leases_are(&conninfo, &held)));
    }
    drop(holders);
    let heard = runtime.block_on(wakeups::heard(&conninfo, || jobs::add_waiting(&driver).map(drop)));
    row.found.push(("wake-ups", heard));
    let own = jobs::counts(&driver)?;
    row.found.push(("counts as the library's own", counts_are(&conninfo, &own)));
    row.found
        .push(("columns and states", runtime.block_on(unknowns::are_listed(&conninfo, wanted.newest))));
    if search::LIBRARIES.contains(&name) {
        row.found.push(("search as the library's own", search::judge(&driver, &conninfo)));
    }
    let first = held.first().ok_or("nothing is held")?.id.clone();
    if tells {
        row.found.push(("leases of the killed worker", leases_are(&conninfo, &held)));
        if is_only_watched(name) {
            row.found.push(("release is refused", refuses(&conninfo, &first)));
        } else {
            is_released(&driver, &conninfo, &held, row)?;
        }
    } else {
        row.found.push(("leases are told to be unknown", unknown(&["job", "leases", "--json", &conninfo])));
        row.found.push((
            "release is refused",
            unknown(&["job", "release", "--live", "--yes", "-d", &conninfo, &first]),
        ));
    }
    let is_older = older::split(name).1.is_some();
    if is_older {
        row.found.push(("shown under the library's name", is_named(&conninfo, older::split(name).0)));
    }
    let has_own_actions = !actions::versions(older::split(name).0).is_empty();
    for version in if is_older && has_own_actions && !is_only_watched(name) {
        &["current"]
    } else {
        actions::versions(name)
    } {
        let outcome = runtime.block_on(actions::compare(&driver, &databases, version));
        row.found.push(("actions as the library's own", outcome));
    }
    if undo::LIBRARIES.contains(&name) {
        row.found.push(("jobs after an undo", runtime.block_on(undo::judge(name, &driver, &databases))));
    }
    if postpone::LIBRARIES.contains(&name) {
        row.found.push(("postponed jobs", runtime.block_on(postpone::judge(name, &driver, &databases))));
    }
    if let Some(library) = unknowns::ALTERED.iter().find(|library| library.name == name) {
        row.found.push((
            "a new column and state",
            runtime.block_on(unknowns::judge(library, &driver, &databases)),
        ));
    }
    if wanted.million && !is_older {
        row.found.push(("a million rows", runtime.block_on(million::judge(name, &conninfo))));
    }
    let followed = runtime.block_on(async {
        let statements = doctor::ask(name, &conninfo, wanted.million).await?;
        doctor::follow(&driver, &databases, &statements).await
    });
    row.found.push(("doctor's advice", followed));
    Ok(())
}

/// Whether pgwake offers no action for this release of a library.
fn is_only_watched(name: &str) -> bool {
    matches!(older::split(name), ("dbos", Some("1.14.0" | "2.10.0")))
}

/// Checks that the library's profile finds the queue without a warning, and that the server accepts every statement.
fn is_named(conninfo: &str, library: &str) -> Result<String, String> {
    let ran = program::run(&["profile", "check", library, "-d", conninfo], &[], "");
    let is_right = ran.code == 0 && ran.out.starts_with(&format!("{library}  ")) && ran.err.is_empty();
    if is_right { Ok(library.to_owned()) } else { Err(format!("{ran:?}")) }
}

/// Checks that a command fails with exit code 1 and an error message.
fn unknown(args: &[&str]) -> Result<String, String> {
    let ran = program::run(args, &[], "");
    let said = ran.err.trim().to_owned();
    if ran.code == 1 && !said.is_empty() { Ok(said) } else { Err(format!("exit {}: {said}", ran.code)) }
}

/// Checks that a running job can be released only once, and that the library's worker then runs it once more.
fn is_released(driver: &Driver, conninfo: &str, held: &[Job], row: &mut Row) -> Result<(), String> {
    let first = held.first().ok_or("nothing is held")?;
    row.found.push(("release", release(conninfo, &first.id)));
    row.found.push(("a second release does nothing", refuses(conninfo, &first.id)));
    let before = first.runs(driver);
    jobs::work_off(driver, &held[..1], held.len() - 1)?;
    let ran = first.runs(driver) - before;
    let once = if ran == 1 { Ok("once".to_owned()) } else { Err(format!("it ran {ran} times")) };
    row.found.push(("its own worker runs the released job", once));
    row.found.push(("the other stays held", leases_are(conninfo, &held[1..])));
    Ok(())
}

fn json(args: &[&str]) -> Result<Value, String> {
    let ran = program::run(args, &[], "");
    if ran.code != 0 {
        return Err(format!("{args:?}: exit {} {}", ran.code, ran.err));
    }
    serde_json::from_str(&ran.out).map_err(|e| format!("{e}: {}", ran.out))
}

/// A sample of the database's only queue, which pgwake must find without any options.
fn sample(conninfo: &str) -> Result<Value, String> {
    let status = json(&["status", "--json", conninfo])?;
    match status["queues"].as_array().map(Vec::as_slice) {
        Some([one]) => Ok(one.clone()),
        other => Err(format!("not one queue: {other:?}")),
    }
}

fn counts_are(conninfo: &str, own: &Value) -> Result<String, String> {
    let sample = sample(conninfo)?;
    for state in ["ready", "scheduled", "running", "failed"] {
        let shown = &sample[state];
        // A count that the library doesn't have must be unknown, not zero.
        let quality = if own[state].is_null() { "unknown" } else { "exact" };
        if shown["value"] != own[state] || shown["quality"] != quality {
            return Err(format!("{state}: the library says {}, shown is {shown}", own[state]));
        }
    }
    if sample["oldest_ready_job_age_seconds"]["value"]
        .as_f64()
        .is_none_or(|age| !(0.0..300.0).contains(&age))
    {
        return Err(format!("oldest ready: {}", sample["oldest_ready_job_age_seconds"]));
    }
    Ok(own.to_string())
}

fn leases_are(conninfo: &str, held: &[Job]) -> Result<String, String> {
    let leases = json(&["job", "leases", "--json", conninfo])?;
    let mut shown: Vec<String> = leases
        .as_array()
        .into_iter()
        .flatten()
        .map(|l| l["id"].as_str().unwrap_or_default().to_owned())
        .collect();
    let mut held: Vec<String> = held.iter().map(|job| job.id.clone()).collect();
    shown.sort();
    held.sort();
    if shown == held {
        Ok(format!("{} held", held.len()))
    } else {
        Err(format!("held {held:?}, shown {shown:?}"))
    }
}

fn release(conninfo: &str, id: &str) -> Result<String, String> {
    let ran = program::run(&["job", "release", "--live", "--yes", "-d", conninfo, id], &[], "");
    let said = format!("{}{}", ran.out, ran.err).trim().replace('\n', " · ");
    if ran.code == 0 { Ok(said) } else { Err(format!("exit {}: {said}", ran.code)) }
}

fn refuses(conninfo: &str, id: &str) -> Result<String, String> {
    let ran = program::run(&["job", "release", "--live", "--yes", "-d", conninfo, id], &[], "");
    let said = format!("{}{}", ran.out, ran.err).trim().replace('\n', " · ");
    if ran.code == 1 && !said.is_empty() { Ok(said) } else { Err(format!("exit {}: {said}", ran.code)) }
}
