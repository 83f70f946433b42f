//! Stage 4: what does pgwake say about a cause?
//!
//! The title, the first facts of the sentence, the marked types and the jobs for the key all come from the [`Cause`] of the worst
//! named queue. A finding about waiting jobs adds only its own evidence behind them. So the dashboard, `check` and the report agree,
//! and the title stays the same while one finding takes over from another. A session, a job and the workers have findings of their
//! own, which lead before these.
//!
//! Example: `oldest-ready` warns of a queue that stands, and `stopped` pages for it later. Both say "one queue stands still", and
//! "the queue mail stands · 500 jobs wait".

pub(in crate::diagnosis) mod backlog;

use crate::diagnosis::cause::answer::{Blame, Cause, InSlots};
use crate::diagnosis::records::record::Wait;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::{Judged, Verdict};
use crate::diagnosis::rule::summary::WaitingJobs;
use crate::diagnosis::state::facts::Facts;
use crate::model::constants::SENTENCE_CELLS;
use crate::model::{Holder, JobMatch, JobState, Lease, Quality, Slowed};
use crate::text::{age, ago, count, counted, width};

/// Of a queue that stands, the types that have waited longest are marked.
const MOST_MARKED: usize = 20;

/// Gives a finding about waiting jobs the title and the marks of their cause, and begins its evidence with that cause.
pub(in crate::diagnosis) fn with_cause(facts: Facts<'_>, judged: Judged) -> Judged {
    match facts.causes().first() {
        Some(cause) => with_words_of(facts, cause, judged),
        None => judged,
    }
}

pub(in crate::diagnosis) fn with_words_of(facts: Facts<'_>, cause: &Cause, mut judged: Judged) -> Judged {
    if judged.verdict != Verdict::Bad {
        return judged;
    }
    judged.title_of_cause = title(cause);
    judged.is_flood = cause.is_flood();
    judged.waiting = waiting_jobs(facts, cause);
    judged.set = judged.set.map(|set| in_queue_of(facts, cause, set));
    let mut evidence = sentence(facts, cause);
    evidence.push(judged.detail);
    judged.detail = evidence.join(" · ");
    judged.blaming(marked_types(cause).into_iter().map(|name| Culprit::Type(name.to_owned())))
}

fn waiting_jobs(facts: Facts<'_>, cause: &Cause) -> Option<WaitingJobs> {
    let records = facts.records();
    let queue = records.queue_of(cause.waits.first()?);
    Some(WaitingJobs {
        named_queue: queue.named_queue.clone(),
        types: cause.waits.iter().filter_map(|wait| wait.job_type.clone()).collect(),
        jobs: cause.jobs,
        seconds: cause.waits.iter().map(|wait| wait.seconds).chain(queue.owed_for_s).fold(0.0, f64::max),
        is_late: cause.waits.iter().any(Wait::is_late),
        does_queue_stand: matches!(cause.blame, Blame::Queue { .. }),
        is_one_type: cause.blamed_type().is_some()
            && queue.owed_beside_waits_s == 0.0
            && cause.waits.iter().skip(1).all(|wait| !wait.is_late()),
    })
}

/// `None` leaves the title to the finding.
fn title(cause: &Cause) -> Option<&'static str> {
    match &cause.blame {
        Blame::InSlots(_) => Some("jobs are stuck behind one type"),
        Blame::Queue { why_unserved: Some(_), .. } => Some("no worker serves one queue"),
        Blame::Queue { why_unserved: None, .. } => Some("one queue stands still"),
        Blame::PassedOver { .. } => Some("one type of job waits"),
        Blame::OnlyStarts => Some("running, but nothing finishes"),
        _ => None,
    }
}

/// The facts that name the culprit. A flood and an overload are named with the size of the backlog.
fn sentence(facts: Facts<'_>, cause: &Cause) -> Vec<String> {
    match &cause.blame {
        Blame::InSlots(found) => vec![describe_slots(facts, found)],
        Blame::Queue { why_unserved, older_work } => {
            let name = describe_queue(cause.named_queue.as_deref().unwrap_or_default());
            let mut all = vec![format!("{name} stands")];
            all.extend(older_work.as_ref().map(|job_type| format!("older {job_type} jobs get done")));
            all.push(jobs_wait(facts, cause, None));
            all.extend(why_unserved.clone());
            all
        }
        Blame::PassedOver { job_type, why } => vec![jobs_wait(facts, cause, Some(job_type)), why.clone()],
        Blame::Slower { job_type, slowed } => vec![describe_slower_runs(facts, job_type, *slowed)],
        Blame::Session
        | Blame::Job
        | Blame::Workers
        | Blame::Flood { .. }
        | Blame::Overload
        | Blame::OnlyStarts
        | Blame::WaitsAlone { .. }
        | Blame::Unknown => Vec::new(),
    }
}

