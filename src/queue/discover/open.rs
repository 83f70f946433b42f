//! Opens a queue: checks its profile against the catalog and builds its statements.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use tokio::join;
use tokio::sync::OnceCell;
use tokio_postgres::Row;
use tokio_postgres::types::{Json, Type};

use super::channels::Channels;
use super::complete::{Derived, DoubtedTimes, Opening};
use super::last_change::use_last_change;
use super::library_release::read_schema_version;
use super::listing::find_library_table;
use super::partner::PartnerFinder;
use super::pause_table::find_pauses;
use super::recognize::{ChannelFinder, Draft, Memory};
use super::releases::fitting_releases;
use super::skipped::Obstacle;
use super::writes::read_error_form;
use crate::model::{ErrorDetails, Trouble};
use crate::postgres::{Error, Fields, Param, Purpose, Session, Used, fill};
use crate::queue::observe::{Records, look_up, place_states};
use crate::queue::plans::{MissingFigures, find_missing};
use crate::queue::profile::{COLUMNS, Column, Form, Layout, Library, Profile, Role, Shape, WorkTable};
use crate::queue::sql::{Description, LibraryBuilder, Statements, Types, column_name, plain_library};
use crate::queue::{BATCH, IdSequence, Inner, Queue};
use crate::text::{clean, quote_ident, quote_shell};

/// A queue couldn't be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum QueueError {
    /// Its profile doesn't fit the database.
    #[error("queue {queue}: {problem}")]
    Problem {
        /// The queue's name.
        queue: String,
        /// What doesn't fit.
        problem: Problem,
    },
    /// The database of this name has none.
    #[error(
        "found no job queue in database {0}; create one with `pgwake migrate`, or describe yours with --profile FILE"
    )]
    NoQueue(String),
    /// The connection failed, or PostgreSQL refused a statement.
    #[error(transparent)]
    Pg(#[from] Error),
    /// A table only resembles a built-in profile that nobody has named.
    #[error("table {table} {}", describe_resemblance(.table, .difference.as_deref()))]
    Resembles {
        /// Its schema and name.
        table: String,
        /// How it differs, if it resembles a library's table.
        difference: Option<String>,
    },
}

fn describe_resemblance(table: &str, difference: Option<&str>) -> String {
    format!("{}; to read it, add `--table {}`", difference.unwrap_or("has no profile"), quote_shell(table))
}

impl QueueError {
    /// Whether a grant would help.
    pub(crate) fn is_denial(&self) -> bool {
        Obstacle::of(self) == Obstacle::Denied
    }

    /// Whether a table lacks a column of its profile. A guess may still read it.
    pub(crate) fn lacks_column(&self) -> bool {
        matches!(self, Self::Problem { problem: Problem::NoColumn { .. }, .. } | Self::Resembles { .. })
    }

    /// The error for a search, in which the user has neither named nor written a built-in profile.
    pub(super) fn of_search(self, profile: &Profile) -> Self {
        let Self::Problem { problem: Problem::NoColumn { missing, .. }, .. } = &self else { return self };
        if !profile.is_builtin() || profile.schema == "pgwake" {
            return self;
        }
        let library = profile.library_name();
        let releases = fitting_releases(profile).map(|text| format!(" ({text})")).unwrap_or_default();
        let difference = library
            .map(|library| format!("looks like one of {library}, but has no column {missing}{releases}"));
        Self::Resembles { table: profile.typed_table(), difference }
    }

    /// If the server refuses a built-in profile's SQL, the table is probably of another release.
    fn naming_releases(self, profile: &Profile) -> Self {
        let Self::Pg(error) = &self else { return self };
        if !error.is_misfit() || Obstacle::of(&self) != Obstacle::Misfit {
            return self;
        }
        let Some(releases) = fitting_releases(profile) else { return self };
        let problem = Problem::OtherRelease {
            table: profile.typed_table(),
            error: error.details(),
            releases: releases.into(),
        };
        Self::Problem { queue: profile.name.clone(), problem }
    }

    /// Whether it lacks a column, and the user has named none of these profiles.
    pub(crate) fn is_misfit_among(&self, profiles: &[Profile]) -> bool {
        self.lacks_column() && profiles.iter().all(|profile| profile.optional)
    }
}

