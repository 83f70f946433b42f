//! `pgwake profile`: lists, shows, checks and suggests queue profiles.

use std::collections::BTreeSet;
use std::task::Poll;

use clap::{Args, ValueEnum};
use serde_json::{Value, json};

use super::options::{hints, settings};
use super::{
    Connect, Failure, Options, Outcome, first_contact, known_profiles, open_queues, print, print_err,
};
use crate::model::{JobAction, locker_name};
use crate::postgres::{Conninfo, Purpose, Session};
use crate::queue::profile::{BUILTIN, Profile};
use crate::queue::{self, CheckedStatement, Queue, Rejected, WriteReview};
use crate::sampler::{LockedTable, locked_tables};
use crate::text::{clean, counted, quote_shell};

#[derive(Debug, Args)]
pub struct ProfileArgs {
    /// What to do with profiles.
    #[arg(value_name = "ACTION")]
    pub what: ProfileVerb,
    /// For show: a profile name. For check: names or files [default: every known profile whose table exists]. For suggest:
    /// a table as in SQL, schema.table [default: list the tables that look like queues].
    #[arg(value_name = "NAME|FILE|TABLE")]
    pub of: Vec<String>,
    /// For check: also print every statement.
    #[arg(long)]
    pub sql: bool,
    /// For check: print JSON.
    #[arg(long)]
    pub json: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ProfileVerb {
    /// List the known profiles, and what you can do with each.
    List,
    /// Print a profile as TOML, as a start for your own.
    Show,
    /// Say whether a profile works here, which index it needs, and what pgwake can't show or do.
    Check,
    /// Suggest a profile for a table, from its columns, constraints and rows.
    Suggest,
}

pub(super) async fn run(connect: &Connect, args: ProfileArgs) -> Outcome {
    let only_name = |problem: &str| match args.of.as_slice() {
        [name] => Ok(name.clone()),
        _ => Err(Failure::usage(format!("profile {problem}"))),
    };
    match args.what {
        ProfileVerb::Check => check(connect, args).await,
        _ if args.json => Err(Failure::usage("profile: --json works only with check")),
        ProfileVerb::List if args.of.is_empty() => {
            print(&list(&known_profiles(&settings::load(connect)?)?))
        }
        ProfileVerb::List => Err(Failure::usage("profile list: takes no name")),
        ProfileVerb::Show => show(connect, &only_name("show: give one name")?),
        ProfileVerb::Suggest if args.of.is_empty() => list_candidates(connect).await,
        ProfileVerb::Suggest => {
            suggest(connect, &only_name("suggest: give one table, as schema.table")?).await
        }
    }
}

fn offered_actions(p: &Profile) -> String {
    let Some(library) = p.library() else {
        return format!(
            "{}release, retry, give up, run now",
            if p.has_words_for_work() { "work, " } else { "" }
        );
    };
    let offered = JobAction::ALL.into_iter().filter(|action| library.action(*action).is_offered());
    let offered: Vec<&str> = offered.map(JobAction::word).collect();
    if offered.is_empty() { "watch only".to_owned() } else { offered.join(", ") }
}

fn list(known: &[Profile]) -> String {
    let mut out = format!("{:<20} {:<17} {:<22} {}\n", "profile", "library", "table", "actions");
    for p in known {
        let table = if p.schema.is_empty() { p.table.clone() } else { format!("{}.{}", p.schema, p.table) };
        let library = p.library_name().unwrap_or("-");
        out.push_str(&format!(
            "{:<20} {library:<17} {:<22} {}\n",
            p.name,
            clean(&table),
            offered_actions(p)
        ));
    }
    out
}

fn show(connect: &Connect, name: &str) -> Outcome {
    for path in settings::profile_files(&settings::load(connect)?)? {
        if Profile::find(&path.display().to_string()).is_ok_and(|p| p.name == name) {
            let text = crate::config::read_text(&path)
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

async fn check(connect: &Connect, args: ProfileArgs) -> Outcome {
    let mut connect = connect.clone();
    connect.profile.extend(args.of);
    let options = Options::load(&connect, None)?;
    let conninfo = options.conninfo()?;
    let session = Session::connect(&conninfo, Purpose::Stats).await?;
    let profiles = options.profiles()?;
    let mut checking = Box::pin(check_profiles(&conninfo, &session, &profiles, args.sql, args.json));
    // Statements that were sent together would each wait as long.
    let outcome = std::future::poll_fn(|cx| match checking.as_mut().poll(cx) {
        Poll::Pending if session.lock_timeouts() > 0 => Poll::Ready(ensure_unlocked(&session)),
        polled => polled,
    })
    .await;
    if session.lock_timeouts() > 0 {
        let unblocked = Session::connect(&conninfo, Purpose::Stats).await?;
        return Err(Failure::failed(describe_lock(&unblocked, &profiles).await));
    }
    outcome
}

async fn check_profiles(
    conninfo: &Conninfo,
    session: &Session,
    profiles: &[Profile],
    prints_sql: bool,
    is_json: bool,
) -> Outcome {
    report_mistakes(session, profiles, is_json).await?;
    let queues = open_queues(conninfo, session, profiles).await?;
    let (mut is_refused, mut values) = (false, Vec::new());
    for queue in &queues {
        ensure_unlocked(session)?;
        let statements = try_statements(session, queue).await?;
        ensure_unlocked(session)?;
        // Tolerate timeouts and missing privileges: another role may be allowed to change jobs.
        let may_fail = |why: &String| ["42501", "57014"].iter().any(|code| why.starts_with(code));
        is_refused |= statements.iter().filter_map(|s| s.trouble.as_ref()).any(|why| !may_fail(why));
        let writes = write_warnings(session, queue).await?;
        ensure_unlocked(session)?;
        if is_json {
            values.push(as_json(queue, &statements, &writes));
            continue;
        }
        let suggested = queue.suggested_indexes(session).await;
        // A statement that the server refuses is reported already.
        let for_claims = match queue.work_refusal() {
            None => queue.missing_claim_indexes(session).await.unwrap_or_default(),
            Some(_) => Vec::new(),
        };
        let in_no_state = rows_in_no_state(session, queue).await;
        print(&summary(queue, &statements, in_no_state, &writes, &suggested, &for_claims))?;
        if prints_sql {
            print(&statement_texts(&statements))?;
        }
    }
    if is_json {
        print(&format!("{:#}\n", json!(values)))?;
    }
    if is_refused { Err(Failure::failed("the server refuses a statement")) } else { Ok(()) }
}

/// Some steps go on after a lock timeout. Every later one would wait as long, and say nothing about the profile.
fn ensure_unlocked(session: &Session) -> Outcome {
    if session.lock_timeouts() > 0 { Err(Failure::failed("a table is locked")) } else { Ok(()) }
}

/// A statement may also use a library's other tables, so a lock on any table is better than none.
async fn describe_lock(session: &Session, profiles: &[Profile]) -> String {
    let locked = locked_tables(session).await.unwrap_or_default();
    let own = locked.iter().find(|it| profiles.iter().any(|profile| profile.table == it.table));
    let Some(LockedTable { table, lock }) = own.or(locked.first()) else {
        return "the check stopped, because another session had locked a table; run it again".to_owned();
    };
    let probably = if own.is_some() { "" } else { "probably " };
    let locker = locker_name(lock.pid, lock.prepared.as_ref(), &lock.application);
    let has = if lock.granted { "holds" } else { "waits for" };
    format!(
        "the check stopped, {probably}because {locker} {has} the {} on the table {}; run it again when that lock is gone",
        lock.mode,
        clean(table)
    )
}

/// The statements whose plans are checked, and all others that the server refuses.
async fn try_statements(session: &Session, queue: &Queue) -> Result<Vec<CheckedStatement>, Failure> {
    let mut all = queue.check(session).await?;
    let mut rejected = queue.check_other_statements(session).await?;
    if let Err(error) = queue.check_undo(session).await {
        rejected.push(Rejected {
            name: "undo".to_owned(),
            sql: String::new(),
            why: error.to_string(),
            is_mistake: true,
        });
    }
    for Rejected { name, sql, why, is_mistake } in rejected {
        if all.iter().any(|known| known.trouble.as_ref() == Some(&why)) {
            continue;
        }
        if is_mistake {
            all.retain(|known| known.name != name);
            all.push(CheckedStatement::refused(name, &sql, why));
        } else {
            super::print_warnings(&[format!(
                "{}: {name} doesn't fit this schema, and isn't used: {why}",
                queue.name()
            )]);
        }
    }
    Ok(all)
}

/// What the rows say against the writes of a worker and of the actions.
async fn write_warnings(session: &Session, queue: &Queue) -> Result<WriteReview, Failure> {
    let mut all = WriteReview::default();
    if queue.work_refusal().is_none()
        && let Some(review) = queue.review_work(session, false).await?
    {
        all.warnings.extend(review.refusal.map(|why| format!("A worker can't start: {why}.")));
        all.warnings.extend(
            queue.may_hide_from_claims(session).await?.then(|| crate::queue::HIDDEN_FROM_CLAIMS.to_owned()),
        );
        all.warnings.extend(review.warnings);
        all.unchecked = review.unchecked;
    } else {
        all.warnings
            .extend(queue.zone_warning().map(|why| format!("pgwake only watches this table: {why}.")));
    }
    for action in JobAction::ALL.into_iter().filter(|action| queue.action_refusal(*action).is_none()) {
        let review = queue.review_action(session, action).await?.unwrap_or_default();
        all.unchecked = all.unchecked.or(review.unchecked);
        let refusal = review.refusal.map(|why| format!("pgwake can't {}: {why}.", action.word()));
        for warning in refusal.into_iter().chain(review.warnings) {
            if !all.warnings.contains(&warning) {
                all.warnings.push(warning);
            }
        }
    }
    Ok(all)
}

fn as_json(queue: &Queue, statements: &[CheckedStatement], writes: &WriteReview) -> Value {
    let statement = |s: &CheckedStatement| {
        json!({
            "name": s.name,
            "pass": s.pass,
            "sql": s.sql,
            "cost": s.plan["Total Cost"],
            "rows": s.plan["Plan Rows"],
            "plan": s.plan_lines(),
            "flaw": s.flaw,
            "trouble": s.trouble,
        })
    };
    let profile = queue.profile();
    json!({
        "queue": queue.name(),
        "library": queue.library_name(),
        "relation": profile.relation(),
        "channel": queue.channel(),
        "fencing": profile.fencing().verdict(),
        "cannot": limits(queue),
        "write_warnings": writes.warnings,
        "writes_unchecked": writes.unchecked,
        "statements": statements.iter().map(statement).collect::<Vec<_>>(),
    })
}

/// Prints all that the named profiles get wrong about their tables, and fails if there's anything.
async fn report_mistakes(session: &Session, profiles: &[Profile], is_json: bool) -> Outcome {
    let mut found = 0;
    for profile in profiles.iter().filter(|profile| !profile.optional) {
        let mistakes = match profile.library().and_then(|library| library.unresolved_piece()) {
            Some(piece) => vec![clean(&piece)],
            None => queue::find_mistakes(session, profile).await?,
        };
        found += mistakes.len() as u64;
        if is_json {
            super::print_warnings(&mistakes);
        } else if !mistakes.is_empty() {
            let lines: String = mistakes.iter().map(|text| format!("  ✖ {text}\n")).collect();
            print(&format!("{}  {}\n{lines}", profile.name, clean(&profile.relation())))?;
        }
    }
    if found == 0 {
        Ok(())
    } else {
        Err(Failure::failed(format!("{} in the profile", counted(found, "mistake"))))
    }
}

async fn rows_in_no_state(session: &Session, queue: &Queue) -> Option<String> {
    let others = queue.other_states(session, &queue.plan_activity(session).await.ok()?).await.ok()??;
    (!others.words.is_empty()).then(|| others.describe())
}

/// Lists everything that pgwake can't show or do with this queue, with reasons.
fn limits(queue: &Queue) -> Vec<String> {
    let mut out: Vec<String> = queue
        .missing_figures()
        .all()
        .map(|(part, lack)| format!("{}: {}", part.key(), lack.reason))
        .collect();
    let refusals = JobAction::ALL.into_iter().filter_map(|a| queue.action_refusal(a));
    out.extend(refusals.map(|why| why.strip_prefix("cannot ").unwrap_or(&why).to_owned()));
    if !queue.profile().is_of_application() {
        out.push("work: only the workers of the library can claim these jobs".to_owned());
    } else if let Some(why) = queue.work_refusal() {
        out.push(format!("work: {why}"));
    }
    out.extend(queue.profile().library().into_iter().flat_map(|l| l.limits.clone()));
    out.iter().map(|line| clean(line)).collect()
}

/// Formats the verdict, the indexes to add, and the features that this queue doesn't support.
fn summary(
    queue: &Queue,
    statements: &[CheckedStatement],
    in_no_state: Option<String>,
    writes: &WriteReview,
    suggested_indexes: &[&str],
    claim_indexes: &[String],
) -> String {
    let p = queue.profile();
    let refused = statements.iter().filter_map(|s| s.trouble.as_ref().map(|why| (&s.name, why)));
    let refused: Vec<String> =
        refused.map(|(name, why)| format!("  ✖ {name} doesn't work: {why}\n")).collect();
    let slow: Vec<&str> = statements.iter().filter(|s| s.flaw.is_some()).map(|s| s.name.as_str()).collect();
    let mut indexes: BTreeSet<&str> =
        queue.missing_figures().unindexed().filter_map(|(_, lack)| lack.index.as_deref()).collect();
    let mut out = format!("{}  {}\n{}", queue.name(), clean(&p.relation()), refused.concat());
    out.extend(
        in_no_state
            .iter()
            .map(|rows| format!("  ▲ rows in no state: {rows}; add their words to [states]\n")),
    );
    out.extend(writes.warnings.iter().map(|warning| format!("  ▲ {warning}\n")));
    let scans = statements.iter().any(|s| s.pass && s.scans_table);
    if refused.is_empty()
        && slow.is_empty()
        && indexes.is_empty()
        && in_no_state.is_none()
        && writes.warnings.is_empty()
    {
        let by_index =
            if scans || !claim_indexes.is_empty() { "" } else { ", and finds its rows through an index" };
        out += &format!("  ✔ works here: every statement is accepted{by_index}\n");
    }
    if !slow.is_empty() {
        out += &format!("  ▲ without an index, these would read too much: {}\n", slow.join(", "));
    } else if scans {
        out += "  ▲ some figures read the whole table, which is fine only while it's small\n";
    }
    if indexes.is_empty() && (scans || !slow.is_empty()) {
        indexes.extend(suggested_indexes);
    }
    out.extend(indexes.iter().map(|sql| format!("    add: {}\n", clean(sql))));
    if !claim_indexes.is_empty() {
        out +=
            "  ▲ the claims of a drain pass over finished jobs, which is fine only while there are few\n";
        let others =
            claim_indexes.iter().map(|sql| sql.trim_end_matches(';')).filter(|sql| !indexes.contains(sql));
        out.extend(others.map(|sql| format!("    add: {}\n", clean(sql))));
    }
    if let Some(library) = p.library_name().filter(|_| !p.is_of_application()) {
        out += &format!("  library   {library}\n");
    }
    let channel = queue.channel().map_or_else(|| "none, so there are no wake-ups".to_owned(), clean);
    out += &format!(
        "  channel   {channel}\n  fencing   {}\n",
        clean(p.late_result().filter(|_| p.is_of_application()).unwrap_or(p.fencing().verdict()))
    );
    out.extend(writes.unchecked.iter().map(|why| format!("  writes    {why}\n")));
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

async fn list_candidates(connect: &Connect) -> Outcome {
    let options = Options::load(connect, None)?;
    let conninfo = options.conninfo()?;
    let session = first_contact::connect(&conninfo, options.settings().sampling.probe_timeout).await?;
    let profiles = known_profiles(&options.config)?;
    let known = queue::open_all(&session, &profiles).await.unwrap_or_default();
    let found = crate::sampler::unknown_tables::find_tables(&session, &known, &profiles).await?;
    let options = hints::same_database(connect, &conninfo, &conninfo.dbname);
    let mut out = String::new();
    for draft in &found.drafts {
        let verdict =
            draft.doubt().map_or("looks like a queue".to_owned(), |doubt| format!("doubtful: {doubt}"));
        let table = draft.table();
        out += &format!("{table}  {verdict}\n  pgwake profile suggest{options} {}\n", quote_shell(&table));
    }
    out.extend(found.unread.iter().map(|(table, why)| format!("{table}  can't be read: {why}\n")));
    if out.is_empty() {
        let database = clean(&conninfo.dbname);
        return Err(Failure::failed(format!(
            "no table without a profile looks like a queue in database {database}"
        )));
    }
    out.extend(found.is_cut.then_some("more tables look like queues; name one\n"));
    print(&out)
}

async fn suggest(connect: &Connect, table: &str) -> Outcome {
    let options = Options::load(connect, None)?;
    let conninfo = options.conninfo()?;
    let session = first_contact::connect(&conninfo, options.settings().sampling.probe_timeout).await?;
    let check =
        format!("pgwake profile check{} FILE", hints::same_database(connect, &conninfo, &conninfo.dbname));
    let shown = clean(table);
    let suggestion = queue::suggest_profile(&session, table)
        .await
        .map_err(|e| Failure { line: format!("{shown}: {e}"), ..Failure::failed(e) })?;
    let Some(suggestion) = suggestion else {
        return Err(Failure::failed(format!(
            "there is no table {shown} in this database; write it as in SQL: schema.table, with \"quotes\" if needed"
        )));
    };
    print(&suggestion.toml)?;
    if let Some(missing) = suggestion.missing {
        return Err(Failure::failed(format!(
            "{shown}: fill in the missing parts ({missing}), then run: {check}"
        )));
    }
    print_err(format_args!("pgwake: check every line, save them in a file, then run: {check}"));
    Ok(())
}
