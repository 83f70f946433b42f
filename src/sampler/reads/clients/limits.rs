//! Finds the limits on connections that are reached: the server's, the database's, and those of roles.

use tokio_postgres::types::Type;

use crate::model::{ConnectionLimit, LimitOf};
use crate::postgres::{Error, Fields, Session, fill, raw_text};

/// Whether a row of pg_stat_activity is a client. The type of another role's backend may be hidden, so those with
/// a role and a database count.
pub(in crate::sampler) const IS_CLIENT: &str = "backend_type = 'client backend' \
    or backend_type is null and usesysid is not null and datid is not null";

/// The connections that ordinary roles may have on the server.
pub(in crate::sampler) const SERVER_LIMIT: &str = "\
current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
  - coalesce(nullif(current_setting('reserved_connections', true), '')::int, 0)";

/// Returns the limits that are reached, for each of the relations.
pub(super) async fn read(
    session: &Session,
    relations: &[String],
) -> Result<Vec<Vec<ConnectionLimit>>, Error> {
    let sql = fill!(
        "limits.sql",
        is_client = IS_CLIENT,
        server_limit = SERVER_LIMIT,
        name = raw_text("l.name", 512),
        user = raw_text("u.name", 512)
    );
    let mut reached = vec![Vec::new(); relations.len()];
    for row in session.query(&sql, &[(&relations, Type::TEXT_ARRAY)]).await? {
        let name = row.clean_text(1)?.unwrap_or_default();
        let number = |at| Ok::<_, Error>(row.field::<Option<i64>>(at)?.unwrap_or(0).max(0).unsigned_abs());
        let limit = ConnectionLimit {
            of: match row.field::<i32>(0)? {
                1 => LimitOf::Server,
                2 => LimitOf::Database(name),
                _ => LimitOf::Role(name),
            },
            used: number(2)?,
            limit: number(3)?,
            most: row.clean_text(4)?.zip(Some(number(5)?)),
        };
        let concerned = reached.iter_mut().zip(row.field::<Vec<bool>>(6)?).filter(|(_, is)| *is);
        concerned.for_each(|(of_queue, _)| of_queue.push(limit.clone()));
    }
    Ok(reached)
}
