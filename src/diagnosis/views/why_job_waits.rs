//! Explains why a job isn't running. Reasons are checked in a fixed order, and the first that applies is reported.

use chrono::{DateTime, Utc};

use crate::diagnosis::assessment::verdicts::Verdicts;
use crate::diagnosis::findings::{failing, find, job_repeats, job_runs_long, jobs_blocked, no_worker};
use crate::diagnosis::findings::{
    never_claimed, rows_locked, scheduled_overdue, type_waits, unknown_state, worker_gone,
};
use crate::diagnosis::leases::rescue::about_rescue;
use crate::diagnosis::leases::second_run;
use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::leases::uncompared::DoubtfulRun;
use crate::diagnosis::rule::finding::{StopsClaims, Verdict};
use crate::diagnosis::rule::remedy::can_run_overdue;
use crate::diagnosis::rule::since::Since;
use crate::diagnosis::state::facts::{Facts, describe_locker};
use crate::diagnosis::state::limits::held_s;
use crate::diagnosis::state::workers::presence::why_probably_no_worker;
use crate::diagnosis::state::workers::records::about_mover;
use crate::model::{
    Cause, Death, Hindrance, JobAction, JobDetail, JobFacts, JobState, Lease, Repeater, Rescuer, Ways,
    WorkerRow,
};
use crate::text::{age, ago, count, counted, shell_command};

/// A library's worker whose heartbeat is older than this many seconds may have been killed since.
const JUST_SEEN_S: f64 = 2.0;

/// The reason, with its evidence and what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Why {
    /// Name of the finding, or a word such as `not-due`.
    pub cause: &'static str,
    pub text: String,
    /// Suggested fix. `None`: see the runbook if the cause is a finding; otherwise there's nothing to do.
    pub action: Option<JobAction>,
}

pub(crate) struct ReasonAndError<'a> {
    pub reason: String,
    /// `None` if the reason has all of it.
    pub error: Option<&'a str>,
}

fn because(cause: &'static str, text: impl Into<String>) -> Why {
    Why { cause, text: text.into(), action: None }
}

impl Why {
    /// Divides the text and the job's error, so that a page has that error once.
    pub(crate) fn beside_error<'a>(&self, job: &'a JobFacts) -> ReasonAndError<'a> {
        let error = job.error.as_deref().filter(|error| !self.text.contains(&format!(": {error}")));
        // The line that matters may stand deep in a traceback, so the reason keeps such a one.
        let reason =
            match job.last_error().filter(|line| error.is_some_and(|error| error.starts_with(line))) {
                Some(first_line) => self.text.replacen(&format!(": {first_line}"), "", 1),
                None => self.text.clone(),
            };
        ReasonAndError { reason, error }
    }

    fn helps(self, action: JobAction) -> Self {
        Self { action: Some(action), ..self }
    }

    fn if_offered(self, ways: &Ways) -> Self {
        Self { action: self.action.filter(|action| !ways.refused.contains(action)), ..self }
    }

    fn is_symptom(&self) -> bool {
        find(self.cause).is_some_and(|(_, finding)| finding.stops_claims == StopsClaims::Symptom)
    }

    /// Suggests a shell command. `options` point it at the same queue. People paste the command and job ids are
    /// untrusted, so there is no job command for an id that contains anything but letters, digits and hyphens.
    pub fn command(&self, id: &str, options: &str) -> Option<String> {
        let Some(action) = self.action else {
            return find(self.cause).map(|(_, finding)| format!("pgwake runbook {}", finding.name));
        };
        let is_plain = id.contains(|c: char| c.is_ascii_alphanumeric())
            && id.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        is_plain.then(|| shell_command(&format!("pgwake job {}", action.command()), &[id], options))
    }
}

/// Explains why a job doesn't run, or says that it does.
pub(crate) fn explain(job: &JobFacts, facts: Facts<'_>, verdicts: &Verdicts) -> Why {
    find_reason(job, facts, verdicts).if_offered(&facts.sample.ways)
}

/// Explains a job that has ended, from its row alone. `None` for any other job.
pub(crate) fn explain_finished(job: &JobFacts, ways: &Ways) -> Option<Why> {
    let why = match job.row.state? {
        JobState::Done => because("done", "it's done"),
        JobState::Failed => {
            let error = job.last_error().unwrap_or("no error was recorded");
            because("failed", format!("it has failed: {error}")).helps(JobAction::Retry)
        }
        JobState::Cancelled => {
            because("cancelled", "it was cancelled, and runs only if somebody retries it")
        }
        _ => return None,
    };
    Some(why.if_offered(ways))
}

