//! Times and their ranges, as people type them and as a preview prints them.

use chrono::{DateTime, FixedOffset, Local, NaiveDateTime, NaiveTime, TimeDelta, TimeZone, Utc};

use crate::model::{JobMatch, Moment, clock_span, end_after, start_before};
use crate::text::parse_long_time;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum BadTime {
    #[error("give how long ago, as in 15m, or a time, as in 03:14 or \"2026-03-01 03:14:20\"")]
    UnknownForm,
    #[error("give the year first and with four digits, as in \"2026-03-01 03:14\"")]
    ShortYear,
    #[error("the clocks skipped this time")]
    Skipped,
    #[error("this range ends before it starts; swap its ends, or give each a date")]
    Reversed,
}

#[derive(Clone, Copy)]
struct Typed {
    moment: Moment,
    zone: Option<FixedOffset>,
}

/// Parses `15m`, `03:14`, `2026-03-01 03:14:20` or RFC 3339. A time without a zone is this machine's.
pub(crate) fn parse_moment(text: &str) -> Result<Moment, BadTime> {
    Ok(parse_typed(text)?.moment)
}

fn parse_typed(text: &str) -> Result<Typed, BadTime> {
    let text = text.trim();
    let with_space = text.replacen('T', " ", 1).replace('Z', "+00");
    let dated = |at: DateTime<Utc>, zone| match text.find('-') {
        Some(4..) => Ok(Typed { moment: Moment::At(at), zone }),
        _ => Err(BadTime::ShortYear),
    };
    for format in ["%H:%M:%S%.f", "%H:%M"] {
        if let Ok(time) = NaiveTime::parse_from_str(text, format) {
            return Ok(Typed { moment: Moment::Clock(time), zone: None });
        }
        if let Ok(at) = DateTime::parse_from_str(&with_space, &format!("%Y-%m-%d {format}%#z")) {
            return dated(at.to_utc(), Some(at.timezone()));
        }
        if let Ok(local) = NaiveDateTime::parse_from_str(&with_space, &format!("%Y-%m-%d {format}")) {
            let at = local.and_local_timezone(Local).earliest().ok_or(BadTime::Skipped)?;
            return dated(at.to_utc(), None);
        }
    }
    // A number alone could as well be an hour of the day.
    match parse_long_time(text.trim_end_matches(" ago")) {
        Ok(ago) if text.ends_with(char::is_alphabetic) => {
            Ok(Typed { moment: Moment::SecondsAgo(ago.as_secs_f64()), zone: None })
        }
        _ => Err(BadTime::UnknownForm),
    }
}

/// The start and the end, from `FIRST`, `FIRST..LAST` or `..LAST`.
pub(crate) fn parse_time_range(text: &str) -> Result<[Option<Moment>; 2], BadTime> {
    let (first, last) = text.split_once("..").unwrap_or((text, ""));
    let parse = |text: &str| (!text.trim().is_empty()).then(|| parse_typed(text)).transpose();
    let [since, before] = match [parse(first)?, parse(last)?] {
        [Some(since), Some(before)] => {
            let ends = match since.zone.or(before.zone) {
                Some(zone) => share_date(since.moment, before.moment, &zone),
                None => share_date(since.moment, before.moment, &Local),
            };
            if is_reversed(ends) {
                return Err(BadTime::Reversed);
            }
            ends.map(Some)
        }
        ends => ends.map(|end| end.map(|typed| typed.moment)),
    };
    // A preview names times to the second, so a range includes its last second. One from a minute to itself is that minute.
    let clock = last.split(['+', '-']).find(|part| part.contains(':')).unwrap_or_default();
    let included = match clock.matches(':').count() {
        2.. if !clock.contains('.') => TimeDelta::seconds(1),
        1 if since == before => TimeDelta::minutes(1),
        _ => TimeDelta::zero(),
    };
    let before = before.map(|moment| match moment {
        // Midnight would be the start of the day.
        Moment::Clock(time) if time + included < time => {
            Moment::Clock(time + included - TimeDelta::microseconds(1))
        }
        Moment::Clock(time) => Moment::Clock(time + included),
        Moment::At(at) => Moment::At(at + included),
        Moment::SecondsAgo(_) => moment,
    });
    Ok([since, before])
}

/// A time of day takes its date from the other end.
fn share_date(since: Moment, before: Moment, zone: &impl TimeZone) -> [Moment; 2] {
    match (since, before) {
        (Moment::At(start), Moment::Clock(time)) => [since, Moment::At(end_after(start, time, zone))],
        (Moment::Clock(time), Moment::At(end)) => [Moment::At(start_before(end, time, zone)), before],
        _ => [since, before],
    }
}

