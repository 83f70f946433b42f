//! All findings, one file each, with the runbook beside it.

pub(super) mod broken;
pub(super) mod claim_slow;
pub(super) mod claims_empty;
pub(super) mod claims_fail;
pub(super) mod connection_limit;
pub(super) mod connections_full;
pub(super) mod failing;
pub(super) mod falling_behind;
pub(super) mod job_repeats;
pub(super) mod job_runs_long;
pub(super) mod jobs_blocked;
pub(super) mod leases_expired;
pub(super) mod leftovers;
pub(super) mod listener_not_reading;
pub(super) mod listener_transaction;
pub(super) mod never_claimed;
pub(super) mod no_profile;
pub(super) mod no_success;
pub(super) mod no_worker;
pub(super) mod nothing_finishes;
pub(super) mod nothing_starts;
pub(super) mod notify_lock;
pub(super) mod notify_queue_fills;
pub(super) mod notify_queue_grows;
pub(super) mod numbers_stale;
pub(super) mod old_snapshot;
pub(super) mod oldest_ready;
pub(super) mod paused_jobs;
pub(super) mod read_only;
pub(super) mod reconnect_slow;
pub(super) mod rows_locked;
pub(super) mod scheduled_overdue;
pub(super) mod stopped;
pub(super) mod table_locked;
pub(super) mod table_missing;
pub(super) mod type_waits;
pub(super) mod unknown_state;
pub(super) mod very_late;
pub(super) mod wake_ups_missing;
pub(super) mod worker_gone;
pub(super) mod worker_stuck;
pub(super) mod workers_throttled;

use crate::diagnosis::cause::answer::{Blame, Cause, OtherProblem};
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::figures;
use crate::diagnosis::rule::finding::time_until_late;
use crate::diagnosis::rule::finding::{Finding, Judged, Scope, Verdict, finding};
use crate::diagnosis::rule::policy::{Case, Policy};
use crate::diagnosis::rule::since::{Clues, Since};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::workers::records::about_workers;
use crate::diagnosis::words;
use crate::text::rate;
pub use notify_lock::describe_notify_lock;

/// All findings. Problems that stop the queue come before problems that slow it down.
pub static FINDINGS: &[Finding] = &[
    table_missing::FINDING,
    table_locked::FINDING,
    numbers_stale::FINDING,
    read_only::FINDING,
    connection_limit::FINDING,
    no_worker::FINDING,
    rows_locked::FINDING,
    claims_fail::FINDING,
    notify_queue_fills::FINDING,
    notify_lock::FINDING,
    connections_full::FINDING,
    workers_throttled::FINDING,
    worker_stuck::FINDING,
    wake_ups_missing::FINDING,
    failing::FINDING,
    job_repeats::FINDING,
    jobs_blocked::FINDING,
    worker_gone::FINDING,
    leases_expired::FINDING,
    never_claimed::FINDING,
    scheduled_overdue::FINDING,
    type_waits::FINDING,
    nothing_finishes::FINDING,
    job_runs_long::FINDING,
    nothing_starts::FINDING,
    oldest_ready::FINDING,
    falling_behind::FINDING,
    claims_empty::FINDING,
    old_snapshot::FINDING,
    claim_slow::FINDING,
    listener_transaction::FINDING,
    listener_not_reading::FINDING,
    notify_queue_grows::FINDING,
    reconnect_slow::FINDING,
    unknown_state::FINDING,
    stopped::FINDING,
    very_late::FINDING,
    broken::FINDING,
    no_success::FINDING,
    leftovers::FINDING,
    paused_jobs::FINDING,
    no_profile::FINDING,
];

