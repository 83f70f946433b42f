//! Output of `pgwake check`: one line with state, text and performance data. Source: Monitoring Plugins Development
//! Guidelines, "Plugin Output" and "Performance data".

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::shown_facts::ShownFacts;
use crate::diagnosis::assessment::alerts::QueueAlerts;
use crate::diagnosis::assessment::headline::{describe_pauses, oldest_fact, rate_facts};
use crate::diagnosis::assessment::health::Answer;
use crate::diagnosis::assessment::ranking::rank;
use crate::diagnosis::findings::oldest_ready;
use crate::diagnosis::findings::{is_of_all_databases, is_server_wide};
use crate::diagnosis::rule::figures::{CLAIM_P99, FIGURES, Figure, OLDEST, Unit, WORKERS};
use crate::diagnosis::rule::finding::{Finding, Gap, Gauge, Judged, Level, Needs, Verdict};
use crate::diagnosis::rule::range::Range;
use crate::diagnosis::state::facts::{Facts, quantity};
use crate::diagnosis::watch::Watch;
use crate::diagnosis::words::describe_job;
use crate::diagnosis::{Culprit, Problem};
use crate::model::{Clients, Lease, Quality, Reading, Sample, Trouble};
use crate::text::without_secrets;

/// Ranges that replace the defaults. If a figure has several, the last one counts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Ranges {
    pub warning: Vec<(String, Range)>,
    pub critical: Vec<(String, Range)>,
}

/// Parses `NAME=RANGE`. Errors are one line. For an unknown name, the error lists the valid names.
pub fn parse_range(text: &str) -> Result<(String, Range), String> {
    let (name, range) = text.split_once('=').ok_or_else(|| format!("{text:?} is not NAME=RANGE"))?;
    if Figure::find(name).is_none() {
        let names: Vec<&str> = FIGURES.iter().map(|f| f.name).collect();
        return Err(format!("no figure is called {name:?}; there are {}", names.join(", ")));
    }
    Ok((name.to_owned(), Range::parse(range)?))
}

const SESSIONS: &str = "other roles' sessions";
const REPORTS: &str = "workers' reports";

/// Everything that is wrong or unknown, with its level.
#[derive(Default)]
pub(in crate::diagnosis) struct Problems {
    /// About the queue that is being checked.
    said: Said,
    pub all: Vec<(Level, String)>,
    /// Suspicions that are too young for an alarm, and ignored findings. An OK line names them.
    pub pending: Vec<String>,
    /// Reasons already reported. If a table can't be read, all its figures are unknown for the same reason.
    reasons: BTreeSet<String>,
    /// What this role can't see on a healthy queue either. The line names it, but the state doesn't change.
    pub unseen: BTreeSet<&'static str>,
}

impl Problems {
    /// A consequence gives its level to its cause, and isn't named. False if the line has no cause for it.
    fn add_to_cause(&mut self, rows: &[Problem], finding: &Finding, level: Level) -> bool {
        let row = rows.iter().find(|row| row.consequences.iter().any(|effect| effect.finding == finding));
        let Some(row) = row else { return false };
        let Some(cause) = self.said.causes.iter().find(|cause| cause.name == row.finding.name) else {
            return false;
        };
        let (worst, _) = &mut self.all[cause.at];
        *worst = level.max(*worst);
        true
    }

    fn add_unknown(&mut self, what: String, why: &str) {
        if self.reasons.insert(why.to_owned()) {
            self.all.push((Level::Unknown, format!("{what} {why}")));
        }
    }
}

/// [`check_listed`] in a database whose queues were all read.
#[cfg(feature = "internals")]
pub fn check(samples: &[Sample], tracker: &Watch, ranges: &Ranges) -> (Level, String) {
    let line = check_listed(samples, Vec::new(), tracker, ranges);
    (line.level, line.text())
}

/// The plugin's output line.
pub(crate) struct Line {
    pub level: Level,
    pub(super) parts: Vec<String>,
    unseen: BTreeSet<&'static str>,
    pub(super) data: Vec<String>,
}

impl Line {
    pub(crate) fn text(&self) -> String {
        let text = line(self.level, &with_unseen(self.parts.join(", "), self.unseen.clone()));
        if self.data.is_empty() { text } else { format!("{text} | {}", self.data.join(" ")) }
    }
}

