//! The form of a profile that names columns and the words of the state column. It's read from TOML and written as TOML.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::error_form::ErrorForm;
use serde::{Deserialize, Deserializer};

use super::Profile;
use super::attempt_limit::AttemptLimit;
use super::hold::{Finish, Hold};
use super::vocabulary::usual_words;
use super::writes::{SortKey, Transition, Writes, Written};
use crate::model::{Fencing, JobState, text_enum};
use crate::text::clean;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AttemptsCount {
    /// Every claim counts, even if the worker crashes, so a job that kills its worker eventually fails.
    Claims,
    /// Only recorded failures count. A crash doesn't.
    Failures,
}

text_enum! {
    key:
    /// The meaning of a column. `key()` is its key under `[columns]`.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Role {
        Id = "id",
        Status = "status",
        RunAt = "run_at",
        RunAtUnset = "run_at_unset",
        CreatedAt = "created_at",
        JobType = "job_type",
        Payload = "payload",
        Key = "key",
        IdempotencyKey = "idempotency_key",
        Attempts = "attempts",
        MaxAttempts = "max_attempts",
        Expiries = "expiries",
        LockedBy = "locked_by",
        LockedAt = "locked_at",
        LockedUntil = "locked_until",
        LeaseToken = "lease_token",
        LastError = "last_error",
        StartedAt = "started_at",
        FinishedAt = "finished_at",
        DoneAt = "done_at",
        FailedAt = "failed_at",
        CancelledAt = "cancelled_at",
        DeletedAt = "deleted_at",
        HeartbeatAt = "heartbeat_at",
        UpdatedAt = "updated_at",
    }
}

impl Role {
    pub(in crate::queue) fn is_time(self) -> bool {
        self.key().ends_with("_at") || matches!(self, Self::RunAtUnset | Self::LockedUntil)
    }

    /// Whether a boolean can stand in for the time.
    pub(in crate::queue) fn is_marker(self) -> bool {
        matches!(self, Self::LockedAt | Self::DoneAt | Self::FailedAt | Self::CancelledAt | Self::DeletedAt)
    }
}

