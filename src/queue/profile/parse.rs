//! Reads a [`Profile`] from TOML and checks it.

use std::mem::take;
use std::path::Path;

use serde::Deserialize;
use toml::de::{DeTable, DeValue, Deserializer};

use super::absent::no_time;
use super::stored_form::TextForm;
use super::vocabulary::HAVE_USUAL_WORDS;
use super::{
    AttemptsCount, BUILTIN, Form, Layout, Library, Profile, Role, STATES, Transition, Written, builtin,
};
use crate::model::{Fencing, JobState};
use crate::text::{channel_problem, clean, columns_of_row, did_you_mean};

/// A profile can't be read, or has a mistake.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("profile {origin}: {problem}")]
pub struct ProfileError {
    /// Its name or its file.
    pub origin: String,
    /// What's wrong, in one line.
    pub problem: String,
}

/// An error lists up to this many keys in full.
const MOST_KEYS: usize = 64;

impl Profile {
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn parse(text: &str, origin: &str) -> Result<Self, ProfileError> {
        let fail = |problem: String| ProfileError { origin: clean(origin), problem };
        let unreadable = |e: toml::de::Error| {
            let line = e.span().map(|s| text[..s.start.min(text.len())].matches('\n').count() + 1);
            let place = line.map(|l| format!("line {l}: ")).unwrap_or_default();
            let message = e.message().replacen("unknown variant", "unknown name", 1);
            // Cleaning would cut a long list of known keys.
            let message: Vec<String> = message.splitn(MOST_KEYS, ", `").map(clean).collect();
            fail(format!("{place}{}{}", message.join(", `"), nearest(e.message())))
        };
        let keys = DeTable::parse(text).map_err(unreadable)?;
        let profile: Self = if is_in_sql(keys.get_ref()) {
            super::like::read_library(keys).map_err(unreadable)?.into_profile().map_err(fail)?
        } else {
            let layout = Layout::deserialize(Deserializer::from(keys)).map_err(unreadable)?;
            layout.problem().map_or(Ok(()), |problem| Err(fail(problem)))?;
            layout.into_profile()
        };
        profile.check().map_err(fail)?;
        Ok(profile)
    }

    /// A profile that's guessed from the table when its queue is opened, unless a `saved` or a `builtin` one fits.
    /// The name is written as in SQL.
    pub(crate) fn to_guess(table: &str, saved: Vec<Self>, builtin: Vec<Self>) -> Self {
        let name = Some(clean(table));
        let (schema, table) = (Some(String::new()), table.to_owned());
        Layout {
            name,
            schema,
            table,
            is_guessed: true,
            is_only_a_name: true,
            saved,
            builtin,
            ..Layout::default()
        }
        .into_profile()
    }

    /// The same name to guess, which starts from this guess. The rows that it went by may be gone.
    pub(in crate::queue) fn after_guess(&self, earlier: Layout) -> Self {
        let mut next = self.clone();
        if let Form::Columns(layout) = &mut next.form {
            layout.earlier = Some(Box::new(earlier));
        }
        next
    }

    /// Finds a built-in profile by name. If there is none, treats the name as a file path.
    pub fn find(name_or_file: &str) -> Result<Self, ProfileError> {
        if let Some(found) = builtin(name_or_file) {
            return found;
        }
        let path = Path::new(name_or_file);
        let known: Vec<&str> = BUILTIN.iter().map(|(n, _)| *n).collect();
        match crate::config::read_text(path) {
            Ok(text) => Self::parse(&text, name_or_file),
            Err(e) if e.kind() != std::io::ErrorKind::NotFound => {
                Err(ProfileError { origin: clean(name_or_file), problem: e.to_string() })
            }
            Err(e) => Err(ProfileError {
                origin: clean(name_or_file),
                problem: format!(
                    "not a built-in profile ({}), and it can't be read as a file: {e}. For a queue that you created with \
                     pgwake migrate, use --queue",
                    known.join(", ")
                ),
            }),
        }
    }

