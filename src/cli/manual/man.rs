//! `pgwake man`: manual pages, generated from the definitions of the arguments.

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::{Args, CommandFactory};

use crate::cli::{Cli, Failure, Outcome, print, with_usable_options};
use crate::config::create_file;
use crate::model::VERSION;
use crate::text::clean;

#[derive(Debug, Args)]
pub struct ManArgs {
    /// Name of a command, such as work or job-retry [default: the page of pgwake itself].
    #[arg(value_name = "COMMAND")]
    pub name: Option<String>,
    /// Write all pages into this folder, one file per command.
    #[arg(long, value_name = "DIR", conflicts_with = "name")]
    pub to: Option<PathBuf>,
}

/// A manual page's name without the section number, such as `pgwake-work`, and its roff source.
type Page = (String, String);

pub(in crate::cli) fn run(args: &ManArgs) -> Outcome {
    let program = with_usable_options(Cli::command());
    let pages: Vec<Page> = with_commands(&program).into_iter().map(page).collect::<Result<_, _>>()?;
    if let Some(folder) = &args.to {
        return write(folder, &pages);
    }
    let wanted = args.name.as_ref().map_or_else(|| "pgwake".to_owned(), |name| format!("pgwake-{name}"));
    let Some((_, text)) = pages.iter().find(|(name, _)| *name == wanted) else {
        let known: Vec<&str> = pages.iter().filter_map(|(name, _)| name.strip_prefix("pgwake-")).collect();
        let name = clean(wanted.trim_start_matches("pgwake-"));
        return Err(Failure::usage(format!(
            "there is no command {name}; the commands are {}",
            known.join(", ")
        )));
    };
    print(text)
}

fn write(folder: &Path, pages: &[Page]) -> Outcome {
    let failed = |path: &Path, e: std::io::Error| Failure::failed(format!("{}: {e}", path.display()));
    std::fs::create_dir_all(folder).map_err(|e| failed(folder, e))?;
    for (name, text) in pages {
        let path = folder.join(format!("{name}.1"));
        create_file(&path, 0o644, true)
            .and_then(|mut file| file.write_all(text.as_bytes()))
            .map_err(|e| failed(&path, e))?;
    }
    print(&format!("{} pages written to {}\n", pages.len(), folder.display()))
}

/// `command` and all its subcommands, recursively.
fn with_commands(command: &clap::Command) -> Vec<clap::Command> {
    let below = command.get_subcommands().flat_map(with_commands);
    std::iter::once(command.clone()).chain(below).collect()
}

fn page(command: clap::Command) -> Result<Page, Failure> {
    let name = command.get_display_name().unwrap_or_else(|| command.get_name()).to_owned();
    let man = clap_mangen::Man::new(command).source(format!("pgwake {VERSION}")).manual("pgwake");
    let mut text = Vec::new();
    man.render(&mut text)?;
    // Write non-ASCII characters as roff escapes, because man page viewers guess the encoding.
    let one = |c: char| if c.is_ascii() { c.to_string() } else { format!("\\[u{:04X}]", u32::from(c)) };
    Ok((name, String::from_utf8_lossy(&text).chars().map(one).collect()))
}
