//! The command line. Each command has one file, which wires together modules from the lower layers.

pub mod args;
mod check;
mod completions;
mod config;
mod dashboard;
mod database_url;
mod demo;
mod demo_fleet;
mod doctor;
mod drill;
mod enqueue;
pub mod event_loop;
mod failures;
mod first_contact;
mod fleet;
mod handler;
mod intents;
mod job;
mod keepsakes;
mod last_action;
mod leases;
mod logging;
mod man;
mod metrics;
mod migrate;
mod network;
mod operation;
mod password;
mod player;
mod profile;
mod progress_line;
mod recorder;
mod replay;
mod runbook;
pub mod screenshot;
mod settings;
mod signals;
mod source;
mod status;
mod table_guide;
mod tour;
mod trust;
mod watched;
mod work;

use std::error::Error;
use std::future::Future;
use std::process::ExitCode;
use std::time::Duration;

use clap::error::ErrorKind;

use crate::config::Target;
use crate::diagnosis::Level;
use crate::diagnosis::check::line;
use crate::postgres::{Conninfo, Options, Purpose, Session, UntrustedOwner};
use crate::queue::profile::Profile;
use crate::queue::{self, Queue, QueueError};
use crate::sampler::{self, Sampler};
pub use args::{Cli, Command, Connect, one_line};
use logging::print_err;

/// Why a command failed, in one line.
#[derive(Debug)]
pub struct Failure {
    code: u8,
    line: String,
    /// Set if the command refused to read a table because its owner isn't trusted. The user may then trust the owner.
    untrusted: Option<Box<UntrustedOwner>>,
    /// Set if the command found no queue in this database, so that pgwake can say what it has instead.
    no_queue_in: Option<Box<Conninfo>>,
    /// Whether the database can't be reached or has no queue.
    is_wrong_place: bool,
    /// Whether the server wants a password, or another one.
    wants_password: bool,
    /// What to try.
    notes: Vec<String>,
}

