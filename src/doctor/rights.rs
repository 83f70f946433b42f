//! Asks the catalog which rights the role lacks for the tables and functions that some SQL uses.

use std::collections::BTreeSet;

use tokio_postgres::Row;
use tokio_postgres::types::{Oid, Type};

use super::mentions::{Mention, mentions};
use crate::postgres::{Error, Param, Session, column, fill, policies, text_column};
use crate::queue::profile::Profile;

/// Functions call functions, and their writes fire triggers. This many steps are followed.
const DEPTH: usize = 5;

/// One privilege on one table, and what stands in its way. Names are quoted.
pub(super) struct TableRight {
    oid: Oid,
    pub name: String,
    pub privilege: String,
    pub is_job_table: bool,
    pub closed_schema: Option<String>,
    pub is_granted: bool,
    /// If only some columns are updated: those that the role may not update.
    pub closed_columns: Option<Vec<String>>,
    pub closed_sequences: Vec<String>,
    /// Whether row security is on, and no policy lets the role at all rows.
    pub lacks_policy: bool,
    /// Whether a restrictive policy hides rows, whatever other policies say.
    pub is_restricted: bool,
    /// Whether a restrictive policy applies to this privilege. No grant and no other policy overrides that.
    pub may_be_forbidden: bool,
}

pub(super) struct Rights {
    pub tables: Vec<TableRight>,
    /// The functions that the role may not call.
    pub closed_functions: Vec<String>,
}

/// `columns` are those that are updated in the job table. `None`: any.
pub(super) async fn of_tables(
    session: &Session,
    profile: &Profile,
    used: &BTreeSet<Mention>,
    columns: Option<&[String]>,
) -> Result<Vec<TableRight>, Error> {
    let (schemas, names) = schemas_and_names(used);
    let privileges: Vec<&str> = used.iter().map(|it| it.verb.word()).collect();
    let params: [Param<'_>; 6] = [
        (&schemas, Type::TEXT_ARRAY),
        (&names, Type::TEXT_ARRAY),
        (&privileges, Type::TEXT_ARRAY),
        (&profile.schema, Type::TEXT),
        (&profile.table, Type::TEXT),
        (&columns, Type::TEXT_ARRAY),
    ];
    let sql = fill!("rights_tables.sql", applies = policies::APPLIES, is_open = policies::is_open());
    session.query_catalog(&sql, &params).await?.iter().map(table_right).collect()
}

/// Like [`of_tables`], and follows the calls and triggers that run with the role's rights.
pub(super) async fn of_changes(
    session: &Session,
    profile: &Profile,
    mut used: BTreeSet<Mention>,
    columns: Option<&[String]>,
) -> Result<Rights, Error> {
    let mut rights =
        Rights { tables: of_tables(session, profile, &used, columns).await?, closed_functions: Vec::new() };
    let mut followed = BTreeSet::new();
    for _ in 0..DEPTH {
        let mut more = BTreeSet::new();
        for row in find_functions(session, &used, &rights.tables).await? {
            if !followed.insert(column::<Oid>(&row, "oid")?) {
                continue;
            }
            if !column::<bool>(&row, "is_granted")? {
                rights.closed_functions.push(column(&row, "name")?);
            }
            more.extend(mentions(&text_column(&row, "body")?.unwrap_or_default(), Some(&profile.schema)));
        }
        if more.is_subset(&used) {
            break;
        }
        used.extend(more);
        rights.tables = of_tables(session, profile, &used, columns).await?;
    }
    Ok(rights)
}

async fn find_functions(
    session: &Session,
    used: &BTreeSet<Mention>,
    tables: &[TableRight],
) -> Result<Vec<Row>, Error> {
    let (schemas, names) = schemas_and_names(used);
    let oids: Vec<Oid> = tables.iter().map(|table| table.oid).collect();
    let privileges: Vec<&str> = tables.iter().map(|table| table.privilege.as_str()).collect();
    let params: [Param<'_>; 4] = [
        (&schemas, Type::TEXT_ARRAY),
        (&names, Type::TEXT_ARRAY),
        (&oids, Type::OID_ARRAY),
        (&privileges, Type::TEXT_ARRAY),
    ];
    session.query_catalog(include_str!("rights_functions.sql"), &params).await
}

fn schemas_and_names(used: &BTreeSet<Mention>) -> (Vec<&str>, Vec<&str>) {
    used.iter().map(|it| (it.schema.as_str(), it.name.as_str())).unzip()
}

fn table_right(row: &Row) -> Result<TableRight, Error> {
    Ok(TableRight {
        oid: column(row, "oid")?,
        name: column(row, "name")?,
        privilege: column(row, "privilege")?,
        is_job_table: column(row, "is_job_table")?,
        closed_schema: column(row, "closed_schema")?,
        is_granted: column(row, "is_granted")?,
        closed_columns: column(row, "closed_columns")?,
        closed_sequences: column(row, "closed_sequences")?,
        lacks_policy: column(row, "lacks_policy")?,
        is_restricted: column(row, "is_restricted")?,
        may_be_forbidden: column(row, "may_be_forbidden")?,
    })
}
