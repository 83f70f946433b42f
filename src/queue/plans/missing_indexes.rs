//! Finds the figures that would need a missing index, so that the monitor doesn't query them.
//!
//! A LIMIT doesn't limit how much is read: without an index, finding a few rare rows means reading the whole table. So the
//! monitor's statements on other people's tables go through EXPLAIN first, which runs nothing. The sampler gets such
//! figures from the table's pages instead.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;

use super::explain::{AS_MONITOR, Affordable, flaw, relations, sizes};
use super::present_indexes::PresentIndexes;
use crate::model::{JobState, Trouble, text_enum};
use crate::postgres::{Error, Session};
use crate::queue::profile::{Library, UnknownTimes, WorkTable};
use crate::queue::statement::parameters::LIMIT;
use crate::queue::statement::{Example, Statement};

const CAPPED_COUNT: &[Example<'_>] = &[LIMIT.with("10001")];

text_enum! {
    key:
    /// A figure whose statement may lack an index. `key()` returns its key in a profile's `[index]` section.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Part {
        Ready = "ready",
        Scheduled = "scheduled",
        Running = "running",
        Failed = "failed",
        Expired = "expired",
        Oldest = "oldest",
        Next = "next",
        Leases = "leases",
        ReadyOrder = "oldest",
        ScheduledOrder = "next",
        Cancelled = "cancelled",
        Blocked = "blocked",
    }
}

/// Why a figure isn't read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lack {
    pub reason: String,
    /// The statement that creates the index which would help.
    pub index: Option<String>,
}

impl Lack {
    fn of(reason: impl ToString) -> Self {
        Self { reason: reason.to_string(), index: None }
    }

    pub(in crate::queue) fn of_index(flaw: &str, index: Option<&str>) -> Self {
        Self { reason: format!("no index: {flaw}"), index: index.map(str::to_owned) }
    }
}

impl std::fmt::Display for Lack {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.index {
            Some(sql) => write!(f, "{}; add: {sql}", self.reason),
            None => f.write_str(&self.reason),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MissingFigures {
    /// Figures for states that the library's table doesn't record, each with the reason.
    unknown: BTreeMap<Part, Lack>,
    /// Those of them that only lack a time zone.
    unclear: BTreeSet<Part>,
    unindexed: BTreeMap<Part, Lack>,
    /// States without an index whose jobs can be read by pages.
    placed: Vec<JobState>,
    /// Whether the index check was skipped because the table was locked or EXPLAIN timed out.
    is_unchecked: bool,
}

impl MissingFigures {
    pub(in crate::queue) fn of_plain(table: WorkTable<'_>) -> Self {
        let mut missing = Self::default();
        if !table.has_lease() {
            missing.add_unknown(Part::Expired, &UnknownTimes::no_lease_end());
        }
        missing
    }

    /// The figures that the library's table doesn't record, or not in a known time zone.
    pub(in crate::queue) fn of_library(library: &Library) -> Self {
        let mut missing = Self::default();
        let UnknownTimes { due, lease_end } = &library.unknown_times;
        for (state, why) in &library.unknown {
            let unclear = Trouble::Skipped(why.clone());
            let is_unclear = due.as_ref() == Some(&unclear);
            let why = if is_unclear { unclear } else { Trouble::NotApplicable(why.clone()) };
            for figure in figures_of(*state) {
                missing.add_unknown(*figure, &why);
            }
        }
        for (figure, why) in [(Part::Oldest, due), (Part::Next, due), (Part::Expired, lease_end)] {
            if let Some(why) = why {
                missing.add_unknown(figure, why);
            }
        }
        missing
    }

    /// No figure of the table can be read.
    pub(in crate::queue) fn of_misfit(why: &str) -> Self {
        let mut missing = Self::default();
        for figure in Part::ALL {
            missing.add_unknown(figure, &Trouble::Skipped(why.to_owned()));
        }
        missing
    }

    /// The first reason for a figure stays.
    fn add_unknown(&mut self, figure: Part, why: &Trouble) {
        if self.unknown.contains_key(&figure) {
            return;
        }
        self.unknown.insert(figure, Lack::of(why));
        if matches!(why, Trouble::Skipped(_)) {
            self.unclear.insert(figure);
        }
    }

    /// Says whether the table doesn't record a figure, or pgwake doesn't get it.
    pub(crate) fn trouble(&self, figure: Part) -> Option<Trouble> {
        let why = self.why(figure)?.to_string();
        let is_unrecorded = self.unknown.contains_key(&figure) && !self.unclear.contains(&figure);
        Some(if is_unrecorded { Trouble::NotApplicable(why) } else { Trouble::Skipped(why) })
    }

    /// The same, unless only an index is missing.
    pub(crate) fn unrecorded(&self, figure: Part) -> Option<Trouble> {
        self.trouble(figure).filter(|_| self.unknown.contains_key(&figure))
    }

    /// Why a state can't be counted through an index.
    pub(crate) fn trouble_of(&self, state: JobState) -> Option<Trouble> {
        self.trouble(*figures_of(state).first()?)
    }

    /// Whether figures have become known, because the rows show their time zone by now.
    pub(crate) fn knows_more_than(&self, other: &Self) -> bool {
        self.unknown.len() < other.unknown.len()
    }

