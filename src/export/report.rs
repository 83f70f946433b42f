//! The hand-over report: a few lines of Markdown for a chat or a ticket. It has no payloads and no secrets.

use std::fmt::Write;
use std::sync::Arc;

use chrono::{DateTime, Utc};

use super::figure::figure;
use super::happenings::{self, describe_audited, describe_past, describe_pause};
use super::text::{DATE_AND_TIME, since_text, time_text};
use crate::diagnosis::Diagnosis;
use crate::diagnosis::series::Series;
use crate::diagnosis::{Facts, Level, Problem, Stage, Watch, is_server_wide};
use crate::model::{Audited, Reading, Sample, Server};
use crate::text::error::hide_secrets;
use crate::text::{age, count, counted, list_names, rate};

/// Queues in trouble that get a section.
const QUEUES: usize = 8;
const CAUSES: usize = 3;
/// Entries of each list of events or problems.
const LINES: usize = 10;
const ACTIONS: usize = 50;
const WORKERS: usize = 5;

pub(crate) struct Report<'a> {
    pub address: &'a str,
    pub label: Option<&'a str>,
    pub written_at: DateTime<Utc>,
    pub written_by: &'a str,
    /// The first one gets a section even if it's healthy.
    pub queues: Vec<QueueReport<'a>>,
    /// A line for each reason why queues aren't read.
    pub unread: Vec<String>,
    pub happened: Vec<Entry>,
    pub done: Vec<Entry>,
    /// Whether `done` would have other people's actions.
    pub has_audit: bool,
}

pub(crate) struct QueueReport<'a> {
    pub name: &'a str,
    /// Whether it comes after the queues that have a profile.
    pub is_guessed: bool,
    pub diagnosis: Diagnosis,
    pub facts: Option<Facts<'a>>,
    pub series: &'a Series,
    pub problems: Arc<[Problem]>,
    /// Newest first.
    pub solved: Vec<&'a Problem>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    pub at: DateTime<Utc>,
    pub text: String,
}

/// Text from the database, as a code span, so that no chat takes it for a link, a mention or markup.
pub(super) fn quoted(text: &str) -> String {
    format!("`{}`", hide_secrets(text).replace('`', "'").replace('\n', " "))
}

impl Report<'_> {
    pub(crate) fn markdown(&self) -> String {
        let label = self.label.map(|label| format!(" ({})", quoted(label))).unwrap_or_default();
        let by = if self.written_by.is_empty() {
            String::new()
        } else {
            format!(" by {}", quoted(self.written_by))
        };
        let (address, at) = (quoted(self.address), self.written_at.format(DATE_AND_TIME));
        let mut out = format!("**pgwake report** on {address}{label}, written {at}{by}\n");
        let is_shown = |(at, queue): &(usize, &QueueReport<'_>)| *at == 0 || queue.has_news();
        let (mut shown, healthy): (Vec<_>, Vec<_>) = self.queues.iter().enumerate().partition(is_shown);
        shown.sort_by_key(|(_, queue)| (queue.is_guessed, std::cmp::Reverse(queue.diagnosis.level)));
        for (place, (_, queue)) in shown.iter().take(QUEUES).enumerate() {
            queue.write(&mut out, place == 0);
        }
        if shown.len() > QUEUES {
            let _ = writeln!(
                out,
                "\nLeft out: {} with problems.",
                counted((shown.len() - QUEUES) as u64, "more queue")
            );
        }
        for line in &self.unread {
            let _ = writeln!(out, "\nUnknown: {}", quoted(line));
        }
        if !healthy.is_empty() {
            let _ = writeln!(out, "\nHealthy: {}.", counted(healthy.len() as u64, "other queue"));
        }
        if !self.happened.is_empty() {
            write_entries(&mut out, "What happened", &self.happened, LINES, self.written_at);
        }
        write_entries(&mut out, "What was done", &self.done, ACTIONS, self.written_at);
        match (self.done.is_empty(), self.has_audit) {
            (true, true) => out.push_str("- Nothing is on record for the last hour.\n"),
            (_, false) => out.push_str("- What people did from other machines isn't on record here.\n"),
            (false, true) => {}
        }
        out
    }
}

fn write_entries(out: &mut String, title: &str, entries: &[Entry], most: usize, now: DateTime<Utc>) {
    let _ = writeln!(out, "\n**{title}** (UTC)\n");
    let mut entries: Vec<&Entry> = entries.iter().collect();
    entries.sort_by_key(|entry| entry.at);
    let left_out = entries.len().saturating_sub(most);
    if left_out > 0 {
        let _ = writeln!(out, "- {} left out", counted(left_out as u64, "earlier event"));
    }
    for entry in &entries[left_out..] {
        let format =
            if entry.at.date_naive() == now.date_naive() { "%H:%M:%S" } else { "%Y-%m-%d %H:%M:%S" };
        let _ = writeln!(out, "- {} {}", entry.at.format(format), quoted(&entry.text));
    }
}

