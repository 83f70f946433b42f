//! For an action with an option that only lists have: the pipe that lists the jobs, and gives their ids to the action.

use std::ffi::OsString;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, CommandFactory};

use super::Cli;
use crate::model::JobAction;
use crate::model::jobs::search_terms::SearchTerms;
use crate::text::{clean, quote_shell, without_secrets};

pub(super) const OF_LISTS: [&str; 2] = ["find", "since"];
const ACTIONS: [JobAction; 5] =
    [JobAction::Release, JobAction::Retry, JobAction::GiveUp, JobAction::Postpone, JobAction::RunNow];
const ONLY_OF_ACTION: [&str; 7] = ["by", "over", "live", "cancelled", "dry-run", "yes", "reason"];
/// An action on ids has no use for these.
const LEFT_OUT: [&str; 2] = ["all", "careful"];

/// `None` unless the command line is an action whose only mistake is such an option.
pub(super) fn advice(args: &[OsString]) -> Option<String> {
    let mut program = with_list_options(Cli::command());
    let all = program.try_get_matches_from_mut(args).ok()?;
    program.build();
    let (mut command, mut matches) = (&program, &all);
    while let Some((name, inner)) = matches.subcommand() {
        (command, matches) = (command.find_subcommand(name)?, inner);
    }
    let action = action_of(command)?;
    let is_given = |id: &str| matches.value_source(id) == Some(ValueSource::CommandLine);
    let mut list = choice_of(action, matches);
    let mut act = vec![action.command(), "-".to_owned()];
    for arg in command.get_arguments().filter(|arg| is_given(arg.get_id().as_str())) {
        let Some(name) = arg.get_long().filter(|name| !OF_LISTS.contains(name) && !LEFT_OUT.contains(name))
        else {
            continue;
        };
        let words = words_of(arg, name, matches);
        if !ONLY_OF_ACTION.contains(&name) {
            list.extend(words.clone());
        }
        if arg.is_global_set() || ONLY_OF_ACTION.contains(&name) {
            act.extend(words);
        }
    }
    let mut lead = "only a list has --find and --since, so pipe its ids".to_owned();
    if !is_given("yes") && !is_given("dry_run") {
        lead += ", first with --dry-run and then with --yes";
        act.push("--dry-run".to_owned());
    }
    if is_given("careful") {
        lead += " (--careful takes no ids)";
    }
    let line = |words: Vec<String>| {
        Vec::from_iter(words.iter().map(|word| quote_shell(&clean(&without_secrets(word))))).join(" ")
    };
    Some(format!("{lead}: pgwake job {} --ids | pgwake job {}", line(list), line(act)))
}

fn action_of(command: &Command) -> Option<JobAction> {
    ACTIONS.into_iter().find(|action| action.command() == command.get_name())
}

fn with_list_options(command: Command) -> Command {
    match action_of(&command) {
        Some(_) => command.args(OF_LISTS.map(|name| Arg::new(name).long(name))),
        None => command.mut_subcommands(with_list_options),
    }
}

/// The list's own options. They leave out the jobs in states that the action would refuse.
fn choice_of(action: JobAction, matches: &ArgMatches) -> Vec<String> {
    let text = |id: &str| matches.get_one::<String>(id).cloned();
    // A search without quotes has left its other words as ids.
    let words =
        text("find").into_iter().chain(matches.get_many::<String>("ids").into_iter().flatten().cloned());
    let mut find = Vec::from_iter(words).join(" ");
    let has_state = matches.contains_id("state") || !SearchTerms::parse(&find).states.is_empty();
    let mut options = Vec::new();
    match action {
        JobAction::Release if matches.get_flag("expired") => {}
        JobAction::Release if !matches.get_flag("live") || matches.get_flag("all") => {
            options.push("--expired")
        }
        _ if has_state => {}
        JobAction::Release => options.extend(["--state", "running"]),
        JobAction::Retry if matches.get_flag("cancelled") => find = format!("failed cancelled {find}"),
        JobAction::Retry => options.extend(["--state", "failed"]),
        JobAction::RunNow => options.extend(["--state", "scheduled"]),
        JobAction::GiveUp | JobAction::Postpone => find = format!("waiting {find}"),
    }
    let mut list = Vec::new();
    if !find.is_empty() {
        list.extend(option_words("find", find.trim_end()));
    }
    if let Some(since) = text("since") {
        list.extend(option_words(if action == JobAction::Retry { "since" } else { "added-since" }, &since));
    }
    list.extend(options.into_iter().map(str::to_owned));
    list
}

fn words_of(arg: &Arg, name: &str, matches: &ArgMatches) -> Vec<String> {
    if !arg.get_action().takes_values() {
        return vec![format!("--{name}")];
    }
    let values = matches.get_raw(arg.get_id().as_str()).into_iter().flatten();
    values.flat_map(|value| option_words(name, &value.to_string_lossy())).collect()
}

fn option_words(name: &str, value: &str) -> Vec<String> {
    if value.starts_with('-') {
        vec![format!("--{name}={value}")]
    } else {
        vec![format!("--{name}"), value.to_owned()]
    }
}
