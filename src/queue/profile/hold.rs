//! How an application holds a job while it runs, and so how pgwake's worker does. Only a person sets that.

use serde::Deserialize;

use crate::model::text_enum;

text_enum! {
    key:
    /// The value of `hold` in a profile.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum Hold {
        /// It writes a status such as `running`.
        Word = "word",
        /// It sets `locked_at`, `locked_until`, `locked_by` or a flag.
        Marker = "marker",
        /// It keeps the row locked in an open transaction.
        RowLock = "row-lock",
    }
}

text_enum! {
    key:
    /// The value of `finish` in a profile. Without it, a success writes the word or the marker for done.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum Finish {
        Delete = "delete",
    }
}

impl Hold {
    /// Names the line that a profile needs.
    pub(in crate::queue) fn advice(self) -> String {
        format!(
            "if your application {}, add this line at the top of the profile: hold = \"{}\"",
            self.habit(),
            self.key()
        )
    }

    /// Continues "your application …".
    pub(in crate::queue) fn habit(self) -> &'static str {
        match self {
            Self::Word => "writes a status while a job runs",
            Self::Marker => "marks a running job in a column of its own",
            Self::RowLock => "keeps a job's row locked while it runs, or doesn't mark it at all",
        }
    }
}
