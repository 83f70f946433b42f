//! Files of a throwaway server: creates and configures the cluster, and reads the log.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use super::binaries::Binaries;
use super::error::ServerError;
use super::folder::Folder;
use super::process::background;
use crate::text::clean;

pub(super) const SUPERUSER: &str = "postgres";

/// Prepares a program to run as the server's user, without the caller's terminal, locale or PG variables.
pub(super) fn server_command(program: &Path, folder: &Folder) -> Command {
    let mut command = background(program, folder.user());
    for (name, _) in std::env::vars_os().filter(|(n, _)| n.as_encoded_bytes().starts_with(b"PG")) {
        command.env_remove(name);
    }
    // Force English messages, because tests and drills match on them.
    command.env("LC_ALL", "C").env_remove("LANGUAGE");
    command.current_dir(folder.path());
    command
}

fn run_to_end(mut command: Command, input: &[u8]) -> Result<(), ServerError> {
    let cannot = |e: io::Error| ServerError::Prepare(e.to_string());
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(cannot)?;
    if let Some(mut stdin) = child.stdin.take() {
        // a program that exits early gives the reason on standard error
        let _ = stdin.write_all(input);
    }
    let out = child.wait_with_output().map_err(cannot)?;
    if out.status.success() {
        return Ok(());
    }
    Err(ServerError::Prepare(reason_line(&String::from_utf8_lossy(&out.stderr))))
}

/// Writes a file that only the server's user can read, as that user. `redirect` is `>` or `>>`.
pub(super) fn write(
    folder: &Folder,
    redirect: &str,
    name: &str,
    content: &[u8],
) -> Result<(), ServerError> {
    let mut command = server_command(Path::new("sh"), folder);
    command.arg("-c").arg(format!(r#"umask 077; cat {redirect}"$1""#)).args(["sh", name]);
    run_to_end(command, content)
}

pub(super) fn initdb(
    binaries: &Binaries,
    folder: &Folder,
    password: Option<&str>,
) -> Result<(), ServerError> {
    if let Some(password) = password {
        write(folder, ">", "password", password.as_bytes())?;
    }
    let run = |locale: &str| {
        let mut command = server_command(&binaries.program("initdb"), folder);
        command.arg("-D").arg(folder.path().join("data"));
        command.args(["-U", SUPERUSER, "--no-sync", "-E", "UTF8", "--auth-local=trust"]);
        command.arg(format!("--locale={locale}"));
        match password {
            Some(_) => command.args(["--auth-host=scram-sha-256", "--pwfile=password"]),
            None => command.arg("--auth-host=reject"),
        };
        run_to_end(command, b"")
    };
    match run("C.UTF-8") {
        // some systems don't have C.UTF-8
        Err(ServerError::Prepare(why)) if why.contains("locale") => run("C"),
        done => done,
    }
}

pub(super) fn copy_data(data: &Path, folder: &Folder) -> Result<(), ServerError> {
    let mut command = server_command(Path::new("cp"), folder);
    // -p keeps the mode: PostgreSQL refuses a folder that others can enter
    command.arg("-Rp").arg(data).arg(folder.path().join("data"));
    run_to_end(command, b"")
}

/// Replaces a stopped server's data with that of the stopped server in `other`. The configuration stays.
pub(super) fn swap_data(folder: &Folder, other: &Path) -> Result<(), ServerError> {
    let mut command = server_command(Path::new("sh"), folder);
    let script = r#"cp data/postgresql.conf "$1" && rm -rf data && mv "$1" data"#;
    command.args(["-c", script, "sh"]).arg(other.join("data"));
    run_to_end(command, b"")
}

pub(super) fn configuration(folder: &Folder, tcp: bool, more: &[(String, String)]) -> String {
    let sockets = folder.path().join("sock");
    let mut settings: Vec<(&str, &str)> = vec![
        ("listen_addresses", if tcp { "127.0.0.1" } else { "" }),
        ("unix_socket_directories", sockets.to_str().unwrap_or_default()),
        ("unix_socket_permissions", "0700"),
        // the data needn't survive a crash of the machine
        ("fsync", "off"),
        ("full_page_writes", "off"),
        ("logging_collector", "off"),
        ("log_destination", "stderr"),
        ("log_line_prefix", "%m [%p] "),
    ];
    settings.extend(more.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    let escaped = |v: &str| v.replace('\\', "\\\\").replace('\'', "''").replace('\n', "\\n");
    settings.iter().fold("\n# pgwake\n".to_owned(), |conf, (name, value)| {
        conf + &format!("{name} = '{}'\n", escaped(value))
    })
}

pub(super) fn last_reason(mut log: &File, offset: u64) -> String {
    let mut new = Vec::new();
    let _ = log.seek(SeekFrom::Start(offset)).and_then(|_| log.read_to_end(&mut new));
    reason_line(&String::from_utf8_lossy(&new))
}

/// Returns the last error line, or else the last line. Strips timestamp and pid, and makes the text safe to print.
fn reason_line(text: &str) -> String {
    let lines: Vec<&str> = text.lines().filter(|l| !l.trim().is_empty()).collect();
    let gives_a_reason = |l: &&str| ["FATAL:", "PANIC:", "error:"].iter().any(|word| l.contains(word));
    let mut at = lines.iter().rposition(gives_a_reason).unwrap_or(lines.len().saturating_sub(1));
    // The actual error is on the line before "configuration file contains errors".
    if at > 0 && lines[at].contains("contains errors") {
        at -= 1;
    }
    let Some(line) = lines.get(at) else { return "no message".to_owned() };
    clean(line.split_once("] ").map_or(line, |(_, message)| message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_in_a_log_is_the_error_not_the_last_line() {
        let log = "2026-01-01 10:00:00.000 GMT [7] LOG:  starting\n\
                   2026-01-01 10:00:00.001 GMT [7] FATAL:  could not create any TCP/IP sockets\n\
                   2026-01-01 10:00:00.002 GMT [7] LOG:  database system is shut down\n";
        assert_eq!(reason_line(log), "FATAL: could not create any TCP/IP sockets");
        let log = "t [7] LOG:  unrecognized configuration parameter \"x\" in file \"f\" line 9\n\
                   t [7] FATAL:  configuration file \"f\" contains errors\n";
        assert!(reason_line(log).starts_with("LOG: unrecognized configuration parameter \"x\""));
        assert_eq!(reason_line("Segmentation fault\n"), "Segmentation fault");
        assert_eq!(reason_line("\n"), "no message");
    }
}
