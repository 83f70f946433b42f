//! Keeps a powerful role from running other users' code when it uses their tables.
//!
//! Views, index expressions, row security and casts run with the rights of the reader, and triggers with those of the writer.
//! If a superuser reads a table, its owner could take over the whole server. So a session of a powerful role first lets the
//! server parse each new statement. That runs nothing, but locks every relation that the statement would use. All of them,
//! and everything they depend on, must belong to trusted owners. Manual: "Rules and Privileges", "pg_locks".

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync;
use tokio::time::timeout;

use super::conninfo::TrustedOwners;
use super::error::{Error, sqlstate};
use super::guard::Guard;
use super::prepared::{TextRow, parse_only, unique_name};
use super::{DEADLINE, Session, fill};
use crate::model::ErrorDetails;
use crate::postgres::error::UntrustedOwner;
use crate::text::{clean, qualified, quote_literal};

/// Whether the role has more rights than it needs to monitor a queue. It checks `session_user`, because code can undo SET
/// ROLE. Only the harmless predefined roles are listed, so a new one counts as powerful.
pub(super) const IS_POWERFUL: &str = "\
exists (select from pg_roles r where pg_has_role(session_user, r.oid, 'member')
        and (r.rolsuper or r.rolcreaterole or r.rolreplication or r.rolbypassrls
             or starts_with(r.rolname, 'pg_') and r.rolname <> all ('{pg_monitor, pg_read_all_settings, pg_read_all_stats,
                pg_stat_scan_tables, pg_signal_backend, pg_signal_autovacuum_worker, pg_checkpoint, pg_database_owner,
                pg_use_reserved_connections}')))";

/// Trusted roles: superusers, our own role, and the roles it's a member of. A membership counts only if a superuser or
/// our own role granted it, because up to version 15 anyone can make our role a member of theirs. Predefined roles don't count,
/// because their other members could create tables in their name.
const TRUSTED: &str = "\
with recursive ours(oid) as (
  select oid from pg_roles where rolname = session_user
  union
  select m.roleid from ours join pg_auth_members m on m.member = ours.oid join pg_roles g on g.oid = m.grantor
  where m.roleid >= 16384 and (g.rolsuper or g.rolname = session_user) and coalesce(to_jsonb(m) ->> 'inherit_option', 'true') = 'true'
), trusted(oid) as (
  select oid from ours union select oid from pg_roles where rolsuper
)";

/// Relations that this transaction has locked, whether the statement writes to them, and their names. It follows every new
/// statement, so it doesn't join the catalog, which takes longer to plan. A relation that was dropped has no names.
const LOCKED_RELATIONS: &str = "\
select l.relation, bool_or(l.mode = 'RowExclusiveLock'), o.object_names[1], o.object_names[2]
from pg_lock_status() l, pg_identify_object_as_address('pg_class'::regclass, l.relation, 0) o
where l.pid = pg_backend_pid() and l.locktype = 'relation' and l.relation >= 16384 and o.object_names is not null
group by l.relation, o.object_names
limit 1001";

/// Functions of all triggers on a relation and its partitions. Foreign keys have triggers, too.
const TRIGGERS: &str = "\
array(select tgfoid from pg_trigger
      where tgrelid = any (array(select inhrelid from pg_inherits where inhparent = c.oid) || c.oid) order by 1)";

/// Identifies the database and its server, whatever address leads to it.
const DATABASE_IDENTITY: &str =
    "select system_identifier || '/' || current_database() from pg_control_system()";

/// Text in a guard's error when a relation has changed since it was checked. That error invalidates all approvals.
const CHANGED: &str = "the table was replaced, or its owner or triggers changed";

/// Time after which everything is checked again. The guard doesn't notice a new partition, a new owner of a function, or
/// a changed role membership.
const CHECK_AGAIN_AFTER: Duration = Duration::from_secs(60);

/// Time after which the server parses a statement again. Until then, its relations and all they depend on are checked.
const PARSE_AGAIN_AFTER: Duration = Duration::from_secs(600);
/// Up to this many objects are checked again in one lookup.
const CHECKED_TOGETHER: usize = 64;

/// The relations that a statement uses.
#[derive(Clone, Debug)]
struct Parsed {
    /// Their rows of `asked`, see `object_owners.sql`.
    asked: Vec<String>,
    names: Vec<String>,
    at: Instant,
}

