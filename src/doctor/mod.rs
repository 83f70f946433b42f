//! The checks of `pgwake doctor`: one connection, its server and its queues. They only read.
//!
//! Each check has a time limit and fails independently. A check that can't run is "unknown", never a pass.
//! No fix changes a library's triggers, columns or channels, because its workers may depend on them.

mod channel;
mod grants;
mod ids;
mod mentions;
mod owner;
mod paging;
mod partitions;
mod queue_checks;
mod retention;
mod rights;
mod schema;
mod server;
mod settings;
mod triggers;

use std::collections::HashSet;
use std::time::Duration;

pub(crate) use schema::{functions as check_functions, operator_role as check_operator_role};
pub use server::describe_connection;

use futures_util::future::{LocalBoxFuture, join_all};
use tokio::join;
use tokio::time::timeout;

use crate::config;
use crate::model::Check;
use crate::postgres::{Conninfo, Error, Purpose, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, Queue, QueueError};
use crate::sampler::server_figures;
use crate::sampler::unknown_tables::{KnownQueues, find_tables};
use crate::text::{clean_block, printable_sql, quote_shell};

const STATEMENT: Duration = Duration::from_secs(2);
/// Time limit of one check with all its statements.
const CHECK: Duration = Duration::from_secs(20);

/// A server that doesn't answer `select 1` within this time counts as lost.
const PING: Duration = Duration::from_secs(2);

/// Runs the checks. A statement may take `probe_timeout`, if that's longer than it usually gets.
/// `is_search` says that the user has named no queue.
pub(crate) async fn run_checks_within(
    conninfo: &Conninfo,
    profiles: Vec<Profile>,
    is_search: bool,
    worker: &config::WorkerSettings,
    probe_timeout: Duration,
) -> Result<Vec<Check>, Error> {
    let session = &Session::connect(conninfo, Purpose::Stats).await?;
    server_figures::set_limits(session, STATEMENT.max(probe_timeout).as_millis(), 100);
    let mut checks = Checks { session, found: Vec::new(), lost: None };
    checks
        .run([check("version", server::server(session)), check("encryption", server::encryption(session))])
        .await;
    checks.run([check("round trip", server::round_trip(session))]).await;
    let of_server = [
        check("connections", server::connections(session)),
        check("notification queue", channel::notification_queue(session)),
        check("settings", settings::settings(session)),
        check("synchronous standby", settings::standbys(session)),
        check("prepared transactions", settings::prepared_transactions(session)),
        check("role", grants::role(session)),
        check("schema", schema::version(session)),
        check(schema::FUNCTIONS, schema::functions(session)),
        check(schema::OPERATOR, schema::operator_role(session)),
    ];
    let ((), unfitted, releases) = join!(
        checks.run(of_server),
        Box::pin(queue::unopened_profiles(session, &profiles)),
        queue::release_warnings(session, &profiles)
    );
    // If this fails, so does the search for queues, which says why.
    let unfitted = unfitted.unwrap_or_default();
    let known = checks.open_queues(profiles.clone(), &unfitted).await;
    let queues = &known.open;
    checks.found.extend(releases.into_iter().map(|line| Check::warn("library release", line)));
    if queues.iter().any(|queue| queue.profile().schema != "pgwake") {
        checks.run([check("claim success", settings::statement_counts(session, queues))]).await;
    }
    checks.run([check("wake-ups", channel::test_wakeup(session, conninfo, queues))]).await;
    for queue in queues {
        let from = checks.found.len();
        let relation = queue.profile().relation();
        let profile =
            unfitted.iter().find(|profile| profile.relation() == relation).unwrap_or(queue.profile());
        checks.run(checks_of_queue(session, queue, profile, worker)).await;
        checks.found.extend(queue.newer_release().map(|text| Check::pass("library release", text)));
        checks.found.push(channel::queue_channel(queue));
        checks.found.extend(paging::gaps(queue));
        for finding in &mut checks.found[from..] {
            finding.queue = Some(queue.name().to_owned());
        }
    }
    if is_search {
        checks.run([check("queues", paging::guessed_tables(session, &known, &profiles))]).await;
    }
    checks.found.extend(session.left_out().into_iter().map(|line| Check::warn("owners", line)));
    checks.found.extend(channel::shared_channels(queues));
    Ok(checks.finish())
}

