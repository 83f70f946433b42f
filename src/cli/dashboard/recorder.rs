//! `--record FILE`: writes the events of a session, on its own thread.
//!
//! Only the owner can read the file, because it shows what happens in a database. Each event is written at once, as a
//! whole line, so nothing is lost if the program is killed.

use std::fs::File;
use std::io::{self, BufWriter, ErrorKind};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;

use crate::cli::Failure;
use crate::cli::screen::source::Recorder;
use crate::config::create_file;
use crate::model::{Message, MessageSink, Note, Stamped};
use crate::recording::Writer;
use crate::text::counted;
use crate::tui::state::Setup;

/// Maximum events buffered while the disk is slow.
const BUFFER: usize = 1024;

/// Sends events to the thread that writes them, and never waits. Dropping it finishes the file.
struct RecorderThread {
    events: Option<SyncSender<Stamped>>,
    thread: Option<JoinHandle<()>>,
    sink: Arc<dyn MessageSink>,
    /// Events dropped since the last successful send, because the buffer was full.
    lost: u64,
}

impl RecorderThread {
    fn start(file: File, name: String, setup: &Setup, sink: Arc<dyn MessageSink>) -> io::Result<Self> {
        let setup = setup.clone();
        let (events, received) = sync_channel(BUFFER);
        let warnings = sink.clone();
        let thread = std::thread::Builder::new().name("recorder".to_owned()).spawn(move || {
            if let Err(e) = write(file, &setup, &received) {
                warn(&*warnings, format!("can't write the recording {name} any more: {e}"));
            }
        })?;
        Ok(Self { events: Some(events), thread: Some(thread), sink, lost: 0 })
    }

    fn record(&mut self, event: Stamped) {
        let Some(events) = &self.events else { return };
        match events.try_send(event) {
            Ok(()) if self.lost > 0 => {
                let text =
                    format!("the disk was too slow: the recording lacks {}", counted(self.lost, "event"));
                self.lost = 0;
                warn(&*self.sink, text);
            }
            Ok(()) => {}
            Err(TrySendError::Full(_)) => self.lost += 1,
            // The writer thread has exited, and has already logged a warning.
            Err(TrySendError::Disconnected(_)) => self.events = None,
        }
    }
}

/// Starts recording to a new file. Later errors become warnings in `sink`: a full disk must not close the dashboard.
pub(in crate::cli) fn start_recording(
    path: &Path,
    setup: &Setup,
    sink: Arc<dyn MessageSink>,
) -> Result<Recorder, Failure> {
    let failed = |why: String| Failure::failed(format!("--record {}: {why}", path.display()));
    let file = create_file(path, 0o600, false).map_err(|e| match e.kind() {
        ErrorKind::AlreadyExists => {
            failed("the file exists already and is never overwritten; choose another name".into())
        }
        _ => failed(e.to_string()),
    })?;
    let mut recorder = RecorderThread::start(file, path.display().to_string(), setup, sink)
        .map_err(|e| failed(e.to_string()))?;
    Ok(Box::new(move |event| recorder.record(event)))
}

impl Drop for RecorderThread {
    fn drop(&mut self) {
        drop(self.events.take());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn write(file: File, setup: &Setup, events: &Receiver<Stamped>) -> io::Result<()> {
    let mut writer = Writer::new(BufWriter::new(file), setup)?;
    events.iter().try_for_each(|event| writer.write(&event))
}

fn warn(sink: &dyn MessageSink, text: String) {
    sink.emit(Message::Note(Note { warn: true, text }));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording;

    fn event(text: &str) -> Stamped {
        let note = Message::Note(Note { warn: false, text: text.to_owned() });
        Stamped { mono_ms: 0, wall: chrono::DateTime::UNIX_EPOCH, event: note }
    }

    #[test]
    fn a_recording_is_complete_when_the_recorder_is_dropped() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.jsonl");
        let sink: Arc<dyn MessageSink> = Arc::new(|_: Message| {});
        let mut record = start_recording(&path, &Setup::new("here"), sink).unwrap();
        for i in 0..100 {
            record(event(&i.to_string()));
        }
        drop(record);
        let read = recording::read(io::BufReader::new(File::open(&path).unwrap())).unwrap();
        assert_eq!((read.events.len(), read.about["target"].as_str()), (100, Some("here")));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_full_disk_ends_the_recording_with_a_warning() {
        let (events, received) = std::sync::mpsc::channel();
        let sink: Arc<dyn MessageSink> = Arc::new(move |event: Message| {
            let _ = events.send(event);
        });
        let full = File::options().write(true).open("/dev/full").unwrap();
        let mut recorder =
            RecorderThread::start(full, "/dev/full".to_owned(), &Setup::default(), sink).unwrap();
        recorder.record(event("x"));
        let Message::Note(note) = received.recv().unwrap() else { panic!() };
        assert!(note.warn && note.text.contains("/dev/full"), "{}", note.text);
    }
}
