//! Says line by line how a table is read, and takes a person's answers about it.

use super::draft::Draft;
use crate::model::{Counted, JobState, Question, ReadingLine};
use crate::queue::profile::{
    Basis, Clock, Column, Conditions, Kind, LayoutSql, Role, Rule, STATES, UNITS, usual_state,
};
use crate::text::{channel_problem, clean, quote_ident, sql_name};

const UNCLEAR: &str = "leave it unclear";
const FAILED_FOR_GOOD: &str = "they have failed for good";
const DONE: &str = "they are done";
const WAITING: &str = "they wait for a worker";
const NO_CHANNEL: &str = "there is none";

/// What a line asks about.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Topic {
    Word(String),
    /// The word for a state that has none.
    Wordless(JobState),
    /// Rows that look as if they wait.
    Dropouts,
    Clock(String),
    Channel,
}

struct Line {
    shown: ReadingLine,
    topic: Option<Topic>,
}

fn line(label: &str, text: &str, why: &str, topic: Option<Topic>) -> Line {
    let (label, text, why) = (label.to_owned(), clean(text), why.to_owned());
    Line { shown: ReadingLine { label, text, why, ..ReadingLine::default() }, topic }
}

fn unclear(text: &str, why: &str, topic: Topic) -> Line {
    let mut line = line("?", text, why, Some(topic));
    line.shown.is_unclear = true;
    line
}

