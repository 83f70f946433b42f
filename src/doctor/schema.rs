//! Checks of the schema `pgwake`: its version, and who may call its functions.

use std::collections::BTreeSet;

use crate::model::Check;
use crate::postgres::{Error, Fields, Session};
use crate::queue::{self, OpenFunctions, Recognized};
use crate::text::{clean, counted, quote_ident};

const VERSION: &str = "schema";
pub(super) const FUNCTIONS: &str = "functions";
const MIGRATE: &str = "run pgwake migrate";
/// Keeps statements short enough to paste into a terminal.
const FUNCTIONS_PER_STATEMENT: usize = 24;

/// Selects whether the schema exists, whether this role may read its history (null without one), and the role.
const HISTORY: &str = "\
select exists (select from pg_namespace where nspname = 'pgwake'),
       (select has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')
        from pg_class c join pg_namespace n on n.oid = c.relnamespace
        where n.nspname = 'pgwake' and c.relname = 'schema_history'),
       current_user::text";

/// Compares the version of the schema `pgwake` with the one that this program needs.
pub(super) async fn version(session: &Session) -> Result<Check, Error> {
    let row = session.query_one(HISTORY, &[]).await?;
    let (there, history): (bool, Option<bool>) = (row.field(0)?, row.field(1)?);
    if !there {
        let text = "there is no schema pgwake, which only pgwake's own queues need";
        return Ok(Check::pass(VERSION, text));
    }
    if history == Some(false) {
        let role = quote_ident(row.field(2)?);
        return Ok(Check::unknown(VERSION, "its version is hidden from this role")
            .sql(format!("grant select on pgwake.schema_history to {role};")));
    }
    let at = if history.is_some() { queue::schema_version(session).await? } else { 0 };
    let newest = queue::newest_version();
    Ok(match at.cmp(&newest) {
        std::cmp::Ordering::Less => short_history(at, &Recognized::read(session).await?),
        std::cmp::Ordering::Equal => Check::pass(VERSION, format!("V{at}")),
        std::cmp::Ordering::Greater => {
            Check::warn(VERSION, format!("V{at}, newer than this pgwake, which knows V{newest}"))
                .advice("upgrade pgwake")
        }
    })
}

/// Judges a schema whose history ends at version `recorded`, before the newest one.
fn short_history(recorded: i64, found: &Recognized) -> Check {
    let (newest, seen) = (queue::newest_version(), found.version);
    if seen >= recorded && found.is_mixed() {
        return Check::fail(VERSION, format!("it {}", found.mismatch())).advice(Recognized::ADVICE);
    }
    let needs = format!("but this pgwake needs V{newest}");
    let looks = format!("its tables and functions are those of V{seen}");
    let check = match recorded {
        0 if seen == 0 => Check::fail(VERSION, "it has no history, and none of pgwake's tables"),
        // It could also be a later version, which this program can't recognize.
        0 if seen == newest => Check::unknown(VERSION, format!("it has no history; {looks}")),
        0 => Check::fail(VERSION, format!("it has no history; {looks}, {needs}")),
        _ if seen <= recorded => Check::fail(VERSION, format!("V{recorded}, {needs}")),
        _ => Check::fail(VERSION, format!("its history says V{recorded}, {needs}; {looks}")),
    };
    check.advice(MIGRATE)
}

/// Roles that were given the use of the schema, or all that can log in if everybody has it. Superusers and the
/// functions' owner need no grant, and pgwake's roles for people must not get one.
const SCHEMA_USERS: &str = "\
select array(
  select distinct r.rolname::text
  from pg_namespace n cross join aclexplode(coalesce(n.nspacl, acldefault('n', n.nspowner))) g
  join pg_roles r on r.oid = g.grantee or g.grantee = 0 and r.rolcanlogin
  where n.nspname = 'pgwake' and g.privilege_type = 'USAGE' and not r.rolsuper
    and r.rolname not in ('pgwake_watcher', 'pgwake_operator')
    and not exists (select from pg_proc p
                    where p.pronamespace = n.oid and p.proname = 'claim' and p.proowner = r.oid))";

/// Roles with a session that has called the functions for workers.
const WORKER_ROLES: &str = "\
select array(
  select distinct r.rolname::text
  from pgwake.workers w join pg_stat_activity a on a.pid = w.backend and a.datname = current_database()
  join pg_roles r on r.oid = a.usesysid
  where w.version = 'SQL' and not r.rolsuper)";

