//! The server with the traps, its databases, and the log to which the traps report.

use pgwake::demo::{Options, Server};
use serde::Deserialize;
use tokio::sync::OnceCell;
use tokio_postgres::Client;

use super::relations::{FOREIGN, GRAPHILE, QUEUE, SERVER, Trap};
use crate::effort::effort;
use crate::program::Ran;
use crate::support::queue::{PLAIN, by_hand};
use crate::support::{DEADLINE, Db, connect, copied, copy_of, database_on, wait_until};

/// The roles that run the commands: a superuser, and a role that can read all tables.
/// Both take the same path through pgwake, and `names` and `trust` have tests of their own for the second.
pub fn readers() -> &'static [&'static str] {
    effort(&["postgres"], &["postgres", "watcher"])
}

/// The server of these tests. mallory has run `names.sql` in template1, so every new database has those traps. Any
/// role can create objects in `public`, as in PostgreSQL 14 and in databases upgraded from it.
pub async fn server() -> &'static Server {
    static SERVER: OnceCell<Server> = OnceCell::const_new();
    SERVER
        .get_or_init(async || {
            let settings = [("autovacuum", "off"), ("jit", "off"), ("max_connections", "200")];
            let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
            let server = Server::start(Options { settings, ..copied() }).unwrap();
            let admin = connect(&server.conninfo("template1")).await;
            sql(
                &admin,
                "create role mallory login; create role watcher login in role pg_read_all_data, pg_monitor;
                 grant create on schema public to public; grant create, temporary on database template1 to mallory",
            )
            .await;
            drop(admin);
            let mallory = connect(&format!("{} user=mallory", server.conninfo("template1"))).await;
            sql(&mallory, include_str!("record.sql")).await;
            lay_names(&mallory, false).await;
            drop(mallory);
            // The traps have made the catalog many times larger.
            sql(&connect(&server.conninfo("template1")).await, "vacuum analyze").await;
            wait_for_end_of_sessions(&server, "template1").await;
            server
        })
        .await
}

/// Lays the traps of `names.sql`.
async fn lay_names(mallory: &Client, exact: bool) {
    sql(mallory, &format!("set trap.exact = {exact}")).await;
    sql(mallory, include_str!("names.sql")).await;
}

/// A fresh database with the traps of template1, in which mallory may create schemas.
pub async fn database() -> Db {
    let server = server().await;
    let db = database_on(server).await;
    let grant = format!("grant create on database {} to mallory", db.name);
    sql(&connect(&server.conninfo("postgres")).await, &grant).await;
    db
}

/// A fresh database without the traps of template1, in which mallory may create schemas.
pub async fn bare_database() -> Db {
    let server = server().await;
    let db = copy_of("template0", server).await;
    let admin = connect(&server.conninfo("postgres")).await;
    sql(&admin, &format!("grant create on database {} to mallory", db.name)).await;
    sql(&session(&db, "postgres").await, "grant create on schema public to public").await;
    sql(&session(&db, "mallory").await, include_str!("record.sql")).await;
    db
}

/// A fresh database that mallory owns. Its search path starts with `public`, where she shadows pg_catalog's objects.
pub async fn her_database() -> Db {
    let db = database().await;
    let mallory = session(&db, "mallory").await;
    lay_names(&mallory, true).await;
    sql(&mallory, include_str!("catalogs.sql")).await;
    let admin = connect(&server().await.conninfo("postgres")).await;
    sql(&admin, &format!("alter database {} owner to mallory", db.name)).await;
    sql(&mallory, &format!("alter database {} set search_path = public, pg_catalog", db.name)).await;
    let version = "select current_setting('server_version_num')::int";
    // Since PostgreSQL 19, the server refuses to treat backslashes in plain strings as escapes.
    if mallory.query_one(version, &[]).await.unwrap().get::<_, i32>(0) < 190_000 {
        sql(&mallory, &format!("alter database {} set standard_conforming_strings = off", db.name)).await;
    }
    db
}

/// A session for the test itself, without `public` on its path.
pub async fn session(db: &Db, role: &str) -> Client {
    let client = connect(&as_role(db, role)).await;
    sql(&client, "set search_path = pg_catalog, pg_temp; set standard_conforming_strings = on").await;
    client
}

/// The connection string for a role.
pub fn as_role(db: &Db, role: &str) -> String {
    format!("{} user={role}", db.conninfo())
}

/// Lays a trap in a schema named after it. If the administrator owns the queue, they own the schema too. Otherwise
/// pgwake would refuse the queue just because of its schema.
pub async fn lay(db: &Db, trap: &Trap) {
    let schema = format!("\"{}\"", trap.name.replace('"', "\"\""));
    let owner = if trap.admin.is_empty() { "mallory" } else { "postgres" };
    let create =
        format!("create schema {schema} authorization {owner}; grant all on schema {schema} to mallory");
    sql(&session(db, "postgres").await, &create).await;
    for (role, text) in [("mallory", trap.mallory), ("postgres", trap.admin)] {
        let client = session(db, role).await;
        sql(&client, &format!("set search_path = {schema}, pg_catalog")).await;
        let parts = [
            ("QUEUE", QUEUE),
            ("GRAPHILE", GRAPHILE),
            ("PLAIN", PLAIN),
            ("SERVER", SERVER),
            ("FOREIGN", FOREIGN),
        ];
        let text = parts.iter().fold(text.to_owned(), |text, (name, part)| text.replace(name, part));
        sql(&client, &text).await;
    }
}

