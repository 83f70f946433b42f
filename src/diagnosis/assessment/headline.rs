//! The verdict at the top of the screen: is work getting done, and if not, why?

use std::time::Duration;

use super::grounds::Grounds;
use super::health::{Answer, Health};
use crate::diagnosis::findings::FINDINGS;
use crate::diagnosis::rule::finding::{Finding, Judged, Level, Scope, Verdict};
use crate::diagnosis::rule::policy::{Policy, Reason};
use crate::diagnosis::rule::since::Since;
use crate::diagnosis::state::facts::{Facts, quantity};
use crate::diagnosis::state::jobs::forecast::{empty_in_s, forecast};
use crate::diagnosis::state::jobs::rare::RareJobs;
use crate::diagnosis::state::wake_ups::missing_link::{
    about_lost_wake_ups, about_wake_ups, do_wake_ups_work,
};
use crate::diagnosis::views::shown_facts::first_facts;
use crate::model::constants::{LARGE_BACKLOG, WAITS_S, WORKED_OFF_WITHIN_S};
use crate::model::{ErrorDetails, LinkState, Pause, Reading, Sample, Trouble};
use crate::text::{age, ago, clean, counted, rate};

#[derive(Clone, Debug, PartialEq)]
pub struct Diagnosis {
    /// Name of the finding, or `disconnected`, `connecting`, `healthy`, `catching-up`, `recovering`, `waiting`,
    /// `paused`, `unknown`.
    pub name: &'static str,
    pub level: Level,
    pub headline: String,
    /// All the evidence.
    pub detail: String,
    /// The part of it that's shown beside the headline.
    pub(crate) brief: String,
    /// What needs a person, or what pgwake can't see here.
    pub(crate) notes: Vec<String>,
    /// When the problem began. `None` if there is none.
    pub since: Option<Since>,
    /// Whether it's a suspicion that is too young for an alarm. Its level is ok.
    pub is_pending: bool,
    /// Why it has this level. `None` for a row of a fleet that stands for no queue.
    pub level_reason: Option<&'static str>,
}

fn answer(
    name: &'static str,
    reason: Reason,
    headline: impl Into<String>,
    detail: impl Into<String>,
) -> Diagnosis {
    let detail = detail.into();
    Diagnosis {
        name,
        level: reason.level(),
        headline: headline.into(),
        brief: first_facts(&detail),
        detail,
        notes: Vec::new(),
        since: None,
        is_pending: reason == Reason::TooYoung,
        level_reason: Some(reason.word()),
    }
}

/// What the top of the screen says. `headline` is that of the newest sample, if there is one.
pub(in crate::diagnosis) fn unless_disconnected(
    headline: Option<Diagnosis>,
    link: &LinkState,
    mono: Duration,
) -> Diagnosis {
    if let LinkState::Down { loss, since, retry_at } = link {
        return disconnected(headline.is_some(), mono, loss, *since, *retry_at);
    }
    headline.unwrap_or_else(|| {
        let text = if *link == LinkState::Up { "waiting for the first sample" } else { "connecting" };
        answer("connecting", Reason::LacksEvidence, text, "nothing is known yet")
    })
}

