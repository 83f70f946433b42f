//! How many jobs get done in a second?
//!
//! Four sources may say, and each has a flaw. The first of these rules that applies chooses.
//!
//! 1. The table's record of ends, if it has them all.
//! 2. The newest rows of the table, if they show more than the guess. They miss old jobs that ended just now.
//! 3. The guess. It's the lower of what the balance and pgwake's workers say: a rolled-back insert looks like a finished job,
//!    and reports lag by a few seconds. Without either, it's what the pages of a large table show.
//!
//! An [`Objection`] withdraws the guess.
//!
//! Example: the ids say 100 jobs a second, and the workers report 20. The guess is 20. If the newest rows show 15 it stays,
//! and if they show 25 they win. A whole record wins with 15, too.

use chrono::{DateTime, Utc};

use crate::model::{Reading, Trouble};

#[derive(Clone, Default)]
pub(in crate::estimate) struct DoneSources {
    /// When the balance was made.
    pub at: DateTime<Utc>,
    /// Arrivals less the growth of the counts.
    pub balance: Reading<f64>,
    /// Whether the balance may lack jobs, because the server counts inserts late.
    pub may_lack_jobs: bool,
    pub reported: Option<f64>,
    pub on_pages: Option<Reading<f64>>,
    /// The last two come from the second round of a pass.
    pub recorded: Option<Recorded>,
    pub objection: Option<Objection>,
}

#[derive(Clone, Copy)]
pub(in crate::estimate) struct Recorded {
    pub rate: f64,
    pub at: DateTime<Utc>,
    pub is_whole: bool,
    /// Whether the table is so large that its newest rows may be far from those that finish.
    pub is_of_large_table: bool,
}

/// Why missing ids aren't finished jobs.
#[derive(Clone, Copy)]
pub(in crate::estimate) enum Objection {
    /// Each retry uses an id.
    RetriesAddRows,
    /// Jobs waited at this time, and none was seen to move.
    NothingMoves(DateTime<Utc>),
}

pub(in crate::estimate) fn done_rate(sources: &DoneSources) -> Reading<f64> {
    let guess = guess(sources);
    let Some(recorded) = sources.recorded else { return guess };
    let by_record = Reading::estimate(recorded.rate, recorded.at);
    if recorded.is_whole {
        return by_record;
    }
    match guess.current() {
        Some(guessed) if *guessed >= recorded.rate => guess,
        Some(_) => by_record,
        None if !recorded.is_of_large_table => by_record,
        None if recorded.rate > 0.0 => Reading::at_least(recorded.rate, recorded.at),
        None => guess,
    }
}

fn guess(sources: &DoneSources) -> Reading<f64> {
    match sources.objection {
        Some(Objection::RetriesAddRows) => return Reading::unknown(retries_look_like_jobs()),
        Some(Objection::NothingMoves(at)) => return Reading::at_least(0.0, at),
        None => {}
    }
    let rates = [sources.balance.current().copied(), sources.reported];
    match rates.into_iter().flatten().min_by(f64::total_cmp) {
        Some(rate) if sources.may_lack_jobs => Reading::at_least(rate, sources.at),
        Some(rate) => Reading::estimate(rate, sources.at),
        None => sources.on_pages.clone().unwrap_or_else(|| sources.balance.clone()),
    }
}

pub(super) fn retries_look_like_jobs() -> Trouble {
    Trouble::NotApplicable("retries look like new jobs".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example() {
        let at = DateTime::UNIX_EPOCH;
        let mut sources = DoneSources {
            balance: Reading::estimate(100.0, at),
            reported: Some(20.0),
            ..DoneSources::default()
        };
        assert_eq!(done_rate(&sources).current(), Some(&20.0));
        for (rate, is_whole, expected) in [(15.0, false, 20.0), (25.0, false, 25.0), (15.0, true, 15.0)] {
            sources.recorded = Some(Recorded { rate, at, is_whole, is_of_large_table: false });
            assert_eq!(done_rate(&sources).current(), Some(&expected));
        }
    }
}
