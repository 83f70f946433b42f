//! `DATABASE_URL`, which applications read and psql doesn't. It counts only after the default database has failed.

use crate::cli::{Cli, Command, Connect, Failure};

const VARIABLE: &str = "DATABASE_URL";
const NAME_A_PLACE: [&str; 5] = ["PGHOST", "PGHOSTADDR", "PGPORT", "PGDATABASE", "PGSERVICE"];

pub(in crate::cli) const IS_USED: &str =
    "using DATABASE_URL, because the default database can't be reached or has no queue";

/// Its value, if nothing else names a server or database. `argument` is the command's own connection string.
pub(in crate::cli) fn find(connect: &Connect, argument: Option<&String>) -> Option<String> {
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let options = [connect.host.as_ref(), connect.port.as_ref(), connect.dbname.as_ref(), argument];
    let is_named =
        options.iter().any(Option::is_some) || NAME_A_PLACE.into_iter().any(|n| variable(n).is_some());
    variable(VARIABLE).filter(|_| !is_named)
}

pub(in crate::cli) fn argument_of(cli: &Cli) -> Option<&String> {
    match &cli.command {
        Some(Command::Status(args)) => args.conninfo.as_ref(),
        Some(Command::Check(args)) => args.conninfo.as_ref(),
        Some(Command::Doctor(args)) => args.conninfo.as_ref(),
        Some(Command::Metrics(args)) => args.conninfo.as_ref(),
        Some(Command::History(args)) => args.conninfo.as_ref(),
        Some(Command::Migrate(args)) => args.conninfo.as_ref(),
        Some(Command::Work(args)) => args.conninfo.as_ref(),
        _ => cli.conninfo.as_ref(),
    }
}

pub(in crate::cli) fn mention(mut failure: Failure) -> Failure {
    if failure.is_wrong_place {
        failure.notes.insert(0, format!("{VARIABLE} is set; to use it, add -d \"${VARIABLE}\""));
    }
    failure
}
