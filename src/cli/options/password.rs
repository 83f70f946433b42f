//! Asks for a password at the terminal when the server wants one, as psql does.

use std::io::{ErrorKind, IsTerminal};
use std::time::Duration;

use crate::cli::{Connect, Failure, Outcome, run_to_end};
use crate::postgres::{self, Conninfo, Secret};

/// Timeout for probing whether the server wants a password. If the server doesn't respond, the command's own connection
/// attempt waits longer and reports the error.
const TRY_FOR: Duration = Duration::from_secs(5);

/// Asks for a missing password, but never with `-w` or without a terminal.
pub(in crate::cli) fn ask_if_needed(connect: &Connect, conninfo: &mut Conninfo) -> Outcome {
    if connect.no_password {
        return Ok(());
    }
    let has_terminal = std::io::stderr().is_terminal() && std::fs::File::open("/dev/tty").is_ok();
    if connect.password {
        // clap parses the `secret` in `--password secret` as a database name.
        if std::env::args().skip_while(|arg| arg != "--password").nth(1).as_ref() == Some(&conninfo.dbname)
        {
            return Err(Failure::usage(
                "--password takes no value: give the database before it, or with -d",
            ));
        }
        if !has_terminal {
            return Err(Failure::usage(
                "--password: can't ask without a terminal; use PGPASSWORD or a password file",
            ));
        }
        return read_password(conninfo);
    }
    if has_terminal && conninfo.is_without_password() && is_password_wanted(conninfo)? {
        read_password(conninfo)?;
    }
    // The LISTEN session may use another role or password file.
    match conninfo.listen_mut() {
        Some(listen) if has_terminal && listen.is_without_password() && is_password_wanted(listen)? => {
            read_password(listen)
        }
        _ => Ok(()),
    }
}

/// Probes the server from a new thread, because the calling thread may already be inside a Tokio runtime.
fn is_password_wanted(conninfo: &Conninfo) -> Result<bool, Failure> {
    let conninfo = conninfo.clone();
    let asked = std::thread::spawn(move || {
        run_to_end(async {
            let wanted = postgres::wants_password(&conninfo);
            tokio::time::timeout(TRY_FOR, wanted).await.unwrap_or(false)
        })
    });
    asked.join().unwrap_or(Ok(false))
}

fn read_password(conninfo: &mut Conninfo) -> Outcome {
    // Exit with the shell's code for Ctrl-C.
    let Some(password) = read_typed(conninfo)? else { std::process::exit(130) };
    if !password.is_empty() {
        conninfo.set_password(Secret::from(password));
    }
    Ok(())
}

/// Asks for the password, and returns whether one was typed.
pub(in crate::cli) fn ask(conninfo: &mut Conninfo) -> Result<bool, Failure> {
    let typed = read_typed(conninfo)?.filter(|password| !password.is_empty());
    Ok(typed.map(|password| conninfo.set_password(Secret::from(password))).is_some())
}

/// `None` if the user gives up with Ctrl-C or Ctrl-D.
fn read_typed(conninfo: &Conninfo) -> Result<Option<String>, Failure> {
    match rpassword::prompt_password(format!("Password for {}: ", conninfo.address())) {
        Ok(password) => Ok(Some(password)),
        Err(e) if matches!(e.kind(), ErrorKind::Interrupted | ErrorKind::UnexpectedEof) => Ok(None),
        Err(e) => Err(Failure::failed(format!("can't read the password: {e}"))),
    }
}
