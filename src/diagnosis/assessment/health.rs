//! The evidence that a queue without a finding is healthy: do jobs start, do they succeed, and do they end?

use super::missed_reads::makes_unknown;
use super::verdicts::Verdicts;
use crate::diagnosis::findings::{job_runs_long, no_success};
use crate::diagnosis::harm::Excuse;
use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::leases::uncompared::DoubtfulRun;
use crate::diagnosis::rule::figures::OLDEST;
use crate::diagnosis::rule::finding::{Finding, Gap, Judged, Level, Verdict};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::deaths::about_deaths;
use crate::diagnosis::state::jobs::failures::{are_ends_reported, awaits_successes, may_show_successes};
use crate::diagnosis::state::jobs::schedules::Timing;
use crate::diagnosis::state::workers::words::about_hung_clients;
use crate::model::constants::{JUST_NOW_S, MANY_HELD, MOVES_SHOW_S, STOPPED_AFTER_S, WAITS_S};
use crate::model::{Attempts, OnFailure, Reading, Sample, SeenEnds, Tally, Trouble};
use crate::text::{age, count, counted};

/// The answer to one question. A "no" is a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::diagnosis) enum Answer {
    Yes(String),
    /// Yes, but something may need a person.
    YesBut(String),
    /// Yes, because no job is concerned.
    Idle,
    /// The table doesn't record it, so the queue may be healthy. The text completes "can't see".
    NotRecorded(&'static str),
    /// A running job shows only as a locked row, so short ones go unseen. That's how such a queue works, and needs no note.
    OnlyLocks,
    /// pgwake didn't get it, so the queue isn't known to be healthy.
    NotGot {
        what: &'static str,
        why: String,
    },
    /// A longer look will tell.
    TooEarly(&'static str),
}

#[derive(Clone, Debug)]
pub(crate) struct Health {
    pub(in crate::diagnosis) starts: Answer,
    pub(in crate::diagnosis) succeeds: Answer,
    pub(in crate::diagnosis) ends: Answer,
    /// Whether the other reads work.
    pub(super) reads: Answer,
    /// Whether jobs wait, and nothing shows that any will start. That's neither healthy nor an alarm yet.
    pub awaits_a_start: bool,
    /// What a healthy line adds: workers that hang, the deaths of the last hour, and recurring jobs that have failed or are absent.
    pub remarks: Vec<String>,
    /// What's only assumed: which rows wait, that a named queue exists, and the zone of their times. That holds for any verdict.
    pub assumptions: Option<String>,
    /// Whether it isn't known how many jobs wait, or for how long.
    pub is_waiting_unknown: bool,
}

impl Answer {
    /// For a figure that has no current value. `unseen` completes "can't see".
    fn without<T>(reading: &Reading<T>, what: &'static str, unseen: &'static str) -> Self {
        match reading.trouble() {
            None | Some(Trouble::NotApplicable(_) | Trouble::NotYet) => Self::NotRecorded(unseen),
            Some(why) => Self::NotGot { what, why: why.to_string() },
        }
    }

    pub(in crate::diagnosis) fn text(&self) -> Option<String> {
        match self {
            Self::Idle => None,
            Self::Yes(evidence) | Self::YesBut(evidence) => Some(evidence.clone()),
            Self::NotRecorded(unseen) => Some(format!("can't see {unseen}")),
            Self::OnlyLocks => Some("a running job shows only as a locked row".to_owned()),
            Self::NotGot { what, why } => Some(format!("{what} couldn't be read: {why}")),
            Self::TooEarly(text) => Some((*text).to_owned()),
        }
    }
}

impl Health {
    pub(super) fn new(facts: Facts<'_>, verdicts: &Verdicts) -> Self {
        let starts = starts(facts);
        // A rate that comes from counts may be noise, but in a surveyed table it's all that there is.
        let seems_to_move =
            facts.sample.survey.is_some() && facts.trend.now.done.is_some_and(|done| done > 0.0);
        Self {
            awaits_a_start: facts.waits().longest_s >= WAITS_S
                && !seems_to_move
                && matches!(starts, Answer::TooEarly(_)),
            remarks: remarks(facts),
            assumptions: assumptions(facts.sample),
            is_waiting_unknown: facts.blind_spot().is_some(),
            starts,
            succeeds: succeeds(facts, verdicts),
            ends: ends(facts, verdicts),
            reads: reads(facts.sample),
        }
    }

    /// Whether a few more seconds may change this level.
    pub(super) fn needs_longer_look(&self, facts: Facts<'_>, verdicts: &Verdicts, level: Level) -> bool {
        match level {
            Level::Ok | Level::Unknown => {
                let mut judge = LeaseJudge::new(facts);
                // `check` goes by the figure where a finding has one.
                let is_undecided = |(finding, judged): (&Finding, &Judged)| {
                    finding.figure.is_none() && judged.gap == Some(Gap::Undecided)
                };
                self.too_early().is_some()
                    || verdicts.all().any(is_undecided)
                    || facts.leases().iter().any(|lease| judge.may_prove_stuck(lease))
                    || matches!(why_wait_is_unknown(facts), Some(Trouble::NotApplicable(_)))
            }
            Level::Warn => {
                let is_worked_off = facts.harms().table.excuse == Some(Excuse::WorkedOff);
                may_show_successes(facts) || is_worked_off && !facts.records().table.has_seen_work()
            }
            Level::Critical => {
                let has_critical_cause = verdicts.all().any(|(finding, judged)| {
                    finding.level == Level::Critical && !finding.is_harm() && judged.verdict == Verdict::Bad
                });
                facts.records().table.may_show_work && !has_critical_cause
            }
        }
    }

    pub(in crate::diagnosis) fn answers(&self) -> [&Answer; 4] {
        [&self.starts, &self.succeeds, &self.ends, &self.reads]
    }

    /// What needs a person, and then what pgwake can't see.
    pub(super) fn notes(&self) -> Vec<String> {
        let (mut first, mut unseen) = (Vec::new(), Vec::new());
        for answer in self.answers() {
            match answer {
                Answer::NotGot { .. } | Answer::YesBut(_) => first.extend(answer.text()),
                Answer::NotRecorded(_) | Answer::TooEarly(_) => unseen.extend(answer.text()),
                Answer::Yes(_) | Answer::OnlyLocks | Answer::Idle => {}
            }
        }
        [first, self.remarks.clone(), unseen].concat()
    }

    /// Whether pgwake didn't get something that the table records.
    pub(crate) fn is_unknown(&self) -> bool {
        self.answers().iter().any(|answer| matches!(answer, Answer::NotGot { .. }))
    }

    /// Says what only a longer look can tell.
    pub(crate) fn too_early(&self) -> Option<&'static str> {
        self.answers().into_iter().find_map(|answer| match answer {
            Answer::TooEarly(text) => Some(*text),
            _ => None,
        })
    }
}

