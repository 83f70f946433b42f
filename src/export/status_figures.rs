//! The figures and the types in the text of `status`, in the Overview's order and words.
//!
//! The done jobs and the five figures always have a line, and an unknown one says why. Anything else is left out if it's zero, or if
//! the queue can't have it.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::figure::figure;
use super::types::table;
use crate::diagnosis::figures::{Source, TABLE};
use crate::diagnosis::series::Curve;
use crate::diagnosis::{RareJobs, Watch};
use crate::model::{JobState, Reading, Sample, Trouble};
use crate::text::{age, ago, count, counted, fit, percent, rate};

const NAME: usize = 13;
const MOST_TYPES: usize = 20;

pub(super) fn figures(s: &Sample, watch: &Watch) -> String {
    let mut out = String::new();
    for (name, parts) in [
        ("done", done(s, watch)),
        ("queue", queue(s)),
        ("oldest ready", oldest(s, watch)),
        ("leases", leases(s)),
        ("claims", claims(s)),
        ("reconnects", reconnects(s, watch)),
    ] {
        let _ = writeln!(out, "  {} {}", fit(name, NAME), parts.join(" · "));
    }
    out
}

fn jobs(reading: &Reading<u64>, word: &str) -> String {
    figure(reading, |jobs| format!("{} {word}", reading.quality().digits(*jobs)))
}

/// A count beside a figure. If its read has failed, it says so, unless the figure has the same reason.
fn further_jobs(reading: &Reading<u64>, word: &str, beside: &Reading<u64>) -> Option<String> {
    match (reading.value(), reading.trouble()) {
        (Some(1..), _) => Some(jobs(reading, word)),
        (_, None | Some(Trouble::NotApplicable(_))) => None,
        (_, Some(why)) => (beside.trouble() != Some(why)).then(|| format!("{word} - ({why})")),
    }
}

fn done(s: &Sample, watch: &Watch) -> Vec<String> {
    if let Some(jobs) = RareJobs::of(s) {
        return vec![
            jobs.rate(),
            format!("last {}", ago((s.taken_at - jobs.last_success).as_seconds_f64())),
        ];
    }
    let per_second =
        |reading: &Reading<f64>, curve| reading.map(|last| watch.rate(s, curve).unwrap_or(*last));
    let mut parts = vec![figure(&per_second(&s.flow.done, Curve::Done), |jobs| rate(*jobs))];
    for (reading, curve, word) in
        [(&s.flow.failed, Curve::Failed, "fail"), (&s.flow.arrived, Curve::Arrived, "in")]
    {
        let reading = per_second(reading, curve);
        if reading.value() > Some(&0.0) {
            parts.push(figure(&reading, |jobs| format!("{} {word}", rate(*jobs))));
        }
    }
    parts
}

fn queue(s: &Sample) -> Vec<String> {
    let mut parts = vec![jobs(&s.counts.ready, "ready")];
    for row in TABLE {
        if let (Source::Jobs(read), Some(word)) = (row.source, row.word) {
            parts.extend(read(s).and_then(|reading| further_jobs(reading, word, &s.counts.ready)));
        }
    }
    if let Some(Some(seconds)) = s.next_scheduled.current() {
        parts.push(format!("next due in {}", age(*seconds)));
    }
    if let Some(share) = s.vitals.queue_usage.current().filter(|share| **share >= 0.005) {
        parts.push(format!("notify buffer {}", percent(*share)));
    }
    parts
}

fn oldest(s: &Sample, watch: &Watch) -> Vec<String> {
    let reading = &s.vitals.oldest_ready;
    let mut parts = vec![figure(reading, |seconds| seconds.map_or_else(|| "none".to_owned(), age))];
    if let Some(Some(_)) = reading.value() {
        parts
            .push(format!("limit {}", age(watch.facts(s).thresholds().oldest_ready_s).replace(".0s", "s")));
    }
    parts
}

fn leases(s: &Sample) -> Vec<String> {
    let running = s.shown_running();
    // Workers take the first due rows, and none of those is locked.
    let has_no_lock = s.row_locks.is_some() && running.current() == Some(&0);
    let mut parts = vec![if has_no_lock { "0 held".to_owned() } else { jobs(running, "held") }];
    parts.extend(further_jobs(&s.counts.expired, "expired", running));
    let alive = s.workers_alive();
    if alive.value().is_some() {
        parts.push(figure(&alive, |workers| format!("{} alive", counted(*workers as u64, "worker"))));
    }
    parts
}

