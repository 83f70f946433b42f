//! What each finding says about one sample.

use crate::diagnosis::findings::{FINDINGS, findings_of, stopped};
use crate::diagnosis::rule::finding::{Finding, Judged, Scope, Verdict};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::ignored::without_ignored;

/// In the order of [`FINDINGS`].
#[derive(Clone, Debug)]
pub(crate) struct Verdicts(Vec<Judged>);

impl Verdicts {
    pub(in crate::diagnosis) fn new(facts: Facts<'_>) -> Self {
        let mut verdicts = Self(FINDINGS.iter().map(|finding| finding.judge(facts)).collect());
        let causes = without_ignored(facts, stopped::FINDING.name, |facts| facts.causes());
        for finding in causes.first().map_or(&[][..], |cause| findings_of(&cause.blame)) {
            let judged = &mut verdicts.0[place_of(finding)];
            judged.is_cause = judged.verdict == Verdict::Bad && !judged.is_over;
        }
        verdicts
    }

    /// Those of these findings that don't hold can't be judged.
    pub(super) fn doubt(&mut self, is_in_doubt: impl Fn(&Finding) -> bool, why: &str) {
        for (finding, judged) in FINDINGS.iter().zip(&mut self.0) {
            if judged.verdict != Verdict::Bad && is_in_doubt(finding) {
                *judged = Judged::unknown(why);
            }
        }
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (&'static Finding, &Judged)> {
        FINDINGS.iter().zip(&self.0)
    }

    pub(crate) fn of(&self, finding: &Finding) -> &Judged {
        &self.0[place_of(finding)]
    }

    /// The same with the sample's present age, which is the one figure that changes between two samples.
    pub(crate) fn with_age(&self, finding: &Finding, facts: Facts<'_>) -> Judged {
        if finding.scope == Scope::Samples { finding.judge(facts) } else { self.of(finding).clone() }
    }

    /// The findings that hold, and that the user ignores.
    pub(in crate::diagnosis) fn ignored(&self) -> impl Iterator<Item = (&'static Finding, &Judged)> {
        self.all().filter_map(|(finding, judged)| Some((finding, judged.ignored.as_deref()?)))
    }
}

/// A finding is only made for that list.
fn place_of(finding: &Finding) -> usize {
    FINDINGS.iter().take_while(|other| *other != finding).count()
}

#[cfg(test)]
impl Verdicts {
    /// All other findings are good.
    pub(super) fn only(found: &[(&Finding, Judged)]) -> Self {
        let judge = |finding| {
            found
                .iter()
                .find(|(it, _)| *it == finding)
                .map_or(Judged::good(""), |(_, judged)| judged.clone())
        };
        Self(FINDINGS.iter().map(judge).collect())
    }
}
