//! Stage 4: what does pgwake say about a cause?
//!
//! The title, the first facts of the sentence, the marked types and the jobs for the key all come from the [`Cause`] of the worst
//! named queue. A finding about waiting jobs adds only its own evidence behind them. So the dashboard, `check` and the report agree,
//! and the title stays the same while one finding takes over from another. A session, a job and the workers have findings of their
//! own, which lead before these.
//!
//! Example: `oldest-ready` warns of a queue that stands, and `stopped` pages for it later. Both say "one queue stands still", and
//! "the queue mail stands still · 500 jobs wait".

pub(in crate::diagnosis) mod backlog;

use crate::diagnosis::cause::answer::{Blame, Cause, InSlots};
use crate::diagnosis::records::evidence::FirstFailures;
use crate::diagnosis::records::record::Wait;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::Judged;
use crate::diagnosis::rule::summary::WaitingJobs;
use crate::model::constants::SENTENCE_CELLS;
use crate::model::{Holder, JobMatch, JobState, Lease, Quality};
use crate::text::{age, ago, count, counted, width};

/// Of a queue that stands, the types that have waited longest are marked.
const MOST_MARKED: usize = 20;

/// Gives a bad finding about waiting jobs the title and the marks of their cause, and begins its evidence with that cause.
pub(in crate::diagnosis) fn with_cause(cause: &Cause, mut judged: Judged) -> Judged {
    judged.title_of_cause = title(cause);
    judged.is_flood = cause.is_flood();
    judged.is_worked_on = matches!(cause.blame, Blame::Flood { .. });
    judged.waiting = waiting_jobs(cause);
    // A key keeps away from the jobs of other named queues. A type's name has its queue already.
    if let Some(set) = judged.set.as_mut().filter(|set| set.job_type.is_none()) {
        set.named_queue.clone_from(&cause.served_as);
        // If the queue of the latest jobs wasn't read, only their age tells them from those of other queues.
        let waits = &cause.record.waits;
        if cause.served_as.is_none() && waits.iter().any(|wait| wait.queue.is_some()) {
            set.older_than_s = set.older_than_s.or(Some(waits[0].limit_s));
        }
    }
    let mut evidence = sentence(cause);
    evidence.push(judged.detail);
    judged.detail = evidence.join(" · ");
    judged.blaming(marks(cause))
}

fn waiting_jobs(cause: &Cause) -> Option<WaitingJobs> {
    let (record, (_, others)) = (&cause.record, cause.record.waits.split_first()?);
    Some(WaitingJobs {
        named_queue: cause.served_as.clone(),
        types: record.waits.iter().filter_map(|wait| wait.job_type.clone()).collect(),
        jobs: record.pile.jobs,
        seconds: record.waits.iter().map(|wait| wait.seconds).chain(record.owed_for_s).fold(0.0, f64::max),
        is_late: record.waits.iter().any(Wait::is_late),
        does_queue_stand: matches!(cause.blame, Blame::Queue { .. }),
        is_one_type: cause.blamed_type().is_some()
            && record.owed_beside_waits_s == 0.0
            && !others.iter().any(Wait::is_late),
    })
}

/// `None` leaves the title to the finding.
fn title(cause: &Cause) -> Option<&'static str> {
    match &cause.blame {
        Blame::InSlots(_) => Some("jobs are stuck behind one type"),
        Blame::Queue { why_unserved: Some(_), .. } => Some("no worker serves one queue"),
        Blame::Queue { why_unserved: None, .. } => Some("one queue stands still"),
        Blame::PassedOver { .. } => Some("one type of job waits"),
        Blame::FailedFirst(_) => Some("no job succeeds"),
        Blame::OnlyStarts => Some("running, but nothing finishes"),
        _ => None,
    }
}

/// The facts that name the culprit. A flood and an overload are named with the size of the backlog.
fn sentence(cause: &Cause) -> Vec<String> {
    match &cause.blame {
        Blame::Workers { why } => vec![why.clone()],
        Blame::FailedFirst(first) => vec![describe_first_failures(first)],
        Blame::InSlots(found) => vec![describe_slots(found)],
        Blame::Queue { why_unserved, older_work } => {
            let name = describe_queue(cause.record.queue_name());
            let mut all = vec![format!("{name} stands still")];
            all.extend(older_work.as_ref().map(|job_type| format!("older {job_type} jobs get done")));
            all.push(jobs_wait(&cause.record.waits, ""));
            all.extend(why_unserved.clone());
            all
        }
        Blame::PassedOver { job_type, why } => {
            vec![jobs_wait(cause.wait_of(Some(job_type)), job_type), why.clone()]
        }
        Blame::Slower(runs) => Vec::from_iter(runs.slowed.map(|slowed| {
            let times =
                format!("runs take {}, usually {}", age(slowed.run_s), age(slowed.usual_s.max(0.1)));
            format!("{} {times}", runs.job_type).trim_start().to_owned()
        })),
        _ => Vec::new(),
    }
}