/// Warns if everybody may call the SECURITY DEFINER functions. The suggested SQL grants before it revokes, so that
/// it cuts off no worker.
pub(crate) async fn functions(session: &Session) -> Result<Vec<Check>, Error> {
    let open = OpenFunctions::read(session).await?;
    let count = open.for_workers.len() + open.for_triggers.len();
    if count == 0 {
        return Ok(Vec::new());
    }
    let mut text = format!(
        "PUBLIC may execute {} in schema pgwake, as after a restore with --no-acl",
        counted(count as u64, "SECURITY DEFINER function")
    );
    let mut advice = "ask the owner of the schema to run this".to_owned();
    let mut sql = Vec::new();
    if !open.for_workers.is_empty() {
        text += ": every role that may use the schema can claim and finish jobs";
        let working = working_roles(session).await?;
        let users: Vec<String> = session.query_one(SCHEMA_USERS, &[]).await?.field(0)?;
        let roles: BTreeSet<&String> = users.iter().chain(working.iter().flatten()).collect();
        for role in &roles {
            sql.extend(on_functions("grant", &open.for_workers, &format!("to {}", quote_ident(role))));
        }
        advice += &about_grants(!roles.is_empty(), working.as_deref());
    }
    if open.are_pauses_hidden {
        sql.push("grant select on pgwake.pauses to public;".to_owned());
    }
    let all = [open.for_workers, open.for_triggers, open.helpers].concat();
    sql.extend(on_functions("revoke", &all, "from public"));
    Ok(vec![Check::warn(FUNCTIONS, text).advice(advice).sql_all(sql)])
}

/// The roles of connected workers that use the functions. `None` if this role can't find out.
async fn working_roles(session: &Session) -> Result<Option<Vec<String>>, Error> {
    match session.query_one(WORKER_ROLES, &[]).await {
        Ok(row) => row.field(0).map(Some),
        Err(e) if e.is_session_lost() => Err(e),
        Err(_) => Ok(None),
    }
}

/// Says who gets the grants, and who else may need them.
fn about_grants(has_grants: bool, working: Option<&[String]>) -> String {
    let grants = match has_grants {
        true => "The grants come first, so that workers keep running. Leave out roles that only add jobs.",
        false => {
            "If a role other than the owner runs workers with these functions, first give it: \
             grant usage on schema pgwake to ROLE; grant execute on function pgwake.claim, pgwake.renew, \
             pgwake.finish, pgwake.fail, pgwake.defer to ROLE, and the other functions that it calls."
        }
    };
    let seen = match working {
        None => " This role can't see which roles run workers.".to_owned(),
        Some([]) => String::new(),
        Some(roles) => format!(" Workers are connected as: {}.", clean(&roles.join(", "))),
    };
    format!(". {grants}{seen}")
}

fn on_functions(verb: &str, functions: &[String], whom: &str) -> Vec<String> {
    let statement = |some: &[String]| format!("{verb} execute on function {} {whom};", some.join(", "));
    functions.chunks(FUNCTIONS_PER_STATEMENT).map(statement).collect()
}

/// Whether the operator's role was set up here before the schema had pauses.
const IS_OPERATOR_BEHIND: &str = "
select exists (
  select from pg_roles r, pg_namespace n, pg_class actions, pg_class pauses
  where r.rolname = 'pgwake_operator' and n.nspname = 'pgwake'
    and actions.relnamespace = n.oid and actions.relname = 'actions'
    and pauses.relnamespace = n.oid and pauses.relname = 'pauses'
    and has_table_privilege(r.oid, actions.oid, 'insert') and not has_table_privilege(r.oid, pauses.oid, 'insert'))";

pub(super) const OPERATOR: &str = "operator role";

pub(crate) async fn operator_role(session: &Session) -> Result<Vec<Check>, Error> {
    let is_behind: bool = session.query_one(IS_OPERATOR_BEHIND, &[]).await?.field(0)?;
    let check =
        Check::warn(OPERATOR, "the role pgwake_operator is older than the schema, and can't pause jobs")
            .advice("as a superuser in this database, run: pgwake migrate --print-roles | psql");
    Ok(Vec::from_iter(is_behind.then_some(check)))
}
