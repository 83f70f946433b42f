//! Asks once whether the owner of a table may run code with the rights of a powerful role.

use std::io::{IsTerminal, Write};

use crate::cli::job::operation::ask_line;
use crate::cli::{Cli, Failure, Outcome, print_err, run};
use crate::config::{open_private_log, others_may_change, state_file};
use crate::postgres::UntrustedOwner;
use crate::text::clean;

/// Runs a command. If that fails because an owner isn't trusted, asks what to do and runs it again.
pub(in crate::cli) fn run_and_ask(mut cli: Cli) -> Outcome {
    let mut connect = cli.connect.clone();
    loop {
        let outcome = run(cli);
        let can_ask = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
        let Err(Failure { untrusted: Some(owner), line, .. }) = &outcome else { return outcome };
        if !can_ask {
            return outcome;
        }
        match ask(owner, line, "quit")? {
            Answer::Role(role) => connect.user = Some(role),
            Answer::Trust => connect.trust.push(owner.owner.clone()),
            Answer::Nothing => return Err(Failure::already_reported(1)),
        }
        // Running a command consumes its arguments.
        cli = Cli::read(std::env::args_os()).map_err(Failure::usage)?;
        cli.connect = connect.clone();
    }
}

pub(in crate::cli) enum Answer {
    /// Connect as this role instead.
    Role(String),
    /// The owner is trusted from now on.
    Trust,
    Nothing,
}

/// `otherwise` is what an empty answer does.
pub(in crate::cli) fn ask(owner: &UntrustedOwner, why: &str, otherwise: &str) -> Result<Answer, Failure> {
    let name = clean(&owner.owner);
    let question = format!(
        "pgwake: {why}.\n\n\
         Type the name of a role that only watches, to connect as that role.\n\
         Type `trust {name}` to let the code of {name} run with your rights in this database, now and later.\n\
         Press Enter to {otherwise}: "
    );
    let answer = ask_line(&question)?;
    if answer.is_empty() {
        return Ok(Answer::Nothing);
    }
    if answer.strip_prefix("trust ").is_none_or(|typed| typed.trim() != name) {
        return Ok(Answer::Role(answer));
    }
    if let Err(e) = save_trusted_owner(&owner.key()) {
        print_err(format_args!("pgwake: can't save the answer, so pgwake will ask again next time: {e}"));
    }
    Ok(Answer::Trust)
}

/// Name of a file in the state folder. Each line holds a server, a database and an owner.
const TRUSTED: &str = "trusted";

/// Loads the owners trusted earlier. Ignores the file if another user can change it, as can happen under sudo.
pub(in crate::cli) fn load_trusted_owners() -> Vec<String> {
    let ours = state_file(TRUSTED).filter(|path| matches!(others_may_change(path), Ok(None)));
    let text = ours.and_then(|path| std::fs::read_to_string(path).ok()).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

fn save_trusted_owner(key: &str) -> std::io::Result<()> {
    let path = state_file(TRUSTED).ok_or_else(|| std::io::Error::other("the home folder isn't known"))?;
    open_private_log(&path)?.write_all(format!("{key}\n").as_bytes())
}