/// The line has the worst level across all queues. It uses the same findings as the dashboard,
/// but where a finding compares a figure with a limit, the figure's ranges decide instead. `unread` describes further queues.
pub(crate) fn check_listed(
    samples: &[Sample],
    unread: Vec<String>,
    tracker: &Watch,
    ranges: &Ranges,
) -> Line {
    if samples.is_empty() {
        let parts = vec!["found no job queue in this database".to_owned()];
        return Line { level: Level::Unknown, parts, unseen: BTreeSet::new(), data: Vec::new() };
    }
    let (mut problems, data) = find_problems(samples, tracker, ranges, true);
    // After a name that wasn't found, the other queues are only a hint.
    let is_hint = samples.iter().any(|sample| sample.ways.name_doubt.is_some());
    let place = if is_hint { problems.all.len() } else { 0 };
    problems.all.splice(place..place, unread.into_iter().map(|text| (Level::Unknown, text)));
    let Problems { all: mut problems, pending, unseen, .. } = problems;
    problems.sort_by_key(|(level, _)| std::cmp::Reverse(*level));
    let level = problems.first().map_or(Level::Ok, |(level, _)| *level);
    let parts = if problems.is_empty() {
        let figures = samples.iter().map(|sample| describe_healthy(sample, tracker));
        pending.into_iter().chain(figures).collect()
    } else {
        problems.into_iter().map(|(_, text)| text).collect()
    };
    Line { level, parts, unseen, data }
}

pub(in crate::diagnosis) fn with_unseen(text: String, unseen: BTreeSet<&'static str>) -> String {
    let unseen = Vec::from_iter(unseen).join(" and ");
    if unseen.is_empty() { text } else { format!("{text} (can't see {unseen})") }
}

/// Judges the queues of one database, and its server if `with_server`. Also returns the performance data.
pub(in crate::diagnosis) fn find_problems(
    samples: &[Sample],
    tracker: &Watch,
    ranges: &Ranges,
    with_server: bool,
) -> (Problems, Vec<String>) {
    let (mut problems, mut data) = (Problems::default(), Vec::new());
    for (at, sample) in samples.iter().enumerate() {
        let is_new = |finding: &Finding| match at {
            0 => with_server || !is_of_all_databases(finding),
            _ => !is_server_wide(finding),
        };
        problems.said = Said::default();
        // These say why many figures are unknown, and belong to none of them.
        for why in sample.ways.name_doubt.iter().chain(&sample.ways.zone_doubt) {
            problems.add_unknown(format!("{}:", sample.queue), why);
        }
        let first = problems.all.len();
        check_findings(sample, &is_new, tracker, ranges, &mut problems);
        for figure in FIGURES {
            let known = problems.all.len();
            data.push(check_figure(sample, figure, tracker, ranges, &mut problems));
            if (at > 0 || !with_server) && figure.is_server_wide {
                problems.all.truncate(known);
            }
        }
        check_health(sample, tracker, &mut problems);
        if let Some(assumption) = &tracker.assessment(sample).health.assumptions
            && let Some((_, text)) = problems.all.get_mut(first)
        {
            *text += &format!(" ({assumption})");
        }
    }
    (problems, data)
}

/// What pgwake didn't get makes the queue unknown. Other gaps are only named.
fn check_health(sample: &Sample, tracker: &Watch, problems: &mut Problems) {
    for answer in tracker.assessment(sample).health.answers() {
        match answer {
            Answer::NotGot { what, why } => problems.add_unknown(format!("{} {what}", sample.queue), why),
            Answer::NotRecorded(unseen) => _ = problems.unseen.insert(unseen),
            Answer::OnlyLocks => _ = problems.unseen.insert("all running jobs"),
            Answer::TooEarly(_) | Answer::Yes(_) | Answer::YesBut(_) | Answer::Idle => {}
        }
    }
    if sample.counts.failed.is_skipped() && sample.ways.name_doubt.is_none() {
        problems.unseen.insert("failed jobs");
    }
}

/// Whether a finding is unknown only because this role may not see other sessions.
fn lacks_sessions(finding: &Finding, judged: &Judged) -> bool {
    match judged.gap {
        Some(Gap::HiddenSessions) => true,
        Some(Gap::NoPrivilege) => finding.needs == Needs::Sessions,
        Some(Gap::Undecided) | None => false,
    }
}

