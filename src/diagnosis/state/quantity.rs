//! Counts as text, with the mark of their quality.

use crate::model::Quality;
use crate::text::{count, rough_count};

impl Quality {
    /// The mark for this figure. `<0.1/s` is rough already.
    pub(crate) fn mark_of(self, figure: &str) -> &'static str {
        if self == Self::Estimate && figure.starts_with('<') { "" } else { self.mark() }
    }

    /// `1,204`, `≥10,000`, `~360k`.
    pub(crate) fn count(self, n: u64) -> String {
        format!("{}{}", self.mark(), self.digits(n))
    }

    /// `1 job`, `≥10,000 jobs`, `~360k jobs`.
    pub(crate) fn counted(self, n: u64, noun: &str) -> String {
        format!("{} {noun}{}", self.count(n), if n == 1 { "" } else { "s" })
    }

    /// The count without its mark.
    pub(crate) fn digits(self, n: u64) -> String {
        if self == Self::Estimate { rough_count(n) } else { count(n) }
    }
}