impl Parsed {
    /// `locked` is the result of [`LOCKED_RELATIONS`].
    fn from_rows(locked: &[TextRow]) -> Result<Self, Error> {
        if locked.len() > 1000 {
            return Err(refusal("it uses more than 1000 tables, too many to check their owners"));
        }
        // look relations up by OID, because a name may refer to another relation by now
        let asked = |row: &TextRow| asked_row("pg_class", row.cell(0).unwrap_or_default(), row.is_true(1));
        let names = locked.iter().map(|row| name_of(row, 2)).collect();
        Ok(Self { asked: locked.iter().map(asked).collect(), names, at: Instant::now() })
    }

    fn is_about(&self, objects: &[Object]) -> bool {
        self.names.iter().eq(objects.iter().map(|object| &object.relation))
    }
}

/// What a session has checked, for the next session of the same role in the same database.
pub(crate) struct Checked(Option<Box<OwnerCheck>>);

/// Checks the owners of everything that a session of a powerful role reads.
#[derive(Debug, Default)]
pub(super) struct OwnerCheck {
    trusted: TrustedOwners,
    approvals: Mutex<Approvals>,
    parsed: Mutex<BTreeMap<String, Parsed>>,
    /// Held during a catalog lookup. Requests that arrive meanwhile collect in [`Approvals::wanted`] and are batched
    /// into the next lookup, because planning that query takes longer than running it.
    turn: sync::Mutex<()>,
    database: sync::OnceCell<String>,
    /// Owners who were refused, each with one relation.
    refused: Mutex<BTreeMap<String, UntrustedOwner>>,
}

#[derive(Debug, Default)]
struct Approvals {
    /// When all approvals expire and must be checked again.
    valid_until: Option<Instant>,
    /// Each statement's guard.
    guards: BTreeMap<String, Guard>,
    /// Cached lookups, keyed by the object's row in `asked` (see `object_owners.sql`).
    objects: HashMap<String, Object>,
    wanted: BTreeSet<String>,
}

impl Approvals {
    fn find(&self, rows: &[String]) -> Option<Vec<Object>> {
        rows.iter().map(|row| self.objects.get(row).cloned()).collect()
    }
}

/// An object in the database that may run code when it's used.
#[derive(Clone, Debug)]
struct Object {
    untrusted_owners: Vec<String>,
    /// Quoted relation name. Empty if the object isn't a relation.
    relation: String,
    guard: Guard,
}

impl Object {
    /// Builds an object from its result rows of `object_owners.sql`.
    fn from_rows<'a>(rows: impl Iterator<Item = &'a TextRow> + Clone) -> Option<Self> {
        let first = rows.clone().next()?;
        let relation = first.cell(6).map(|_| name_of(first, 5));
        Some(Self {
            untrusted_owners: rows.filter_map(|row| row.cell(1)).map(str::to_owned).collect(),
            guard: relation.as_ref().map(|name| guard_of(first, name)).unwrap_or_default(),
            relation: relation.unwrap_or_default(),
        })
    }
}

