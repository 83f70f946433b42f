//! One line of a recording.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{delta, older};
use crate::model::{Message, Stamped};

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

/// The time of a line, which is much quicker to get than its event.
pub(super) fn parse_time(line: &[u8]) -> Result<u64, String> {
    #[derive(Deserialize)]
    struct Time {
        mono_ms: u64,
    }
    let time: Time = serde_json::from_str(&String::from_utf8_lossy(line)).map_err(|e| explain(&e))?;
    Ok(time.mono_ms)
}

/// `samples` holds the last sample of each queue.
pub(super) fn parse_event(
    line: &[u8],
    samples: &mut BTreeMap<String, Value>,
) -> Result<Option<Stamped>, String> {
    let mut line: Value = serde_json::from_str(&String::from_utf8_lossy(line)).map_err(|e| explain(&e))?;
    if line.get("event").is_some() {
        return older::read_event(line).map_err(|e| explain(&e));
    }
    older::rename_in_sample_line(&mut line);
    let line: SampleLine = serde_json::from_value(line).map_err(|e| explain(&e))?;
    let SampleLine { mono_ms, wall, queue, taken_at, content } = line;
    let folded = match content {
        SampleContent::Sample(whole) => whole,
        SampleContent::Changed(change) => {
            let mut sample = samples.remove(&queue).ok_or("the sample before this change is missing")?;
            delta::patch(&mut sample, change).ok_or("this change doesn't fit the sample before it")?;
            sample
        }
    };
    let mut value = folded.clone();
    samples.insert(queue, folded);
    let time = serde_json::to_value(taken_at).map_err(|e| explain(&e))?;
    delta::unfold_time(&mut value, time.as_str().unwrap_or_default());
    let sample = older::read_sample(value).map_err(|e| explain(&e))?;
    Ok(Some(Stamped { mono_ms, wall, event: Message::Sample(Box::new(sample)) }))
}

fn explain(e: &serde_json::Error) -> String {
    match e {
        e if e.is_eof() => "the line is cut off".to_owned(),
        e if e.is_syntax() => format!("this isn't JSON: {e}"),
        _ => "this isn't an event".to_owned(),
    }
}
