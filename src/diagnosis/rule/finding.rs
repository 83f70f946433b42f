//! A finding: one reason why work isn't getting done.

use super::by_queue::ByQueue;
use super::culprit::Culprit;
use super::kind::{Kind, Story};
pub use super::policy::Level;
use super::policy::{Case, Policy, Reason};
use super::remedy::Remedy;
use super::since::{Clues, Since};
use super::summary::{Spell, Summary, WaitingJobs};
pub use super::verdict::Verdict;
use crate::config::keys::Action;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::ignored::without_ignored;
use crate::model::constants::{CONFIRMED_FOR_S, FACT_IS_OVER_S, MARGIN};
use crate::model::{JobMatch, Reading, Screen, Trouble};
use crate::text::{age, counted};

/// One row of [`FINDINGS`](crate::diagnosis::FINDINGS). The headline, the alerts, `status`, `check`, the metrics and the runbooks come
/// from it.
#[derive(Debug)]
pub struct Finding {
    /// Identifier in logs and JSON. Also the name of the runbook.
    pub name: &'static str,
    /// Short title, shown in the headline.
    pub title: &'static str,
    /// What a person can do, or look for, unless the row knows better. It shares 80 columns with the title and the start.
    pub(crate) step: &'static str,
    /// The level of its alert.
    pub level: Level,
    pub(in crate::diagnosis) policy: Policy,
    pub(crate) kind: Kind,
    /// The figure that this finding compares with a limit, if any. `check` applies that figure's ranges instead.
    pub figure: Option<&'static str>,
    pub(in crate::diagnosis) judge: fn(Facts<'_>) -> Judged,
    pub(in crate::diagnosis) lasts: Lasts,
    pub(in crate::diagnosis) began: Began,
    pub(in crate::diagnosis) scope: Scope,
    pub(in crate::diagnosis) needs: Needs,
    pub(in crate::diagnosis) gauge: Gauge,
    pub(in crate::diagnosis) stops_claims: StopsClaims,
    /// Whether workers that can't connect would cause this finding.
    pub(in crate::diagnosis) may_be_lockout: bool,
    pub(in crate::diagnosis) folds: Folds,
    pub(in crate::diagnosis) rows: Rows,
    pub(in crate::diagnosis) leads_to: LeadsTo,
    /// The best comes first, and giving up last.
    pub(crate) remedies: &'static [Remedy],
    /// Markdown with placeholders.
    pub runbook: &'static str,
}

/// Declares a module's finding. Expects a `judge` function in the module and the runbook `<name>.md` next to it.
/// No field may be left out, so that no finding gets a default that nobody thought about.
macro_rules! finding {
    (
        name: $name:literal,
        title: $title:literal,
        step: $step:literal,
        gauge: $gauge:expr,
        policy: $policy:expr,
        $($field:ident: $value:expr,)*
    ) => {
        pub(in crate::diagnosis) const FINDING: $crate::diagnosis::rule::finding::Finding = {
            use $crate::diagnosis::rule::finding::{Began, Finding, Folds, Gauge, Lasts, LeadsTo, Needs, Rows, Scope, StopsClaims};
            use $crate::diagnosis::rule::{kind::Kind, policy::Policy};
            Finding {
                name: $name,
                title: $title,
                step: $step,
                gauge: $gauge,
                figure: $gauge.compared(),
                policy: $policy,
                level: $policy.level_of_alert(),
                judge,
                runbook: include_str!(concat!($name, ".md")),
                $($field: $value,)*
            }
        };
    };
}
pub(in crate::diagnosis) use finding;

/// Whether a finding is only a consequence while a more serious one holds. It has no row of its own then.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) enum Folds {
    Never,
    Under(fn(&Finding) -> bool),
}

