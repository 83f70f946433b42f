//! `pgwake history`: plays an hour of the exporter's history, or writes it as a recording. It needs no connection.

use std::io::{self, BufWriter, ErrorKind, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, Instant};

use chrono::{DateTime, Local, TimeDelta, Utc};
use clap::Args;
use serde_json::Value;

use super::folder::Source;
use crate::cli::screen::event_loop::Appearance;
use crate::cli::screen::player::Player;
use crate::cli::screen::replay::play;
use crate::cli::{Connect, Failure, Options, Outcome, print_warnings};
use crate::config::create_file;
use crate::model::Moment;
use crate::recording::Writer;
use crate::recording::history::{Part, Replay, StoredFile};
use crate::search::parse_moment;
use crate::text::clean;

const HOUR: TimeDelta = TimeDelta::hours(1);
/// A time counts as kept if an event is this near, because people give it to the minute.
const NEAR: TimeDelta = TimeDelta::minutes(1);

#[derive(Debug, Args)]
pub struct HistoryArgs {
    /// Connection string or database name, with the host and port that the exporter uses.
    pub conninfo: Option<String>,
    /// Start at this time, and take the hour around it: 15m (ago), 03:10 (this machine's time), or a date and a time
    /// [default: the last hour].
    #[arg(long, value_name = "WHEN", value_parser = parse_moment)]
    pub at: Option<Moment>,
    /// Write that hour to a new file for `pgwake replay`, or with - to standard output.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    #[command(flatten)]
    pub appearance: Appearance,
}

pub(in crate::cli) fn run(connect: &Connect, args: &HistoryArgs) -> Outcome {
    let options = Options::load(connect, args.conninfo.clone())?;
    let conninfo = options.quiet_conninfo()?;
    let source = Source::of(&options, &conninfo);
    let folder = clean(&source.shelf.folder.to_string_lossy());
    let files =
        source.files().map_err(|e| Failure::failed(format!("can't use the history in {folder}: {e}")))?;
    if files.is_empty() {
        let database = conninfo.address();
        return Err(Failure::failed(format!("{folder} has no history of {database}; {}", advice(&source))));
    }
    let at = args.at.map(|moment| moment.at(Utc::now()));
    let until = at.map_or_else(Utc::now, |at| at + HOUR / 2);
    let mut hour = Hour::read(&files, until - HOUR, until);
    let outcome = match hour.position_of(at) {
        Some(position) => hour.hand_out(connect, args, position),
        None => Err(Failure::failed(describe_kept(&files, at))),
    };
    hour.damage.extend(hour.parts.iter().filter_map(|part| part.damage()));
    print_warnings(
        Vec::from_iter(hour.damage.first().map(|why| clean(&format!("the history has a gap: {why}"))))
            .as_slice(),
    );
    outcome
}

struct Hour {
    parts: Vec<Rc<Part>>,
    /// Its ends by the server's clock.
    from_ms: u64,
    until_ms: u64,
    damage: Vec<String>,
}

impl Hour {
    fn read(files: &[StoredFile], from: DateTime<Utc>, until: DateTime<Utc>) -> Self {
        let (mut parts, mut damage) = (Vec::new(), Vec::new());
        for file in files.iter().filter(|file| file.may_overlap(from, until)) {
            match Part::read(file) {
                Ok(part) => parts.extend(part.filter(|part| part.last.wall >= from).map(Rc::new)),
                Err(why) => damage.push(why),
            }
        }
        let from_ms = parts.first().map_or(0, |part| server_ms(part, from));
        let until_ms = parts.last().map_or(0, |part| server_ms(part, until));
        Self { parts, from_ms, until_ms, damage }
    }

    /// Where the player starts. `None` if that time isn't kept.
    fn position_of(&self, at: Option<DateTime<Utc>>) -> Option<Duration> {
        let Some(at) = at else { return self.parts.first().map(|_| Duration::ZERO) };
        let distance = |part: &&Rc<Part>| (part.first.wall - at).max(at - part.last.wall);
        let part = self.parts.iter().min_by_key(distance).filter(|part| distance(part) <= NEAR)?;
        Some(Duration::from_millis(server_ms(part, at).saturating_sub(self.from_ms)))
    }