/// `unfitted` is the queue's profile before it was opened.
fn checks_of_queue<'a>(
    session: &'a Session,
    queue: &'a Queue,
    unfitted: &'a Profile,
    worker: &'a config::WorkerSettings,
) -> Vec<Planned<'a>> {
    let is_plain = !queue.is_watched_through_sql();
    let mut all = vec![check("grants", grants::of_open_queue(session, queue, unfitted))];
    if is_plain {
        all.push(check("claim index", queue_checks::claim_index(session, queue)));
    } else {
        all.push(check("indexes", queue_checks::library_indexes(queue)));
        all.push(check("claim index", queue_checks::drain_index(session, queue)));
    }
    all.push(check("invalid indexes", queue_checks::invalid_indexes(session, queue)));
    all.push(check("time columns", queue_checks::time_columns(session, queue)));
    all.push(check("triggers", triggers::triggers(session, queue)));
    if is_plain {
        all.push(check("unclaimable jobs", queue_checks::unclaimable_jobs(session, queue)));
    }
    all.push(check("vacuum", queue_checks::vacuum(session, queue)));
    all.push(check("retention", retention::retention(session, queue, worker)));
    all.push(check("ids", ids::ids(session, queue)));
    all.push(check("partitions", partitions::default_partitions(session, queue)));
    if is_plain {
        all.push(check("workers", queue_checks::workers(session, queue)));
        all.push(check("leases", queue_checks::leases(session, queue)));
    }
    all
}

/// A check that has yet to run.
struct Planned<'a> {
    name: &'static str,
    findings: LocalBoxFuture<'a, Result<Vec<Check>, Error>>,
}

fn check<'a, F: IntoIterator<Item = Check>>(
    name: &'static str,
    findings: impl Future<Output = Result<F, Error>> + 'a,
) -> Planned<'a> {
    Planned { name, findings: Box::pin(async move { findings.await.map(Vec::from_iter) }) }
}

struct Checks<'a> {
    session: &'a Session,
    found: Vec<Check>,
    /// Why the session was lost. The remaining checks are skipped then, as each would wait for its time limit.
    lost: Option<String>,
}