/// Reason why a profile doesn't fit a database. Names are quoted and cleaned.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Problem {
    /// The schema or the table doesn't exist.
    #[error("{what} does not exist in database {database}; {todo}")]
    Absent {
        /// Which of them, and its name.
        what: String,
        /// The database's name.
        database: String,
        /// What a person can do.
        todo: String,
    },
    /// The library isn't in this database.
    #[error("no {library} table in this database: no table is named {table} and has the columns {columns}")]
    NotFound {
        /// The library's name.
        library: String,
        /// The table that it would have.
        table: String,
        /// The columns by which that is known.
        columns: String,
    },
    /// The table lacks columns that the profile names.
    #[error("table {table} has no column {missing}; it has {columns}{releases}")]
    NoColumn {
        /// Its schema and name.
        table: String,
        /// Those that it lacks.
        missing: String,
        /// Those that it has.
        columns: String,
        /// For a library's table, "; " and the releases that fit.
        releases: Box<str>,
    },
    /// The server refuses the statements of a library's profile.
    #[error(
        "table {table} can't be read ({error}); {releases}; for another release, describe it with --profile FILE"
    )]
    OtherRelease {
        /// Its schema and name.
        table: String,
        /// The server's answer.
        error: ErrorDetails,
        /// Names the releases that fit.
        releases: Box<str>,
    },
    /// The role may not read the table.
    #[error(
        "role {role} may not read {table}; ask for: grant usage on schema {schema} to {role}; grant select on {table} to {role}"
    )]
    NoGrant {
        /// The role's name.
        role: String,
        /// The table's schema and name.
        table: String,
        /// The schema alone.
        schema: String,
    },
}

impl Problem {
    pub(crate) fn is_absent(&self) -> bool {
        matches!(self, Self::Absent { .. } | Self::NotFound { .. })
    }
}

/// Tables in the `pgwake` schema that this role may use. The audit tables need INSERT, and `scratch` needs SELECT.
/// `workers` only has to exist. `postpone` stands for an audit table that knows that action, as from V17 on.
/// The constraint is searched for the bytes of that word, because its text would wait for a lock.
const EXTRAS: &str = "\
select c.relname::text from pg_class c join pg_namespace n on n.oid = c.relnamespace
where n.nspname = 'pgwake' and has_schema_privilege(n.oid, 'usage')
  and (c.relname in ('releases', 'actions') and has_table_privilege(c.oid, 'insert')
       or c.relname = 'workers' or c.relname = 'scratch' and has_table_privilege(c.oid, 'select'))
union all
select 'postpone' from pg_constraint k join pg_namespace n on n.oid = k.connamespace
where n.nspname = 'pgwake' and k.conname = 'actions_action_known' and k.conbin::text like '%112 111 115 116 112 111 110 101%'";

struct Table {
    /// Only the name and the columns are filled in.
    shape: Shape,
    /// `pg_class.relkind`. A table with inheritance children counts as partitioned.
    kind: String,
    may_write: bool,
    may_delete: bool,
    is_sql_ascii: bool,
    /// Whether the statistics say that the table has too few rows to need an index.
    is_tiny: bool,
    partitions: u32,
}

impl Table {
    async fn find(session: &Session, profile: &Profile) -> Result<Self, QueueError> {
        let sql = fill!("open.sql", columns = COLUMNS);
        let row = session
            .query_catalog_one(&sql, &[(&profile.schema, Type::TEXT), (&profile.table, Type::TEXT)])
            .await?;
        let Json(columns) = row.field(7)?;
        let table = Self {
            shape: Shape {
                schema: profile.schema.clone(),
                table: profile.table.clone(),
                columns,
                ..Shape::default()
            },
            kind: row.field(9)?,
            may_write: row.field(5)?,
            may_delete: row.field(6)?,
            is_sql_ascii: row.field(8)?,
            is_tiny: row.field(10)?,
            partitions: row.field::<i64>(11)?.try_into().unwrap_or(u32::MAX),
        };
        match table.problem(&row, profile)? {
            Some(problem) => Err(QueueError::Problem { queue: profile.name.clone(), problem }),
            None => Ok(table),
        }
    }

