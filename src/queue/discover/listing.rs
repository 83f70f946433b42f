//! Lists the tables that may be queues. It reads only the catalog, so it's cheap enough to repeat.

use std::collections::{BTreeSet, HashMap, HashSet};

use tokio::try_join;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::MAX_QUEUES;
use crate::postgres::{Error, Fields, Param, Session};
use crate::queue::own_schema::OWN;
use crate::queue::profile::Profile;
use crate::text::clean;

/// Arrays with one element per profile: $1 table pattern, $2 schema or empty string, $3 newline-separated columns, and $7 how
/// many of them a table must have. A view must have all. $5 is the limit per profile. Schemas and tables with a
/// name in $4 are the last to be cut. $6 is like $3, for columns that the table must not have.
const FIND: &str = "\
select f.nr, f.schema, f.name, f.found, f.absent from (
  select p.nr, n.nspname::text as schema, c.relname::text as name, k.absent,
         count(*) filter (where k.absent = 0) over (partition by p.nr) as found,
         row_number() over (partition by p.nr
           order by (c.relname = any ($4::text[]))::int + (n.nspname = any ($4::text[]))::int desc,
                    k.absent, n.nspname, c.relname) as place
  from (select p.*, string_to_array(p.columns, E'\\n')::name[] as names
        from unnest($1::text[], $2::text[], $3::text[], $6::text[], $7::int4[])
             with ordinality p(pattern, schema, columns, lacks, needed, nr) offset 0) p
  join pg_class c on c.relname like p.pattern and c.relkind in ('r', 'p', 'f', 'v') and not c.relispartition
                 and c.oid >= 16384
  join pg_namespace n on n.oid = c.relnamespace and (p.schema = '' or n.nspname = p.schema)
  cross join lateral (
    select cardinality(p.names) - count(*)::int4 from pg_attribute a
    where a.attrelid = c.oid and a.attnum > 0 and a.attname = any (p.names)
  ) k(absent)
  where n.nspname !~ '^pg_(toast|temp)' and n.nspname not in ('pg_catalog', 'information_schema')
    and c.relnatts >= p.needed
    and k.absent <= case when c.relkind = 'v' and p.schema = '' then 0 else cardinality(p.names) - p.needed end
    and not exists (select from pg_attribute a
                    where a.attrelid = c.oid and p.lacks <> '' and string_to_array(p.lacks, E'\\n')
                          && array[a.attname::text, a.attname || ' ' || format_type(a.atttypid, null)])
) f where f.place <= $5
order by f.nr, f.schema collate \"C\", f.name collate \"C\"";

