//! Adds guessed tables to the known queues of a database, and says what to try if there are none.

use std::time::Duration;

use super::options::{hints, settings};
use super::{Connect, Failure, Options, print_err, print_warnings};
use crate::postgres::{Conninfo, Error, Purpose, Session, Slots};
use crate::queue::profile::Profile;
use crate::queue::{self, Candidates, Draft, Queue};
use crate::sampler::unknown_tables::{Guessed, KnownQueues, find_tables, guess_beside, guess_tables};
use crate::sampler::{Sampler, Setup};
use crate::text::{clean, did_you_mean, list_names, quote_shell};

/// Number of tables that get a line of their own.
const NAMED: usize = 5;
/// Time limit of a statement that looks at tables, unless `probe_timeout` is longer.
const STATEMENT: Duration = Duration::from_secs(3);

/// A session for looking at tables. A locked table holds it up only briefly.
pub(super) async fn connect(conninfo: &Conninfo, probe_timeout: Duration) -> Result<Session, Error> {
    connect_sharing(conninfo, &Slots::default(), probe_timeout).await
}

/// A session for looking at tables, on a connection of `slots` if no other is free.
pub(super) async fn connect_sharing(
    conninfo: &Conninfo,
    slots: &Slots,
    probe_timeout: Duration,
) -> Result<Session, Error> {
    let session = slots.connect(conninfo, Purpose::Stats).await?;
    let limit = STATEMENT.max(probe_timeout).as_millis().to_string();
    session.set_ahead(&[("lock_timeout", "'100ms'"), ("statement_timeout", &limit)]);
    Ok(session)
}

/// Whether pgwake looks for any queue, because the user has named none.
pub(super) fn is_search(connect: &Connect, profiles: &[Profile]) -> bool {
    connect.queue.is_none() && profiles.iter().all(|profile| profile.optional)
}

/// Takes the failure of a command that only watches. If that was for lack of a queue, adds the tables that surely are
/// queues to `setup`, so that the command can try again.
pub(super) async fn add_guesses(
    connect: &Connect,
    setup: &mut Setup,
    failure: Failure,
) -> Result<Candidates, Failure> {
    if !failure.may_guess {
        return Err(failure);
    }
    let is_misfit = failure.no_queue_in.is_none();
    let session = self::connect(&setup.conninfo, setup.sampling.probe_timeout).await?;
    let Guessed { profiles: guessed, tables: found } =
        guess_tables(&session, &[], &setup.profiles, connect.queue.as_deref()).await?;
    if guessed.is_empty() {
        return Err(if is_misfit {
            failure
        } else {
            describe_nothing(connect, &setup.conninfo, &session, found).await
        });
    }
    if failure.warns_beside_guess {
        print_warnings(&[failure.in_one_line()]);
    }
    setup.profiles.extend(guessed);
    print_warnings(&left_out(&found));
    Ok(found)
}

/// Adds the tables that surely are queues to `setup`, if the user has named no queue.
/// Returns the tables that it has recognized. `None` if it hasn't looked, or couldn't.
pub(super) async fn add_guesses_beside(
    connect: &Connect,
    setup: &mut Setup,
    sampler: &Sampler,
) -> Option<Vec<Draft>> {
    if !is_search(connect, &setup.profiles) {
        return None;
    }
    let Guessed { profiles, tables } =
        search_beside(setup, &sampler.slots(), &sampler.known_queues()).await.ok()?;
    setup.profiles.extend(profiles);
    print_warnings(&left_out(&tables));
    Some(tables.drafts)
}

/// It has a session of its own, so that no table holds up the known queues.
pub(super) async fn search_beside(
    setup: &Setup,
    slots: &Slots,
    known: &KnownQueues,
) -> Result<Guessed, Error> {
    let session = connect_sharing(&setup.conninfo, slots, setup.sampling.probe_timeout).await?;
    Box::pin(guess_beside(&session, known, &setup.profiles)).await
}

fn left_out(found: &Candidates) -> Vec<String> {
    let unread = found.unread.iter().take(NAMED);
    let unread = unread.map(|(table, why)| format!("{table} looks like a queue, but can't be read: {why}"));
    let cut = found
        .is_cut
        .then(|| "more tables look like queues than are shown; name one with --table".to_owned());
    unread.chain(cut).collect()
}

/// Says how to check a guess, if `status` has printed one.
pub(super) fn mention_guess(connect: &Connect, setup: &Setup, open: &[Queue]) {
    let Some(guessed) = open.iter().find(|queue| queue.profile().is_guessed()) else { return };
    let options = hints::same_database(connect, &setup.conninfo, &setup.conninfo.dbname);
    let table = quote_shell(&guessed.profile().typed_table());
    print_err(format_args!(
        "pgwake: to see how a guessed table is read: pgwake profile suggest{options} {table}"
    ));
}

/// Adds what to try to a failure that's for lack of a queue.
pub(super) async fn explain(connect: &Connect, failure: Failure) -> Failure {
    let Some(conninfo) = &failure.no_queue_in else { return failure };
    let settings = Options::load(connect, None).map(|options| options.settings().sampling);
    let Ok(session) = self::connect(conninfo, settings.unwrap_or_default().probe_timeout).await else {
        return failure;
    };
    let Ok(found) = find_tables(&session, &[], &[]).await else { return failure };
    describe_nothing(connect, conninfo, &session, found).await
}

