use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::rc::Rc;
use std::sync::mpsc::channel;
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use serde_json::Value;
use tempfile::TempDir;

use super::keeper::Keeper;
use super::{Feed, Limits, Part, Replay, Shelf};
use crate::model::{ErrorDetails, Link, Listen, Message, MessageSink, Note, Sample, Stamped, Wake};

const ROOMY: Limits = Limits { keep: Duration::from_secs(7 * 86_400), bytes: 250_000_000, least_free: 0 };

fn at(second: u64) -> DateTime<Utc> {
    DateTime::UNIX_EPOCH + TimeDelta::seconds(second as i64)
}

fn stamped(second: u64, event: Message) -> Stamped {
    Stamped { mono_ms: second * 1000, wall: at(second), event }
}

fn sample(second: u64) -> Message {
    Message::Sample(Box::new(Sample::empty("jobs", at(second))))
}

fn note(text: &str) -> Message {
    Message::Note(Note { warn: false, text: text.to_owned() })
}

struct Folder {
    shelf: Shelf,
    _kept: TempDir,
}

impl Folder {
    fn new() -> Self {
        let kept = tempfile::tempdir().unwrap();
        Self { shelf: Shelf::new(&kept.path().join("history"), "db-1:5432", "shop"), _kept: kept }
    }

    fn keeper(&self, limits: Limits) -> Keeper {
        Keeper::new(self.shelf.clone(), limits, Value::Null)
    }

    /// The events, and the warnings.
    fn play(&self) -> (Vec<Message>, Vec<String>) {
        let (mut parts, mut warnings) = (Vec::new(), Vec::new());
        for file in self.shelf.files().unwrap() {
            match Part::read(&file) {
                Ok(part) => parts.extend(part.map(Rc::new)),
                Err(why) => warnings.push(why),
            }
        }
        let events = Replay::new(&parts, 0..=u64::MAX).map(|stamped| stamped.event).collect();
        warnings.extend(parts.iter().filter_map(|part| part.damage()));
        (events, warnings)
    }

    fn seconds(&self) -> Vec<i64> {
        let second = |event| {
            if let Message::Sample(sample) = event { Some(sample.taken_at.timestamp()) } else { None }
        };
        self.play().0.into_iter().filter_map(second).collect()
    }

    fn with_three_files() -> Self {
        let folder = Self::new();
        write(&mut folder.keeper(ROOMY), [0, 5, 600, 605, 1200, 1205]);
        folder
    }

    fn replace_second_file(&self, change: impl FnOnce(Vec<u8>) -> Vec<u8>) {
        let path = &self.shelf.files().unwrap()[1].path;
        fs::write(path, change(fs::read(path).unwrap())).unwrap();
    }
}

fn write(keeper: &mut Keeper, seconds: impl IntoIterator<Item = u64>) {
    for second in seconds {
        keeper.write(&[stamped(second, sample(second))]).unwrap();
    }
}

fn repack(packed: Vec<u8>, change: impl FnOnce(String) -> String) -> Vec<u8> {
    let text = String::from_utf8(zstd::decode_all(packed.as_slice()).unwrap()).unwrap();
    zstd::encode_all(change(text).as_bytes(), 0).unwrap()
}

#[test]
fn each_sample_can_be_read_at_once_and_only_by_the_owner_and_the_group() {
    let folder = Folder::new();
    let mut keeper = folder.keeper(ROOMY);
    write(&mut keeper, [0, 5]);
    assert_eq!((folder.seconds(), folder.play().1), (vec![0, 5], vec![]));
    for path in [&folder.shelf.folder, &folder.shelf.files().unwrap()[0].path] {
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o027, 0);
    }
}

#[test]
fn a_file_that_is_cut_anywhere_keeps_its_whole_samples() {
    let folder = Folder::new();
    write(&mut folder.keeper(ROOMY), [0, 5, 10]);
    let path = &folder.shelf.files().unwrap()[0].path;
    let whole = fs::read(path).unwrap();
    for length in (0..whole.len()).rev().step_by(7) {
        fs::write(path, &whole[..length]).unwrap();
        assert!([0, 5, 10].starts_with(&folder.seconds()) && folder.play().1.is_empty(), "{length}");
    }
}

#[test]
fn a_damaged_a_newer_or_an_open_file_costs_a_gap_and_one_warning() {
    let wrong_checksum = |mut packed: Vec<u8>| {
        *packed.last_mut().unwrap() ^= 1;
        packed
    };
    type Damage = fn(Vec<u8>) -> Vec<u8>;
    let changes: [(Damage, &[i64]); 5] = [
        (|_| b"no zstd".to_vec(), &[0, 5, 1200, 1205]),
        (wrong_checksum, &[0, 5, 1200, 1205]),
        (
            |packed| repack(packed, |text| text.replace("recording\":", "recording\":9")),
            &[0, 5, 1200, 1205],
        ),
        (|packed| repack(packed, |text| text.replace("changed", "chained")), &[0, 5, 600, 1200, 1205]),
        (|packed| [packed, vec![0; 512]].concat(), &[0, 5, 600, 605, 1200, 1205]),
    ];
    for (number, (change, kept)) in changes.into_iter().enumerate() {
        let folder = Folder::with_three_files();
        folder.replace_second_file(change);
        assert_eq!((&folder.seconds()[..], folder.play().1.len()), (kept, 1), "{number}");
        write(&mut folder.keeper(ROOMY), [1300]);
        assert_eq!(folder.seconds().last(), Some(&1300));
    }
    let folder = Folder::with_three_files();
    fs::set_permissions(&folder.shelf.files().unwrap()[1].path, Permissions::from_mode(0o660)).unwrap();
    assert_eq!((folder.seconds(), folder.play().1.len()), (vec![0, 5, 1200, 1205], 1));
}

