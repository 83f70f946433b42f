//! Parses the command line. Error messages never echo a password.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, CommandFactory, FromArgMatches};

use super::help::{Length, laid_out};
use super::{Cli, pipe};
use crate::cli::guesses;
use crate::text::{holds_secret, most_similar, without_secrets};

/// Arguments in which a password is fine: connection strings, the payload and key of a job, and the worker's command.
const MAY_HOLD_SECRET: [&str; 6] = ["conninfo", "dbname", "listen", "payload", "key", "command"];

const MISPLACED: &str =
    "an argument that isn't a connection string contains a password; give the connection string with -d";

const TOO_MANY: &str = "one argument too many, or a mistyped command; commands with arguments of their own take the database with -d";

const ONLY_LISTS_FIND: &str = "only a list has --find and --since: pgwake job --find TEXT";

pub(in crate::cli) const MAIN_COMMANDS: &str = "a bare word is a database; the commands are status, job, doctor, work and others, as pgwake --help lists them";

/// Advice that says all, so that the help isn't mentioned.
const ADVICE: ErrorKind = ErrorKind::Format;

impl Cli {
    /// Parses the command line. As usual with clap, `--help` and `--version` are returned as errors.
    pub fn read(args: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let mut args: Vec<OsString> = args.into_iter().collect();
        let has_trailing_h =
            !args.iter().any(|arg| arg == "--") && args.last().is_some_and(|arg| arg == "-h");
        // `-h` takes a host, but a trailing `-h` means that the user wants help.
        if has_trailing_h {
            args.pop();
            args.push("-?".into());
        }
        if args.get(1..) == Some(&["help".into(), "all".into()]) {
            args.truncate(1);
            args.push("--help".into());
            return Self::from_arg_matches(
                &laid_out(Self::command(), Length::All).try_get_matches_from(args)?,
            );
        }
        // `help` alone, or with options, may be a database.
        if args.get(1).is_some_and(|arg| arg == "help") && args.get(2).is_some_and(is_word) {
            args.remove(1);
            if Self::command().find_subcommand(&args[1]).is_none() || meant_command(&args).is_some() {
                return Err(suggesting(
                    clap::Error::raw(ErrorKind::InvalidSubcommand, "there is no such command"),
                    &args,
                ));
            }
            args.push("--help".into());
        }
        let mut command = Self::command();
        let matches = match command.try_get_matches_from_mut(&args) {
            Ok(matches) => matches,
            Err(error) if error.kind() == ErrorKind::DisplayHelp => {
                let length = if args.iter().any(|arg| arg == "-?") { Length::Short } else { Length::Long };
                return Err(laid_out(Self::command(), length)
                    .try_get_matches_from(args)
                    .err()
                    .unwrap_or(error));
            }
            Err(error) => {
                return match with_option_for_word(&args) {
                    Some(args) => Self::read(args),
                    None => Err(about_option(&error, &args)
                        .unwrap_or_else(|| suggesting(without_values(error), &args))),
                };
            }
        };
        if has_misplaced_secret(&matches) {
            return Err(clap::Error::raw(ErrorKind::ValueValidation, MISPLACED));
        }
        if let Some(error) = find_ignored(&command, &matches) {
            return Err(error);
        }
        Self::from_arg_matches(&matches)
    }

    /// Whether the command is `check`, in a command line that may have mistakes.
    pub(in crate::cli) fn is_check(args: &[OsString]) -> bool {
        let program = Self::command();
        let is_command = |pair: &&[OsString]| {
            !takes_value(&program, &pair[0]) && program.find_subcommand(&pair[1]).is_some()
        };
        args.windows(2).find(is_command).is_some_and(|pair| pair[1] == "check")
    }
}

/// Turns `job find failed mail` into `job --find "failed mail"`. As commands, such words would hide types of jobs.
fn with_option_for_word(args: &[OsString]) -> Option<Vec<OsString>> {
    let at = args.iter().position(|arg| arg == "job")? + 1;
    let (word, mut rest) = args[at..].split_first()?;
    let option = match word.to_str()? {
        word @ ("list" | "types") => format!("--{word}"),
        "find" | "search" => {
            let words: Vec<_> =
                rest.iter().take_while(|arg| is_word(arg)).map(|arg| arg.to_string_lossy()).collect();
            rest = &rest[words.len()..];
            format!("--find={}", words.join(" "))
        }
        _ => return None,
    };
    Some([&args[..at], &[option.into()], rest].concat())
}