/// How a finding makes its rows among the problems. The functions start from the plain row.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) enum Rows {
    /// One row with the title, the culprits and the evidence, which has the whole damage.
    Plain,
    /// The plain row with other keys or jobs. It's still one problem, with one start.
    Amended(fn(Facts<'_>, Summary) -> Vec<Summary>),
    By(fn(Facts<'_>, Summary) -> Vec<Summary>),
    /// Its damage outlasts it, and counts from its start.
    Lasting {
        /// The second argument finds the start of the row with these culprits.
        open: fn(Facts<'_>, StartOf<'_>, Summary) -> Vec<Summary>,
        /// Gets the open and solved problems, and returns what's left to do.
        left: fn(Facts<'_>, &[Spell]) -> Vec<Spell>,
    },
}

pub(in crate::diagnosis) type StartOf<'a> = &'a dyn Fn(&[Culprit]) -> Since;

/// Where the key of a finding's row leads, unless the row has a safe remedy.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) enum LeadsTo {
    Jobs,
    Causes,
    Leases,
    Workers,
    Sessions,
    WakeUps,
    Events,
    Table,
}

/// How the start of the problem is found.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) enum Began {
    /// The database doesn't record it.
    WhenFirstSeen,
    /// By times in the database. If the function finds none, the time counts at which pgwake first saw it.
    By(fn(Clues<'_>) -> Option<Since>),
}

/// What a finding is about. It's reported once for that, however many queues there are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::diagnosis) enum Scope {
    Queue,
    /// pgwake's own samples of a database. Only such a finding is still judged when they're stale.
    Samples,
    Database,
    Server,
}

/// What pgwake must see to rule a finding out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::diagnosis) enum Needs {
    /// Only what its `judge` asks for.
    OwnEvidence,
    /// The number and the age of the waiting jobs. Without them, the verdict is never good.
    WaitingJobs,
    /// Only the list of other sessions. Hosted servers may keep it from ordinary roles, and `check` stays OK then.
    Sessions,
}

/// How a finding relates to a row of [`FIGURES`](super::figures::FIGURES), given by its name.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) enum Gauge {
    None,
    /// It compares the figure with a limit, and gives it its level on the screen. `check` applies the figure's
    /// ranges instead.
    Compares(&'static str),
    /// It gives the figure its level on the screen, but goes by other evidence, too.
    Explains(&'static str),
    /// A harm that gives the figure its level on the screen. In `check`, the user's critical range replaces it.
    Harm(&'static str),
}

impl Gauge {
    pub(in crate::diagnosis) const fn compared(self) -> Option<&'static str> {
        match self {
            Self::Compares(figure) => Some(figure),
            _ => None,
        }
    }
}

/// Whether a finding explains why any ready job isn't claimed. Better explanations come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::diagnosis) enum StopsClaims {
    /// It says why.
    Cause,
    /// It says who doesn't claim, but not why.
    Suspect,
    /// It only says that work stands still. Anything that's known about the job's type says more.
    Symptom,
    No,
}

/// How long a condition must hold before its alert fires, and how long it must be clear before the alert ends.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) enum Lasts {
    /// A yes-or-no condition, such as a lock. It's normal if it's brief.
    Fact,
    /// A yes-or-no condition that the sampler has already seen twice, so the alert fires sooner.
    ConfirmedFact,
    /// A measured value. The alert fires as soon as it's beyond its limit.
    Value,
    /// A measured value that must stay beyond its limit for this many seconds.
    ValueFor(fn(Facts<'_>) -> f64),
}

impl PartialEq for Finding {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Finding {}

impl Finding {
    pub fn judge(&self, facts: Facts<'_>) -> Judged {
        let judged = self.judge_as_queue(facts);
        match &facts.sample.ways.doubt {
            Some(why) if self.scope == Scope::Queue && judged.verdict == Verdict::Bad => {
                Judged::not_applicable(why)
            }
            _ => judged,
        }
    }

    /// An ignored finding is good for everybody. Only its quiet row shows what it found.
    fn unless_ignored(&self, facts: Facts<'_>, judged: Judged) -> Judged {
        let limits = &facts.sample.ways.limits;
        let mut owners = limits.iter().filter(|own| own.ignores(self.name)).peekable();
        if judged.verdict == Verdict::Good || owners.peek().is_none() {
            return judged;
        }
        let mut rest = match owners.any(|own| own.job_type.is_none()) {
            true => Judged::good("ignored"),
            false => {
                without_ignored(facts, self.name, |facts| self.unless_blind(facts, (self.judge)(facts)))
            }
        };
        if judged.verdict == Verdict::Bad
            && (rest.verdict != Verdict::Bad || rest.culprits != judged.culprits)
        {
            rest.ignored = Some(Box::new(judged));
        }
        rest
    }

    fn unless_blind(&self, facts: Facts<'_>, judged: Judged) -> Judged {
        let ways = &facts.sample.ways;
        let is_in_doubt = self.is_harm() && (ways.zone_doubt.is_some() || ways.name_doubt.is_some());
        if self.needs == Needs::WaitingJobs || is_in_doubt { judged.unless_blind(facts) } else { judged }
    }

    /// The verdict if the table is a queue, which a guess may leave in doubt.
    pub(in crate::diagnosis) fn judge_as_queue(&self, facts: Facts<'_>) -> Judged {
        match facts.staleness() {
            Some(why) if self.scope != Scope::Samples => Judged::unknown(why),
            _ => self.unless_blind(facts, self.unless_ignored(facts, (self.judge)(facts))),
        }
    }

    /// Whether the screen gives this figure the finding's level while the finding is bad.
    pub(crate) fn rates(&self, figure: &str) -> bool {
        matches!(self.gauge, Gauge::Compares(name) | Gauge::Explains(name) | Gauge::Harm(name) if name == figure)
    }

    /// The key that shows the culprit.
    pub(crate) fn key(&self) -> Action {
        match self.leads_to {
            LeadsTo::Jobs => Action::Show(Screen::Jobs),
            LeadsTo::Causes => Action::Causes,
            LeadsTo::Leases => Action::Show(Screen::Leases),
            LeadsTo::Workers => Action::Show(Screen::Workers),
            LeadsTo::Sessions => Action::Show(Screen::Sessions),
            LeadsTo::WakeUps => Action::Show(Screen::WakeUps),
            LeadsTo::Events => Action::Show(Screen::Events),
            LeadsTo::Table => Action::Table,
        }
    }

    pub(crate) fn is_about_leases(&self) -> bool {
        self.remedies.first() == Some(&Remedy::Release)
    }

    pub(crate) fn is_about_waiting_jobs(&self) -> bool {
        self.needs == Needs::WaitingJobs
    }

    pub(crate) fn story(&self) -> Story {
        match self.kind {
            Kind::Failures => Story::Failures,
            Kind::Leftovers | Kind::Unclaimable => Story::Leftovers,
            _ if self.explains_waiting() || self.is_about_waiting_jobs() || self.is_about_leases() => {
                Story::Flow
            }
            _ => Story::Own(self.name),
        }
    }

    /// Whether no job starts while this holds.
    pub(in crate::diagnosis) fn stops_queue(&self) -> bool {
        self.level == Level::Critical && self.scope != Scope::Server && !self.is_harm()
    }

    pub(crate) fn is_harm(&self) -> bool {
        matches!(self.policy, Policy::Harm(_))
    }

    /// Ok while it's pending, and critical if it explains a harm. Its alert always has the finding's own level.
    pub fn level_for(&self, judged: &Judged) -> Level {
        self.reason_for(judged).level()
    }

    /// A finding that doesn't hold counts only while its alert fires.
    pub(in crate::diagnosis) fn reason_for(&self, judged: &Judged) -> Reason {
        let case = if judged.verdict == Verdict::Bad {
            judged.case
        } else {
            Case { alert_fires: true, ..Case::default() }
        };
        self.policy.reason(case)
    }

    pub(in crate::diagnosis) fn folds_under(&self, cause: &Self) -> bool {
        matches!(self.folds, Folds::Under(is_cause) if is_cause(cause))
    }

    /// Whether it explains why jobs wait.
    pub(in crate::diagnosis) fn delays_jobs(&self) -> bool {
        self.stops_queue() || self.stops_claims != StopsClaims::No
    }

    /// Whether it says why some jobs wait, or all.
    pub(in crate::diagnosis) fn explains_waiting(&self) -> bool {
        self.delays_jobs() || matches!(self.kind, Kind::UnservedType | Kind::Unclaimable)
    }

    pub(crate) fn title_for<'j>(&self, judged: &'j Judged) -> &'j str {
        judged.title_with_type.as_deref().or(judged.title).unwrap_or(self.title)
    }

    /// The title of a ranked finding in the verdict.
    pub(crate) fn headline_for<'j>(&self, judged: &'j Judged) -> &'j str {
        judged.title_of_cause.unwrap_or(self.title_for(judged))
    }

    /// Seconds that the condition must hold before the alert fires.
    pub fn fires_after_s(&self, facts: Facts<'_>) -> f64 {
        match self.lasts {
            // The rows prove how long it has lasted.
            _ if self.is_harm() && is_stop_on_record(facts) => 0.0,
            Lasts::Fact => facts.limits.broken_for_s,
            Lasts::ConfirmedFact => facts.limits.broken_for_s - CONFIRMED_FOR_S,
            Lasts::Value => 0.0,
            Lasts::ValueFor(seconds) => seconds(facts),
        }
    }

    pub(in crate::diagnosis) fn ends_after_s(&self, facts: Facts<'_>) -> f64 {
        match self.lasts {
            Lasts::Fact | Lasts::ConfirmedFact => FACT_IS_OVER_S.min(facts.limits.resolve_after_s),
            _ => facts.limits.resolve_after_s,
        }
    }
}

