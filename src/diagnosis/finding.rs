//! A finding: one reason why work isn't getting done.

use super::culprit::Culprit;
use super::facts::Facts;
use super::memo::Recent;
use crate::model::{Reading, Trouble, text_enum};
use crate::text::counted;

text_enum! {
    word:
    /// How serious something is. Unknown is never ok.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Level {
        Ok = "ok",
        Unknown = "unknown",
        Warn = "warning",
        Critical = "critical",
    }
}

impl Level {
    /// Exit code of `pgwake check`.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Ok => 0,
            Self::Warn => 1,
            Self::Critical => 2,
            Self::Unknown => 3,
        }
    }
}

/// One row of [`FINDINGS`](super::FINDINGS). The headline, the alerts, `status`, `check`, the metrics and the runbooks come
/// from it.
#[derive(Debug)]
pub struct Finding {
    /// Identifier in logs and JSON. Also the name of the runbook.
    pub name: &'static str,
    /// Short title, shown in the headline.
    pub title: &'static str,
    pub level: Level,
    /// The figure that this finding compares with a limit, if any. `check` applies that figure's ranges instead.
    pub figure: Option<&'static str>,
    pub(super) judge: fn(Facts<'_>) -> Judged,
    pub(super) lasts: Lasts,
    /// Whether it takes the number and the age of the waiting jobs to rule the finding out.
    pub(super) needs_waiting: bool,
    /// Markdown with placeholders.
    pub runbook: &'static str,
}

/// Declares a module's finding. Expects a `judge` function in the module and the runbook `<name>.md` next to it.
macro_rules! finding {
    ($name:literal, $title:literal, $level:ident, $lasts:expr $(, figure: $figure:literal)? $(, needs_waiting: $needs:literal)?) => {
        pub(super) const FINDING: $crate::diagnosis::finding::Finding =
            $crate::diagnosis::finding::Finding {
                name: $name,
                title: $title,
                level: $crate::diagnosis::finding::Level::$level,
                // `None` unless a figure is named
                figure: [$(Some($figure),)? None][0],
                judge,
                lasts: $lasts,
                needs_waiting: [$($needs,)? false][0],
                runbook: include_str!(concat!($name, ".md")),
            };
    };
}
pub(super) use finding;

/// How long a condition must hold before its alert fires, and how long it must be clear before the alert ends.
#[derive(Clone, Copy, Debug)]
pub(super) enum Lasts {
    /// A yes-or-no condition, such as a lock. It's normal if it's brief.
    Fact,
    /// A yes-or-no condition that the sampler has already seen twice, so the alert fires sooner.
    ConfirmedFact,
    /// A measured value. The alert fires as soon as it's beyond its limit.
    Value,
    /// A measured value that must stay beyond its limit for this many seconds.
    ValueFor(fn(Facts<'_>) -> f64),
}

/// The only finding that is still judged when the sample is stale.
pub(super) const STALE: &str = "numbers-stale";

/// Seconds that a yes-or-no condition must stay clear before its alert ends.
const FACT_IS_OVER: f64 = 3.0;
/// Seconds that a `ConfirmedFact` has already held by the time of its first verdict.
const CONFIRMED_FOR: f64 = 2.0;

impl PartialEq for Finding {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Finding {
    pub fn judge(&self, facts: Facts<'_>) -> Judged {
        let anew = || {
            let judged = (self.judge)(facts);
            if self.needs_waiting { judged.unless_blind(facts) } else { judged }
        };
        match (facts.staleness(), facts.memo) {
            _ if self.name == STALE => anew(),
            (Some(why), _) => Judged::unknown(why),
            (None, Some(memo)) => {
                memo.verdict(self.name, Recent { heard: facts.heard, trend: facts.trend }, anew)
            }
            (None, None) => anew(),
        }
    }

    pub(crate) fn title_for(&self, judged: &Judged) -> &'static str {
        judged.title.unwrap_or(self.title)
    }

    /// Seconds that the condition must hold before the alert fires.
    pub fn fires_after_s(&self, facts: Facts<'_>) -> f64 {
        match self.lasts {
            Lasts::Fact => facts.limits.broken_for_s,
            Lasts::ConfirmedFact => facts.limits.broken_for_s - CONFIRMED_FOR,
            Lasts::Value => 0.0,
            Lasts::ValueFor(seconds) => seconds(facts),
        }
    }

    pub(super) fn ends_after_s(&self, facts: Facts<'_>) -> f64 {
        match self.lasts {
            Lasts::Fact | Lasts::ConfirmedFact => FACT_IS_OVER.min(facts.limits.resolve_after_s),
            _ => facts.limits.resolve_after_s,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The condition is false by a clear margin.
    Good,
    /// The value is only just within its limit. A firing alert keeps firing.
    Near,
    Bad,
    /// The finding can't be judged right now, for the given reason.
    Unknown(String),
    /// The finding doesn't apply to this queue, for the given reason.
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

/// A verdict with the value behind it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Judged {
    pub verdict: Verdict,
    /// The value; `—` if it's unknown.
    pub figure: String,
    /// The evidence, for the headline. Often the figure is enough.
    pub detail: String,
    /// Replaces the finding's title, if the evidence is weaker than that.
    pub title: Option<&'static str>,
    /// The rows that the evidence points to. Empty unless the verdict is bad.
    pub(crate) culprits: Vec<Culprit>,
}

/// A firing alert can only end when its value is below this share of the limit.
const MARGIN: f64 = 0.9;

impl Judged {
    fn new(verdict: Verdict, figure: impl Into<String>) -> Self {
        let figure = figure.into();
        Self { verdict, detail: figure.clone(), figure, title: None, culprits: Vec::new() }
    }

    pub(super) fn good(figure: impl Into<String>) -> Self {
        Self::new(Verdict::Good, figure)
    }

    pub(super) fn bad(figure: impl Into<String>) -> Self {
        Self::new(Verdict::Bad, figure)
    }

    pub(super) fn bad_if(is_bad: bool, figure: impl Into<String>) -> Self {
        Self::new(if is_bad { Verdict::Bad } else { Verdict::Good }, figure)
    }

    pub(super) fn unknown(why: impl Into<String>) -> Self {
        Self::new(Verdict::Unknown(why.into()), "—")
    }

    pub(super) fn not_applicable(why: impl Into<String>) -> Self {
        Self::new(Verdict::NotApplicable(why.into()), "—")
    }

    pub(super) fn skipped(why: impl Into<String>) -> Self {
        Self::new(Verdict::Skipped(why.into()), "—")
    }

    /// Verdict for a reading without a current value. An old value is never judged.
    pub(super) fn unread<T>(reading: &Reading<T>) -> Self {
        match reading.trouble() {
            Some(Trouble::NotApplicable(why)) => Self::not_applicable(why),
            Some(Trouble::Skipped(why)) => Self::skipped(why),
            Some(why) => Self::unknown(why.to_string()),
            None => Self::unknown("not read yet"),
        }
    }

    /// Verdict for evidence that not every queue has.
    pub(super) fn without<T>(reading: &Reading<T>, why: &str) -> Self {
        if reading.is_unread() { Self::not_applicable(why) } else { Self::unread(reading) }
    }

    /// Bad above the limit. `None` inside the reading: there's nothing to measure.
    pub(super) fn above(reading: &Reading<Option<f64>>, limit: f64, text: fn(f64) -> String) -> Self {
        match reading.current() {
            None => Self::unread(reading),
            Some(None) => Self::good("none"),
            Some(Some(v)) if *v > limit => {
                Self::bad(text(*v)).because(format!("{}, limit {}", text(*v), text(limit)))
            }
            Some(Some(v)) if *v > limit * MARGIN => Self::new(Verdict::Near, text(*v)),
            Some(Some(v)) => Self::good(text(*v)),
        }
    }

    /// Bad at the limit, and above it.
    pub(super) fn reaches(reading: &Reading<f64>, limit: f64, text: fn(f64) -> String) -> Self {
        match reading.current() {
            None => Self::unread(reading),
            Some(v) if *v >= limit => Self::bad(text(*v)),
            Some(v) if *v >= limit * MARGIN => Self::new(Verdict::Near, text(*v)),
            Some(v) => Self::good(text(*v)),
        }
    }

    /// Bad below the limit, for success rates. The `Near` margin is a tenth of the allowed failure rate.
    pub(super) fn below(reading: &Reading<Option<f64>>, limit: f64, text: fn(f64) -> String) -> Self {
        match reading.current() {
            None => Self::unread(reading),
            Some(None) => Self::good("none"),
            Some(Some(v)) if *v < limit => Self::bad(text(*v)),
            Some(Some(v)) if *v < 1.0 - (1.0 - limit) * MARGIN => Self::new(Verdict::Near, text(*v)),
            Some(Some(v)) => Self::good(text(*v)),
        }
    }

    /// Changes the verdict to unknown if sessions are hidden from this role, because the culprit may be among them.
    #[must_use]
    pub(super) fn unless_hidden(self, facts: Facts<'_>) -> Self {
        match facts.sample.evidence.hidden.current() {
            Some(hidden) if hidden.sessions > 0 => Self::unknown(format!(
                "{} hidden from this role; ask for: {}",
                counted(hidden.sessions, "session"),
                hidden.grant()
            )),
            _ => self,
        }
    }

    /// Withdraws a verdict that all is well, if it isn't known how many jobs wait or for how long.
    #[must_use]
    pub(super) fn unless_blind(self, facts: Facts<'_>) -> Self {
        match facts.blind_spot() {
            Some(spot) if matches!(self.verdict, Verdict::Good | Verdict::Near) => Self::skipped(spot.why),
            _ => self,
        }
    }

    /// Adds culprits, if the verdict is bad.
    #[must_use]
    pub(super) fn blaming(mut self, culprits: impl IntoIterator<Item = Culprit>) -> Self {
        if self.verdict == Verdict::Bad {
            self.culprits.extend(culprits);
        }
        self
    }

    #[must_use]
    pub(super) fn because(self, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), ..self }
    }
}