fn find_reason(job: &JobFacts, facts: Facts<'_>, verdicts: &Verdicts) -> Why {
    let mut why = explain_state(job, facts, verdicts);
    let is_open = matches!(job.row.state, Some(JobState::Ready | JobState::Scheduled | JobState::Running));
    let has_failed =
        job.row.state == Some(JobState::Failed) || is_open && job.row.attempts.is_some_and(|n| n > 0);
    if let Some(text) = repeats(job, facts).filter(|_| is_open) {
        why.text += &format!(" · it {text}");
    } else if let Some(text) =
        failing::of_type(facts, &job.row.job_type, job.last_error()).filter(|_| has_failed)
    {
        why.text += &format!(" · {text}");
    }
    for text in &job.unseen {
        why.text += &format!(" · {text}");
    }
    why
}

fn repeats(job: &JobFacts, facts: Facts<'_>) -> Option<String> {
    let repeats = facts.sample.activity.repeats.current()?;
    if let Some(named) = repeats.worst.iter().find(|named| named.id == job.row.id) {
        return Some(job_repeats::describe(facts, named));
    }
    let attempts =
        job.row.attempts.filter(|n| repeats.jobs > 0 && *n >= Repeater::ATTEMPTS)?.unsigned_abs();
    Some(job_repeats::describe(facts, &Repeater { attempts, ..Repeater::default() }))
}

fn explain_state(job: &JobFacts, facts: Facts<'_>, verdicts: &Verdicts) -> Why {
    if job.row.is_at_limit(facts.sample.ways.attempt_limit) {
        let error = job.last_error().map_or_else(String::new, |error| format!(": {error}"));
        if job.row.state == Some(JobState::Scheduled) {
            let text =
                format!("it has no attempt left, and its last one may run until its due time{error}");
            return because("no-attempt-left", text);
        }
        return because("no-attempt-left", format!("it has no attempt left, so no worker takes it{error}"))
            .helps(JobAction::Retry);
    }
    if let Some(why) = explain_finished(job, &facts.sample.ways) {
        return why;
    }
    match job.row.state {
        Some(JobState::Blocked) => explain_hindrance(job, facts).unwrap_or_else(|| {
            let what = job.waits_for.as_deref().unwrap_or("something else");
            because("blocked", format!("it waits for {what}, not for a time"))
        }),
        Some(JobState::Running) => explain_running(job, facts),
        Some(JobState::Scheduled) => explain_scheduled(job, facts),
        Some(JobState::Ready) => explain_ready(job, facts, verdicts),
        _ => because(
            unknown_state::FINDING.name,
            format!("its status {:?} isn't in the profile, so no worker claims it", job.status),
        ),
    }
}

fn explain_scheduled(job: &JobFacts, facts: Facts<'_>) -> Why {
    let text = match job.row.due.map(|due| (due - facts.sample.taken_at).as_seconds_f64()) {
        Some(left) if scheduled_overdue::is_late(facts, -left) => {
            let text = format!("it's {} overdue · {}", age(-left), about_mover(facts));
            let why = because(scheduled_overdue::FINDING.name, text);
            return if can_run_overdue(facts) { why.helps(JobAction::RunNow) } else { why };
        }
        Some(left) => format!("it's due in {}", age(left)),
        None => "it's put off forever".to_owned(),
    };
    because("not-due", text).helps(JobAction::RunNow)
}

fn explain_hindrance(job: &JobFacts, facts: Facts<'_>) -> Option<Why> {
    Some(match job.held_back.as_ref()? {
        Hindrance::Unclaimable(why) => {
            because(never_claimed::FINDING.name, format!("no worker will ever claim it: {why}"))
        }
        Hindrance::Blocked(by) => {
            let cause =
                if jobs_blocked::is_dead(facts, by) { jobs_blocked::FINDING.name } else { "blocked" };
            let why =
                because(cause, format!("it's blocked: it waits for {}", jobs_blocked::describe(facts, by)));
            if jobs_blocked::is_free(by) { why.helps(JobAction::RunNow) } else { why }
        }
    })
}

