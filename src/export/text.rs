//! Samples as plain text, for `pgwake status` and `pgwake job leases`.

use std::collections::BTreeSet;
use std::fmt::Write;

use chrono::{DateTime, Utc};

use super::figure::figure;
use super::log::reconnect_text;
use super::status_figures;
use super::types::table;
use crate::diagnosis::Diagnosis;
use crate::diagnosis::{ShownFacts, Since, Timing, Verdict, Verdicts, Watch, is_server_wide};
use crate::model::{Lease, RowLocks, Sample, Server, WorkerRow};
use crate::text::{age, ago, counted};

pub(super) const DATE_AND_TIME: &str = "%Y-%m-%d %H:%M:%S UTC";

/// `since 03:07:12 UTC (5m02s)`, with the date if it's another day.
pub(super) fn since_text(since: Since, now: DateTime<Utc>) -> String {
    since.describe(&time_text(since.at, now), now)
}

pub(super) fn time_text(at: DateTime<Utc>, now: DateTime<Utc>) -> String {
    let format = if at.date_naive() == now.date_naive() { "%H:%M:%S UTC" } else { DATE_AND_TIME };
    at.format(format).to_string()
}

pub fn status(server: &Server, samples: &[Sample], tracker: &Watch) -> String {
    let mut out = String::new();
    let role = server.role.word();
    let behind = samples.first().and_then(|s| s.evidence.behind.current());
    let behind = behind.map_or_else(String::new, |b| format!(", {} behind its primary", age(*b)));
    let _ = writeln!(out, "{}  PG {} {role}{behind}", server.address, server.version);
    for unread in server.describe_unread() {
        let _ = writeln!(out, "! {unread}");
    }
    let mut notes = BTreeSet::new();
    for (at, s) in samples.iter().enumerate() {
        for worker in s.workers.value().into_iter().flatten().filter(|worker| worker.are_types_cut()) {
            let _ = writeln!(
                out,
                "! the list of types of worker {} is cut at {}",
                worker.name,
                WorkerRow::MOST_TYPES
            );
        }
        let found = tracker.diagnose(s);
        let is_guessed = server.queues.iter().any(|queue| queue.name == s.queue && queue.is_guessed);
        let guessed = if is_guessed { " (guessed, watching only)" } else { "" };
        let pending = if found.is_pending { " (pending)" } else { "" };
        let _ = writeln!(out, "\n{}{guessed}: {}{pending}", s.queue, found.headline.to_uppercase());
        let schedules = &tracker.assessment(s).schedules;
        let first_note =
            schedules.iter().find(|of| of.timing == Timing::Absent).map(|of| of.remark(s.taken_at));
        for line in verdict_lines(&found, first_note.as_deref()) {
            let _ = writeln!(out, "  {line}");
        }
        let rows = tracker.problem_rows(s);
        let leader = rows.first().filter(|row| row.finding.name == found.name);
        if let Some(step) = leader.and_then(|row| row.describe_step(tracker.facts(s))) {
            let _ = writeln!(out, "  next step: {step}");
        }
        let since = found.since.map(|since| format!(", {}", since_text(since, s.taken_at)));
        let _ = writeln!(out, "  at {}{}", s.taken_at.format(DATE_AND_TIME), since.unwrap_or_default());
        out += &status_figures::figures(s, tracker);
        list_reconnects(&mut out, s);
        if let Some(gap) = s.activity.attempts.current().and_then(|attempts| attempts.gap.as_ref()) {
            let _ = writeln!(out, "  finished jobs aren't read: {gap}");
        }
        list_findings(&mut out, &tracker.assessment(s).verdicts, &found, at == 0);
        // Failures that go on are among the findings.
        for row in rows.iter().filter(|row| row.summary.failed_jobs > 0 && row.is_quiet()) {
            let _ = writeln!(out, "  {}: {}", row.summary.title, row.summary.damage);
        }
        for advice in rows.iter().filter_map(|row| row.advice()) {
            if notes.insert(advice.to_string()) {
                let _ = writeln!(out, "  note: {advice}");
            }
        }
        out += &super::types::remarks(schedules, s);
        out += &status_figures::types(s);
    }
    out
}