impl Failure {
    /// Exit code 1.
    pub fn failed(why: impl Into<Box<dyn Error>>) -> Self {
        let why = why.into();
        let causes =
            || std::iter::successors(Some(why.as_ref() as &(dyn Error + 'static)), |e| (**e).source());
        let untrusted =
            causes().find_map(|error| error.downcast_ref::<UntrustedOwner>().cloned().map(Box::new));
        let is_wrong_place = causes().any(is_about_the_place);
        Self { code: 1, untrusted, is_wrong_place, ..Self::usage(why) }
    }

    /// Ends the program with this code and prints nothing more.
    fn already_reported(code: u8) -> Self {
        Self { code, ..Self::usage("") }
    }

    /// Wrong usage, or no terminal: exit code 2.
    pub fn usage(why: impl ToString) -> Self {
        Self {
            code: 2,
            line: why.to_string(),
            untrusted: None,
            no_queue_in: None,
            is_wrong_place: false,
            wants_password: false,
            notes: Vec::new(),
        }
    }

    /// The failure to open the queues of a database.
    fn of_opening(error: QueueError, conninfo: &Conninfo) -> Self {
        let no_queue_in = matches!(error, QueueError::NoQueue(_)).then(|| Box::new(conninfo.clone()));
        let wants_password = matches!(&error, QueueError::Pg(error) if error.is_about_the_password());
        Self { no_queue_in, wants_password, ..Self::failed(error) }
    }
}

fn is_about_the_place(error: &(dyn Error + 'static)) -> bool {
    use crate::postgres::Error::Connect;
    use crate::worker::WorkerError;
    let of_queue =
        |error: &QueueError| matches!(error, QueueError::NoQueue(_) | QueueError::Pg(Connect { .. }));
    match error.downcast_ref() {
        Some(WorkerError::Queue(error)) => of_queue(error),
        Some(WorkerError::Pg(Connect { .. })) => true,
        _ => {
            error.downcast_ref().is_some_and(of_queue)
                || matches!(error.downcast_ref(), Some(Connect { .. }))
        }
    }
}

impl<E: Error + 'static> From<E> for Failure {
    fn from(why: E) -> Self {
        Self::failed(why)
    }
}

pub type Outcome = Result<(), Failure>;

pub fn main() -> ExitCode {
    let outcome = match Cli::read(std::env::args_os()) {
        Ok(cli) => trust::run_and_ask(cli),
        Err(e) if matches!(e.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) => {
            let _ = e.print();
            return ExitCode::SUCCESS;
        }
        // Monitoring systems take exit code 2 for CRITICAL, but a usage error says nothing about the queue.
        Err(e) if Cli::is_check(&Vec::from_iter(std::env::args_os())) => {
            let _ = print(&format!("{}\n", line(Level::Unknown, &one_line(&e))));
            Err(Failure::already_reported(Level::Unknown.exit_code()))
        }
        Err(e) => Err(Failure::usage(one_line(&e))),
    };
    crate::postgres::wait_for_all_sessions();
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if !failure.line.is_empty() {
                print_err(format_args!("pgwake: {}", failure.for_standard_error()));
            }
            ExitCode::from(failure.code)
        }
    }
}

fn run(cli: Cli) -> Outcome {
    logging::start();
    let url = database_url::find(&cli.connect, database_url::argument_of(&cli));
    let Some(url) = url.filter(|_| !cli.is_fleet()) else {
        return run_and_explain(cli);
    };
    // A script must not change its target.
    let only_looks = matches!(cli.command, None | Some(Command::Status(_)));
    let connect = Connect { dbname: Some(url), uses_database_url: true, ..cli.connect.clone() };
    match run_and_explain(cli) {
        Err(failure) if failure.is_wrong_place && only_looks => {
            print_err(format_args!("pgwake: {}", database_url::IS_USED));
            // Running a command consumes its arguments.
            let mut cli = Cli::read(std::env::args_os()).map_err(Failure::usage)?;
            cli.connect = connect;
            run_and_explain(cli)
        }
        outcome => outcome.map_err(database_url::mention),
    }
}

fn run_and_explain(cli: Cli) -> Outcome {
    let connect = cli.connect.clone();
    match run_command(cli) {
        Err(failure) if failure.no_queue_in.is_some() => {
            Err(run_to_end(first_contact::explain(&connect, failure))?)
        }
        outcome => outcome,
    }
}

fn run_command(cli: Cli) -> Outcome {
    let connect = &cli.connect;
    match cli.command {
        None if cli.fleet.is_given() => {
            let found = dashboard::load_settings(connect, &cli.dashboard)?;
            let selection =
                fleet::Selection::find(connect, cli.conninfo, &cli.fleet, fleet::Purpose::Screen)?;
            fleet::screen::run(connect, &cli.dashboard, &found, &selection)
        }
        None => dashboard::run(connect, cli.conninfo, &cli.dashboard),
        Some(Command::Demo(args)) => demo::run(connect, &args),
        Some(Command::Config(args)) => config::run(connect, &args),
        Some(Command::Tour(args)) => tour::run(connect, &args),
        Some(Command::Work(args)) => block_on(work::run(connect, *args)),
        Some(Command::Enqueue(args)) => block_on(enqueue::run(connect, args)),
        Some(Command::Migrate(args)) => block_on(migrate::run(connect, args)),
        Some(Command::Status(args)) => block_on(status::run(connect, args)),
        Some(Command::Job(args)) => block_on(job::run(connect, args)),
        Some(Command::OnJobs(command)) => block_on(job::run_command(connect, command)),
        Some(Command::Check(args)) => block_on(check::run(connect, args)),
        Some(Command::Doctor(args)) => block_on(doctor::run(connect, args)),
        Some(Command::Metrics(args)) => block_on(metrics::run(connect, args)),
        Some(Command::Drill(args)) => drill::run(connect, args),
        Some(Command::Replay(args)) => replay::run(connect, &args),
        Some(Command::Profile(args)) => block_on(profile::run(connect, args)),
        Some(Command::Runbook(args)) => runbook::run(connect, &args),
        Some(Command::Screenshot(args)) => screenshot::run(&args, settings::all_themes(connect)),
        Some(Command::Completions(args)) => completions::run(&args),
        Some(Command::Man(args)) => man::run(&args),
    }
}

/// Builds a single-threaded runtime, which is enough because commands mostly wait for I/O.
fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(Failure::failed)
}

