//! Commands and flags, exit codes, and the environment variables that a job's command gets.

use clap::{Arg, Command, CommandFactory};
use pgwake::cli::Cli;

use super::list::{Lines, assert_listed};
use super::stored::{migrated, side_by_side, succeed};
use crate::program::run;

#[test]
fn commands_and_flags_are_listed() {
    let mut lines = Lines::new();
    describe_command("pgwake", &Cli::command(), &mut lines);
    assert_listed("commands", &lines);
}

/// Describes hidden commands and flags, too. A global flag is listed once, at the command that declares it.
fn describe_command(path: &str, command: &Command, lines: &mut Lines) {
    lines.insert(path.to_owned());
    if command.get_version().is_some() {
        lines.extend(["--version", "-V"].map(|flag| format!("{path} {flag}")));
    }
    for flag in command.get_arguments().filter(|arg| !arg.is_positional()) {
        let longs = flag.get_long().into_iter().chain(flag.get_all_aliases().unwrap_or_default());
        let shorts = flag.get_short().into_iter().chain(flag.get_all_short_aliases().unwrap_or_default());
        for name in longs.map(|long| format!("--{long}")).chain(shorts.map(|short| format!("-{short}"))) {
            describe_argument(&format!("{path} {name}"), flag, lines);
        }
    }
    for (number, argument) in (1..).zip(command.get_positionals()) {
        describe_argument(&format!("{path} <argument {number}>"), argument, lines);
    }
    for inner in command.get_subcommands() {
        describe_command(&format!("{path} {}", inner.get_name()), inner, lines);
        for alias in inner.get_all_aliases() {
            lines.insert(format!("{path} {alias}: the same as {}", inner.get_name()));
        }
    }
}

fn describe_argument(path: &str, argument: &Arg, lines: &mut Lines) {
    let takes_value = argument.get_action().takes_values();
    let traits = [
        (takes_value && !argument.is_positional(), "takes a value"),
        (matches!(argument.get_action(), clap::ArgAction::Append), "repeatable"),
        (argument.is_global_set(), "works with every command"),
    ];
    // A new argument that's required shows up as a line of its own, because it breaks existing calls.
    lines.insert(if argument.is_required_set() { format!("{path}: required") } else { path.to_owned() });
    lines.extend(traits.iter().filter(|(has, _)| *has).map(|(_, what)| format!("{path}: {what}")));
    if takes_value {
        for value in argument.get_possible_values() {
            lines.extend(value.get_name_and_aliases().map(|name| format!("{path}: accepts {name}")));
        }
    }
}

#[tokio::test]
async fn exit_codes_are_listed() {
    let db = migrated().await;
    succeed(&db, "enqueue --queue jobs greet");
    let no_server = tempfile::tempdir().unwrap();
    let no_server = format!("host={}", no_server.path().display());
    let there = db.conninfo();
    let cases = [
        ("status, whatever the queue's state", there, "status"),
        ("status without a server", &no_server, "status"),
        ("a wrong option", there, "status --no-such-option"),
        ("the dashboard without a terminal", there, "--read-only"),
        ("job, if there is no such job", there, "job 999"),
        ("check, OK", there, "check --queue outbox --warning ready=5"),
        ("check, WARNING", there, "check --queue outbox --warning ready=1:"),
        ("check, CRITICAL", there, "check --queue jobs --critical ready=0"),
        ("check without a server", &no_server, "check"),
        ("check with a wrong option", there, "check --no-such-option"),
        ("doctor without a server", &no_server, "doctor"),
    ];
    let exit_code = |(case, conninfo, command): &(&str, &str, &str)| {
        let ran = run(&[command.split(' ').collect(), vec!["-d", conninfo]].concat(), &[], "");
        format!("{case}: {}", ran.code)
    };
    let mut lines = Lines::from_iter(side_by_side(&cases, exit_code));
    // The first command says that it doesn't know the job's type.
    for (case, script) in [("if due jobs are left", "exit 76"), ("if no job is left", "true")] {
        let work = ["work", "-d", there, "--queue", "jobs", "--until-empty", "--", "sh", "-c", script];
        lines.insert(format!("work --until-empty, {case}: {}", run(&work, &[], "").code));
    }
    assert_listed("exit-codes", &lines);
}

#[tokio::test]
async fn environment_variables_are_listed() {
    let db = migrated().await;
    succeed(&db, "enqueue --queue jobs greet");
    succeed(&db, "enqueue --queue outbox --key order-7 greet");
    let folder = tempfile::tempdir().unwrap();
    let mut lines = Lines::new();
    for queue in ["jobs", "outbox"] {
        let file = folder.path().join(queue);
        let command = ["sh", "-c", "env >\"$0\"", file.to_str().unwrap()];
        let work = ["work", "-d", db.conninfo(), "--queue", queue, "--until-empty", "--"];
        let ran = run(&[&work[..], &command].concat(), &[], "");
        assert_eq!(ran.code, 0, "{ran:?}");
        let env = std::fs::read_to_string(&file).unwrap();
        lines.extend(variables(&env).map(|name| format!("a command for {queue} gets {name}")));
    }
    let help = run(&["help", "all"], &[], "").out;
    lines.extend(variables(&help).map(|name| format!("pgwake reads {name}")));
    assert_listed("environment", &lines);
}

/// The names of pgwake's variables that begin a line.
fn variables(text: &str) -> impl Iterator<Item = &str> {
    let first_words = text.lines().filter_map(|line| line.trim().split([' ', '=']).next());
    first_words.filter(|word| word.starts_with("PGWAKE_") || *word == "NO_COLOR")
}
