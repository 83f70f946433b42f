//! Every command that connects to a server.

use std::borrow::Cow;

use super::queues::Id;
use super::scene::{Findings, Log, as_role, wait_until_left};
use crate::program::{Ran, run};
use crate::support::Db;

/// A pgwake command, without its connection string.
#[derive(Clone)]
pub struct Command {
    /// The arguments, separated by single spaces.
    pub line: Cow<'static, str>,
    /// Its standard input.
    pub input: &'static str,
    /// Exit codes that count as success.
    pub codes: &'static [i32],
}

const fn command(line: &'static str, codes: &'static [i32]) -> Command {
    Command { line: Cow::Borrowed(line), input: "", codes }
}

/// Commands that only read. With `--json`, they send no other statements.
pub const READING: &[Command] = &[
    command("status", &[0]),
    command("job leases", &[0]),
    command("check", &[0, 1, 2]),
    command("metrics --once", &[0]),
    command("doctor", &[0, 1]),
    command("profile check", &[0, 1]),
];

/// Commands that need the queues of [`super::queues`]. Their order ensures that each one still finds jobs to change.
pub const WRITING: &[Command] = &[
    command("migrate", &[0]),
    command("profile suggest pgwake.jobs", &[0]),
    command("profile suggest public.jobs", &[0, 1]),
    command("enqueue mail {\"n\":1} --profile jobs", &[0]),
    Command { line: Cow::Borrowed("enqueue mail - --profile jobs"), input: "{}\n{}\n", codes: &[0] },
    command("enqueue mail {} --key k --in 1h --profile outbox", &[0]),
    command("enqueue mail {} --profile jobs-plain", &[0]),
    command("job release 10 --dry-run --profile jobs", &[0]),
    command("job release 10 --live --yes --profile jobs", &[0]),
    command("job release --worker gone --yes --profile jobs", &[0]),
    command("job release --expired --yes --profile jobs-plain", &[0]),
    command("job release --expired --yes --profile outbox", &[0]),
    command("job retry 12 --yes --profile jobs", &[0]),
    command("job retry 12 --yes --profile jobs-plain", &[0]),
    command("job run-now 6 --yes --profile jobs", &[0]),
    command("job run-now 6 --yes --profile jobs-plain", &[0]),
    command("job give-up 7 --yes --profile jobs", &[0]),
    command("job give-up 7 --yes --profile jobs-plain", &[0]),
    command("job pause mail --yes --profile jobs", &[0]),
    command("job resume mail --yes --profile jobs", &[0]),
    command("work --until-empty --profile jobs --handler exec -- true", &[0]),
    command("work --until-empty --keep 0 --profile jobs-plain --handler exec -- true", &[0]),
    command("work --until-empty --keep 1s --profile outbox --handler exec -- true", &[0]),
];

/// Actions on the sixteen jobs that every library's fixture has: 10 and 11 are running, 12 has failed, 1 is ready
/// and 6 is scheduled. Some libraries refuse some of them.
pub fn on_library(profile: &str, id: Id) -> Vec<Command> {
    let actions = [
        ("release --live", "10"),
        ("release", "--expired"),
        ("retry", "12"),
        ("give-up", "1"),
        ("run-now", "6"),
    ];
    let line = |(action, which): (&str, &str)| {
        let which = if which.starts_with('-') { which.to_owned() } else { id(which) };
        format!("job {action} {which} --yes --profile {profile}")
    };
    actions.into_iter().map(|a| Command { line: line(a).into(), input: "", codes: &[0, 1] }).collect()
}

/// Runs commands as a role, adding the arguments in `more`. Records traps that sprang and commands that failed.
pub async fn run_all(db: &Db, role: &str, commands: &[Command], more: &[&str], findings: &mut Findings) {
    for command in commands {
        let what = format!("{} as {role}", [&[&*command.line], more].concat().join(" "));
        let log = Log::now().await;
        let ran = run_on(&as_role(db, role), command, more);
        wait_until_left(db).await;
        findings.note(&what, &log, db).await;
        findings.expect(&what, command.codes, &ran);
    }
}

/// Runs one command on this connection string.
pub fn run_on(conninfo: &str, command: &Command, more: &[&str]) -> Ran {
    let mut args: Vec<&str> = command.line.split(' ').collect();
    let end = args.iter().position(|a| *a == "--").unwrap_or(args.len());
    args.splice(end..end, [&["-d", conninfo], more].concat());
    run(&args, &[], command.input)
}
