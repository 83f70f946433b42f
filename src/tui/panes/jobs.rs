//! Details of a job type, of a cause of failure, and of a job in a list.

use super::page::Page;
use super::{events, workers};
use crate::diagnosis::views::cause_start::start_of_cause;
use crate::diagnosis::views::remembered::{UNKNOWN, ended_jobs, time_ago};
use crate::diagnosis::{Culprit, Schedule, Timing};
use crate::model::{
    Cause, EndedJobs, Holder, JobGroups, JobRow, JobState, Percentiles, Quality, Reach, TypeRecord,
};
use crate::text::{age, ago, at_most_ago, count, counted, fit_apart, millis, pad_left};

use crate::tui::screens::job_list::state_cell;

use crate::tui::state::lists::{COUNTED, TypeLine};
use crate::tui::widgets::reading::cause_jobs;
use crate::tui::widgets::rows::field;
use crate::tui::{Role, Ui};

pub(super) fn job_type(page: &mut Page<'_>, line: &TypeLine) -> String {
    let (ui, name) = (page.ui, line.job_type.as_str());
    page.fields([("type", if name.is_empty() { "(no type)" } else { name }.to_owned())]);
    if let Some(pause) = ui.app.pause_of(name) {
        let since = pause.lasted(ui.app.server_now(ui.now)).map_or_else(|| "yes".to_owned(), ago);
        page.fields([("paused", format!("{since}{}", pause.by_whom()))]);
    }
    // A pane adds to the row, which has the counts.
    if let Some(groups) = ui.app.groups().filter(|_| page.is_in_full()) {
        let optional = [(JobState::Blocked, line.blocked), (JobState::Cancelled, line.cancelled)];
        let all =
            COUNTED.into_iter().zip(line.jobs).chain(optional.into_iter().filter(|(_, n)| n.is_some()));
        page.fields(all.map(|(state, jobs)| (state.word(), jobs_in(groups, line, state, jobs))));
        page.fields(
            line.given_up.map(|jobs| ("given up", jobs_in(groups, line, JobState::Failed, Some(jobs)))),
        );
    }
    page.fields([("waited", spread(&line.times.wait)), ("ran", spread(&line.times.run))]);
    if let Some(sample) = ui.app.sample()
        && let Some(at) = sample.activity.successes.time_of(name)
    {
        let seconds = (ui.app.server_now(ui.now) - at).as_seconds_f64().max(0.0);
        page.fields([(
            "succeeded",
            if sample.may_miss_successes() { at_most_ago(seconds) } else { ago(seconds) },
        )]);
    }
    if let Some(record) = &line.record {
        let now = ui.app.server_now(ui.now);
        page.fields([(
            "last failed",
            record
                .last_death
                .map(|at| format!("{}, for good", time_ago(Some(at), now)))
                .unwrap_or_default(),
        )]);
        add_ends(page, record);
        page.fields([(
            "usual run",
            record.usual_run_s.map(|seconds| millis(Some(seconds * 1e3))).unwrap_or_default(),
        )]);
    }
    let attempts = ui.app.sample().and_then(|s| s.activity.attempts.current());
    if let Some((all, of)) = attempts.and_then(|all| Some((all, all.of_type(name)?))) {
        let minute = of.outcomes.last_minute;
        let quality = ui.app.sample().map_or(Quality::Exact, |s| s.activity.quality_of_last_minute());
        let succeeded = if all.has_successes {
            format!(", {} succeeded", quality.count(minute.succeeded))
        } else {
            String::new()
        };
        page.fields([(
            "last minute",
            format!("{} failed{succeeded}", quality.counted(minute.failed, "job")),
        )]);
    }
    page.problems(|culprit| matches!(culprit, Culprit::Type(blamed) if blamed == name));
    let all = causes(ui);
    let own = all.iter().filter(|cause| cause.types == 1 && cause.job_type == name);
    let cells = page.cells.saturating_sub(7);
    // A single cause would only repeat its example.
    let is_one = own.clone().count() == 1 && own.clone().all(|cause| cause.example.is_some());
    page.list("Errors of this type only", own.clone().filter(|_| !is_one), 8, |cause| {
        let text = fit_apart(&cause.cause, all.iter().map(|other| other.cause.as_str()), cells);
        let jobs = pad_left(&cause_jobs(ui, cause), 6);
        vec![ui.piece(jobs, Role::Warn), ui.piece(format!(" {text}"), Role::Text)]
    });

    workers::list_leases(
        page,
        "Running now",
        |lease| lease.job_type == name,
        |lease| if Holder::is_name(&lease.holder) { lease.holder.clone() } else { String::new() },
    );
    events::list_about(page, name);
    if let Some(newest) = own.max_by_key(|cause| cause.newest()) {
        add_example(page, newest, if is_one { "Newest error" } else { "Newest of these errors" });
    } else if let Some(error) = attempts.and_then(|all| all.of_type(name)?.outcomes.error.as_ref()) {
        page.heading("Usual error");
        page.text(error, Role::Text);
    }
    "Job type".to_owned()
}

