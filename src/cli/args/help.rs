//! The layout of `pgwake --help`: examples first, then the commands in groups.

use clap::Command;

const EXAMPLES: &str = "\
Examples:
  pgwake postgres://me@db-1/shop   Open the dashboard for a database
  pgwake status shop               Print whether work gets done, and if not, why
  pgwake demo                      Try it on a throwaway server
";

struct Group {
    heading: &'static str,
    commands: &'static [&'static str],
}

/// The last group gets all other commands.
const GROUPS: [Group; 5] = [
    Group { heading: "Commands for an incident", commands: &["status", "job", "doctor", "runbook"] },
    Group { heading: "Monitoring", commands: &["check", "metrics"] },
    Group { heading: "Learning and showing", commands: &["demo", "tour", "drill", "replay", "screenshot"] },
    Group { heading: "Running jobs", commands: &["migrate", "enqueue", "work"] },
    Group { heading: "Setup", commands: &[] },
];

/// clap has one heading for all commands, so each group is rendered as a program of its own.
pub(super) fn grouped(program: &Command) -> Command {
    let mut rest: Vec<&Command> =
        program.get_subcommands().filter(|command| !command.is_hide_set()).collect();
    let width = rest.iter().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut template = format!("{{about}}\n\n{EXAMPLES}\n{{usage-heading}} {{usage}} [COMMAND]\n");
    for Group { heading, commands } in GROUPS {
        let mut list = Command::new("pgwake").disable_help_subcommand(true).help_template("{subcommands}");
        let mut members: Vec<&Command> =
            commands.iter().filter_map(|name| program.find_subcommand(name)).collect();
        rest.retain(|command| !commands.contains(&command.get_name()));
        if commands.is_empty() {
            members.append(&mut rest);
        }
        for command in members {
            let about = command.get_about().cloned().unwrap_or_default();
            list = list.subcommand(Command::new(format!("{:width$}", command.get_name())).about(about));
        }
        template += &format!("\n{heading}:\n{}", list.render_help());
    }
    template += "\n{all-args}{after-help}";
    program.clone().mut_subcommands(|command| command.hide(true)).help_template(template)
}