fn write_problem(out: &mut String, label: &str, row: &Problem, now: DateTime<Utc>) {
    let summary = &row.summary;
    let when = match (row.since, row.until) {
        (Some(since), Some(until)) => {
            let earlier = if since.or_earlier { " or earlier" } else { "" };
            format!(", from {}{earlier} to {}", time_text(since.at, now), time_text(until, now))
        }
        (Some(since), None) => format!(", {}", since_text(since, now)),
        (None, _) => String::new(),
    };
    let _ = writeln!(out, "- {label}: {}{when}", quoted(&summary.title));
    if !summary.damage.is_empty() {
        let _ = writeln!(out, "  - Summary: {}", quoted(&summary.damage));
    }
    if let Some(error) = &summary.error {
        let _ = writeln!(out, "  - Error: {}", quoted(error));
    }
    let workers = summary.workers();
    for name in workers.iter().take(WORKERS) {
        let _ = writeln!(out, "  - Worker: {}", quoted(name));
    }
    if workers.len() > WORKERS {
        let _ = writeln!(out, "  - {} left out", counted((workers.len() - WORKERS) as u64, "more worker"));
    }
    let _ = writeln!(out, "  - Evidence: {}", quoted(&summary.evidence));
    for Problem { summary, .. } in &row.consequences {
        let _ =
            writeln!(out, "  - Effect: {}", quoted(&format!("{}: {}", summary.title, summary.evidence)));
    }
}

/// Problems that are over, and were one outage.
struct Incident<'a> {
    /// The one that has harmed most jobs.
    row: &'a Problem,
    /// The titles of the others.
    others: Vec<&'a str>,
}

impl<'a> Incident<'a> {
    /// Newest first.
    fn of(solved: &[&'a Problem]) -> Vec<Self> {
        let mut rows = solved.to_vec();
        rows.sort_by_key(|row| std::cmp::Reverse((row.summary.error.is_some(), row.summary.jobs)));
        let mut all: Vec<Self> = Vec::new();
        for row in rows {
            match all.iter_mut().find(|incident| incident.has(row)) {
                Some(incident) if incident.row.summary.title == row.summary.title => {}
                Some(incident) if incident.others.contains(&row.summary.title.as_str()) => {}
                Some(incident) => incident.others.push(&row.summary.title),
                None => all.push(Self { row, others: Vec::new() }),
            }
        }
        all.sort_by_key(|incident| std::cmp::Reverse(incident.row.until));
        all
    }

    /// At the same time, it had the same error, or it only says that jobs waited.
    fn has(&self, row: &Problem) -> bool {
        let began_before_end = |a: &Problem, b: &Problem| a.since.map(|since| since.at) <= b.until;
        let is_alike = match (&self.row.summary.error, &row.summary.error) {
            (Some(own), Some(other)) => {
                own == other || self.row.summary.cause().is_some_and(|it| Some(it) == row.summary.cause())
            }
            (_, None) => row.finding.is_about_waiting_jobs() && !is_server_wide(self.row.finding),
            (None, Some(_)) => false,
        };
        is_alike && began_before_end(self.row, row) && began_before_end(row, self.row)
    }
}

impl QueueReport<'_> {
    fn has_news(&self) -> bool {
        self.diagnosis.level > Level::Ok
            || !self.problems.is_empty()
            || self.solved.iter().any(|row| !is_server_wide(row.finding))
    }

    fn write_problems(&self, out: &mut String, is_first: bool, now: DateTime<Utc>) {
        for (place, row) in self.problems.iter().enumerate().take(LINES) {
            if place == 0 || row.stage != Stage::Recovering && (is_first || !is_server_wide(row.finding)) {
                let label = match row.stage {
                    Stage::Over => "Left to do",
                    Stage::Pending => "Pending",
                    Stage::Ignored => "Ignored",
                    _ => "Problem",
                };
                write_problem(out, label, row, now);
            }
        }
        let incidents = Incident::of(&self.solved);
        for Incident { row, others } in incidents.iter().take(LINES) {
            if is_first || !is_server_wide(row.finding) {
                write_problem(out, "Over", row, now);
                if !others.is_empty() {
                    let _ = writeln!(out, "  - With it: {}", quoted(&list_names(others)));
                }
            }
        }
        let left_out = self.problems.len().saturating_sub(LINES) + incidents.len().saturating_sub(LINES);
        if left_out > 0 {
            let _ = writeln!(out, "- {} left out", counted(left_out as u64, "more problem"));
        }
    }