    pub(in crate::queue) fn lacks_zone(&self) -> bool {
        !self.unclear.is_empty()
    }

    pub fn has(&self, figure: Part) -> bool {
        self.why(figure).is_some()
    }

    pub(crate) fn is_unindexed(&self, figure: Part) -> bool {
        self.unindexed.contains_key(&figure)
    }

    /// Whether no list can show the jobs of this state.
    pub(in crate::queue) fn lacks_state(&self, state: JobState) -> bool {
        figures_of(state).first().is_some_and(|figure| self.has(*figure)) && !self.placed.contains(&state)
    }

    /// Whether only an index is missing to count or list the jobs of this state.
    pub(in crate::queue) fn lacks_index(&self, state: JobState) -> bool {
        figures_of(state).first().is_some_and(|figure| self.is_unindexed(*figure))
            || state == JobState::Running && self.is_unindexed(Part::Leases)
    }

    pub(in crate::queue) fn placed(&self) -> &[JobState] {
        &self.placed
    }

    pub(in crate::queue) fn place(&mut self, state: JobState) {
        if !self.placed.contains(&state) {
            self.placed.push(state);
        }
    }

    /// Treats these figures as if they had no index.
    pub(in crate::queue) fn avoid_indexes(&mut self, figures: impl Iterator<Item = Part>, why: &str) {
        for figure in figures {
            if !self.has(figure) {
                self.unindexed.insert(figure, Lack::of(why));
            }
        }
    }

    pub fn why(&self, figure: Part) -> Option<&Lack> {
        self.unknown.get(&figure).or_else(|| self.unindexed.get(&figure))
    }

    pub(crate) fn is_unchecked(&self) -> bool {
        self.is_unchecked
    }

    pub(crate) fn has_same_indexes(&self, other: &Self) -> bool {
        self.is_unchecked || self.unindexed.keys().eq(other.unindexed.keys())
    }

    pub fn all(&self) -> impl Iterator<Item = (Part, &Lack)> {
        without_repeats(&self.unknown).chain(self.unindexed())
    }

    pub fn unindexed(&self) -> impl Iterator<Item = (Part, &Lack)> {
        without_repeats(&self.unindexed)
    }
}

/// Leaves out figures that have the same key and the same reason as one before them.
fn without_repeats(figures: &BTreeMap<Part, Lack>) -> impl Iterator<Item = (Part, &Lack)> {
    let is_repeated = |figure: Part, why: &Lack| {
        figures.range(..figure).any(|(earlier, reason)| earlier.key() == figure.key() && reason == why)
    };
    let each = figures.iter().filter(move |(figure, why)| !is_repeated(**figure, why));
    each.map(|(figure, why)| (*figure, why))
}

/// The figures for a state. The job count comes first.
pub(in crate::queue) fn figures_of(state: JobState) -> &'static [Part] {
    match state {
        JobState::Ready => &[Part::Ready, Part::Oldest, Part::ReadyOrder],
        JobState::Scheduled => &[Part::Scheduled, Part::Next, Part::ScheduledOrder],
        JobState::Running => &[Part::Running, Part::Expired, Part::Leases],
        JobState::Failed => &[Part::Failed],
        JobState::Cancelled => &[Part::Cancelled],
        JobState::Blocked => &[Part::Blocked],
        JobState::Done => &[],
    }
}

/// Adds the figures that lack an index to those that are `missing` anyway.
pub(in crate::queue) async fn find_missing(
    session: &Session,
    mut missing: MissingFigures,
    trials: &[(Part, Statement)],
    library: &Library,
    relation: &str,
) -> Result<MissingFigures, Error> {
    if trials.is_empty() {
        return Ok(missing);
    }
    let trials = Vec::from_iter(trials.iter().filter(|(figure, _)| !missing.has(*figure)));
    let plans = async {
        // Behind a lock, each plan would wait for its own time limit.
        if session.lock_timeouts() > 0
            && let Some((_, first)) = trials.first()
        {
            first.plan(session, AS_MONITOR, CAPPED_COUNT).await?;
        }
        try_join_all(trials.iter().map(async |(figure, trial)| {
            let plan = trial.plan(session, AS_MONITOR, CAPPED_COUNT).await?;
            Ok::<_, Error>((*figure, plan))
        }))
        .await
    };
    let plans = match Box::pin(plans).await {
        // A locked table mustn't keep the queue from opening, because the lock is only reported for open queues.
        Err(e) if !e.is_session_lost() && matches!(e.trouble(), Trouble::Locked | Trouble::TimedOut) => {
            return Ok(MissingFigures { is_unchecked: true, ..missing });
        }
        plans => plans?,
    };
    let names: BTreeSet<_> = plans.iter().flat_map(|(_, plan)| relations(&plan[0]["Plan"])).collect();
    let (sizes, present) = tokio::join!(sizes(session, &names), PresentIndexes::read(session, relation));
    let sizes = sizes?;
    for (figure, plan) in plans {
        let plan = &plan[0]["Plan"];
        if let Some(flaw) = flaw(plan, &sizes, Affordable::every_second(library)) {
            let index = library.index_for(figure.key()).filter(|sql| !present.has(sql));
            missing.unindexed.insert(figure, Lack::of_index(&flaw, index.map(String::as_str)));
        }
    }
    Ok(missing)
}