/// The order in which states are written and shown.
pub(in crate::queue) const STATES: [JobState; 7] = [
    JobState::Ready,
    JobState::Scheduled,
    JobState::Running,
    JobState::Done,
    JobState::Failed,
    JobState::Cancelled,
    JobState::Blocked,
];

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Layout {
    pub(in crate::queue) name: Option<String>,
    pub(in crate::queue) schema: Option<String>,
    pub(in crate::queue) table: String,
    pub(in crate::queue) channel: Option<String>,
    /// Whether the channel is only a convention, which this table may not follow.
    #[serde(default)]
    pub(in crate::queue) channel_is_default: bool,
    /// Whether producers send no NOTIFY, so that pgwake doesn't look for a channel.
    #[serde(default)]
    pub(in crate::queue) no_channel: bool,
    /// Whether finished rows are deleted, so that the table needs no marker.
    #[serde(default)]
    pub(in crate::queue) every_row_waits: bool,
    /// A time that might mark finished rows, but that no row had at the guess.
    #[serde(skip)]
    pub(in crate::queue) empty_marker: Option<String>,
    #[serde(skip)]
    pub(in crate::queue) doubt: Option<Doubt>,
    /// With this key, pgwake's workers can claim the jobs.
    pub(in crate::queue) fencing: Option<Fencing>,
    /// Without it, a worker needs words for running, done and failed jobs.
    pub(in crate::queue) hold: Option<Hold>,
    pub(in crate::queue) finish: Option<Finish>,
    pub(in crate::queue) attempts_count: Option<AttemptsCount>,
    /// The attempts of a new job, if that isn't 0.
    pub(in crate::queue) attempts_from: Option<u32>,
    /// The application's limit, for jobs that have none in a column.
    pub(in crate::queue) attempt_limit: Option<AttemptLimit>,
    /// The order of claims, before the due time. See [`SortKey`].
    #[serde(default)]
    pub(in crate::queue) order: Values,
    #[serde(default)]
    pub(in crate::queue) writes: Writes,
    /// Columns in which pgwake's writes may differ from the application's rows.
    #[serde(default)]
    pub(in crate::queue) intended: Values,
    /// Whether a worker invents no word for running.
    #[serde(default)]
    pub(in crate::queue) strict: bool,
    pub(in crate::queue) late_result: Option<String>,
    /// The time zone of all columns without one.
    pub(in crate::queue) zone: Option<String>,
    #[serde(default)]
    pub(in crate::queue) columns: BTreeMap<Role, Values>,
    #[serde(default)]
    pub(in crate::queue) states: BTreeMap<JobState, Values>,
    /// States whose words aren't all known. Any usual word counts for them, and so do the markers.
    #[serde(default)]
    pub(in crate::queue) usual_words: Vec<JobState>,
    /// The zone or unit of single columns. See [`Clock`].
    #[serde(default)]
    pub(in crate::queue) times: BTreeMap<String, String>,
    /// The columns that have times as text, each with its form. See [`super::TextForm`].
    #[serde(default)]
    pub(in crate::queue) forms: BTreeMap<String, String>,
    /// Columns that may take a row out of the queue, such as `archived_at`. They're found when the queue is opened.
    #[serde(skip)]
    pub(in crate::queue) out_marks: Vec<String>,
    /// What the rows showed when the queue was opened for writing.
    #[serde(skip)]
    pub(in crate::queue) error_form: ErrorForm,
    #[serde(default)]
    pub(in crate::queue) conditions: Conditions,
    /// States that the table doesn't record, each with the reason.
    #[serde(default)]
    pub(in crate::queue) unknown: BTreeMap<JobState, String>,
    #[serde(default)]
    pub(in crate::queue) assumed: Assumed,
    /// Whether no person has confirmed it, so that it's for watching only.
    #[serde(skip)]
    pub(in crate::queue) is_guessed: bool,
    /// Once a person has answered a question: the words that the table had then.
    #[serde(skip)]
    pub(in crate::queue) reviewed_words: Option<Vec<String>>,
    /// With `is_only_a_name`: the last guess of a watch. The rows that it went by may be gone.
    #[serde(skip)]
    pub(in crate::queue) earlier: Option<Box<Layout>>,
    /// States for which the table has a usual word that was left unclear.
    #[serde(skip)]
    pub(in crate::queue) has_unclear: Vec<JobState>,
    /// Whether `table` is a name as somebody typed it, and all the rest has yet to be guessed.
    #[serde(skip)]
    pub(in crate::queue) is_only_a_name: bool,
    /// With `is_only_a_name`: the saved profiles. One that fits the table is used instead of a guess.
    #[serde(skip)]
    pub(in crate::queue) saved: Vec<Profile>,
    /// With `is_only_a_name`: the built-in profiles, with the user's settings for them.
    #[serde(skip)]
    pub(in crate::queue) builtin: Vec<Profile>,
}

/// Why a table that pgwake has opened by itself raises no alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Doubt {
    /// No column marks finished rows, and none is known to have been deleted.
    MayKeepRows,
    /// Another table is clearly more likely to be the queue.
    Outranked,
}

impl Doubt {
    pub(in crate::queue) fn reason(self) -> &'static str {
        match self {
            Self::MayKeepRows => "it may be a log, since no row is known to have been deleted",
            Self::Outranked => "another table looks more like the queue",
        }
    }
}

/// What a guess had no evidence for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(in crate::queue) struct Assumed {
    /// Words for states that neither a row nor the catalog has shown.
    pub words: Values,
    /// The zone of the times without one. The key `zone` overrides this.
    pub zone: bool,
    /// How often a job is tried. The key `attempt_limit` overrides this.
    pub attempt_limit: bool,
    /// Empty columns whose entry under `[forms]` is that of another column, although the table has several forms.
    pub forms: Values,
}

/// SQL for what words and marker columns can't say.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::queue) struct Conditions {
    /// Rows that would wait, but are done.
    pub done: Option<String>,
    /// Rows that would wait, but have failed.
    pub failed: Option<String>,
    /// Rows that would wait, but are in no state.
    pub unclear: Option<String>,
    /// Rows that a column marks as done, but that have failed.
    pub ended_badly: Option<String>,
}

/// One value or a list. Numbers and booleans are kept as text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::queue) struct Values(pub Vec<String>);