fn explain_running(job: &JobFacts, facts: Facts<'_>) -> Why {
    let lease = lease_of(job, facts);
    let mut judge = LeaseJudge::new(facts);
    let mut why = match judge.standing(&lease) {
        Standing::Orphaned(death) => explain_abandoned(&lease, Some(death), facts),
        Standing::Expired => explain_abandoned(&lease, None, facts),
        standing => explain_locked(&lease, standing, facts),
    };
    if facts.roster().is_inherited(&lease) {
        why.text += " · its previous worker has gone";
    } else if let Some(text) = second_run::seen(facts, &lease).or_else(|| second_run::suspected(facts, job))
    {
        why.text += &format!(" · it {text}");
    }
    if let Some(seconds) = judge.suspected_s(&lease) {
        why.text += &format!(" · it {}", DoubtfulRun { lease: &lease, seconds }.describe());
    }
    why
}

/// The lease of a running job. The sample's list may lack it, or have an earlier one.
fn lease_of(job: &JobFacts, facts: Facts<'_>) -> Lease {
    let row = &job.row;
    let mut leases = facts.leases().iter();
    let listed = leases.find(|l| l.id == row.id && l.since == job.started && l.attempts == row.attempts);
    let holder = row.holder.as_deref().filter(|name| !name.is_empty());
    Lease {
        holder: holder.unwrap_or("an unnamed worker").to_owned(),
        job_type: row.job_type.clone(),
        attempts: row.attempts,
        since: job.started,
        expires: job.expires,
        ..listed.cloned().unwrap_or_default()
    }
}

fn explain_abandoned(lease: &Lease, death: Option<Death>, facts: Facts<'_>) -> Why {
    let holder = &lease.holder;
    let left = lease.expires.map(|expires| (expires - facts.sample.taken_at).as_seconds_f64());
    if death.is_some() && !lease.is_expired(facts.sample.taken_at) {
        let ends =
            left.map_or_else(|| "has no known end".to_owned(), |left| format!("expires in {}", age(left)));
        let text = format!("{}, and its lease {ends}", facts.about_death(lease));
        return because(worker_gone::FINDING.name, text).helps(JobAction::Release);
    }
    let whose = match death {
        Some(Death::Silent | Death::Unregistered) => format!("{}, its lease", facts.about_death(lease)),
        _ => format!("the lease of {holder}"),
    };
    let overdue_s = -left.unwrap_or(0.0);
    let text = format!("{whose} expired {}, and {}", ago(overdue_s), about_rescue(facts));
    let why = because("lease-expired", facts.sample.ways.with_lease_assumption(text));
    let is_claimed_soon = facts.rescuer() == Some(Rescuer::Claim) && overdue_s <= facts.fallback_s;
    if is_claimed_soon { why } else { why.helps(JobAction::Release) }
}

/// Explains a lease that nothing proves to be abandoned.
fn explain_locked(lease: &Lease, standing: Standing, facts: Facts<'_>) -> Why {
    let now = facts.sample.taken_at;
    let holder = &lease.holder;
    let held = held_s(facts, lease).map_or_else(String::new, |s| format!(" for {}", age(s)));
    let locked = format!("locked by {holder}{held}");
    if let Some(why) = why_probably_no_worker(facts) {
        return because(
            no_worker::FINDING.name,
            format!("{locked}, but there's probably no worker: {why}"),
        );
    }
    if let Standing::Long(run) = standing {
        return because(
            job_runs_long::FINDING.name,
            job_runs_long::describe(facts, lease, &run, &[lease]).join("; "),
        );
    }
    let roster = facts.roster();
    let doubt = match facts.about_doubt(holder, roster.of_lease(lease)) {
        Some(why) => format!(" · the worker may have gone, or only lost its connection: {why}"),
        None => String::new(),
    };
    let ways = &facts.sample.ways;
    let worker = roster.alive().find(|worker| worker.name == *holder);
    let is_just_seen =
        worker.is_some_and(|worker| worker.report().is_some() || worker.silent_s(now) < JUST_SEEN_S);
    if doubt.is_empty() && (!ways.is_foreign || is_just_seen) {
        return because("running", format!("{holder} is running it"));
    }
    if let Some(silent_s) = lease.silent_s(now) {
        return because("running", format!("{locked}; its last heartbeat was {}{doubt}", ago(silent_s)));
    }
    let sign_of_life = match (worker.and_then(|worker| worker.of_library()), lease.expires) {
        (Some(worker), _) => format!(
            "its last heartbeat was {}, and it counts as dead after {}",
            ago(worker.silent_s(now)),
            age(worker.dead_after_s)
        ),
        (None, Some(end)) if ways.leases_follow_heartbeats() => {
            format!("without another heartbeat, its lease expires in {}", age((end - now).as_seconds_f64()))
        }
        _ if !doubt.is_empty() => return because("running", format!("{locked}{doubt}")),
        _ => "whether that worker lives isn't recorded".to_owned(),
    };
    because("running", format!("{locked}; {sign_of_life}{doubt}"))
}