fn is_word(arg: &OsString) -> bool {
    !arg.to_string_lossy().starts_with('-')
}

fn takes_value(command: &Command, word: &OsString) -> bool {
    let is_it = |arg: &Arg| {
        arg.get_long().is_some_and(|long| *word == *format!("--{long}"))
            || arg.get_short().is_some_and(|short| *word == *format!("-{short}"))
    };
    command.get_arguments().any(|arg| arg.get_action().takes_values() && is_it(arg))
}

/// What to type, if the first word that's no command is one of other tools, or resembles one: `did you mean pgwake status?`
pub(in crate::cli) fn meant_command(args: &[OsString]) -> Option<String> {
    let program = Cli::command();
    let (mut command, mut path) = (&program, "pgwake".to_owned());
    for (at, word) in args.iter().enumerate().skip(1) {
        if !is_word(word) || takes_value(&program, &args[at - 1]) || args[at - 1] == "--password" {
            continue;
        }
        if let Some(below) = command.find_subcommand(word) {
            command = below;
            path += &format!(" {}", below.get_name());
            continue;
        }
        let word = word.to_str().filter(|_| command.has_subcommands())?;
        let rest = args[at + 1..].iter().map(|arg| arg.to_string_lossy().into_owned());
        if matches!(command.get_name(), "pgwake" | "job")
            && let Some(advice) = guesses::about_command(word, &Vec::from_iter(rest))
        {
            return Some(advice);
        }
        let own_words = ["help", "version"].into_iter().filter(|_| command.get_name() == "pgwake");
        let names = command.get_subcommands().map(Command::get_name).chain(own_words);
        let meant = most_similar(word, names).filter(|name| *name != word)?;
        return Some(format!("did you mean {path} {meant}?"));
    }
    None
}

fn suggesting(error: clap::Error, args: &[OsString]) -> clap::Error {
    let may_be_command = matches!(error.kind(), ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand);
    match meant_command(args).filter(|_| may_be_command) {
        Some(advice) => clap::Error::raw(ADVICE, format!("there is no such command; {advice}")),
        None => error,
    }
}

/// What to type in place of an option that this command doesn't have.
fn about_option(error: &clap::Error, args: &[OsString]) -> Option<clap::Error> {
    let (ErrorKind::UnknownArgument, Some(ContextValue::String(option))) =
        (error.kind(), error.get(ContextKind::InvalidArg))
    else {
        return None;
    };
    if meant_command(args).is_some() {
        return None;
    }
    let advice = if option.strip_prefix("--").is_some_and(|name| pipe::OF_LISTS.contains(&name)) {
        pipe::advice(args).unwrap_or_else(|| ONLY_LISTS_FIND.to_owned())
    } else {
        format!("there is no option {option} here; {}", guesses::about_option(option)?)
    };
    Some(clap::Error::raw(ADVICE, advice))
}

/// Finds a dashboard argument in front of a subcommand. clap accepts the argument, but the subcommand would ignore it
/// and might use the wrong database, or write despite `--read-only`.
fn find_ignored(command: &Command, matches: &ArgMatches) -> Option<clap::Error> {
    let (name, inner) = matches.subcommand()?;
    let is_given = |arg: &&Arg| {
        !arg.is_global_set()
            && matches.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine)
    };
    let Some(arg) = command.get_arguments().find(is_given) else {
        return find_ignored(command.find_subcommand(name)?, inner);
    };
    let text = format!(
        "{arg} doesn't apply to {name} here: put options of {name} after it, and name the database with -d"
    );
    Some(clap::Error::raw(ErrorKind::ArgumentConflict, text))
}

fn has_misplaced_secret(matches: &ArgMatches) -> bool {
    let is_misplaced = |id: &str| {
        let mut values = matches.get_raw(id).into_iter().flatten().map(|value| value.to_string_lossy());
        values.any(|value| match id {
            // Free text can resemble `user:password@host`: a colon and, some words later, an email address.
            "reason" => without_secrets(&value) != value,
            "find" if !value.contains("://") => holds_secret(&value.replace('@', " ")),
            _ => holds_secret(&value),
        })
    };
    let mut ids = matches.ids().map(clap::Id::as_str).filter(|id| !MAY_HOLD_SECRET.contains(id));
    ids.any(is_misplaced) || matches.subcommand().is_some_and(|(_, inner)| has_misplaced_secret(inner))
}

