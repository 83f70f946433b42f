//! A worker needs the name of its queue. Otherwise a command that's meant for one would finish the jobs of others.

use super::{Failure, Options, first_contact};
use crate::queue;
use crate::text::{clean, count, holds_secret, quote_shell, without_secrets};

/// So many queues get their command.
const NAMED: usize = 20;

pub(super) fn has_name(options: &Options) -> bool {
    let connect = &options.connect;
    connect.queue.is_some()
        || !connect.profile.is_empty()
        || !connect.table.is_empty()
        || !options.settings().handling.queues.is_empty()
        || options.target.as_ref().is_some_and(|target| !target.profiles.is_empty())
}

/// Has the user's own command for each queue that a worker can serve, as far as the database shows them.
pub(super) async fn refusal(options: &Options) -> Failure {
    let mut failure = Failure::usage(
        "a worker needs the name of its queue: give --queue or --profile, or set queues in [worker]",
    );
    match workable_queues(options).await {
        Ok(names) if names.is_empty() => {
            failure.notes.push("no queue here is ready for a worker".to_owned());
            failure.notes.push("for a table of your own, press w in the dashboard once".to_owned());
        }
        Ok(names) => {
            for name in names.iter().take(NAMED) {
                failure.notes.push(format!("for {name}: `{}`", command_for(name)));
            }
            if names.len() > NAMED {
                failure.notes.push(format!("and {} more", count((names.len() - NAMED) as u64)));
            }
        }
        Err(error) => failure.notes.push(format!("can't list the queues: {}", error.line)),
    }
    failure
}

async fn workable_queues(options: &Options) -> Result<Vec<String>, Failure> {
    let session =
        first_contact::connect(&options.conninfo()?, options.settings().sampling.probe_timeout).await?;
    let mut names = Vec::new();
    for queue in queue::open_all(&session, &options.profiles()?).await? {
        if queue.work_refusal().is_none() {
            names.push(clean(queue.name()));
        }
    }
    Ok(names)
}

/// The words of this run, because a command without one of them, such as `--type`, would take other jobs.
fn command_for(queue: &str) -> String {
    let mut words = vec!["pgwake".to_owned()];
    for word in std::env::args_os().skip(1) {
        let word = word.to_string_lossy();
        words.push(if holds_secret(&word) {
            "…".to_owned()
        } else {
            quote_shell(&clean(&without_secrets(&word)))
        });
    }
    let options_end = words.iter().position(|word| *word == quote_shell("--")).unwrap_or(words.len());
    words.insert(options_end, format!("--queue {}", quote_shell(queue)));
    words.join(" ")
}
