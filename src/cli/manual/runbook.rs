//! `pgwake runbook`: prints what to do about an alert.

use clap::Args;

use crate::cli::{Connect, Failure, Outcome, print, settings};
use crate::diagnosis::FINDINGS;
use crate::diagnosis::runbook::document;
use crate::text::clean;

#[derive(Debug, Args)]
pub struct RunbookArgs {
    /// Name of an alert, such as no-worker [default: all alerts].
    pub name: Option<String>,
}

pub(in crate::cli) fn run(connect: &Connect, args: &RunbookArgs) -> Outcome {
    let keys = settings::load(connect)?.settings.keys;
    let Some(name) = &args.name else { return print(&document(&keys)) };
    let Some(alert) = FINDINGS.iter().find(|a| a.name == name) else {
        let known: Vec<&str> = FINDINGS.iter().map(|a| a.name).collect();
        let name = clean(name);
        return Err(Failure::usage(format!(
            "there is no alert {name}; the alerts are {}",
            known.join(", ")
        )));
    };
    print(&alert.markdown(&keys))
}