/// Whether watching can't refute a harm. A busy queue beside the harmed one doesn't change that.
fn is_stop_on_record(facts: Facts<'_>) -> bool {
    let (records, harms) = (facts.records(), facts.harms());
    let mut queues = records.named_queues.iter().zip(&harms.named_queues);
    !records.table.may_show_work
        || queues.any(|(record, ruling)| ruling.stopped_s.is_some() && !record.may_show_work)
}

/// A verdict with the value behind it.
#[derive(Clone, Debug, PartialEq)]
pub struct Judged {
    pub verdict: Verdict,
    /// The value; `—` if it's unknown.
    pub figure: String,
    /// The evidence, for the headline. Often the figure is enough.
    pub detail: String,
    /// A setting that may fit, for the problem's details.
    pub(in crate::diagnosis) advice: Option<String>,
    /// Replaces the finding's title, if the evidence is weaker than that.
    pub title: Option<&'static str>,
    /// Replaces either title in the verdict, so that the title stays while one finding takes over from another.
    pub(in crate::diagnosis) title_of_cause: Option<&'static str>,
    /// Replaces a title that would speak of all jobs, where those of one type are meant.
    pub(in crate::diagnosis) title_with_type: Option<String>,
    /// The rows that the evidence points to. Empty unless the verdict is bad.
    pub(crate) culprits: Vec<Culprit>,
    /// The jobs that the problem is about.
    pub(in crate::diagnosis) set: Option<JobMatch>,
    pub(in crate::diagnosis) gap: Option<Gap>,
    pub(in crate::diagnosis) case: Case,
    /// Whether the table of culprits blames it for the jobs that wait.
    pub(in crate::diagnosis) is_cause: bool,
    /// Whether it only follows from the problem of the jobs that wait. It then comes after that, and folds under it.
    pub(in crate::diagnosis) is_consequence: bool,
    /// Whether it's about another named queue than the worst, and so explains nothing there.
    pub(in crate::diagnosis) is_elsewhere: bool,
    /// Whether it only counts what has happened, and that has stopped.
    pub(in crate::diagnosis) is_over: bool,
    /// Whether its jobs are most of a very large backlog.
    pub(in crate::diagnosis) is_flood: bool,
    /// Whether the jobs of that flood keep the workers busy.
    pub(in crate::diagnosis) is_worked_on: bool,
    /// Whether its jobs are a backlog that will be gone within the hour.
    pub(in crate::diagnosis) is_shrinking: bool,
    /// Only for a harm.
    pub(in crate::diagnosis) by_queue: Option<ByQueue>,
    /// The waiting jobs that its words are about.
    pub(in crate::diagnosis) waiting: Option<WaitingJobs>,
    /// What it would say without the user's `ignore`.
    pub(in crate::diagnosis) ignored: Option<Box<Judged>>,
}

