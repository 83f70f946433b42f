//! How many jobs get done in a second?
//!
//! What the table records, and its size, choose one source: see [`DoneSources::choose`]. If its read fails or rests, the rate is
//! old or unknown, and no other source stands in.
//!
//! The newest rows and the reports of a drain each show a part of the jobs. The rate is never below a part.
//!
//! Example: the ids say 12 jobs a second, and a drain reports 2. That's 12. If the table has an index on the ends of jobs, their
//! 10 win. If their next read times out, it's still 10, with its date and the error.
//!
//! The first row that fits the table counts:
//!
//! | the table | Done | a type's last success |
//! |---|---|---|
//! | is pgwake's own, and its workers report | their reports | as below |
//! | records when jobs succeed, with an index on that time | those times | those times |
//! | is small enough to count, and nearly every id is a job | new ids, less the growth of the unfinished jobs | the newest rows |
//! | is too large to count | its pages, and the server's count of deleted rows | the same |
//! | is any other | the newest rows | the same |
//!
//! If the library deletes done jobs, a job counts as a success when it disappears and no job of its type has failed.
//!
//! The rate in comes from the ids' sequence, or without one from the server's count of inserts, which lags by about 10 s.
//! Where retries or upserts use up many ids, it's Done plus the growth of the queue.
//!
//! An open transaction has taken ids whose rows nobody else sees. If it lasts for over two samples, as an import does, the
//! ids give no rate until it ends. Done is then unknown, or a lower bound.

use crate::model::{DoneSource, Quality, Reading, Trouble};

/// What each source says. `None` if this table doesn't have it.
#[derive(Clone, Default)]
pub(in crate::estimate) struct DoneSources {
    /// Whether all workers report to pgwake.
    pub is_own_queue: bool,
    pub reports: Option<Reading<f64>>,
    pub end_times: Option<Reading<f64>>,
    /// If this table's ids give no rate, that's the reason.
    pub lack_of_ids: Option<Trouble>,
    pub ids: Reading<f64>,
    /// Replaces that rate in the end, if transactions have lately held ids.
    pub settled_ids: Option<Reading<f64>>,
    pub pages: Option<Reading<f64>>,
    pub newest_rows: Option<Reading<f64>>,
    /// Whether those were read within the span of a rate.
    pub are_rows_fresh: bool,
}

impl DoneSources {
    pub(in crate::estimate) fn choose(&self) -> Option<DoneSource> {
        let in_order = [
            (DoneSource::Reports, self.is_own_queue && self.reports.is_some()),
            (DoneSource::EndTimes, self.end_times.is_some()),
            (DoneSource::Ids, self.lack_of_ids.is_none()),
            (DoneSource::Pages, self.pages.is_some()),
            (DoneSource::NewestRows, self.newest_rows.is_some()),
            (DoneSource::Reports, self.reports.is_some()),
        ];
        in_order.into_iter().find_map(|(source, is_there)| is_there.then_some(source))
    }

    pub(in crate::estimate) fn drop_ids(&mut self, why: Trouble) {
        self.lack_of_ids = Some(why);
        self.ids = Reading::default();
    }

    /// The ids and the pages stay sources, but have no rate just now.
    pub(in crate::estimate) fn withhold_counts(&mut self, why: &Trouble) {
        for rate in [&mut self.ids].into_iter().chain(&mut self.pages) {
            *rate = Reading::unknown(why.clone());
        }
    }

    pub(in crate::estimate) fn rate(&self) -> Reading<f64> {
        let chosen = match self.choose() {
            Some(DoneSource::EndTimes) => return self.by_end_times(),
            Some(DoneSource::Reports) => self.reported(),
            Some(DoneSource::Ids) => Some(self.ids.clone()),
            Some(DoneSource::Pages) => self.pages.clone(),
            Some(DoneSource::NewestRows) => self.newest_rows.clone(),
            None => self.lack_of_ids.clone().map(Reading::unknown),
        };
        let mut rate = chosen.unwrap_or_default();
        if self.are_rows_fresh
            && let Some(rows) = &self.newest_rows
        {
            rate = not_below(rate, rows);
        }
        if !self.is_own_queue
            && let Some(drain) = self.reported()
        {
            rate = not_below(rate, &drain);
        }
        rate
    }

    /// The ends are read less often than a drain reports, so they may be from before it began.
    fn by_end_times(&self) -> Reading<f64> {
        let rate = self.end_times.clone().unwrap_or_default();
        match self.reported().filter(|drain| !self.is_own_queue && drain.at() > rate.at()) {
            Some(drain) if drain.current().copied() > rate.current().map(|rate| rate * 2.0) => {
                not_below(rate, &drain)
            }
            _ => rate,
        }
    }

    fn reported(&self) -> Option<Reading<f64>> {
        let reports = self.reports.clone()?;
        if !self.is_own_queue {
            return Some(reports.bound_if(true));
        }
        // A report holds until the next one, also if its worker has stopped since.
        let left = self.ids.current().copied().unwrap_or(f64::INFINITY);
        Some(reports.map(|rate| rate.min(left)))
    }
}

fn not_below(whole: Reading<f64>, part: &Reading<f64>) -> Reading<f64> {
    let Some((least, at)) = part.current().copied().zip(part.at()) else { return whole };
    match whole.current() {
        Some(rate) if *rate >= least => whole,
        // An older rate says nothing about the rest of a newer part.
        Some(_) if whole.quality() == Quality::Estimate && whole.at() >= Some(at) => {
            Reading::estimate(least, at)
        }
        // Without a rate of its own, a source that works is only waiting for its second sample.
        _ if whole.failure().is_some() || part.is_bound() && least == 0.0 => whole,
        _ => part.clone(),
    }
}

#[cfg(test)]
mod tests {
    use chrono::DateTime;

    use super::*;

    fn about(rate: f64) -> Reading<f64> {
        Reading::estimate(rate, DateTime::UNIX_EPOCH)
    }

    #[test]
    fn the_example() {
        let mut sources =
            DoneSources { ids: about(12.0), reports: Some(about(2.0)), ..DoneSources::default() };
        assert_eq!((sources.choose(), sources.rate()), (Some(DoneSource::Ids), about(12.0)));
        let old = Reading::unknown(Trouble::TimedOut).or_last(&about(10.0));
        for read in [about(10.0), old] {
            sources.end_times = Some(read.clone());
            assert_eq!((sources.choose(), sources.rate()), (Some(DoneSource::EndTimes), read));
        }
    }

    #[test]
    fn a_part_raises_the_rate_and_never_stands_in_for_a_failed_read() {
        let mut sources = DoneSources {
            ids: about(1.0),
            newest_rows: Some(about(3.0)),
            are_rows_fresh: true,
            ..DoneSources::default()
        };
        assert_eq!(sources.rate(), about(3.0));
        sources.ids = Reading::unknown(Trouble::TimedOut);
        assert_eq!(sources.rate(), sources.ids);
    }

    #[test]
    fn reports_are_the_rate_of_an_own_queue_and_a_lower_bound_elsewhere() {
        let mut sources = DoneSources {
            ids: about(100.0),
            reports: Some(about(7.0)),
            is_own_queue: true,
            ..DoneSources::default()
        };
        assert_eq!(sources.rate(), about(7.0), "the other inserts were rolled back");
        sources.is_own_queue = false;
        sources.drop_ids(Trouble::NoPrivilege);
        assert_eq!(sources.rate(), about(7.0).bound_if(true));
    }
}
