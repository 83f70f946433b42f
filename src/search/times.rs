//! Times and their ranges, as people type them and as a preview prints them.

use chrono::{DateTime, FixedOffset, Local, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, TimeZone, Utc};

use crate::model::{JobMatch, Moment, clock_span, end_after, start_before};
use crate::text::parse_long_time;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum BadTime {
    #[error("give how long ago, as in 15m, or a time, as in 03:14, yesterday or \"2026-03-01 03:14:20\"")]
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
    /// If it names a whole day.
    day_end: Option<Moment>,
}

impl Typed {
    /// A [`Moment::Clock`] would be in this machine's zone.
    fn in_its_zone(self, now: DateTime<Utc>) -> Moment {
        self.zone.map_or(self.moment, |zone| Moment::At(self.moment.in_zone(now, &zone)))
    }
}

/// Names that have only one common meaning, and their hours east of Greenwich.
const ZONES: [(&str, i32); 12] = [
    ("z", 0),
    ("utc", 0),
    ("gmt", 0),
    ("cet", 1),
    ("cest", 2),
    ("jst", 9),
    ("edt", -4),
    ("est", -5),
    ("mdt", -6),
    ("mst", -7),
    ("pdt", -7),
    ("pst", -8),
];

/// Parses `15m`, `03:14`, `yesterday`, `2026-03-01 03:14:20` or RFC 3339. A time without a zone is this machine's.
pub(crate) fn parse_moment(text: &str) -> Result<Moment, BadTime> {
    let now = Utc::now();
    Ok(parse_typed(text, now)?.in_its_zone(now))
}

fn parse_typed(text: &str, now: DateTime<Utc>) -> Result<Typed, BadTime> {
    match parse_formal(text) {
        Err(BadTime::UnknownForm) => parse_spoken(&text.trim().to_lowercase(), now),
        typed => typed,
    }
}

/// A day, a time of day or both, and then perhaps a zone: `yesterday 3pm utc`.
fn parse_spoken(text: &str, now: DateTime<Utc>) -> Result<Typed, BadTime> {
    let (text, zone) = split_zone(text);
    let today = zone.map_or_else(
        || now.with_timezone(&Local).date_naive(),
        |zone| now.with_timezone(&zone).date_naive(),
    );
    let mut day = None;
    let mut time = None;
    for word in text.replace(" am", "am").replace(" pm", "pm").replace(" at ", " ").split_whitespace() {
        match (parse_day(word, today), parse_clock(word)) {
            (Some(found), _) if day.is_none() => day = Some(found),
            (_, Some(found)) if time.is_none() => time = Some(found),
            _ => return Err(BadTime::UnknownForm),
        }
    }
    let at = |local: NaiveDateTime| {
        let at = match zone {
            Some(zone) => local.and_local_timezone(zone).earliest().map(|at| at.to_utc()),
            None => local.and_local_timezone(Local).earliest().map(|at| at.to_utc()),
        };
        at.map(Moment::At).ok_or(BadTime::Skipped)
    };
    // In some zones, summer time skips midnight.
    let start_of =
        |day: NaiveDate| at(day.into()).or_else(|_| at(NaiveDateTime::from(day) + TimeDelta::hours(1)));
    match (day, time) {
        (Some(day), Some(time)) => Ok(Typed { moment: at(day.and_time(time))?, zone, day_end: None }),
        (Some(day), None) => {
            Ok(Typed { moment: start_of(day)?, zone, day_end: day.succ_opt().map(start_of).transpose()? })
        }
        (None, Some(time)) => Ok(Typed { moment: Moment::Clock(time), zone, day_end: None }),
        (None, None) => Err(BadTime::UnknownForm),
    }
}

fn parse_day(word: &str, today: NaiveDate) -> Option<NaiveDate> {
    match word {
        "today" => Some(today),
        "yesterday" => today.pred_opt(),
        _ if word.find('-') == Some(4) => word.parse().ok(),
        _ => None,
    }
}