/// The tables that match a list of profiles.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Listing {
    own: Vec<OwnQueue>,
    tables: Vec<Table>,
    /// Number of queues beyond [`MAX_QUEUES`].
    pub unlisted: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct OwnQueue {
    name: String,
    is_outbox: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Table {
    /// Index of the profile that matches.
    profile: usize,
    schema: String,
    name: String,
    /// The number of the profile's columns that it lacks.
    absent: i32,
}

/// A library's table, with its profile filled in.
pub(super) struct LibraryTable {
    /// Index of the profile that matches.
    pub kind: usize,
    pub profile: Profile,
}

/// Whether pgwake looks for any queue, because nobody has named a profile.
pub(super) fn is_search(profiles: &[Profile]) -> bool {
    profiles.iter().all(|p| p.optional)
}

/// The value of `--queue`.
pub(super) fn chosen_queue(profiles: &[Profile]) -> Option<&str> {
    profiles.iter().find_map(|p| p.only_queue.as_deref())
}

impl Listing {
    /// Of pgwake's own queues, the `named` ones are the last to be cut.
    pub(super) async fn read(
        session: &Session,
        profiles: &[Profile],
        named: &[String],
    ) -> Result<Self, Error> {
        let ((own, own_unlisted), (tables, unlisted)) =
            try_join!(list_own(session, profiles, named), list_tables(session, profiles))?;
        let is_chosen_found = chosen_queue(profiles).is_some() && !own.is_empty();
        let unlisted = if is_chosen_found { 0 } else { own_unlisted + unlisted };
        Ok(Self { own, tables, unlisted })
    }

    /// The names of the profiles whose table has most of their columns. It isn't just a stranger of the same name.
    pub(super) fn profiles_with_table<'a>(&self, profiles: &'a [Profile]) -> HashSet<&'a str> {
        self.tables.iter().filter_map(|table| Some(profiles.get(table.profile)?.name.as_str())).collect()
    }

    /// Profiles of the user-defined queues in the `pgwake` schema.
    pub(super) fn own_profiles(&self) -> Vec<Profile> {
        if self.own.is_empty() {
            return Vec::new();
        }
        let (jobs, outbox) = (Profile::find("jobs").ok(), Profile::find("outbox").ok());
        let profile = |OwnQueue { name, is_outbox }: &OwnQueue| {
            let like = if *is_outbox { outbox.clone() } else { jobs.clone() }?;
            let channel = Some(format!("pgwake_{name}"));
            Some(Profile { name: name.clone(), table: name.clone(), channel, ..like })
        };
        self.own.iter().filter_map(profile).collect()
    }

    /// The libraries' tables, in the order of `profiles`. In a search, a table goes to the first matching profile.
    /// One that lacks a few columns goes to the profile that it's closest to, and opening it names them.
    pub(super) fn library_tables(&self, profiles: &[Profile]) -> Vec<LibraryTable> {
        let mut taken = HashSet::new();
        let mut found = Vec::new();
        let mut least_absent: HashMap<(&str, &str), i32> = HashMap::new();
        for table in &self.tables {
            let least = least_absent.entry((&table.schema, &table.name)).or_insert(table.absent);
            *least = table.absent.min(*least);
        }
        for table in &self.tables {
            let Some(profile) = profiles.get(table.profile).filter(|p| p.is_written_in_sql()) else {
                continue;
            };
            if table.absent > least_absent[&(table.schema.as_str(), table.name.as_str())] {
                continue;
            }
            let Some(profile) = profile.for_table(&table.schema, &table.name) else { continue };
            if taken.insert((&table.schema, &table.name)) || !is_search(profiles) {
                found.push(LibraryTable { kind: table.profile, profile });
            }
        }
        give_names(&mut found, profiles);
        for LibraryTable { profile, .. } in &mut found {
            // One of pgwake's own queues may have had the name first.
            if self.own.iter().any(|own| own.name == profile.name) {
                profile.name = clean(&format!("{}:{}", profile.name, profile.schema));
            }
        }
        keep_chosen(&mut found, profiles);
        fall_back_to_older_releases(&mut found, profiles);
        found
    }
}

/// The built-in profile of a library's table, filled in. `None` if no library has such a table.
pub(super) async fn find_library_table(
    session: &Session,
    builtin: &[Profile],
    schema: &str,
    table: &str,
) -> Result<Option<Profile>, Error> {
    let mut profiles = builtin.to_vec();
    profiles.retain(|profile| profile.schema.is_empty() || profile.schema == schema);
    for profile in &mut profiles {
        profile.schema = schema.to_owned();
        // An application may give such a library's tables any names.
        if profile.library().is_some_and(|library| library.partner.is_some()) {
            profile.table = table.to_owned();
        }
    }
    let mut listing = Listing { tables: list_tables(session, &profiles).await?.0, ..Listing::default() };
    listing.tables.retain(|table| table.absent == 0);
    Ok(listing
        .library_tables(&profiles)
        .into_iter()
        .map(|found| found.profile)
        .find(|found| found.table == table))
}

