//! `pgwake runbook`: prints what to do about an alert.

use clap::Args;

use super::{Connect, Failure, Outcome, print, settings};
use crate::diagnosis::runbook::document;
use crate::diagnosis::{FINDINGS, find};
use crate::text::clean;

#[derive(Debug, Args)]
pub struct RunbookArgs {
    /// Name of an alert, such as no-worker [default: all alerts].
    pub name: Option<String>,
}

/// Earlier names of alerts, which the annotations of alert rules may use.
const OLD_NAMES: [(&str, &str); 4] = [
    ("claim-success", "claims-empty"),
    ("queue-full", "notify-queue-fills"),
    ("queue-usage", "notify-queue-grows"),
    ("recovery", "reconnect-slow"),
];

pub(super) fn run(connect: &Connect, args: &RunbookArgs) -> Outcome {
    let keys = settings::load(connect)?.settings.keys;
    let Some(name) = &args.name else { return print(&document(&keys)) };
    let name = OLD_NAMES.iter().find(|(old, _)| old == name).map_or(name.as_str(), |(_, new)| new);
    let Some((_, alert)) = find(name) else {
        let known: Vec<&str> = FINDINGS.iter().map(|a| a.name).collect();
        let name = clean(name);
        return Err(Failure::usage(format!(
            "there is no alert {name}; the alerts are {}",
            known.join(", ")
        )));
    };
    print(&alert.markdown(&keys))
}
