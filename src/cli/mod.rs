//! The command line. Each command has one file, which wires together modules from the lower layers.

mod args;
mod config;
mod dashboard;
mod demo;
mod doctor;
mod enqueue;
mod failure;
mod first_contact;
mod fleet;
mod guesses;
mod handler;
mod history;
mod job;
mod logging;
mod manual;
mod migrate;
mod opening;
mod options;
mod output;
mod plain_words;
mod profile;
mod runtime;
mod screen;
mod shell_line;
mod signals;
mod unnamed_queue;
mod watch;
mod work;
mod worker_status;

use std::process::ExitCode;

use clap::error::ErrorKind;

use crate::diagnosis::Level;
use crate::diagnosis::check::line;
use args::{Connect, with_usable_options};
use demo::drill;
use failure::{Failure, Outcome};
use logging::print_err;
use manual::{completions, man, runbook};
use opening::{connect_lister, connect_reader, open_queues, open_queues_to_change, open_sampler};
use options::{Options, database_url, known_profiles, load_profile, settings, trust};
use output::{print, print_to_reader, print_warnings};
use runtime::{block_on, run_to_end, runtime};
#[cfg(feature = "internals")]
pub use screen::event_loop;
use screen::{replay, tour};
use watch::{check, metrics, status};
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) use {
    args::{Cli, Command, one_line},
    screen::screenshot,
};

pub fn main() -> ExitCode {
    let read = Cli::read(std::env::args_os()).and_then(|cli| match plain_words::as_option(&cli) {
        Some(option) => Cli::read(["pgwake".into(), option.into()]),
        None => Ok(cli),
    });
    let outcome = match read {
        Ok(cli) if cli.command.is_none() => {
            let has_word = cli.conninfo.as_ref().is_some_and(|text| !text.contains(['=', ':', '@']));
            trust::run_and_ask(cli).map_err(|failure| plain_words::suggest_command(failure, has_word))
        }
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
    crate::postgres::on_plain_text(output::warn_when_visible);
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
            fleet::screen::run(connect, cli.conninfo, &cli.fleet, &cli.dashboard)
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
        Some(Command::Check(args)) => block_on(check::run(connect, args)),
        Some(Command::Doctor(args)) => block_on(doctor::run(connect, args)),
        Some(Command::Metrics(args)) => block_on(metrics::run(connect, args)),
        Some(Command::History(args)) => history::command::run(connect, &args),
        Some(Command::Drill(args)) => drill::run(connect, args),
        Some(Command::Replay(args)) => replay::run(connect, &args),
        Some(Command::Profile(args)) => block_on(profile::run(connect, args)),
        Some(Command::Runbook(args)) => runbook::run(connect, &args),
        Some(Command::Screenshot(args)) => screenshot::run(&args, settings::all_themes(connect)),
        Some(Command::Completions(args)) => completions::run(&args),
        Some(Command::Man(args)) => man::run(&args),
    }
}