fn marked_types(cause: &Cause) -> Vec<&str> {
    match cause.blame {
        Blame::Queue { .. } => {
            cause.waits.iter().filter_map(|wait| wait.job_type.as_deref()).take(MOST_MARKED).collect()
        }
        _ => Vec::from_iter(cause.blamed_type()),
    }
}

/// The ready jobs that a key would change: a flood as a whole, or else those of the culprit or of the latest type.
pub(in crate::diagnosis) fn jobs_of(facts: Facts<'_>, cause: &Cause) -> JobMatch {
    let ready = JobMatch::in_state(JobState::Ready);
    let find = |name: Option<&str>| facts.ready_types().find(|of| Some(&*of.job_type) == name);
    let Some(of) = find(cause.blamed_type()).or_else(|| find(cause.first_type())) else {
        return JobMatch {
            older_than_s: facts.waits().latest.is_late().then(|| facts.longest_wait_limit()),
            ..ready
        };
    };
    let limit_s = facts.wait_limit(Some(&of.job_type));
    match cause.blame {
        Blame::Queue { .. } if cause.waits.len() > 1 => ready,
        Blame::Queue { .. } | Blame::PassedOver { .. } | Blame::Flood { .. } => ready.of_type(of),
        _ => JobMatch { older_than_s: (of.edge > Some(limit_s)).then_some(limit_s), ..ready.of_type(of) },
    }
}

/// Keeps a key away from the jobs of other named queues. A type's name has its queue already.
pub(in crate::diagnosis) fn in_queue_of(facts: Facts<'_>, cause: &Cause, mut set: JobMatch) -> JobMatch {
    if let Some(wait) = cause.waits.first().filter(|_| set.job_type.is_none()) {
        set.named_queue.clone_from(&facts.records().queue_of(wait).named_queue);
    }
    set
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
fn jobs_wait(facts: Facts<'_>, cause: &Cause, job_type: Option<&str>) -> String {
    let mut jobs = 0;
    let mut quality = Quality::Exact;
    let ready = facts.backlog.and_then(|backlog| backlog.ready.value());
    let is_counted = |name: &str| match job_type {
        Some(only) => name == only,
        None => cause.waits.iter().any(|wait| wait.job_type.as_deref() == Some(name)),
    };
    for of in facts.ready_types().filter(|of| is_counted(&of.job_type)) {
        jobs += of.jobs;
        if let Some(ready) = ready.filter(|_| quality == Quality::Exact) {
            quality = ready.quality_of(&of.key);
        }
    }
    let kind = job_type.filter(|name| !name.is_empty()).map_or_else(String::new, |name| format!("{name} "));
    format!("{} {kind}{}", quality.count(jobs), if jobs == 1 { "job waits" } else { "jobs wait" })
}

/// `report holds 5 of 6 leases, for up to 94s, usually 3.5s`.
fn describe_slots(facts: Facts<'_>, found: &InSlots) -> String {
    let name = &found.job_type;
    let mut share = match found.of_all {
        1 => "the only lease".to_owned(),
        all => format!("{} of {}", count(found.held), counted(all, "lease")),
    };
    if found.is_part_of_table {
        share += " in its queue";
    }
    if found.seen_at != facts.sample.taken_at {
        return format!("{name} held {share} {}", ago(facts.ago_s(found.seen_at)));
    }
    let mut text = format!("{name} holds {share}");
    let are_dated =
        facts.leases().iter().filter(|lease| lease.job_type == *name).all(Lease::is_start_known);
    let bound = if are_dated { "up to" } else { "at least" };
    let mut times = vec![format!(", for {bound} {}", age(found.longest_s))];
    times.extend(found.usual_s.map(|usual_s| format!(", usually {}", age(usual_s.max(0.1)))));
    for time in times {
        if width(&text) + width(&time) > SENTENCE_CELLS {
            break;
        }
        text += &time;
    }
    text
}

/// `report runs take 17.0s, usually 0.3s`.
fn describe_slower_runs(facts: Facts<'_>, job_type: &str, slowed: Slowed) -> String {
    let is_only_type =
        matches!(facts.type_records(), [only] if only.job_type == job_type && only.run_s.is_some());
    let name = if is_only_type || job_type.is_empty() { String::new() } else { format!("{job_type} ") };
    format!("{name}runs take {}, usually {}", age(slowed.run_s), age(slowed.usual_s.max(0.1)))
}