impl Checks<'_> {
    /// Runs checks together, because each round trip may be slow. Adds the findings of each, or an "unknown" with the reason.
    async fn run<'a>(&mut self, checks: impl IntoIterator<Item = Planned<'a>>) {
        let was_lost = self.lost.is_some();
        let run = async |Planned { name, findings }: Planned<'a>| {
            (name, if was_lost { None } else { Some(timeout(CHECK, findings).await) })
        };
        for (name, outcome) in join_all(checks.into_iter().map(run)).await {
            match outcome.map(|timed| timed.unwrap_or(Err(Error::Deadline(CHECK)))) {
                Some(Ok(found)) => self.found.extend(found),
                Some(Err(e)) if self.lost.is_none() => {
                    self.found.push(Check::unknown(name, not_checked(&e)));
                    self.notice_loss(&e).await;
                }
                _ => self.found.push(Check::unknown(name, "not checked: the session was lost")),
            }
        }
    }

    async fn notice_loss(&mut self, error: &Error) {
        if let Some(loss) = self.session.ended().borrow().clone() {
            // the statement's error has the server's own message
            self.lost = Some(error.sqlstate().map_or_else(|| loss.to_string(), |_| error.to_string()));
        } else if matches!(error, Error::Deadline(_)) && self.session.batch("select 1", PING).await.is_err()
        {
            self.lost = Some("the server stopped answering".to_owned());
        }
    }

    /// Opens the queues to check. A queue that can't be opened becomes a finding. `unfitted` has a profile for each table.
    async fn open_queues(&mut self, profiles: Vec<Profile>, unfitted: &[Profile]) -> KnownQueues {
        let was_named = profiles.iter().any(|p| !p.optional);
        let mut queues = Vec::new();
        let mut denials = Vec::new();
        let mut skipped = Vec::new();
        // Each of these gets its own finding. For the others, the search that watchers make decides which profile a table has.
        let (own, searched): (Vec<Profile>, Vec<Profile>) = profiles
            .into_iter()
            .partition(|p| !p.is_written_in_sql() && (was_named || p.schema == "pgwake"));
        for profile in own {
            if self.lost.is_some() {
                break;
            }
            let error = match Queue::open(self.session, profile.clone()).await {
                Ok(queue) => {
                    queues.push(queue);
                    continue;
                }
                Err(QueueError::Problem { problem, .. }) if !was_named && problem.is_absent() => continue,
                Err(error) => error,
            };
            if error.is_denial() {
                denials.push(error);
                continue;
            }
            let from = self.found.len();
            self.report_queue_error(error).await;
            self.found[from..].iter_mut().for_each(|f| f.queue = Some(profile.name.clone()));
        }
        if self.lost.is_none() && !searched.is_empty() {
            match queue::find_queues(self.session, &searched, &[]).await {
                Ok(found) => {
                    let cut = crate::model::describe_unlisted(found.unlisted);
                    let unread = queue::Skipped::warnings(&found.skipped, Vec::new());
                    self.found
                        .extend(cut.into_iter().chain(unread).map(|text| Check::warn("queues", text)));
                    queues.extend(found.queues);
                    skipped = found.skipped;
                }
                Err(error) if error.is_denial() => denials.push(error),
                Err(error) => self.report_queue_error(error).await,
            }
        }
        if !self.list_grants(unfitted, &queues).await {
            self.found.extend(denials.iter().map(|error| Check::fail("grants", error.to_string())));
        }
        let is_explained = self.found.iter().any(|f| f.queue.is_some() || f.check == "grants");
        if self.lost.is_none() && queues.is_empty() && !is_explained {
            self.found.push(no_queue(self.session).await);
        }
        KnownQueues { open: queues, skipped }
    }

    /// Lists the grants for the tables that aren't open. Returns whether any lacks one.
    async fn list_grants(&mut self, unfitted: &[Profile], open: &[Queue]) -> bool {
        let mut known: HashSet<String> = open.iter().map(|queue| queue.profile().relation()).collect();
        let first = self.found.len();
        for profile in unfitted.iter().filter(|profile| known.insert(profile.relation())) {
            let from = self.found.len();
            self.run([check("grants", grants::of_closed_queue(self.session, profile))]).await;
            self.found[from..].iter_mut().for_each(|f| f.queue = Some(profile.name.clone()));
        }
        self.found.len() > first
    }

    async fn report_queue_error(&mut self, error: QueueError) {
        if let QueueError::Pg(e) = error {
            self.found.push(Check::unknown("queue", not_checked(&e)));
            self.notice_loss(&e).await;
        } else {
            self.found.push(Check::fail("queue", error.to_string()));
        }
    }

    fn finish(mut self) -> Vec<Check> {
        if let Some(why) = self.lost {
            let lost = Check::fail("session", format!("lost during the checkup: {why}"))
                .advice("check the server and the network, then run pgwake doctor again");
            self.found.insert(0, lost);
        }
        let mut printed = HashSet::new();
        for f in &mut self.found {
            let had_fix = !f.sql.is_empty();
            // A changed setting needs its own reload.
            let is_reload = |sql: &String| sql.contains("pg_reload_conf");
            f.sql.retain(|sql| is_reload(sql) || printed.insert(sql.clone()));
            if had_fix && f.sql.iter().all(is_reload) {
                f.sql.clear();
                f.advice = Some("a statement above fixes this, too".to_owned());
            }
            f.sql.iter_mut().for_each(|sql| *sql = printable_sql(sql));
            for text in f.advice.iter_mut().chain([&mut f.found]) {
                *text = clean_block(text);
            }
        }
        self.found
    }
}

/// Reports that no profile fits. People who have a table of their own don't need another queue.
async fn no_queue(session: &Session) -> Check {
    let check = Check::fail("queue", "this database has no queue that pgwake knows");
    let found = timeout(CHECK, find_tables(session, &[], &[])).await;
    if let Ok(Ok(found)) = found
        && let Some(draft) = found.sure().next()
    {
        let table = quote_shell(&draft.table());
        return check.advice(format!("{table} looks like a queue: check it with --table {table}"));
    }
    check.advice("name a table of your own with --table or --profile; to start a new, empty queue, run pgwake migrate")
}

impl IntoIterator for Check {
    type Item = Self;
    type IntoIter = std::iter::Once<Self>;

    fn into_iter(self) -> Self::IntoIter {
        std::iter::once(self)
    }
}

/// Adds a pass if a check found no problem.
fn or_pass(mut found: Vec<Check>, check: &str, text: &str) -> Vec<Check> {
    if found.is_empty() {
        found.push(Check::pass(check, text));
    }
    found
}

fn not_checked(error: &Error) -> String {
    format!("not checked: {}", error.trouble())
}
