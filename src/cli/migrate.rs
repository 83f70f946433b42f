//! `pgwake migrate`: creates or upgrades the tables of pgwake.

use std::convert::Infallible;
use std::time::Duration;

use clap::Args;
use tokio::time::sleep;

use super::{Connect, Failure, Options, Outcome, open_queues_to_change, print, print_err};
use crate::doctor;
use crate::model::Standing;
use crate::postgres::{Conninfo, Error, Purpose, Session, sqlstate};
use crate::queue;
use crate::queue::profile::Profile;
use crate::text::{printable_sql, quote_literal};

#[derive(Debug, Args)]
pub struct MigrateArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Print the SQL instead of running it.
    #[arg(long)]
    pub print: bool,
    /// Print SQL that creates the roles pgwake_watcher and pgwake_operator with no more rights than they need.
    #[arg(long, conflicts_with = "print")]
    pub print_roles: bool,
    /// Also create an outbox of this name. To create a queue for jobs, use --queue NAME.
    #[arg(long, value_name = "NAME")]
    pub outbox: Option<String>,
    /// Also mark the queues as scratch, so that the practice handlers may run on them. They must be empty.
    #[arg(long)]
    pub scratch: bool,
}

pub(super) async fn run(connect: &Connect, args: MigrateArgs) -> Outcome {
    if args.print_roles {
        return print(queue::ROLES);
    }
    let queue = connect.queue.iter().filter(|name| !["jobs", "outbox"].contains(&name.as_str()));
    let new: Vec<(&String, bool)> =
        queue.map(|name| (name, false)).chain(args.outbox.iter().map(|name| (name, true))).collect();
    if args.print {
        let create = |(name, is_outbox): &(&String, bool)| {
            format!("select pgwake.create_queue({}, {is_outbox});\n", quote_literal(name))
        };
        return print(&(queue::migration_script() + &new.iter().map(create).collect::<String>()));
    }
    let options = Options::load_writable(connect, args.conninfo.clone())?;
    let conninfo = options.conninfo()?;
    let session = Session::connect(&conninfo, Purpose::Command).await?;
    let address = conninfo.address();
    let outcome = tokio::select! {
        outcome = queue::migrate(&session) => outcome,
        never = report_blockers(&conninfo, session.pid()) => match never {},
    };
    let outcome = outcome.map_err(|e| failure(&address, &e))?;
    if let Some(version) = outcome.recognized {
        print(&format!(
            "recognized version {version} by the tables and functions, and added it to the history\n"
        ))?;
    }
    if outcome.applied.is_empty() {
        print(&format!("schema pgwake has version {}: nothing to do\n", outcome.version))?;
    } else {
        let applied = outcome.applied.join(", ");
        print(&format!("applied {applied}: schema pgwake now has version {}\n", outcome.version))?;
    }
    for (name, is_outbox) in new {
        queue::create_queue(&session, name, is_outbox).await?;
        print(&format!("queue {name} is there: table pgwake.{name}, channel pgwake_{name}\n"))?;
    }
    report_rights(&session).await;
    if args.scratch {
        let mut chosen = options.profiles()?;
        if connect.queue.is_none() && chosen.iter().all(|p| p.optional) {
            chosen = ["jobs", "outbox"]
                .into_iter()
                .map(|name| Profile::find(name).map_err(Failure::failed))
                .collect::<Result<_, _>>()?;
        }
        for queue in open_queues_to_change(&conninfo, &session, &chosen).await? {
            queue::mark_scratch(&session, &queue).await?;
            print(&format!("queue {} is marked as scratch\n", queue.name()))?;
        }
    }
    Ok(())
}

/// Suggests another run only if this one was interrupted. Any other error would just happen again.
fn failure(address: &str, error: &Error) -> Failure {
    let was_interrupted = error.is_session_lost()
        || error.is_retryable()
        || matches!(error.sqlstate(), Some(sqlstate::LOCK_NOT_AVAILABLE | sqlstate::QUERY_CANCELED));
    let advice = match error.sqlstate() {
        _ if was_interrupted => "; run it again to continue",
        Some(sqlstate::INSUFFICIENT_PRIVILEGE) => {
            "; connect as the owner of schema pgwake, or of the database if there is no such schema"
        }
        Some(sqlstate::READ_ONLY) => "; connect to a primary that accepts writes",
        _ => "",
    };
    Failure::failed(format!("can't finish the migration of {address}: {error}{advice}"))
}

/// Warns if everybody may call the functions for workers, or the operator's role lacks rights, and prints the fix.
async fn report_rights(session: &Session) {
    let checks =
        match tokio::try_join!(doctor::check_functions(session), doctor::check_operator_role(session)) {
            Ok((functions, role)) => [functions, role].concat(),
            Err(e) => {
                return print_err(format_args!("pgwake: can't check who may call its functions: {e}"));
            }
        };
    for check in checks.into_iter().filter(|check| check.standing == Standing::Warn) {
        print_err(format_args!("pgwake: warning: {}", check.found));
        print_err(format_args!("fix: {}", check.advice.unwrap_or_default()));
        for statement in &check.sql {
            print_err(format_args!("  {}", printable_sql(statement)));
        }
    }
}

/// Periodically prints the sessions that block the migration running in backend `pid`.
async fn report_blockers(conninfo: &Conninfo, pid: i32) -> Infallible {
    loop {
        sleep(Duration::from_secs(3)).await;
        let Ok(session) = Session::connect(conninfo, Purpose::Command).await else { continue };
        while let Ok(blockers) = queue::migration_blockers(&session, pid).await {
            if blockers.is_empty() {
                // The migration waits only about a second for a lock before it backs off, so poll often.
                sleep(Duration::from_millis(500)).await;
            } else {
                print_err(format_args!("pgwake: waiting for {}", blockers.join(", ")));
                sleep(Duration::from_secs(30)).await;
            }
        }
    }
}