/// How long runtime shutdown waits for blocking threads. Resolving an unknown host name can take many seconds.
const THREADS_END: Duration = Duration::from_millis(100);

fn block_on(command: impl Future<Output = Outcome>) -> Outcome {
    run_to_end(command)?
}

fn run_to_end<T>(run: impl Future<Output = T>) -> Result<T, Failure> {
    let runtime = runtime()?;
    let done = runtime.block_on(run);
    end_runtime(runtime);
    Ok(done)
}

fn end_runtime(runtime: tokio::runtime::Runtime) {
    runtime.block_on(crate::postgres::let_sessions_end());
    runtime.shutdown_timeout(THREADS_END);
}

/// Finds where to connect, from the options, the connection string, the target, the environment and the defaults.
/// `listen` is the address of the LISTEN session, if the command line gives one.
fn resolve_conninfo(
    connect: &Connect,
    conninfo: Option<String>,
    listen: Option<String>,
) -> Result<Conninfo, Failure> {
    let target = settings::find_target(connect, conninfo.as_deref())?;
    let mut conninfo = resolve_quietly(connect, target.as_ref(), conninfo, listen)?;
    print_warnings(&conninfo.warnings);
    password::ask_if_needed(connect, &mut conninfo)?;
    Ok(conninfo)
}

/// Does what [`resolve_conninfo`] does, but prints nothing and asks nothing.
fn resolve_quietly(
    connect: &Connect,
    target: Option<&Target>,
    conninfo: Option<String>,
    listen: Option<String>,
) -> Result<Conninfo, Failure> {
    // In `Options`, `conninfo` overrides `dbname`. So `-d` overrides the positional string, and both override a target.
    let not_a_name = |text: &String| !text.starts_with('@');
    let dbname = connect.dbname.clone().filter(not_a_name);
    let conninfo = conninfo.filter(not_a_name);
    let (dbname, conninfo) = match target {
        Some(target) => (Some(target.conninfo.clone()).filter(|c| !c.is_empty()), conninfo.or(dbname)),
        None => (conninfo, dbname),
    };
    let options = Options {
        conninfo,
        host: connect.host.clone(),
        port: connect.port.clone(),
        user: connect.user.clone(),
        dbname,
        listen: listen.or_else(|| target.and_then(|t| t.listen.clone())),
    };
    let mut conninfo =
        Conninfo::resolve(&options, &|name| std::env::var(name).ok()).map_err(Failure::usage)?;
    conninfo.trusted.named.clone_from(&connect.trust);
    conninfo.trusted.named.extend(target.into_iter().flat_map(|t| t.trust.clone()));
    conninfo.trusted.remembered = trust::load_trusted_owners();
    Ok(conninfo)
}

/// Finds where to connect, for commands that write. Fails if the target or the configuration file is read-only.
fn resolve_writable_conninfo(connect: &Connect, text: Option<String>) -> Result<Conninfo, Failure> {
    ensure_writable(connect, text.as_deref())?;
    resolve_conninfo(connect, text, None)
}

fn ensure_writable(connect: &Connect, text: Option<&str>) -> Outcome {
    match settings::find_target(connect, text)?.filter(|t| t.read_only) {
        Some(target) => Err(Failure::failed(read_only_target(&target))),
        None if settings::load(connect)?.settings.read_only => Err(Failure::failed(READ_ONLY)),
        None => Ok(()),
    }
}

const READ_ONLY: &str = "the configuration file says read_only = true";

fn read_only_target(target: &Target) -> String {
    format!("the target @{} is read-only in the configuration file", target.name)
}

/// The profiles named by `--profile` or the target. Defaults to all known profiles, opened only if their table exists.
fn choose_profiles(connect: &Connect, text: Option<&str>) -> Result<Vec<Profile>, Failure> {
    profiles_of_target(connect, settings::find_target(connect, text)?.as_ref())
}