impl Draft {
    pub(crate) fn lines(&self) -> Vec<ReadingLine> {
        let with_question = |Line { shown, topic }| ReadingLine {
            question: topic.map(|topic| self.question(&topic)),
            ..shown
        };
        self.lines_and_topics().into_iter().map(with_question).collect()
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
            "",
            None,
        ));
        for (name, clock) in &clocks {
            let topic = Topic::Clock(name.clone());
            match (clock, self.layout().times.get(name)) {
                (Clock::Unknown, _) => lines.push(unclear(&format!("the times in {name}"), "", topic)),
                (_, Some(how)) if self.layout().all(Role::RunAt).contains(name) => {
                    let why = self.reading.why_clock.get(name).unwrap_or(&"");
                    lines.push(line("times", &format!("{name} is in {how}"), why, Some(topic)));
                }
                _ => {}
            }
        }
        lines.push(match &self.layout().channel {
            Some(name) => line("channel", name, self.why_channel, Some(Topic::Channel)),
            None => line("channel", "none is known, so wake-ups aren't counted", "", Some(Topic::Channel)),
        });
        lines
    }

    fn state_lines(&self, sql: LayoutSql<'_>, state: JobState) -> Vec<Line> {
        let rules = sql.rules();
        let can_have_word = self.layout().has(Role::Status) && self.layout().words(state).is_empty();
        let wordless = can_have_word.then_some(Topic::Wordless(state));
        let is_time_unclear =
            matches!(state, JobState::Ready) && rules.iter().any(|rule| rule.state == state);
        if let Some(why) = sql.unknown_states(&rules).get(&state).filter(|_| !is_time_unclear) {
            let topic = wordless.filter(|_| state != JobState::Scheduled);
            return vec![line(state.word(), &format!("unknown: {why}"), "", topic)];
        }
        let rules =
            rules.iter().flat_map(|rule| sql.split_by_time(rule)).filter(|rule| rule.state == state);
        let describe = |rule: Rule| {
            let text = self.readable(&rule.condition);
            match rule.basis {
                Basis::Word(word) if self.layout().state_of(&word) == Some(state) => {
                    let why = self.reading.why_word.get(&word).unwrap_or(&"");
                    line(state.word(), &text, why, Some(Topic::Word(word)))
                }
                Basis::UsualWords if !can_have_word => {
                    line(state.word(), "any other usual word for it", "", None)
                }
                Basis::UsualWords => {
                    line(state.word(), "any usual word for it", "no row has one", wordless.clone())
                }
                Basis::Column(_) => line(state.word(), &text, "", wordless.clone()),
                Basis::Word(_) | Basis::Rest => line(state.word(), &text, "", None),
            }
        };
        let mut lines: Vec<Line> = rules.map(describe).collect();
        if lines.is_empty()
            && can_have_word
            && matches!(state, JobState::Running | JobState::Done | JobState::Failed)
        {
            lines.push(line(state.word(), "no word is known for it", "", wordless));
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
            let mut line =
                unclear(&text, self.reading.why_word.get(word).unwrap_or(&""), Topic::Word(word.clone()));
            line.shown.counts = Some(Counted::Word(clean(word)));
            line
        };
        let mut lines: Vec<Line> = words.map(of_word).collect();
        if let Some(condition) = &sql.layout.conditions.unclear {
            lines.push(unclear(&self.readable(condition), "they may be over", Topic::Dropouts));
        }
        lines
    }

    /// A condition without the quotes and prefixes that a person wouldn't write.
    fn readable(&self, sql: &str) -> String {
        let plain = |text: String, column: &Column| {
            text.replace(&format!("t.{}", quote_ident(&column.name)), &sql_name(&column.name))
        };
        let text = self.shape.columns.iter().fold(sql.to_owned(), plain);
        if text == "true" { "every row".to_owned() } else { text }
    }

    fn question(&self, topic: &Topic) -> Question {
        let (text, choices, takes_text): (String, Vec<&str>, bool) = match topic {
            Topic::Word(word) => {
                let choices = STATES.map(JobState::word).into_iter().chain([UNCLEAR]).collect();
                (format!("What does the state {word} mean?"), choices, false)
            }
            Topic::Wordless(state) => (format!("Which word means {}?", state.word()), Vec::new(), true),
            Topic::Dropouts => {
                ("What about these jobs?".to_owned(), vec![FAILED_FOR_GOOD, DONE, WAITING], false)
            }
            Topic::Clock(name) if self.shape.column(name).is_some_and(|column| column.kind.is_number()) => {
                (format!("What does {name} count since 1970?"), UNITS.map(|(unit, _)| unit).into(), false)
            }
            Topic::Clock(name) => {
                let zones =
                    ["UTC", &self.time.zone].into_iter().take(if self.time.offset == 0.0 { 1 } else { 2 });
                (format!("In which time zone does the application write {name}?"), zones.collect(), true)
            }
            Topic::Channel => {
                let channels = self.listened.iter().map(String::as_str).take(8).chain([NO_CHANNEL]);
                ("Which channel do producers notify?".to_owned(), channels.collect(), true)
            }
        };
        Question { text: clean(&text), choices: choices.into_iter().map(clean).collect(), takes_text }
    }

    /// Takes the answer to the question of one of the [`Draft::lines`]. The error says what's wrong with it.
    pub(crate) fn answer(&mut self, line: usize, answer: &str) -> Result<(), String> {
        let topic = self.lines_and_topics().into_iter().nth(line).and_then(|line| line.topic);
        match topic.ok_or("this line has no question")? {
            Topic::Word(word) => self.set_word(&word, JobState::from_word(answer)),
            Topic::Wordless(state) => {
                self.reading.layout.usual_words.retain(|open| *open != state);
                self.set_word(answer, Some(state));
            }
            Topic::Dropouts => self.change(|layout| {
                let Conditions { done, failed, unclear, .. } = &mut layout.conditions;
                let (condition, known) = (unclear.take(), if answer == DONE { done } else { failed });
                if answer != WAITING {
                    *known = known.take().into_iter().chain(condition).reduce(|a, b| format!("{a} or {b}"));
                }
            }),
            Topic::Clock(name) => self.set_clock(&name, answer),
            Topic::Channel if answer == NO_CHANNEL => self.change(|layout| layout.channel = None),
            Topic::Channel => {
                channel_problem(answer).map_or(Ok(()), Err)?;
                self.why_channel = "your answer";
                self.change(|layout| layout.channel = Some(answer.to_owned()));
            }
        }
        Ok(())
    }

    fn set_word(&mut self, word: &str, state: Option<JobState>) {
        self.reading.why_word.insert(word.to_owned(), "your answer");
        if self.reading.words.iter().all(|known| known != word) {
            self.reading.words.push(word.to_owned());
        }
        self.change(|layout| {
            layout.set_word(word, state);
            if state.is_none() {
                layout.usual_words.retain(|open| Some(*open) != usual_state(word));
            }
            layout.unknown.retain(|unknown, _| Some(*unknown) != state);
        });
    }

    /// The answer also holds for the other unclear columns of the same kind, which the same program writes.
    fn set_clock(&mut self, name: &str, answer: &str) {
        let is_zoneless = |name: &str| self.shape.column(name).map(|column| column.kind == Kind::Timestamp);
        let mut names = self.clocks();
        names.retain(|other, clock| {
            other == name || *clock == Clock::Unknown && is_zoneless(other) == is_zoneless(name)
        });
        self.reading.why_clock.extend(names.keys().map(|name| (name.clone(), "your answer")));
        self.change(|layout| layout.times.extend(names.into_keys().map(|name| (name, answer.to_owned()))));
    }
}