/// Whether the ranges of a figure decide in place of this finding.
fn is_replaced(finding: &Finding, facts: Facts<'_>, ranges: &Ranges) -> bool {
    let sample = facts.sample;
    let has = |list: &[(String, Range)], figure: &str| list.iter().any(|(name, _)| name == figure);
    match finding.gauge {
        Gauge::Harm(figure) => has(&ranges.critical, figure),
        Gauge::Compares(OLDEST) => has(&ranges.warning, OLDEST),
        Gauge::Explains(OLDEST) => has(&ranges.warning, OLDEST) && facts.forgotten_leases().is_empty(),
        // No figure has the time of a claim that hasn't ended.
        Gauge::Compares(CLAIM_P99) => !sample.activity.slow_claims.is_current(),
        Gauge::Compares(_) => true,
        Gauge::Explains(_) | Gauge::None => false,
    }
}

fn is_about_reports(trouble: &Trouble) -> bool {
    let reasons = [Clients::NO_REPORTS, Clients::REPORTS_HIDDEN];
    matches!(trouble, Trouble::NotApplicable(why) if reasons.contains(&why.as_str()))
}

/// Whether a figure may be missing because the workers don't report. A library has its own words for that.
fn lacks_workers(sample: &Sample, figure: &Figure) -> bool {
    match sample.workers.trouble() {
        Some(why) if is_about_reports(why) => true,
        Some(Trouble::NotApplicable(why)) => figure.name == WORKERS && why != Trouble::ONLY_PRIMARY,
        _ => false,
    }
}

fn check_findings(
    sample: &Sample,
    is_wanted: &dyn Fn(&Finding) -> bool,
    tracker: &Watch,
    ranges: &Ranges,
    problems: &mut Problems,
) {
    let facts = tracker.facts(sample);
    if sample.workers.trouble().is_some_and(is_about_reports) {
        problems.unseen.insert(REPORTS);
    }
    let counts = |finding: &Finding| is_wanted(finding) && !is_replaced(finding, facts, ranges);
    let assessment = tracker.assessment(sample);
    // One look doesn't wait for an alert, and a range of the user's may stand in for a finding.
    let found = rank(&assessment.verdicts, &QueueAlerts::default(), counts);
    let mut said_if_pending = Said::default();
    for (place, (finding, judged)) in found.iter().enumerate() {
        if judged.is_pending() {
            // It's only printed if there's no other problem.
            let text = describe_problem(sample, finding, judged, &mut said_if_pending);
            problems.pending.push(format!("{text} (pending)"));
        } else if place > 0 && finding.is_harm() {
            // Its cause has the figures.
            if !problems.add_to_cause(&assessment.problems, finding, finding.level) {
                problems
                    .all
                    .push((finding.level, format!("{}: {}", sample.queue, finding.title_for(judged))));
            }
        } else if !problems.add_to_cause(&assessment.problems, finding, finding.level_for(judged)) {
            let text = describe_problem(sample, finding, judged, &mut problems.said);
            problems.said.causes.push(SaidCause { name: finding.name, at: problems.all.len() });
            problems.all.push((finding.level_for(judged), text));
        }
    }
    for (finding, judged) in assessment.verdicts.ignored() {
        problems.pending.push(format!("{}: {} (ignored)", sample.queue, finding.title_for(judged)));
    }
    // The figure itself says why it's unknown.
    for (finding, judged) in assessment.verdicts.all().filter(|(it, _)| counts(it) && !it.rates(OLDEST)) {
        match &judged.verdict {
            Verdict::Unknown(_) if lacks_sessions(finding, judged) => {
                problems.unseen.insert(SESSIONS);
            }
            Verdict::Unknown(why) => {
                problems.add_unknown(format!("{}: can't check {:?}:", sample.queue, finding.title), why);
            }
            Verdict::Bad
            | Verdict::Good
            | Verdict::Near
            | Verdict::NotApplicable(_)
            | Verdict::Skipped(_) => {}
        }
    }
}

/// What the line has said about one queue.
#[derive(Default)]
struct Said {
    facts: ShownFacts,
    characters: usize,
    problems: usize,
    causes: Vec<SaidCause>,
}

struct SaidCause {
    name: &'static str,
    /// Its place in [`Problems::all`].
    at: usize,
}