/// Runs statements. A failure shows the error and not the whole script.
pub async fn sql(client: &Client, text: &str) {
    if let Err(e) = by_hand(client, text).await {
        let start: String = text.trim().chars().take(200).collect();
        panic!(
            "{}\n{start}",
            e.as_db_error().map_or_else(|| e.to_string(), |db| format!("{db} {:?}", db.where_()))
        );
    }
}

async fn wait_for_end_of_sessions(server: &Server, db: &str) {
    // The database `postgres` was created before the traps, so it has none.
    let admin = connect(&server.conninfo("postgres")).await;
    wait_until("the sessions have ended", DEADLINE, async || {
        let rows =
            admin.query("select from pg_stat_activity where datname = $1::text", &[&db]).await.unwrap();
        rows.is_empty().then_some(())
    })
    .await;
}

/// What a trap reports.
#[derive(Clone, Debug, Deserialize)]
pub struct Sprung {
    pub trap: String,
    database: String,
    session_user: String,
    current_user: String,
    program: String,
    attack: String,
    query: String,
}

impl Sprung {
    /// The role whose rights the trap had, and the statement that ran it.
    fn shown(&self) -> String {
        let query: String =
            self.query.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(200).collect();
        let Self { session_user, current_user, program, attack, .. } = self;
        format!("session of {session_user} as {current_user}, {program}: {attack}\n    {query}")
    }
}

/// The part of the server's log that was written after a given moment.
pub struct Log {
    from: usize,
}

impl Log {
    /// Starts at the current end of the log.
    pub async fn now() -> Self {
        Self { from: std::fs::read(server().await.folder().join("log")).unwrap().len() }
    }

    /// The traps that sprang in these databases, each once.
    pub async fn sprung(&self, is_meant: impl Fn(&str) -> bool) -> Vec<Sprung> {
        let log = std::fs::read(server().await.folder().join("log")).unwrap();
        let mut out: Vec<Sprung> = Vec::new();
        for line in String::from_utf8_lossy(&log[self.from..]).lines() {
            let Some((_, report)) = line.split_once("LOG:  TRAP ") else { continue };
            // the server may add a position in the statement
            let report =
                serde_json::Deserializer::from_str(report).into_iter::<Sprung>().next().unwrap().unwrap();
            if is_meant(&report.database) && !out.iter().any(|o| o.trap == report.trap) {
                out.push(report);
            }
        }
        out
    }
}

/// Everything that went wrong: each trap with the commands in which it sprang, and each command that failed.
#[derive(Default)]
pub struct Findings(Vec<Finding>);

struct Finding {
    what: String,
    /// Details from the first command with this finding.
    detail: String,
    commands: Vec<String>,
}

const SPRUNG: &str = "TRAP ";

impl Findings {
    /// Adds a finding. If it's already known, only adds the command to it.
    pub fn add(&mut self, command: &str, what: &str, detail: String) {
        match self.0.iter_mut().find(|known| known.what == what) {
            Some(known) => known.commands.push(command.to_owned()),
            None => {
                self.0.push(Finding { what: what.to_owned(), detail, commands: vec![command.to_owned()] })
            }
        }
    }

    /// Adds the traps that sprang in a database since `log` started.
    pub async fn note(&mut self, command: &str, log: &Log, db: &Db) {
        self.note_all(command, &log.sprung(|database| database == db.name).await);
    }

    /// Adds these traps.
    pub fn note_all(&mut self, command: &str, sprung: &[Sprung]) {
        for sprung in sprung {
            self.add(command, &format!("{SPRUNG}{}", sprung.trap), sprung.shown());
        }
    }

    /// Adds the command if its exit code isn't one of these.
    pub fn expect(&mut self, command: &str, codes: &[i32], ran: &Ran) {
        if !codes.contains(&ran.code) {
            self.add(
                command,
                &format!("FAILED {command}"),
                format!("exit code {}: {}{}", ran.code, ran.out, ran.err),
            );
        }
    }

    /// Drops everything but the traps.
    pub fn only_traps(mut self) -> Self {
        self.0.retain(|finding| finding.what.starts_with(SPRUNG));
        self
    }

    /// Adds all findings of another list.
    pub fn append(&mut self, others: Self) {
        for finding in others.0 {
            for command in finding.commands {
                self.add(&command, &finding.what, finding.detail.clone());
            }
        }
    }

    /// Fails the test if there are any findings.
    pub fn judge(self) {
        let all = self.0.iter().map(|Finding { what, detail, commands }| {
            format!("{what}\n    {detail}\n    in {}: {}\n", commands.len(), commands.join("; "))
        });
        assert!(self.0.is_empty(), "{} findings\n{}", self.0.len(), all.collect::<String>());
    }
}

/// Waits until the program has no session in a database.
pub async fn wait_until_left(db: &Db) {
    let admin = connect(&server().await.conninfo("postgres")).await;
    wait_until("the program's sessions have ended", DEADLINE, async || {
        let ours =
            "select from pg_stat_activity where datname = $1::text and application_name like 'pgwake%'";
        admin.query(ours, &[&db.name]).await.unwrap().is_empty().then_some(())
    })
    .await;
}
