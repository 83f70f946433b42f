//! Turns the readings of a queue's states into the groups of a sample.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};

use super::count::Count;
use super::details::{DetailReader, Details, lacking};
use super::left_behind::LeftBehind;
use super::shares::{Division, divide};
use crate::model::{ByType, Causes, JobState, Quality, Reading, Trouble};
use crate::queue::{Detail, Group, Share, sum_by_cause, sum_by_type};

/// A sample of a state may have as many types as jobs.
const MOST_SAMPLED_TYPES: usize = 500;

/// All that's known of one state.
#[derive(Debug, Default)]
pub(super) struct State {
    /// `None` if the last attempt gave nothing.
    pub count: Option<Count>,
    /// Whether that was because its time ran out.
    pub has_timed_out: bool,
    pub reader: DetailReader,
}

impl State {
    fn details(&self) -> Result<&Details, Trouble> {
        let details = &self.reader.details;
        details.current().ok_or_else(|| details.trouble().cloned().unwrap_or(Trouble::NotYet))
    }

    /// The groups of each share have one class.
    fn types<'a>(&'a self, count: &'a Count) -> Result<Division<'a>, Trouble> {
        if count.has_types() || count.jobs() == 0 {
            let shares = count.groups.iter().filter(|group| group.jobs > 0).map(Share::whole).collect();
            return Ok(Division { shares, is_partial: false, read: count.jobs() });
        }
        Ok(divide(count, self.details()?, |group| group.class.clone()))
    }

    /// The jobs by type. If an estimate is of pages that were read long ago, and all of them have been read since, `total`
    /// is corrected. Those of ready and running jobs are read in each pass anyway.
    pub(super) fn settled(&mut self, total: &mut Reading<u64>) -> Option<Reading<ByType>> {
        let count = self.count.as_mut()?;
        if let Some(details) = self.reader.details.current().filter(|details| details.is_whole)
            && count.quality == Quality::Estimate
            && count.jobs() == details.count.jobs()
            && !matches!(count.state, JobState::Ready | JobState::Running)
        {
            let jobs = details.first.iter().map(|group| group.jobs).sum();
            *count = Count::of_size(count.state, jobs, Quality::Estimate, count.at);
            *total = total.map(|_| jobs);
        }
        Some(self.by_type(self.count.as_ref()?))
    }

    fn by_type(&self, count: &Count) -> Reading<ByType> {
        let division = match self.types(count) {
            Ok(division) => division,
            Err(why) => return Reading::unknown(why),
        };
        let mut sums = sum_by_type(&division.shares);
        if !count.has_types() {
            sums.keep_first(MOST_SAMPLED_TYPES);
        }
        let is_exact = division.shares.iter().all(|share| share.quality == Quality::Exact);
        let more = division.is_partial || count.quality == Quality::AtLeast || !is_exact;
        let has_all_types = more && !division.is_partial && count.quality != Quality::AtLeast;
        // The ages are those of the time when the types were read.
        let at = if count.has_types() { None } else { self.reader.details.at() };
        Reading::exact(ByType { seen: division.read, more, has_all_types, ..sums }, at.unwrap_or(count.at))
    }

    pub(super) fn given_up(&self, count: &Count) -> Reading<u64> {
        if count.detail == Detail::Types {
            return Reading::unknown(Trouble::Skipped("pgwake can't read the errors".to_owned()));
        }
        let division = match count.has_types() || count.jobs() == 0 {
            true => return count.sum(|group| if group.class.is_given_up { group.jobs } else { 0 }),
            false => self.details().map(|details| divide(count, details, |group| group.class.is_given_up)),
        };
        match division {
            Ok(Division { shares, is_partial, .. }) => {
                let none = if is_partial { Quality::AtLeast } else { count.quality };
                let share = shares.iter().find(|share| share.groups[0].class.is_given_up);
                let (jobs, quality) = share.map_or((0, none), |share| (share.jobs, share.quality));
                Reading::new(jobs, quality, count.at)
            }
            Err(why) => Reading::unknown(why),
        }
    }
}

/// The causes of the failed jobs, and of those that wait for a retry. `failed` is the total of the failed ones.
pub(super) fn causes(
    states: &BTreeMap<JobState, State>,
    failed: &Reading<u64>,
    left_behind: &LeftBehind,
    now: DateTime<Utc>,
) -> Reading<Causes> {
    let unknown = || Reading::unknown(failed.trouble().cloned().unwrap_or(Trouble::NotYet));
    // Without a state for failed jobs, the others still have their errors.
    let lacks_state = matches!(failed.trouble(), Some(Trouble::NotApplicable(_)));
    let Some(total) = failed.current().copied().or(lacks_state.then_some(0)) else { return unknown() };
    let mut at = failed.at().filter(|_| !lacks_state).unwrap_or(now);
    let cause =
        |group: &Group| (group.errors.as_ref().map(|errors| errors.cause.clone()), group.class.is_at_limit);
    let mut shares = Vec::new();
    let (mut more, mut read) = (!lacks_state && failed.quality() != Quality::Exact, 0);
    for (state, known) in states.iter().filter(|(state, _)| JobState::WITH_FAILURES.contains(state)) {
        let Some(count) = &known.count else { continue };
        if *state == JobState::Failed && count.detail == Detail::Types && total > 0 {
            return Reading::unknown(Trouble::Skipped("pgwake can't read the errors".to_owned()));
        }
        if lacking(count).all(|group| group.jobs == 0) {
            continue;
        }
        let mut division = match known.details() {
            Ok(details) => divide(count, details, cause),
            Err(why) if *state == JobState::Failed => return Reading::unknown(why),
            Err(_) => continue,
        };
        if *state == JobState::Failed {
            more |= division.is_partial;
            read = division.read;
            at = known.reader.details.at().filter(|_| !count.has_types()).unwrap_or(at);
        } else {
            // The marks on a cause are about its failed jobs, so a bound on its retries must show in another way.
            for share in division.shares.iter_mut().filter(|share| share.quality == Quality::AtLeast) {
                share.quality = Quality::Estimate;
            }
        }
        shares.append(&mut division.shares);
    }
    if more {
        // The jobs that weren't read may have the same cause, but hardly many of them.
        for share in shares.iter_mut().filter(|share| share.quality == Quality::Exact) {
            share.quality = Quality::Estimate;
        }
    }
    shares.extend(left_behind.shares());
    if lacks_state && shares.is_empty() {
        return unknown();
    }
    let mut sums = sum_by_cause(&shares);
    for cause in &mut sums.causes {
        cause.began_earlier = more;
    }
    let (seen, total) = if more { (read, failed.clone()) } else { (total, Reading::default()) };
    Reading::exact(Causes { seen, more, total, ..sums }, at)
}
