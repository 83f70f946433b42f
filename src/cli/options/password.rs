//! Asks for a password at the terminal when the server wants one, as psql does.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use crossterm::event;
use crossterm::terminal::{disable_raw_mode, enable_raw_mode};

use crate::cli::{Connect, Failure, Outcome, run_to_end};
use crate::config::keys::Key;
use crate::postgres::{self, Conninfo, Secret};
use crate::tui::state::{Cursor, Msg};
use crate::tui::terminal;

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

fn read_typed(conninfo: &Conninfo) -> Result<Option<String>, Failure> {
    read_hidden(&format!("Password for {}: ", conninfo.address()))
        .map_err(|e| Failure::failed(format!("can't read the password: {e}")))
}

/// Reads a line without echo. Returns `None` if the user cancels. Echo is turned off before the prompt appears, because
/// a fast typist or a password manager responds immediately.
fn read_hidden(question: &str) -> io::Result<Option<String>> {
    enable_raw_mode()?;
    let line = io::stderr().write_all(question.as_bytes()).and_then(|()| read_line());
    disable_raw_mode()?;
    io::stderr().write_all(b"\n")?;
    line
}

fn read_line() -> io::Result<Option<String>> {
    let mut line = String::new();
    loop {
        match terminal::message(event::read()?) {
            Some(Msg::Key(Key::Enter | Key::Ctrl('j'))) => return Ok(Some(line)),
            Some(Msg::Key(Key::Ctrl('c' | 'd'))) => return Ok(None),
            // Nobody could see the cursor, so it stays at the end.
            Some(Msg::Key(key)) => Cursor::default().press(&mut line, key, usize::MAX),
            _ => {}
        }
    }
}