async fn describe_nothing(
    connect: &Connect,
    conninfo: &Conninfo,
    session: &Session,
    found: Candidates,
) -> Failure {
    if let Some(failure) = describe_wrong_name(connect, session, &found).await {
        return failure;
    }
    let mut notes = [queue::release_warnings(session, &[]).await, left_out(&found)].concat();
    let is_untrusted = |(_, error): &(String, Error)| matches!(error, Error::Untrusted(_));
    let has_sure = found.sure().next().is_some();
    let Candidates { drafts, unread, .. } = found;
    if let Some((_, error)) = unread.into_iter().find(is_untrusted).filter(|_| !has_sure) {
        // This asks whether to trust the owner.
        return Failure::failed(error);
    }
    let here = hints::same_database(connect, conninfo, &conninfo.dbname);
    let (sure, close): (Vec<Draft>, Vec<Draft>) =
        drafts.into_iter().partition(|draft| draft.doubt().is_none());
    let list = |names: Vec<String>| {
        const NAMED: usize = 20;
        let more =
            if names.len() > NAMED { format!(" and {} more", names.len() - NAMED) } else { String::new() };
        names[..names.len().min(NAMED)].join(", ") + &more
    };
    if let Some(first) = sure.first() {
        let (tables, first) = (list(sure.iter().map(Draft::table).collect()), quote_shell(&first.table()));
        notes.push(format!("tables that look like queues: {tables}"));
        notes.push(format!("this command doesn't guess, so name one with `--table {first}`"));
        notes.push(format!("or check how it's read, and save a profile, which changing jobs needs: run `pgwake{here}`, and press e"));
    } else {
        if let Some(first) = close.first() {
            let with_doubt =
                |draft: &Draft| format!("{} ({})", draft.table(), draft.doubt().unwrap_or_default());
            notes.push(format!("tables that came close: {}", list(close.iter().map(with_doubt).collect())));
            notes.push(format!("to look at one: `pgwake{here} --table {}`", quote_shell(&first.table())));
        }
        let others = other_databases(session).await.unwrap_or_default();
        if let Some(first) = others.first() {
            let there = hints::same_database(connect, conninfo, first);
            notes.push(format!(
                "other databases here: {}",
                list(others.iter().map(|name| clean(name)).collect())
            ));
            notes.push(format!("to look into one: `pgwake{there}`"));
        }
        notes.push("for a table of your own: --table NAME, or --profile FILE".to_owned());
        notes.push("to try pgwake without a queue: `pgwake demo`".to_owned());
        notes.push(format!("to start a new, empty queue: `pgwake migrate{here}`"));
    }
    let what = if sure.is_empty() { "no job queue" } else { "no job queue with a profile" };
    let line = format!("found {what} in database {}", clean(&conninfo.dbname));
    Failure { notes, is_wrong_place: true, ..Failure::failed(line) }
}

/// Names the queues that exist, if `--queue` names none of them.
async fn describe_wrong_name(connect: &Connect, session: &Session, found: &Candidates) -> Option<Failure> {
    let wanted = connect.queue.as_deref()?;
    let known = queue::open_all(session, &super::known_profiles(&settings::load(connect).ok()?).ok()?)
        .await
        .ok()?;
    let guessed = found.sure().map(Draft::name).filter(|_| known.is_empty());
    let names: Vec<&str> = known.iter().map(Queue::name).chain(guessed).collect();
    if names.is_empty() || names.contains(&wanted) {
        return None;
    }
    let (listed, near) = (list_names(&names), did_you_mean(wanted, names.clone()));
    let mut failure =
        Failure::failed(clean(&format!("found no job queue {wanted}; this database has {listed}{near}")));
    if near.is_empty() {
        let name = quote_shell(&clean(wanted));
        failure.notes.push(format!(
            "for a type, which some libraries call a queue, use `--type {name}` with `pgwake job`"
        ));
    }
    Some(failure)
}

/// Names the queues that have tables of their own, and the tables that look like queues.
pub(super) async fn name_queues(connect: &Connect, setup: &Setup) -> Option<String> {
    let session = self::connect(&setup.conninfo, setup.sampling.probe_timeout).await.ok()?;
    let profiles = super::known_profiles(&settings::load(connect).ok()?).ok()?;
    let known = queue::open_all(&session, &profiles).await.ok()?;
    let mut text =
        format!("this database has {}", list_names(&Vec::from_iter(known.iter().map(Queue::name))));
    if let Ok(found) = find_tables(&session, &known, &profiles).await {
        for table in found.sure().take(NAMED).map(Draft::table) {
            text += &format!("; {table} looks like a queue, and takes --table {}", quote_shell(&table));
        }
    }
    Some(clean(&text))
}

async fn other_databases(session: &Session) -> Result<Vec<String>, Error> {
    use crate::postgres::Fields;
    let sql = "select datname::text from pg_database
               where datallowconn and not datistemplate and datname <> current_database()
                 and has_database_privilege(oid, 'connect')
               order by datname = 'postgres', datname limit 1000";
    session.query(sql, &[]).await?.iter().map(|row| row.field(0)).collect()
}