    /// Problems of the server are listed only under the first queue.
    fn write(&self, out: &mut String, is_first: bool) {
        let found = &self.diagnosis;
        let since =
            found.since.zip(self.facts).map(|(since, facts)| since_text(since, facts.sample.taken_at));
        let since = since.map(|since| format!(", {since}")).unwrap_or_default();
        let _ = writeln!(out, "\n**{}** in {}{since}\n", found.headline, quoted(self.name));
        if self.problems.first().is_none_or(|worst| worst.is_quiet()) {
            let _ = writeln!(out, "- Evidence: {}", quoted(&found.detail));
        }
        let Some(facts) = self.facts else { return };
        self.write_problems(out, is_first, facts.sample.taken_at);
        let _ = writeln!(out, "- Figures: {}", quoted(&figures(facts)));
        if let Some(past) = self.series.past().and_then(describe_past) {
            let _ = writeln!(out, "- Before: {}", quoted(&past));
        }
        let causes = facts.sample.groups.causes.value();
        // Beside the error of an incident, everyday errors would mislead.
        let has_error =
            self.problems.iter().chain(self.solved.iter().copied()).any(|row| row.summary.error.is_some());
        if !has_error && let Some(all) = causes {
            for cause in all.causes.iter().filter(|c| !c.cause.is_empty()).take(CAUSES) {
                let jobs = all.quality_of(cause).counted(cause.all_jobs(), "job");
                let _ = writeln!(out, "- Error of {jobs}: {}", quoted(&cause.cause));
            }
        }
        if found.since.is_some() {
            let _ = writeln!(out, "- Next steps: `pgwake runbook {}`", found.name);
        }
    }
}

fn figures(facts: Facts<'_>) -> String {
    let s = facts.sample;
    let jobs = |reading: &Reading<u64>| figure(reading, |n| count(*n));
    let per_second = |value: Option<f64>| value.map_or_else(|| "unknown".to_owned(), rate);
    let oldest = figure(&s.vitals.oldest_ready, |oldest| oldest.map_or_else(|| "none".to_owned(), age));
    let mut all = vec![
        format!("ready {}", jobs(&s.counts.ready)),
        format!("oldest {oldest}"),
        format!("running {}", jobs(&s.counts.running)),
        format!("scheduled {}", jobs(&s.counts.scheduled)),
        format!("failed jobs {}", jobs(&s.counts.failed)),
        format!("in {}", per_second(facts.trend.now.arrived)),
        format!("done {}", per_second(facts.trend.now.done)),
    ];
    all.extend(s.workers_alive().current().map(|alive| format!("workers alive {}", count(*alive as u64))));
    all.join(", ")
}

/// The report of `pgwake status --markdown`.
pub(crate) fn of_samples<'a>(
    server: &'a Server,
    samples: &'a [Sample],
    tracker: &'a Watch,
    audited: &[Audited],
) -> Report<'a> {
    let queue = |sample: &'a Sample| {
        Some(QueueReport {
            is_guessed: server.is_guessed(&sample.queue),
            name: &sample.queue,
            diagnosis: tracker.diagnose(sample),
            facts: Some(tracker.facts(sample)),
            series: tracker.series(&sample.queue)?,
            problems: tracker.problem_rows(sample),
            solved: tracker.queue(&sample.queue)?.problems.solved(sample.taken_at).collect(),
        })
    };
    let mut queues: Vec<QueueReport<'a>> = samples.iter().filter_map(queue).collect();
    queues.sort_by_key(|queue| (queue.is_guessed, std::cmp::Reverse(queue.diagnosis.level)));
    let (mut happened, mut done) = (Vec::new(), sum_up(audited));
    for sample in samples {
        let entry = |at, text: String| Entry { at, text: format!("{}: {text}", sample.queue) };
        let past = tracker.series(&sample.queue).and_then(Series::past).map(happenings::turning_points);
        let of_workers = tracker.queue(&sample.queue).map(|queue| queue.roster().events_on_record(sample));
        let all = [
            past.unwrap_or_default(),
            happenings::of_workers(of_workers.unwrap_or_default(), sample.taken_at),
        ];
        happened.extend(all.into_iter().flatten().map(|it| entry(it.at, it.text)));
        done.extend(sample.pauses.value().into_iter().flatten().map(|p| entry(p.since, describe_pause(p))));
    }
    Report {
        address: &server.address,
        label: None,
        written_at: samples.first().map_or_else(Utc::now, |sample| sample.taken_at),
        written_by: "",
        queues,
        unread: server.describe_unread(),
        happened,
        done,
        has_audit: false,
    }
}

/// One line for an action that took several transactions.
fn sum_up(entries: &[Audited]) -> Vec<Entry> {
    let is_same = |a: &Audited, b: &Audited| {
        (&a.queue, &a.operator, a.action, &a.reason) == (&b.queue, &b.operator, b.action, &b.reason)
            && (b.at - a.at).num_seconds() < 60
    };
    let entry = |run: &[Audited]| {
        let text = describe_audited(&run[0], run.iter().map(|entry| entry.jobs).sum());
        Entry { at: run[0].at, text: format!("{}: {text}", run[0].queue) }
    };
    entries.chunk_by(is_same).map(entry).collect()
}
