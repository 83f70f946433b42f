//! What can be asked about a table.

use crate::model::JobState;

/// Why a table is read in some way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Why {
    #[default]
    Unsaid,
    /// A person has said so.
    Answered,
    NoJobWaits,
    NoRowYet,
    Evidence(&'static str),
}

impl Why {
    pub(super) fn text(self) -> &'static str {
        match self {
            Self::Unsaid => "",
            Self::Answered => "your answer",
            Self::NoJobWaits => "assumed; no job waits",
            Self::NoRowYet => "assumed; no row has it yet",
            Self::Evidence(text) => text,
        }
    }

    /// Whether it holds only while no row has the word.
    pub(super) fn rests_on_no_rows(self) -> bool {
        matches!(self, Self::NoJobWaits | Self::NoRowYet)
    }
}

/// What a line asks about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Topic {
    Word(String),
    /// The word for a state that has none.
    Wordless(JobState),
    /// Rows that look as if they wait.
    Dropouts,
    /// How a table without any marker shows that a row is done.
    Marker,
    Clock(String),
    /// The zone of all times without one.
    Zone,
    /// The form of the times in an empty text column.
    Form(String),
    AttemptLimit,
    /// How the application holds a job while it runs.
    Hold,
    /// Whether the worker may delete the rows of done jobs.
    Deletion,
    Channel,
    /// Which column is read wrongly.
    Columns,
    Column(String),
}

/// A default that pgwake has taken without a question.
#[derive(Clone, Debug)]
pub(super) struct Proposal {
    pub topic: Topic,
    pub answer: String,
}