/// The case of a finding that keeps all jobs waiting. It's young until one is late.
fn case_of_all_waiting(facts: Facts<'_>) -> Case {
    let work = &facts.records().table;
    let limits = facts.limits;
    let mut case = Case {
        is_young: work.owed_for_s.is_some_and(|seconds| seconds <= work.wait_limit_s),
        ripe_in_s: work
            .owed_for_s
            .and_then(|seconds| time_until_late(Some(seconds), seconds, work.wait_limit_s)),
        is_beyond_broken_for: limits.has_own_broken_for()
            && work.owed_for_s.is_none_or(|seconds| seconds >= limits.broken_for_s),
        ..Case::default()
    };
    for finding in [&stopped::FINDING, &very_late::FINDING] {
        if let Policy::Harm(harm) = finding.policy
            && finding.judge(facts).verdict == Verdict::Bad
        {
            case.explains = Some(harm);
            break;
        }
    }
    case
}

/// The findings that word this blame. They lead, with the level of the harm.
pub(super) fn findings_of(blame: &Blame) -> &'static [Finding] {
    match blame {
        Blame::Job => &[job_repeats::FINDING],
        Blame::Problem(OtherProblem::Failures) => &[failing::FINDING],
        Blame::Problem(OtherProblem::BlockedJobs) => &[jobs_blocked::FINDING],
        Blame::Problem(OtherProblem::AbandonedLeases) => &[worker_gone::FINDING, leases_expired::FINDING],
        Blame::Problem(OtherProblem::OverdueJobs) => &[scheduled_overdue::FINDING],
        Blame::Problem(OtherProblem::SlowClaims) => &[claim_slow::FINDING],
        Blame::Problem(OtherProblem::LongRuns) | Blame::OnlyStarts => &[job_runs_long::FINDING],
        Blame::Problem(OtherProblem::Leftovers) => &[leftovers::FINDING],
        Blame::InSlots(found) if found.runs.overrun > 0 => &[job_runs_long::FINDING],
        _ => &[],
    }
}

/// Whether a finding only says that jobs wait, and so folds under whatever is blamed for that.
pub(super) fn is_symptom(finding: &Finding) -> bool {
    finding.folds_under(&type_waits::FINDING)
}

/// Adds the words of the worst cause to a bad finding about waiting jobs.
fn with_cause(facts: Facts<'_>, judged: Judged) -> Judged {
    match facts.causes().first() {
        Some(cause) => words::with_cause(cause, judged),
        None => judged,
    }
}

/// Makes a finding's evidence of the worst backlog. `late` is a type that's beyond its own limit, in words.
fn with_backlog(facts: Facts<'_>, judged: Judged, late: Option<String>) -> Judged {
    let causes = facts.causes();
    let Some(cause) = causes.first().filter(|_| judged.verdict == Verdict::Bad) else {
        return judged.because(facts.waiting());
    };
    let mut judged = words::backlog::with_backlog(cause, judged, late);
    if cause.record.named_queue.is_none() && !cause.grows {
        let (now, flow) = (facts.trend.now, &facts.sample.flow);
        let arrived = now.arrived.or(flow.arrived.current().copied()).map_or_else(|| "—".to_owned(), rate);
        judged.detail +=
            &format!(" · {arrived} in, {}", facts.done_text(now.done.or(flow.done.current().copied())));
    }
    judged
}

/// What's known about the workers, unless the cause says that they're gone.
fn about_other_workers(facts: Facts<'_>) -> String {
    let are_gone = facts.causes().first().is_some_and(|cause| matches!(cause.blame, Blame::Workers { .. }));
    if are_gone { String::new() } else { format!(" · {}", about_workers(facts)) }
}

/// Keeps an alert about stuck jobs up while one type holds the slots. Its slow runs end now and then, and may become usual.
fn unless_type_holds_slots(facts: Facts<'_>, mut judged: Judged) -> Judged {
    let does_hold = |cause: &Cause| matches!(cause.blame, Blame::InSlots(_));
    if judged.verdict == Verdict::Good && facts.causes().iter().any(does_hold) {
        judged.verdict = Verdict::Near;
    }
    judged
}

/// Whether a finding is the same for all queues of a database, and so is reported once.
pub fn is_server_wide(finding: &Finding) -> bool {
    finding.scope != Scope::Queue
}