impl<'de> Deserialize<'de> for Values {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = |value| match value {
            toml::Value::String(text) => Ok(text),
            toml::Value::Integer(_) | toml::Value::Boolean(_) => Ok(value.to_string()),
            _ => Err(serde::de::Error::custom("expected a text, a whole number, or a list of those")),
        };
        match toml::Value::deserialize(from)? {
            toml::Value::Array(all) => all.into_iter().map(text).collect::<Result<_, _>>().map(Self),
            one => Ok(Self(vec![text(one)?])),
        }
    }
}

/// How a column keeps its times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::queue) enum Clock {
    /// With a zone, or in the zone of the session.
    Native,
    Zone(String),
    /// A number since 1970, with this many units in a second.
    Epoch(i64),
    Unknown,
}

pub(in crate::queue) const UNITS: [(&str, i64); 3] =
    [("seconds", 1), ("milliseconds", 1_000), ("microseconds", 1_000_000)];

impl Clock {
    /// Reads a value of `[times]`.
    pub(in crate::queue) fn parse(text: &str, session_zone: &str) -> Self {
        let is_utc = |zone: &str| ["utc", "etc/utc", "gmt", "etc/gmt"].contains(&&*zone.to_lowercase());
        match UNITS.iter().find(|(name, _)| *name == text) {
            Some((_, units)) => Self::Epoch(*units),
            None if text == "unknown" => Self::Unknown,
            None if text == "server" || text.eq_ignore_ascii_case(session_zone) => Self::Native,
            None if is_utc(text) && is_utc(session_zone) => Self::Native,
            None => Self::Zone(text.to_owned()),
        }
    }
}

impl Layout {
    pub(in crate::queue) fn all(&self, role: Role) -> &[String] {
        self.columns.get(&role).map_or(&[], |names| &names.0)
    }

    pub(in crate::queue) fn column(&self, role: Role) -> Option<&str> {
        self.all(role).first().map(String::as_str)
    }

    pub(in crate::queue) fn has(&self, role: Role) -> bool {
        self.column(role).is_some()
    }

    pub(in crate::queue) fn add(&mut self, role: Role, column: &str) {
        self.columns.entry(role).or_default().0.push(column.to_owned());
    }

    /// Every column with its role.
    pub(in crate::queue) fn roles(&self) -> impl Iterator<Item = (Role, &str)> {
        self.columns.iter().flat_map(|(role, names)| names.0.iter().map(|name| (*role, name.as_str())))
    }

    pub(in crate::queue) fn is(&self, column: &str, roles: &[Role]) -> bool {
        self.roles().any(|(role, name)| name == column && roles.contains(&role))
    }

    pub(in crate::queue) fn uses(&self, column: &str) -> bool {
        self.is(column, &Role::ALL)
            || self.writes.values().any(|columns| columns.contains_key(column))
            || self.sort_keys().any(|key| key.column == column)
    }

    pub(in crate::queue) fn writes_of(&self, at: Transition) -> impl Iterator<Item = (&String, &Written)> {
        self.writes.get(&at).into_iter().flatten()
    }

    pub(in crate::queue) fn written(&self, at: Transition, column: &str) -> Option<Written> {
        self.writes.get(&at)?.get(column).copied()
    }