// The seconds in a set are a limit, and never NaN.
impl Eq for Judged {}

/// A reason for having no verdict that a healthy queue can have, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::diagnosis) enum Gap {
    /// This role may not read the evidence.
    NoPrivilege,
    /// The culprit may be among the sessions that this role can't see.
    HiddenSessions,
    /// The next sample decides it.
    Undecided,
}

impl Facts<'_> {
    /// The verdict of a finding about late jobs, if it can't be judged.
    pub(in crate::diagnosis) fn why_lateness_is_unknown(&self) -> Option<Judged> {
        let oldest = &self.sample.vitals.oldest_ready;
        (!oldest.is_current()).then(|| Judged::unread(oldest))
    }
}

impl Judged {
    fn new(verdict: Verdict, figure: impl Into<String>) -> Self {
        let figure = figure.into();
        Self {
            verdict,
            detail: figure.clone(),
            figure,
            advice: None,
            title: None,
            title_of_cause: None,
            title_with_type: None,
            culprits: Vec::new(),
            set: None,
            gap: None,
            case: Case::default(),
            is_cause: false,
            is_consequence: false,
            is_elsewhere: false,
            is_over: false,
            is_flood: false,
            is_worked_on: false,
            is_shrinking: false,
            by_queue: None,
            waiting: None,
            ignored: None,
        }
    }

