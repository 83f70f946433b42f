//! Says line by line how a table is read, and what a person can be asked about it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::column_roles::OpenColumn;
use super::draft::Draft;
use super::topic::{Topic, Why};
use crate::model::{Counted, JobState, ReadingLine, WriteNeed};
use crate::queue::profile::{Basis, Clock, Hold, LayoutSql, Role, Rule, STATES, Unknown, usual_state};
use crate::text::{clean, quote_literal, sql_name};

struct Line {
    shown: ReadingLine,
    why: Why,
    topic: Option<Topic>,
}

fn line(label: &str, text: &str, why: Why, topic: Option<Topic>) -> Line {
    let shown = ReadingLine { label: label.to_owned(), text: clean(text), ..ReadingLine::default() };
    Line { shown, why, topic }
}

fn reason(reasons: &BTreeMap<String, Why>, name: &str) -> Why {
    reasons.get(name).copied().unwrap_or_default()
}

impl Line {
    fn unless_rows_in(mut self, state: JobState) -> Self {
        self.shown.assumes_none_in = Some(state);
        self
    }
}

fn unclear(text: &str, why: Why, topic: Topic) -> Line {
    let mut line = line("?", text, why, Some(topic));
    line.shown.is_unclear = true;
    line
}

impl Draft {
    pub(crate) fn lines(&self) -> Vec<ReadingLine> {
        let mut lines = Vec::new();
        for Line { mut shown, why, topic } in self.lines_and_topics() {
            shown.why = why.text().to_owned();
            if let Some(topic) = topic {
                let question = self.question(&topic);
                shown.question = (question.choices.len() > 1 || question.takes_text).then_some(question);
                if why == Why::Answered && self.proposals.iter().any(|proposal| proposal.topic == topic) {
                    shown.why = "proposed".to_owned();
                }
            }
            lines.push(shown);
        }
        lines
    }

    fn lines_and_topics(&self) -> Vec<Line> {
        let clocks = self.clocks();
        let sql = LayoutSql { layout: self.layout(), shape: &self.shape, clocks: &clocks };
        let mut lines: Vec<Line> =
            STATES.into_iter().flat_map(|state| self.state_lines(sql, state)).collect();
        lines.extend(self.unclear_lines(sql));
        let holder = self.layout().column(Role::LockedBy).map(|name| format!("held by {name}"));
        let end = match self.layout().column(Role::LockedUntil) {
            Some(name) => format!("ends at {name}"),
            None => sql.lease_end().err().map(|why| why.to_string()).unwrap_or_default(),
        };
        lines.push(line(
            "lease",
            &holder.into_iter().chain([end]).collect::<Vec<_>>().join("; "),
            Why::Unsaid,
            None,
        ));
        for (name, clock) in &clocks {
            let topic = Topic::Clock(name.clone());
            match (clock, self.stated_clock(name)) {
                (Clock::Unknown, _) => {}
                (_, Some(how)) if self.layout().all(Role::RunAt).contains(name) => {
                    let why = reason(&self.reading.why_clock, name);
                    lines.push(line("times", &format!("{name} is in {how}"), why, Some(topic)));
                }
                _ => {}
            }
        }
        lines.extend(self.assumed_lines());
        lines.extend(self.worker_lines());
        if !self.layout().order.0.is_empty() {
            lines.push(line("order", &self.layout().order.0.join(", "), Why::Unsaid, None));
        }
        lines.push(self.channel_line());
        lines.push(line("columns", "see or correct what each one says", Why::Unsaid, Some(Topic::Columns)));
        lines
    }

    fn channel_line(&self) -> Line {
        let (layout, topic) = (self.layout(), Some(Topic::Channel));
        if let Some(names) = self.name_possible_channels() {
            let mut line = line("channel", &format!("unknown, and may be {names}"), Why::Unsaid, topic);
            line.shown.is_unclear = true;
            return line;
        }
        match &layout.channel {
            Some(name) => line("channel", name, self.reading.why_channel, topic),
            None => line("channel", "none is known, so wake-ups aren't counted", Why::Unsaid, topic),
        }
    }

    /// The line whose question must be answered next, before pgwake can do these writes.
    pub(crate) fn needed_line(&self, need: WriteNeed) -> Option<usize> {
        self.line_of(&self.needed_topic(need)?)
    }

    /// The line that says how a job is held.
    pub(crate) fn hold_line(&self) -> Option<usize> {
        self.line_of(&Topic::Hold)
    }

    fn line_of(&self, topic: &Topic) -> Option<usize> {
        self.lines_and_topics().iter().position(|line| line.topic.as_ref() == Some(topic))
    }