/// The words of the dashboard, and below them the rest of the evidence. What a note says further down is left out.
fn verdict_lines(found: &Diagnosis, note: Option<&str>) -> Vec<String> {
    let mut facts = ShownFacts::of(&found.brief).new_in(&found.detail);
    facts.retain(|fact| note.is_none_or(|note| !fact.starts_with(note)));
    let rest = facts.join(" · ");
    let mut lines = vec![found.brief.clone()];
    if !rest.is_empty() {
        lines.push(format!("evidence: {rest}"));
    }
    lines
}

fn list_reconnects(out: &mut String, s: &Sample) {
    const RECONNECTS: usize = 5;
    let all = &s.clients.reconnects;
    let left_out = all.len().saturating_sub(RECONNECTS);
    if left_out > 0 {
        let _ = writeln!(out, "  {} in --json", counted(left_out as u64, "earlier reconnect"));
    }
    for event in &all[left_out..] {
        let when = ago((s.taken_at - event.at).as_seconds_f64());
        let _ = writeln!(out, "  {when}: {}", reconnect_text(event));
    }
}

/// Lists what the verdict leaves to say about the problems, and the checks that couldn't run.
/// Server-wide problems are listed under the first queue. Each
/// "can't check" reason appears once, because all figures of an unreadable table share the same reason.
fn list_findings(out: &mut String, verdicts: &Verdicts, verdict: &Diagnosis, is_first: bool) {
    let mut reasons = BTreeSet::new();
    let mut said = ShownFacts::of(&verdict.detail);
    for (finding, judged) in verdicts.all().filter(|(f, _)| is_first || !is_server_wide(f)) {
        let _ = match &judged.verdict {
            Verdict::Bad => {
                let title = finding.title_for(judged).to_string();
                let line = said.line(&title, ": ", &judged.detail);
                if finding.name == verdict.name && line == title {
                    continue;
                }
                writeln!(out, "  {} {line}", if judged.is_pending() { "pending:" } else { "!" })
            }
            Verdict::Unknown(why) if reasons.insert(why.clone()) => {
                writeln!(out, "  ! can't check {:?}: {why}", finding.title)
            }
            _ => Ok(()),
        };
    }
}

/// A table of leases, expired ones first.
pub fn leases(samples: &[Sample]) -> String {
    let mut out = String::new();
    for s in samples {
        let Some(leases) = s.shown_leases().value() else {
            let _ = writeln!(out, "{}: {}", s.queue, figure(s.shown_leases(), |_| String::new()));
            continue;
        };
        if s.row_locks.is_some() {
            let _ = writeln!(out, "{}: {}", s.queue, RowLocks::LOWER_BOUND);
        }
        if leases.is_empty() {
            let seen = if s.row_locks.is_some() { " seen" } else { "" };
            let _ = writeln!(out, "{}: no leases{seen}", s.queue);
            continue;
        }
        let mut rows = vec![
            ["queue", "id", "type", "holder", "attempt", "held", "expiry"].map(str::to_owned).to_vec(),
        ];
        rows.extend(leases.iter().map(|lease| lease_row(lease, s)));
        out += &table(&rows, "");
        if let Some(assumption) = &s.ways.lease_assumption {
            let _ = writeln!(out, "{}: {assumption}", s.queue);
        }
    }
    out
}

/// Other commands take the whole queue, id and holder, so nothing is cut.
fn lease_row(lease: &Lease, s: &Sample) -> Vec<String> {
    let held = match lease.known_run_s(s.taken_at) {
        Some(seconds) if lease.is_start_known() => age(seconds.max(0.0)),
        Some(seconds) if seconds >= 1.0 => format!(">={}", age(seconds)),
        _ => "-".to_owned(),
    };
    let expiry = match lease.expires.map(|end| (end - s.taken_at).as_seconds_f64()) {
        None if s.row_locks.is_some() => "at its commit".to_owned(),
        None if s.ways.lacks_lease_ends => "-".to_owned(),
        None => "never".to_owned(),
        Some(left) if left <= 0.0 => format!("EXPIRED {}", ago(-left)),
        Some(left) => format!("in {}", age(left)),
    };
    let attempt = lease.runs_text().replace('—', "-");
    vec![
        s.queue.clone(),
        lease.id.clone(),
        lease.job_type.clone(),
        lease.holder.clone(),
        attempt,
        held,
        expiry,
    ]
}