fn profiles_of_target(connect: &Connect, target: Option<&Target>) -> Result<Vec<Profile>, Failure> {
    let of_target = target.map(|t| t.profiles.clone()).unwrap_or_default();
    let asked =
        if connect.profile.is_empty() && connect.table.is_empty() { &of_target } else { &connect.profile };
    let known = known_profiles(connect)?;
    let mut found: Vec<Profile> = asked
        .iter()
        .map(|name| match known.iter().find(|p| p.name == *name) {
            Some(profile) => Ok(Profile { optional: false, ..profile.clone() }),
            None => load_profile(name),
        })
        .collect::<Result<_, _>>()?;
    let limits = settings::load(connect)?.settings.limits;
    for table in &connect.table {
        let builtin = with_limits(queue::profile::all_builtin(), &limits);
        found.push(Profile::to_guess(table, with_limits(saved_profiles(connect)?, &limits), builtin));
    }
    if found.is_empty() {
        found = known;
    } else {
        queue::profile::add_older_releases(&mut found, &known);
    }
    set_rescue_times(&mut found, &limits)?;
    set_zones(&mut found, &limits)?;
    if let Some(queue) = &connect.queue {
        for profile in &mut found {
            if profile.library.as_ref().is_some_and(|l| l.job.queue.is_some()) {
                profile.only_queue = Some(queue.clone());
            } else if !profile.optional && profile.name != *queue && profile.usual_name() != queue {
                return Err(Failure::usage(format!(
                    "--queue: the table of profile {} doesn't hold several queues",
                    profile.name
                )));
            }
        }
        found.retain(|p| p.only_queue.is_some() || p.name == *queue || p.usual_name() == queue);
    }
    for (i, profile) in found.iter().enumerate() {
        if found[..i].iter().any(|p| p.name == profile.name) {
            return Err(Failure::usage(format!("--profile: two profiles are named {}", profile.name)));
        }
    }
    Ok(found)
}

/// Reads a profile from a file that nobody else can write: its SQL runs with the rights of the connected role.
fn load_profile(file: &str) -> Result<Profile, Failure> {
    let profile = Profile::find(file)?;
    settings::ensure_private(file.as_ref(), "its SQL would run with your rights")?;
    Ok(profile)
}

/// The profiles in the folder `profiles` next to the configuration file.
fn saved_profiles(connect: &Connect) -> Result<Vec<Profile>, Failure> {
    settings::profile_files(connect)?.iter().map(|path| load_profile(&path.display().to_string())).collect()
}

/// The built-in profiles and the saved ones. A file replaces a built-in profile of the same name.
fn known_profiles(connect: &Connect) -> Result<Vec<Profile>, Failure> {
    let mut known = crate::queue::profile::all_builtin();
    for own in saved_profiles(connect)? {
        match known.iter_mut().find(|p| p.name == own.name) {
            Some(place) => *place = own,
            // A table goes to the first profile that fits, and a file may be older than a built-in profile.
            None => known.insert(known.iter().take_while(|known| !known.is_newly_known).count(), own),
        }
    }
    for profile in &mut known {
        profile.optional = true;
    }
    Ok(known)
}

/// Profiles that may not be used at all, so that a setting that doesn't fit one is no error.
fn with_limits(mut profiles: Vec<Profile>, limits: &[crate::model::Limits]) -> Vec<Profile> {
    for limits in limits.chunks(1) {
        let _ = set_rescue_times(&mut profiles, limits);
        let _ = set_zones(&mut profiles, limits);
    }
    profiles
}

/// Applies `rescue_after` from the configuration file.
fn set_rescue_times(profiles: &mut [Profile], limits: &[crate::model::Limits]) -> Outcome {
    for limits in limits {
        let Some(seconds) = limits.rescue_after_s else { continue };
        let of_queue = profiles.iter_mut().filter(|profile| profile.usual_name() == limits.queue);
        let is_set: Vec<bool> = of_queue.map(|p| p.set_rescue_after(seconds.ceil() as u64)).collect();
        if is_set.first() == Some(&false) {
            return Err(Failure::usage(format!(
                "limits.{}.rescue_after: this queue's leases don't end after a time that can be set; remove the key",
                limits.queue
            )));
        }
    }
    Ok(())
}