fn explain_ready(job: &JobFacts, facts: Facts<'_>, verdicts: &Verdicts) -> Why {
    if let Some(pause) = facts.pauses().iter().find(|pause| pause.covers(&job.row.job_type)) {
        let what = if pause.job_type.is_empty() || pause.is_queue { "its queue" } else { "its type" };
        let since = pause.lasted(facts.sample.taken_at).map_or_else(String::new, |lasted| {
            format!(" since {} ({})", pause.since.format("%Y-%m-%d %H:%M:%SZ"), age(lasted))
        });
        let command = match pause.job_type.as_str() {
            "" => "pgwake job resume --all".to_owned(),
            name => shell_command("pgwake job resume", &[name], ""),
        };
        let resume = match pause.is_read_only {
            true => "resume it in the library".to_owned(),
            false => format!("z on the Jobs screen resumes it, as does {command}"),
        };
        return because("paused", format!("{what} has been paused{since}{}; {resume}", pause.by_whom()));
    }
    if let Some(why) =
        explain_hindrance(job, facts).or_else(|| is_claimed_by_none(&job.row.job_type, facts))
    {
        return why;
    }
    if let Some(locker) = job.place.as_ref().and_then(|place| place.locked.stuck_by()) {
        return because(
            rows_locked::FINDING.name,
            format!("its row is locked by {}", describe_locker(locker)),
        );
    }
    let (blocked, unknown) = find_blocker(verdicts);
    let passed_over =
        type_waits::of_type(facts, &job.row.job_type).map(|text| because(type_waits::FINDING.name, text));
    match (blocked, passed_over) {
        (Some(why), _) if !why.is_symptom() => return why,
        (_, Some(why)) | (Some(why), None) => return why,
        (None, None) => {}
    }
    let gaps =
        if unknown.is_empty() { String::new() } else { format!(" · not known: {}", unknown.join("; ")) };
    because("its-turn", format!("{}{gaps}", describe_place(job, facts)))
}

/// Explains why a job can't even be read.
pub(crate) fn explain_unread(trouble: &str, verdicts: &Verdicts) -> Why {
    find_blocker(verdicts).0.unwrap_or_else(|| because("unknown", format!("it can't be read: {trouble}")))
}

/// Returns the first finding that blocks all claims, and the findings ahead of it that couldn't be checked.
fn find_blocker(verdicts: &Verdicts) -> (Option<Why>, Vec<String>) {
    let mut unknown = Vec::new();
    let mut blockers: Vec<_> = verdicts.all().filter(|(f, _)| f.stops_claims != StopsClaims::No).collect();
    blockers.sort_by_key(|(finding, _)| finding.stops_claims);
    for (finding, judged) in blockers {
        match &judged.verdict {
            Verdict::Bad => {
                let text = format!("{}: {}", finding.title_for(judged), judged.detail);
                return (Some(because(finding.name, text)), unknown);
            }
            Verdict::Unknown(why) => unknown.push(format!("{}: {why}", finding.title)),
            _ => {}
        }
    }
    (None, unknown)
}

fn is_claimed_by_none(job_type: &str, facts: Facts<'_>) -> Option<Why> {
    let claims = |w: &WorkerRow| w.may_claim(job_type);
    let workers = facts.reports().ok().filter(|all| !all.is_empty() && !all.iter().any(|w| claims(w)))?;
    let gone = facts.sample.workers.current()?.iter().filter(|w| claims(w)).map(|w| w.seen_at).max();
    let since = gone.map_or_else(String::new, |at| {
        let seconds = (facts.sample.taken_at - at).as_seconds_f64();
        format!(", and the last one that did was seen {}", ago(seconds))
    });
    let others = counted(workers.len() as u64, "worker");
    Some(because(
        type_waits::FINDING.name,
        format!("no worker claims jobs of type {job_type} ({others} alive){since}"),
    ))
}

fn describe_place(job: &JobFacts, facts: Facts<'_>) -> String {
    let Some(place) = &job.place else { return "it waits for its turn".to_owned() };
    let waited = job.row.due.map_or(0.0, |due| (facts.sample.taken_at - due).as_seconds_f64());
    if place.ahead == 0 && waited > facts.shortest_patience(Some(&job.row.job_type)) {
        return format!("no ready job was due earlier, but no worker has taken it for {}", age(waited));
    }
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
    let (Some(first), Some(last)) = (cause.first, cause.newest()) else { return false };
    let usual = (last - first).as_seconds_f64() / cause.all_jobs().max(1) as f64;
    // At least 20 s, because by default causes are read only every 15 s.
    (now - last).as_seconds_f64() <= (usual * 2.0).clamp(20.0, 60.0)
}

