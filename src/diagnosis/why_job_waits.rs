//! Explains why a job isn't running. Reasons are checked in a fixed order, and the first that applies is reported.

use chrono::{DateTime, Utc};

use super::facts::{Facts, describe_locker};
use super::finding::Verdict;
use super::findings::find;
use crate::model::{Cause, JobAction, JobDetail, JobFacts, JobState, WorkerRow};
use crate::text::{age, ago, attempts, counted};

/// Findings that keep a ready job from being claimed, in the order in which they are checked.
const BLOCKERS: &[&str] = &[
    "table-missing",
    "table-locked",
    "read-only",
    "no-worker",
    "rows-locked",
    "claims-fail",
    "workers-throttled",
    "wake-ups-missing",
];

/// The reason, with its evidence and what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Why {
    /// Name of the finding, or a word such as `not-due`.
    pub cause: &'static str,
    pub text: String,
    /// Suggested fix. `None`: see the runbook if the cause is a finding; otherwise there's nothing to do.
    pub action: Option<JobAction>,
}

fn because(cause: &'static str, text: impl Into<String>) -> Why {
    Why { cause, text: text.into(), action: None }
}

impl Why {
    fn helps(self, action: JobAction) -> Self {
        Self { action: Some(action), ..self }
    }

    /// Suggests a shell command. `options` point it at the same queue. People paste the command and job ids are
    /// untrusted, so there is no job command for an id that contains anything but letters, digits and hyphens.
    pub fn command(&self, id: &str, options: &str) -> Option<String> {
        let Some(action) = self.action else {
            return find(self.cause).map(|(_, finding)| format!("pgwake runbook {}", finding.name));
        };
        let is_plain = id.starts_with(|c: char| c.is_ascii_alphanumeric())
            && id.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        is_plain.then(|| format!("pgwake job {} {id}{options}", action.word().replace(' ', "-")))
    }
}

/// Explains why a job doesn't run, or says that it does.
pub fn explain(job: &JobFacts, facts: Facts<'_>) -> Why {
    let now = facts.sample.taken_at;
    match job.row.state {
        Some(JobState::Done) => because("done", "it's done"),
        Some(JobState::Failed) => {
            let error =
                job.error.as_deref().map_or("no error was recorded", |e| e.lines().next().unwrap_or(e));
            because("failed", format!("it has failed: {error}")).helps(JobAction::Retry)
        }
        Some(JobState::Cancelled) => {
            because("cancelled", "it was cancelled, and runs only if somebody retries it")
        }
        Some(JobState::Blocked) => {
            let what = job.waits_for.as_deref().unwrap_or("something else");
            because("blocked", format!("it waits for {what}, not for a time"))
        }
        Some(JobState::Running) => explain_running(job, facts),
        Some(JobState::Scheduled) => {
            let text = match job.row.due {
                Some(due) => format!("it's due in {}", age((due - now).as_seconds_f64())),
                None => "it's put off forever".to_owned(),
            };
            because("not-due", text).helps(JobAction::RunNow)
        }
        Some(JobState::Ready) => explain_ready(job, facts),
        None => because(
            "unknown-state",
            format!("its status {:?} isn't in the profile, so no worker claims it", job.status),
        ),
    }
}

fn explain_running(job: &JobFacts, facts: Facts<'_>) -> Why {
    let now = facts.sample.taken_at;
    let holder = job.row.holder.as_deref().unwrap_or("an unnamed worker");
    let left = job.expires.map(|expires| (expires - now).as_seconds_f64());
    let is_gone = facts.is_gone(holder);
    match left {
        Some(left) if left <= 0.0 => because(
            "lease-expired",
            format!(
                "the lease of {holder} expired {}, and the next scan of a worker claims the job",
                ago(-left)
            ),
        ),
        Some(left) if is_gone => {
            because("worker-gone", format!("{holder} is dead, and its lease expires in {}", age(left)))
                .helps(JobAction::Release)
        }
        None if is_gone => because("worker-gone", format!("{holder} is dead, and its lease never expires"))
            .helps(JobAction::Release),
        _ => because("running", format!("{holder} is running it")),
    }
}

