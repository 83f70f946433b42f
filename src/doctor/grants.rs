//! Checks of the role: which grants it lacks to watch a queue or to change jobs, and whether it has too many.

use std::collections::BTreeSet;

use super::mentions::{Mention, Verb, mentions};
use super::rights::{self, TableRight};
use crate::model::Check;
use crate::postgres::{Error, Fields, Session};
use crate::queue::Queue;
use crate::queue::profile::{Library, Profile};
use crate::text::{clean, quote_ident};

/// Tables of the schema `pgwake` that are read along with a queue.
const READ_TABLES: &[&str] = &["workers", "releases", "actions", "scratch"];
/// Tables that record the changes people make to jobs.
const AUDIT_TABLES: &[&str] = &["releases", "actions"];

/// Selects the role, and whether this database has pgwake's own queues.
const ROLE: &str = "select session_user::text, exists (select from pg_namespace where nspname = 'pgwake')";

/// Warns about a role with more rights than pgwake needs.
pub(super) async fn role(session: &Session) -> Result<Check, Error> {
    let row = session.query_one(ROLE, &[]).await?;
    let name = quote_ident(&clean(row.field(0)?));
    if !session.is_powerful() {
        return Ok(Check::pass("role", name));
    }
    let risk = format!(
        "{name} has far more rights than pgwake needs: tables, views and policies of other roles could run code with them"
    );
    let has_schema: bool = row.field(1)?;
    let advice = if has_schema {
        "run pgwake migrate --print-roles | psql, then connect as a member of pgwake_watcher, or of pgwake_operator to change jobs"
    } else {
        "create a role with pg_monitor, and run pgwake doctor as that role to see the grants that it needs"
    };
    Ok(Check::warn("role", risk).advice(advice))
}

/// The statements that let the role watch a queue that it can't open. Empty if it lacks no right.
pub(super) async fn of_closed_queue(session: &Session, profile: &Profile) -> Result<Vec<Check>, Error> {
    let role = Role::read(session).await?;
    let tables = tables_to_watch(session, profile, None).await?;
    if tables.iter().all(|table| table.is_granted && table.closed_schema.is_none()) {
        return Ok(Vec::new());
    }
    let mut grants = role.grants(&tables);
    for table in tables.iter().filter(|table| table.is_job_table) {
        grants.extend(
            table.closed_sequences.iter().map(|name| role.grant("select", &format!("sequence {name}"))),
        );
    }
    Ok(vec![role.cannot_watch().sql_all(grants), role.row_security(&tables)])
}

/// The statements that let the role watch. If it can, those that let it change jobs.
///
/// `unfitted` is the queue's profile before it was opened, which drops the parts that the role may not read.
pub(super) async fn of_open_queue(
    session: &Session,
    queue: &Queue,
    unfitted: &Profile,
) -> Result<Vec<Check>, Error> {
    let (role, tables) =
        tokio::try_join!(Role::read(session), tables_to_watch(session, unfitted, Some(queue)))?;
    let mut grants = role.grants(&tables);
    let lacks_tables = !grants.is_empty();
    let closed = tables.iter().flat_map(|table| &table.closed_sequences);
    for name in closed.filter(|name| Some(name.as_str()) == queue.id_sequence()) {
        grants.push(role.grant("select", &format!("sequence {name}")));
    }
    let name = clean(&role.quoted);
    let can_watch = grants.is_empty();
    let check = if can_watch {
        to_act(session, queue, unfitted, &role).await?
    } else if !queue.is_watched_through_sql() {
        role.cannot_watch().sql_all(grants)
    } else {
        let lack = match lacks_tables {
            true => "can't see what the queue's other tables say",
            false => "without the ids' sequence, rates come up to 10 s late",
        };
        Check::warn("grants", format!("{name} can watch, but {lack}"))
            .advice("ask the owner of the tables to run")
            .sql_all(grants)
    };
    let mut checks = vec![check, role.row_security(&tables)];
    if can_watch && !queue.is_watched_through_sql() && !queue.profile().is_hand_written() {
        checks.extend(to_drain(session, queue, &role).await?);
    }
    Ok(checks)
}

/// On pgwake's own queues, the actions change only a few columns, and a worker needs more.
async fn to_drain(session: &Session, queue: &Queue, role: &Role) -> Result<Option<Check>, Error> {
    let mut used = mentions(&format!("update {}", queue.profile().relation()), None);
    for verb in [Verb::Insert, Verb::Update, Verb::Delete] {
        used.extend(in_pgwake(&["workers"], verb));
    }
    let tables = rights::of_tables(session, queue.profile(), &used, None).await?;
    let sql = [role.grants(&tables), role.policies(&tables)].concat();
    if sql.is_empty() {
        return Ok(None);
    }
    let check = Check::pass("drain", format!("{} lacks the rights of a worker", clean(&role.quoted)));
    Ok(Some(check.advice("only to run jobs with w or pgwake work, ask the owner to run").sql_all(sql)))
}

/// The tables that the profile reads, and its queue if that's open.
async fn tables_to_watch(
    session: &Session,
    profile: &Profile,
    queue: Option<&Queue>,
) -> Result<Vec<TableRight>, Error> {
    let mut used = mentions(&profile.relation(), None);
    let of_profile = profile.library().map(|library| library.reading_sql());
    for sql in queue.and_then(Queue::reading_sql).into_iter().chain(of_profile) {
        used.extend(mentions(&sql, None));
    }
    used.extend(in_pgwake(READ_TABLES, Verb::Select));
    used.retain(|it| it.verb == Verb::Select);
    rights::of_tables(session, queue.map_or(profile, Queue::profile), &used, None).await
}

