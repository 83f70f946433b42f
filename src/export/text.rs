//! Samples as plain text, for `pgwake status` and `pgwake job leases`.

use std::collections::BTreeSet;
use std::fmt::Write;

use chrono::{DateTime, Utc};

use super::log::reconnect_text;
use super::types::table;
use crate::diagnosis::Diagnosis;
use crate::diagnosis::figures::{CLAIM_SUCCESS, RECOVERY, Row, Source, TABLE};
use crate::diagnosis::{ShownFacts, Since, Verdict, Verdicts, Watch, is_server_wide};
use crate::model::{Lease, Reading, RowLocks, Sample, Server, Trouble, WorkerRow};
use crate::text::{age, ago, count, counted, fit, percent, rate};

pub(super) const DATE_AND_TIME: &str = "%Y-%m-%d %H:%M:%S UTC";

/// `since 03:07:12 UTC (5m02s)`, with the date if it's another day.
pub(super) fn since_text(since: Since, now: DateTime<Utc>) -> String {
    since.describe(&time_text(since.at, now), now)
}

pub(super) fn time_text(at: DateTime<Utc>, now: DateTime<Utc>) -> String {
    let format = if at.date_naive() == now.date_naive() { "%H:%M:%S UTC" } else { DATE_AND_TIME };
    at.format(format).to_string()
}

/// A figure with its quality: `1,204`, `>=10,000`, `~412/s`, `- (no privilege)`.
pub(super) fn figure<T>(r: &Reading<T>, show: impl Fn(&T) -> String) -> String {
    let Some(value) = r.value() else {
        return match r.trouble() {
            Some(why) => format!("- ({why})"),
            None => "-".to_owned(),
        };
    };
    let shown = show(value);
    let mark = r.quality().mark_of(&shown).replace('≥', ">=");
    match r.trouble() {
        None => format!("{mark}{shown}"),
        Some(why) => format!("{mark}{shown} (old: {why})"),
    }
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
        for line in verdict_lines(&found) {
            let _ = writeln!(out, "  {line}");
        }
        let since = found.since.map(|since| format!(", {}", since_text(since, s.taken_at)));
        let _ = writeln!(out, "  at {}{}", s.taken_at.format(DATE_AND_TIME), since.unwrap_or_default());
        let mut figures: Vec<(&str, String)> = Vec::new();
        let mut lacking = Lacking::default();
        for row in TABLE.iter().filter(|row| row.source.applies(s)) {
            let Some(label) = row.label else { continue };
            match why_unavailable(row, s, tracker) {
                Some(why) => lacking.add(label, why),
                None => figures.push((label, value_text(row, s, tracker))),
            }
        }
        for line in figures.chunks(2) {
            let Some(((label, value), others)) = line.split_last() else { continue };
            for (label, value) in others {
                let _ = write!(out, "  {} {}", fit(label, 13), fit(value, 22));
            }
            let _ = writeln!(out, "  {} {value}", fit(label, 13));
        }
        if let Some(line) = lacking.line() {
            let _ = writeln!(out, "  {line}");
        }
        list_clients(&mut out, s);
        if let Some(gap) = s.activity.attempts.current().and_then(|attempts| attempts.gap.as_ref()) {
            let _ = writeln!(out, "  finished jobs aren't read: {gap}");
        }
        list_findings(&mut out, &tracker.assessment(s).verdicts, &found, at == 0);
        let rows = tracker.problem_rows(s);
        for row in rows.iter().filter(|row| row.summary.failed_jobs > 0) {
            let _ = writeln!(out, "  {}: {}", row.summary.title, row.summary.damage);
        }
        for advice in BTreeSet::from_iter(rows.iter().filter_map(|row| row.advice())) {
            let _ = writeln!(out, "  note: {advice}");
        }
        out += &super::types::remarks(&tracker.assessment(s).schedules, s);
    }
    out
}

/// The figures that a queue can't have, by their reason.
#[derive(Default)]
struct Lacking(Vec<SameReason>);

struct SameReason {
    labels: Vec<&'static str>,
    why: String,
}

impl Lacking {
    fn add(&mut self, label: &'static str, why: String) {
        match self.0.iter_mut().find(|group| group.why == why) {
            Some(group) => group.labels.push(label),
            None => self.0.push(SameReason { labels: vec![label], why }),
        }
    }

    fn line(&self) -> Option<String> {
        let groups = Vec::from_iter(
            self.0.iter().map(|group| format!("{} ({})", group.labels.join(", "), group.why)),
        );
        (!groups.is_empty()).then(|| format!("not available: {}", groups.join("; ")))
    }
}