/// `3 types, since 13:02, still growing`. `clock` formats a time.
pub fn describe_cause(
    cause: &Cause,
    start: Option<Since>,
    now: DateTime<Utc>,
    clock: impl Fn(DateTime<Utc>) -> String,
) -> String {
    let types = if cause.types == 1 { cause.job_type.clone() } else { counted(cause.types, "type") };
    let since = start.map_or_else(String::new, |start| {
        format!(", since {}{}", clock(start.at), if start.or_earlier { " or earlier" } else { "" })
    });
    let last = cause.newest().map_or_else(String::new, |last| match is_growing(cause, now) {
        true => ", still growing".to_owned(),
        false => format!(", last {}", ago((now - last).as_seconds_f64())),
    });
    let retrying = match cause.retrying {
        0 => String::new(),
        jobs => format!(", {} to be retried", count(jobs)),
    };
    let left_behind = match cause.left_behind {
        0 => String::new(),
        jobs => format!(", {} stranded", count(jobs)),
    };
    let at_limit = match cause.at_limit {
        0 => String::new(),
        jobs => format!(", {} with no attempt left", count(jobs)),
    };
    format!("{types}{since}{last}{retrying}{at_limit}{left_behind}")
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
    let due = waits.then(|| row.due.map_or_else(|| "unknown, or infinite".to_owned(), when));
    let lease = |at| format!(", lease until {}", when(at));
    let worker = job.ran_by().map(|name| name.clone() + &job.expires.map_or_else(String::new, lease));
    let has_ended = matches!(row.state, Some(JobState::Failed | JobState::Done));
    let worker = worker.or_else(|| has_ended.then(|| "not recorded".to_owned()));
    let started = job.started.map(|at| {
        let waited = job.waited().map(|time| format!(", waited {}", age(time.as_seconds_f64())));
        when(at) + &waited.unwrap_or_default()
    });
    let ended = job.finished.map(|at| {
        let ran = job.ran().map(|time| format!(", ran {}", age(time.as_seconds_f64())));
        when(at) + &ran.unwrap_or_default()
    });
    let known = [
        ("attempts", Some(row.runs_explained())),
        ("created", job.created.map(when)),
        ("due", due),
        ("worker", worker),
        (if waits { "last run" } else { "started" }, started),
        ("ended", ended),
        ("key", job.key.clone()),
    ];
    let mut out: Vec<_> = known.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
    out.extend(past_attempts(job, when));
    out.extend(detail.releases.value().into_iter().flatten().map(|past| {
        let was = if past.was_expired { "expired" } else { "still valid" };
        let (at, operator, holder) = (when(past.at), &past.operator, &past.holder);
        ("released", format!("{at}, by {operator}, while the lease of {holder} was {was}"))
    }));
    out
}

/// One line for each attempt on record, such as `2 failed, 13:02:11, 4m ago, on web-1: no such mailbox`.
fn past_attempts(job: &JobFacts, when: impl Fn(DateTime<Utc>) -> String) -> Vec<(&'static str, String)> {
    let Some(log) = job.log.value() else {
        let why = job.log.trouble().filter(|_| !job.log.is_unread());
        return why
            .map(|why| ("attempt", format!("earlier ones can't be read: {why}")))
            .into_iter()
            .collect();
    };
    let lines = log.attempts.iter().map(|past| {
        let number = past.attempt.map_or_else(|| "?".to_owned(), |number| number.to_string());
        let outcome = past.outcome.as_ref().map(|outcome| format!(" {outcome}"));
        let at = past.at.map(|at| format!(", {}", when(at)));
        let worker = past.worker.as_ref().map(|worker| format!(", on {worker}"));
        let error = job.other_error_of(past.error.as_deref()).map(|error| format!(": {error}"));
        [Some(number), outcome, at, worker, error].into_iter().flatten().collect()
    });
    let older = log.more.then(|| format!("only the last {} are shown", log.attempts.len()));
    lines.chain(older).map(|line| ("attempt", line)).collect()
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
        assert_eq!(command("--all").as_deref(), Some("pgwake job retry -d shop -- --all"));
        for id in ["1; reboot", "$(reboot)", "`reboot`", "1\nreboot", "-", ""] {
            assert_eq!(command(id), None, "{id}");
        }
    }
}
