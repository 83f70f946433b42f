//! Problems as rows: one for each cause, with its consequences folded under it.

use chrono::{DateTime, Utc};

use super::grounds::Grounds;
use super::{headline, steps};
use crate::diagnosis::cause::answer::Blame;
use crate::diagnosis::findings::is_symptom;
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::{Finding, Folds, Judged, Level, Rows, StopsClaims, Verdict};
use crate::diagnosis::rule::kind::Kind;
use crate::diagnosis::rule::remedy::Remedy;
use crate::diagnosis::rule::since::Since;
use crate::diagnosis::rule::summary::{NextStep, Spell, Summary};
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::ignored::without_ignored;
use crate::diagnosis::views::shown_facts::first_facts;
use crate::diagnosis::words;
use crate::model::JobAction;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// It holds, but is too young for an alarm.
    Pending,
    Open,
    /// Its alert fires, but the evidence can't be read.
    Unchecked,
    /// Its alert fires until things have been fine for a while.
    Recovering,
    Over,
    /// It holds, and the user's limits say that it doesn't matter.
    Ignored,
}

impl Stage {
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Open => "open",
            Self::Unchecked => "unchecked",
            Self::Recovering => "recovering",
            Self::Over => "over",
            Self::Ignored => "ignored",
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Problem {
    pub finding: &'static Finding,
    pub stage: Stage,
    /// Its level while it's open.
    level: Level,
    is_cause: bool,
    is_consequence: bool,
    pub(in crate::diagnosis) is_elsewhere: bool,
    /// Whether its evidence is weaker than its finding's title.
    is_guess: bool,
    /// Whether it has held for as long as its alert asks.
    pub has_lasted: bool,
    /// Says when it will warn, while it's pending.
    pub warning: Option<String>,
    pub summary: Summary,
    pub since: Option<Since>,
    pub until: Option<DateTime<Utc>>,
    pub consequences: Vec<Problem>,
}

impl Problem {
    pub(in crate::diagnosis) fn new(
        finding: &'static Finding,
        stage: Stage,
        Spell { summary, since, until }: Spell,
    ) -> Self {
        Self {
            finding,
            stage,
            level: finding.level,
            is_cause: false,
            is_consequence: false,
            is_elsewhere: false,
            is_guess: false,
            has_lasted: false,
            warning: None,
            summary,
            since,
            until,
            consequences: Vec::new(),
        }
    }

    pub(crate) fn level(&self) -> Level {
        match self.stage {
            Stage::Open | Stage::Unchecked => self.level,
            Stage::Recovering => self.finding.level.min(Level::Warn),
            Stage::Pending | Stage::Over | Stage::Ignored => Level::Ok,
        }
    }

    /// What's wrong, with its cause first.
    pub(crate) fn sentence(&self) -> String {
        self.summary.error.clone().unwrap_or_else(|| first_facts(&self.summary.evidence))
    }

    /// Whether it sets no level, and raises no suspicion.
    pub(crate) fn is_quiet(&self) -> bool {
        matches!(self.stage, Stage::Over | Stage::Ignored)
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.finding == other.finding && self.summary.subject == other.summary.subject
    }

    pub(crate) fn with_consequences(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.consequences)
    }

    /// Whether its consequences are proven to follow from it. If not, they only hold, too.
    pub(crate) fn is_proven_cause(&self) -> bool {
        let is_only_a_sign =
            matches!(self.finding.stops_claims, StopsClaims::Suspect | StopsClaims::Symptom);
        !self.is_guess && !is_only_a_sign
    }

    fn explains(&self, other: &Self) -> bool {
        // "Recovering" needs no row below any other.
        if self.stage == Stage::Recovering || other.stage == Stage::Recovering {
            return other.stage == Stage::Recovering;
        }
        let Folds::Under(is_cause) = other.finding.folds else { return false };
        if self.is_elsewhere {
            return false;
        }
        if other.is_consequence && self.finding.is_about_waiting_jobs() {
            return true;
        }
        self.with_consequences()
            .any(|cause| is_cause(cause.finding) || cause.is_cause && is_symptom(other.finding))
    }