    pub(in crate::queue) fn sort_keys(&self) -> impl Iterator<Item = SortKey<'_>> {
        self.order.0.iter().map(|text| SortKey::parse(text))
    }

    /// The profile's `attempt_limit`, if that's a number.
    pub(in crate::queue) fn stated_limit(&self) -> Option<u32> {
        match self.attempt_limit? {
            AttemptLimit::Attempts(limit) => Some(limit),
            AttemptLimit::Forever => None,
        }
    }

    /// Whether a worker can't serve the table like pgwake's own, even with `fencing`.
    pub(in crate::queue) fn has_own_rules(&self) -> bool {
        self.attempt_limit.is_some() || !self.order.0.is_empty() || !self.writes.is_empty()
    }

    /// Whether a column that it uses isn't stored as pgwake reads it.
    pub(in crate::queue) fn has_stored_forms(&self) -> bool {
        self.attempts_from.is_some() || self.forms.keys().any(|name| self.uses(name))
    }

    /// The words of a state. pgwake writes the first.
    pub(in crate::queue) fn words(&self, state: JobState) -> &[String] {
        self.states.get(&state).map_or(&[], |words| &words.0)
    }

    pub(in crate::queue) fn state_of(&self, word: &str) -> Option<JobState> {
        STATES.into_iter().find(|state| self.words(*state).iter().any(|known| known == word))
    }

    /// Moves a word to this state, or to none.
    pub(in crate::queue) fn set_word(&mut self, word: &str, state: Option<JobState>) {
        self.states.values_mut().for_each(|words| words.0.retain(|known| known != word));
        if let Some(state) = state {
            self.states.entry(state).or_default().0.push(word.to_owned());
        }
        self.states.retain(|_, words| !words.0.is_empty());
    }

    /// Sets the zone of all times without one.
    pub(in crate::queue) fn set_zone(&mut self, zone: &str) {
        self.zone = Some(zone.to_owned());
        self.times.retain(|_, clock| UNITS.iter().any(|(unit, _)| unit == clock));
    }

    /// Whether only its own words put a row into this state.
    pub(in crate::queue) fn has_all_words(&self, state: JobState) -> bool {
        !self.words(state).is_empty() && !self.usual_words.contains(&state)
    }

    /// The usual words that count for a state, besides its own.
    pub(in crate::queue) fn unlisted_words(&self, state: JobState) -> Vec<String> {
        let example = self.words(JobState::Ready).first().filter(|_| self.usual_words.contains(&state));
        let mut words = example.map(|like| usual_words(state, like)).unwrap_or_default();
        words.retain(|word| self.state_of(word).is_none());
        words
    }

    /// The words of a state beyond the first.
    pub(in crate::queue) fn further_words(&self, state: JobState) -> &[String] {
        let has_first = !matches!(state, JobState::Scheduled | JobState::Blocked);
        self.words(state).get(usize::from(has_first)..).unwrap_or_default()
    }

    /// What pgwake's worker needs, and this layout lacks.
    pub(in crate::queue) fn lacks_for_work(&self) -> Vec<String> {
        let columns = [Role::Id, Role::Status, Role::RunAt].into_iter();
        let columns = columns.filter(|role| self.all(*role).len() != 1);
        let states = [JobState::Ready, JobState::Running, JobState::Done, JobState::Failed].into_iter();
        let states = states.filter(|state| self.words(*state).is_empty());
        let columns = columns.map(|role| format!("one column as columns.{}", role.key()));
        columns.chain(states.map(|state| format!("states.{}", state.word()))).collect()
    }

    /// The profile as a file. `note` gives the comment for a key, such as `states.ready`.
    pub(in crate::queue) fn to_toml(&self, note: &dyn Fn(&str) -> Option<String>) -> String {
        let fencing = self.fencing.map(|fencing| match fencing {
            Fencing::Token => "token",
            Fencing::HolderAttempts => "holder-attempts",
            _ => "none",
        });
        let count = self.attempts_count.map(|count| match count {
            AttemptsCount::Claims => "claims",
            AttemptsCount::Failures => "failures",
        });
        let one = |key: &str, value: Option<&str>| (key.to_owned(), value.map(toml_text));
        let usual: Vec<String> = self.usual_words.iter().map(|state| toml_text(state.word())).collect();
        let top = vec![
            one("name", self.name.as_deref()),
            one("schema", self.schema.as_deref()),
            one("table", Some(&self.table)),
            one("channel", self.channel.as_deref()),
            ("no_channel".to_owned(), self.no_channel.then(|| "true".to_owned())),
            ("every_row_waits".to_owned(), self.every_row_waits.then(|| "true".to_owned())),
            one("fencing", fencing),
            one("hold", self.hold.map(Hold::key)),
            one("finish", self.finish.map(Finish::key)),
            one("attempts_count", count),
            ("attempts_from".to_owned(), self.attempts_from.map(|first| first.to_string())),
            ("attempt_limit".to_owned(), self.attempt_limit.map(AttemptLimit::to_toml)),
            ("order".to_owned(), toml_list(&self.order.0)),
            ("intended".to_owned(), toml_list(&self.intended.0)),
            ("strict".to_owned(), self.strict.then(|| "true".to_owned())),
            one("late_result", self.late_result.as_deref()),
            one("zone", self.zone.as_deref()),
            ("usual_words".to_owned(), (!usual.is_empty()).then(|| format!("[{}]", usual.join(", ")))),
        ];
        let conditions = vec![
            one("done", self.conditions.done.as_deref()),
            one("failed", self.conditions.failed.as_deref()),
            one("unclear", self.conditions.unclear.as_deref()),
            one("ended_badly", self.conditions.ended_badly.as_deref()),
        ];
        let flag = |key: &str, is_set: bool| (key.to_owned(), is_set.then(|| "true".to_owned()));
        let assumed = vec![
            ("words".to_owned(), toml_list(&self.assumed.words.0)),
            ("forms".to_owned(), toml_list(&self.assumed.forms.0)),
            flag("zone", self.assumed.zone && self.zone.is_none()),
            flag("attempt_limit", self.assumed.attempt_limit && self.attempt_limit.is_none()),
        ];
        let sections = [
            ("", top),
            ("columns", Role::ALL.map(|role| (role.key().to_owned(), toml_list(self.all(role)))).into()),
            ("states", STATES.map(|state| (state.word().to_owned(), toml_list(self.words(state)))).into()),
            ("times", self.times.iter().map(|(name, how)| one(&toml_text(name), Some(how))).collect()),
            ("forms", self.forms.iter().map(|(name, form)| one(&toml_text(name), Some(form))).collect()),
            ("conditions", conditions),
            ("unknown", self.unknown.iter().map(|(state, why)| one(state.word(), Some(why))).collect()),
            ("assumed", assumed),
        ];
        let mut text: String =
            sections.into_iter().map(|(name, keys)| toml_section(name, keys, note)).collect();
        for (at, columns) in &self.writes {
            let keys = columns.iter().map(|(name, how)| one(&toml_text(name), Some(how.key()))).collect();
            text += &toml_section(&format!("writes.{}", at.key()), keys, note);
        }
        text
    }
}