/// The two worst problems have at least their first fact. Others have only a title once the text is long. A problem about
/// stuck jobs always names one of them.
fn describe_problem(sample: &Sample, finding: &Finding, judged: &Judged, said: &mut Said) -> String {
    // About what a pager shows.
    const CHARACTERS: usize = 200;
    let is_cause_new = !said.facts.new_in(finding.headline_for(judged)).is_empty();
    let title = if is_cause_new { finding.headline_for(judged) } else { finding.title_for(judged) };
    let mut text = format!("{}: {title}", sample.queue);
    let is_blamed = |lease: &&Lease| {
        judged.culprits.iter().any(|it| matches!(it, Culprit::Lease(id) if *id == lease.id))
    };
    let stuck_job = sample.leases.current().into_iter().flatten().find(is_blamed).map(describe_job);
    let mut is_full = false;
    for (place, fact) in said.facts.new_in(&judged.detail).into_iter().enumerate() {
        let length = said.characters + text.chars().count() + fact.chars().count();
        is_full |= length > CHARACTERS && (place > 0 || said.problems >= 2);
        if is_full && stuck_job.as_deref() != Some(fact) {
            continue;
        }
        text += if place == 0 { ", " } else { " · " };
        text += fact;
    }
    said.characters += text.chars().count();
    said.problems += 1;
    text
}

/// Compares a figure with its ranges, and returns its performance data.
fn check_figure(
    sample: &Sample,
    figure: &Figure,
    tracker: &Watch,
    ranges: &Ranges,
    problems: &mut Problems,
) -> String {
    let of = |list: &[(String, Range)]| list.iter().rev().find(|(n, _)| n == figure.name).map(|(_, r)| *r);
    let facts = tracker.facts(sample);
    let (warning, critical) = (figure.limits)(&facts.thresholds());
    let (own_warning, own_critical) = (of(&ranges.warning), of(&ranges.critical));
    // With the default limits, report the finding's text, which explains more than the bare number.
    let has_own_range = own_warning.or(own_critical).is_some();
    let assessment = tracker.assessment(sample);
    let of_figure = || assessment.verdicts.all().filter(|(finding, _)| finding.figure == Some(figure.name));
    let found = of_figure().find(|(_, judged)| judged.verdict == Verdict::Bad && !has_own_range);
    let (warning, critical) = (own_warning.or(warning), own_critical.or(critical));
    let shown = (figure.read)(sample);
    let reading = match figure.unit {
        Unit::Count if has_own_range => (figure.read)(&without_estimates(sample)),
        _ => shown.clone(),
    };
    // A lower bound can prove that a value is too high, but never that it's within its range.
    let is_open = |range: &Range, value: f64| {
        reading.is_bound()
            && (figure.unit == Unit::Count || figure.name == OLDEST)
            && !range.is_decided_from(value)
    };
    let name = format!("{} {}", sample.queue, figure.name);
    let mark = reading.quality().mark();
    match (reading.current(), reading.trouble()) {
        (Some(Some(value)), _) => {
            let outside = |range: Option<Range>| range.filter(|r| r.alerts(*value) && !is_open(r, *value));
            // The findings know which jobs are leftovers, and whether a backlog is being worked off.
            let is_judged = figure.name == OLDEST
                && (facts.has_type_limits()
                    || assessment.verdicts.of(&oldest_ready::FINDING).verdict.why_unjudged().is_none());
            let is_ignored = of_figure().any(|(_, judged)| judged.ignored.is_some());
            let [warning, critical] =
                if is_judged || is_ignored { [own_warning, own_critical] } else { [warning, critical] };
            let worst = outside(critical).map(|range| (Level::Critical, range));
            if let Some((level, range)) = worst.or_else(|| outside(warning).map(|r| (Level::Warn, r))) {
                if let Some((finding, judged)) = found {
                    if !problems.add_to_cause(&assessment.problems, finding, level) {
                        let text = describe_problem(sample, finding, judged, &mut problems.said);
                        problems.all.push((level, text));
                    }
                } else {
                    let text = format!("{name} {mark}{}{} ({range})", short(*value), figure.unit.symbol());
                    problems.all.push((level, text));
                }
            } else if has_own_range && [warning, critical].iter().flatten().any(|r| is_open(r, *value)) {
                let why = match figure.unit {
                    Unit::Count => "counting stopped before the limit".to_owned(),
                    _ => format!("only a lower bound is known, ≥{}s", short(*value)),
                };
                problems.add_unknown(name.clone(), &why);
            }
        }
        // A limit that a person has set must not pass unseen.
        (None, Some(why)) if has_own_range && (reading.is_skipped() || lacks_workers(sample, figure)) => {
            problems.add_unknown(name.clone(), &why.to_string());
        }
        (None, Some(Trouble::NoPrivilege)) if !has_own_range && figure.needs_sessions => {
            problems.unseen.insert(SESSIONS);
        }
        (None, Some(why)) if !why.is_unasked() && (warning, critical) != (None, None) => {
            problems.add_unknown(name.clone(), &why.to_string());
        }
        (None, Some(Trouble::NotApplicable(why))) if has_own_range && why != Trouble::ONLY_PRIMARY => {
            problems.unseen.insert(figure.name);
        }
        _ => {}
    }
    datum(&name, figure, shown.current().copied().flatten(), warning, critical)
}