    fn hand_out(&self, connect: &Connect, args: &HistoryArgs, position: Duration) -> Outcome {
        let newest = &self.parts[self.parts.len() - 1];
        let mut about = newest.about.clone();
        // The screen's clock is the one by which `--at` was read.
        if let Some(members) = about.as_object_mut() {
            let offset_s = newest.first.wall.with_timezone(&Local).offset().local_minus_utc();
            members.insert("utc_offset_s".to_owned(), offset_s.into());
        }
        let events = Replay::new(&self.parts, self.from_ms..=self.until_ms);
        if let Some(path) = &args.output {
            return save(path, &about, events);
        }
        if !io::stdout().is_terminal() {
            return Err(Failure::usage(
                "the player needs a terminal; use ssh -t, or write a recording with -o FILE or -o -",
            ));
        }
        let end = Duration::from_millis(self.until_ms.saturating_sub(self.from_ms));
        let mut player = Player::of_events(about, events, end, &[], Instant::now())?;
        player.jump(position);
        play(connect, player, &args.appearance)
    }
}

/// The server's clock at the moment of this part that's nearest to `wall`.
fn server_ms(part: &Part, wall: DateTime<Utc>) -> u64 {
    if wall >= part.last.wall {
        return part.last.mono_ms;
    }
    part.first.mono_ms.saturating_add((wall - part.first.wall).num_milliseconds().try_into().unwrap_or(0))
}

fn save(path: &Path, about: &Value, mut events: Replay) -> Outcome {
    let mut write = |out: Box<dyn Write>| {
        let mut writer = Writer::new(BufWriter::new(out), about)?;
        events.try_for_each(|event| writer.write(&event))
    };
    let written = match path == Path::new("-") {
        true => write(Box::new(io::stdout().lock())),
        false => create_file(path, 0o600, false).and_then(|file| write(Box::new(file))),
    };
    let why = match written {
        Err(e) if e.kind() == ErrorKind::AlreadyExists => {
            "the file exists already; choose another name".to_owned()
        }
        Err(e) if e.kind() != ErrorKind::BrokenPipe => e.to_string(),
        _ => return Ok(()),
    };
    Err(Failure::failed(format!("can't write {}: {why}", path.display())))
}

fn readable(file: &StoredFile) -> Option<Part> {
    Part::read(file).ok().flatten()
}

fn advice(source: &Source) -> String {
    let parts = Vec::from_iter(source.shelf.neighbours().iter().filter_map(readable));
    let others = Vec::from_iter(parts.iter().filter_map(|part| part.about["target"].as_str()));
    if others.is_empty() {
        return "`pgwake metrics` keeps one if its configuration has a folder under [history]".to_owned();
    }
    format!("it has {}, so name that host, port and database", others.join(" and "))
}

/// Says that `at`, or the last hour, isn't kept, and what is.
fn describe_kept(files: &[StoredFile], at: Option<DateTime<Utc>>) -> String {
    let clock = |at: DateTime<Utc>| at.with_timezone(&Local).format("%Y-%m-%d %H:%M:%S");
    let wanted = at.map_or_else(|| "the last hour".to_owned(), |at| clock(at).to_string());
    let Some((first, last)) = files.iter().find_map(readable).zip(files.iter().rev().find_map(readable))
    else {
        return format!("the history doesn't have {wanted}, and none of its files can be read");
    };
    let mut text = format!(
        "the history doesn't have {wanted}; it goes from {} to {}",
        clock(first.first.wall),
        clock(last.last.wall)
    );
    let (earlier, later) = files.split_at(files.partition_point(|file| Some(file.began) <= at));
    if let Some((before, after)) =
        earlier.iter().rev().find_map(readable).zip(later.iter().find_map(readable))
    {
        text += &format!(", with a gap from {} to {}", clock(before.last.wall), clock(after.first.wall));
    }
    text
}
