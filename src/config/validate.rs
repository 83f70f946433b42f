//! Validates each kind of configuration value. Error messages are appended to the setting's name: `mouse: must be …`.

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use ratatui::style::Color;
use toml::Value;

use super::settings::HandlerKind;
use crate::text::{clean, parse_keep, parse_long_time, parse_time};

pub(super) type Checked<T> = Result<T, String>;

pub(super) fn switch(value: &Value) -> Checked<bool> {
    match value {
        Value::Boolean(on) => Ok(*on),
        _ => Err("must be true or false".to_owned()),
    }
}

pub(super) fn word(value: &Value) -> Checked<String> {
    match value {
        Value::String(text) if !text.is_empty() && clean(text) == *text => Ok(text.clone()),
        _ => Err("must be one line of plain text, in quotes".to_owned()),
    }
}

/// PostgreSQL would read `+02:00` or `UTC+2` as two hours west of UTC.
pub(super) fn zone(value: &Value) -> Checked<String> {
    let name = word(value)?;
    if name.contains(|c: char| c.is_ascii_digit()) && !name.contains('/') {
        return Err("must be the name of a time zone, such as \"Europe/Berlin\", not an offset".to_owned());
    }
    Ok(name)
}

/// Any text. It may be a secret, so errors don't repeat it.
pub(super) fn text(value: &Value) -> Checked<String> {
    match value {
        Value::String(text) if !text.contains('\0') => Ok(text.clone()),
        _ => Err("must be text in quotes".to_owned()),
    }
}

pub(super) fn text_or_number(value: &Value) -> Checked<String> {
    match value {
        Value::Integer(n) => Ok(n.to_string()),
        other => text(other),
    }
}

pub(super) fn words(value: &Value) -> Checked<Vec<String>> {
    match value {
        Value::Array(list) => list.iter().map(word).collect(),
        other => Ok(vec![word(other)?]),
    }
}

pub(super) fn share(value: &Value) -> Checked<f64> {
    let number = match value {
        Value::Float(n) => *n,
        Value::Integer(n) => *n as f64,
        _ => f64::NAN,
    };
    if number > 0.0 && number <= 1.0 {
        Ok(number)
    } else {
        Err("must be a number above 0 and up to 1, such as 0.5".to_owned())
    }
}

pub(super) fn whole(value: &Value, least: i64, most: i64) -> Checked<i64> {
    match value {
        Value::Integer(n) if (least..=most).contains(n) => Ok(*n),
        _ => Err(format!("must be a whole number from {least} to {most}")),
    }
}

pub(super) fn time(value: &Value, least: &str, most: &str) -> Checked<Duration> {
    let Value::String(text) = value else {
        return Err("must be a time in quotes, such as \"500ms\", \"30s\" or \"2m\"".to_owned());
    };
    let time = parse_time(text)?;
    match (parse_time(least), parse_time(most)) {
        (Ok(low), Ok(high)) if !(low..=high).contains(&time) => {
            Err(format!("must be between {least} and {most}"))
        }
        _ => Ok(time),
    }
}

/// A time that may be longer than any interval. It needs its unit: who means days must not lose a history after seconds.
pub(super) fn long_time(value: &Value) -> Checked<Duration> {
    let text = value.as_str().filter(|text| text.ends_with(char::is_alphabetic));
    let time = text.and_then(|text| parse_long_time(text).ok()).filter(|time| time.as_secs() >= 60);
    time.ok_or_else(|| "must be a time from 1m to 3650d in quotes, such as \"7d\"".to_owned())
}

/// In bytes.
pub(super) fn size(value: &Value) -> Checked<u64> {
    let text = value.as_str().unwrap_or_default().to_uppercase();
    let bytes = [("KB", 1e3), ("MB", 1e6), ("GB", 1e9)]
        .into_iter()
        .find_map(|(unit, bytes)| Some(text.strip_suffix(unit)?.trim().parse::<f64>().ok()? * bytes));
    let bytes = bytes.filter(|bytes| (1e5..=1e13).contains(bytes)).map(|bytes| bytes.round() as u64);
    bytes.ok_or_else(|| {
        "must be a size of at least 100kB in quotes, such as \"250MB\" or \"2GB\"".to_owned()
    })
}

/// `None` if it's empty.
pub(super) fn folder(value: &Value) -> Checked<Option<PathBuf>> {
    match text(value)? {
        path if path.starts_with('~') => Err("must name the home folder in full, instead of ~".to_owned()),
        path => Ok((!path.is_empty()).then(|| path.into())),
    }
}

/// `None` for `auto`, which runs the command if there is one.
pub(super) fn handler(value: &Value) -> Checked<Option<HandlerKind>> {
    match value {
        Value::String(name) if name == "auto" => Ok(None),
        Value::String(name) => HandlerKind::from_str(name, false).map(Some).map_err(|_| ()),
        _ => Err(()),
    }
    .map_err(|()| "must be \"auto\", \"exec\", \"noop\" or \"simulate\"".to_owned())
}

/// A program and its arguments. A single string is rejected, because it would suggest that a shell runs it.
pub(super) fn command(value: &Value) -> Checked<Vec<String>> {
    let wrong =
        || "must be a list: a program and its arguments, such as [\"./job\", \"--flag\"]".to_owned();
    let Value::Array(list) = value else { return Err(wrong()) };
    let words: Vec<String> = list.iter().map(text).collect::<Result<_, _>>().map_err(|_| wrong())?;
    if words.first().is_some_and(String::is_empty) { Err(wrong()) } else { Ok(words) }
}

pub(super) fn limit(value: &Value) -> Checked<Option<Duration>> {
    match value {
        Value::String(text) if text == "off" => Ok(None),
        Value::String(_) => time(value, "1s", "168h").map(Some),
        _ => Err("must be a time in quotes, such as \"5m\", or \"off\"".to_owned()),
    }
}

pub(super) fn keep(value: &Value) -> Checked<Option<Duration>> {
    match value {
        Value::String(text) => parse_keep(text),
        Value::Integer(0) => parse_keep("0"),
        _ => parse_keep(""),
    }
}

pub(super) fn budget(value: &Value) -> Checked<Option<u64>> {
    match value {
        Value::String(text) if text == "off" => Ok(None),
        Value::Integer(n) if *n > 0 => Ok(Some(n.unsigned_abs())),
        _ => Err("must be a number of jobs, at least 1, or \"off\"".to_owned()),
    }
}

pub(super) fn colour(value: &Value) -> Checked<String> {
    let text = text_or_number(value).unwrap_or_default();
    match text.parse::<Color>() {
        Ok(_) => Ok(text),
        Err(_) => {
            Err("must be a colour: a name such as \"red\", \"#rrggbb\", or a number from 0 to 255"
                .to_owned())
        }
    }
}