    pub(super) fn needed_topic(&self, need: WriteNeed) -> Option<Topic> {
        let layout = self.layout();
        let lines = self.lines_and_topics();
        if self.lack().is_some() {
            return lines.into_iter().find(|line| line.shown.is_unclear)?.topic;
        }
        // A release, or a worker, would run finished jobs again, or delayed ones early.
        let mut topics =
            Vec::from_iter(self.open_column().map(|column| Topic::Column(column.name.clone())));
        if matches!(need, WriteNeed::Work | WriteNeed::Failures) {
            if self.is_hold_open() {
                // Its rows may be due, and a failure may have to write it.
                let failed = self.unclear_words().find(|word| {
                    usual_state(word) == Some(JobState::Failed)
                        && self.reading.why_word.get(*word) != Some(&Why::Answered)
                });
                topics.extend(failed.cloned().map(Topic::Word));
            }
            topics.extend(self.is_hold_open().then_some(Topic::Hold));
            topics.extend(self.is_deletion_open().then_some(Topic::Deletion));
            if let Some(name) = layout.column(Role::DoneAt)
                && !self.as_worked(|table| table.marks_done())
            {
                topics.push(Topic::Clock(name.to_owned()));
            }
        }
        for unknown in layout.unknowns(need) {
            match unknown {
                Unknown::Word(state) => {
                    topics.extend(self.may_have_other_word().then_some(Topic::Wordless(state)))
                }
                Unknown::Zone => topics.push(Topic::Zone),
                Unknown::Form(role) => topics.extend(layout.assumed_form(role).cloned().map(Topic::Form)),
                Unknown::AttemptLimit => topics.push(Topic::AttemptLimit),
            }
        }
        for (name, clock) in self.clocks() {
            if clock == Clock::Unknown && layout.is(&name, &[Role::RunAt, Role::LockedUntil]) {
                topics.push(Topic::Clock(name));
            }
        }
        topics.into_iter().find(|topic| lines.iter().any(|line| line.topic.as_ref() == Some(topic)))
    }

    fn worker_lines(&self) -> Vec<Line> {
        const ASKED: Why = Why::Evidence("a worker asks first");
        let layout = self.layout();
        let mut lines = Vec::new();
        if let Some(hold) = layout.hold {
            let text = self.describe_hold(hold).unwrap_or_else(|| hold.key().to_owned());
            lines.push(line("holding", &text, Why::Answered, Some(Topic::Hold)));
        } else if self.is_hold_open() {
            lines.push(line("holding", "how a running job is held isn't known", ASKED, Some(Topic::Hold)));
        } else if let Some(text) = self.describe_hold(Hold::Word) {
            lines.push(line("holding", &text, Why::Unsaid, Some(Topic::Hold)));
        }
        if layout.deletes_done() {
            lines.push(line("success", "the worker deletes the row", Why::Answered, Some(Topic::Deletion)));
        } else if self.is_deletion_open() {
            lines.push(line("success", "nothing marks a job as done", ASKED, Some(Topic::Deletion)));
        }
        lines
    }

    fn assumed_lines(&self) -> Vec<Line> {
        const WHY: Why = Why::Evidence("no row shows it");
        let layout = self.layout();
        let mut lines = Vec::new();
        for state in STATES {
            if let Some(word) = layout.assumed_word(state) {
                let text = format!("the word for {} is '{word}'", state.word());
                lines.push(line("assumed", &text, WHY, Some(Topic::Wordless(state))).unless_rows_in(state));
            }
        }
        if layout.is_zone_assumed() {
            lines.push(line("assumed", "the zone of the times without one", WHY, Some(Topic::Zone)));
        }
        for name in layout.assumed.forms.0.iter().filter(|name| layout.uses(name)) {
            lines.push(line(
                "assumed",
                &format!("the form of the times in {name}"),
                WHY,
                Some(Topic::Form(name.clone())),
            ));
        }
        if layout.is_limit_assumed() {
            lines.push(line(
                "attempts",
                "no column has their limit",
                Why::Unsaid,
                Some(Topic::AttemptLimit),
            ));
        }
        lines
    }