/// The sample with what was really counted in place of each estimated count.
fn without_estimates(sample: &Sample) -> Cow<'_, Sample> {
    let Some(survey) = sample.survey.as_ref().filter(|survey| !survey.is_count(sample.taken_at)) else {
        return Cow::Borrowed(sample);
    };
    let mut counted = sample.clone();
    let to_bound = |count: &mut Reading<u64>, jobs: u64| {
        if count.is_current() && count.quality() == Quality::Estimate {
            *count = Reading::at_least(jobs, sample.taken_at);
        }
    };
    for (state, jobs) in &survey.counted {
        counted.counts.of_mut(*state).into_iter().for_each(|count| to_bound(count, *jobs));
    }
    to_bound(&mut counted.counts.expired, 0);
    Cow::Owned(counted)
}

pub fn line(level: Level, text: &str) -> String {
    // monitoring systems parse text after a `|` as performance data, which can continue on later lines
    let text = without_secrets(text);
    let text: String = text.chars().map(|c| if c == '|' || c.is_control() { ' ' } else { c }).collect();
    format!("PGWAKE {} - {text}", level.word().to_uppercase())
}

/// The performance data of a queue that no range applies to.
pub(super) fn figures_without_limits(sample: &Sample) -> Vec<String> {
    let mut data = Vec::new();
    for figure in FIGURES.iter().filter(|figure| !figure.is_server_wide) {
        let value = (figure.read)(sample).current().copied().flatten();
        data.push(datum(&format!("{} {}", sample.queue, figure.name), figure, value, None, None));
    }
    data
}

pub(super) fn describe_healthy(s: &Sample, tracker: &Watch) -> String {
    let ready = &s.counts.ready;
    let mut text = match ready.current() {
        Some(jobs) => format!("{}: {}{jobs} ready", s.queue, ready.quality().mark()),
        None => format!("{}: — ready", s.queue),
    };
    let facts = tracker.facts(s);
    let oldest = oldest_fact(s).filter(|_| ready.current() != Some(&0));
    for fact in oldest.into_iter().chain(rate_facts(facts)) {
        text += &format!(", {fact}");
    }
    if let Some(pauses) = describe_pauses(facts) {
        text += &format!(", {pauses}");
        if let Some(jobs) = s.counts.paused.as_ref().and_then(quantity) {
            text += &format!(" ({jobs} due)");
        }
    }
    let assessment = tracker.assessment(s);
    for remark in assessment.health.remarks.iter().chain(&assessment.health.assumptions) {
        text += &format!(", {remark}");
    }
    if let Some(doubt) = tracker.assessment(s).health.too_early() {
        text += &format!(" ({doubt})");
    }
    text
}

/// Formats a number with at most three decimal places.
fn short(value: f64) -> String {
    let rounded = (value * 1e3).round() / 1e3;
    format!("{rounded}")
}

