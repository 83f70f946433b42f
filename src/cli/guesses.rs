//! What to type in place of a command or option that other tools have, and pgwake doesn't.

use crate::text::{clean, holds_secret, quote_shell};

struct Guess {
    words: &'static str,
    /// What the person wants, after "to".
    aim: &'static str,
    /// `{}` stands for the words that followed the guess, and `{options}` for all arguments that did, as a list takes them.
    /// `{typed}` stands for the guess and its arguments as they are.
    command: &'static str,
    /// If there were none.
    placeholder: &'static str,
}

const fn guess(
    words: &'static str,
    aim: &'static str,
    command: &'static str,
    placeholder: &'static str,
) -> Guess {
    Guess { words, aim, command, placeholder }
}

const RELEASE: &str =
    "pgwake job release --expired, or for one worker's jobs: pgwake job release --live --worker NAME";

#[rustfmt::skip]
const COMMANDS: &[Guess] = &[
    guess("search find grep lookup query", "find jobs", "pgwake job --find {}", "TEXT"),
    guess("show get inspect describe explain why", "see a job", "pgwake job {}", "ID"),
    guess("leases", "see who runs which job", "pgwake job {typed}", ""),
    guess("failures", "see why jobs have failed", "pgwake job {typed}", ""),
    guess("release retry give-up run-now pause resume", "change jobs", "pgwake job {typed}", ""),
    guess("list ls jobs", "list jobs", "pgwake job --list{options}", ""),
    guess("failed errors dead", "see why jobs have failed", "pgwake job failures", ""),
    guess("running active holders", "see who runs which job", "pgwake job leases", ""),
    guess("stuck unstick unlock free reset rescue", "release stuck jobs", RELEASE, ""),
    guess("requeue rerun redrive", "retry a job", "pgwake job retry {}", "ID"),
    guess("cancel delete discard remove rm purge", "give up a job", "pgwake job give-up {}", "ID"),
    guess("undo", "undo a give-up", "pgwake job undo {}", "FILE"),
    guess("drain run worker consume process", "drain a queue, press w in the dashboard, or run",
          "pgwake work --queue {} -- COMMAND", "NAME"),
    guess("add push send publish", "add a job", "pgwake enqueue {}", "TYPE"),
    guess("workers", "see the workers, press 4 in the dashboard. For who runs which job", "pgwake job leases", ""),
    guess("queues stats health info summary", "see the queues", "pgwake status", ""),
    guess("dashboard top watch monitor tui ui open connect", "open the dashboard, which finds the queues itself",
          "pgwake DATABASE", ""),
    guess("sessions locks blockers kill terminate", "see and end blocking sessions, press 5 and K in the dashboard", "pgwake DATABASE", ""),
    guess("events log logs history", "see what has happened, press 7 in the dashboard", "pgwake DATABASE", ""),
    guess("init install setup", "create pgwake's own queue", "pgwake migrate", ""),
];

#[rustfmt::skip]
const OPTIONS: &[Guess] = &[
    guess("--stuck --stale --dead --orphaned --abandoned --hung", "release stuck jobs", RELEASE, ""),
    guess("--failed --errors", "choose failed jobs", "--state failed", ""),
    guess("--running --active", "choose running jobs", "--state running", ""),
    guess("--ready --pending --waiting", "choose jobs that are due", "--state ready", ""),
    guess("--status", "choose jobs by their state", "--state STATE", ""),
    guess("--holder", "choose the jobs of one worker", "--worker NAME", ""),
    guess("--id --job --job-id", "name a job, give its id without an option", "pgwake job 4711", ""),
    guess("--force -f -y", "act without a question", "--yes", ""),
    guess("--db --database --url --dsn --database-url", "name the database", "-d NAME, or -d postgres://…", ""),
    guess("--drain", "drain a queue, press w in the dashboard, or run", "pgwake work --queue NAME --until-empty -- COMMAND", ""),
];

/// `to find jobs: pgwake job --find 4711`. `rest` are the arguments after the guessed command.
pub(super) fn about_command(word: &str, rest: &[String]) -> Option<String> {
    let found = find(COMMANDS, word)?;
    let is_secret = |arg: &String| holds_secret(arg) || arg.starts_with("--password");
    let rest = if rest.iter().any(is_secret) { &[] } else { rest };
    if let Some(start) = found.command.strip_suffix("{typed}") {
        // Otherwise the suggestion would repeat an option that doesn't exist.
        if let Some(whole) =
            rest.iter().filter_map(|arg| find(OPTIONS, arg)).find(|it| it.command == RELEASE)
        {
            return Some(whole.advice("", ""));
        }
        let arguments: String = rest.iter().map(|arg| format!(" {}", quote_shell(&clean(arg)))).collect();
        return Some(format!("to {}: {start}{word}{arguments}", found.aim));
    }
    let words: Vec<&str> =
        rest.iter().map(String::as_str).take_while(|arg| !arg.starts_with('-')).collect();
    let argument =
        if words.is_empty() { found.placeholder.to_owned() } else { quote_shell(&clean(&words.join(" "))) };
    let mut options = String::new();
    if !words.is_empty() {
        options += &format!(" --find {argument}");
    }
    for arg in &rest[words.len()..] {
        let of_list =
            find(OPTIONS, arg).map(|guess| guess.command).filter(|ours| ours.starts_with("--state "));
        options += &format!(
            " {}",
            of_list.map_or_else(|| quote_shell(&clean(arg)), |ours| ours.replace(" STATE", ""))
        );
    }
    Some(found.advice(&argument, &options))
}

pub(super) fn about_option(option: &str) -> Option<String> {
    find(OPTIONS, option).map(|found| found.advice("", ""))
}

fn find(all: &'static [Guess], word: &str) -> Option<&'static Guess> {
    all.iter().find(|guess| guess.words.split(' ').any(|known| known == word))
}

impl Guess {
    fn advice(&self, argument: &str, options: &str) -> String {
        let command = match self.command.strip_suffix("{options}") {
            Some(start) => format!("{start}{options}"),
            None => self.command.replace("{}", argument),
        };
        format!("to {}: {command}", self.aim)
    }
}