fn toml_section(
    name: &str,
    keys: Vec<(String, Option<String>)>,
    note: &dyn Fn(&str) -> Option<String>,
) -> String {
    let mut body = String::new();
    for (key, value) in keys {
        let path = if name.is_empty() { key.clone() } else { format!("{name}.{key}") };
        body.extend(note(&path).map(|text| format!("# {}\n", clean(&text))));
        if let Some(value) = value {
            let _ = writeln!(body, "{key} = {value}");
        }
    }
    if name.is_empty() || body.is_empty() { body } else { format!("\n[{name}]\n{body}") }
}

fn toml_list(values: &[String]) -> Option<String> {
    let texts: Vec<String> = values.iter().map(|value| toml_text(value)).collect();
    match texts.as_slice() {
        [] => None,
        [one] => Some(one.clone()),
        all => Some(format!("[{}]", all.join(", "))),
    }
}

/// A TOML string that's safe to show: characters that [`clean`] would replace are escaped.
pub(in crate::queue) fn toml_text(value: &str) -> String {
    let escape = |c: char| match c {
        '"' | '\\' => format!("\\{c}"),
        c if c == ' ' || clean(&c.to_string()) == c.to_string() => c.to_string(),
        c => format!("\\U{:08X}", u32::from(c)),
    };
    format!("\"{}\"", value.chars().map(escape).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_layout_with_odd_names_reads_back_as_it_was_written() {
        let odd = "Mail \"queue\"\\\n\u{202e}";
        let mut layout = Layout { table: odd.to_owned(), ..Layout::default() };
        layout.add(Role::Id, "tenant");
        layout.add(Role::Id, odd);
        layout.set_word("0", Some(JobState::Ready));
        layout.times.insert(odd.to_owned(), "UTC".to_owned());
        layout.usual_words.push(JobState::Running);
        layout.writes.entry(Transition::Claim).or_default().insert(odd.to_owned(), Written::LeaseEnd);
        layout.order.0.push(format!("{odd} desc"));
        layout.attempt_limit = Some(AttemptLimit::Attempts(3));
        layout.strict = true;
        layout.hold = Some(Hold::RowLock);
        layout.finish = Some(Finish::Delete);
        layout.conditions.failed = Some("t.tries >= 3".to_owned());
        let text = layout.to_toml(&|key| Some(format!("about {key}: {odd}")));
        assert!(!text.contains('\u{202e}'), "{text}");
        assert_eq!(toml::from_str::<Layout>(&text).unwrap(), layout);
    }
}