pub(super) fn schedule(page: &mut Page<'_>, of: &Schedule) -> String {
    let (app, job) = (page.ui.app, &of.job);
    let now = app.server_now(page.ui.now);
    let when = |at, relative: String| format!("{}, {relative}", app.short_clock(at, now));
    page.fields([
        ("name", job.name.clone()),
        ("type", job.job_type.clone().unwrap_or_default()),
        ("schedule", of.rule()),
        (
            "last run",
            job.last_run
                .map_or_else(|| "none on record".to_owned(), |at| when(at, time_ago(Some(at), now))),
        ),
        ("result", of.result().to_owned()),
        ("next run", job.next_run.map_or_else(|| "unknown".to_owned(), |at| when(at, of.next(now)))),
    ]);
    let name = job.job_type.as_ref().unwrap_or(&job.name);
    page.problems(|culprit| matches!(culprit, Culprit::Type(blamed) if blamed == name));
    if of.timing != Timing::Missed
        && (!job.is_stated || of.is_overdue())
        && let Some(lines) = app.sample().and_then(|sample| of.expectation(&sample.queue))
    {
        page.heading("To get a warning when it's missing, configure");
        for line in lines {
            page.text(&line, Role::Text);
        }
    }
    "Recurring job".to_owned()
}

/// The number of this type's jobs in one state, or why it's unknown.
fn jobs_in(groups: &JobGroups, line: &TypeLine, state: JobState, jobs: Option<u64>) -> String {
    let reading = groups.jobs_in(state);
    let Some(found) = reading.value() else {
        return format!("— {}", reading.trouble().map(ToString::to_string).unwrap_or_default());
    };
    let mut text = match jobs {
        None if found.may_miss_types() => format!("unknown: counting stopped at {}", count(found.seen)),
        Some(jobs) if found.quality_of(&line.key) == Quality::Estimate => {
            Quality::Estimate.counted(jobs, "job")
        }
        Some(jobs) if found.more => format!("at least {}", counted(jobs, "job")),
        _ => counted(jobs.unwrap_or(0), "job"),
    };
    if let Some(oldest) = line.oldest.filter(|_| state == JobState::Ready) {
        text += &format!(", the oldest for {}{}", found.quality_of_ages().mark(), age(oldest));
    }
    text
}

fn spread(times: &Percentiles) -> String {
    let text =
        |p50| format!("p50 {}  p95 {}  p99 {}", millis(Some(p50)), millis(times.p95), millis(times.p99));
    times.p50.map(text).unwrap_or_default()
}

fn causes(ui: Ui<'_>) -> &[Cause] {
    ui.app.causes_read().map_or(&[], |found| &found.causes)
}

pub(super) fn cause(page: &mut Page<'_>, cause: &Cause) -> String {
    let ui = page.ui;
    let now = ui.app.server_now(ui.now);
    let when = |at| format!("{}, {}", ui.clock(at), ago((now - at).as_seconds_f64()));
    if cause.example.as_ref().is_none_or(|example| !example.contains(&cause.cause)) {
        page.text(
            if cause.cause.is_empty() { "(no error was recorded)" } else { &cause.cause },
            Role::Warn,
        );
        page.gap();
    }
    let types = match cause.types {
        0 | 1 => cause.job_type.clone(),
        n => format!("{} and {}", cause.job_type, counted(n - 1, "other")),
    };
    let all = ui.app.causes_read();
    let quality = all.map_or(Quality::Exact, |all| all.quality_of(cause));
    let retrying =
        (cause.retrying > 0).then(|| format!("{} will run again", quality.counted(cause.retrying, "job")));
    let left_behind = (cause.left_behind > 0)
        .then(|| format!("{} stranded, in no state", quality.counted(cause.left_behind, "row")));
    let retrying =
        retrying.into_iter().chain(left_behind).reduce(|first, second| format!("{first}; {second}"));
    let at_limit = (cause.at_limit > 0)
        .then(|| format!("{} with no attempt left", quality.counted(cause.at_limit, "job")));
    let start = start_of_cause(cause, &ui.app.problem_rows(ui.now));
    let first = start.map(|since| when(since.at) + if since.or_earlier { ", or earlier" } else { "" });
    page.fields([
        (if cause.given_up { "given up" } else { "failed" }, quality.counted(cause.jobs, "job")),
        ("retrying", retrying.unwrap_or_default()),
        ("at limit", at_limit.unwrap_or_default()),
        ("type", types),
        ("first", first.unwrap_or_default()),
        ("last", cause.newest().map(when).unwrap_or_default()),
    ]);
    add_example(page, cause, "Newest error");
    "Cause".to_owned()
}

