//! A word in the place of a command is a database. But most people who type `help`, `version` or `stauts` mean a command.

use std::ffi::OsString;
use std::io::IsTerminal;
use std::time::Duration;

use super::args::{MAIN_COMMANDS, meant_command};
use super::{Cli, Failure, Options, run_to_end};
use crate::postgres::{Purpose, Session, Setting, Source};

/// The help waits this long for a server to say whether it has such a database, unless the user has set `connect_timeout`.
const PATIENCE: Duration = Duration::from_secs(1);

/// The option that `help` or `version` stands for, unless the dashboard can open a database of that name.
pub(super) fn as_option(cli: &Cli) -> Option<&'static str> {
    let option = match cli.conninfo.as_deref().filter(|_| cli.command.is_none())? {
        "help" => "--help",
        "version" => "--version",
        _ => return None,
    };
    (!std::io::stdout().is_terminal() || !is_database(cli)).then_some(option)
}

fn is_database(cli: &Cli) -> bool {
    if cli.connect.password {
        return true;
    }
    let found =
        Options::load(&cli.connect, cli.conninfo.clone()).and_then(|options| options.quiet_conninfo());
    let Ok(conninfo) = found else { return false };
    let is_own_limit =
        |setting: &Setting| setting.keyword == "connect_timeout" && setting.source != Source::Default;
    let patience =
        if conninfo.settings().iter().any(is_own_limit) { conninfo.connect_timeout } else { PATIENCE };
    let connects = async {
        match tokio::time::timeout(patience, Session::connect(&conninfo, Purpose::Command)).await {
            Ok(Ok(session)) => {
                session.close().await;
                true
            }
            _ => false,
        }
    };
    run_to_end(connects).unwrap_or(false)
}

/// Adds the command that may have been meant, if the word led to no database.
pub(super) fn suggest_command(mut failure: Failure, has_word: bool) -> Failure {
    let is_no_database = failure.is_wrong_place && failure.no_queue_in.is_none() && !failure.wants_password;
    if is_no_database || failure.code == 2 {
        let meant = meant_command(&Vec::<OsString>::from_iter(std::env::args_os()));
        match meant {
            // The word was a command, so the server's answer matters less.
            Some(meant) if failure.is_no_such_database => {
                failure.notes.insert(0, std::mem::replace(&mut failure.line, meant))
            }
            Some(meant) => failure.notes.push(meant),
            None if has_word && failure.is_no_such_database => failure.notes.push(MAIN_COMMANDS.to_owned()),
            None => {}
        }
    }
    failure
}
