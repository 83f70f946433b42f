//! The layout of the help: examples first. `-?` only names commands and options, so that it fits one screen.
//! The program's `--help` describes the commands, and `pgwake help all` its options, too.

use clap::Command;

use super::topics::Topic;
use crate::text::wrap;

/// The short help is for a terminal of this width.
const COLUMNS: usize = 80;

const DASHBOARD: &str = "Without a command, pgwake opens the dashboard. There, r releases stuck jobs,\nand w drains a queue. It connects as psql does, with -h, -p, -U and -d.";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Length {
    Short,
    Long,
    All,
}

struct Group {
    heading: &'static str,
    commands: &'static [&'static str],
}

/// The last group gets all other commands.
const GROUPS: [Group; 5] = [
    Group {
        heading: "Commands for an incident",
        commands: &["status", "job", "history", "doctor", "runbook"],
    },
    Group { heading: "Monitoring", commands: &["check", "metrics"] },
    Group { heading: "Learning and showing", commands: &["demo", "tour", "drill", "replay", "screenshot"] },
    Group { heading: "Running jobs", commands: &["migrate", "enqueue", "work"] },
    Group { heading: "Setup", commands: &[] },
];

/// The program with the shared options in each command, hidden where it has no use for them.
pub(in crate::cli) fn with_usable_options(mut program: Command) -> Command {
    program.build();
    hide_unused(program)
}

fn hide_unused(command: Command) -> Command {
    let topic = Topic::of(&command);
    let hide = |arg: clap::Arg| {
        let is_unused = topic.zip(arg.get_long()).is_some_and(|(topic, name)| !topic.uses(name));
        if is_unused { arg.hide(true) } else { arg }
    };
    command.mut_args(hide).mut_subcommands(hide_unused)
}

/// The program that prints the help.
pub(super) fn laid_out(program: Command, length: Length) -> Command {
    let program = with_usable_options(program).mut_subcommands(|command| lay_out_command(command, length));
    let mut template = format!("{} [COMMAND]\n", beginning(&program));
    match length {
        Length::Short => {
            template += "\n";
            for (heading, members) in grouped(&program) {
                template +=
                    &names_under(heading, members.iter().map(|command| command.get_name().to_owned()));
            }
            template += &option_names(&program, "pgwake --help, and pgwake help COMMAND for a command");
        }
        Length::Long => {
            template += &format!("\n{DASHBOARD}\n\n{}\n", command_lists(&program));
            template +=
                &option_names(&program, "pgwake help COMMAND, and pgwake help all for every option");
        }
        Length::All => {
            template += &format!("\n{DASHBOARD}\n\n{}\n{{all-args}}{{after-help}}", command_lists(&program))
        }
    }
    program.mut_subcommands(|command| command.hide(true)).help_template(template)
}

fn lay_out_command(command: Command, length: Length) -> Command {
    let mut template = format!("{}\n\n", beginning(&command));
    match length {
        Length::Short => {
            template += &names_under(
                "Commands",
                command.get_subcommands().map(|below| below.get_name().to_owned()),
            );
            template += &option_names(&command, "the same command with --help");
        }
        Length::Long | Length::All => template += "{all-args}{after-help}",
    }
    command.mut_subcommands(|below| lay_out_command(below, length)).help_template(template)
}

fn beginning(command: &Command) -> String {
    let examples = Topic::of(command).map(Topic::examples_text).unwrap_or_default();
    format!("{{about}}\n\n{examples}\n{{usage-heading}} {{usage}}")
}

fn option_names(command: &Command, more: &str) -> String {
    let shown = || command.get_arguments().filter(|arg| !arg.is_hide_set() && arg.get_id() != "help");
    let mut headings = Vec::new();
    let mut text = String::new();
    for heading in shown().map(clap::Arg::get_help_heading) {
        if !headings.contains(&heading) {
            headings.push(heading);
            let names =
                shown().filter(|arg| arg.get_help_heading() == heading).filter_map(clap::Arg::get_long);
            text += &names_under(heading.unwrap_or("Options"), names.map(|name| format!("--{name}")));
        }
    }
    format!("{text}\nFor more: {more}")
}

/// Empty if there's no name.
fn names_under(heading: &str, names: impl Iterator<Item = String>) -> String {
    let names = Vec::from_iter(names).join(" ");
    if names.is_empty() {
        return String::new();
    }
    format!("{}\n", wrap(&format!("{heading}: {names}"), COLUMNS - 2).join("\n  "))
}

