//! Writes and reads recordings: one JSON line per event, after a header line.
//!
//! Most samples are written as their difference from the queue's previous sample (see `delta`), which makes a recording
//! ten times smaller.
//!
//! Events never contain payloads, and literals in the statements of other sessions are hidden.

mod delta;
mod older;

use std::collections::BTreeMap;
use std::io::{self, BufRead, Read, Write};

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::model::{Message, Sample, Stamped};
use crate::text::decoded;

/// Version of the format. Newer ones are refused.
const VERSION: u32 = 1;

/// Longest line that is read, in bytes. No sample is that long.
const MAX_LINE: u64 = 64 << 20;

#[derive(Serialize, Deserialize)]
struct Header {
    pgwake_recording: u32,
    #[serde(default)]
    about: Value,
}

#[derive(Serialize, Deserialize)]
struct SampleLine {
    mono_ms: u64,
    wall: DateTime<Utc>,
    queue: String,
    taken_at: DateTime<Utc>,
    #[serde(flatten)]
    content: SampleContent,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum SampleContent {
    /// The whole sample, with its timestamp replaced by `@`.
    Sample(Value),
    /// The difference from the previous sample of the queue.
    Changed(Value),
}

pub struct Writer<W: Write> {
    out: W,
    /// The last sample of each queue, with its timestamp replaced by `@`.
    last: BTreeMap<String, Value>,
}

impl<W: Write> Writer<W> {
    pub fn new(mut out: W, about: &impl Serialize) -> io::Result<Self> {
        let about = serde_json::to_value(about)?;
        serde_json::to_writer(&mut out, &Header { pgwake_recording: VERSION, about })?;
        out.write_all(b"\n")?;
        out.flush()?;
        Ok(Self { out, last: BTreeMap::new() })
    }

    /// Appends an event as a whole line, so that a truncated recording is readable up to its last complete line.
    pub fn write(&mut self, event: &Stamped) -> io::Result<()> {
        let mut line = match &event.event {
            Message::Sample(sample) => serde_json::to_vec(&self.sample_line(event, sample)?)?,
            _ => serde_json::to_vec(event)?,
        };
        line.push(b'\n');
        self.out.write_all(&line)?;
        self.out.flush()
    }

    fn sample_line(&mut self, event: &Stamped, sample: &Sample) -> io::Result<SampleLine> {
        let mut value = serde_json::to_value(sample)?;
        if let Some(time) = value.get("taken_at").and_then(Value::as_str).map(str::to_owned) {
            delta::fold_time(&mut value, &time);
        }
        let content = match self.last.get(&sample.queue) {
            Some(before) => {
                SampleContent::Changed(delta::diff(before, &value).unwrap_or_else(|| json!({})))
            }
            None => SampleContent::Sample(value.clone()),
        };
        self.last.insert(sample.queue.clone(), value);
        let (mono_ms, wall) = (event.mono_ms, event.wall);
        Ok(SampleLine { mono_ms, wall, queue: sample.queue.clone(), taken_at: sample.taken_at, content })
    }
}

#[derive(Debug, Default)]
pub struct Recording {
    /// Setup of the session, as given to [`Writer::new`].
    pub about: Value,
    pub events: Vec<Stamped>,
    /// The number and error of the first damaged line. `events` holds only the events before that line.
    pub broken: Option<String>,
}

#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("this isn't a recording of pgwake: the header line is missing")]
    NotARecording,
    #[error(
        "this recording has format {0}, but this pgwake only reads formats up to {VERSION}; use a newer pgwake"
    )]
    TooNew(u32),
}

/// Reads a recording up to its end or the first damaged line. An older one comes in today's form.
pub fn read(input: impl Read) -> Result<Recording, RecordError> {
    let mut input = decoded(input);
    let header = next_line(&mut input)?.unwrap_or_default();
    let header: Header = serde_json::from_slice(&header).map_err(|_| RecordError::NotARecording)?;
    if header.pgwake_recording > VERSION {
        return Err(RecordError::TooNew(header.pgwake_recording));
    }
    let mut out = Recording { about: header.about, ..Recording::default() };
    let mut samples = BTreeMap::new();
    for number in 2.. {
        let Some(line) = next_line(&mut input)? else { break };
        if line.trim_ascii().is_empty() {
            continue;
        }
        match parse_event(&line, &mut samples) {
            Ok(event) => out.events.extend(event),
            Err(e) => {
                out.broken = Some(format!("line {number}: {e}"));
                break;
            }
        }
    }
    older::complete_samples(&mut out.events);
    Ok(out)
}

/// Reads a line, but no more than [`MAX_LINE`] bytes of it.
fn next_line(input: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    if input.by_ref().take(MAX_LINE).read_until(b'\n', &mut line)? == 0 {
        return Ok(None);
    }
    if line.last() == Some(&b'\n') {
        line.pop();
    }
    Ok(Some(line))
}

/// `samples` holds the last sample of each queue.
fn parse_event(line: &[u8], samples: &mut BTreeMap<String, Value>) -> Result<Option<Stamped>, String> {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Note;

    #[test]
    fn damaged_lines_are_explained() {
        let mut bytes = Vec::new();
        let mut writer = Writer::new(&mut bytes, &()).unwrap();
        for i in 0..3 {
            let event = Message::Note(Note { warn: false, text: format!("event {i}") });
            writer.write(&Stamped { mono_ms: i, wall: DateTime::UNIX_EPOCH, event }).unwrap();
        }
        let text = String::from_utf8(bytes).unwrap();
        let broken = |text: &str| read(text.as_bytes()).unwrap().broken.unwrap();
        assert!(broken(&text.replace("event 1\"", "event 1\"x")).starts_with("line 3: this isn't JSON"));
        assert_eq!(broken(&text.replace("Note", "Tune")), "line 2: this isn't an event");
        let orphan = r#"{"mono_ms":1,"wall":"1970-01-01T00:00:00Z","queue":"jobs","taken_at":"1970-01-01T00:00:00Z","changed":{}}"#;
        assert_eq!(
            broken(&format!("{text}{orphan}\n")),
            "line 5: the sample before this change is missing"
        );
    }

    #[test]
    fn other_files_and_newer_formats_are_refused() {
        assert!(matches!(read(&b"hello"[..]), Err(RecordError::NotARecording)));
        assert!(matches!(read(&b"{\"pgwake_recording\":99}\n"[..]), Err(RecordError::TooNew(99))));
    }
}
