//! A point in time, as a person gives it, and what two of them mean as a range.

use std::iter::successors;

use chrono::{DateTime, Local, NaiveDate, NaiveTime, TimeDelta, TimeZone, Utc};
use serde::{Deserialize, Serialize};

/// From 17:00 to 09:00. A longer range across midnight is more likely one whose ends were swapped.
const LONGEST_NIGHT: TimeDelta = TimeDelta::hours(16);

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Moment {
    SecondsAgo(f64),
    /// The last time that this machine's clock showed this.
    Clock(NaiveTime),
    At(DateTime<Utc>),
}

impl Moment {
    /// `now` is the server's time.
    pub(crate) fn at(self, now: DateTime<Utc>) -> DateTime<Utc> {
        self.in_zone(now, &Local)
    }

    /// The start and the end of a range. The day of a time such as 03:15 depends on the other end.
    pub(crate) fn range(
        since: Option<Self>,
        before: Option<Self>,
        now: DateTime<Utc>,
    ) -> [Option<DateTime<Utc>>; 2] {
        match [since, before] {
            [Some(since), Some(before)] => range_in_zone(since, before, now, &Local).map(Some),
            ends => ends.map(|end| end.map(|moment| moment.at(now))),
        }
    }

    pub(crate) fn in_zone(self, now: DateTime<Utc>, zone: &impl TimeZone) -> DateTime<Utc> {
        match self {
            Self::SecondsAgo(seconds) => now - TimeDelta::milliseconds((seconds * 1e3) as i64),
            Self::At(at) => at,
            Self::Clock(time) => {
                // A change to or from summer time may skip or repeat the time of a day.
                let today = now.with_timezone(zone).date_naive();
                for day in successors(Some(today), NaiveDate::pred_opt).take(3) {
                    let found = zone.from_local_datetime(&day.and_time(time));
                    let both = [found.clone().latest(), found.earliest()];
                    if let Some(at) = both.into_iter().flatten().find(|at| *at <= now) {
                        return at.to_utc();
                    }
                }
                now
            }
        }
    }
}

fn range_in_zone(
    since: Moment,
    before: Moment,
    now: DateTime<Utc>,
    zone: &impl TimeZone,
) -> [DateTime<Utc>; 2] {
    let (start, end) = (since.in_zone(now, zone), before.in_zone(now, zone));
    match (since, before) {
        // The ends already fit each other.
        _ if start < end && end - start < TimeDelta::days(1) => [start, end],
        // An age names no day, so the end is only in the future if that's nearer.
        (Moment::SecondsAgo(_), _) if start < end || now - end < TimeDelta::hours(12) => [start, end],
        (_, Moment::Clock(time)) => [start, end_after(start, time, zone)],
        (Moment::Clock(time), Moment::At(_)) => [start_before(end, time, zone), end],
        _ => [start, end],
    }
}

/// The time from one time of day to another, on the same day or over a night. Negative if they're reversed.
pub(crate) fn clock_span(start: NaiveTime, end: NaiveTime) -> TimeDelta {
    let over_night = end - start + TimeDelta::days(1);
    if over_night <= LONGEST_NIGHT { over_night } else { end - start }
}

pub(crate) fn end_after(start: DateTime<Utc>, end: NaiveTime, zone: &impl TimeZone) -> DateTime<Utc> {
    move_clock(start, clock_span(start.with_timezone(zone).time(), end), zone)
}

pub(crate) fn start_before(end: DateTime<Utc>, start: NaiveTime, zone: &impl TimeZone) -> DateTime<Utc> {
    move_clock(end, -clock_span(start, end.with_timezone(zone).time()), zone)
}

/// When the clocks of the zone show `span` more than at `from`. Summer time may skip or repeat that time.
fn move_clock(from: DateTime<Utc>, span: TimeDelta, zone: &impl TimeZone) -> DateTime<Utc> {
    let Some(plain) = from.checked_add_signed(span) else { return from };
    let shown = from.with_timezone(zone).fixed_offset().timezone();
    let local = plain.naive_utc().checked_add_offset(shown);
    local.and_then(|local| zone.from_local_datetime(&local).single()).map_or(plain, |at| at.to_utc())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_of_day_is_the_last_one_in_the_local_zone() {
        let utc = |text: &str| text.parse::<DateTime<Utc>>().unwrap();
        let zone = chrono::FixedOffset::east_opt(2 * 3600).unwrap();
        let at =
            |clock: &str| Moment::Clock(clock.parse().unwrap()).in_zone(utc("2026-03-01T22:10:00Z"), &zone);
        assert_eq!(at("00:05"), utc("2026-03-01T22:05:00Z"));
        assert_eq!(at("23:50"), utc("2026-03-01T21:50:00Z"));
        assert_eq!(at("00:15"), utc("2026-02-28T22:15:00Z"));
    }

    #[test]
    fn the_ends_of_a_range_are_read_together() {
        let march = |text: &str| format!("2026-03-{text}:00+02:00").parse::<DateTime<Utc>>().unwrap();
        let zone = chrono::FixedOffset::east_opt(2 * 3600).unwrap();
        let clock = |text: &str| Moment::Clock(text.parse().unwrap());
        for (since, before, wanted) in [
            (clock("22:00"), clock("06:00"), ["10T22:00", "11T06:00"]),
            (clock("23:00"), clock("01:00"), ["09T23:00", "10T01:00"]),
            (clock("23:00"), clock("22:00"), ["09T23:00", "10T22:00"]),
            (clock("03:00"), clock("23:55"), ["10T03:00", "10T23:55"]),
            (clock("03:15"), clock("03:00"), ["10T03:15", "10T03:00"]),
            (Moment::At(march("05T03:00")), clock("03:15"), ["05T03:00", "05T03:15"]),
            (clock("23:00"), Moment::At(march("05T03:00")), ["04T23:00", "05T03:00"]),
            (Moment::SecondsAgo(172_800.0), clock("03:15"), ["08T22:30", "10T03:15"]),
        ] {
            assert_eq!(range_in_zone(since, before, march("10T22:30"), &zone), wanted.map(march));
        }
    }
}
