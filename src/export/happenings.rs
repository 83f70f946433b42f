//! Sentences on things that pgwake didn't see happen, but finds on record: for the list of events and for reports.

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Audited, Pause, Quality, Reading, Rebuilt, RosterChange, RosterEvent};
use crate::text::{age, count, counted, worker_name};

const HOUR: TimeDelta = TimeDelta::hours(1);
/// Of the workers in one sentence, this many are named.
const NAMED: usize = 4;
/// Seconds for which something must have lasted to be worth a line.
const LASTED_S: f64 = 30.0;
/// A backlog of fewer jobs is no event.
const BACKLOG: u64 = 20;
/// Fewer failures are no event.
const FAILURES: u64 = 5;

/// Times are by the server's clock.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Happening {
    pub at: DateTime<Utc>,
    pub text: String,
}

/// When failures and the backlog began.
pub(crate) fn turning_points(reading: &Reading<Rebuilt>) -> Vec<Happening> {
    let (Some(past), Some(read_at)) = (reading.value(), reading.at()) else { return Vec::new() };
    let began = |seconds: f64, text: String| {
        let at = read_at.checked_sub_signed(TimeDelta::try_seconds(seconds as i64)?)?;
        (seconds >= LASTED_S).then_some(Happening { at, text })
    };
    let lately = &past.stretches[..past.stretches.len().min(60)];
    let has_failures = lately.iter().filter_map(|stretch| stretch.failed).sum::<u64>() >= FAILURES;
    let failing = past.failing.iter().filter(|_| has_failures).filter_map(|failing| {
        let jobs = format!("{} jobs", failing.job_type.as_ref()?);
        let verb = if failing.or_earlier { "were failing already" } else { "began to fail" };
        began(failing.since_s, format!("{} {verb}", jobs.trim_start()))
    });
    let has_backlog = past.stretches.first().is_some_and(|now| now.waiting >= Some(BACKLOG));
    let backlog = past.backlog_since_s().filter(|_| has_backlog);
    // Without the finished jobs, older ones may have waited and left.
    let is_on_record = past.stretches.iter().all(|it| it.done.is_some() || it.waiting <= Some(0));
    let text = if is_on_record { "jobs began to pile up" } else { "the oldest waiting job became due" };
    failing.chain(backlog.and_then(|since| began(since, text.to_owned()))).collect()
}

/// `in the 8m20s before pgwake started: 12,000 in, 11,900 done, 40 failed attempts; older rows weren't read`.
/// `None` if nothing happened.
pub(crate) fn describe_past(reading: &Reading<Rebuilt>) -> Option<String> {
    let Some(past) = reading.value() else {
        return reading.trouble().map(|why| format!("can't read the last hour from the table: {why}"));
    };
    past.stretches.first()?;
    // Failures outlive the successes of their time.
    let done = Quality::of_list(past.stretches.iter().any(|s| s.done.is_none() && s.failed > Some(0)));
    let failed = Quality::of_list(past.lacks_failures);
    let totals = [
        past.total(|s| s.arrived).map(|jobs| format!("{} in", count(jobs))),
        past.total(|s| s.done).map(|jobs| format!("{} done", done.count(jobs))),
        past.total(|s| s.failed)
            .map(|attempts| format!("{}{}", failed.mark(), counted(attempts, "failed attempt"))),
    ];
    let totals = totals.into_iter().flatten().collect::<Vec<_>>().join(", ");
    let cut = past.cut_at_s.map(|_| "older rows weren't read".to_owned());
    let unseen = past.lacks_failures.then(|| "can't see every failure".to_owned());
    let notes: String =
        [cut, past.gap.clone(), unseen].into_iter().flatten().map(|note| format!("; {note}")).collect();
    Some(format!("in the {} before pgwake started: {totals}{notes}", age(past.length_s())))
}

/// Oldest first.
pub(crate) fn of_last_hour(mut events: Vec<RosterEvent>, now: DateTime<Utc>) -> Vec<RosterEvent> {
    events.retain(|event| now - event.at < HOUR);
    events.sort_unstable_by(|a, b| (a.at, &a.worker).cmp(&(b.at, &b.worker)));
    events
}

/// The starts and ends of workers in the last hour.
pub(crate) fn of_workers(events: Vec<RosterEvent>, now: DateTime<Utc>) -> Vec<Happening> {
    let describe = |event: RosterEvent| Happening {
        at: event.at,
        text: describe_workers(event.change, &[event.worker]),
    };
    of_last_hour(events, now).into_iter().map(describe).collect()
}

/// `relay-a on 10.0.0.7 and relay-b on 10.0.0.8 connected`. A session says nothing about the process behind it.
pub(crate) fn describe_workers(change: RosterChange, names: &[String]) -> String {
    let (verb, has_row) = match change {
        RosterChange::Started => ("started", true),
        RosterChange::SignedOff => ("left", true),
        RosterChange::Died => ("went silent", true),
        RosterChange::SessionBegan => ("connected", false),
        RosterChange::ListenerEnded => ("ended", false),
        RosterChange::SessionEnded | RosterChange::NamelessSessionEnded => ("disconnected", false),
        RosterChange::UnclearSessionEnded => ("disconnected, and may have run jobs", false),
        RosterChange::TakenOver => ("were taken over", true),
    };
    let mut named = Vec::new();
    for name in names.iter().take(NAMED) {
        named.push(match has_row {
            true if name.is_empty() => "a worker that left".to_owned(),
            true => worker_name(name),
            false => name.clone(),
        });
    }
    if names.len() > NAMED {
        named.push(format!("{} more", count((names.len() - NAMED) as u64)));
    }
    let last = named.pop().unwrap_or_default();
    let who = if named.is_empty() { last } else { format!("{} and {last}", named.join(", ")) };
    match (change, names.len()) {
        (RosterChange::ListenerEnded, 1) => format!("the listener of {who} {verb}"),
        (RosterChange::ListenerEnded, _) => format!("the listeners of {who} {verb}"),
        (RosterChange::TakenOver, _) => format!("the jobs of {who} {verb}"),
        _ => format!("{who} {verb}"),
    }
}

/// `39 jobs released by ops@db-1: stuck after the deploy`. `jobs` may be the sum of several entries.
pub(crate) fn describe_audited(entry: &Audited, jobs: u64) -> String {
    let what = match jobs {
        1 if !entry.more => format!("job {}", entry.job),
        _ => format!("{}{}", if entry.more { "≥" } else { "" }, counted(jobs, "job")),
    };
    let has_reason = !entry.reason.is_empty() && entry.reason != Audited::FROM_DASHBOARD;
    let reason = if has_reason { format!(": {}", entry.reason) } else { String::new() };
    format!("{what} {} by {}{reason}", entry.action.done(), entry.operator)
}

/// `mail paused, by ops@db-1`.
pub(crate) fn describe_pause(pause: &Pause) -> String {
    format!("{} paused{}", paused_jobs(pause), pause.by_whom())
}

pub(crate) fn paused_jobs(pause: &Pause) -> &str {
    if pause.job_type.is_empty() { "all jobs" } else { &pause.job_type }
}