async fn to_act(session: &Session, queue: &Queue, unfitted: &Profile, role: &Role) -> Result<Check, Error> {
    let name = clean(&role.quoted);
    let Some(changes) = queue.changes() else {
        return Ok(Check::pass(
            "grants",
            format!("{name} can watch; pgwake offers no change of these jobs"),
        ));
    };
    let mut used: BTreeSet<Mention> = changes.sql.iter().flat_map(|sql| mentions(sql, None)).collect();
    // An action may look at a table only if the role may read it, and is safer then.
    let all_sql = unfitted.library().map(Library::all_sql).unwrap_or_default();
    used.extend(mentions(&all_sql, None).into_iter().filter(|it| it.verb == Verb::Select));
    used.extend(in_pgwake(AUDIT_TABLES, Verb::Insert));
    let rights = rights::of_changes(session, queue.profile(), used, changes.columns.as_deref()).await?;
    let mut grants = role.grants(&rights.tables);
    for table in rights.tables.iter().filter(|table| table.privilege == "insert") {
        grants.extend(
            table.closed_sequences.iter().map(|name| role.grant("usage", &format!("sequence {name}"))),
        );
    }
    grants.extend(
        rights.closed_functions.iter().map(|name| role.grant("execute", &format!("function {name}"))),
    );
    grants.extend(role.policies(&rights.tables));
    if let Some(right) = rights.tables.iter().find(|right| right.may_be_forbidden) {
        let table = clean(&right.name);
        let text =
            format!("{name} can watch, but a restrictive policy on {table} may forbid changing jobs");
        let also = if grants.is_empty() { "" } else { ", and to run" };
        let advice = format!(
            "to change jobs as well, ask the table's owner to exempt this role from that policy{also}"
        );
        return Ok(Check::pass("grants", text).advice(advice).sql_all(grants));
    }
    if grants.is_empty() {
        return Ok(Check::pass("grants", format!("{name} can watch and change jobs")));
    }
    Ok(Check::pass("grants", format!("{name} can watch"))
        .advice("to change jobs as well, ask the owner of the tables to run")
        .sql_all(grants))
}

fn in_pgwake(tables: &[&str], verb: Verb) -> impl Iterator<Item = Mention> {
    tables.iter().map(move |name| Mention { schema: "pgwake".to_owned(), name: (*name).to_owned(), verb })
}

struct Role {
    name: String,
    quoted: String,
}

impl Role {
    async fn read(session: &Session) -> Result<Self, Error> {
        let name: String = session.query_catalog_one("select current_user::text", &[]).await?.field(0)?;
        Ok(Self { quoted: quote_ident(&name), name })
    }

    fn cannot_watch(&self) -> Check {
        Check::fail(
            "grants",
            format!("{} can't read everything it needs to watch this queue", clean(&self.quoted)),
        )
        .advice("ask the owner of the tables to run")
    }

    fn grant(&self, privileges: &str, object: &str) -> String {
        format!("grant {privileges} on {object} to {};", self.quoted)
    }

    /// One statement for each schema and each table.
    fn grants(&self, rights: &[TableRight]) -> Vec<String> {
        let mut grants = Vec::new();
        for schema in rights.iter().filter_map(|right| right.closed_schema.as_ref()) {
            let grant = self.grant("usage", &format!("schema {schema}"));
            if !grants.contains(&grant) {
                grants.push(grant);
            }
        }
        for of_table in rights.chunk_by(|a, b| a.name == b.name) {
            let mut privileges = Vec::new();
            for right in of_table.iter().filter(|right| !right.is_granted) {
                match &right.closed_columns {
                    None => privileges.push(right.privilege.clone()),
                    Some(columns) if columns.is_empty() => {}
                    Some(columns) => privileges.push(format!("update ({})", columns.join(", "))),
                }
            }
            if !privileges.is_empty() {
                grants.push(self.grant(&privileges.join(", "), &of_table[0].name));
            }
        }
        grants
    }

    /// A policy opens one table to one role. BYPASSRLS would open all, and make the role a powerful one.
    fn policies(&self, rights: &[TableRight]) -> Vec<String> {
        let mut policies = Vec::new();
        for of_table in rights.chunk_by(|a, b| a.name == b.name) {
            let Some(most) = of_table.iter().rfind(|right| right.lacks_policy) else { continue };
            let command = if most.privilege == "select" { "select" } else { "all" };
            let name = quote_ident(&format!("pgwake_{command}_{}", self.name));
            policies.push(format!(
                "create policy {name} on {} for {command} to {} using (true);",
                most.name, self.quoted
            ));
        }
        policies
    }

    fn row_security(&self, rights: &[TableRight]) -> Check {
        let check =
            Check::warn("row security", "active: this role may not see all jobs, so counts may be partial");
        if rights.iter().any(|right| right.is_restricted) {
            return check
                .advice("connect with --trust and the name of the table's owner, after a superuser has run")
                .sql(format!("alter role {} bypassrls;", self.quoted));
        }
        let policies = self.policies(rights);
        if policies.is_empty() {
            return Check::pass("row security", "hides no jobs from this role");
        }
        check.advice("ask the owner of the tables to run").sql_all(policies)
    }
}