fn claims(s: &Sample) -> Vec<String> {
    let (reported, estimate) = (&s.vitals.claim_success, &s.clients.claim_success);
    let show = |share: &Option<f64>| {
        share.map_or_else(|| "no claims".to_owned(), |it| format!("{} ok", percent(it)))
    };
    let mut parts = vec![match (estimate.current(), estimate.trouble()) {
        _ if reported.is_current() => figure(reported, show),
        (Some(None), _) => show(&None),
        (Some(share), _) => format!("~{} (from pg_stat_statements)", show(share)),
        _ if !s.ways.is_foreign => figure(reported, show),
        (None, Some(Trouble::NotApplicable(why))) => format!("- ({why})"),
        _ => "- (needs a longer look, as the dashboard has)".to_owned(),
    }];
    if let Some(claims) = s.clients.claims.current().filter(|claims| claims.per_second > 0.0) {
        parts.push(format!("~{:.1} claims/s", claims.per_second));
        parts.extend(claims.jobs_per_claim.map(|jobs| format!("~{jobs:.1} jobs per claim")));
    }
    parts
}

fn reconnects(s: &Sample, watch: &Watch) -> Vec<String> {
    let reported = figure(&s.vitals.reconnects, |n| count(u64::try_from(*n).unwrap_or(0)));
    let mut parts = Vec::new();
    match watch.queue(&s.queue).map(|queue| &queue.reconnects).filter(|seen| seen.of_workers > 0) {
        None => parts.push(reported),
        Some(seen) => {
            let mark = if seen.uncertain > 0 { "~" } else { "" };
            parts.push(format!("{mark}{} since pgwake started", count(seen.of_workers)));
            if s.vitals.reconnects.exact_value().is_some() {
                parts.push(format!("workers report {reported}"));
            }
        }
    }
    if let Some(Some(seconds)) = s.vitals.recovery_p95.current() {
        parts.push(format!("recovery takes {}", age(*seconds)));
    }
    parts
}

#[derive(Default)]
struct TypeRow {
    /// One for each of [`HEADS`].
    cells: [String; HEADS.len()],
    oldest_s: f64,
}

const HEADS: [&str; 4] = ["ready", "oldest", "running", "failed"];

/// The types with ready, running or failed jobs. Those that have waited longest come first.
pub(super) fn types(s: &Sample) -> String {
    if s.groups.is_unread() || s.ways.unrecorded.types {
        return String::new();
    }
    let mut by_name: BTreeMap<&str, TypeRow> = BTreeMap::new();
    let mut is_cut = false;
    for (state, column) in [(JobState::Ready, 0), (JobState::Running, 2), (JobState::Failed, 3)] {
        let Some(found) = s.groups.jobs_in(state).value() else { continue };
        is_cut |= found.may_miss_types();
        for of in found.types.iter().filter(|of| of.jobs > of.given_up) {
            let row = by_name.entry(&of.job_type).or_default();
            row.cells[column] = found.quality_of(&of.key).count(of.jobs - of.given_up).replace('≥', ">=");
            if let Some(seconds) = of.edge.filter(|_| state == JobState::Ready) {
                row.cells[1] =
                    format!("{}{}", found.quality_of_ages().mark(), age(seconds)).replace('≥', ">=");
                row.oldest_s = seconds;
            }
        }
    }
    if by_name.is_empty() {
        return String::new();
    }
    let mut all = Vec::from_iter(by_name);
    all.sort_by(|a, b| b.1.oldest_s.total_cmp(&a.1.oldest_s));
    let left_out = all.split_off(all.len().min(MOST_TYPES)).len();
    let used =
        Vec::from_iter((0..HEADS.len()).filter(|at| all.iter().any(|(_, row)| !row.cells[*at].is_empty())));
    let mut rows = vec![vec!["type".to_owned()]];
    rows[0].extend(used.iter().map(|at| HEADS[*at].to_owned()));
    for (name, row) in &all {
        let mut cells = vec![if name.is_empty() { "(no type)" } else { name }.to_owned()];
        cells.extend(used.iter().map(|at| row.cells[*at].clone()));
        rows.push(cells);
    }
    let mut out = format!("\n{}", table(&rows, "  "));
    if left_out > 0 {
        let _ =
            writeln!(out, "  and {}; pgwake job --types lists them", counted(left_out as u64, "more type"));
    } else if is_cut {
        out += "  not all jobs were read, so a type may be missing\n";
    }
    out
}