/// Applies `zone` from the configuration file.
fn set_zones(profiles: &mut [Profile], limits: &[crate::model::Limits]) -> Outcome {
    for limits in limits {
        let Some(zone) = &limits.zone else { continue };
        for profile in profiles.iter_mut().filter(|profile| profile.usual_name() == limits.queue) {
            if !profile.configure_zone(zone) {
                return Err(Failure::usage(format!(
                    "limits.{}.zone: this queue's times don't depend on a zone; remove the key",
                    limits.queue
                )));
            }
        }
    }
    Ok(())
}

fn sampler_setup(connect: &Connect, text: Option<String>) -> Result<sampler::Setup, Failure> {
    let settings = settings::load(connect)?.settings;
    Ok(sampler::Setup {
        profiles: choose_profiles(connect, text.as_deref())?,
        conninfo: resolve_conninfo(connect, text, None)?,
        sampling: settings.sampling,
        thresholds: settings.thresholds,
        limits: settings.limits,
        read_only: None,
        live_profiles: None,
    })
}

async fn connect_sampler(setup: sampler::Setup) -> Result<Sampler, Failure> {
    let sampler = open_sampler(&setup).await?;
    print_warnings(&sampler.left_out());
    Ok(sampler)
}

async fn open_sampler(setup: &sampler::Setup) -> Result<Sampler, Failure> {
    let error = match Sampler::connect(setup.clone()).await {
        Ok(sampler) => return Ok(sampler),
        Err(error) => error,
    };
    let mut notes = Vec::new();
    if matches!(error, QueueError::Problem { .. })
        && let Ok(session) = Session::connect(&setup.conninfo, Purpose::Stats).await
    {
        notes = queue::release_warnings(&session, &setup.profiles).await;
    }
    Err(Failure { notes, ..Failure::of_opening(error, &setup.conninfo) })
}

/// Opens the queues of these profiles. Fails if there are none.
async fn open_queues(
    conninfo: &Conninfo,
    session: &Session,
    profiles: &[Profile],
) -> Result<Vec<Queue>, Failure> {
    let found = queue::find_queues(session, profiles, &[]).await;
    // If there's no queue, the failure names such releases.
    if !found.as_ref().is_ok_and(|found| found.queues.is_empty()) {
        print_warnings(&queue::release_warnings(session, profiles).await);
    }
    let queue::Found { queues, listing } = found?;
    print_warnings(&session.left_out());
    print_warnings(crate::model::describe_unlisted(listing.unlisted).as_slice());
    if queues.is_empty() {
        Err(Failure::of_opening(QueueError::NoQueue(crate::text::clean(&conninfo.dbname)), conninfo))
    } else {
        Ok(queues)
    }
}

fn print_warnings(lines: &[String]) {
    for line in lines {
        print_err(format_args!("pgwake: warning: {line}"));
    }
}

/// Writes to standard output. It's fine if the reader has gone away (`| head`, a closed terminal).
fn print(text: &str) -> Outcome {
    print_to_reader(text).map(drop)
}

/// Writes to standard output, and returns whether anybody still reads it.
fn print_to_reader(text: &str) -> Result<bool, Failure> {
    use std::io::Write;
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => Ok(true),
        Err(e) if e.kind() == std::io::ErrorKind::BrokenPipe || crate::tui::terminal::is_closed(&out) => {
            Ok(false)
        }
        Err(e) => Err(Failure::failed(format!("can't write to standard output: {e}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_that_hangs_does_not_keep_a_command_from_its_end() {
        let (let_go, held) = std::sync::mpsc::channel::<()>();
        let (begins, has_begun) = tokio::sync::oneshot::channel();
        let outcome = block_on(async {
            tokio::task::spawn_blocking(move || {
                begins.send(()).unwrap();
                held.recv_timeout(Duration::from_secs(60))
            });
            has_begun.await.unwrap();
            Ok(())
        });
        assert!(outcome.is_ok());
        assert!(let_go.send(()).is_ok(), "the thread still hangs");
    }
}
