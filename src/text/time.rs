//! Parses and formats durations for command-line options and the configuration file.

use std::time::Duration;

/// Longest time for [`parse_time`], in seconds.
const WEEK: f64 = 604_800.0;
/// Longest time for [`parse_keep`], in seconds.
const TEN_YEARS: f64 = 3650.0 * 86_400.0;

/// Parses `500ms`, `30s`, `2m`, `1h` or `7d`. A number without a unit is in seconds.
pub fn parse_time(text: &str) -> Result<Duration, String> {
    let seconds = seconds(text)?;
    if !(0.001..=WEEK).contains(&seconds) {
        return Err("a time must be between 1ms and a week".to_owned());
    }
    Ok(Duration::from_secs_f64(seconds))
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
    let digits = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    let number: f64 = number
        .parse()
        .map_err(|_| "a time needs a number and a unit, such as 500ms, 30s or 2m".to_owned())?;
    match unit {
        "ms" => Ok(number / 1000.0),
        "" | "s" => Ok(number),
        "m" | "min" => Ok(number * 60.0),
        "h" => Ok(number * 3600.0),
        "d" => Ok(number * 86_400.0),
        _ => Err("the unit of a time must be ms, s, m, h or d".to_owned()),
    }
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