    fn problem(&self, row: &Row, profile: &Profile) -> Result<Option<Problem>, Error> {
        let database = quote_ident(&clean(row.field(0)?));
        let role = quote_ident(&clean(row.field(1)?));
        let (has_schema, has_table, may_read): (bool, bool, bool) =
            (row.field(2)?, row.field(3)?, row.field(4)?);
        let schema = clean(&quote_ident(&profile.schema));
        let table = clean(&profile.relation());
        let todo = if profile.schema == "pgwake" {
            "create it with: pgwake migrate".to_owned()
        } else {
            "check schema and table in the profile".to_owned()
        };
        let missing: Vec<String> = profile
            .required_columns()
            .into_iter()
            .filter(|c| self.shape.column(c).is_none())
            .map(|c| clean(&quote_ident(&c)))
            .collect();
        Ok(if !has_schema {
            Some(Problem::Absent { what: format!("schema {schema}"), database, todo })
        } else if !has_table {
            Some(Problem::Absent { what: format!("table {table}"), database, todo })
        } else if !missing.is_empty() {
            let columns = self.shape.columns.iter().map(|c| clean(&c.name)).collect::<Vec<_>>().join(", ");
            let releases = fitting_releases(profile).map(|text| format!("; {text}")).unwrap_or_default();
            Some(Problem::NoColumn {
                table,
                missing: missing.join(", "),
                columns,
                releases: releases.into(),
            })
        } else if !may_read {
            Some(Problem::NoGrant { role, table, schema })
        } else {
            None
        })
    }

    fn types(&self, profile: &Profile, plain: Option<&Layout>, extras: &Extras) -> Types {
        let column_of = |role| self.shape.column(plain?.column(role)?);
        let type_of = |role| column_of(role).map(|column| column.type_name.clone()).unwrap_or_default();
        let is_integer = |column: &&Column| ["smallint", "integer", "bigint"].contains(&&*column.type_name);
        Types {
            keeps_order: false,
            ids: crate::queue::sql::Ids::Unique,
            id: type_of(Role::Id),
            status: type_of(Role::Status),
            job_type: type_of(Role::JobType),
            key: type_of(Role::Key),
            idempotency_key: type_of(Role::IdempotencyKey),
            creation: profile.stored_creation(&self.shape),
            integers: self.shape.columns.iter().filter(is_integer).map(|c| c.name.clone()).collect(),
            bytes: self
                .shape
                .columns
                .iter()
                .filter(|c| c.base_type == "bytea")
                .map(|c| c.name.clone())
                .collect(),
            priority: super::recognize::priority(&self.shape).map(|column| column.name.clone()),
            not_null: self.shape.columns.iter().filter(|c| c.not_null).map(|c| c.name.clone()).collect(),
            timeless: self
                .shape
                .columns
                .iter()
                .filter(|c| !c.base_type.starts_with("timestamp"))
                .map(|c| c.name.clone())
                .collect(),
            is_sql_ascii: self.is_sql_ascii,
            is_partitioned: self.kind == "p",
            audit: extras.audit,
            audit_actions: extras.audit_actions,
            audit_postponed: extras.audit_postponed,
            sent_rows: Default::default(),
            wake_channel: None,
            plain: plain.cloned(),
            writes: Default::default(),
        }
    }
}

