//! The problem that leads the verdict stays there while it holds, unless a worse level or its own cause appears.
//!
//! Example: a stuck job explains a backlog in each sample in which no other job runs. Short jobs come and go beside it, and
//! it leads throughout.

use crate::diagnosis::rule::finding::{Finding, Judged, Verdict};
use crate::diagnosis::rule::kind::Kind;

/// What the alerts remember of the leading problem.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Leader {
    pub finding: &'static Finding,
    /// Kept only while it has something to explain.
    acts_as: Option<&'static Finding>,
    /// A backlog that shrinks does so in fits and starts, and its key mustn't come and go with them.
    has_shrunk: bool,
}

impl Leader {
    /// `None` unless the first finding holds.
    pub(super) fn of(ranked: &[(&'static Finding, Judged)]) -> Option<Self> {
        let ((finding, judged), others) = ranked.split_first()?;
        // Leftovers last for days, and lead only while nothing else is wrong.
        if judged.verdict != Verdict::Bad || finding.kind == Kind::Leftovers {
            return None;
        }
        let has_symptom = |cause: &&Finding| {
            others.iter().any(|(other, judged)| judged.verdict == Verdict::Bad && other.folds_under(cause))
        };
        Some(Self { finding, acts_as: judged.acts_as.filter(has_symptom), has_shrunk: judged.is_shrinking })
    }

    /// Takes its finding's verdict on a later sample.
    pub(super) fn carry_over(self, judged: &mut Judged) {
        if judged.verdict == Verdict::Bad {
            judged.has_led = true;
            judged.acts_as = judged.acts_as.or(self.acts_as);
            judged.is_shrinking |= self.has_shrunk;
        }
    }
}