/// Whether a finding is as true for the other databases of the server.
pub(crate) fn is_of_all_databases(finding: &Finding) -> bool {
    finding.scope == Scope::Server
}

/// Looks up a finding by name, along with its index in `FINDINGS`.
pub fn find(name: &str) -> Option<(usize, &'static Finding)> {
    FINDINGS.iter().enumerate().find(|(_, f)| f.name == name)
}

/// A sample in which everything was read and nothing is wrong.
#[cfg(test)]
pub(super) fn calm(queue: &str) -> crate::model::Sample {
    use crate::model::{LockedRows, NotifyLock, Reading, Sample, Trouble};
    const AT: chrono::DateTime<chrono::Utc> = chrono::DateTime::UNIX_EPOCH;

    let mut s = Sample::empty(queue, AT);
    let c = &mut s.counts;
    for count in [&mut c.ready, &mut c.scheduled, &mut c.running, &mut c.expired, &mut c.failed] {
        *count = Reading::exact(0, AT);
    }
    s.vitals.oldest_ready = Reading::exact(None, AT);
    s.vitals.queue_usage = Reading::exact(0.0, AT);
    s.vitals.claim_success = Reading::exact(Some(1.0), AT);
    s.vitals.claim_errors = Reading::exact(Some(0.0), AT);
    s.vitals.claim_p99_ms = Reading::exact(Some(3.0), AT);
    s.vitals.recovery_p95 = Reading::exact(None, AT);
    s.vitals.fallback_share = Reading::exact(Some(0.0), AT);
    s.flow.done = Reading::exact(0.0, AT);
    s.workers = Reading::exact(Vec::new(), AT);
    s.leases = Reading::exact(Vec::new(), AT);
    s.sessions = Reading::exact(Vec::new(), AT);
    s.notify_lock = Reading::exact(NotifyLock::default(), AT);
    s.connections = Reading::exact((5, 100), AT);
    s.evidence.locked_rows = Reading::unknown(Trouble::NotApplicable(LockedRows::NOT_ASKED.to_owned()));
    s.evidence.read_only = Reading::exact(false, AT);
    s.evidence.old_snapshot = Reading::exact(None, AT);
    s.activity.attempts = Reading::exact(Default::default(), AT);
    s.activity.held_back = Reading::exact(Default::default(), AT);
    s.activity.repeats = Reading::exact(Default::default(), AT);
    s.activity.overdue = Reading::exact(Default::default(), AT);
    s.activity.other_states = Reading::exact(Default::default(), AT);
    s.activity.pace = Some(Default::default());
    s
}