/// Why the queue can't have this figure. One whose read has failed keeps its place.
fn why_unavailable(row: &Row, s: &Sample, tracker: &Watch) -> Option<String> {
    const ONLY_OWN_WORKERS: &str = "reported only by pgwake's own workers";
    fn why<T>(reading: &Reading<T>) -> Option<String> {
        match reading.trouble() {
            Some(Trouble::NotApplicable(why)) if reading.value().is_none() => Some(why.clone()),
            _ => None,
        }
    }
    let own = match row.source {
        Source::Jobs(read) => why(read(s)?),
        Source::Count(read) => why(&read(s)),
        Source::Reconnects(read) => why(&read(s))
            .filter(|_| tracker.queue(&s.queue).is_none_or(|queue| queue.reconnects.total() == 0)),
        Source::Seconds(read) | Source::Milliseconds(read) | Source::Share(read) => why(&read(s)),
        Source::Rate(read, _) => why(&read(s)),
    }?;
    let estimate = &s.clients.claim_success;
    match row.key {
        Some(CLAIM_SUCCESS) if estimate.is_current() => None,
        Some(CLAIM_SUCCESS) if s.ways.is_foreign => {
            Some(why(estimate).unwrap_or_else(|| "needs a longer look, as the dashboard has".to_owned()))
        }
        Some(RECOVERY) if s.ways.is_foreign => Some(ONLY_OWN_WORKERS.to_owned()),
        _ => Some(own),
    }
}

/// The words of the dashboard, and below them the rest of the evidence.
fn verdict_lines(found: &Diagnosis) -> Vec<String> {
    let rest = ShownFacts::of(&found.brief).rest_of(&found.detail);
    let mut lines = vec![found.brief.clone()];
    if !rest.is_empty() {
        lines.push(format!("evidence: {rest}"));
    }
    lines
}

fn value_text(row: &Row, s: &Sample, tracker: &Watch) -> String {
    let or_none = |reading: Reading<Option<f64>>, text: fn(f64) -> String| {
        figure(&reading, |value| value.map_or_else(|| row.none.to_owned(), text))
    };
    if row.key == Some("claim_success_rate")
        && !s.vitals.claim_success.is_current()
        && let Some(share) = s.clients.claim_success.current()
    {
        let share = share.map_or_else(|| "no claims".to_owned(), |share| format!("~{}", percent(share)));
        return format!("{share} (from pg_stat_statements)");
    }
    match row.source {
        Source::Jobs(read) => {
            read(s).map(|jobs| figure(jobs, |n| jobs.quality().digits(*n))).unwrap_or_default()
        }
        Source::Count(read) => figure(&read(s), |n| count(u64::try_from(*n).unwrap_or(0))),
        Source::Reconnects(_) => reconnects_text(s, tracker),
        Source::Seconds(read) => or_none(read(s), age),
        Source::Milliseconds(read) => or_none(read(s), |ms| age(ms / 1e3)),
        Source::Share(read) => or_none(read(s), percent),
        Source::Rate(read, curve) => figure(&read(s), |last| rate(tracker.rate(s, curve).unwrap_or(*last))),
    }
}

fn reconnects_text(s: &Sample, tracker: &Watch) -> String {
    let total = tracker.queue(&s.queue).map_or(0, |queue| queue.reconnects.total());
    let reported = figure(&s.vitals.reconnects, |n| count(u64::try_from(*n).unwrap_or(0)));
    if total == 0 {
        return reported;
    }
    let of_workers = if s.vitals.reconnects.exact_value().is_some() {
        format!("; workers report {reported}")
    } else {
        String::new()
    };
    let is_uncertain = tracker.queue(&s.queue).is_some_and(|queue| queue.reconnects.uncertain > 0);
    let mark = if is_uncertain { "~" } else { "" };
    format!("{mark}{} since pgwake started{of_workers}", count(total))
}

/// Lists what stands in for claim success if workers don't report, and the newest reconnects.
fn list_clients(out: &mut String, s: &Sample) {
    const RECONNECTS: usize = 5;
    let claims = &s.clients.claims;
    if claims.is_current() {
        let per_second = figure(claims, |c| format!("{:.1}", c.per_second));
        let jobs = claims.current().and_then(|c| c.jobs_per_claim);
        let jobs = jobs.map_or_else(|| "-".to_owned(), |jobs| format!("~{jobs:.1}"));
        let _ = writeln!(out, "  claims per second {}  jobs per claim {jobs}", fit(&per_second, 18));
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_show_their_quality() {
        let at = DateTime::UNIX_EPOCH;
        let show = |r: &Reading<u64>| figure(r, |n| count(*n));
        assert_eq!(show(&Reading::exact(1204, at)), "1,204");
        assert_eq!(show(&Reading::at_least(10_000, at)), ">=10,000");
        assert_eq!(show(&Reading::unknown(Trouble::NoPrivilege)), "- (no privilege)");
        let old = Reading::unknown(Trouble::TimedOut).or_last(&Reading::exact(7, at));
        assert_eq!(show(&old), "7 (old: timed out)");
    }
}
