//! The words for a backlog: how large it is, and which way it goes. Those of a named queue never borrow another queue's forecast.

use super::{describe_queue, jobs_of, with_words_of};
use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::rule::finding::{Judged, Verdict};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::forecast::{describe_end, direction, is_backlog_shrinking};
use crate::model::constants::{SENTENCE_CELLS, WORKED_OFF_WITHIN_S};
use crate::model::{InAndOut, Quality};
use crate::text::{age, rate, width};

/// Makes a finding's evidence of its backlog. `late` is a type that's beyond its own limit, in words.
pub(in crate::diagnosis) fn with_backlog(facts: Facts<'_>, judged: Judged, late: Option<String>) -> Judged {
    match facts.causes().first().filter(|_| judged.verdict == Verdict::Bad) {
        Some(cause) => with_backlog_of(facts, cause, judged, late),
        None => judged.because(facts.waiting()),
    }
}

pub(in crate::diagnosis) fn with_backlog_of(
    facts: Facts<'_>,
    cause: &Cause,
    judged: Judged,
    late: Option<String>,
) -> Judged {
    let mut evidence = Vec::from_iter(late);
    let has_cause = matches!(
        cause.blame,
        Blame::InSlots(_) | Blame::Queue { .. } | Blame::PassedOver { .. } | Blame::Slower { .. }
    );
    evidence.extend(size(facts, cause));
    let rates = cause.growth.and_then(|growth| growth.rates).map(|rates| describe_rates(cause, rates));
    if let Some(way) = rates.clone().or_else(|| way_of(facts, cause)) {
        // The verdict's sentence has room for two facts. The first says most about the cause, and the second is the direction.
        let is_too_long = width(&evidence[0]) + width(" · ") + width(&way) > SENTENCE_CELLS;
        let is_first = has_cause || is_too_long || rates.is_some() && cause.blame == Blame::Overload;
        evidence.insert(usize::from(!is_first), way);
    }
    if rates.is_none() && cause.is_only_backlog {
        evidence.push(rates_of_table(facts));
    }
    let is_worked_off = cause.worked_off_in_s.is_none_or(|seconds| seconds <= WORKED_OFF_WITHIN_S);
    let shrinks =
        if cause.is_only_backlog { is_backlog_shrinking(facts) } else { cause.worked_off_in_s.is_some() };
    let judged = Judged { is_shrinking: shrinks && is_worked_off, ..judged };
    let mut judged =
        with_words_of(facts, cause, judged.about(jobs_of(facts, cause)).because(evidence.join(" · ")));
    let is_stopped = matches!(cause.blame, Blame::Session | Blame::Job | Blame::Workers);
    if cause.growth.is_some() && !is_stopped {
        judged.title_of_cause.get_or_insert("falling behind");
    }
    judged
}

/// `50,000 ready, mostly letter · the oldest for 40s`, for a queue without a problem.
pub(in crate::diagnosis) fn describe_size(facts: Facts<'_>) -> String {
    match facts.causes().first().filter(|cause| cause.is_only_backlog) {
        Some(cause) => size(facts, cause).join(" · "),
        None => facts.waiting(),
    }
}

/// At least one fact.
fn size(facts: Facts<'_>, cause: &Cause) -> Vec<String> {
    let (mut ready, mut oldest) = (facts.about_ready(), facts.about_oldest());
    if let Some(name) = cause.named_queue.as_deref().filter(|_| !cause.is_only_backlog) {
        let is_exact = facts.sample.counts.ready.quality() == Quality::Exact;
        let quality = if is_exact { Quality::Exact } else { Quality::Estimate };
        ready = format!("{} ready in {}", quality.count(cause.jobs), describe_queue(name));
        oldest = Some(format!("the oldest for {}", age(cause.waited_s())));
    }
    match (&cause.blame, oldest) {
        (Blame::Flood { job_type }, oldest) if !job_type.is_empty() => {
            [format!("{ready}, mostly {job_type}")].into_iter().chain(oldest).collect()
        }
        (_, Some(oldest)) => vec![format!("{ready}, {oldest}")],
        (_, None) => vec![ready],
    }
}

fn way_of(facts: Facts<'_>, cause: &Cause) -> Option<String> {
    match (cause.is_only_backlog, &cause.blame) {
        (_, Blame::Queue { .. }) => None,
        (true, _) => direction(facts),
        (false, _) => cause.worked_off_in_s.map(describe_end),
    }
}

/// `3.0/s in, 1.5/s done`.
fn describe_rates(cause: &Cause, rates: InAndOut) -> String {
    let both = format!("{} in, {} done", rate(rates.arrived), rate(rates.done));
    match cause.named_queue.as_deref().filter(|_| cause.is_only_backlog) {
        Some(name) => format!("{} has {both}", describe_queue(name)),
        None => both,
    }
}

fn rates_of_table(facts: Facts<'_>) -> String {
    let (now, flow) = (facts.trend.now, &facts.sample.flow);
    let arrived = now.arrived.or(flow.arrived.current().copied()).map_or_else(|| "—".to_owned(), rate);
    format!("{arrived} in, {}", facts.done_text(now.done.or(flow.done.current().copied())))
}