/// Like [`calm`], with one running job.
#[cfg(test)]
fn calm_with(queue: &str, lease: crate::model::Lease) -> crate::model::Sample {
    let mut sample = calm(queue);
    sample.counts.running = crate::model::Reading::exact(1, sample.taken_at);
    sample.leases = crate::model::Reading::exact(vec![lease], sample.taken_at);
    sample
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Thresholds;
    use crate::diagnosis::rule::finding::Verdict;
    use crate::diagnosis::state::facts::Facts;
    use crate::model::{Reading, Sample, Session, SessionMark};
    use chrono::{DateTime, Utc};

    const AT: DateTime<Utc> = DateTime::UNIX_EPOCH;

    fn verdict(name: &str, sample: &Sample) -> Verdict {
        let limits = Thresholds::default();
        find(name).unwrap().1.judge(Facts::new(sample, &limits, 30.0)).verdict
    }

    #[test]
    fn the_configuration_knows_every_finding() {
        use crate::config::ignore::{NEVER, OF_QUEUES, OF_TYPES};
        let mut known = [NEVER, OF_QUEUES, OF_TYPES].concat();
        let mut names: Vec<&str> = FINDINGS.iter().map(|finding| finding.name).collect();
        known.sort_unstable();
        names.sort_unstable();
        assert_eq!(known, names);
    }

    #[test]
    fn without_data_nothing_is_good_and_a_calm_queue_has_no_finding() {
        let empty = Sample::empty("jobs", AT);
        for finding in FINDINGS.iter().filter(|f| f.scope != Scope::Samples) {
            assert!(verdict(finding.name, &empty).why_unjudged().is_some(), "{}", finding.name);
            let calm = verdict(finding.name, &calm("jobs"));
            let needs_more =
                ["type-waits", "old-snapshot", "no-success", "no-profile"].contains(&finding.name);
            assert!(calm == Verdict::Good || needs_more, "{}: {calm:?}", finding.name);
        }
    }

    #[test]
    fn a_value_beyond_its_limit_is_bad_and_one_just_within_it_is_near() {
        for (name, value, expected) in [
            ("oldest-ready", 60.1, Verdict::Bad),
            ("oldest-ready", 60.0, Verdict::Near),
            ("oldest-ready", 54.0, Verdict::Good),
            ("reconnect-slow", 60.1, Verdict::Bad),
            ("claim-slow", 101.0, Verdict::Bad),
            ("claim-slow", 100.0, Verdict::Near),
            ("claims-empty", 0.899, Verdict::Bad),
            ("claims-empty", 0.9, Verdict::Near),
            ("claims-empty", 0.92, Verdict::Good),
            ("wake-ups-missing", 0.51, Verdict::Bad),
            ("wake-ups-missing", 0.5, Verdict::Good),
            ("notify-queue-grows", 0.10, Verdict::Bad),
            ("notify-queue-grows", 0.095, Verdict::Near),
            ("notify-queue-fills", 0.30, Verdict::Bad),
            ("notify-queue-fills", 0.10, Verdict::Good),
        ] {
            let mut s = calm("jobs");
            let reading = Reading::exact(Some(value), AT);
            match name {
                "oldest-ready" => s.vitals.oldest_ready = reading,
                "reconnect-slow" => s.vitals.recovery_p95 = reading,
                "claim-slow" => s.vitals.claim_p99_ms = reading,
                "claims-empty" => {
                    s.vitals.claim_success = reading;
                    s.vitals.oldest_ready = Reading::exact(Some(6.0), AT);
                }
                "wake-ups-missing" => s.vitals.fallback_share = reading,
                _ => s.vitals.queue_usage = Reading::exact(value, AT),
            }
            assert_eq!(verdict(name, &s), expected, "{name} {value}");
        }
    }

    #[test]
    fn a_long_transaction_is_blamed_only_in_this_database_and_for_a_pile_that_matters() {
        for (database, usage, growth, expected) in [
            (None, 0.02, 0.0, Verdict::Bad),
            (None, 1e-4, 1e-5, Verdict::Bad),
            (None, 1e-6, 1e-8, Verdict::Good),
            (Some("reports".to_owned()), 0.02, 0.0, Verdict::Good),
        ] {
            let mut s = calm("jobs");
            s.vitals.queue_usage = Reading::exact(usage, AT);
            s.evidence.queue_growth = Reading::exact(growth, AT);
            let marks = vec![SessionMark::LongTransaction];
            let session = Session { transaction_age: Some(90.0), marks, database, ..Session::default() };
            s.sessions = Reading::exact(vec![session], AT);
            assert_eq!(verdict("listener-transaction", &s), expected);
        }
    }

    #[test]
    fn one_listener_among_a_hundred_may_be_late() {
        let listener = |pid, age| Session {
            pid,
            transaction_age: Some(age),
            marks: vec![SessionMark::ProbableListener],
            ..Session::default()
        };
        let mut s = calm("jobs");
        s.sessions = Reading::exact(vec![listener(1, 6.0)], AT);
        assert_eq!(verdict("listener-transaction", &s), Verdict::Bad);
        let mut many: Vec<_> = (0..99).map(|i| listener(i, 0.1)).collect();
        many.push(listener(100, 6.0));
        s.sessions = Reading::exact(many, AT);
        assert_eq!(verdict("listener-transaction", &s), Verdict::Good);
    }
}
