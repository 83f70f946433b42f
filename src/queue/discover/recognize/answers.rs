//! The possible answers to each question about a table: which is likely, and what it changes.

use std::collections::BTreeSet;

use super::clocks::shows_own_zone;
use super::column_roles::{UNUSED, meaning_of, possible_roles};
use super::draft::Draft;
use super::names::{self, fits, may_take_rows_out};
use super::sample::{Group, Sample, latest_of};
use super::topic::{Topic, Why};
use crate::model::{JobState, Question};
use crate::queue::discover::zone::offsets;
use crate::queue::profile::{
    AttemptLimit, Clock, Column, Finish, Hold, Kind, Role, STATES, TextForm, UNITS, literals, spell_like,
    usual_state,
};
use crate::text::{channel_problem, clean, did_you_mean, quote_literal};

const HOLD: &str = "What does your application do to a row while its job runs?";
const MAX_LISTED: usize = 8;
/// More wouldn't fit on a small screen. A person types the name of another.
const MAX_COLUMNS: usize = 13;
const USUAL_LIMITS: [i64; 3] = [3, 5, 10];
/// Parts of unusual words that hint at a state. The first that fits counts.
const HINTS: [(&str, JobState); 6] = [
    ("hold held paus block suspend approv depend draft", JobState::Blocked),
    (
        "fail+!retr err dead timeout timedout expire reject bounc invalid crash exhaust exceed",
        JobState::Failed,
    ),
    ("cancel abort stop delet supersed", JobState::Cancelled),
    ("retr pend wait queue ready ^new ^open ^un ^not ^to", JobState::Ready),
    ("ing$ progress run busy assign", JobState::Running),
    ("done succe complet finish sent ed$", JobState::Done),
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Meaning {
    /// A condition for the rows that are done.
    DoneIf(String),
    State(JobState),
    /// The rows wait, and have failed once this condition holds.
    RetriedUntil(String),
    /// A word, a column, a zone or a channel.
    Name(String),
    Hold(Hold),
    Role(Role),
    Delete,
    Nothing,
    /// The person says that the table doesn't show it.
    Unknown,
}

struct Choice {
    text: String,
    meaning: Meaning,
}

fn choice(text: &str, meaning: Meaning) -> Choice {
    Choice { text: clean(text), meaning }
}

fn named(name: &str) -> Choice {
    choice(name, Meaning::Name(name.to_owned()))
}

/// The answer that this column marks the done rows.
fn marks_done(column: &Column) -> Choice {
    let (name, sql) = (&column.name, column.sql());
    if !column.is_word_flag() {
        return choice(&format!("{name} is set"), Meaning::Name(name.clone()));
    }
    match column.default_value().as_deref().map(quote_literal) {
        Some(word) => {
            choice(&format!("{name} is no longer {word}"), Meaning::DoneIf(format!("{sql} <> {word}")))
        }
        None => choice(
            &format!("{name} becomes 'Y', 'yes', 'T', 'true' or '1'"),
            Meaning::DoneIf(format!("lower({sql}::text) in ('y', 'yes', 't', 'true', '1')")),
        ),
    }
}

impl Draft {
    pub(super) fn question(&self, topic: &Topic) -> Question {
        let (text, takes_text) = match topic {
            Topic::Word(word) => (format!("What does the state {word} mean?"), false),
            Topic::Wordless(state) => (format!("Which word means {}?", state.word()), true),
            Topic::Dropouts => {
                let condition = self.layout().conditions.unclear.as_deref().unwrap_or_default();
                (format!("What about the jobs where {}?", self.readable(condition)), false)
            }
            Topic::Marker => ("What happens to a row when its job is done?".to_owned(), false),
            Topic::Clock(name) if self.is_number(name) => {
                (format!("What does {name} count since 1970?"), false)
            }
            Topic::Clock(name) => (format!("In which time zone does the application write {name}?"), true),
            Topic::Zone => ("In which time zone does the application write its times?".to_owned(), true),
            Topic::Form(name) => (format!("In which form does the application write {name}?"), true),
            Topic::AttemptLimit => ("How often does the application try a job, at most?".to_owned(), true),
            Topic::Hold if self.running_word().is_none() && self.may_have_other_word() => {
                (format!("{HOLD} If it writes another status, type that word."), true)
            }
            Topic::Hold => (HOLD.to_owned(), false),
            Topic::Deletion => {
                let table = self.table();
                (
                    format!(
                        "May the worker DELETE each row of {table} whose command succeeds? That can't be undone."
                    ),
                    false,
                )
            }
            Topic::Channel => ("Which channel do producers notify?".to_owned(), true),
            Topic::Columns => ("Which column does pgwake read wrongly?".to_owned(), true),
            Topic::Column(name) => (format!("What does the column {name} say?"), false),
        };
        let choices = self.choices(topic);
        let default = self.default_meaning(topic);
        let likely = choices.iter().position(|choice| Some(&choice.meaning) == default.as_ref());
        let likely = likely.unwrap_or(choices.len());
        Question {
            text: clean(&text),
            choices: choices.into_iter().map(|choice| choice.text).collect(),
            likely,
            takes_text,
        }
    }

    pub(super) fn is_number(&self, name: &str) -> bool {
        self.shape.column(name).is_some_and(|column| column.kind.is_number())
    }

    fn column(&self, role: Role) -> Option<&Column> {
        self.shape.column(self.layout().column(role)?)
    }

    pub(super) fn groups_of<'a>(&'a self, word: &'a str) -> impl Iterator<Item = &'a Group> {
        self.groups.iter().filter(move |group| group.word.as_deref() == Some(word))
    }

    pub(super) fn unclear_words(&self) -> impl Iterator<Item = &String> {
        self.reading.words.iter().filter(|word| self.layout().state_of(word).is_none())
    }

    fn choices(&self, topic: &Topic) -> Vec<Choice> {
        let mut all = Vec::new();
        match topic {
            Topic::Word(word) => {
                all.extend(STATES.map(|state| choice(state.word(), Meaning::State(state))));
                all.push(choice("leave it unclear", Meaning::Nothing));
                if matches!(usual_state(word), None | Some(JobState::Failed | JobState::Ready)) {
                    all.extend(self.retry_choices());
                }
            }
            Topic::Wordless(state) => {
                all.extend(self.unclear_words().take(MAX_LISTED).map(|word| named(word)));
                match state {
                    JobState::Done => {
                        all.push(choice("there is none, because done rows get deleted", Meaning::Delete))
                    }
                    JobState::Failed => all.push(choice("there is none", Meaning::Nothing)),
                    _ => {}
                }
            }
            Topic::Hold => {
                if self.running_word().is_none() {
                    for word in self.unclear_words().take(MAX_LISTED) {
                        all.push(choice(&self.describe_word(word), Meaning::Name(word.clone())));
                    }
                }
                for hold in Hold::ALL {
                    all.extend(self.describe_hold(hold).map(|text| choice(&text, Meaning::Hold(hold))));
                }
            }
            Topic::Deletion => {
                all.push(choice("no", Meaning::Nothing));
                all.push(choice("yes, as my application does", Meaning::Delete));
                for Column { name, .. } in
                    self.possible_markers().filter(|it| !it.is_word_flag()).take(MAX_LISTED)
                {
                    all.push(choice(
                        &format!("no, my application sets {name}"),
                        Meaning::Name(name.clone()),
                    ));
                }
            }
            Topic::Dropouts => {
                for end in self.ends_of_dropouts() {
                    all.push(choice(
                        &format!("they are done if {} is set", end.name),
                        Meaning::DoneIf(end.marks(true)),
                    ));
                }
                all.push(choice("they have failed for good", Meaning::State(JobState::Failed)));
                all.push(choice("they are done", Meaning::State(JobState::Done)));
                all.push(choice("they wait for a worker", Meaning::State(JobState::Ready)));
                all.extend(self.retry_choices());
            }
            Topic::Marker => {
                all.extend(self.possible_markers().take(MAX_LISTED).map(marks_done));
                all.push(choice("it's deleted, so every row waits", Meaning::Nothing));
                for flag in
                    self.possible_markers().take(MAX_LISTED).filter(|column| column.kind == Kind::Bool)
                {
                    let is_false = format!("{} is false", flag.sql());
                    all.push(choice(&format!("{} becomes false", flag.name), Meaning::DoneIf(is_false)));
                }
                all.push(choice("the table doesn't show it", Meaning::Unknown));
            }
            Topic::Clock(name) if self.is_number(name) => all.extend(UNITS.map(|(unit, _)| named(unit))),
            Topic::Form(_) => all.extend(
                BTreeSet::from_iter(self.layout().forms.values()).into_iter().map(|form| named(form)),
            ),
            Topic::AttemptLimit => {
                all.extend([1].iter().chain(&USUAL_LIMITS).map(|n| named(&n.to_string())));
                all.push(named("for ever"));
            }
            Topic::Clock(_) | Topic::Zone => {
                all.push(named("UTC"));
                if self.time.offset != 0.0 {
                    all.push(named(&self.time.zone));
                }
            }
            Topic::Channel => {
                let others = self.listened.iter().filter(|name| !self.possible_channels.contains(name));
                all.extend(
                    self.possible_channels.iter().chain(others).take(MAX_LISTED).map(|name| named(name)),
                );
                all.push(choice("there is none", Meaning::Nothing));
            }
            Topic::Columns => {
                for Column { name, .. } in self.correctable_columns().take(MAX_COLUMNS) {
                    let text = format!("{name}: {}", self.role_of(name).map_or("not used", meaning_of));
                    all.push(choice(&text, Meaning::Name(name.clone())));
                }
            }
            Topic::Column(name) => {
                for role in self.shape.column(name).map(possible_roles).unwrap_or_default() {
                    all.push(choice(meaning_of(role), Meaning::Role(role)));
                }
                all.push(choice(UNUSED, Meaning::Nothing));
            }
        }
        let likely = self.likely(topic);
        if let Meaning::Name(name) = &likely
            && all.iter().all(|choice| choice.meaning != likely)
        {
            all.insert(0, named(name));
        }
        all
    }

    /// The rules by which an application may stop retrying, the most likely first.
    fn retry_choices(&self) -> Vec<Choice> {
        let mut all = Vec::new();
        match (self.column(Role::Attempts), self.column(Role::MaxAttempts)) {
            (Some(made), Some(most)) => {
                let is_over = format!("{} >= {}", made.sql(), most.sql());
                all.push(choice(
                    &format!("retried until {} is reached", most.name),
                    Meaning::RetriedUntil(is_over),
                ));
            }
            (Some(made), None) => {
                let seen = self.groups.iter().map(|group| group.attempts).max().unwrap_or(0).max(2);
                let limits: BTreeSet<i64> = USUAL_LIMITS.into_iter().chain([seen, seen + 1]).collect();
                for limit in limits.range(seen..) {
                    let is_over = format!("{} >= {limit}", made.sql());
                    all.push(choice(
                        &format!("retried until {limit} attempts"),
                        Meaning::RetriedUntil(is_over),
                    ));
                }
            }
            (None, _) => {}
        }
        if let Some(due) = self.column(Role::RunAt)
            && !due.not_null
            && self.column(Role::CreatedAt) != Some(due)
        {
            all.push(choice(
                &format!("retried while {} is set", due.name),
                Meaning::RetriedUntil(due.marks(false)),
            ));
        }
        all
    }

    /// What the profile says now, or else the best guess.
    pub(super) fn likely(&self, topic: &Topic) -> Meaning {
        let layout = self.layout();
        let name = match topic {
            Topic::Word(word) => return self.likely_meaning(word),
            Topic::Dropouts => return self.likely_for_dropouts(),
            Topic::Wordless(state) => self.likely_word(*state),
            Topic::Hold => return self.likely_hold(),
            Topic::Columns => self.correctable_columns().next().map(|column| column.name.clone()),
            Topic::Column(name) => return self.role_of(name).map_or(Meaning::Nothing, Meaning::Role),
            Topic::Deletion if layout.deletes_done() => return Meaning::Delete,
            Topic::Deletion | Topic::Form(_) => None,
            Topic::Marker if layout.every_row_waits => None,
            Topic::Marker => {
                return self
                    .possible_markers()
                    .next()
                    .map_or(Meaning::Nothing, |it| marks_done(it).meaning);
            }
            Topic::Clock(name) => Some(self.likely_clock(name).to_owned()),
            Topic::Zone => Some(self.likely_zone()),
            Topic::AttemptLimit => {
                Some(self.groups.iter().map(|group| group.attempts).max().unwrap_or(0).max(1).to_string())
            }
            Topic::Channel if layout.channel.is_some() || layout.no_channel => layout.channel.clone(),
            Topic::Channel => self.possible_channels.first().cloned(),
        };
        name.map_or(Meaning::Nothing, Meaning::Name)
    }

    fn likely_hold(&self) -> Meaning {
        if let Some(hold) = self.layout().hold {
            return Meaning::Hold(hold);
        }
        if self.running_word().is_some() {
            return Meaning::Hold(Hold::Word);
        }
        // Only its name is evidence enough, because the worker would write the word. Done rows may keep their lock, too.
        match self.unclear_words().find(|word| self.state_by_name(word) == Some(JobState::Running)) {
            Some(word) => Meaning::Name(word.clone()),
            None if self.is_marker_shown() => Meaning::Hold(Hold::Marker),
            None => Meaning::Hold(Hold::RowLock),
        }
    }

    /// The times without a role that some rows have, and whose names say that a run has ended.
    fn ends_of_dropouts(&self) -> Vec<&Column> {
        let mut ends = names::last_ends(&self.shape, self.layout());
        ends.retain(|end| self.groups.iter().any(|group| group.marks.contains(&end.name)));
        ends
    }

    fn likely_for_dropouts(&self) -> Meaning {
        if let Some(end) = self.ends_of_dropouts().first() {
            return Meaning::DoneIf(end.marks(true));
        }
        let unclear = self.layout().conditions.unclear.as_deref().unwrap_or_default();
        if self
            .shape
            .columns
            .iter()
            .any(|column| may_take_rows_out(column) && unclear == column.marks(true))
        {
            return Meaning::State(JobState::Done);
        }
        Meaning::State(JobState::Failed)
    }

    /// The zone or unit that the profile gives a column.
    pub(super) fn stated_clock(&self, name: &str) -> Option<&String> {
        let own = self.layout().times.get(name);
        if self.is_zoneless(name) { own.or(self.layout().zone.as_ref()) } else { own }
    }

    pub(super) fn defaults_to_now(&self, name: &str) -> bool {
        let default = self.shape.column(name).and_then(|column| column.default.as_deref());
        default.is_some_and(|sql| fits(sql, "^now currenttimestamp localtimestamp"))
    }

    fn likely_clock(&self, name: &str) -> &str {
        match self.stated_clock(name) {
            Some(stated) if stated != "unknown" => stated,
            _ if self.is_number(name) => "milliseconds",
            _ if self.defaults_to_now(name) => &self.time.zone,
            _ => "UTC",
        }
    }

    /// A zone in which the newest row was added just now, or else the one in which times are read.
    fn likely_zone(&self) -> String {
        match (self.zone_of_newest_row(), self.zoneless_creation_time()) {
            (Some(zone), _) => zone,
            (None, Some(created)) => self.likely_clock(&created.name).to_owned(),
            (None, None) => "UTC".to_owned(),
        }
    }

    fn zoneless_creation_time(&self) -> Option<&Column> {
        self.column(Role::CreatedAt).filter(|column| column.kind == Kind::Timestamp)
    }

    pub(super) fn zone_of_newest_row(&self) -> Option<String> {
        const RECENT: f64 = 300.0;
        let newest = latest_of(self.groups.iter(), &self.zoneless_creation_time()?.name)?;
        let is_present = |offset: &i32| (self.time.now + f64::from(*offset) - newest).abs() < RECENT;
        offsets::all().find(is_present).map(offsets::zone_name)
    }

    fn likely_word(&self, state: JobState) -> Option<String> {
        if let Some(word) = self.unclear_words().find(|word| self.likely_state(word) == Some(state)) {
            return Some(word.clone());
        }
        if state == JobState::Running {
            return None;
        }
        if let Some(word) = self.layout().assumed_word(state) {
            return Some(word.clone());
        }
        let usual = spell_like(state.word(), self.layout().words(JobState::Ready).first()?);
        self.column(Role::Status)?.takes_any_word().then_some(usual)
    }

    fn likely_meaning(&self, word: &str) -> Meaning {
        let layout = self.layout();
        let state = layout.state_of(word);
        // A guess leaves such a word unclear if its rows may be retried.
        let may_be_retried = state.is_none() && usual_state(word) == Some(JobState::Failed);
        if may_be_retried && !layout.words(JobState::Failed).is_empty() {
            return Meaning::State(JobState::Ready);
        }
        for Choice { meaning, .. } in self.retry_choices() {
            let Meaning::RetriedUntil(is_over) = &meaning else { continue };
            if may_be_retried
                || layout.conditions.failed == Some(format!("{} and ({is_over})", self.has_word(word)))
            {
                return meaning;
            }
        }
        self.likely_state(word).map_or(Meaning::Nothing, Meaning::State)
    }

    pub(super) fn likely_state(&self, word: &str) -> Option<JobState> {
        self.evident_state(word).or_else(|| self.state_by_place(word))
    }

    pub(super) fn evident_state(&self, word: &str) -> Option<JobState> {
        self.state_by_name(word).or_else(|| self.state_by_rows(word))
    }

    pub(super) fn state_by_name(&self, word: &str) -> Option<JobState> {
        let hinted = HINTS.iter().find(|(parts, _)| fits(word, parts)).map(|(_, state)| *state);
        self.layout().state_of(word).or(usual_state(word)).or(hinted)
    }

    fn state_by_rows(&self, word: &str) -> Option<JobState> {
        let rows: i64 = self.groups_of(word).map(|group| group.rows).sum();
        let signs: [(&[Role], JobState); 3] = [
            (&[Role::FailedAt, Role::LastError], JobState::Failed),
            (&[Role::DoneAt, Role::FinishedAt], JobState::Done),
            (&[Role::LockedAt, Role::LockedBy, Role::LockedUntil], JobState::Running),
        ];
        for (roles, state) in signs {
            let marked = self.groups_of(word).filter(|group| group.has_any(self.layout(), roles));
            if marked.map(|group| group.rows).sum::<i64>() * 2 > rows {
                return Some(state);
            }
        }
        let is_most = rows * 2 > self.groups.iter().map(|group| group.rows).sum();
        let is_only = self.reading.words.len() == 1;
        (is_most && !is_only && word != "0" && self.layout().words(JobState::Done).is_empty())
            .then_some(JobState::Done)
    }

    /// Numbers and the values of an enum usually follow the life of a job.
    fn state_by_place(&self, word: &str) -> Option<JobState> {
        if word.starts_with('-') {
            return Some(JobState::Failed);
        }
        let mut states = vec![JobState::Ready, JobState::Running, JobState::Done, JobState::Failed];
        states.retain(|state| self.layout().words(*state).is_empty());
        let mut words = Vec::new();
        for other in self.unclear_words().filter(|other| !other.starts_with('-')) {
            match self.state_by_rows(other) {
                Some(taken) => states.retain(|state| *state != taken),
                None => words.push(other),
            }
        }
        words.sort_by_key(|word| word.parse::<i64>().ok());
        states.get(words.iter().position(|other| *other == word)?).copied()
    }

    pub(super) fn take_answer(&mut self, topic: &Topic, answer: &str) -> Result<(), String> {
        let chosen = self.choices(topic).into_iter().find(|choice| choice.text == answer);
        match (topic, chosen.unwrap_or_else(|| named(answer)).meaning) {
            (Topic::Word(word), Meaning::State(state)) => self.set_word(word, Some(state)),
            (Topic::Word(word), Meaning::Nothing) => self.set_word(word, None),
            (Topic::Word(word), Meaning::RetriedUntil(is_over)) => {
                self.set_word(word, Some(JobState::Ready));
                let has_failed = format!("{} and ({is_over})", self.has_word(word));
                self.amend(|layout| add_rows(&mut layout.conditions.failed, has_failed));
            }
            (Topic::Wordless(state), Meaning::Name(word)) => {
                self.forget_assumed_word(*state);
                self.set_word(&word, Some(*state));
            }
            (Topic::Wordless(state), none @ (Meaning::Nothing | Meaning::Delete)) => {
                self.forget_assumed_word(*state);
                self.amend(|layout| {
                    layout.usual_words.retain(|open| open != state);
                    layout.every_row_waits |= none == Meaning::Delete;
                });
            }
            (Topic::Hold, Meaning::Name(word)) => {
                if let Some(state) =
                    self.layout().state_of(&word).filter(|state| *state != JobState::Running)
                {
                    return Err(format!("that's the word for {} jobs", state.word()));
                }
                self.forget_assumed_word(JobState::Running);
                self.set_word(&word, Some(JobState::Running));
                self.set_hold(Hold::Word);
            }
            (Topic::Hold, Meaning::Hold(hold)) => {
                if self.layout().assumed_word(JobState::Running).is_some() {
                    self.forget_assumed_word(JobState::Running);
                    self.read_usual_words(JobState::Running);
                }
                self.set_hold(hold);
            }
            (Topic::Deletion, Meaning::Delete) => self.amend(|layout| layout.finish = Some(Finish::Delete)),
            (Topic::Deletion, Meaning::Nothing) if self.layout().deletes_done() => {
                self.amend(|layout| layout.finish = None)
            }
            (Topic::Deletion, Meaning::Nothing) => {
                return Err("then no worker can start, because nothing else marks a job as done".to_owned());
            }
            (Topic::Dropouts, meaning) => self.settle_dropouts(meaning),
            (Topic::Marker | Topic::Deletion, Meaning::Name(column)) => self.amend(|layout| {
                layout.finish = None;
                layout.add(Role::DoneAt, &column);
                layout.every_row_waits = false;
            }),
            (Topic::Marker, Meaning::DoneIf(condition)) => self.amend(|layout| {
                add_rows(&mut layout.conditions.done, condition);
                layout.every_row_waits = true;
            }),
            (Topic::Marker, Meaning::Nothing) => self.amend(|layout| layout.every_row_waits = true),
            (Topic::Marker, Meaning::Unknown) => {
                return Err("then pgwake can't tell which rows wait".to_owned());
            }
            (Topic::Clock(name), Meaning::Name(clock)) => self.set_clock(name, &clock),
            (Topic::Zone, Meaning::Name(zone)) => self.amend(|layout| layout.set_zone(&zone)),
            (Topic::Form(name), Meaning::Name(form)) => {
                TextForm::parse(&form).ok_or(format!("give a form such as {}", TextForm::EXAMPLE))?;
                self.amend(|layout| {
                    layout.forms.insert(name.clone(), form);
                    layout.assumed.forms.0.retain(|assumed| assumed != name);
                });
            }
            (Topic::AttemptLimit, Meaning::Name(number)) => {
                let limit = AttemptLimit::parse(&number)
                    .ok_or("give a number from 1 up, or choose \"for ever\"")?;
                self.amend(|layout| layout.attempt_limit = Some(limit));
            }
            (Topic::Columns, Meaning::Name(name)) => {
                if self.correctable_columns().all(|column| column.name != name) {
                    let names = self.correctable_columns().map(|column| column.name.as_str());
                    return Err(clean(&format!(
                        "the table has no such column{}",
                        did_you_mean(&name, names)
                    )));
                }
                self.asked_column = Some(name);
            }
            (Topic::Column(name), Meaning::Role(role)) => self.set_role(name, Some(role)),
            (Topic::Column(name), Meaning::Nothing) => self.set_role(name, None),
            (Topic::Channel, Meaning::Nothing) => self.set_channel(None),
            (Topic::Channel, Meaning::Name(channel)) => {
                channel_problem(&channel).map_or(Ok(()), Err)?;
                self.set_channel(Some(channel));
            }
            _ => return Err("that isn't one of the choices".to_owned()),
        }
        Ok(())
    }

    /// The usual words still count, so the table is read as before.
    fn forget_assumed_word(&mut self, state: JobState) {
        let layout = &mut self.reading.layout;
        let assumed =
            layout.assumed_word(state).cloned().or_else(|| layout.unlisted_words(state).into_iter().next());
        if let Some(word) = assumed.filter(|word| layout.assumed.words.0.contains(word)) {
            layout.set_word(&word, None);
            self.reading.words.retain(|known| *known != word);
            layout.confirm_words(&[word]);
        }
    }

    fn read_usual_words(&mut self, state: JobState) {
        let usual = &mut self.reading.layout.usual_words;
        if !usual.contains(&state) {
            usual.push(state);
        }
    }

    fn set_channel(&mut self, channel: Option<String>) {
        self.possible_channels.clear();
        self.reading.why_channel = Why::Answered;
        self.amend(|layout| {
            layout.no_channel = channel.is_none();
            layout.channel = channel;
        });
    }

    fn settle_dropouts(&mut self, meaning: Meaning) {
        self.amend(|layout| {
            let conditions = &mut layout.conditions;
            let Some(rows) = conditions.unclear.take() else { return };
            match meaning {
                Meaning::State(JobState::Done) => add_rows(&mut conditions.done, rows),
                Meaning::DoneIf(has_ended) => {
                    add_rows(&mut conditions.done, format!("({rows}) and {has_ended}"))
                }
                Meaning::State(JobState::Failed) => add_rows(&mut conditions.failed, rows),
                Meaning::RetriedUntil(is_over) => {
                    add_rows(&mut conditions.failed, format!("({rows}) and {is_over}"))
                }
                _ => {}
            }
        });
    }

    /// The condition for the rows with this word.
    fn has_word(&self, word: &str) -> String {
        format!(
            "{} = {}",
            self.column(Role::Status).map(Column::sql).unwrap_or_default(),
            quote_literal(word)
        )
    }

    fn set_word(&mut self, word: &str, state: Option<JobState>) {
        self.reading.why_word.insert(word.to_owned(), Why::Answered);
        if self.reading.words.iter().all(|known| known != word) {
            self.reading.words.push(word.to_owned());
        }
        let has_word = self.has_word(word);
        self.amend(|layout| {
            layout.set_word(word, state);
            layout.confirm_words(&[word.to_owned()]);
            if state.is_none() {
                layout.usual_words.retain(|open| Some(*open) != usual_state(word));
            } else {
                layout.has_unclear.retain(|open| Some(*open) != usual_state(word));
            }
            layout.unknown.retain(|unknown, _| Some(*unknown) != state);
            remove_word(&mut layout.conditions.failed, word, &has_word);
            remove_word(&mut layout.conditions.unclear, word, &has_word);
        });
    }

    /// The answer also holds for the other unclear columns of the same kind, which the same program writes.
    fn set_clock(&mut self, name: &str, answer: &str) {
        let is_exception = self.layout().zone.is_some() && self.layout().times.contains_key(name);
        if self.is_zoneless(name) && !is_exception {
            return self.settle_zone(name, answer);
        }
        let mut names = self.clocks();
        names.retain(|other, clock| {
            other == name || *clock == Clock::Unknown && self.is_zoneless(other) == self.is_zoneless(name)
        });
        self.reading.why_clock.extend(names.keys().map(|name| (name.clone(), Why::Answered)));
        self.amend(|layout| layout.times.extend(names.into_keys().map(|name| (name, answer.to_owned()))));
    }

    pub(super) fn is_zoneless(&self, name: &str) -> bool {
        self.shape.column(name).is_some_and(|column| column.kind == Kind::Timestamp)
    }

    /// Makes the zone of one column that of the table. Only a column that's known to differ keeps its own.
    fn settle_zone(&mut self, asked: &str, zone: &str) {
        let sample = Sample { time: self.time.clone(), groups: self.groups.clone(), ..Sample::default() };
        let before = self.layout().clone();
        for (name, clock) in self.clocks() {
            if !self.is_zoneless(&name) {
                continue;
            }
            let own = before.times.get(&name);
            let is_stated = own.is_some()
                && own != before.times.get(asked)
                && self.reading.why_clock.get(&name).is_none_or(|why| *why == Why::Answered);
            let keeps_zone = match before.zone {
                Some(_) => own.is_some(),
                None => is_stated || shows_own_zone(&self.shape, &before, &sample, &name, asked),
            };
            if keeps_zone && name != asked && clock != Clock::Unknown {
                self.reading.layout.times.entry(name).or_insert_with(|| self.time.zone.clone());
            } else {
                self.reading.layout.times.remove(&name);
                self.reading.why_clock.insert(name, Why::Answered);
            }
        }
        self.amend(|layout| layout.zone = Some(zone.to_owned()));
    }
}

fn add_rows(condition: &mut Option<String>, rows: String) {
    *condition = Some(match condition.take() {
        Some(earlier) => format!("{earlier} or {rows}"),
        None => rows,
    });
}

/// A new answer about a word replaces what a condition said about it.
fn remove_word(condition: &mut Option<String>, word: &str, has_word: &str) {
    let Some(sql) = condition.take_if(|sql| sql.contains(has_word)) else { return };
    let is_only_about_it = sql.starts_with(has_word) && literals(&sql) == [word] && !sql.contains(") or ");
    if !is_only_about_it {
        *condition = Some(format!("({sql}) and not {has_word}"));
    }
}
