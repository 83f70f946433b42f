//! `pgwake doctor`: checks a connection and its queues, and suggests SQL that fixes them.

use clap::Args;

use super::{Connect, Failure, Options, Outcome, first_contact, print};

use crate::doctor::{describe_connection, run_checks_within};
use crate::export::doctor;
use crate::model::{Check, Standing};
use crate::postgres::{Conninfo, Error, sqlstate};
use crate::text::quote_ident;
use crate::tui::terminal;

#[derive(Debug, Args)]
pub struct DoctorArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Connection string for the LISTEN session, to bypass a pooler. Anything left out comes from the main connection.
    #[arg(long, value_name = "CONNINFO")]
    pub listen: Option<String>,
    /// Print JSON: one object with every finding.
    #[arg(long)]
    pub json: bool,
    /// Exit with code 1 for warnings and for checks that couldn't run, too, not only for failures.
    #[arg(long)]
    pub strict: bool,
}

/// Explains why there is no connection. If a grant would help, suggests it.
fn connection_failure(conninfo: &Conninfo, error: &Error) -> Check {
    let check = Check::fail("connection", error.to_string());
    if error.sqlstate() == Some(sqlstate::INSUFFICIENT_PRIVILEGE) {
        let (database, role) = (quote_ident(&conninfo.dbname), quote_ident(&conninfo.user));
        return check
            .advice("ask the owner of the database to run")
            .sql(format!("grant connect on database {database} to {role};"));
    }
    check
}

pub(super) async fn run(connect: &Connect, args: DoctorArgs) -> Outcome {
    let options = Options { listen: args.listen, ..Options::load(connect, args.conninfo)? };
    let profiles = options.profiles()?;
    let conninfo = options.conninfo()?;
    let (worker, probe_timeout) = (options.settings().worker, options.settings().sampling.probe_timeout);
    let address = conninfo.address();
    let is_search = first_contact::is_search(connect, &profiles);
    let (connection, found) =
        match run_checks_within(&conninfo, profiles, is_search, &worker, probe_timeout).await {
            Ok(found) => (Check::pass("connection", format!("to {address}")), found),
            Err(error) => (connection_failure(&conninfo, &error), Vec::new()),
        };
    let mut findings = vec![connection];
    findings.extend(describe_connection(&conninfo));
    findings.extend(found);
    print(&if args.json {
        format!("{:#}\n", doctor::json(&address, &findings))
    } else {
        doctor::text(&address, &findings, terminal::columns().unwrap_or(80))
    })?;
    let bad = if args.strict { Standing::Unknown } else { Standing::Fail };
    if doctor::worst(&findings) >= bad { Err(Failure::already_reported(1)) } else { Ok(()) }
}