/// A database object that may run other users' code when pgwake uses it. Names are quoted.
#[derive(Clone, Copy, Debug)]
pub enum Used<'a> {
    Read(&'a str),
    Written(&'a str),
    /// A schema in which tables will be created or altered, which also fires event triggers. It needn't exist yet.
    Schema(&'a str),
    /// A function name with its argument types.
    Function(&'a str),
}

impl<'a> Used<'a> {
    fn name(self) -> &'a str {
        let (Self::Read(name) | Self::Written(name) | Self::Schema(name) | Self::Function(name)) = self;
        name
    }

    fn as_row(self) -> String {
        let (class, look_up) = match self {
            Self::Read(_) | Self::Written(_) => ("pg_class", "to_regclass"),
            Self::Schema(_) => ("pg_namespace", "to_regnamespace"),
            Self::Function(_) => ("pg_proc", "to_regprocedure"),
        };
        let id = format!("{look_up}({})", quote_literal(self.name()));
        asked_row(class, &id, matches!(self, Self::Written(_)))
    }
}

impl OwnerCheck {
    pub(super) fn new(trusted: TrustedOwners) -> Self {
        Self { trusted, ..Self::default() }
    }
}

/// Extracts the text of a failed guard from the server's message.
pub(super) fn guard_failure(message: &str) -> Option<String> {
    let (_, quoted) = message.split_once(": \"")?;
    quoted.contains(CHANGED).then(|| clean(quoted.trim_end_matches('"')))
}

impl Session {
    /// Checks the owners of everything a statement uses, and returns the guard to run before it. Skips ordinary roles
    /// and already approved statements. `types` are the parameter types.
    pub(super) async fn approve(&self, sql: &str, types: &[&str]) -> Result<Guard, Error> {
        let guard = self.check_owners(sql, types).await?;
        Ok(Guard { index_setup: self.index_paths.setup_for(sql), ..guard })
    }

    async fn check_owners(&self, sql: &str, types: &[&str]) -> Result<Guard, Error> {
        if self.doubts.contains(sql) {
            Box::pin(self.parse_doubted(sql, types)).await?;
        }
        let Some(check) = &self.owner_check else { return Ok(Guard::default()) };
        {
            let mut approvals = check.approvals.lock();
            let now = Instant::now();
            if approvals.valid_until <= Some(now) {
                let (valid_until, mut wanted) =
                    (Some(now + CHECK_AGAIN_AFTER), std::mem::take(&mut approvals.wanted));
                if approvals.objects.len() <= CHECKED_TOGETHER {
                    wanted.extend(approvals.objects.keys().cloned());
                }
                *approvals = Approvals { valid_until, wanted, ..Approvals::default() };
            }
            if let Some(guard) = approvals.guards.get(sql) {
                return Ok(guard.clone());
            }
        }
        let mut objects = self.find_used_objects(check, sql, types).await?;
        // relations that the statement names come first, because an error shows the first one
        objects.sort_by_key(|object| !sql.contains(&object.relation));
        for object in &objects {
            self.ensure_owners_trusted(check, object, &object.relation).await?;
        }
        let guard = objects.into_iter().map(|object| object.guard).fold(Guard::default(), Guard::and);
        check.approvals.lock().guards.insert(sql.to_owned(), guard.clone());
        Ok(guard)
    }

    async fn find_used_objects(
        &self,
        check: &OwnerCheck,
        sql: &str,
        types: &[&str],
    ) -> Result<Vec<Object>, Error> {
        let known = check.parsed.lock().get(sql).cloned();
        if let Some(known) = known.filter(|known| known.at.elapsed() < PARSE_AGAIN_AFTER) {
            let objects = self.find_objects(check, &known.asked, false).await?;
            if known.is_about(&objects) {
                return Ok(objects);
            }
        }
        let parsed = self.parse(sql, types).await?;
        let mut objects = self.find_objects(check, &parsed.asked, false).await?;
        if !parsed.is_about(&objects) {
            // The cached lookup may still have the old name.
            objects = self.find_objects(check, &parsed.asked, true).await?;
        }
        if !parsed.is_about(&objects) {
            // A relation was renamed after the statement was parsed, so the old name may now refer to another relation.
            return Err(refusal(CHANGED));
        }
        let mut all = check.parsed.lock();
        if all.len().is_power_of_two() {
            all.retain(|_, known| known.at.elapsed() < PARSE_AGAIN_AFTER);
        }
        all.insert(sql.to_owned(), parsed);
        Ok(objects)
    }

    async fn parse(&self, sql: &str, types: &[&str]) -> Result<Parsed, Error> {
        let read = format!("{}{}; {LOCKED_RELATIONS}", self.settings.set_local(), parse_only(sql, types));
        Parsed::from_rows(&self.query_simple(&read).await?)
    }

    /// Parses a statement that's in doubt. The same round trip finds its relations.
    async fn parse_doubted(&self, sql: &str, types: &[&str]) -> Result<(), Error> {
        let Some(check) = &self.owner_check else {
            return self.parse_quietly(sql, types, "").await.map(drop);
        };
        if let Some(locked) = self.parse_quietly(sql, types, LOCKED_RELATIONS).await? {
            check.parsed.lock().insert(sql.to_owned(), Parsed::from_rows(&locked)?);
        }
        Ok(())
    }

    /// Ends the session as [`Session::close`] does, and returns what it has checked.
    pub(crate) async fn close_and_remember(mut self) -> Checked {
        let checked = Checked(self.owner_check.take());
        self.close().await;
        checked
    }

    /// Takes over the checks of an earlier session. The caller must make sure that it's the same database, or else
    /// call [`Session::forget_approvals`] before it reads a table.
    pub(crate) fn remember(&mut self, Checked(earlier): Checked) {
        if let Some((own, earlier)) = self.owner_check.as_mut().zip(earlier)
            && own.trusted == earlier.trusted
        {
            *own = earlier;
        }
    }

    pub fn forget_approvals(&self) {
        if let Some(check) = &self.owner_check {
            check.parsed.lock().clear();
            check.approvals.lock().valid_until = Some(Instant::now());
        }
    }

    /// Fails with [`Error::Untrusted`] if using the object could run an untrusted owner's code. Reads only the catalog,
    /// so it also works for a locked relation.
    pub async fn ensure_trusted(&self, used: Used<'_>) -> Result<(), Error> {
        let Some(check) = &self.owner_check else { return Ok(()) };
        self.ensure_owners_trusted(check, &self.find_object(check, used).await?, used.name()).await
    }

    /// Owners whose code may run when the object is used, except superusers and our own roles. Includes owners that a
    /// person has chosen to trust.
    pub async fn untrusted_owners(&self, used: Used<'_>) -> Result<Vec<String>, Error> {
        let Some(check) = &self.owner_check else { return Ok(Vec::new()) };
        Ok(self.find_object(check, used).await?.untrusted_owners)
    }

    async fn find_object(&self, check: &OwnerCheck, used: Used<'_>) -> Result<Object, Error> {
        self.find_objects(check, &[used.as_row()], true).await?.pop().ok_or_else(|| refusal(CHANGED))
    }

    /// Looks up the objects for these rows of `asked` (see `object_owners.sql`). `refresh` bypasses the cache, because a name
    /// may refer to another object by now.
    async fn find_objects(
        &self,
        check: &OwnerCheck,
        rows: &[String],
        refresh: bool,
    ) -> Result<Vec<Object>, Error> {
        {
            let mut approvals = check.approvals.lock();
            if let Some(objects) = approvals.find(rows).filter(|_| !refresh) {
                return Ok(objects);
            }
            approvals.wanted.extend(rows.iter().cloned());
        }
        let _turn = timeout(DEADLINE, check.turn.lock()).await.map_err(|_| Error::Deadline(DEADLINE))?;
        let wanted = {
            let mut approvals = check.approvals.lock();
            // Another task may have looked up these rows while we waited for the lock.
            let is_answered = rows.iter().all(|row| !approvals.wanted.contains(row));
            if (is_answered || !refresh)
                && let Some(objects) = approvals.find(rows)
            {
                return Ok(objects);
            }
            approvals.wanted.extend(rows.iter().cloned());
            let wanted = std::mem::take(&mut approvals.wanted);
            approvals.objects.retain(|row, _| !wanted.contains(row));
            wanted
        };
        let found = match self.look_up(&wanted).await {
            // The batch was too large, or another task's row caused the error. Retry our own rows one by one.
            Err(e) if !e.is_session_lost() && wanted.len() > 1 => {
                for row in rows {
                    let found = self.look_up(&BTreeSet::from([row.clone()])).await?;
                    check.approvals.lock().objects.extend(found);
                }
                Vec::new()
            }
            found => found?,
        };
        let mut approvals = check.approvals.lock();
        approvals.objects.extend(found);
        approvals.find(rows).ok_or_else(|| refusal(CHANGED))
    }

    async fn look_up(&self, rows: &BTreeSet<String>) -> Result<Vec<(String, Object)>, Error> {
        let asked: Vec<String> =
            rows.iter().enumerate().map(|(nr, row)| format!("({nr}, {row})")).collect();
        let select =
            fill!("object_owners.sql", trusted = TRUSTED, asked = asked.join(", "), triggers = TRIGGERS);
        let sql = format!("{}{select}", self.settings.set_local());
        let found = self.query_simple(&sql).await?;
        let mut objects = Vec::new();
        for (nr, asked) in rows.iter().enumerate() {
            let nr = nr.to_string();
            let mut own = found.iter().filter(|row| row.cell(0) == Some(&nr));
            let Some(object) = Object::from_rows(own.clone()) else { continue };
            // The statements that read a relation will ask for it by its OID.
            if let Some(row) = own.next()
                && !object.relation.is_empty()
                && !row.is_true(3)
            {
                objects
                    .push((asked_row("pg_class", row.cell(2).unwrap_or_default(), false), object.clone()));
            }
            objects.push((asked.clone(), object));
        }
        Ok(objects)
    }

    async fn ensure_owners_trusted(
        &self,
        check: &OwnerCheck,
        object: &Object,
        name: &str,
    ) -> Result<(), Error> {
        let OwnerCheck { trusted, refused, .. } = check;
        for owner in object.untrusted_owners.iter().filter(|owner| !trusted.named.contains(owner)) {
            let database = check.database.get_or_try_init(|| self.identify_database()).await?.clone();
            let untrusted = UntrustedOwner { relation: clean(name), owner: owner.to_owned(), database };
            if trusted.remembered.contains(&untrusted.key()) {
                continue;
            }
            // Evict untrusted objects from the cache, so that the next attempt notices a new owner.
            check.approvals.lock().objects.retain(|_, object| object.untrusted_owners.is_empty());
            check.parsed.lock().clear();
            let mut refused = refused.lock();
            refused.entry(owner.to_owned()).or_insert_with(|| untrusted.clone());
            return Err(Error::Untrusted(untrusted));
        }
        Ok(())
    }

    async fn identify_database(&self) -> Result<String, Error> {
        let sql = format!("{}{DATABASE_IDENTITY}", self.settings.set_local());
        let rows = self.query_simple(&sql).await?;
        Ok(rows.first().and_then(|row| row.cell(0)).unwrap_or_default().to_owned())
    }

    /// Whether the role has more rights than it needs to monitor a queue.
    pub fn is_powerful(&self) -> bool {
        self.owner_check.is_some()
    }

    /// Before a new search for queues, which refuses the same owners again unless something has changed.
    pub(crate) fn forget_refusals(&self) {
        if let Some(check) = &self.owner_check {
            check.refused.lock().clear();
        }
    }

    /// Warnings about tables that aren't read because of their owner, one for each owner.
    pub fn left_out(&self) -> Vec<String> {
        let Some(check) = &self.owner_check else { return Vec::new() };
        let refused = check.refused.lock();
        refused.values().map(|owner| format!("not read: {owner}")).collect()
    }
}

/// A row of `asked`, see `object_owners.sql`. `id` is an SQL expression.
fn asked_row(class: &str, id: &str, is_written: bool) -> String {
    format!("{is_written}, '{class}'::regclass::oid, {id}::oid")
}

/// Qualified name from two adjacent columns: the schema at index `schema`, then the relation name.
fn name_of(row: &TextRow, schema: usize) -> String {
    qualified(row.cell(schema).unwrap_or_default(), row.cell(schema + 1).unwrap_or_default())
}

pub(super) fn refusal(message: impl Into<String>) -> Error {
    Error::Statement(ErrorDetails::new(Some(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE), message.into()))
}

/// A guard that fails if this relation has changed since this row of `object_owners.sql` was read.
fn guard_of(row: &TextRow, relation: &str) -> Guard {
    let cell = |column| row.cell(column).unwrap_or_default();
    let (oid, owner, name) = (format!("{}::oid", cell(2)), cell(4), quote_literal(relation));
    let (may_change, is_written) = (row.is_true(7), row.is_true(3));
    let mut locks = String::new();
    if may_change {
        // locks the relation: waits for concurrent DDL, then blocks further DDL until the transaction ends
        let (lock, access) = (unique_name(), if is_written { "delete" } else { "select" });
        locks = format!("prepare {lock} as {access} from {relation}; deallocate {lock}; ");
    }
    let triggers = if may_change && is_written {
        format!(" and {} = '{}'", TRIGGERS.replace("c.oid", &oid), cell(8))
    } else {
        String::new()
    };
    let condition = format!(
        "case when to_regclass({name}) is null or to_regclass({name}) = {oid} \
         and {owner}::oid = (select relowner from pg_class where oid = {oid}){triggers} \
         then false else (to_regclass({name})::text || ': {CHANGED}')::int = 0 end"
    );
    Guard { locks, conditions: vec![condition], ..Guard::default() }
}