/// Why waiting jobs have no age, if none was seen to start either.
fn why_wait_is_unknown(facts: Facts<'_>) -> Option<Trouble> {
    if facts.awaited_ready()? == 0 || facts.quiet_s().is_some_and(|quiet| quiet <= STOPPED_AFTER_S) {
        return None;
    }
    if are_due_times_null(facts) {
        return Some(Trouble::NotApplicable("the waiting jobs have no due time".to_owned()));
    }
    facts.sample.vitals.oldest_ready.trouble().cloned()
}

fn are_due_times_null(facts: Facts<'_>) -> bool {
    facts.sample.ways.customs.may_lack_due_times
        && facts.sample.counts.ready.exact_value().is_some_and(|jobs| *jobs > 0)
        && facts.sample.vitals.oldest_ready.current() == Some(&None)
}

fn assumptions(sample: &Sample) -> Option<String> {
    let open = [&sample.counts.ready, &sample.counts.scheduled, &sample.counts.running];
    let has_jobs = open.iter().any(|count| count.current().is_some_and(|jobs| *jobs > 0));
    let mut all = Vec::from_iter(sample.ways.ready_assumption.as_deref());
    all.extend(sample.ways.name_assumption.as_deref());
    if has_jobs {
        all.extend(sample.ways.zone_assumption.as_deref());
    }
    (!all.is_empty()).then(|| all.join("; "))
}

