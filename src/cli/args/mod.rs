//! Command-line arguments. As in psql, `-h` is the host, so help is `--help` or `-?`.

mod help;
mod pipe;
mod read;
mod topics;

use std::path::PathBuf;

use clap::{ArgAction, Args, Parser, Subcommand};

use super::demo::drill;
use super::manual::{completions, man, runbook};
use super::screen::{event_loop, replay, screenshot};
use super::watch::{check, metrics, status};
use super::{config, dashboard, demo, doctor, enqueue, fleet, history, job, migrate, profile, work};

pub(super) use help::with_usable_options;
pub use read::one_line;
pub(super) use read::{MAIN_COMMANDS, meant_command};

/// A terminal dashboard for job queues kept in PostgreSQL tables.
#[derive(Debug, Parser)]
#[command(
    name = "pgwake",
    version = crate::model::BUILD,
    disable_help_flag = true,
    disable_help_subcommand = true,
    after_help = ENVIRONMENT
)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Option<Command>,
    /// Connection string, database name, or @NAME of a target in the configuration file.
    #[arg(value_name = "CONNINFO|@NAME")]
    pub conninfo: Option<String>,
    #[command(flatten, next_help_heading = "Dashboard options")]
    pub dashboard: dashboard::DashboardArgs,
    #[command(flatten, next_help_heading = None)]
    pub connect: Connect,
    #[command(flatten)]
    pub fleet: fleet::FleetArgs,
    /// Print help.
    #[arg(long, short = '?', action = ArgAction::Help, global = true, help_heading = None)]
    help: Option<bool>,
}

impl Cli {
    pub(super) fn is_fleet(&self) -> bool {
        match &self.command {
            Some(Command::Status(args)) => args.fleet.is_given(),
            Some(Command::Check(args)) => args.fleet.is_given(),
            Some(Command::Metrics(args)) => args.fleet.is_given(),
            _ => self.fleet.is_given(),
        }
    }
}

const ENVIRONMENT: &str = "\
Environment variables:
  PGHOST, PGUSER …  where to connect, as for psql
  PGWAKE_CONFIG     configuration file, unless --config is given
  PGWAKE_THEME      theme, unless --theme is given
  PGWAKE_LOG        log level, such as debug; if unset, no log file is written
  NO_COLOR          if this isn't empty, the screen has no colours";

const CONNECTION: &str = "Connection options";

/// Options that every command has.
#[derive(Clone, Debug, Default, Args)]
pub struct Connect {
    /// Server host, or the folder of a Unix socket.
    #[arg(short = 'h', long, global = true, help_heading = CONNECTION, value_name = "HOST")]
    pub host: Option<String>,
    /// Server port.
    #[arg(short, long, global = true, help_heading = CONNECTION, value_name = "PORT")]
    pub port: Option<String>,
    /// Role to connect as.
    #[arg(short = 'U', long = "username", global = true, help_heading = CONNECTION, value_name = "NAME")]
    pub user: Option<String>,
    /// Database, or a connection string.
    #[arg(short, long, global = true, help_heading = CONNECTION, value_name = "DBNAME")]
    pub dbname: Option<String>,
    /// Never ask for a password.
    #[arg(short = 'w', long, global = true, help_heading = CONNECTION, conflicts_with = "password")]
    pub no_password: bool,
    /// Ask for a password before connecting. Without this, pgwake asks only if the server wants one.
    #[arg(long, global = true, help_heading = CONNECTION)]
    pub password: bool,
    /// Queue profile: a name from `pgwake profile list` or a TOML file. Repeatable [default: every known profile whose
    /// table exists].
    #[arg(long, global = true, value_name = "NAME|FILE")]
    pub profile: Vec<String>,
    /// Watch this table. Without a saved profile for it, pgwake guesses how to read it. Repeatable.
    #[arg(long, global = true, value_name = "NAME")]
    pub table: Vec<String>,
    /// Use only this queue.
    #[arg(long, global = true, value_name = "NAME")]
    pub queue: Option<String>,
    /// Trust this owner's tables when you connect as a superuser or another powerful role. Reading them can run the owner's code with your
    /// rights. Repeatable.
    #[arg(long, global = true, help_heading = CONNECTION, value_name = "OWNER")]
    pub trust: Vec<String>,
    /// Configuration file [default: $XDG_CONFIG_HOME/pgwake/config.toml].
    #[arg(long, global = true, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Whether `dbname` came from `DATABASE_URL`.
    #[arg(skip)]
    pub uses_database_url: bool,
}

#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "a process has one")]
pub enum Command {
    /// Watch a throwaway PostgreSQL with workers. Press F to break it.
    Demo(demo::DemoArgs),
    /// Watch how a stuck queue is found and fixed. Needs no server.
    Tour(event_loop::Appearance),
    /// Run a worker, or drain a queue, with a command of yours.
    #[command(after_help = work::ENVIRONMENT)]
    Work(Box<work::WorkArgs>),
    /// Add one job, or many from standard input.
    Enqueue(enqueue::EnqueueArgs),
    /// Create or upgrade the tables of pgwake.
    Migrate(migrate::MigrateArgs),
    /// Print the current settings, or a commented example.
    Config(config::ConfigArgs),
    /// Print the state of each queue, and what is wrong.
    Status(status::StatusArgs),
    /// Find jobs, say why one doesn't run, and release or retry them.
    Job(job::JobArgs),
    /// Print one line for a monitoring system.
    #[command(after_help = "Exit code 0 is OK, 1 WARNING, 2 CRITICAL and 3 UNKNOWN.")]
    Check(check::CheckArgs),
    /// Check the server and its queues, and suggest SQL to fix them.
    #[command(
        after_help = "It checks the connection, role, pooler, schema, indexes, wake-ups and settings."
    )]
    Doctor(doctor::DoctorArgs),
    /// Serve metrics for Prometheus over HTTP.
    Metrics(metrics::MetricsArgs),
    /// Play what the exporter saw at some time. Needs no connection.
    History(history::command::HistoryArgs),
    /// Break a throwaway server, and check that no job gets lost.
    Drill(drill::DrillArgs),
    /// Play a recording on the dashboard.
    Replay(replay::ReplayArgs),
    /// Print what to do about an alert, as Markdown.
    Runbook(runbook::RunbookArgs),
    /// Draw SVG pictures from a recording.
    Screenshot(screenshot::ScreenshotArgs),
    /// List, show and check profiles, or suggest one for a table.
    Profile(profile::ProfileArgs),
    /// Print a script that completes commands and options in a shell.
    Completions(completions::CompletionsArgs),
    /// Print the manual page of pgwake or of one command.
    Man(man::ManArgs),
}
