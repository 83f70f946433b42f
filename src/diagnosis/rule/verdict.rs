//! Whether a finding holds.

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The condition is false by a clear margin.
    Good,
    /// The value is only just within its limit. A firing alert keeps firing.
    Near,
    Bad,
    /// The finding can't be judged right now, for the given reason.
    Unknown(String),
    /// The finding doesn't apply to this queue, for the given reason. That ends its alert.
    NotApplicable(String),
    /// The table could tell, but pgwake didn't get a figure that the finding needs, for the given reason.
    Skipped(String),
}

impl Verdict {
    /// Why the finding couldn't be judged.
    pub fn why_unjudged(&self) -> Option<&str> {
        match self {
            Self::Unknown(why) | Self::NotApplicable(why) | Self::Skipped(why) => Some(why),
            _ => None,
        }
    }
}
