//! A point in time, as a person gives it.

use chrono::{DateTime, Local, NaiveTime, TimeDelta, TimeZone, Utc};
use serde::{Deserialize, Serialize};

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

    fn in_zone(self, now: DateTime<Utc>, zone: &impl TimeZone) -> DateTime<Utc> {
        match self {
            Self::SecondsAgo(seconds) => now - TimeDelta::milliseconds((seconds * 1e3) as i64),
            Self::At(at) => at,
            Self::Clock(time) => {
                // A change to or from summer time may skip or repeat the time of a day.
                for day in now.with_timezone(zone).date_naive().iter_days().rev().take(3) {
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
}