fn marks(cause: &Cause) -> Vec<Culprit> {
    match cause.blame {
        Blame::Session(session) => Vec::from_iter(session.pid.map(Culprit::Session)),
        Blame::Queue { .. } | Blame::IdleWorkers { .. } => {
            let types = cause.record.waits.iter().filter_map(|wait| wait.job_type.clone());
            types.filter(|name| !name.is_empty()).take(MOST_MARKED).map(Culprit::Type).collect()
        }
        _ => Vec::from_iter(cause.blamed_type().map(|name| Culprit::Type(name.to_owned()))),
    }
}

/// The ready jobs that a key would change: a flood as a whole, or else those of the culprit or of the latest type.
pub(in crate::diagnosis) fn jobs_of(cause: &Cause) -> JobMatch {
    let ready = JobMatch::in_state(JobState::Ready);
    let waits = &cause.record.waits;
    let Some(wait) = cause.wait_of(cause.blamed_type()).or(waits.first()) else { return ready };
    let older_than_s = wait.is_late().then_some(wait.limit_s);
    let Some(of) = &wait.count else { return JobMatch { older_than_s, ..ready } };
    match cause.blame {
        Blame::Queue { .. } | Blame::IdleWorkers { .. } if waits.len() > 1 => ready,
        Blame::Queue { .. }
        | Blame::IdleWorkers { .. }
        | Blame::PassedOver { .. }
        | Blame::Flood { .. } => ready.of_type(of),
        _ => JobMatch { older_than_s, ..ready.of_type(of) },
    }
}

pub(in crate::diagnosis) fn describe_queue(name: &str) -> String {
    if name.is_empty() { "the queue without a name".to_owned() } else { format!("the queue {name}") }
}

/// `job 7 (report) of worker-1`. A problem about stuck jobs has it as one of its facts.
pub(in crate::diagnosis) fn describe_job(lease: &Lease) -> String {
    let by = if Holder::is_name(&lease.holder) { format!(" of {}", lease.holder) } else { String::new() };
    let kind = if lease.job_type.is_empty() { String::new() } else { format!(" ({})", lease.job_type) };
    format!("job {}{kind}{by}", lease.id)
}

/// Adds one of its stuck jobs to the evidence of a finding.
pub(in crate::diagnosis) fn with_job(mut judged: Judged, lease: Option<&Lease>) -> Judged {
    if let Some(lease) = lease {
        judged.detail += &format!(" · {}", describe_job(lease));
    }
    judged.blaming(lease.into_iter().flat_map(Culprit::of_lease))
}

/// `500 jobs wait`, or `137 sync jobs wait` for one type.
fn jobs_wait<'a>(waits: impl IntoIterator<Item = &'a Wait>, job_type: &str) -> String {
    let mut jobs = 0;
    let mut quality = Quality::Exact;
    for wait in waits {
        jobs += wait.jobs;
        if quality == Quality::Exact {
            quality = wait.quality;
        }
    }
    let kind = if job_type.is_empty() { String::new() } else { format!("{job_type} ") };
    format!("{} {kind}{}", quality.count(jobs), if jobs == 1 { "job waits" } else { "jobs wait" })
}

/// One fact, because a broker that's down and a relay that has died leave the same rows.
fn describe_first_failures(first: &FirstFailures) -> String {
    let (jobs, keep, they_are) = match first.jobs {
        1 => ("job".to_owned(), "keeps", "it's"),
        jobs => (format!("{} jobs", first.quality.count(jobs)), "keep", "they're"),
    };
    let error =
        first.error.as_ref().map_or_else(String::new, |error| format!(": {}", error.trim_end_matches('.')));
    if first.are_tried {
        return format!("the first {jobs} {keep} failing{error}");
    }
    format!("the first {jobs} failed{error}. pgwake can't tell whether {they_are} still tried")
}

/// `report holds 5 of 6 leases, for up to 94s, usually 3.5s`.
fn describe_slots(found: &InSlots) -> String {
    let (runs, name) = (&found.runs, &found.runs.job_type);
    let mut share = match found.of_all {
        1 => "the only lease".to_owned(),
        all => {
            format!("{} of {}", count(runs.leases - runs.abandoned.min(runs.leases)), counted(all, "lease"))
        }
    };
    if found.is_part_of_table {
        share += " in its queue";
    }
    if found.ago_s > 0.0 {
        return format!("{name} held {share} {}", ago(found.ago_s));
    }
    let mut text = format!("{name} holds {share}");
    let bound = if runs.are_starts_known { "up to" } else { "at least" };
    let mut times = vec![format!(", for {bound} {}", age(runs.longest_s))];
    times.extend(runs.usual_s.map(|usual_s| format!(", usually {}", age(usual_s.max(0.1)))));
    for time in times {
        if width(&text) + width(&time) > SENTENCE_CELLS {
            break;
        }
        text += &time;
    }
    text
}