/// Formats `'label'=value[unit];[warn];[critical];[min];[max]`. An unknown value is `U`. In the label, quotes are
/// doubled and `=` becomes `_`.
fn datum(
    name: &str,
    figure: &Figure,
    value: Option<f64>,
    warn: Option<Range>,
    critical: Option<Range>,
) -> String {
    let label: String =
        name.chars().map(|c| if c == '=' || c == '|' || c.is_control() { '_' } else { c }).collect();
    let value = value.map_or_else(|| "U".to_owned(), |v| format!("{}{}", short(v), figure.unit.symbol()));
    let text = |range: Option<Range>| range.map_or_else(String::new, |r| r.to_string());
    let most = if figure.unit == Unit::Percent { "100" } else { "" };
    format!("'{}'={value};{};{};0;{most}", label.replace('\'', "''"), text(warn), text(critical))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Thresholds;
    use crate::diagnosis::findings::calm;
    use chrono::DateTime;

    fn checked(s: Sample, ranges: &Ranges) -> (Level, String) {
        check(&[s], &Watch::new(Thresholds::default(), 30.0), ranges)
    }

    #[test]
    fn the_worst_counts_and_is_named_first() {
        let at = DateTime::UNIX_EPOCH;
        let mut s = calm("jobs");
        s.vitals.oldest_ready = Reading::exact(Some(75.0), at);
        let (level, line) = checked(s.clone(), &Ranges::default());
        assert_eq!(level.exit_code(), 1);
        assert!(
            line.starts_with(
                "PGWAKE WARNING - jobs: oldest ready job is late, 0 ready, the oldest for 75.0s"
            ),
            "{line}"
        );
        s.counts.ready = Reading::at_least(10_000, at);
        let (level, line) = checked(s.clone(), &Ranges::default());
        assert_eq!(level.exit_code(), 2);
        assert!(
            line.starts_with("PGWAKE CRITICAL - jobs: no worker alive, none was started, or all have ended · ≥10,000 ready, the oldest for 75.0s | ")
                && !line.contains("oldest ready job is late"),
            "{line}"
        );
        // a warning outranks an unknown
        let mut s = calm("jobs");
        s.vitals.oldest_ready = Reading::exact(Some(75.0), at);
        s.vitals.queue_usage = Reading::unknown(Trouble::TimedOut);
        assert_eq!(checked(s, &Ranges::default()).0, Level::Warn);
    }

    #[test]
    fn an_unread_figure_is_unknown_even_if_it_has_an_old_value() {
        let mut s = calm("jobs");
        s.vitals.oldest_ready =
            Reading::unknown(Trouble::TimedOut).or_last(&Reading::exact(Some(1.0), DateTime::UNIX_EPOCH));
        let (level, line) = checked(s, &Ranges::default());
        assert_eq!(level.exit_code(), 3);
        assert!(line.starts_with("PGWAKE UNKNOWN - jobs oldest_ready_job_age timed out | "), "{line}");
        assert!(line.contains("'jobs oldest_ready_job_age'=U;60;600;0;"), "{line}");
        assert_eq!(
            check(&[], &Watch::new(Thresholds::default(), 30.0), &Ranges::default()).0.exit_code(),
            3
        );
    }

    #[test]
    fn ranges_replace_the_defaults_and_the_last_one_of_a_name_counts() {
        let ranges = Ranges {
            warning: vec![parse_range("failed=5").unwrap(), parse_range("failed=~:0").unwrap()],
            critical: vec![parse_range("workers=1:").unwrap()],
        };
        let mut s = calm("jobs");
        s.counts.failed = Reading::exact(3, DateTime::UNIX_EPOCH);
        let (level, line) = checked(s, &ranges);
        assert_eq!(level.exit_code(), 2);
        assert!(
            line.starts_with("PGWAKE CRITICAL - jobs workers 0 (1:), jobs failed 3 (~:0) | "),
            "{line}"
        );
    }

    #[test]
    fn a_range_for_a_figure_that_the_table_lacks_does_not_pass_unseen() {
        let mut s = calm("oban");
        s.workers = Reading::unknown(Trouble::NotApplicable("not reported by Oban".to_owned()));
        s.vitals.claim_p99_ms = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
        let with = |range| Ranges { critical: vec![parse_range(range).unwrap()], ..Ranges::default() };
        let (level, line) = checked(s.clone(), &with("workers=2:"));
        assert!(level == Level::Unknown && line.contains("oban workers not reported by Oban"), "{line}");
        let (level, line) = checked(s, &with("claim_p99=50"));
        assert!(level == Level::Ok && line.contains("can't see claim_p99"), "{line}");
    }

    #[test]
    fn a_hostile_name_breaks_neither_the_text_nor_the_performance_data() {
        let mut s = calm("it's | = a\nname");
        s.vitals.queue_usage =
            Reading::unknown(Trouble::Failed { sqlstate: None, text: "a | b\u{1b}[2J".into() });
        let (_, line) = checked(s, &Ranges::default());
        assert_eq!(line.matches('|').count(), 1, "{line}");
        assert!(!line.chars().any(char::is_control), "{line}");
        assert!(line.contains("'it''s _ _ a_name ready'=0;;;0;"), "{line}");
    }
}