fn remarks(facts: Facts<'_>) -> Vec<String> {
    let mut remarks = Vec::from_iter(about_hung_clients(facts));
    remarks.extend(facts.about_only_drains());
    remarks.extend(about_deaths(facts));
    let schedules = facts.schedules();
    let mut failed = schedules.iter().filter(|of| of.has_failed());
    if let Some(first) = failed.next() {
        remarks.push(match failed.count() {
            0 => format!("the last run of {} failed", first.name()),
            others => format!("the last runs of {} and {} more failed", first.name(), count(others as u64)),
        });
    }
    let mut absent = schedules.iter().filter(|of| of.timing == Timing::Absent);
    if let Some(first) = absent.next() {
        let others = match absent.count() {
            0 => String::new(),
            others => format!(", and {} more are overdue", count(others as u64)),
        };
        remarks.push(format!("{}{others}", first.remark(facts.sample.taken_at)));
    }
    if facts.sample.activity.recurring.is_bound() {
        remarks.push(format!("only {} of the schedules are checked", schedules.len()));
    }
    for read in facts.sample.activity.missed.iter().filter(|read| !makes_unknown(read)) {
        remarks.push(format!("can't see {}", read.subject.words()));
    }
    remarks
}

fn reads(sample: &Sample) -> Answer {
    match sample.activity.missed.iter().find(|read| makes_unknown(read)) {
        Some(read) => Answer::NotGot { what: read.subject.words(), why: read.why.to_string() },
        None => Answer::Idle,
    }
}

fn starts(facts: Facts<'_>) -> Answer {
    let sample = facts.sample;
    if let Some(spot) = facts.blind_spot() {
        return Answer::NotGot { what: spot.figure, why: spot.why };
    }
    if facts.awaited_ready() == Some(0) {
        return Answer::Idle;
    }
    if !sample.vitals.oldest_ready.is_current() || are_due_times_null(facts) {
        if let Some(why) = why_wait_is_unknown(facts) {
            return Answer::NotGot { what: OLDEST, why: why.to_string() };
        }
        return Answer::NotRecorded("how long jobs wait");
    }
    let has_started = match &sample.activity.pace {
        Some(pace) => {
            // The table's own record of starts is read less often.
            let unread_s = match sample.activity.attempts.at() {
                Some(at) if pace.known_since.is_none() => (sample.taken_at - at).as_seconds_f64(),
                _ => 0.0,
            };
            facts
                .quiet_s()
                .is_some_and(|quiet| quiet <= pace.longest_pause_s.unwrap_or(0.0) + WAITS_S + unread_s)
        }
        None => false,
    };
    match why_waiting_is_normal(facts) {
        Some(why) if !has_started || facts.waits().longest_s >= WAITS_S => Answer::Yes(why),
        _ if has_started => Answer::Yes("workers take jobs".to_owned()),
        _ => Answer::TooEarly("no job was seen to start"),
    }
}

/// Why it's no problem that jobs wait and none finishes, by the queue's own past or the user's word.
fn why_waiting_is_normal(facts: Facts<'_>) -> Option<String> {
    if facts.starts_on_demand(facts.waits().latest.job_type.as_deref()) {
        return Some("workers start on demand".to_owned());
    }
    let usual_runs = facts
        .leases()
        .iter()
        .map(|lease| facts.run_limit(&lease.job_type).or(facts.usual_run(&lease.job_type)));
    if let Some(longest) = usual_runs.collect::<Option<Vec<f64>>>()?.into_iter().max_by(f64::total_cmp) {
        let running = counted(facts.at_work()?, "job");
        return (longest >= WAITS_S)
            .then(|| format!("{running} running, and such jobs take up to {}", age(longest)));
    }
    let still_s =
        facts.quiet_s().map_or(facts.waits().longest_s, |quiet| quiet.min(facts.waits().longest_s));
    if let Some(pause) = facts.usual_pause()
        && pause >= WAITS_S
        && still_s <= pause + WAITS_S
    {
        return Some(format!("workers usually pause for up to {}", age(pause)));
    }
    let poll_s = *facts.sample.activity.poll.current()?;
    let is_alive = facts.has_active_worker();
    (is_alive && poll_s > WAITS_S && still_s <= poll_s + WAITS_S)
        .then(|| format!("a worker is alive, and polls every {} by default", age(poll_s)))
}

const HIDDEN_RETRIES: Answer = Answer::NotRecorded("failures that are retried as new jobs");