    /// What to do if no key is safe. A problem that's still pending asks for no restart.
    pub(crate) fn next_step(&self) -> Option<NextStep> {
        if !matches!(self.stage, Stage::Open | Stage::Pending | Stage::Unchecked) {
            return None;
        }
        if let Some(step) = &self.summary.step {
            let may_be_early = !matches!(step, NextStep::Do(_));
            if self.stage == Stage::Open || self.stage == Stage::Pending && may_be_early {
                return Some(step.clone());
            }
        }
        Some(NextStep::Do(self.finding.step.to_owned()))
    }

    /// The next step for a person who has no key to press.
    pub(crate) fn describe_step(&self, facts: Facts<'_>) -> Option<String> {
        let step = self.next_step()?;
        let summary = &self.summary;
        let refused = &facts.sample.ways.refused;
        let may_release = !refused.contains(&JobAction::Release);
        for remedy in &summary.remedies {
            if !summary.is_safe(*remedy) || !self.finding.remedies.contains(remedy) {
                continue;
            }
            match remedy {
                Remedy::EndSession => {
                    return Some(format!("end the session with pid {}", summary.idle_session?));
                }
                Remedy::Release if may_release => return Some("release the stuck jobs".to_owned()),
                Remedy::Retry if !refused.contains(&JobAction::Retry) => {
                    return Some("retry the failed jobs".to_owned());
                }
                _ => {}
            }
        }
        Some(match step {
            NextStep::Do(words) | NextStep::Wait(words) => words,
            NextStep::ReleaseIfGone { has_one_worker } if may_release => {
                format!("{}release the jobs", NextStep::if_gone(has_one_worker))
            }
            NextStep::ReleaseIfGone { .. } => self.finding.step.to_owned(),
        })
    }

    /// Whether it only says that due jobs don't start.
    pub(crate) fn is_standstill(&self) -> bool {
        matches!(self.finding.kind, Kind::Standstill | Kind::UnservedType)
    }

    fn fold(&mut self, consequence: Self) {
        if !matches!(consequence.stage, Stage::Open | Stage::Pending) {
            return;
        }
        // A row about leases has chosen its jobs itself.
        if !self.finding.is_about_leases()
            && !(consequence.is_consequence && self.finding.is_about_waiting_jobs())
            && self.summary.stuck.is_none()
            && consequence.summary.stuck.is_some()
        {
            self.summary.stuck.clone_from(&consequence.summary.stuck);
            // A locked table or missing workers have steps of their own.
            if self.finding.is_about_waiting_jobs() {
                self.summary.step.clone_from(&consequence.summary.step);
            }
            if consequence.summary.remedies.contains(&Remedy::Release) {
                self.summary.remedies.push(Remedy::Release);
                self.summary.remedies.sort_by_key(|remedy| *remedy == Remedy::GiveUp);
            }
        }
        if self.summary.set.is_none() {
            self.summary.set.clone_from(&consequence.summary.set);
        }
        if self.summary.waiting.is_none() {
            self.summary.waiting.clone_from(&consequence.summary.waiting);
        }
        self.consequences.push(consequence);
    }
}

/// The rows of the ranked findings, worst first.
pub(super) fn current(grounds: Grounds<'_>, ranked: &[(&'static Finding, Judged)]) -> Vec<Problem> {
    let mut rows: Vec<Problem> = Vec::new();
    for (finding, judged) in ranked {
        let rows_of = |facts: Facts<'_>| of_finding(Grounds { facts, ..grounds }, finding, judged.clone());
        for problem in without_ignored(grounds.facts, finding.name, rows_of) {
            match rows.iter_mut().find(|row| row.explains(&problem)) {
                Some(cause) => cause.fold(problem),
                None => rows.push(problem),
            }
        }
    }
    for (finding, judged) in ranked.iter().filter(|(_, judged)| judged.by_queue.is_some()) {
        if finding.is_about_waiting_jobs() && judged.verdict == Verdict::Bad {
            without_ignored(grounds.facts, finding.name, |facts| {
                add_other_queues(facts, finding, judged, &mut rows)
            });
        }
    }
    for row in &mut rows {
        if row.summary.step.is_none() {
            row.summary.step = steps::by_cause(grounds, row.finding.kind, &row.summary).map(NextStep::Do);
        }
    }
    rows
}