/// Lists pgwake's user-defined queues, or only the chosen one. Also returns how many are beyond the limit.
async fn list_own(
    session: &Session,
    profiles: &[Profile],
    named: &[String],
) -> Result<(Vec<OwnQueue>, u64), Error> {
    if !is_search(profiles) {
        return Ok((Vec::new(), 0));
    }
    let sql = format!(
        "select o.name, o.is_outbox, count(*) over () from ({OWN}) o
         where $1::text is null or o.name = $1
         order by o.name = any ($2) desc, o.name collate \"C\" limit {MAX_QUEUES}"
    );
    let params: [Param<'_>; 2] = [(&chosen_queue(profiles), Type::TEXT), (&named, Type::TEXT_ARRAY)];
    let rows = session.query_catalog(&sql, &params).await?;
    let found: i64 = rows.first().map_or(Ok(0), |row| row.field(2))?;
    let queue = |row: &Row| Ok(OwnQueue { name: row.field(0)?, is_outbox: row.field(1)? });
    Ok((rows.iter().map(queue).collect::<Result<_, Error>>()?, beyond_limit(found)))
}

/// Lists the tables of all profiles. Also returns how many are beyond the limit.
async fn list_tables(session: &Session, profiles: &[Profile]) -> Result<(Vec<Table>, u64), Error> {
    let patterns: Vec<String> = profiles.iter().map(Profile::table_pattern).collect();
    let schemas: Vec<&str> = profiles.iter().map(|p| p.schema.as_str()).collect();
    let mut columns = Vec::new();
    let mut needed = Vec::new();
    for profile in profiles {
        let names = Vec::from_iter(BTreeSet::from_iter(profile.column_names()));
        needed.push(columns_needed(profile, names.len()));
        columns.push(names.join("\n"));
    }
    let wanted: Vec<String> = profiles.iter().flat_map(names_of_chosen).collect();
    let lacks = |p: &Profile| p.library().map(|l| l.lacks.join("\n")).unwrap_or_default();
    let lacks: Vec<String> = profiles.iter().map(lacks).collect();
    let params: [Param<'_>; 7] = [
        (&patterns, Type::TEXT_ARRAY),
        (&schemas, Type::TEXT_ARRAY),
        (&columns, Type::TEXT_ARRAY),
        (&wanted, Type::TEXT_ARRAY),
        (&MAX_QUEUES, Type::INT8),
        (&lacks, Type::TEXT_ARRAY),
        (&needed, Type::INT4_ARRAY),
    ];
    let (mut tables, mut unlisted) = (Vec::new(), HashMap::new());
    for row in session.query_catalog(FIND, &params).await? {
        let at = usize::try_from(row.field::<i64>(0)? - 1).unwrap_or(usize::MAX);
        let Some(profile) = profiles.get(at) else { continue };
        let wants_one = profile.only_queue.is_some() && profile.has_table_per_queue();
        if !wants_one && chosen_suffix(profile).is_none() {
            unlisted.insert(at, beyond_limit(row.field(3)?));
        }
        tables.push(Table {
            profile: at,
            schema: row.field(1)?,
            name: row.field(2)?,
            absent: row.try_get("absent")?,
        });
    }
    Ok((tables, unlisted.values().sum()))
}

/// A profile belongs to a table that has most of its columns. It takes more where a stranger may have the name, and
/// columns such as `id` and `created_at`.
fn columns_needed(profile: &Profile, columns: usize) -> i32 {
    let needed = if profile.is_generic() {
        columns.saturating_sub(1)
    } else if profile.table.contains('*') {
        (columns * 4).div_ceil(5)
    } else {
        columns / 2 + 1
    };
    i32::try_from(needed.min(columns)).unwrap_or(i32::MAX)
}

fn beyond_limit(found: i64) -> u64 {
    u64::try_from(found - MAX_QUEUES).unwrap_or(0)
}

/// `shop`, if the chosen queue is `river:shop` and this is the profile `river`.
fn chosen_suffix(profile: &Profile) -> Option<&str> {
    profile.only_queue.as_deref()?.strip_prefix(profile.usual_name())?.strip_prefix(':')
}

/// Names that the chosen queue's schema or table may have.
fn names_of_chosen(profile: &Profile) -> Vec<String> {
    let Some(name) = chosen_suffix(profile).or(profile.only_queue.as_deref()) else { return Vec::new() };
    let mut names: Vec<String> = name.split('.').chain([name]).map(str::to_owned).collect();
    if profile.table.contains('*') {
        names.extend([name, &format!("{name}_")].map(|star| profile.table.replacen('*', star, 1)));
    }
    names
}

/// Gives each table of a profile its own name, such as `river:shop` and `river:mail`. Tables that would still share a
/// name are named after their schema and table.
fn give_names(found: &mut [LibraryTable], profiles: &[Profile]) {
    let mut tables_of = vec![0_usize; profiles.len()];
    found.iter().for_each(|table| tables_of[table.kind] += 1);
    let mut uses: HashMap<String, usize> = HashMap::new();
    for LibraryTable { kind, profile } in found.iter_mut() {
        let general = &profiles[*kind];
        let suffix = clean(&general.distinct_name(profile));
        let name = general.usual_name();
        // An older release in another schema doesn't change the name of the current one.
        let of_library = profiles.iter().zip(&tables_of).filter(|(other, _)| other.usual_name() == name);
        let tables = match general.is_for_older_releases() {
            true => of_library.map(|(_, tables)| tables).sum(),
            false => tables_of[*kind],
        };
        let has_suffix = (tables > 1 || general.has_table_per_queue()) && !suffix.is_empty();
        profile.name = if has_suffix { format!("{name}:{suffix}") } else { name.to_owned() };
        *uses.entry(profile.name.clone()).or_default() += 1;
    }
    for LibraryTable { kind, profile } in found.iter_mut().filter(|table| uses[&table.profile.name] > 1) {
        profile.name = clean(&format!("{}:{}.{}", profiles[*kind].name, profile.schema, profile.table));
    }
}

/// Applies `--queue`. It names tables as pgwake shows them, such as `river` or `river:shop`, or by their own
/// name, or else one of a library's
/// own queues. After `--profile river`, the name `river` can only mean the latter.
fn keep_chosen(found: &mut Vec<LibraryTable>, profiles: &[Profile]) {
    let Some(chosen) = chosen_queue(profiles) else { return };
    let is_named = |LibraryTable { kind, profile }: &LibraryTable| {
        let general = &profiles[*kind];
        let has_one_table = !general.has_table_per_queue();
        let Some(suffix) = chosen_suffix(general) else {
            let names =
                [general.usual_name(), &profile.table, &format!("{}.{}", profile.schema, profile.table)];
            return has_one_table && is_search(profiles) && names.contains(&chosen);
        };
        let is_schema = has_one_table && profile.schema == suffix;
        profile.name == chosen || general.distinct_name(profile) == suffix || is_schema
    };
    if found.iter().any(is_named) {
        found.retain(is_named);
        found.iter_mut().for_each(|table| table.profile.only_queue = None);
    } else {
        found.retain(|LibraryTable { kind, profile }| {
            let general = &profiles[*kind];
            !general.has_table_per_queue() || general.distinct_name(profile) == chosen
        });
    }
}

/// Gives the tables of older releases to the named profile of their library, if it has none of its own.
fn fall_back_to_older_releases(found: &mut Vec<LibraryTable>, profiles: &[Profile]) {
    let kinds: HashSet<usize> = found.iter().map(|table| table.kind).collect();
    found.retain_mut(|table| {
        let older = &profiles[table.kind];
        let named = profiles.iter().position(|p| !p.optional && p.name == older.usual_name());
        let Some(named) = named.filter(|_| older.optional) else { return true };
        table.kind = named;
        !kinds.contains(&named)
    });
}
