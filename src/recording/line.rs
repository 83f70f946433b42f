//! One line of a recording.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::older;
use super::samples::LastSample;
use crate::model::{Message, Stamped};
use crate::text::{clean, is_plain};

#[derive(Serialize, Deserialize)]
pub(super) struct SampleLine {
    pub mono_ms: u64,
    pub wall: DateTime<Utc>,
    pub queue: String,
    pub taken_at: DateTime<Utc>,
    #[serde(flatten)]
    pub content: SampleContent,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum SampleContent {
    /// The whole sample, with its timestamp replaced by `@`.
    Sample(Value),
    /// The difference from the previous sample of the queue.
    Changed(Value),
}

#[derive(Clone, Copy, Debug, Deserialize)]
pub struct LineTime {
    pub mono_ms: u64,
    pub wall: DateTime<Utc>,
}

/// The times of a line, which are much quicker to get than its event.
pub(super) fn parse_times(line: &[u8]) -> Result<LineTime, String> {
    serde_json::from_str(&String::from_utf8_lossy(line)).map_err(|e| explain(&e))
}

/// Turns lines into events.
#[derive(Clone, Default)]
pub(super) struct Parser {
    /// Whether the recording has an earlier format than today's.
    pub is_older: bool,
    /// Whether somebody else may have written its texts.
    pub cleans: bool,
    /// By queue.
    pub samples: BTreeMap<String, LastSample>,
}

impl Parser {
    pub(super) fn parse_event(&mut self, line: &[u8]) -> Result<Option<older::Parsed>, String> {
        let text = String::from_utf8_lossy(line);
        let mut line: Value = serde_json::from_str(&text).map_err(|e| explain(&e))?;
        if self.cleans && (!text.is_ascii() || text.contains('\\') || text.contains('\u{7f}')) {
            clean_json(&mut line);
        }
        if line.get("event").is_some() {
            return older::read_event(line).map_err(|e| explain(&e));
        }
        older::rename_in_sample_line(&mut line);
        let (whole, change) =
            (line.get_mut("sample").map(Value::take), line.get_mut("changed").map(Value::take));
        let SampleLine { mono_ms, wall, queue, taken_at, .. } =
            serde_json::from_value(line).map_err(|e| explain(&e))?;
        let time = serde_json::to_value(taken_at).map_err(|e| explain(&e))?;
        let time = time.as_str().unwrap_or_default();
        let before = self.samples.remove(&queue);
        let (last, sample) = match whole {
            Some(whole) => LastSample::new(whole, time, self.is_older).map_err(|e| explain(&e))?,
            None => {
                let mut last = before.ok_or("the sample before this change is missing")?;
                last.apply(change.unwrap_or_default())
                    .ok_or("this change doesn't fit the sample before it")?;
                let sample = last.decode(time).map_err(|e| explain(&e))?;
                (last, sample)
            }
        };
        self.samples.insert(queue, last);
        Ok(Some(Stamped { mono_ms, wall, event: Message::Sample(Box::new(sample)) }.into()))
    }
}

/// Cleans each text and key that a terminal wouldn't just show.
pub(super) fn clean_json(value: &mut Value) {
    match value {
        Value::String(text) if !is_plain(text) => *text = clean(text),
        Value::Array(all) => all.iter_mut().for_each(clean_json),
        Value::Object(members) => {
            if !members.keys().all(|key| is_plain(key)) {
                *members =
                    std::mem::take(members).into_iter().map(|(key, value)| (clean(&key), value)).collect();
            }
            members.values_mut().for_each(clean_json);
        }
        _ => {}
    }
}

fn explain(e: &serde_json::Error) -> String {
    match e {
        e if e.is_eof() => "the line is cut off".to_owned(),
        e if e.is_syntax() => format!("this isn't JSON: {e}"),
        _ => "this isn't an event".to_owned(),
    }
}