fn succeeds(facts: Facts<'_>, verdicts: &Verdicts) -> Answer {
    let sample = facts.sample;
    let attempts = sample.activity.attempts.current();
    let seen = sample.activity.seen_ends;
    let is_reported = are_ends_reported(facts);
    if let Some(why) = sample.activity.why_attempts_missed()
        && !is_reported
        && !is_empty(sample)
    {
        return Answer::NotGot { what: "attempts", why: why.to_string() };
    }
    if let Some(why) = sample.activity.last_jobs.trouble().filter(|why| **why == Trouble::TimedOut) {
        return Answer::NotGot { what: "failed jobs", why: why.to_string() };
    }
    if let Verdict::Unknown(why) = &verdicts.of(&no_success::FINDING).verdict {
        return Answer::NotGot { what: "successes", why: why.clone() };
    }
    if awaits_successes(facts) || seen.is_some_and(|seen| may_all_fail(facts, attempts, seen)) {
        return Answer::TooEarly("too early to tell whether jobs succeed");
    }
    let recorded = attempts.map(|attempts| attempts.all.last_minute).unwrap_or_default();
    let failed = recorded.failed;
    if attempts.is_some_and(|attempts| attempts.has_successes) {
        return match recorded.succeeded + failed {
            0 => Answer::Idle,
            _ if failed == 0 && sample.ways.hides_retries => HIDDEN_RETRIES,
            all if failed == 0 && shows_no_failure(sample) => {
                Answer::Yes(format!("{} succeeded in 1 min", count(all)))
            }
            all => {
                Answer::Yes(format!("{} of {} succeeded in 1 min", count(recorded.succeeded), count(all)))
            }
        };
    }
    if failed > 0 {
        let failed = sample.activity.quality_of_last_minute().counted(failed, "job");
        return Answer::Yes(format!("{failed} failed in the last minute"));
    }
    let any_ends = facts.trend.now.done.is_some_and(|done| done > 0.0);
    let counts_failures = seen.is_some() && sample.counts.failed.exact_value().is_some();
    match sample.flow.failed.current() {
        Some(rate) if *rate > 0.0 || facts.trend.now.failed > Some(0.0) => {
            Answer::Yes("some attempts fail".to_owned())
        }
        None if attempts.is_none()
            && !counts_failures
            && sample.counts.failed.exact_value() != Some(&0) =>
        {
            Answer::without(&sample.activity.attempts, "attempts", "whether jobs succeed")
        }
        _ if !is_reported && may_hide_failures(sample) && (any_ends || !is_empty(sample)) => {
            match sample.activity.attempts.trouble() {
                Some(Trouble::Skipped(why)) if !are_failures_counted(sample) => {
                    Answer::NotGot { what: "attempts", why: why.clone() }
                }
                _ => Answer::NotRecorded("whether jobs succeed"),
            }
        }
        _ if any_ends && sample.ways.hides_retries => HIDDEN_RETRIES,
        _ if any_ends && shows_no_failure(sample) => Answer::NotRecorded("whether jobs succeed"),
        // Such a library shows a retry, but may delete a job that isn't tried again.
        _ if sample.ways.lack_of_failures.is_some() && !sample.ways.customs.keeps_failures => Answer::Idle,
        _ if any_ends => Answer::Yes("none fails".to_owned()),
        _ => Answer::Idle,
    }
}

/// Whether a job that has just failed looks like one that runs, waits or is done.
fn shows_no_failure(sample: &Sample) -> bool {
    let ways = &sample.ways;
    let is_unmarked = ways.lack_of_failures.is_some() && ways.unrecorded.attempts && ways.unrecorded.errors;
    is_unmarked || ways.on_failure() == OnFailure::Waits
}

/// Whether no job arrives, and the table has none that may have failed.
fn is_empty(sample: &Sample) -> bool {
    let counts = &sample.counts;
    [&counts.ready, &counts.scheduled, &counts.running, &counts.failed]
        .iter()
        .all(|count| count.exact_value() == Some(&0))
        && sample.flow.arrived.current().is_none_or(|rate| *rate <= 0.0)
}

/// Whether the failed jobs tell what the attempts would. A scheduled job may wait for a retry.
fn are_failures_counted(sample: &Sample) -> bool {
    let counts = &sample.counts;
    sample.activity.last_jobs.current().is_some_and(|last| last.has_failed_jobs)
        || [&counts.failed, &counts.scheduled].iter().all(|count| count.exact_value() == Some(&0))
}

