//! Parses and formats durations for command-line options and the configuration file.

use std::time::Duration;

/// Longest time for [`parse_time`], in seconds.
const WEEK: f64 = 604_800.0;
/// Longest time for [`parse_keep`], in seconds.
const TEN_YEARS: f64 = 3650.0 * 86_400.0;

/// The spellings of each unit, and its seconds.
const UNITS: [(&str, f64); 6] = [
    ("ms msec msecs millisecond milliseconds", 0.001),
    ("s sec secs second seconds", 1.0),
    ("m min mins minute minutes", 60.0),
    ("h hr hrs hour hours", 3600.0),
    ("d day days", 86_400.0),
    ("w week weeks", WEEK),
];

/// Parses `500ms`, `1h30m` or `2 days`. A number alone is in seconds.
pub fn parse_time(text: &str) -> Result<Duration, String> {
    let seconds = seconds(text)?;
    if !(0.001..=WEEK).contains(&seconds) {
        return Err("a time must be between 1ms and a week".to_owned());
    }
    Ok(Duration::from_secs_f64(seconds))
}

/// Like [`parse_time`], for ages and delays, which may be longer than any interval.
pub(crate) fn parse_long_time(text: &str) -> Result<Duration, String> {
    let seconds = Some(seconds(text)?).filter(|seconds| (0.001..=TEN_YEARS).contains(seconds));
    seconds.map(Duration::from_secs_f64).ok_or_else(|| "a time must be between 1ms and 3650d".to_owned())
}

/// Parses how long to keep something: `0`, a time such as `7d`, or `forever`, which is `None`.
pub fn parse_keep(text: &str) -> Result<Option<Duration>, String> {
    match (text, seconds(text)) {
        ("forever", _) => Ok(None),
        ("0", _) => Ok(Some(Duration::ZERO)),
        // The unit is required: someone who means days must not lose jobs after seconds.
        (text, Ok(seconds))
            if (1.0..=TEN_YEARS).contains(&seconds) && text.ends_with(char::is_alphabetic) =>
        {
            Ok(Some(Duration::from_secs_f64(seconds)))
        }
        _ => Err("must be \"forever\", \"0\", or a time from 1s to 3650d, as in \"7d\"".to_owned()),
    }
}

pub fn keep_text(keep: Option<Duration>) -> String {
    match keep {
        None => "forever".to_owned(),
        Some(Duration::ZERO) => "0".to_owned(),
        Some(time) => time_text(time),
    }
}

fn seconds(text: &str) -> Result<f64, String> {
    let (mut rest, mut sum) = (text.trim(), None);
    loop {
        let (number, after) = split_while(rest, |c| c.is_ascii_digit() || c == '.');
        let (unit, after) = split_while(after, char::is_alphabetic);
        let number: f64 = number
            .parse()
            .map_err(|_| "a time needs a number and a unit, such as 500ms, 30s or 1h30m".to_owned())?;
        let is_unit = |name: &str| name.eq_ignore_ascii_case(unit);
        let seconds = match UNITS.iter().find(|(names, _)| names.split(' ').any(is_unit)) {
            // Elsewhere, that's a month.
            _ if unit == "M" => return Err("write m for minutes, or a number of days".to_owned()),
            Some((_, seconds)) => *seconds,
            None if unit.is_empty() && after.is_empty() && sum.is_none() => 1.0,
            None => return Err("the unit of a time must be ms, s, m, h, d or w".to_owned()),
        };
        let part = if seconds < 1.0 { number / 1000.0 } else { number * seconds };
        let total = part + sum.unwrap_or(0.0);
        if after.is_empty() {
            return Ok(total);
        }
        (rest, sum) = (after, Some(total));
    }
}

/// The characters at the start that fit, and the rest without the spaces before it.
fn split_while(text: &str, fits: fn(char) -> bool) -> (&str, &str) {
    let (start, rest) = text.split_at(text.find(|c| !fits(c)).unwrap_or(text.len()));
    (start, rest.trim_start())
}

/// Reverses [`parse_time`], with the largest unit that leaves a whole number.
pub fn time_text(time: Duration) -> String {
    let ms = time.as_millis();
    match ms {
        0 => "0s".to_owned(),
        ms if ms.is_multiple_of(86_400_000) && ms > 86_400_000 => format!("{}d", ms / 86_400_000),
        ms if ms.is_multiple_of(3_600_000) => format!("{}h", ms / 3_600_000),
        ms if ms.is_multiple_of(60_000) && ms > 60_000 => format!("{}m", ms / 60_000),
        ms if ms.is_multiple_of(1000) => format!("{}s", ms / 1000),
        ms => format!("{ms}ms"),
    }
}