fn add_example(page: &mut Page<'_>, cause: &Cause, title: &str) {
    let Some(error) = &cause.example else { return };
    let of_job = cause.example_id.as_ref().map_or_else(String::new, |id| format!(" (job {id})"));
    page.heading(&format!("{title}{of_job}"));
    page.text(error, Role::Text);
}

pub(super) fn job(page: &mut Page<'_>, job: &JobRow) -> String {
    let ui = page.ui;
    let facts = ui.app.facts_of_job(job);
    let clock = |at: Option<_>| at.map(|at| ui.clock(at)).unwrap_or_default();
    let is_running = job.state == Some(JobState::Running);
    let read_at = ui.app.jobs_view().and_then(|view| view.list.as_ref()).map(|(list, _)| list.taken_at);
    let is_expired = is_running && job.due.zip(read_at).is_some_and(|(due, at)| due <= at);
    let has_due = is_running || matches!(job.state, Some(JobState::Ready | JobState::Scheduled));
    page.fields([("job", job.id.clone()), ("type", job.job_type.clone())]);
    page.rows.push(field(ui, "state", vec![state_cell(ui, job, is_expired)]));
    page.fields([
        (if is_running { "lease ends" } else { "due" }, clock(job.due.filter(|_| has_due))),
        ("attempts", job.runs_explained()),
        (
            "worker",
            job.holder
                .as_ref()
                .or_else(|| facts?.ran_by())
                .filter(|name| Holder::is_name(name))
                .cloned()
                .unwrap_or_default(),
        ),
        ("created", clock(facts.and_then(|facts| facts.created))),
        ("started", clock(facts.and_then(|facts| facts.started))),
        ("ended", clock(facts.and_then(|facts| facts.finished))),
    ]);
    let unhidden = facts.filter(|_| ui.app.shows_payloads()).and_then(|facts| facts.unhidden_error());
    match (unhidden.or_else(|| facts?.error.as_deref()), &job.error) {
        (Some(whole), _) => {
            page.heading("Last error");
            page.text(whole, Role::Text);
        }
        (None, Some(start)) => {
            page.heading("Last error, in one line");
            page.text(start, Role::Text);
        }
        (None, None) => {}
    }
    let past = facts.and_then(|facts| facts.log.value()).into_iter().flat_map(|log| &log.attempts);
    page.list("Attempts, newest first", past, 10, |attempt| {
        let error = facts.and_then(|facts| facts.other_error_of(attempt.error.as_deref()));
        let parts = [attempt.worker.as_deref(), attempt.outcome.as_deref(), error];
        let text = Vec::from_iter(parts.into_iter().flatten()).join(" · ");
        vec![ui.piece(format!("{:8} ", clock(attempt.at)), Role::Dim), ui.piece(text, Role::Text)]
    });
    workers::add_worker(page, job.holder.as_deref().filter(|_| is_running));
    "Job".to_owned()
}

fn add_ends(page: &mut Page<'_>, record: &TypeRecord) {
    let (hour, day) = (record.last_hour, record.last_day);
    let app = page.ui.app;
    // These are read less often than the counts in the type's row.
    let read_at = app.sample().and_then(|sample| sample.activity.past.at());
    let dated = |ends: String| match read_at.filter(|_| !ends.is_empty()) {
        Some(at) => format!("{ends}, counted at {}", app.clock(at)),
        None => ends,
    };
    if hour != day || !hour.is_bound {
        return page.fields([("last hour", dated(describe_ends(hour))), ("last day", describe_ends(day))]);
    }
    // What's known is less than an hour.
    let ends = describe_ends(EndedJobs { is_bound: false, ..hour });
    let text = match app.sample().and_then(|sample| sample.activity.past.value()).map(|past| past.reach) {
        _ if ends.is_empty() => return,
        Some(Reach::Since(at)) => {
            dated(format!("{ends} since {}", app.short_clock(at, app.server_now(page.ui.now))))
        }
        _ => dated(ends) + "; older jobs may be gone",
    };
    page.fields([("ended", text)]);
}

/// `120 done, 3 failed for good`. A figure that's unknown is left out.
fn describe_ends(span: EndedJobs) -> String {
    let mut parts = Vec::new();
    for (jobs, word) in [(span.successes, "done"), (span.deaths, "failed for good")] {
        let figure = ended_jobs(jobs, span);
        if figure != UNKNOWN {
            parts.push(format!("{figure} {word}"));
        }
    }
    parts.join(", ")
}