/// The findings are about the worst named queue. Each other one with this harm gets a critical row of its own.
fn add_other_queues(facts: Facts<'_>, harm: &'static Finding, judged: &Judged, rows: &mut Vec<Problem>) {
    for cause in facts.causes().iter().skip(1) {
        let Some(name) = &cause.record.named_queue else { continue };
        let is_about_it = |row: &Problem| {
            row.summary.waiting.as_ref().is_some_and(|it| it.named_queue == cause.record.named_queue)
        };
        if *judged.verdict_in(name) != Verdict::Bad
            || matches!(cause.blame, Blame::Session(_) | Blame::Workers { .. })
            || rows.iter().any(|row| is_about_it(row) && row.level() == Level::Critical)
        {
            continue;
        }
        let said = words::backlog::with_backlog(cause, Judged::bad(""), None);
        let summary = Summary {
            subject: name.clone(),
            title: harm.headline_for(&said).to_owned(),
            evidence: said.detail,
            culprits: said.culprits,
            set: said.set,
            waiting: said.waiting,
            ..Summary::default()
        };
        let since = Since::before(facts.sample.taken_at, cause.waited_s());
        // Its warning would say the same.
        rows.retain(|row| !(row.is_elsewhere && is_about_it(row)));
        let place = rows.iter().take_while(|row| row.level() == Level::Critical).count();
        let row = Problem::new(harm, Stage::Open, Spell { summary, since, until: None });
        rows.insert(place, Problem { has_lasted: true, ..row });
    }
}

/// The quiet rows. Nothing folds under them.
pub(super) fn ignored_rows(grounds: Grounds<'_>) -> Vec<Problem> {
    let facts = grounds.facts;
    let mut rows: Vec<Problem> = Vec::new();
    for (finding, judged) in grounds.verdicts.ignored() {
        // The findings about the same waiting jobs would all say the same.
        if judged.waiting.is_some() && rows.iter().any(|row| row.summary.waiting == judged.waiting) {
            continue;
        }
        let is_open = grounds.verdicts.of(finding).verdict == Verdict::Bad;
        for row in of_finding(grounds, finding, judged.clone()) {
            let subject = &row.summary.subject;
            if !is_open || subject.is_empty() || facts.sample.ways.ignores_type(finding.name, subject) {
                rows.push(Problem {
                    stage: Stage::Ignored,
                    summary: row.summary.without(Remedy::GiveUp).without(Remedy::Postpone),
                    ..row
                });
            }
        }
    }
    rows
}

fn of_finding(grounds: Grounds<'_>, finding: &'static Finding, judged: Judged) -> Vec<Problem> {
    let facts = grounds.facts;
    let said = headline::describe(grounds, finding, &judged);
    let is_unchecked = judged.is_unchecked();
    let warning = said.is_pending.then(|| judged.about_warning());
    let plain = Summary {
        title: said.headline,
        evidence: said.detail,
        advice: judged.advice,
        culprits: judged.culprits,
        is_flood: judged.is_flood,
        may_postpone: judged.is_flood && judged.is_worked_on && facts.sample.ways.advises_postponing,
        is_shrinking: judged.is_shrinking,
        set: judged.set,
        waiting: judged.waiting,
        ..Summary::default()
    };
    if judged.verdict != Verdict::Bad {
        let stage = if is_unchecked { Stage::Unchecked } else { Stage::Recovering };
        return vec![Problem::new(finding, stage, Spell { summary: plain, since: None, until: None })];
    }
    let start_of = |culprits: &[Culprit]| grounds.start_of(finding, culprits);
    let plain = Summary { remedies: finding.remedies.to_vec(), ..plain };
    let summaries = match finding.rows {
        Rows::Plain => vec![plain],
        Rows::By(open) | Rows::Amended(open) => open(facts, plain),
        Rows::Lasting { open, .. } => open(facts, &start_of, plain),
    };
    let mut rows = Vec::new();
    for mut summary in summaries {
        if let Some(title) = judged.title_of_cause {
            summary.title = title.to_owned();
        }
        summary.drop_idle_remedies();
        let since = Some(start_of(&summary.culprits));
        let stage = if said.is_pending { Stage::Pending } else { Stage::Open };
        rows.push(Problem {
            level: if summary.is_harmless { said.level.min(finding.level) } else { said.level },
            is_cause: judged.is_cause,
            is_consequence: judged.is_consequence,
            is_elsewhere: judged.is_elsewhere,
            is_guess: judged.title.is_some(),
            has_lasted: grounds.alerts.has_lasted(finding, facts),
            warning: warning.clone(),
            ..Problem::new(finding, stage, Spell { summary, since, until: None })
        });
    }
    rows
}