    /// Whether it holds, but is too young for an alarm.
    pub fn is_pending(&self) -> bool {
        // Of the policies that can be pending, a cause's heeds every fact.
        Policy::Cause.reason(self.case) == Reason::TooYoung
    }

    #[must_use]
    pub(in crate::diagnosis) fn pending_until(mut self, is_ripe: bool) -> Self {
        if self.verdict == Verdict::Bad && !is_ripe {
            self.case.is_young = true;
        }
        self
    }

    /// It's pending until a job is late.
    #[must_use]
    pub(in crate::diagnosis) fn pending_until_late(mut self, facts: Facts<'_>) -> Self {
        let late = &facts.waits().latest;
        self.case.ripe_in_s = time_until_late(facts.quiet_s(), late.seconds, late.limit_s);
        self.pending_until(facts.waits().latest.is_late())
    }

    /// `warns in 40s`, for a finding that's pending.
    pub(crate) fn about_warning(&self) -> String {
        match self.case.ripe_in_s {
            Some(seconds) => format!("warns in {}", age(seconds.max(1) as f64).replace(".0s", "s")),
            None => "no alarm yet".to_owned(),
        }
    }

    /// Whether an alert must stay as it is. On a standby, the old primary's problem is over.
    pub(in crate::diagnosis) fn is_unchecked(&self) -> bool {
        self.verdict.why_unjudged().is_some_and(|why| why != Trouble::ONLY_PRIMARY)
    }

    pub(in crate::diagnosis) fn good(figure: impl Into<String>) -> Self {
        Self::new(Verdict::Good, figure)
    }

    pub(in crate::diagnosis) fn bad(figure: impl Into<String>) -> Self {
        Self::new(Verdict::Bad, figure)
    }

    pub(in crate::diagnosis) fn bad_if(is_bad: bool, figure: impl Into<String>) -> Self {
        Self::new(if is_bad { Verdict::Bad } else { Verdict::Good }, figure)
    }

    pub(in crate::diagnosis) fn unknown(why: impl Into<String>) -> Self {
        Self::new(Verdict::Unknown(why.into()), "—")
    }

    pub(in crate::diagnosis) fn not_applicable(why: impl Into<String>) -> Self {
        Self::new(Verdict::NotApplicable(why.into()), "—")
    }

    pub(in crate::diagnosis) fn skipped(why: impl Into<String>) -> Self {
        Self::new(Verdict::Skipped(why.into()), "—")
    }

    /// Verdict for a reading without a current value. An old value is never judged.
    pub(in crate::diagnosis) fn unread<T>(reading: &Reading<T>) -> Self {
        reading.trouble().map_or_else(|| Self::unknown("not read yet"), Self::lacking)
    }

    pub(in crate::diagnosis) fn lacking(why: &Trouble) -> Self {
        match why {
            Trouble::NotApplicable(why) => Self::not_applicable(why),
            Trouble::Skipped(why) => Self::skipped(why),
            Trouble::NoPrivilege => Self::unknown(why.to_string()).with_gap(Gap::NoPrivilege),
            Trouble::NotYet => Self::unknown(why.to_string()).with_gap(Gap::Undecided),
            _ => Self::unknown(why.to_string()),
        }
    }

    /// Verdict for evidence that not every queue has.
    pub(in crate::diagnosis) fn without<T>(reading: &Reading<T>, why: &str) -> Self {
        if reading.is_unread() { Self::not_applicable(why) } else { Self::unread(reading) }
    }

