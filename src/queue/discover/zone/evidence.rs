//! What the latest times of a table say about their zone. No I/O.
//!
//! Times are seconds since 1970, with a time without a zone read as UTC. So a row that was written just now is ahead of
//! the present by the offset of its zone.

use super::offsets;

/// This many rows in the future aren't an accident.
pub(super) const SEVERAL: usize = 3;
/// The clocks of the server and the application may be this many seconds apart.
const SKEW: f64 = 120.0;
/// A time that's at most this old in some zone may have been written just now.
const RECENT: f64 = 300.0;
/// A time that's this far ahead is more than a wrong clock.
const FUTURE: f64 = 600.0;
const QUIET_LOOKS: u32 = 3;
const QUIET_S: f64 = 15.0;

/// After so many looks in a row that failed, as behind a lock, the next one will hardly show a new row.
const FAILED_LOOKS: u32 = 3;

/// All that the looks at one table have shown.
#[derive(Clone, Debug, Default)]
pub(super) struct Evidence {
    now: f64,
    /// The offsets of the zones in question.
    pub offsets: Vec<i32>,
    /// Up to [`SEVERAL`] times of the last look, the latest first.
    latest: Vec<f64>,
    /// The latest times at which open jobs were created, by the last look.
    pub of_open_jobs: Vec<f64>,
    /// The latest time of all looks.
    newest: Option<f64>,
    /// The looks since then that found no later time, and when that began.
    quiet_looks: u32,
    quiet_since: f64,
    /// The offset by which that time was the present when it was first seen.
    present_in: Option<i32>,
    /// Whether the same held for the time before it.
    keeps_arriving: bool,
    /// The last looks that couldn't read the rows.
    failed_looks: u32,
}

impl Evidence {
    /// `latest` is `None` if the rows couldn't be read.
    pub(super) fn add(&mut self, now: f64, offsets: Vec<i32>, latest: Option<Vec<f64>>) {
        // When summer time begins or ends, the same zone has another offset.
        if self.offsets.len() == offsets.len() && self.offsets != offsets {
            *self = Self::default();
        }
        (self.now, self.offsets) = (now, offsets);
        self.failed_looks = if latest.is_some() { 0 } else { self.failed_looks.saturating_add(1) };
        let Some(latest) = latest else { return };
        self.latest = latest;
        let Some(time) = self.latest_in_any_zone() else { return };
        if self.newest.is_some_and(|newest| time <= newest) {
            self.quiet_looks += 1;
            return;
        }
        (self.newest, self.quiet_looks, self.quiet_since) = (Some(time), 0, now);
        let is_present = |offset: &i32| (-RECENT..SKEW).contains(&(time - now - f64::from(*offset)));
        if let Some(offset) = offsets::all().find(is_present) {
            self.keeps_arriving = self.present_in == Some(offset);
            self.present_in = Some(offset);
        }
    }

    /// Leaves out times that are in the future everywhere.
    fn latest_in_any_zone(&self) -> Option<f64> {
        self.latest.iter().copied().find(|time| *time < self.now + f64::from(offsets::LARGEST) + SKEW)
    }

    pub(super) fn contradicts(&self, offset: i32) -> bool {
        let is_ahead = |time: &f64| *time > self.now + f64::from(offset) + FUTURE;
        self.latest.len() > 1 && self.latest.iter().all(is_ahead)
            || self.keeps_arriving && self.present_in != Some(offset)
    }

    /// Whether an open job was created in the future by this offset, and no further ahead than a zone explains.
    pub(super) fn has_open_job_ahead_of(&self, offset: i32) -> bool {
        let earliest = self.now + f64::from(offset) + FUTURE;
        let latest = self.now + f64::from(offset.max(0) + offsets::LARGEST) + SKEW;
        self.of_open_jobs.iter().any(|time| (earliest..latest).contains(time))
    }

    /// The offset with which rows keep arriving.
    pub(super) fn arriving_offset(&self) -> Option<i32> {
        self.present_in.filter(|_| self.keeps_arriving)
    }

    /// Whether a row was written just now in the first of the zones.
    pub(super) fn confirms_first(&self) -> bool {
        self.offsets.first().is_some_and(|offset| self.present_in == Some(*offset))
    }

    /// The positions of the zones that may still apply. More than one means that the rows don't settle it.
    pub(super) fn possible(&self) -> Vec<usize> {
        let mut possible: Vec<usize> = Vec::new();
        for (at, offset) in self.offsets.iter().enumerate() {
            if !self.contradicts(*offset) && !self.offsets[..at].contains(offset) {
                possible.push(at);
            }
        }
        let latest = self.latest_in_any_zone().unwrap_or(f64::MIN);
        let is_past = |at: &usize| latest < self.now + f64::from(self.offsets[*at]) + SKEW;
        if possible.iter().any(is_past) {
            possible.retain(is_past);
        }
        let is_present = |at: &usize| self.present_in == Some(self.offsets[*at]);
        if possible.iter().any(is_present) {
            possible.retain(is_present);
        }
        possible
    }

    /// The offset with which rows arrive, or else the smallest one that leaves none in the future.
    pub(super) fn fitting_offset(&self) -> Option<i32> {
        if self.keeps_arriving {
            return self.present_in;
        }
        let ahead = self.latest_in_any_zone()? - self.now;
        offsets::all().filter(|offset| ahead < f64::from(*offset) + SKEW).min()
    }

    /// The offset by which the newest row was written just now, if that's west of this one. Old rows look the same.
    pub(super) fn hint_west_of(&self, offset: i32) -> Option<i32> {
        self.present_in.filter(|present| *present < offset)
    }

    /// Whether a watch has already waited for new rows, for longer than a command would.
    pub(super) fn has_stayed_quiet(&self) -> bool {
        self.quiet_looks >= QUIET_LOOKS && self.now - self.quiet_since >= QUIET_S
    }

    /// Whether one or two more rows could contradict this offset.
    pub(super) fn is_worth_waiting(&self, offset: i32) -> bool {
        self.failed_looks < FAILED_LOOKS
            && !self.keeps_arriving
            && (self.newest.is_none() || self.hint_west_of(offset).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: f64 = 1_800_000_000.0;

    #[test]
    fn nobody_waits_for_rows_that_cant_be_read() {
        let mut evidence = Evidence::default();
        for (rows, is_worth_waiting) in
            [(None, true), (None, true), (None, false), (Some(Vec::new()), true)]
        {
            evidence.add(NOW, vec![0], rows);
            assert_eq!(evidence.is_worth_waiting(0), is_worth_waiting);
        }
    }

    #[test]
    fn a_table_has_stayed_quiet_after_a_quarter_of_a_minute_without_a_new_row() {
        let mut evidence = Evidence::default();
        let mut is_quiet_at = |second: u32, newest: f64| {
            evidence.add(NOW + f64::from(second), vec![0], Some(vec![newest]));
            evidence.has_stayed_quiet()
        };
        for second in 0..20 {
            assert_eq!(is_quiet_at(second, NOW - 3_600.0), second >= 15, "{second}");
        }
        assert!(!is_quiet_at(20, NOW - 3_580.0));
    }
}