fn grouped(program: &Command) -> Vec<(&'static str, Vec<&Command>)> {
    let mut rest: Vec<&Command> = program.get_subcommands().collect();
    let mut groups = Vec::new();
    for Group { heading, commands } in GROUPS {
        let mut members: Vec<&Command> =
            commands.iter().filter_map(|name| program.find_subcommand(name)).collect();
        rest.retain(|command| !commands.contains(&command.get_name()));
        if commands.is_empty() {
            members.append(&mut rest);
        }
        groups.push((heading, members));
    }
    groups
}

/// clap has one heading for all commands, so each group is rendered as a program of its own.
fn command_lists(program: &Command) -> String {
    let width = program.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut text = String::new();
    for (heading, members) in grouped(program) {
        let mut list = Command::new("pgwake").disable_help_subcommand(true).help_template("{subcommands}");
        for command in members {
            let about = command.get_about().cloned().unwrap_or_default();
            list = list.subcommand(Command::new(format!("{:width$}", command.get_name())).about(about));
        }
        text += &format!("{heading}:\n{}", list.render_help());
    }
    text
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use clap::CommandFactory;

    use super::super::Cli;
    use super::super::topics::{Example, TOPICS};
    use super::*;

    fn read(line: &str) -> Result<Cli, clap::Error> {
        Cli::read(line.split_whitespace().map(OsString::from))
    }

    /// The words that lead to each command.
    fn paths(path: &str, command: &Command) -> Vec<String> {
        let below =
            command.get_subcommands().flat_map(|it| paths(&format!("{path} {}", it.get_name()), it));
        std::iter::once(path.to_owned()).chain(below).collect()
    }

    #[test]
    fn every_help_starts_with_examples_and_the_short_one_fits_a_screen() {
        for path in paths("pgwake", &Cli::command()) {
            for flag in ["-?", "--help"] {
                let help = read(&format!("{path} {flag}")).unwrap_err().to_string();
                assert!(help.split_once("Usage:").unwrap().0.contains("Examples:\n  pgwake "), "{help}");
                let rows: usize =
                    help.lines().map(|line| line.chars().count().div_ceil(COLUMNS).max(1)).sum();
                assert!(flag == "--help" || rows <= 23, "{help}");
            }
        }
    }

    #[test]
    fn the_help_is_short_and_a_longer_one_has_every_option() {
        let help = read("pgwake --help").unwrap_err().to_string();
        let rows: usize = help.lines().map(|line| line.chars().count().div_ceil(COLUMNS).max(1)).sum();
        assert!(rows <= 50 && help.contains("job release --expired") && help.contains("Drain"), "{help}");
        let all = read("pgwake help all").unwrap_err().to_string();
        for option in
            Cli::command().get_arguments().filter(|arg| !arg.is_hide_set()).filter_map(clap::Arg::get_long)
        {
            assert!(
                all.lines().any(|line| line.starts_with("  ") && line.contains(&format!(" --{option}"))),
                "{option}"
            );
        }
        let of_job = read("pgwake job --help").unwrap_err().to_string();
        assert!(
            of_job.contains("Examples:\n  pgwake job --find") && of_job.contains("Options:\n      --find"),
            "{of_job}"
        );
    }

    #[test]
    fn every_example_is_a_valid_command_line() {
        for Example(line, _) in TOPICS.iter().flat_map(|topic| topic.examples) {
            read(&format!("pgwake {line}")).unwrap_or_else(|e| panic!("{line}: {e}"));
        }
    }

    #[test]
    fn an_option_without_use_is_accepted_and_not_listed() {
        for (command, option) in
            [("job release", "--careful"), ("job release", "--cancelled"), ("tour", "--password")]
        {
            let help = read(&format!("pgwake help {command}")).unwrap_err().to_string();
            assert!(help.contains("--config") && !help.contains(option), "{help}");
            read(&format!("pgwake {command} {option}")).unwrap();
        }
        assert!(read("pgwake job retry --help").unwrap_err().to_string().contains("--careful"));
    }

    #[test]
    fn a_mistyped_command_gets_a_suggestion() {
        for (line, meant) in [
            ("stauts shop", "status"),
            ("stauts --json", "status"),
            ("help docter", "doctor"),
            ("help job retyr", "job retry"),
            ("job relase 7", "job release"),
        ] {
            let error = read(&format!("pgwake {line}")).unwrap_err();
            assert!(
                super::super::one_line(&error).contains(&format!("did you mean pgwake {meant}?")),
                "{error}"
            );
        }
    }
}