/// Reports the most serious problem or, if there is none, how well work is getting done.
pub(super) fn diagnose(
    grounds: Grounds<'_>,
    ranked: &[(&'static Finding, Judged)],
    health: &Health,
) -> Diagnosis {
    let facts = grounds.facts;
    let mut found = match worst_problem(grounds, ranked).or_else(|| withheld(facts)) {
        Some(mut problem) => {
            // A failed read or a wrong zone may hide a worse problem, or the cause of this one.
            for unseen in health.reads.text().into_iter().chain(facts.sample.ways.zone_doubt.clone()) {
                problem.detail += &format!(" · {unseen}");
                problem.notes.push(unseen);
            }
            problem
        }
        None => flow(facts, health),
    };
    if found.is_pending {
        let otherwise = flow(facts, health);
        if otherwise.level == Level::Unknown {
            found = otherwise;
        }
    }
    // A problem about the waiting jobs says why they wait.
    if !ranked
        .iter()
        .any(|(finding, judged)| finding.is_about_waiting_jobs() && judged.verdict == Verdict::Bad)
        && let Some(note) = about_lost_wake_ups(facts)
    {
        found.notes.insert(0, note);
    }
    if let Some(note) = about_dropped_jobs(facts) {
        found.detail += &format!(" · {note}");
        found.notes.insert(0, note);
    }
    if let Some(assumption) = &health.assumptions {
        found.detail += &format!(" · {assumption}");
        let ways = &facts.sample.ways;
        found.notes.extend(ways.ready_assumption.clone());
        found.notes.extend(ways.name_assumption.clone());
        found.notes.extend(ways.zone_assumption.as_ref().map(|_| "time zone assumed".to_owned()));
    }
    let survey =
        facts.sample.survey.as_ref().filter(|survey| survey.has_waiting && found.level == Level::Ok);
    if let Some(seconds) = survey.and_then(|survey| survey.slow_sweep_s(facts.sample.taken_at)) {
        let note = format!("oldest page read {}", ago(seconds));
        found.detail += &format!(" · {note}");
        found.notes.push(note);
    }
    if found.level == Level::Ok {
        for (finding, judged) in grounds.verdicts.ignored() {
            found.detail += &format!(" · ignored: {}", finding.title_for(judged));
        }
    }
    let Some(paused) = describe_pauses(facts) else { return found };
    found.notes.insert(0, paused.clone());
    if found.level > Level::Ok || found.is_pending {
        found.detail += &format!(" · {paused}");
        return found;
    }
    if facts.pauses().iter().any(|pause| pause.job_type.is_empty()) {
        (found.name, found.headline) = ("paused", "paused".to_owned());
    }
    found.detail = format!("{paused} · {}", found.detail);
    found
}

fn about_dropped_jobs(facts: Facts<'_>) -> Option<String> {
    let jobs = facts.sample.activity.pace.as_ref()?.dropped?;
    // The counts and the ends aren't of the same instant, so only the first digits are known.
    let step = 10_u64.pow(jobs.max(1).ilog10().saturating_sub(1));
    let rounded = jobs.saturating_add(step / 2) / step * step;
    Some(format!("about {} left without running", counted(rounded, "job")))
}

pub(in crate::diagnosis) fn describe_pauses(facts: Facts<'_>) -> Option<String> {
    let names: Vec<&str> = facts.pauses().iter().map(|pause| pause.job_type.as_str()).collect();
    Some(match names.as_slice() {
        [] => return None,
        all if all.contains(&"") => "the whole queue is paused".to_owned(),
        all if Pause::is_list_cut(all.len()) => {
            format!("paused: more than {} types, and their list is cut", Pause::MOST)
        }
        [only] => format!("paused: {}", clean(only)),
        [first, others @ ..] => format!("paused: {} and {} more", clean(first), others.len()),
    })
}

fn disconnected(
    has_sample: bool,
    mono: Duration,
    loss: &ErrorDetails,
    since: Duration,
    retry_at: Option<Duration>,
) -> Diagnosis {
    let next = match retry_at {
        Some(at) if at > mono => Some(format!("next attempt in {:.0}s", (at - mono).as_secs_f64().ceil())),
        Some(_) => Some("trying now".to_owned()),
        None => None,
    };
    let lasted = age(mono.saturating_sub(since).as_secs_f64().floor());
    let lasted = lasted.strip_suffix(".0s").map_or(lasted.clone(), |s| format!("{s}s"));
    let mut facts = Vec::from_iter(next);
    if has_sample {
        facts.push("numbers are stale".to_owned());
    }
    let brief = facts.join(" · ");
    facts.push(loss.to_string());
    let found =
        answer("disconnected", Reason::Disconnected, format!("disconnected {lasted}"), facts.join(" · "));
    Diagnosis { brief, notes: vec![loss.to_string()], ..found }
}

pub(super) fn worst_problem(
    grounds: Grounds<'_>,
    ranked: &[(&'static Finding, Judged)],
) -> Option<Diagnosis> {
    let (finding, judged) = ranked.first()?;
    let mut said = describe(grounds, finding, judged);
    if judged.verdict == Verdict::Bad {
        said.since = Some(grounds.start_of(finding, &judged.culprits));
    }
    Some(said)
}

/// The words for a finding that is bad, or whose alert still fires.
pub(super) fn describe(grounds: Grounds<'_>, finding: &Finding, judged: &Judged) -> Diagnosis {
    // An alert that can't be checked stays up, unless the reason is that the server is now a standby.
    if let Some(why) = judged.verdict.why_unjudged().filter(|why| *why != Trouble::ONLY_PRIMARY) {
        let detail = format!("this may still be true, but can't be checked: {why}");
        return answer(finding.name, finding.reason_for(judged), finding.title, detail);
    }
    if judged.verdict != Verdict::Bad {
        let detail = if judged.verdict == Verdict::Good {
            let left_s = grounds.alerts.ends_in_s(finding, grounds.facts);
            format!("{}: fixed; clears in {}s", finding.title, left_s.ceil())
        } else {
            format!("{}: better, but not over yet", finding.title)
        };
        let reason =
            if finding.policy == Policy::Doubt { Reason::LacksEvidence } else { Reason::Recovering };
        return answer("recovering", reason, "recovering", detail);
    }
    answer(finding.name, finding.reason_for(judged), finding.headline_for(judged), &judged.detail)
}

/// The first finding that would hold, if the table were known to be a queue.
fn withheld(facts: Facts<'_>) -> Option<Diagnosis> {
    let why = facts.sample.ways.doubt.as_ref()?;
    for finding in FINDINGS.iter().filter(|finding| finding.scope == Scope::Queue) {
        let judged = finding.judge_as_queue(facts);
        if judged.verdict == Verdict::Bad {
            let title = finding.title_for(&judged);
            let detail = format!(
                "{title} · press e to confirm this, and to get alerts: {why} · {}",
                facts.waiting()
            );
            return Some(answer("unknown", Reason::LacksEvidence, "maybe a queue", detail));
        }
    }
    None
}

fn flow(facts: Facts<'_>, health: &Health) -> Diagnosis {
    let s = facts.sample;
    let ready = &s.counts.ready;
    let unknown = |detail: String| answer("unknown", Reason::LacksEvidence, "unknown", detail);
    let (Some(waiting), Some(text)) = (ready.current(), quantity(ready)) else {
        let why = ready.trouble().map_or_else(|| "not read yet".to_owned(), ToString::to_string);
        return unknown(format!("ready jobs could not be counted: {why}"));
    };
    if s.evidence.row_security.current() == Some(&true) {
        return unknown(format!("{text} ready; row security may hide others from this role"));
    }
    let done = facts.trend.now.done;
    let show = |r: Option<f64>| r.map_or_else(|| "—".to_owned(), rate);
    let rates = format!("{} in · {}", show(facts.trend.now.arrived), facts.done_text(done));
    let has_backlog = *waiting >= LARGE_BACKLOG || facts.waits().longest_s >= WAITS_S;
    let end = if has_backlog { forecast(facts) } else { None };
    let mut parts = Vec::new();
    if has_backlog {
        parts.extend([rates.clone(), facts.waiting()]);
        parts.extend(end.clone());
    } else if let Some(jobs) = RareJobs::of(s) {
        parts.push(format!("{} done", jobs.rate()));
    } else if done.is_some() {
        parts.push(facts.done_text(done));
    }
    if health.starts == Answer::Idle {
        parts
            .push(if health.ends == Answer::Idle { "none waits or runs" } else { "none waits" }.to_owned());
    }
    parts.extend(health.answers().into_iter().filter_map(Answer::text));
    parts.extend(health.remarks.iter().cloned());
    // How soon a claim follows a wake-up says nothing about the jobs of a backlog.
    parts.extend(about_wake_ups(facts).filter(|_| !has_backlog || !do_wake_ups_work(facts)));
    if [&health.starts, &health.succeeds, &health.ends] == [&Answer::Idle; 3] {
        parts.push(next_scheduled(facts));
    }
    let detail = parts.join(" · ");
    if let Answer::NotGot { why, .. } = &health.starts {
        return unknown(format!("{text} ready, wait time unknown: {why} · {rates}"));
    }
    let (found, brief) = if health.is_unknown() {
        (unknown(detail), three_facts(facts))
    } else if health.awaits_a_start {
        (answer("waiting", Reason::TooYoung, "waiting", detail), facts.waiting())
    } else if has_backlog
        && facts.waits().longest_s > facts.shortest_patience(None)
        && let Some(seconds) = empty_in_s(facts)
    {
        let is_soon = seconds <= WORKED_OFF_WITHIN_S;
        let found = if is_soon && end.is_some() {
            answer("catching-up", Reason::NothingFound, "catching up", detail)
        } else if !is_soon && seconds > facts.longest_wait_limit() {
            // Its last jobs will be late.
            answer("waiting", Reason::TooYoung, "waiting", detail)
        } else {
            answer("healthy", Reason::NothingFound, "healthy", detail)
        };
        let mut brief = three_facts(facts);
        if let Some(end) = end {
            brief += &format!(" · {end}");
        }
        (found, brief)
    } else {
        (answer("healthy", Reason::NothingFound, "healthy", detail), three_facts(facts))
    };
    Diagnosis { brief, notes: health.notes(), ..found }
}

/// `12/s in · 12/s done · oldest 0.4s`. The number of ready jobs stands in for what isn't known.
fn three_facts(facts: Facts<'_>) -> String {
    let mut parts = match RareJobs::of(facts.sample) {
        Some(jobs) => vec![format!("{} done", jobs.rate())],
        None => rate_facts(facts),
    };
    let oldest = oldest_fact(facts.sample);
    if parts.len() < 2 || oldest.is_none() {
        parts.push(format!(
            "{} ready",
            quantity(&facts.sample.counts.ready).unwrap_or_else(|| "—".to_owned())
        ));
    }
    parts.extend(oldest);
    parts.join(" · ")
}

/// `12/s in` and `12/s done`, as far as they're known.
pub(in crate::diagnosis) fn rate_facts(facts: Facts<'_>) -> Vec<String> {
    let mut parts = Vec::new();
    if let Some(arrived) = facts.trend.now.arrived {
        let mark = if facts.sample.flow.arrived.is_bound() { "≥" } else { "" };
        parts.push(format!("{mark}{} in", rate(arrived)));
    }
    if facts.trend.now.done.is_some() {
        parts.push(facts.done_text(facts.trend.now.done));
    }
    parts
}

pub(in crate::diagnosis) fn oldest_fact(sample: &Sample) -> Option<String> {
    let oldest = &sample.vitals.oldest_ready;
    oldest_text(oldest).filter(|_| oldest.is_current()).map(|age| format!("oldest {age}"))
}

/// `4.2s`, and `0s` if no job waits.
pub(crate) fn oldest_text(oldest: &Reading<Option<f64>>) -> Option<String> {
    match oldest.value()? {
        Some(seconds) => Some(format!("{}{}", oldest.quality().mark(), age(*seconds))),
        None if oldest.is_bound() => None,
        None => Some("0s".to_owned()),
    }
}

fn next_scheduled(facts: Facts<'_>) -> String {
    let sample = facts.sample;
    match sample.next_scheduled.current() {
        Some(Some(seconds)) => format!("next scheduled in {}", age(*seconds)),
        Some(None) if sample.counts.scheduled.current().is_some_and(|n| *n > 0) => {
            "scheduled jobs will never become due".to_owned()
        }
        Some(None) => "nothing scheduled".to_owned(),
        None => "next unknown".to_owned(),
    }
}