fn explain_ready(job: &JobFacts, facts: Facts<'_>) -> Why {
    if let Some(pause) = facts.pauses().iter().find(|pause| pause.covers(&job.row.job_type)) {
        let what = if pause.job_type.is_empty() || pause.is_queue { "its queue" } else { "its type" };
        let since = pause.lasted(facts.sample.taken_at).map_or_else(String::new, |lasted| {
            format!(" since {} ({})", pause.since.format("%Y-%m-%d %H:%M:%SZ"), age(lasted))
        });
        let resume = match pause.is_read_only {
            true => "resume it in the library",
            false => "z on the Jobs screen resumes it, as does pgwake job resume with its type or --all",
        };
        return because("paused", format!("{what} has been paused{since}{}; {resume}", pause.by_whom()));
    }
    if let Some(why) = is_claimed_by_none(&job.row.job_type, facts) {
        return why;
    }
    if let Some(locker) = job.place.as_ref().and_then(|place| place.locked.stuck_by()) {
        return because("rows-locked", format!("its row is locked by {}", describe_locker(locker)));
    }
    let (blocked, unknown) = find_blocker(facts);
    if let Some(why) = blocked {
        return why;
    }
    let gaps =
        if unknown.is_empty() { String::new() } else { format!(" · not known: {}", unknown.join("; ")) };
    because("its-turn", format!("{}{gaps}", describe_place(job, facts)))
}

/// Explains why a job can't even be read.
pub fn explain_unread(trouble: &str, facts: Facts<'_>) -> Why {
    find_blocker(facts).0.unwrap_or_else(|| because("unknown", format!("it can't be read: {trouble}")))
}

/// Returns the first finding that blocks all claims, and the findings ahead of it that couldn't be checked.
fn find_blocker(facts: Facts<'_>) -> (Option<Why>, Vec<String>) {
    let mut unknown = Vec::new();
    for (_, finding) in BLOCKERS.iter().filter_map(|name| find(name)) {
        let judged = finding.judge(facts);
        match judged.verdict {
            Verdict::Bad => {
                let text = format!("{}: {}", finding.title, judged.detail);
                return (Some(because(finding.name, text)), unknown);
            }
            Verdict::Unknown(why) => unknown.push(format!("{}: {why}", finding.title)),
            _ => {}
        }
    }
    (None, unknown)
}

fn is_claimed_by_none(job_type: &str, facts: Facts<'_>) -> Option<Why> {
    let claims = |w: &WorkerRow| w.types.is_empty() || w.types.iter().any(|t| t == job_type);
    let workers = facts.workers().filter(|all| !all.is_empty() && !all.iter().any(|w| claims(w)))?;
    let gone = facts.sample.workers.current()?.iter().filter(|w| claims(w)).map(|w| w.seen_at).max();
    let since = gone.map_or_else(String::new, |at| {
        let seconds = (facts.sample.taken_at - at).as_seconds_f64();
        format!(", and the last one that did was seen {}", ago(seconds))
    });
    let others = counted(workers.len() as u64, "worker");
    Some(because("type-waits", format!("no worker claims jobs of type {job_type} ({others} alive){since}")))
}

fn describe_place(job: &JobFacts, facts: Facts<'_>) -> String {
    let Some(place) = &job.place else { return "it waits for its turn".to_owned() };
    if place.ahead == 0 {
        return "it's next: no ready job was due earlier".to_owned();
    }
    let rate = facts.sample.flow.done.current().copied().filter(|done| *done > 0.0);
    let (more, about) = if place.more { ("more than ", "at least") } else { ("", "about") };
    let time = rate.map_or_else(String::new, |rate| {
        format!(", {about} {} at this rate", age(place.ahead as f64 / rate))
    });
    format!("it waits for its turn: {more}{} ready before it{time}", counted(place.ahead, "job"))
}

