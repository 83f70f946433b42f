//! The entries for the rows of the verdict: a problem begins, becomes critical, and ends with its last alert.

use std::time::Duration;

use chrono::{DateTime, Utc};

use super::events::{Kind, Log, RETURNS_WITHIN, TOGETHER, Tone, moment};
use super::unfinished::{Part, Told};
use crate::diagnosis::{Assessment, Culprit, Level, Problem, Stage, Story, is_server_wide};
use crate::model::Now;
use crate::text::age;

impl Part {
    /// The blame may move between the whole queue and one of its types.
    fn is(&self, row: &Problem) -> bool {
        let subject = &row.summary.subject;
        self.finding == row.finding
            && (self.subject == *subject || self.subject.is_empty() || subject.is_empty())
    }
}

impl Told {
    fn story(&self) -> Story {
        self.parts[0].finding.story()
    }

    fn has_part_in(&self, row: &Problem) -> bool {
        row.with_consequences().any(|it| self.parts.iter().any(|part| part.is(it)))
    }

    fn text(&self) -> String {
        match &self.culprit {
            Some(culprit) => format!("{}: {culprit}", self.title),
            None => self.title.clone(),
        }
    }

    fn absorb(&mut self, other: Self) {
        self.level = self.level.max(other.level);
        self.began = self.began.min(other.began);
        for part in other.parts {
            if !self.parts.iter().any(|own| own.finding == part.finding && own.subject == part.subject) {
                self.parts.push(part);
            }
        }
    }

    /// Whether the incident of the other goes on while this one is open.
    fn outlasts(&self, other: &Self) -> bool {
        self.story() == other.story()
            || self.story() == Story::Flow && !matches!(other.story(), Story::Own(_))
    }
}

/// One queue at one sample.
#[derive(Clone, Copy)]
pub(crate) struct Judgement<'a> {
    pub queue: &'a str,
    pub assessment: &'a Assessment,
    /// Only one queue tells the problems of the server.
    pub tells_of_server: bool,
    pub server_now: DateTime<Utc>,
    pub now: Now,
}

impl Judgement<'_> {
    fn rows(&self) -> Vec<&Problem> {
        let is_news = |row: &&Problem| {
            row.stage == Stage::Open
                && row.level() > Level::Ok
                && row.with_consequences().any(|it| it.has_lasted)
                && (self.tells_of_server || !is_server_wide(row.finding))
        };
        self.assessment.problems.iter().filter(is_news).collect()
    }

    /// Whether one of its findings still counts, and not for another subject.
    fn lingers(&self, told: &Told, rows: &[&Problem]) -> bool {
        self.assessment.ranked.iter().any(|(finding, judged)| {
            finding.level_for(judged) > Level::Ok
                && told.parts.iter().any(|part| part.finding == *finding)
                && rows.iter().all(|row| row.finding != *finding)
        })
    }

    fn describe(&self, row: &Problem) -> Told {
        let part = |it: &Problem| Part { finding: it.finding, subject: it.summary.subject.clone() };
        Told {
            entry: 0,
            critical_entry: None,
            written: self.now.mono,
            title: row.summary.title.clone(),
            culprit: name_culprit(row).filter(|name| !row.summary.title.contains(name)),
            parts: row.with_consequences().map(part).collect(),
            level: row.level(),
            jobs: row.summary.jobs,
            began: self.start_of(row).wall,
            ended: None,
        }
    }

    fn start_of(&self, row: &Problem) -> Now {
        row.since.map_or(self.now, |since| moment(since.at, self.server_now, self.now))
    }
}

fn critical(problem: &str) -> String {
    format!("{problem}: critical")
}

fn name_culprit(row: &Problem) -> Option<String> {
    let summary = &row.summary;
    if let Some(error) = &summary.error {
        return Some(error.clone());
    }
    if let Some(waiting) = summary.waiting.as_ref().filter(|waiting| waiting.does_queue_stand) {
        return waiting.named_queue.clone();
    }
    let mut types = Vec::new();
    for culprit in &summary.culprits {
        match culprit {
            Culprit::Session(pid) => return Some(format!("pid {pid}")),
            Culprit::Type(name) if !name.is_empty() && !types.contains(&name) => types.push(name),
            _ => {}
        }
    }
    match (&types[..], &summary.workers()[..]) {
        ([only], workers) if summary.waiting.is_some() || workers.is_empty() => Some((*only).clone()),
        (_, [only]) => Some((*only).to_owned()),
        _ => None,
    }
}

impl Log {
    pub(crate) fn follow_problems(&mut self, judged: Judgement<'_>) {
        let rows = judged.rows();
        let mut earlier = self.problems.remove(judged.queue).unwrap_or_default();
        earlier.retain(|told| told.ended.is_none_or(|at| judged.now.mono <= at + RETURNS_WITHIN));
        let mut open: Vec<Told> = Vec::new();
        for row in &rows {
            // Findings about waiting jobs take over from each other.
            let goes_on = |told: &mut Told| {
                let is_taken_over = told.story() == Story::Flow
                    && row.finding.story() == Story::Flow
                    && !rows.iter().any(|other| told.has_part_in(other));
                told.ended.is_none() && (told.has_part_in(row) || is_taken_over)
            };
            let mut same = Vec::from_iter(open.extract_if(.., |told| told.has_part_in(row)));
            same.extend(earlier.extract_if(.., goes_on));
            let known = same.into_iter().reduce(|mut first, other| {
                first.absorb(other);
                first
            });
            let known = known.or_else(|| self.take_returned(judged, row, &mut earlier));
            open.push(match known {
                Some(told) => self.go_on(judged, row, told),
                None => self.begin(judged, row, &mut earlier),
            });
        }
        open.extend(earlier.extract_if(.., |told| told.ended.is_none() && judged.lingers(told, &rows)));
        let mut has_any_ended = false;
        for told in Vec::from_iter(earlier.extract_if(.., |told| told.ended.is_none())) {
            if let Some(other) = open.iter_mut().find(|other| other.outlasts(&told)) {
                other.absorb(Told { level: Level::Ok, ..told });
            } else {
                earlier.push(Told { ended: Some(judged.now.mono), ..told });
                has_any_ended = true;
            }
        }
        if has_any_ended {
            self.add_recovery(judged, &earlier);
        }
        earlier.append(&mut open);
        self.problems.insert(judged.queue.to_owned(), earlier);
    }