#[test]
fn it_keeps_to_its_time_and_deletes_only_its_own_files() {
    let folder = Folder::new();
    let other = Shelf::new(&folder.shelf.folder, "db-2:5432", "shop");
    write(&mut Keeper::new(other.clone(), ROOMY, Value::Null), [0]);
    let notes = folder.shelf.folder.join("notes.jsonl.zst");
    fs::write(&notes, "mine").unwrap();
    write(
        &mut folder.keeper(Limits { keep: Duration::from_secs(3600), ..ROOMY }),
        (0..=12).map(|step| step * 600),
    );
    assert_eq!(folder.seconds(), [3600, 4200, 4800, 5400, 6000, 6600, 7200]);
    assert!(notes.exists() && other.files().unwrap().len() == 1);
}

#[test]
fn it_keeps_to_its_size_and_deletes_the_oldest_first() {
    let folder = Folder::new();
    let mut keeper = folder.keeper(Limits { bytes: 100_000, ..ROOMY });
    let mut random = fastrand::Rng::with_seed(1);
    for second in 0..200 {
        let noise = String::from_iter((0..2_000).map(|_| random.alphanumeric()));
        keeper.write(&[stamped(second, note(&noise)), stamped(second, sample(second))]).unwrap();
        assert!(folder.shelf.files().unwrap().iter().map(|file| file.bytes).sum::<u64>() <= 100_000);
    }
    let seconds = folder.seconds();
    assert!(seconds.len() > 30 && seconds.iter().copied().eq(seconds[0]..200), "{seconds:?}");
}

#[test]
fn a_full_disk_or_an_unusable_folder_is_a_gap_until_it_is_fixed() {
    let folder = Folder::new();
    let mut keeper = folder.keeper(Limits { least_free: u64::MAX, ..ROOMY });
    assert!(keeper.write(&[stamped(0, sample(0))]).unwrap_err().to_string().contains("free"));
    assert!(folder.shelf.files().unwrap().is_empty());
    drop(keeper);

    fs::remove_dir_all(&folder.shelf.folder).unwrap();
    fs::write(&folder.shelf.folder, "").unwrap();
    let mut keeper = folder.keeper(ROOMY);
    assert!(keeper.write(&[stamped(0, Message::Listen(Listen::Off)), stamped(0, sample(0))]).is_err());
    fs::remove_file(&folder.shelf.folder).unwrap();
    write(&mut keeper, [5]);
    assert_eq!((&folder.play().0[0], folder.seconds()), (&Message::Listen(Listen::Off), vec![5]));

    fs::remove_dir_all(&folder.shelf.folder).unwrap();
    write(&mut keeper, [10]);
    assert_eq!(folder.seconds(), [10]);
}

#[test]
fn a_second_exporter_writes_only_when_the_first_has_ended() {
    let folder = Folder::new();
    let (mut first, mut second) = (folder.keeper(ROOMY), folder.keeper(ROOMY));
    write(&mut first, [0]);
    assert!(second.write(&[stamped(1, sample(1))]).unwrap_err().to_string().contains("another exporter"));
    write(&mut first, [5]);
    drop(first);
    // A child process of another test may share the lock for a moment.
    while second.write(&[stamped(6, sample(6))]).is_err() {
        std::thread::yield_now();
    }
    assert_eq!(folder.seconds(), [0, 5, 6]);
}

#[test]
fn a_disk_that_hangs_holds_nobody_up_and_gets_one_warning() {
    let (go_on, gate) = channel::<()>();
    let (written, events) = channel();
    let (warned, warnings) = channel();
    let write = move |batch: &[Stamped]| {
        let _ = gate.recv();
        batch.iter().for_each(|stamped| written.send(stamped.event.clone()).unwrap());
        Err(std::io::Error::other("read-only file system"))
    };
    let feed = Feed::with_writer(write, move |text| warned.send(text.to_owned()).unwrap()).unwrap();
    (0..1_000).for_each(|second| feed.emit(sample(second)));
    let outage = Message::Link(Link::Down(ErrorDetails::new(None, "gone")));
    feed.emit(outage.clone());
    drop(go_on);
    let mut count = 0;
    while events.try_iter().inspect(|_| count += 1).all(|event| event != outage) {
        feed.emit(Message::Wake(Wake::new("jobs", 1)));
        feed.emit(sample(1_000));
        std::thread::sleep(Duration::from_millis(10));
    }
    drop(feed);
    assert_eq!(count, 65);
    assert_eq!(Vec::from_iter(warnings), ["the disk is too slow"]);
}

#[test]
fn a_state_comes_once_also_if_it_began_before_the_span() {
    let folder = Folder::new();
    let mut keeper = folder.keeper(ROOMY);
    keeper.write(&[stamped(0, Message::Listen(Listen::Off))]).unwrap();
    write(&mut keeper, [0, 5, 10, 600, 605]);
    let parts = Vec::from_iter(
        folder.shelf.files().unwrap().iter().map(|file| Rc::new(Part::read(file).unwrap().unwrap())),
    );
    let played =
        Replay::new(&parts, 4_000..=600_000).map(|it| (it.mono_ms, matches!(it.event, Message::Sample(_))));
    assert_eq!(Vec::from_iter(played), [(1_000, false), (1_000, true), (6_000, true), (596_000, true)]);
}

#[test]
fn text_in_a_file_cannot_control_the_terminal() {
    let folder = Folder::new();
    folder
        .keeper(ROOMY)
        .write(&[stamped(0, note("a\u{1b}[2J\nb\u{202e}")), stamped(0, note("메일  \"x\""))])
        .unwrap();
    assert_eq!(folder.play().0, [note("a\u{241b}[2J b<U+202E>"), note("메일  \"x\"")]);
}