/// The identity or serial sequence behind the id. Its last value shows how many jobs arrived, without counting.
async fn find_sequence(session: &Session, profile: &Profile, table: &Table) -> Option<IdSequence> {
    const SEQUENCE: &str = "\
        select name, s.seqincrement = 1 and s.seqcache = 1 and has_sequence_privilege(name, 'select, usage') as counts_jobs
        from pg_get_serial_sequence($1, $2) name join pg_sequence s on s.seqrelid = name::regclass";
    let id = match &profile.form {
        Form::Columns(layout) => layout.column(Role::Id)?,
        Form::Sql(library) => column_name(&library.job.id)?,
    };
    table.shape.column(id)?;
    let params: [Param<'_>; 2] = [(&profile.relation(), Type::TEXT), (&id, Type::TEXT)];
    let row = session.query_catalog_one(SEQUENCE, &params).await.ok()?;
    Some(IdSequence { name: row.try_get("name").ok()?, counts_jobs: row.try_get("counts_jobs").ok()? })
}

/// Which audit tables this role may write to, and which tables are marked as scratch.
struct Extras {
    audit: bool,
    audit_actions: bool,
    audit_postponed: bool,
    scratch: Vec<String>,
    has_workers: bool,
}

impl Extras {
    async fn find(session: &Session, relations: &[String]) -> Result<Self, Error> {
        let rows = session.query_catalog(EXTRAS, &[]).await?;
        let tables = rows.iter().map(|row| row.field(0)).collect::<Result<Vec<String>, _>>()?;
        let may_use = async |table: &str| {
            let name = format!("pgwake.{table}");
            tables.iter().any(|t| t == table) && session.ensure_trusted(Used::Written(&name)).await.is_ok()
        };
        let scratch = async || -> Result<Vec<String>, Error> {
            if !may_use("scratch").await {
                return Ok(Vec::new());
            }
            let sql = "select relation from pgwake.scratch where relation = any ($1)";
            let rows = session.query(sql, &[(&relations, Type::TEXT_ARRAY)]).await?;
            rows.iter().map(|row| row.field(0)).collect()
        };
        let (audit, audit_actions, scratch) = join!(may_use("releases"), may_use("actions"), scratch());
        Ok(Self {
            audit,
            audit_actions,
            audit_postponed: audit_actions && tables.iter().any(|table| table == "postpone"),
            scratch: scratch?,
            has_workers: tables.iter().any(|table| table == "workers"),
        })
    }
}

/// Queues that are opened together, and what they share.
struct Batch {
    relations: Vec<String>,
    extras: OnceCell<Extras>,
    partners: PartnerFinder,
    channels: ChannelFinder,
    is_one_of_many: bool,
    doubted: DoubtedTimes,
}

impl Batch {
    fn new(profiles: &[Profile], is_one_of_many: bool) -> Self {
        let relations = profiles.iter().map(Profile::relation).collect();
        Self {
            relations,
            extras: OnceCell::new(),
            partners: PartnerFinder::default(),
            channels: ChannelFinder::beside(profiles),
            is_one_of_many,
            doubted: DoubtedTimes::Unknown,
        }
    }
}

/// Opens the queues of a batch concurrently, because each round trip may be slow. Stops when the session is lost.
pub(super) async fn open_each(session: &Session, profiles: Vec<Profile>) -> Vec<Result<Queue, QueueError>> {
    let mut opened = Vec::with_capacity(profiles.len());
    for some in profiles.chunks(BATCH) {
        let batch = Batch::new(some, profiles.len() > BATCH);
        let all = join_all(some.iter().map(|p| Queue::open_in(session, p.clone(), &batch))).await;
        for (queue, profile) in all.into_iter().zip(some) {
            opened.push(queue.map_err(|error| error.naming_releases(profile)));
        }
        if opened.iter().any(|queue| matches!(queue, Err(QueueError::Pg(e)) if e.is_session_lost())) {
            break;
        }
    }
    opened
}

impl Queue {
    /// Checks every name of the profile against the catalog and builds its statements.
    pub async fn open(session: &Session, profile: Profile) -> Result<Self, QueueError> {
        let batch = Batch::new(std::slice::from_ref(&profile), false);
        Self::open_in(session, profile, &batch).await
    }

    /// Opens it again if doubt about its zone has cost it its times. A job that's late in any zone must still page.
    pub(crate) async fn read_doubted_times(&mut self, session: &Session) -> Result<(), QueueError> {
        let lacks_times = matches!(self.inner.library.unknown_times.due, Some(Trouble::Skipped(_)));
        if !lacks_times || self.inner.completed.zone.as_ref().is_none_or(|zone| zone.doubt.is_none()) {
            return Ok(());
        }
        let given = self.profile();
        let batch = Batch { doubted: DoubtedTimes::Read, ..Batch::new(std::slice::from_ref(given), false) };
        match Self::open_in(session, given.clone(), &batch).await {
            Ok(queue) => *self = queue,
            Err(QueueError::Pg(e)) if e.is_session_lost() => return Err(e.into()),
            Err(_) => {}
        }
        Ok(())
    }

    pub(crate) fn partitions(&self) -> u32 {
        self.inner.partitions
    }

    /// Whether another session may use it, as far as rows decide that. The catalog is the caller's concern.
    pub(crate) async fn still_fits_rows(&self, session: &Session) -> bool {
        let Inner { library, index_schema, schema_version, missing, .. } = &*self.inner;
        if index_schema.is_some() || missing.is_unchecked() || self.zone_doubt().is_some() {
            return false;
        }
        let (has_other_zone, version) = join!(
            Box::pin(self.has_other_zone(session, std::time::Instant::now())),
            Box::pin(read_schema_version(session, library, !library.schema_version.is_empty()))
        );
        matches!(has_other_zone, Ok(false)) && version.is_ok_and(|version| version == *schema_version)
    }

    async fn open_in(session: &Session, mut profile: Profile, batch: &Batch) -> Result<Self, QueueError> {
        if profile.layout().is_some_and(|layout| layout.is_only_a_name) {
            profile = Box::pin(guess_profile(session, profile)).await?;
        }
        let relation = profile.relation();
        // Run these concurrently, because each round trip may be slow.
        let of_table = async {
            let table = Table::find(session, &profile).await?;
            let (trusted, pauses, sequence, met) = join!(
                session.ensure_trusted(Used::Read(&relation)),
                find_pauses(session, &profile),
                find_sequence(session, &profile, &table),
                Box::pin(find_met_conditions_early(session, &profile)),
            );
            trusted?;
            Ok::<_, QueueError>((table, pauses, sequence, met))
        };
        let extras = batch.extras.get_or_try_init(|| Extras::find(session, &batch.relations));
        let (of_table, extras) = join!(of_table, extras);
        let (table, mut pauses, sequence, met) = of_table?;
        let extras = extras?;
        let met = met?;
        let Derived { sql, mut channels, completed } =
            Box::pin(derive(session, &profile, &table.shape, met.as_ref(), batch)).await?;
        let mut types;
        let mut has_schema_version = false;
        let (mut library, missing) = if let Some(mut library) = sql {
            let met = match met {
                Some(met) => met,
                None => find_met_conditions(session, &library).await?,
            };
            has_schema_version = !library.schema_version.is_empty();
            library.keep_fitting(&met);
            let status = library.job.status.as_deref().and_then(column_name);
            if let Some(column) = status.and_then(|name| table.shape.column(name)) {
                library.note_allowed_states(column);
            }
            // Their SQL has its zone only now.
            pauses = pauses.and(library.pauses.clone());
            if let Some(query) = &library.channels_sql {
                channels = Channels::read(session, query).await?;
            }
            let calls =
                library.calls.iter().map(|function| session.ensure_trusted(Used::Function(function)));
            for trusted in join_all(calls).await {
                trusted?;
            }
            types = table.types(&profile, None, extras);
            let missing = MissingFigures::of_library(&library);
            (library, missing)
        } else {
            let layout = completed.layout.as_ref().map(|layout| layout.for_own_statements(&table.shape));
            types = table.types(&profile, layout.as_ref(), extras);
            let layout = layout.unwrap_or_default();
            let plain = WorkTable::of(&profile, &layout);
            (plain_library(plain, &mut types, &table.shape), MissingFigures::of_plain(plain))
        };
        types.wake_channel = channels.wake_sql();
        Box::pin(use_last_change(session, &profile, &types, &mut library)).await?;
        let mut index_schema = None;
        if let Some(lookup) = &library.index_schema {
            index_schema = Box::pin(look_up(session, lookup)).await?;
            session.set_index_schema(&relation, index_schema.as_deref());
        }
        let has_pages = ["r", "p"].contains(&table.kind.as_str());
        if !has_pages {
            library.forget_indexes_on(&relation);
        }
        if profile.is_hand_written() {
            library.allow_zero_due_times();
        }
        let description = Description::of(&profile, &library, &types);
        let builder = LibraryBuilder::new(&profile, &library, &types, &description);
        // Planning every statement is most of the cost of opening a queue.
        let checks_plans = if types.is_watched_through_sql() {
            !(batch.is_one_of_many && table.is_tiny)
        } else {
            let is_sampled = matches!(session.purpose(), Purpose::Stats | Purpose::Fleet);
            is_sampled && profile.schema != "pgwake" && !table.is_tiny
        };
        let trials = if checks_plans { builder.trials() } else { Vec::new() };
        let (missing, schema_version) = join!(
            find_missing(session, missing, &trials, &library, &relation),
            Box::pin(read_schema_version(session, &library, has_schema_version))
        );
        let (mut missing, schema_version) = (missing?, schema_version?);
        if has_pages {
            Box::pin(place_states(session, &builder, &mut missing)).await?;
        }
        let sql = Statements::build(&builder, &missing, &completed.work);
        // Views are read-only here: they have no ctid for claims, and a rule or join decides what an update does.
        let is_view = table.kind == "v";
        let may_change = !is_view && !profile.is_guessed();
        let records = Records::of(&builder);
        let inner = Inner {
            last_count: Default::default(),
            description,
            records,
            profile,
            channels,
            library,
            sql,
            scratch: extras.scratch.contains(&relation),
            pauses,
            may_write: table.may_write && may_change,
            may_delete: table.may_delete && may_change,
            is_view,
            had_workers_table: extras.has_workers,
            has_pages,
            partitions: table.partitions,
            types,
            completed,
            sequence,
            index_schema,
            schema_version,
            missing,
            refused: Default::default(),
            postponed: Default::default(),
            upcoming: Default::default(),
            channel_of_workers: Default::default(),
        };
        Ok(Self::of(inner))
    }
}

/// Fits a copy of the profile's form to this table. `met` are its conditions that hold, if they're known yet.
async fn derive(
    session: &Session,
    profile: &Profile,
    columns: &Shape,
    met: Option<&BTreeSet<String>>,
    batch: &Batch,
) -> Result<Derived, Error> {
    let opening = Opening { session, profile, finder: &batch.channels, doubted: batch.doubted };
    match profile.form.clone() {
        Form::Sql(mut library) => {
            if let Some(partner) = Box::pin(batch.partners.find(session, profile)).await? {
                library.set_partner(&profile.schema, &partner);
            }
            if let Some(workers) = &mut library.workers
                && let Some(met) = met
            {
                // The search for the zone needn't ask again.
                workers.only_if.take_if(|condition| met.contains(condition));
                if workers.only_if.is_some() {
                    library.workers = None;
                }
            }
            Box::pin(opening.with_sql(*library)).await
        }
        Form::Columns(mut layout) => {
            if !matches!(session.purpose(), Purpose::Stats | Purpose::Fleet) && profile.is_hand_written() {
                layout.error_form = Box::pin(read_error_form(session, columns, &layout)).await?;
            }
            let has_zoneless_times =
                columns.columns.iter().any(|c| c.type_name == "timestamp without time zone");
            Box::pin(opening.with_columns(*layout, has_zoneless_times)).await
        }
    }
}

/// The profile for a table that somebody has named: a saved one, or that of its library, or else a guess.
async fn guess_profile(session: &Session, named: Profile) -> Result<Profile, QueueError> {
    let earlier = named.layout().and_then(|layout| layout.earlier.as_deref());
    let memory = earlier.map(Memory::of).unwrap_or_default();
    let draft = match Draft::of_table(session, &named.table, memory).await {
        Err(e) if e.sqlstate().is_some_and(|code| ["22023", "42601", "42602", "0A000"].contains(&code)) => {
            None
        }
        draft => draft?,
    };
    let Some(draft) = draft else {
        let database = session.query_one("select current_database()::text", &[]).await?.clean_text(0)?;
        let problem = Problem::Absent {
            what: format!("table {}", clean(&named.table)),
            database: quote_ident(&database.unwrap_or_default()),
            todo: "write it as in SQL: schema.table, with \"quotes\" if needed".to_owned(),
        };
        return Err(QueueError::Problem { queue: named.name, problem });
    };
    let Layout { saved, builtin, zone, .. } = named.layout().cloned().unwrap_or_default();
    let mut profile = match saved.iter().find_map(|profile| draft.fit(profile)) {
        Some(profile) => profile,
        None => {
            let guessed = draft.profile();
            find_library_table(session, &builtin, &guessed.schema, &guessed.table).await?.unwrap_or(guessed)
        }
    };
    profile.name = named.name;
    if profile.seeks_channel() {
        profile.earlier_channel = named.earlier_channel;
    }
    if let Some(zone) = zone {
        profile.configure_zone(&zone);
    }
    Ok(profile)
}

/// `None` unless the profile has SQL of its own, and none of its conditions waits for the zone or the partner.
async fn find_met_conditions_early(
    session: &Session,
    profile: &Profile,
) -> Result<Option<BTreeSet<String>>, Error> {
    let Some(library) = profile.library() else { return Ok(None) };
    // Each placeholder that's left has a NUL.
    if library.conditions().iter().any(|sql| sql.contains('\0')) {
        return Ok(None);
    }
    find_met_conditions(session, library).await.map(Some)
}

/// The profile's `only_if` conditions that are true in this database.
async fn find_met_conditions(session: &Session, library: &Library) -> Result<BTreeSet<String>, Error> {
    let conditions = library.conditions();
    if conditions.is_empty() {
        return Ok(BTreeSet::new());
    }
    let tests: Vec<String> = conditions.iter().map(|sql| format!("({sql}) is true")).collect();
    let row = session.query_one(&format!("select array[{}]", tests.join(", ")), &[]).await?;
    let answers = conditions.into_iter().zip(row.field::<Vec<bool>>(0)?);
    Ok(answers.filter(|(_, is_met)| *is_met).map(|(sql, _)| sql.to_owned()).collect())
}