fn parse_clock(word: &str) -> Option<NaiveTime> {
    let word = if word.contains(':') {
        word.to_owned()
    } else {
        word.replace("am", ":00am").replace("pm", ":00pm")
    };
    ["%H:%M:%S%.f", "%H:%M", "%I:%M%P"]
        .into_iter()
        .find_map(|format| NaiveTime::parse_from_str(&word, format).ok())
}

fn split_zone(text: &str) -> (&str, Option<FixedOffset>) {
    for (name, hours) in ZONES {
        if let Some(rest) = text.strip_suffix(name).filter(|rest| !rest.ends_with(char::is_alphabetic)) {
            return (rest, FixedOffset::east_opt(hours * 3600));
        }
    }
    let (rest, offset) = text.split_at(text.rfind(['+', '-']).unwrap_or(0));
    // Other dashes belong to a date, or to a range such as 03:00-05:00.
    let is_offset =
        offset.starts_with('+') || rest.ends_with(' ') || (rest.contains(':') && !offset.contains(':'));
    match DateTime::parse_from_str(&format!("2000-01-01 00:00{offset}"), "%Y-%m-%d %H:%M%#z") {
        Ok(at) if is_offset => (rest, Some(at.timezone())),
        _ => (text, None),
    }
}

fn parse_formal(text: &str) -> Result<Typed, BadTime> {
    let text = text.trim();
    let with_space = text.replacen('T', " ", 1).replace('Z', "+00");
    let dated = |at: DateTime<Utc>, zone| match text.find('-') {
        Some(4..) => Ok(Typed { moment: Moment::At(at), zone, day_end: None }),
        _ => Err(BadTime::ShortYear),
    };
    for format in ["%H:%M:%S%.f", "%H:%M"] {
        if let Ok(time) = NaiveTime::parse_from_str(text, format) {
            return Ok(Typed { moment: Moment::Clock(time), zone: None, day_end: None });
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
            Ok(Typed { moment: Moment::SecondsAgo(ago.as_secs_f64()), zone: None, day_end: None })
        }
        _ => Err(BadTime::UnknownForm),
    }
}

/// The start and the end, from `FIRST`, `FIRST..LAST` or `..LAST`. A day counts whole.
pub(crate) fn parse_time_range(text: &str) -> Result<[Option<Moment>; 2], BadTime> {
    parse_range_at(text, Utc::now())
}

pub(super) fn parse_range_at(text: &str, now: DateTime<Utc>) -> Result<[Option<Moment>; 2], BadTime> {
    let (first, last) = text.split_once("..").unwrap_or((text, ""));
    let parse = |text: &str| (!text.trim().is_empty()).then(|| parse_typed(text, now)).transpose();
    let [since, before] = match [parse(first)?, parse(last)?] {
        [Some(day), None] if first == text => [Some(day.in_its_zone(now)), day.day_end],
        [None, Some(before)] => [None, before.day_end.or(Some(before.in_its_zone(now)))],
        [Some(mut since), Some(before)] => {
            let is_timestamp = matches!(before.moment, Moment::At(_)) && before.day_end.is_none();
            if let Some(zone) = before.zone
                && since.zone.is_none()
                && !is_timestamp
            {
                since = parse_typed(&format!("{} {zone}", first.trim()), now).unwrap_or(since);
            }
            let start = if is_timestamp { since.moment } else { since.in_its_zone(now) };
            let end = match start {
                Moment::SecondsAgo(_) => before.day_end.unwrap_or(before.in_its_zone(now)),
                _ => before.day_end.unwrap_or(before.moment),
            };
            let ends = match since.zone.or(before.zone) {
                Some(zone) => share_date(start, end, &zone),
                None => share_date(start, end, &Local),
            };
            if is_reversed(ends) {
                return Err(BadTime::Reversed);
            }
            ends.map(Some)
        }
        ends => ends.map(|end| end.map(|typed| typed.in_its_zone(now))),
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
    pub(crate) fn describe(&self) -> Option<String> {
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

    pub(crate) fn is_empty(&self) -> bool {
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
        for text in ["", "3", "25:00", "soon", "2026-03", "-5m"] {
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