    fn check(&self) -> Result<(), String> {
        if self.name.is_empty() || clean(&self.name) != self.name {
            return Err("name: must be a plain, non-empty word".to_owned());
        }
        for (what, value) in [("schema", &self.schema), ("table", &self.table)] {
            // The schema of a library's table is found in the database.
            let may_be_empty = what == "schema" && self.is_written_in_sql();
            if (value.is_empty() && !may_be_empty) || value.contains('\0') {
                return Err(format!("{what}: must not be empty"));
            }
        }
        if let Some(channel) = &self.channel
            && let Some(problem) = channel_problem(channel)
        {
            return Err(format!("channel: {problem}"));
        }
        let problem = match &self.form {
            Form::Columns(layout) => layout.fencing_problem().map(str::to_owned),
            Form::Sql(library) => library.problem(),
        };
        problem.map_or(Ok(()), Err)
    }
}

/// Whether a profile has the form that describes its table in SQL.
fn is_in_sql(keys: &DeTable<'_>) -> bool {
    let ready = keys.get("states").and_then(|states| states.get_ref().get("ready"));
    ["library", "job", "lease", "like"].iter().any(|key| keys.contains_key(*key))
        || !keys.contains_key("columns") && ready.is_some_and(|ready| is_condition(ready.get_ref()))
}

/// Whether the value of a state is SQL, and not a word or a list of words.
fn is_condition(value: &DeValue<'_>) -> bool {
    let has_operator = |text: &str| {
        text.contains(['=', '<', '>', '(']) || text.contains(" is ") || !columns_of_row(text).is_empty()
    };
    match value {
        DeValue::String(text) => {
            let text = text.to_lowercase();
            has_operator(&text) || text.starts_with("not ")
        }
        // In a list, "not started" is a word.
        DeValue::Array(items) => items
            .iter()
            .any(|item| item.get_ref().is_table() || item.get_ref().as_str().is_some_and(has_operator)),
        other => other.is_table(),
    }
}

/// Schema and table. Without a schema of its own, the table may be written as `schema.table`.
fn split_table(schema: Option<String>, table: String) -> (Option<String>, String) {
    match table.split_once('.').filter(|_| schema.is_none()) {
        Some((schema, table)) => (Some(schema.to_owned()), table.to_owned()),
        None => (schema, table),
    }
}