    /// Bad above the limit. `None` inside the reading: there's nothing to measure.
    pub(in crate::diagnosis) fn above(
        reading: &Reading<Option<f64>>,
        limit: f64,
        text: fn(f64) -> String,
    ) -> Self {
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
    pub(in crate::diagnosis) fn reaches(
        reading: &Reading<f64>,
        limit: f64,
        text: fn(f64) -> String,
    ) -> Self {
        match reading.current() {
            None => Self::unread(reading),
            Some(v) if *v >= limit => Self::bad(text(*v)),
            Some(v) if *v >= limit * MARGIN => Self::new(Verdict::Near, text(*v)),
            Some(v) => Self::good(text(*v)),
        }
    }

    /// Bad below the limit, for success rates. The `Near` margin is a tenth of the allowed failure rate.
    pub(in crate::diagnosis) fn below(
        reading: &Reading<Option<f64>>,
        limit: f64,
        text: fn(f64) -> String,
    ) -> Self {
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
    pub(in crate::diagnosis) fn unless_hidden(self, facts: Facts<'_>) -> Self {
        match facts.sample.evidence.hidden.current() {
            Some(hidden) if hidden.sessions > 0 => Self::unknown(format!(
                "{} hidden from this role; ask for: {}",
                counted(hidden.sessions, "session"),
                hidden.grant()
            ))
            .with_gap(Gap::HiddenSessions),
            _ => self,
        }
    }

    /// Withdraws a verdict that all is well, if it isn't known how many jobs wait or for how long.
    #[must_use]
    pub(in crate::diagnosis) fn unless_blind(mut self, facts: Facts<'_>) -> Self {
        let Some(spot) = facts.blind_spot() else { return self };
        if matches!(self.verdict, Verdict::Good | Verdict::Near | Verdict::NotApplicable(_)) {
            return Self::skipped(spot.why);
        }
        if let Some(by_queue) = &mut self.by_queue {
            by_queue.withdraw_good(&spot.why);
        }
        self
    }

    /// A harm's verdict for one named queue. If the table can't be judged, none of its queues can.
    pub(crate) fn verdict_in(&self, named_queue: &str) -> &Verdict {
        match &self.by_queue {
            Some(by_queue) => by_queue.of(named_queue),
            None if self.verdict.why_unjudged().is_some() => &self.verdict,
            None => &Verdict::Good,
        }
    }

    #[must_use]
    pub(in crate::diagnosis) fn with_gap(self, gap: Gap) -> Self {
        Self { gap: Some(gap), ..self }
    }

    /// Adds culprits, if the verdict is bad.
    #[must_use]
    pub(in crate::diagnosis) fn blaming(mut self, culprits: impl IntoIterator<Item = Culprit>) -> Self {
        if self.verdict == Verdict::Bad {
            self.culprits.extend(culprits);
        }
        self
    }

    /// Names the jobs of the problem, if the verdict is bad.
    #[must_use]
    pub(in crate::diagnosis) fn about(mut self, set: JobMatch) -> Self {
        if self.verdict == Verdict::Bad {
            self.set = Some(set);
        }
        self
    }

    #[must_use]
    pub(in crate::diagnosis) fn advising(self, advice: Option<String>) -> Self {
        Self { advice, ..self }
    }

    /// Says so if the ends of the leases are assumed.
    #[must_use]
    pub(in crate::diagnosis) fn about_leases(mut self, facts: Facts<'_>) -> Self {
        let advice = facts.sample.ways.lease_assumption.clone();
        if advice.is_some() {
            self.detail += " · the table has no expiry, so one is assumed";
        }
        self.advising(advice)
    }

    #[must_use]
    pub(in crate::diagnosis) fn because(self, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), ..self }
    }
}

/// Seconds until a wait reaches its limit. That time is certain only if nothing has moved since the wait began.
pub(in crate::diagnosis) fn time_until_late(
    still_s: Option<f64>,
    waited_s: f64,
    limit_s: f64,
) -> Option<u64> {
    const MOMENT_S: f64 = 5.0;
    let still_s = still_s?;
    (still_s >= MOMENT_S && still_s + MOMENT_S >= waited_s).then(|| (limit_s - waited_s).ceil() as u64)
}