/// Whether the end comes first, whatever the time is now.
fn is_reversed(ends: [Moment; 2]) -> bool {
    match ends {
        [Moment::At(start), Moment::At(end)] => end < start,
        [Moment::Clock(start), Moment::Clock(end)] => clock_span(start, end) < TimeDelta::zero(),
        [Moment::SecondsAgo(start), Moment::SecondsAgo(end)] => end > start,
        _ => false,
    }
}

/// The times between which the chosen jobs were added, or between which they ended.
pub(crate) struct TimeRange {
    verb: &'static str,
    since: Option<DateTime<Utc>>,
    before: Option<DateTime<Utc>>,
}

impl TimeRange {
    pub(crate) fn both_of(only: &JobMatch, now: DateTime<Utc>) -> [Self; 2] {
        let of = |verb, since, before| {
            let [since, before] = Moment::range(since, before, now);
            Self { verb, since, before }
        };
        [of("added", only.added_since, only.added_before), of("ended", only.ended_since, only.ended_before)]
    }

    /// Such as `added since 2026-03-01 03:14:00 +01:00`. `None` if it has neither end.
    pub(super) fn describe(&self) -> Option<String> {
        let verb = self.verb;
        match (self.since.map(in_full), self.before.map(in_full)) {
            (Some(since), Some(before)) if since == before && !self.is_empty() => {
                Some(format!("{verb} at {since}"))
            }
            (Some(since), Some(before)) => Some(format!("{verb} from {since} to {before}")),
            (Some(since), None) => Some(format!("{verb} since {since}")),
            (None, Some(before)) => Some(format!("{verb} before {before}")),
            (None, None) => None,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        matches!((self.since, self.before), (Some(since), Some(before)) if before <= since)
    }

    /// A warning for the command line, if no job can match.
    pub(crate) fn warning(&self) -> Option<String> {
        if !self.is_empty() {
            return None;
        }
        let (verb, since, before) = (self.verb, in_full(self.since?), in_full(self.before?));
        Some(format!(
            "the range from {since} to {before} is empty; --{verb}-since must be earlier than --{verb}-before"
        ))
    }
}

fn in_full(at: DateTime<Utc>) -> String {
    at.with_timezone(&Local).format("%Y-%m-%d %H:%M:%S %:z").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_an_age_a_time_of_day_or_a_date() {
        let at = Moment::At("2026-03-01T02:14:00Z".parse().unwrap());
        for (text, moment) in [
            ("15m", Moment::SecondsAgo(900.0)),
            ("2 hours ago", Moment::SecondsAgo(7200.0)),
            ("3:14", Moment::Clock(NaiveTime::from_hms_opt(3, 14, 0).unwrap())),
            ("03:14:20", Moment::Clock(NaiveTime::from_hms_opt(3, 14, 20).unwrap())),
            ("2026-03-01T02:14:00Z", at),
            ("2026-03-01 03:14:00+01", at),
            ("2026-03-01 03:14:00 +01:00", at),
            ("2026-03-01 07:44+05:30", at),
        ] {
            assert_eq!(parse_moment(text), Ok(moment), "{text}");
        }
        for text in ["", "3", "25:00", "yesterday", "2026-03-01", "-5m"] {
            assert_eq!(parse_moment(text), Err(BadTime::UnknownForm), "{text}");
        }
    }

    #[test]
    fn a_time_of_day_takes_the_date_and_zone_of_the_other_end() {
        for (text, since, before) in [
            ("2026-03-01 03:00..03:15", "2026-03-01 03:00", "2026-03-01 03:15"),
            ("2026-03-01 03:00..03:00", "2026-03-01 03:00", "2026-03-01 03:01"),
            ("2026-03-01 00:00..23:59:59", "2026-03-01 00:00", "2026-03-02 00:00"),
            ("2026-03-01 23:50+09..00:10", "2026-03-01 14:50Z", "2026-03-01 15:10Z"),
            ("23:50..2026-03-02 00:10-03:30", "2026-03-02 03:20Z", "2026-03-02 03:40Z"),
        ] {
            let ends = [since, before].map(|end| parse_moment(end).ok());
            assert_eq!(parse_time_range(text), Ok(ends), "{text}");
        }
    }

    #[test]
    fn a_reversed_range_and_a_short_year_are_refused() {
        for text in [
            "03:15..03:00",
            "03:00:01..03:00:00",
            "5m..1h",
            "2026-03-01 03:15..03:00",
            "2026-03-02 03:00..2026-03-01 04:00",
        ] {
            assert_eq!(parse_time_range(text), Err(BadTime::Reversed), "{text}");
        }
        for text in ["26-12-30 03:00", "..26-12-30T03:00Z"] {
            assert_eq!(parse_time_range(text), Err(BadTime::ShortYear), "{text}");
        }
    }
}
