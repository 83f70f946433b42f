//! Writes and reads recordings: one JSON line per event, after a header line.
//!
//! Most samples are written as their difference from the queue's previous sample (see `delta`), which makes a recording
//! ten times smaller.
//!
//! Events never contain payloads, and literals in the statements of other sessions are hidden.

mod delta;
mod events;
pub mod history;
mod line;
mod older;
mod samples;
mod tape;
mod unfolded;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::model::{Message, Sample, Stamped};
use crate::text::decoded;
pub(crate) use events::Events;
use line::{SampleContent, SampleLine};
use tape::{Tape, next_line};

/// Version of the format. Newer ones are refused.
const VERSION: u32 = 2;

#[derive(Serialize, Deserialize)]
struct Header {
    pgwake_recording: u32,
    #[serde(default)]
    about: Value,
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

#[cfg(feature = "internals")]
#[derive(Debug)]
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

/// Reads a whole recording, up to its end or the first damaged line.
#[cfg(feature = "internals")]
pub fn read(input: impl Read) -> Result<Recording, RecordError> {
    let (about, mut events) = open(input)?;
    let all = Vec::from_iter(&mut events);
    Ok(Recording { about, events: all, broken: events.damage() })
}

/// Reads the header. Returns the setup of the session, as given to [`Writer::new`], and the events, which are read on demand.
pub(crate) fn open<'a>(input: impl Read + 'a) -> Result<(Value, Events<'a>), RecordError> {
    let mut input = decoded(input);
    let header = next_line(&mut input)?.unwrap_or_default();
    let header: Header = serde_json::from_slice(&header).map_err(|_| RecordError::NotARecording)?;
    if header.pgwake_recording > VERSION {
        return Err(RecordError::TooNew(header.pgwake_recording));
    }
    Ok((header.about, Events::new(Tape::new(input), header.pgwake_recording < VERSION)))
}

#[cfg(test)]
mod tests {
    use chrono::DateTime;

    use super::*;
    use crate::model::{Lease, Note, Reading, Trouble};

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
    fn events_are_read_only_as_far_as_they_are_needed_and_a_copy_goes_on_by_itself() {
        let mut bytes = Vec::new();
        let mut writer = Writer::new(&mut bytes, &()).unwrap();
        for mono_ms in 0..2_000 {
            let event = Message::Note(Note { warn: false, text: "x".repeat(1_000) });
            writer.write(&Stamped { mono_ms, wall: DateTime::UNIX_EPOCH, event }).unwrap();
        }
        let mut unread = bytes.as_slice();
        assert_eq!(open(&mut unread).unwrap().1.next().unwrap().mono_ms, 0);
        assert!(unread.len() > bytes.len() / 2);
        let (_, mut events) = open(bytes.as_slice()).unwrap();
        events.nth(499);
        assert!(events.clone().map(|event| event.mono_ms).eq(500..2_000));
        assert_eq!(events.find_end().as_millis(), 1_999);
        assert!(events.map(|event| event.mono_ms).eq(500..2_000));
    }

    #[test]
    fn leases_that_come_go_move_and_change_are_read_as_they_were_written() {
        let mut random = fastrand::Rng::with_seed(3);
        let (mut leases, mut written) = (Vec::<Lease>::new(), Vec::new());
        for second in 0..300 {
            let at = DateTime::UNIX_EPOCH + chrono::TimeDelta::seconds(second);
            leases.retain(|_| random.u8(..10) > 0);
            for number in 0..random.u8(..4) {
                let since = random.bool().then_some(at);
                leases.push(Lease {
                    id: format!("{second}.{number}"),
                    holder: "@w".into(),
                    since,
                    ..Lease::default()
                });
            }
            for lease in &mut leases {
                // Such a lease has the same JSON in each sample.
                if lease.id.ends_with(".0") || random.u8(..10) == 0 {
                    lease.expires = Some(at);
                }
            }
            if second % 7 == 0 {
                random.shuffle(&mut leases);
            }
            let mut sample = Sample::empty("jobs", at);
            sample.activity.pace = Some(Default::default());
            sample.leases = match second % 40 {
                39 => Reading::unknown(Trouble::Skipped("no index".into())),
                _ => Reading::exact(leases.clone(), at),
            };
            written.push(Stamped { mono_ms: 0, wall: at, event: Message::Sample(Box::new(sample)) });
        }
        let mut bytes = Vec::new();
        let mut writer = Writer::new(&mut bytes, &()).unwrap();
        written.iter().for_each(|event| writer.write(event).unwrap());
        let read = read(bytes.as_slice()).unwrap();
        assert_eq!(read.broken, None);
        assert!(read.events == written);
    }

    #[test]
    fn other_files_and_newer_formats_are_refused() {
        assert!(matches!(read(&b"hello"[..]), Err(RecordError::NotARecording)));
        assert!(matches!(read(&b"{\"pgwake_recording\":99}\n"[..]), Err(RecordError::TooNew(99))));
    }
}