impl Layout {
    fn problem(&self) -> Option<String> {
        if let Some(problem) = self.hold_problem() {
            return Some(problem.to_owned());
        }
        let lacks = self.lacks_for_work();
        if self.fencing.is_some() && !lacks.is_empty() {
            return Some(format!("fencing is for pgwake's workers, which also need {}", lacks.join(", ")));
        }
        let markers = [Role::LockedAt, Role::FailedAt, Role::CancelledAt, Role::DeletedAt];
        if let Some(role) = markers.iter().find(|role| self.fencing.is_some() && self.has(**role)) {
            return Some(format!(
                "columns.{}: pgwake's workers don't know it; remove it, or fencing",
                role.key()
            ));
        }
        if self.fencing.is_some() && (self.conditions != Default::default() || !self.unknown.is_empty()) {
            return Some(
                "pgwake's workers don't know [conditions] and [unknown]; remove them, or fencing"
                    .to_owned(),
            );
        }
        if self.fencing.is_some() && self.has_stored_forms() {
            return Some(
                "pgwake's workers don't know [forms] and attempts_from; remove them, or fencing".to_owned(),
            );
        }
        if let Some((name, _)) = self.forms.iter().find(|(_, form)| TextForm::parse(form).is_none()) {
            return Some(format!(
                "forms.{}: must be a form such as \"{}\"",
                clean(name),
                TextForm::EXAMPLE
            ));
        }
        if self.fencing.is_some() && !self.usual_words.is_empty() {
            return Some("usual_words: pgwake's workers don't know it; remove it, or fencing".to_owned());
        }
        if let Some(state) = self.usual_words.iter().find(|state| !HAVE_USUAL_WORDS.contains(state)) {
            return Some(format!("usual_words: takes running, done and failed, not {}", state.word()));
        }
        if self.stated_limit().is_some_and(|limit| limit > 1) && !self.has(Role::Attempts) {
            return Some("attempt_limit: more than 1 needs columns.attempts".to_owned());
        }
        for at in Transition::ALL {
            for (name, how) in self.writes_of(at) {
                if *how == Written::LeaseEnd && at != Transition::Claim {
                    return Some(format!(
                        "writes.{}: {} can be lease_end only in a claim",
                        at.key(),
                        clean(name)
                    ));
                }
            }
        }
        let may_be_many = |role: &Role| matches!(role, Role::Id | Role::RunAt | Role::CancelledAt);
        if let Some(role) = Role::ALL.iter().find(|role| !may_be_many(role) && self.all(**role).len() > 1) {
            return Some(format!("columns.{}: must be one column, not a list", role.key()));
        }
        let is_marked = [
            Role::DoneAt,
            Role::FinishedAt,
            Role::LockedAt,
            Role::LockedUntil,
            Role::LockedBy,
            Role::RunAt,
        ];
        let has_words = self.has(Role::Status) || !self.states.is_empty();
        let says_what_waits = match has_words {
            true => !self.words(JobState::Ready).is_empty(),
            false => {
                self.every_row_waits || self.deletes_done() || is_marked.iter().any(|role| self.has(*role))
            }
        };
        if !says_what_waits {
            return Some(
                "states.ready: missing; give the word or the condition for waiting jobs".to_owned(),
            );
        }
        // A plain profile may have one word for done and failed jobs.
        let words = STATES.iter().filter(|_| self.fencing.is_none()).flat_map(|state| self.words(*state));
        let words: Vec<&String> = words.collect();
        let twice = words.iter().enumerate().find(|(at, word)| words[..*at].contains(word))?;
        Some(format!("states: {} is listed twice", clean(twice.1)))
    }

    fn fencing_problem(&self) -> Option<&'static str> {
        let fencing = self.fencing?;
        if matches!(fencing, Fencing::Ignored | Fencing::May | Fencing::Will) {
            return Some("fencing: a table that pgwake's workers use needs token, holder-attempts or none");
        }
        let word = |state| self.words(state).first();
        let others = [JobState::Ready, JobState::Running, JobState::Done, JobState::Failed].map(word);
        if word(JobState::Cancelled).is_some() && others.contains(&word(JobState::Cancelled)) {
            return Some("states.cancelled: must differ from the other states; otherwise leave it out");
        }
        if self.has(Role::LockedUntil) != (self.has(Role::LockedBy) || self.has(Role::LeaseToken)) {
            return Some("columns: a lease needs locked_until, and locked_by or lease_token");
        }
        match fencing {
            Fencing::Token if !self.has(Role::LeaseToken) => {
                Some("fencing = \"token\" needs columns.lease_token")
            }
            Fencing::HolderAttempts if !self.has(Role::Attempts) || !self.has(Role::LockedBy) => {
                Some("fencing = \"holder-attempts\" needs columns.attempts and columns.locked_by")
            }
            Fencing::HolderAttempts if self.attempts_count == Some(AttemptsCount::Failures) => Some(
                "fencing = \"holder-attempts\" needs attempts_count = \"claims\": \
                 otherwise two claims by one worker look the same",
            ),
            _ => None,
        }
    }

    pub(in crate::queue) fn into_profile(self) -> Profile {
        let (schema, table) = split_table(self.schema.clone(), self.table.clone());
        let name = self.name.clone().unwrap_or_else(|| default_name(schema.as_deref(), &table));
        let schema = schema.unwrap_or_else(|| "public".to_owned());
        Profile::new(name, schema, table, self.channel.clone(), Form::Columns(Box::new(self)))
    }
}

/// The table's name, unless a profile with that name would replace a built-in one.
fn default_name(schema: Option<&str>, table: &str) -> String {
    match BUILTIN.iter().any(|(name, _)| *name == table) {
        true => clean(&format!("{}.{table}", schema.unwrap_or("public"))),
        false => clean(table),
    }
}