/// Removes values that may be passwords from an error, as in `--password secret`.
fn without_values(mut error: clap::Error) -> clap::Error {
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => text.as_str(),
        _ => "",
    };
    let is_option = text(ContextKind::InvalidArg).starts_with('-');
    match error.kind() {
        ErrorKind::UnknownArgument if is_option => {}
        ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand => {
            return clap::Error::raw(error.kind(), TOO_MANY);
        }
        _ if holds_secret(text(ContextKind::InvalidValue)) => {
            return clap::Error::raw(error.kind(), MISPLACED);
        }
        ErrorKind::TooManyValues => {
            error.insert(ContextKind::InvalidValue, ContextValue::String("…".to_owned()));
        }
        _ => {}
    }
    error
}

pub fn one_line(error: &clap::Error) -> String {
    let mut parts = Vec::new();
    for line in error.to_string().lines().map(str::trim) {
        if line.starts_with("Usage:") || line.starts_with("For more information") {
            break;
        }
        if !line.is_empty() {
            parts.push(line.strip_prefix("error: ").unwrap_or(line).trim_start_matches("tip: ").to_owned());
        }
    }
    let text = parts.join("; ").replace(":; ", ": ");
    if error.kind() == ADVICE || text.ends_with('?') { text } else { format!("{text}; see pgwake --help") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(line: &str) -> String {
        one_line(&Cli::read(format!("pgwake {line}").split(' ').map(OsString::from)).unwrap_err())
    }

    #[test]
    fn a_wrong_guess_names_what_to_type() {
        for (line, wanted) in [
            ("search 4711", "pgwake job --find 4711"),
            ("-d shop find failed mail", "pgwake job --find 'failed mail'"),
            ("search postgres://me:secret@db-1/shop", "pgwake job --find TEXT"),
            ("drain outbox", "pgwake work --queue outbox -- COMMAND"),
            ("release 7 --live -d shop", "to change jobs: pgwake job release 7 --live -d shop"),
            ("leases --json", "pgwake job leases --json"),
            ("retry 7 -d postgres://me:secret@db-1/shop", "pgwake job retry"),
            ("release --stuck", "pgwake job release --live --worker NAME"),
            ("why 7", "pgwake job 7"),
            ("job release --holder w1", "--worker NAME"),
            ("job release --stuck", "pgwake job release --live --worker NAME"),
            ("jobs --failed --since 1h", "pgwake job --list --state failed --since 1h"),
            ("list mail --status done", "pgwake job --list --find mail --state done"),
            ("list --password secret", "pgwake job --list"),
            ("job cancel 7", "pgwake job give-up 7"),
            ("show 7 --json", "pgwake job 7"),
            ("job retry --failed", "--state failed"),
            ("status --find 7", "pgwake job --find TEXT"),
        ] {
            assert!(refusal(line).ends_with(wanted), "{line}: {}", refusal(line));
        }
    }

    #[test]
    fn an_action_with_an_option_of_lists_gets_its_pipe() {
        for (line, list, action) in [
            (
                "job retry --queue mail --find timeout --yes",
                "--find timeout --state failed --queue mail",
                "retry - --yes --queue mail",
            ),
            (
                "job retry --since 1h --type mail",
                "--since 1h --state failed --type mail",
                "retry - --dry-run",
            ),
            (
                "job give-up --find order=7 --since 1h --dry-run",
                "--find 'waiting order=7' --added-since 1h",
                "give-up - --dry-run",
            ),
            ("job give-up --find ready mail --dry-run", "--find 'ready mail'", "give-up - --dry-run"),
            ("job release --find mail --dry-run", "--find mail --expired", "release - --dry-run"),
        ] {
            let pipe = format!(": pgwake job {list} --ids | pgwake job {action}");
            assert!(refusal(line).ends_with(&pipe), "{line}: {}", refusal(line));
        }
        assert!(!refusal("job retry --find 7 -d postgres://me:secret@db-1/shop").contains("secret"));
    }
}