    fn state_lines(&self, sql: LayoutSql<'_>, state: JobState) -> Vec<Line> {
        let rules = sql.rules();
        let can_have_word = self.layout().has(Role::Status) && self.layout().words(state).is_empty();
        let has_no_word = state == JobState::Running && sql.lacks_running_state();
        let wordless = (can_have_word && !has_no_word).then_some(Topic::Wordless(state));
        let is_time_unclear =
            matches!(state, JobState::Ready) && rules.iter().any(|rule| rule.state == state);
        if let Some(why) = sql.unknown_states(&rules).get(&state).filter(|_| !is_time_unclear) {
            let topic = wordless.filter(|_| state != JobState::Scheduled);
            return vec![line(state.word(), &format!("unknown: {why}"), Why::Unsaid, topic)];
        }
        let rules =
            rules.iter().flat_map(|rule| sql.split_by_time(rule)).filter(|rule| rule.state == state);
        let describe = |rule: Rule| {
            let text = self.readable(&rule.condition);
            match rule.basis {
                Basis::Word(word) if self.layout().state_of(&word) == Some(state) => {
                    let why = reason(&self.reading.why_word, &word);
                    let line = line(state.word(), &text, why, Some(Topic::Word(word)));
                    if why.rests_on_no_rows() { line.unless_rows_in(state) } else { line }
                }
                Basis::UsualWords => {
                    let words = self.layout().unlisted_words(state);
                    let text = format!(
                        "words like {}",
                        quote_literal(words.first().map_or(state.word(), String::as_str))
                    );
                    if can_have_word {
                        line(state.word(), &text, Why::Evidence("no row has one"), wordless.clone())
                            .unless_rows_in(state)
                    } else {
                        line(state.word(), &text, Why::Unsaid, None)
                    }
                }
                Basis::Column(role) => {
                    let why = self.layout().column(role).and_then(|name| self.reading.why_column.get(name));
                    line(state.word(), &text, why.copied().unwrap_or_default(), wordless.clone())
                }
                Basis::Rest if self.layout().every_row_waits && self.layout().conditions.done.is_none() => {
                    line(
                        state.word(),
                        &text,
                        Why::Evidence("finished rows get deleted"),
                        Some(Topic::Marker),
                    )
                }
                Basis::Word(_) | Basis::Rest => line(state.word(), &text, Why::Unsaid, None),
            }
        };
        let mut lines: Vec<Line> = rules.map(describe).collect();
        if lines.is_empty()
            && can_have_word
            && matches!(state, JobState::Running | JobState::Done | JobState::Failed)
        {
            let text = if has_no_word { "the table has no such state" } else { "no word is known for it" };
            lines.push(line(state.word(), text, Why::Unsaid, wordless));
        }
        if let Some(first) = lines.first_mut() {
            first.shown.counts = Some(Counted::State(state));
        }
        lines
    }

    fn unclear_lines(&self, sql: LayoutSql<'_>) -> Vec<Line> {
        let layout = self.layout();
        let words = self.reading.words.iter().filter(|word| layout.state_of(word).is_none());
        let of_word = |word: &String| {
            let text = format!("{} = '{word}'", sql_name(layout.column(Role::Status).unwrap_or_default()));
            let mut line = unclear(&text, reason(&self.reading.why_word, word), Topic::Word(word.clone()));
            line.shown.counts = Some(Counted::Word(clean(word)));
            line
        };
        let mut lines: Vec<Line> = words.map(of_word).collect();
        if let Some(condition) = &sql.layout.conditions.unclear {
            lines.push(unclear(
                &self.readable(condition),
                Why::Evidence("they may be over"),
                Topic::Dropouts,
            ));
        }
        if !self.has_marker() && !layout.every_row_waits {
            lines.push(unclear("no column is known to mark finished rows", Why::Unsaid, Topic::Marker));
        }
        for (name, _) in sql.clocks.iter().filter(|(_, clock)| **clock == Clock::Unknown) {
            lines.push(unclear(&format!("the times in {name}"), Why::Unsaid, Topic::Clock(name.clone())));
        }
        if let Some(name) = &self.asked_column {
            lines.push(unclear(&format!("the column {name}"), Why::Unsaid, Topic::Column(name.clone())));
        } else if let Some(OpenColumn { name, doubt }) = self.open_column() {
            lines.push(unclear(
                &format!("the column {name}"),
                Why::Evidence(doubt),
                Topic::Column(name.clone()),
            ));
        }
        lines.sort_by_cached_key(|line| Reverse(line.topic.as_ref().map(|topic| self.usefulness(topic))));
        lines
    }

    /// How much an answer would settle. Which jobs wait matters most.
    fn usefulness(&self, topic: &Topic) -> u8 {
        match topic {
            Topic::Word(word) if self.reading.why_word.get(word) == Some(&Why::Answered) => 0,
            Topic::Word(word) => match self.likely_state(word) {
                Some(JobState::Ready) if self.lack().is_some() => 7,
                _ if self.groups_of(word).next().is_none() => 1,
                Some(JobState::Ready | JobState::Running | JobState::Failed) => 4,
                _ => 3,
            },
            Topic::Column(_) => 8,
            Topic::Marker => 7,
            Topic::Clock(name) if self.layout().all(Role::RunAt).contains(name) => 6,
            Topic::Dropouts => 5,
            _ => 2,
        }
    }

    /// A condition without the quotes and prefixes that a person wouldn't write.
    pub(super) fn readable(&self, sql: &str) -> String {
        let text = self.shape.readable(sql);
        if text == "true" { "every row".to_owned() } else { text }
    }

    /// Takes the answer to the question of one of the [`Draft::lines`]. The error says what's wrong with it.
    pub(crate) fn answer(&mut self, line: usize, answer: &str) -> Result<(), String> {
        let topic = self.lines_and_topics().into_iter().nth(line).and_then(|line| line.topic);
        let topic = topic.ok_or("this line has no question")?;
        self.proposals.retain(|proposal| proposal.topic != topic);
        self.take_answer(&topic, answer)
    }
}
