//! `pgwake completions`: scripts for shells, generated from the definitions of the arguments.

use clap::{Args, Command, CommandFactory};
use clap_complete::{Shell, generate};

use crate::cli::{Cli, Outcome, print};
use crate::model::VERSION;

#[derive(Debug, Args)]
pub struct CompletionsArgs {
    /// Shell that will run the script.
    pub shell: Shell,
}

pub(in crate::cli) fn run(args: &CompletionsArgs) -> Outcome {
    let mut command = plain_command();
    let mut out = Vec::new();
    generate(args.shell, &mut command, "pgwake", &mut out);
    print(&String::from_utf8(out)?)
}

/// The CLI definition without two arguments that break the scripts: the positional connection string, which zsh
/// confuses with the subcommand, and `-?`, which is a glob in fish and bash.
fn plain_command() -> Command {
    let whole = Cli::command();
    let options = whole.get_opts().cloned();
    let options = options.map(|a| if a.get_short() == Some('?') { a.short(None) } else { a });
    Command::new("pgwake")
        .version(VERSION)
        .disable_help_flag(true)
        .disable_help_subcommand(true)
        .args(options)
        .subcommands(whole.get_subcommands().cloned())
}
