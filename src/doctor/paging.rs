//! Says what pgwake can't page for on a queue, and what would change that.

use crate::model::{Check, JobState, OnFailure, Standing, Ways};
use crate::postgres::{Error, Session};
use crate::queue::profile::Profile;
use crate::queue::{Fact, Queue};
use crate::sampler::unknown_tables::{Guessed, KnownQueues, guess_beside};
use crate::text::{clean, quote_shell};

const CHECK: &str = "paging";

struct Gap {
    /// Completes "can't page for".
    what: &'static str,
    why: String,
    fix: &'static str,
}

/// Empty if the table records all that a page needs. A library's table can't be changed, so its gaps are no warnings.
pub(super) fn gaps(queue: &Queue) -> Vec<Check> {
    let ways = queue.ways();
    let standing = if queue.profile().is_hand_written() || ways.zone_doubt.is_some() {
        Standing::Warn
    } else {
        Standing::Pass
    };
    let mut checks = Vec::new();
    for Gap { what, why, fix } in
        [of_waiting_jobs(queue, &ways), of_failures(queue, &ways)].into_iter().flatten()
    {
        checks
            .push(Check::new(CHECK, standing, clean(&format!("can't page for {what}: {why}"))).advice(fix));
    }
    checks
}

fn of_waiting_jobs(queue: &Queue, ways: &Ways) -> Option<Gap> {
    if let Some(why) = queue.lack_of(Fact::Jobs(JobState::Ready)) {
        let fix = "say in the profile which rows wait";
        return Some(Gap { what: "stopped workers or late jobs", why: why.to_owned(), fix });
    }
    if let Some(why) = &ways.zone_doubt {
        return Some(Gap {
            what: "late jobs in time",
            why: why.clone(),
            fix: "set the zone of the table's times",
        });
    }
    Some(Gap {
        what: "stopped workers or late jobs in one check, and the exporter counts a wait only from its own start",
        why: queue.lack_of(Fact::Due)?.to_owned(),
        fix: match queue.profile().is_hand_written() {
            true => {
                "add a column such as `created_at timestamptz default now()`, and name it in the profile"
            }
            false => "page on pgwake metrics, and keep it running",
        },
    })
}

fn of_failures(queue: &Queue, ways: &Ways) -> Option<Gap> {
    const IN_APPLICATION: &str = "alert on the errors in the workers' log";
    let is_unmarked = ways.lack_of_failures.is_some() && ways.unrecorded.attempts && ways.unrecorded.errors;
    if is_unmarked || ways.lacks_attempts || ways.on_failure() == OnFailure::Waits {
        return Some(Gap {
            what: "failing jobs, unless they pile up",
            why: "the table doesn't record that an attempt has failed".to_owned(),
            fix: match queue.profile().is_hand_written() {
                true => {
                    "let the workers count attempts or store the error in a column, and name it in the profile"
                }
                false => IN_APPLICATION,
            },
        });
    }
    if ways.hides_retries {
        let why = "they look like successes".to_owned();
        return Some(Gap { what: "failures that are retried as new jobs", why, fix: IN_APPLICATION });
    }
    if queue.lack_of(Fact::Jobs(JobState::Done)).is_none() || queue.may_date_successes(None) {
        return None;
    }
    Some(Gap {
        what: "a rare type that always fails, or in one check for any failing jobs",
        why: "the table keeps no successes".to_owned(),
        fix: match queue.profile().is_hand_written() {
            true => {
                "keep finished jobs for a while, with the time of their end, and page on pgwake metrics"
            }
            false => "page on pgwake metrics, and alert on the errors in the workers' log",
        },
    })
}

/// A finding for each table that watchers find beside the `known` queues.
pub(super) async fn guessed_tables(
    session: &Session,
    known: &KnownQueues,
    profiles: &[Profile],
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    let Guessed { profiles, tables } = Box::pin(guess_beside(session, known, profiles)).await?;
    for profile in profiles {
        let table = quote_shell(&profile.typed_table());
        let check =
            Check::warn(CHECK, "can't page for anything: the table has no profile, and a guess only warns")
                .advice(format!("check and save its profile: pgwake profile suggest {table}"));
        checks.push(Check { queue: Some(profile.name), ..check });
    }
    // Without any known queue, that's the finding.
    for (table, why) in tables.unread.iter().filter(|_| !known.open.is_empty()) {
        let text = format!("can't page for {table}: it looks like a queue, but can't be read: {why}");
        checks.push(
            Check::warn(CHECK, text)
                .advice(format!("to see what it takes: pgwake doctor --table {}", quote_shell(table))),
        );
    }
    Ok(checks)
}