/// Whether attempts can fail without a trace in what was read.
fn may_hide_failures(sample: &Sample) -> bool {
    let reading = &sample.activity.attempts;
    let Some(attempts) = reading.current() else {
        return sample.ways.lacks_attempts || !reading.is_unread();
    };
    attempts.gap.is_some() || sample.ways.retry_adds_row && !sample.counts.failed.is_current()
}

/// Whether there are failures, and only watching can show how many successes they stand against.
fn may_all_fail(facts: Facts<'_>, attempts: Option<&Attempts>, seen: SeenEnds) -> bool {
    let succeeded = seen.last_minute.succeeded;
    let are_many_held = facts.sample.counts.running.current().is_some_and(|jobs| *jobs >= MANY_HELD);
    let last_gone = facts.sample.activity.successes.untyped;
    let has_none_gone = succeeded <= 1
        || last_gone.is_some_and(|at| (facts.sample.taken_at - at).as_seconds_f64() > JUST_NOW_S);
    if facts.sample.ways.on_failure() == OnFailure::Waits && are_many_held && has_none_gone {
        return true;
    }
    let is_on_record = attempts
        .is_some_and(|attempts| attempts.has_successes && attempts.all.just_now != Tally::default());
    if is_on_record || seen.watched_s >= JUST_NOW_S || succeeded > 1 {
        return false;
    }
    if attempts.is_some_and(|attempts| attempts.all.just_now.failed > 0) {
        return true;
    }
    let has_times = attempts.is_some_and(|attempts| attempts.all.last_failure_s.is_some());
    let has_failures = facts.sample.counts.failed.current().is_some_and(|jobs| *jobs > 0)
        || attempts.is_some_and(|attempts| attempts.all.retrying > 0);
    has_failures && !has_times && (seen.watched_s < MOVES_SHOW_S || seen.arrived > 0)
}

fn ends(facts: Facts<'_>, verdicts: &Verdicts) -> Answer {
    let sample = facts.sample;
    let running = &sample.counts.running;
    let Some(jobs) = running.current() else {
        return match Answer::without(running, "running jobs", "running jobs") {
            Answer::NotRecorded(_) if sample.shown_running().value().is_some() => Answer::OnlyLocks,
            answer => answer,
        };
    };
    if *jobs == 0 {
        return Answer::Idle;
    }
    if !sample.leases.is_current() {
        return Answer::without(&sample.leases, "leases", "how long jobs run");
    }
    match sample.counts.expired.current() {
        Some(expired @ 1..) => Answer::YesBut(counted(*expired, "expired lease")),
        // Only leases that workers keep renewing show that none of the unread jobs is abandoned.
        expired
            if sample.activity.are_leases_cut
                && (expired.is_none() || !sample.ways.are_leases_renewed()) =>
        {
            Answer::NotGot {
                what: "running jobs",
                why: "more run than [sampling] leases allows to read".to_owned(),
            }
        }
        _ if sample.activity.are_leases_cut => Answer::NotRecorded("all running jobs"),
        _ if verdicts.of(&job_runs_long::FINDING).verdict.why_unjudged().is_some() => {
            Answer::NotRecorded("how long jobs run")
        }
        _ => doubt_about_runs(facts).map_or_else(|| Answer::Yes("none stuck".to_owned()), Answer::YesBut),
    }
}

/// `None` only if each run is short, or within a limit of its own. A stuck one may not have raised its alert yet.
fn doubt_about_runs(facts: Facts<'_>) -> Option<String> {
    let mut judge = LeaseJudge::new(facts);
    let mut doubtful = Vec::new();
    for lease in facts.leases() {
        match judge.standing(lease) {
            Standing::Orphaned(_) => return Some("a job has lost its worker".to_owned()),
            Standing::Long(_) => return Some("a job runs long".to_owned()),
            _ => {}
        }
        if let Some(seconds) = judge.uncompared_s(lease).or_else(|| judge.suspected_s(lease)) {
            doubtful.push(DoubtfulRun { lease, seconds });
        }
    }
    let roster = facts.roster();
    for lease in facts.leases() {
        let status = roster.of_lease(lease);
        if status.is_missing()
            && let Some(why) = facts.about_doubt(&lease.holder, status)
        {
            return Some(format!("job {}'s worker may have gone: {why}", lease.id));
        }
    }
    let longest = doubtful.into_iter().max_by(|a, b| a.seconds.total_cmp(&b.seconds))?;
    Some(format!("a job {}", longest.describe()))
}