impl Library {
    /// An application's table needs only `table` and `states.ready`.
    fn add_defaults(&mut self) {
        let schema = Some(take(&mut self.schema)).filter(|schema| !schema.is_empty());
        let (schema, table) = split_table(schema, take(&mut self.table));
        if self.name.is_empty() {
            self.name = default_name(schema.as_deref(), &table);
        }
        (self.schema, self.table) = (schema.unwrap_or_default(), table);
        self.fencing.get_or_insert(Fencing::May);
        if self.job.run_at.is_empty() {
            self.job.run_at = no_time();
        }
        for state in [JobState::Scheduled, JobState::Running, JobState::Failed] {
            if self.sources(state).is_empty() {
                let why = format!("the profile doesn't say which jobs are {}", state.word());
                self.unknown.entry(state).or_insert(why);
            }
        }
    }

    fn into_profile(mut self) -> Result<Profile, String> {
        if self.is_of_application() {
            self.add_defaults();
        }
        if self.fencing.is_none() {
            return Err("fencing: missing".to_owned());
        }
        let (name, schema, table) = (take(&mut self.name), take(&mut self.schema), take(&mut self.table));
        Ok(Profile::new(name, schema, table, self.channel.take(), Form::Sql(Box::new(self))))
    }
}

/// Suggests a key for an unknown one, from the expected keys in serde's message.
fn nearest(message: &str) -> String {
    // The unknown key comes first and may hold anything, backticks included.
    let unknown =
        ["unknown field `", "unknown variant `"].iter().find_map(|start| message.strip_prefix(start));
    let parts = unknown.and_then(|m| m.rsplit_once("`, expected "));
    let Some((unknown, expected)) = parts else { return String::new() };
    did_you_mean(unknown, expected.split('`').skip(1).step_by(2))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_changed(name: &str, from: &str, to: &str) -> Result<Profile, ProfileError> {
        let text = BUILTIN.iter().find(|(n, _)| *n == name).unwrap().1;
        assert!(text.contains(from));
        Profile::parse(&text.replacen(from, to, 1), "mine.toml")
    }

    #[test]
    fn a_mistake_is_reported_in_one_line() {
        let long = "x".repeat(64);
        for (name, from, to, expected) in [
            ("jobs", "channel =", "chanel =", "line 5"),
            ("jobs", "channel =", "chanel =", "did you mean channel"),
            ("jobs", "channel =", "\"``\u{2028}\" =", "expected one of `name`"),
            ("jobs", "pgwake_work", long.as_str(), "64 bytes"),
            ("jobs", "lease_token = \"lease_token\"\n", "", "columns.lease_token"),
            ("sqlxmq", "fencing = ", "# ", "fencing: missing"),
            (
                "sqlxmq",
                "running = ",
                "# ",
                "states.running: missing; add it, or say why under unknown.running",
            ),
            ("sqlxmq", "ready = ", "running = \"true\"\nready = ", "unknown.running: remove it"),
            (
                "sqlxmq",
                "failed = ",
                "broken = ",
                "unknown name `broken`, expected one of `running`, `ready`",
            ),
            ("sqlxmq", "failed = ", "faild = ", "did you mean failed"),
        ] {
            let e = parse_changed(name, from, to).unwrap_err().to_string();
            assert!(
                e.contains(expected) && e.contains("mine.toml") && !e.contains(['\n', '\u{2028}']),
                "{e}"
            );
        }
    }

    #[test]
    fn a_wakeup_can_be_sent_by_hand_only_if_its_payload_names_no_job_and_no_queue() {
        let payload = |wake: &str| {
            let profile = parse_changed("sqlxmq", "wake = \"''\"", wake).unwrap();
            profile.library().unwrap().manual_wake_payload().map(str::to_owned)
        };
        assert_eq!(payload("wake = \"''\"").as_deref(), Some("''"));
        assert_eq!(payload("wake = \"g.channel_name\""), None);
        assert_eq!(payload("wake = \"''\"\nwake_on = \"'mq_' || g.channel_name\""), None);
        assert_eq!(payload(""), None);
    }
}
