//! `pgwake profile`: lists, shows, checks and suggests queue profiles.

use std::collections::BTreeSet;

use clap::{Args, ValueEnum};

use super::{
    Connect, Failure, Outcome, choose_profiles, known_profiles, open_queues, print, print_err,
    resolve_conninfo,
};
use crate::model::JobAction;
use crate::postgres::{Purpose, Session};
use crate::queue::profile::{BUILTIN, Profile};
use crate::queue::{self, CheckedStatement, Queue};
use crate::text::clean;

#[derive(Debug, Args)]
pub struct ProfileArgs {
    /// What to do with profiles.
    #[arg(value_name = "ACTION")]
    pub what: ProfileVerb,
    /// For show: a profile name. For check: names or files [default: every known profile whose table exists]. For suggest:
    /// a table as in SQL, schema.table.
    #[arg(value_name = "NAME|FILE|TABLE")]
    pub of: Vec<String>,
    /// For check: also print every statement.
    #[arg(long)]
    pub sql: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ProfileVerb {
    /// List the known profiles, and what you can do with each.
    List,
    /// Print a profile as TOML, as a start for your own.
    Show,
    /// Say whether a profile works here, which index it needs, and what pgwake can't show or do.
    Check,
    /// Suggest a profile for a table, from its columns, constraints and statistics.
    Suggest,
}

pub(super) async fn run(connect: &Connect, args: ProfileArgs) -> Outcome {
    let only_name = |problem: &str| match args.of.as_slice() {
        [name] => Ok(name.clone()),
        _ => Err(Failure::usage(format!("profile {problem}"))),
    };
    match args.what {
        ProfileVerb::List if args.of.is_empty() => print(&list(&known_profiles(connect)?)),
        ProfileVerb::List => Err(Failure::usage("profile list: takes no name")),
        ProfileVerb::Show => show(connect, &only_name("show: give one name")?),
        ProfileVerb::Check => check(connect, args.of, args.sql).await,
        ProfileVerb::Suggest => {
            suggest(connect, &only_name("suggest: give one table, as schema.table")?).await
        }
    }
}

fn offered_actions(p: &Profile) -> String {
    let Some(library) = &p.library else { return "work, release, retry, give up, run now".to_owned() };
    let offered = JobAction::ALL.into_iter().filter(|action| library.action(*action).is_offered());
    let offered: Vec<&str> = offered.map(JobAction::word).collect();
    if offered.is_empty() { "watch only".to_owned() } else { offered.join(", ") }
}

fn list(known: &[Profile]) -> String {
    let mut out = format!("{:<16} {:<16} {:<22} {}\n", "profile", "library", "table", "actions");
    for p in known {
        let table = if p.schema.is_empty() { p.table.clone() } else { format!("{}.{}", p.schema, p.table) };
        let library = p.library_name().unwrap_or("-");
        out.push_str(&format!(
            "{:<16} {library:<16} {:<22} {}\n",
            p.name,
            clean(&table),
            offered_actions(p)
        ));
    }
    out
}

fn show(connect: &Connect, name: &str) -> Outcome {
    for path in super::settings::profile_files(connect)? {
        if Profile::find(&path.display().to_string()).is_ok_and(|p| p.name == name) {
            let text = std::fs::read_to_string(&path)
                .map_err(|e| Failure::failed(format!("{}: {e}", path.display())))?;
            return print(&text);
        }
    }
    match BUILTIN.iter().find(|(n, _)| *n == name) {
        Some((_, text)) => print(text),
        None => {
            let known: Vec<&str> = BUILTIN.iter().map(|(n, _)| *n).collect();
            let (name, known) = (clean(name), known.join(", "));
            Err(Failure::usage(format!("there is no profile {name}; the built-in profiles are {known}")))
        }
    }
}

async fn check(connect: &Connect, named: Vec<String>, with_sql: bool) -> Outcome {
    let mut connect = connect.clone();
    connect.profile.extend(named);
    let conninfo = resolve_conninfo(&connect, None, None)?;
    let session = Session::connect(&conninfo, Purpose::Stats).await?;
    let queues = open_queues(&conninfo, &session, &choose_profiles(&connect, None)?).await?;
    let mut is_refused = false;
    for queue in &queues {
        let statements = queue.check(&session).await?;
        // Tolerate timeouts and missing privileges: another role may be allowed to change jobs.
        let may_fail = |why: &String| ["42501", "55P03", "57014"].iter().any(|code| why.starts_with(code));
        is_refused |= statements.iter().filter_map(|s| s.trouble.as_ref()).any(|why| !may_fail(why));
        print(&summary(queue, &statements))?;
        if with_sql {
            print(&statement_texts(&statements))?;
        }
    }
    if is_refused { Err(Failure::failed("the server refuses a statement")) } else { Ok(()) }
}

/// Lists everything that pgwake can't show or do with this queue, with reasons.
fn limits(queue: &Queue) -> Vec<String> {
    let mut out: Vec<String> = queue
        .missing_figures()
        .all()
        .map(|(part, why)| format!("{}: {}", part.key(), why.split("; add: ").next().unwrap_or(why)))
        .collect();
    let refusals = JobAction::ALL.into_iter().filter_map(|a| queue.action_refusal(a));
    out.extend(refusals.map(|why| why.strip_prefix("cannot ").unwrap_or(&why).to_owned()));
    if !queue.profile().has_lease() {
        out.push("work: only the workers of the library can claim these jobs".to_owned());
    }
    out.extend(queue.profile().library.iter().flat_map(|l| l.limits.clone()));
    out.iter().map(|line| clean(line)).collect()
}

/// Formats the verdict, the indexes to add, and the features that this queue doesn't support.
fn summary(queue: &Queue, statements: &[CheckedStatement]) -> String {
    let p = queue.profile();
    let refused = statements.iter().filter_map(|s| s.trouble.as_ref().map(|why| (&s.name, why)));
    let refused: Vec<String> =
        refused.map(|(name, why)| format!("  ✖ {name} doesn't work: {why}\n")).collect();
    let slow: Vec<&str> = statements.iter().filter(|s| s.flaw.is_some()).map(|s| s.name.as_str()).collect();
    let indexes: BTreeSet<&str> = queue
        .missing_figures()
        .unindexed()
        .filter_map(|(_, why)| why.split_once("; add: "))
        .map(|(_, sql)| sql)
        .collect();
    let mut out = format!("{}  {}\n{}", queue.name(), clean(&p.relation()), refused.concat());
    if !slow.is_empty() {
        out += &format!("  ▲ without an index, these would read too much: {}\n", slow.join(", "));
    }
    out.extend(indexes.iter().map(|sql| format!("    add: {}\n", clean(sql))));
    if refused.is_empty() && slow.is_empty() && indexes.is_empty() {
        out += "  ✔ works here: every statement is accepted, and finds its rows through an index\n";
    }
    if let Some(library) = p.library_name() {
        out += &format!("  library   {library}\n");
    }
    let channel = queue.channel().map_or_else(|| "none, so there are no wake-ups".to_owned(), clean);
    out += &format!("  channel   {channel}\n  fencing   {}\n", p.fencing.verdict());
    out.extend(limits(queue).iter().map(|line| format!("  cannot    {line}\n")));
    out
}

fn statement_texts(statements: &[CheckedStatement]) -> String {
    let mut out = String::new();
    for s in statements {
        let when = if s.pass { ", runs for every sample" } else { "" };
        out.push_str(&format!("\n-- {}{when}\n{}\n", s.name, s.sql));
        if let Some(flaw) = &s.flaw {
            out.push_str(&format!("-- ▲ {flaw}\n"));
        }
        if let Some(trouble) = &s.trouble {
            out.push_str(&format!("-- ✖ {trouble}\n"));
        }
    }
    out.push('\n');
    out
}

async fn suggest(connect: &Connect, table: &str) -> Outcome {
    let session = Session::connect(&resolve_conninfo(connect, None, None)?, Purpose::Stats).await?;
    let shown = clean(table);
    let shape = queue::read_table_shape(&session, table)
        .await
        .map_err(|e| Failure::failed(format!("{shown}: {e}")))?;
    let Some(shape) = shape else {
        return Err(Failure::failed(format!(
            "there is no table {shown} in this database; write it as in SQL: schema.table, with \"quotes\" if needed"
        )));
    };
    let suggestion = shape.suggest();
    print(&suggestion.toml)?;
    if !suggestion.missing.is_empty() {
        return Err(Failure::failed(format!(
            "{shown}: fill in the missing parts ({}), then run: pgwake profile check FILE",
            suggestion.missing.join("; ")
        )));
    }
    print_err("pgwake: check every line, save them in a file, then run: pgwake profile check FILE");
    Ok(())
}
