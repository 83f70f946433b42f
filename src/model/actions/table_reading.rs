//! How pgwake reads a table, as the dashboard shows it, and what a person can say about that.

use serde::{Deserialize, Serialize};

use crate::model::{JobAction, JobState};

/// The writes that a person wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteNeed {
    Action(JobAction),
    /// A worker's claims and successes.
    Work,
    /// Its failures, too.
    Failures,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TableReading {
    pub queue: String,
    /// Schema and table.
    pub table: String,
    /// Empty for a profile in SQL.
    pub lines: Vec<ReadingLine>,
    /// Whether it's a guess, or has changes that aren't saved.
    pub is_unsaved: bool,
    /// After [`TableIntent::Prepare`]: the line whose question must be answered next.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub needed: Option<usize>,
    /// After [`TableIntent::Prepare`] for a worker: the text of the profile, if it isn't saved yet.
    #[serde(skip)]
    pub proposal: Option<String>,
    /// The defaults in it that a worker's terms don't show.
    #[serde(skip)]
    pub assumptions: Vec<String>,
    /// The line that says how a job is held.
    #[serde(skip)]
    pub hold_line: Option<usize>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReadingLine {
    /// A state, or another part such as `lease`.
    pub label: String,
    pub text: String,
    /// The evidence.
    pub why: String,
    pub counts: Option<Counted>,
    /// Set if the evidence is that this state has no rows. The counts are newer, and may refute it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assumes_none_in: Option<JobState>,
    pub is_unclear: bool,
    pub question: Option<Question>,
}

/// The rows whose number stands on a line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Counted {
    State(JobState),
    Word(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Question {
    pub text: String,
    pub choices: Vec<String>,
    /// The index of the choice that's selected at first. Without a default, it's the number of choices.
    pub likely: usize,
    /// Whether a person may type another answer.
    pub takes_text: bool,
}

/// A table that looks like a queue, and isn't shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Offer {
    pub table: String,
    /// As in [`QueueFacts`](crate::model::QueueFacts).
    pub relation: String,
    /// Why it may not be a queue.
    pub doubt: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TableIntent {
    Explain {
        queue: String,
    },
    /// Like `Explain`, before these writes.
    Prepare {
        queue: String,
        need: WriteNeed,
    },
    /// Answers the question of a line of the queue's [`TableReading`].
    Answer {
        queue: String,
        line: usize,
        answer: String,
    },
    Save {
        queue: String,
    },
    /// Opens an offered table.
    Watch {
        relation: String,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum TableEvent {
    Drain(crate::model::DrainEvent),
    Payloads(crate::model::Payloads),
    Common(Box<crate::model::CommonJobs>),
    Offers(Vec<Offer>),
    Reading(TableReading),
    Saved { queue: String, path: String },
    Failed { why: String },
}

/// Rows that are in none of the profile's states.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OtherStates {
    /// The most rows come first.
    pub words: Vec<OtherState>,
    /// Whether there may be more such rows than were counted.
    pub more: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OtherState {
    /// The value of the state column. Empty if the table has no such column.
    pub word: String,
    pub jobs: u64,
    /// The state that this word usually means.
    pub may_be: Option<JobState>,
}

impl OtherStates {
    /// Such as `'held' (12 rows), '4' (1 row)`.
    pub(crate) fn describe(&self) -> String {
        const NAMED: usize = 4;
        let at_least = if self.more { "≥" } else { "" };
        let one = |other: &OtherState| {
            let rows = format!("{at_least}{} {}", other.jobs, if other.jobs == 1 { "row" } else { "rows" });
            if other.word.is_empty() { rows } else { format!("'{}' ({rows})", other.word) }
        };
        let mut parts: Vec<String> = self.words.iter().take(NAMED).map(one).collect();
        parts.extend((self.words.len() > NAMED).then(|| "and others".to_owned()));
        parts.join(", ")
    }
}
