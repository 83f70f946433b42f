//! Writes what a person takes away from the dashboard: a recording of what's in memory, and the hand-over report.

use std::fs::File;
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;

use chrono::Local;

use crate::config::{create_file, open_private_log, state_file};
use crate::model::{ActionEvent, Ended, Message, MessageSink};
use crate::recording::Writer;
use crate::text::{age, clean};
use crate::tui::state::{Memory, Setup};

/// The threads that write recordings. Dropping it waits for them, so that quitting cuts no file short.
#[derive(Default)]
pub(super) struct Saving(Vec<JoinHandle<()>>);

impl Saving {
    /// The outcome goes to `sink`.
    pub(super) fn start(
        &mut self,
        setup: Setup,
        memory: Memory,
        sink: Arc<dyn MessageSink>,
    ) -> io::Result<()> {
        self.0.retain(|thread| !thread.is_finished());
        let save = move || {
            sink.emit(Message::Action(match save_recording(&setup, &memory) {
                Ok(text) => ActionEvent::Ended(Ended {
                    queue: String::new(),
                    target: String::new(),
                    ok: true,
                    text,
                    ..Ended::default()
                }),
                Err(e) => ActionEvent::Refused { what: "save a recording".to_owned(), why: e.to_string() },
            }));
        };
        self.0.push(std::thread::Builder::new().name("saver".to_owned()).spawn(save)?);
        Ok(())
    }
}

impl Drop for Saving {
    fn drop(&mut self) {
        self.0.drain(..).for_each(|thread| _ = thread.join());
    }
}

fn save_recording(setup: &Setup, memory: &Memory) -> io::Result<String> {
    let name = Local::now().format("pgwake-%Y%m%d-%H%M%S.jsonl").to_string();
    let (path, file) = match create_file(name.as_ref(), 0o600, false) {
        Ok(file) => (PathBuf::from(name), file),
        Err(e) if e.kind() == ErrorKind::AlreadyExists => return Err(exists(&name)),
        Err(_) if state_file(&name).is_some_and(|path| path.exists()) => return Err(exists(&name)),
        Err(_) => open_in_state_folder(&name)?,
    };
    let mut writer = Writer::new(BufWriter::new(file), setup)?;
    let (mut first, mut last) = (None, 0);
    for event in memory.events() {
        (first, last) = (first.or(Some(event.mono_ms)), event.mono_ms);
        writer.write(&event)?;
    }
    let length = age(last.saturating_sub(first.unwrap_or(last)) as f64 / 1e3);
    Ok(format!("saved {length} to {}, for pgwake replay", shown(&path)))
}

fn exists(name: &str) -> io::Error {
    io::Error::other(format!("{name} exists already; try again in a second"))
}

/// A path that's short enough for the footer.
fn shown(path: &Path) -> String {
    let in_home =
        std::env::home_dir().and_then(|home| Some(Path::new("~").join(path.strip_prefix(home).ok()?)));
    clean(&in_home.as_deref().unwrap_or(path).to_string_lossy())
}

fn open_in_state_folder(name: &str) -> io::Result<(PathBuf, File)> {
    let path = state_file(name).ok_or_else(|| io::Error::other("there is no home folder"))?;
    let file = open_private_log(&path).map_err(|e| io::Error::other(format!("{}: {e}", path.display())))?;
    Ok((path, file))
}

/// Keeps the newest report in a file, because not every terminal lets a program use the clipboard. Returns a sentence on that.
pub(super) fn save_report(report: &str) -> String {
    let saved = open_in_state_folder("report.md").and_then(|(path, mut file)| {
        file.set_len(0)?;
        file.write_all(report.as_bytes()).map(|()| path)
    });
    match saved {
        Ok(path) => format!("the report is also in {}", shown(&path)),
        Err(e) => format!("can't save the report: {}", clean(&e.to_string())),
    }
}
