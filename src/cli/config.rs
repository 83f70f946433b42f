//! `pgwake config`: prints the current settings, or a commented example.

use clap::Args;

use super::options::settings;
use super::{Connect, Outcome, print};
use crate::config::Settings;
use crate::text::error::hide_secrets;
use crate::text::without_secrets;

#[derive(Debug, Args)]
pub struct ConfigArgs {
    /// Print every setting with its default and a description.
    #[arg(long)]
    pub example: bool,
}

pub(super) fn run(connect: &Connect, args: &ConfigArgs) -> Outcome {
    if args.example {
        return print(&Settings::default().to_toml());
    }
    let found = settings::load(connect)?;
    let path = found.path.map_or_else(|| "no home folder".to_owned(), |p| p.display().to_string());
    let missing = if found.exists { "" } else { " (doesn't exist, so these are the defaults)" };
    // Only the names, because targets may contain passwords.
    let names: String = found.settings.targets.iter().map(|t| format!("# target @{}\n", t.name)).collect();
    let text = found.settings.to_toml();
    let body = text.split_once("\n\n").map_or(text.as_str(), |(_, body)| body);
    // The command in `[worker]` may contain a password or a token.
    let body = hide_secrets(body);
    print(&without_secrets(&format!("# {path}{missing}\n{names}\n{body}")))
}
