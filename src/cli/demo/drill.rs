//! `pgwake drill`: injects faults and checks that the queue keeps its promises.

use std::path::PathBuf;

use clap::Args;
use serde::Serialize;

use crate::cli::signals::QuitSignals;
use crate::cli::{Connect, Failure, Outcome, block_on, print};
use crate::config::Thresholds;
use crate::demo::Options;
use crate::demo::drill::{self, DrillOptions, Report};
use crate::text::hang;

#[derive(Debug, Args)]
pub struct DrillArgs {
    /// Names of drills, or "all".
    #[arg(default_value = "all")]
    pub names: Vec<String>,
    /// List the drills without running them.
    #[arg(long)]
    pub list: bool,
    /// Folder with the PostgreSQL server programs.
    #[arg(long, value_name = "DIR")]
    pub pg_bin: Option<PathBuf>,
    /// Print JSON.
    #[arg(long)]
    pub json: bool,
}

#[derive(Serialize)]
struct Summary {
    held: bool,
    run: usize,
    recovery_p95_s: Option<f64>,
    recovery_limit_s: f64,
    drills: Vec<serde_json::Value>,
}

pub(in crate::cli) fn run(connect: &Connect, args: DrillArgs) -> Outcome {
    let chosen = drill::find_drills(&args.names).map_err(Failure::usage)?;
    if args.list {
        return print(&chosen.iter().map(|d| describe_drill(d)).collect::<String>());
    }
    let options = [&connect.host, &connect.port, &connect.user, &connect.dbname];
    if options.into_iter().any(Option::is_some) {
        return Err(Failure::usage("drills always run on a throwaway server; leave out the connection"));
    }
    let json = args.json;
    let each = |r: &Report| {
        if !json {
            // Keep running the drills if printing fails: the exit code still matters.
            let _ = print(&report_text(r));
        }
    };
    block_on(async {
        let mut ends = QuitSignals::new()?;
        let server = Options { pg_bin: args.pg_bin.clone(), ..Options::default() };
        let options = DrillOptions { server, ..DrillOptions::default() };
        let reports = tokio::select! {
            reports = drill::run(&chosen, &options, each) => reports?,
            name = ends.next() => return Err(Failure::failed(format!("stopped by {name}"))),
        };
        summarize(&reports, json)
    })
}

/// Prints the summary. Fails if a drill failed or the p95 recovery time exceeds its limit.
fn summarize(reports: &[Report], json: bool) -> Outcome {
    let limit = Thresholds::default().recovery_p95_s;
    let p95 = drill::recovery_p95(reports);
    let mut broken: Vec<&str> = reports.iter().filter(|r| !r.held()).map(|r| r.name).collect();
    if p95.is_some_and(|p95| p95 > limit) {
        broken.push("the recovery time");
    }
    let run = reports.len();
    if json {
        let held = broken.is_empty();
        let drills = reports.iter().map(report_json).collect();
        let whole = Summary { held, run, recovery_p95_s: p95, recovery_limit_s: limit, drills };
        let text = serde_json::to_string_pretty(&whole)?;
        print(&format!("{text}\n"))?;
    } else {
        let held = reports.iter().filter(|r| r.held()).count();
        let p95 = p95.map_or("nothing to recover from".to_owned(), |p| format!("p95 {p:.1} s"));
        print(&format!("{held} of {run} held; recovery {p95} (limit {limit:.0} s)\n"))?;
    }
    if !broken.is_empty() {
        return Err(Failure::failed(format!("broken: {}", broken.join(", "))));
    }
    Ok(())
}

fn report_json(report: &Report) -> serde_json::Value {
    let outcome = if report.held() { "held" } else { "broken" };
    let mut value = serde_json::json!(report);
    value["outcome"] = outcome.into();
    value
}

fn describe_drill(d: &drill::Drill) -> String {
    let mut out = format!("{}\n", d.name);
    let mut line = |what: &str, text: &str| out.push_str(&labelled(what, text));
    line("breaks:", d.breaks);
    line("promise:", d.promise);
    out
}

fn report_text(r: &Report) -> String {
    let verdict = if r.held() { "held" } else { "BROKEN" };
    let mut out = format!("{verdict:<7} {}  {:.1} s\n", r.name, r.took_s);
    let mut line = |what: &str, text: &str| out.push_str(&labelled(what, text));
    line("breaks:", r.breaks);
    line("promise:", r.promise);
    if !r.evidence.is_empty() {
        line("evidence:", &r.evidence.join("; "));
    }
    if !r.recoveries_s.is_empty() {
        let times: Vec<String> = r.recoveries_s.iter().map(|s| format!("{s:.2} s")).collect();
        line("recovery:", &times.join(", "));
    }
    for broken in &r.broken {
        line("broken:", broken);
    }
    out
}

const CELLS: usize = 80;

fn labelled(what: &str, text: &str) -> String {
    hang(&format!("  {what:<10}"), text, CELLS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(broken: &[&str], recovery_s: f64) -> Report {
        let broken = broken.iter().map(|part| (*part).to_owned()).collect();
        Report { name: "poison", broken, recoveries_s: vec![recovery_s], ..Report::default() }
    }

    #[test]
    fn a_broken_promise_and_a_late_recovery_are_failures() {
        for json in [false, true] {
            assert!(summarize(&[report(&[], 1.0)], json).is_ok());
            for (reports, word) in [
                (vec![report(&[], 1.0), report(&["a job ran twice"], 1.0)], "broken: poison"),
                (vec![report(&[], 61.0)], "broken: the recovery time"),
            ] {
                let failure = summarize(&reports, json).unwrap_err();
                assert_eq!(failure.code, 1);
                assert!(failure.line.starts_with(word), "{}", failure.line);
            }
        }
    }
}