/// Whether jobs are still failing with this cause: the last failure is no older than twice the average gap between
/// failures, clamped to 20–60 s.
pub fn is_growing(cause: &Cause, now: DateTime<Utc>) -> bool {
    let (Some(first), Some(last)) = (cause.first, cause.last) else { return false };
    let usual = (last - first).as_seconds_f64() / cause.jobs.max(1) as f64;
    // At least 20 s, because by default causes are read only every 15 s.
    (now - last).as_seconds_f64() <= (usual * 2.0).clamp(20.0, 60.0)
}

/// `3 types, since 13:02, still growing`. `clock` formats a time.
pub fn describe_cause(
    cause: &Cause,
    now: DateTime<Utc>,
    clock: impl Fn(DateTime<Utc>) -> String,
) -> String {
    let types = if cause.types == 1 { cause.job_type.clone() } else { counted(cause.types, "type") };
    let since = cause.first.map_or_else(String::new, |first| format!(", since {}", clock(first)));
    let last = cause.last.map_or_else(String::new, |last| match is_growing(cause, now) {
        true => ", still growing".to_owned(),
        false => format!(", last {}", ago((now - last).as_seconds_f64())),
    });
    format!("{types}{since}{last}")
}

/// The history of a job, as names and values. `clock` formats a time.
pub fn history(
    job: &JobFacts,
    detail: &JobDetail,
    clock: impl Fn(DateTime<Utc>) -> String,
) -> Vec<(&'static str, String)> {
    let row = &job.row;
    let when = |at: DateTime<Utc>| {
        let past = (detail.taken_at - at).as_seconds_f64();
        let distance = if past >= 0.0 { ago(past) } else { format!("in {}", age(-past)) };
        format!("{}, {distance}", clock(at))
    };
    let waits = matches!(row.state, Some(JobState::Ready | JobState::Scheduled));
    let due = waits.then(|| row.due.map_or_else(|| "never, its time is infinite".to_owned(), when));
    let lease = |at| format!(", lease until {}", when(at));
    let worker =
        row.holder.as_ref().map(|name| name.clone() + &job.expires.map_or_else(String::new, lease));
    let started = job.started.map(|at| {
        let waited = job.waited().map(|time| format!(", waited {}", age(time.as_seconds_f64())));
        when(at) + &waited.unwrap_or_default()
    });
    let ended = job.finished.map(|at| {
        let ran = job.ran().map(|time| format!(", ran {}", age(time.as_seconds_f64())));
        when(at) + &ran.unwrap_or_default()
    });
    let known = [
        ("attempts", Some(attempts(row.attempts, row.max_attempts, row.expiries))),
        ("created", job.created.map(when)),
        ("due", due),
        ("worker", worker),
        (if waits { "last run" } else { "started" }, started),
        ("ended", ended),
        ("key", job.key.clone()),
    ];
    let mut out: Vec<_> = known.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
    out.extend(detail.releases.value().into_iter().flatten().map(|past| {
        let was = if past.was_expired { "expired" } else { "still valid" };
        let (at, operator, holder) = (when(past.at), &past.operator, &past.holder);
        ("released", format!("{at}, by {operator}, while the lease of {holder} was {was}"))
    }));
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_grows_only_while_jobs_fail_as_often_as_before() {
        let at = |second| Some(DateTime::UNIX_EPOCH + chrono::TimeDelta::seconds(second));
        let grows = |first, now| {
            let cause = Cause { jobs: 30, first: at(first), last: at(3_000), ..Cause::default() };
            is_growing(&cause, at(now).unwrap())
        };
        assert!(grows(2_999, 3_015), "a moment ago");
        assert!(!grows(2_999, 3_040), "all failed at once, and none since then");
        assert!(grows(0, 3_040) && !grows(0, 3_061), "one in 100 s");
    }

    #[test]
    fn an_id_that_a_shell_would_run_is_in_no_command() {
        let command = |id: &str| because("failed", "").helps(JobAction::Retry).command(id, " -d shop");
        assert_eq!(command("0b1c-7d1e").as_deref(), Some("pgwake job retry 0b1c-7d1e -d shop"));
        for id in ["1; reboot", "$(reboot)", "`reboot`", "1\nreboot", "--all", ""] {
            assert_eq!(command(id), None, "{id}");
        }
    }
}