    /// A problem from before pgwake started has the time of its start.
    fn begin(&mut self, judged: Judgement<'_>, row: &Problem, earlier: &mut Vec<Told>) -> Told {
        let mut told = judged.describe(row);
        let start = judged.start_of(row);
        let when = if start.mono <= self.watched_from { start } else { judged.now };
        told.entry = self.add_problem(judged.queue, row, when, &told.text());
        // The recovery before it was only a pause.
        let is_same_incident = |it: &mut Told| {
            it.ended.is_some_and(|at| judged.now.mono <= at + TOGETHER) && told.outlasts(it)
        };
        for paused in Vec::from_iter(earlier.extract_if(.., is_same_incident)) {
            self.take_back_recovery(judged.queue, paused.ended.unwrap_or_default());
            told.began = told.began.min(paused.began);
        }
        told
    }

    fn take_returned(
        &mut self,
        judged: Judgement<'_>,
        row: &Problem,
        earlier: &mut Vec<Told>,
    ) -> Option<Told> {
        let culprit = judged.describe(row).culprit;
        let place = earlier
            .iter()
            .position(|it| it.ended.is_some() && it.parts[0].is(row) && it.culprit == culprit)?;
        let mut told = earlier.remove(place);
        self.take_back_recovery(judged.queue, told.ended.take()?);
        if let Some(line) = self.line_mut(told.entry) {
            line.times += 1;
            line.say(told.text());
        }
        Some(told)
    }

    /// A cause that comes to light gets an entry, but no other name for the same waiting jobs does.
    fn go_on(&mut self, judged: Judgement<'_>, row: &Problem, mut told: Told) -> Told {
        let current = judged.describe(row);
        let is_new_cause = !row.finding.is_about_waiting_jobs()
            && row.finding.story() != Story::Failures
            && current.title != told.title
            && told.parts.iter().all(|part| part.finding != row.finding);
        // Jobs turn out to be stuck one by one.
        let has_more_jobs =
            row.finding.is_about_leases() && told.parts[0].is(row) && current.jobs > told.jobs;
        // Some evidence takes a few samples, such as the age of leases that record no start.
        let finds_culprit = current.culprit.is_some()
            && (told.culprit.is_none() || current.title != told.title)
            && current.level >= told.level
            && judged.now.mono <= told.written + TOGETHER;
        if has_more_jobs || finds_culprit && !is_new_cause {
            self.rename(&mut told, &current);
        }
        let turns_critical = current.level == Level::Critical && told.level < Level::Critical;
        if is_new_cause {
            self.add_problem(judged.queue, row, judged.now, &current.text());
        } else if turns_critical && current.title == told.title {
            told.critical_entry =
                Some(self.add_problem(judged.queue, row, judged.now, &critical(&told.title)));
        } else if turns_critical {
            self.add_problem(judged.queue, row, judged.now, &critical(&current.text()));
        }
        told.absorb(current);
        told
    }

    fn rename(&mut self, told: &mut Told, current: &Told) {
        told.jobs = current.jobs;
        told.title.clone_from(&current.title);
        told.culprit.clone_from(&current.culprit);
        if let Some(line) = self.line_mut(told.entry) {
            line.say(told.text());
        }
        if let Some(line) = told.critical_entry.and_then(|entry| self.line_mut(entry)) {
            line.say(critical(&told.title));
        }
    }

    fn add_problem(&mut self, queue: &str, row: &Problem, when: Now, text: &str) -> u64 {
        let tone = if row.level() == Level::Critical { Tone::Bad } else { Tone::Warn };
        let line = self.add(when, Kind::Problem, tone, (!is_server_wide(row.finding)).then_some(queue));
        line.alert = Some(row.finding.name);
        line.say(text).seq
    }

    /// One entry for all that have just ended.
    fn add_recovery(&mut self, judged: Judgement<'_>, ended: &[Told]) {
        let since = judged.now.mono.saturating_sub(TOGETHER);
        let all = Vec::from_iter(ended.iter().filter(|told| told.ended >= Some(since)));
        let Some(first) = all.iter().min_by_key(|told| told.began) else { return };
        self.take_back_recovery(judged.queue, since);
        let verdict = &judged.assessment.headline;
        let what = if verdict.level == Level::Ok && !verdict.is_pending {
            "healthy again".to_owned()
        } else {
            format!("{}: over", Vec::from_iter(all.iter().map(|told| told.title.as_str())).join(", and "))
        };
        let lasted = age((judged.now.wall - first.began).as_seconds_f64().round());
        let line = self.add(judged.now, Kind::Recovery, Tone::Good, Some(judged.queue));
        line.say(format!("{what}, after {lasted}")).alert = Some(first.parts[0].finding.name);
    }

    fn take_back_recovery(&mut self, queue: &str, since: Duration) {
        self.lines.retain(|line| {
            let is_recovery = line.kind == Kind::Recovery && line.queue.as_deref() == Some(queue);
            !is_recovery || !(since..=since + TOGETHER).contains(&line.at)
        });
    }
}
