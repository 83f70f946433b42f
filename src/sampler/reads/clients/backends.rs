//! Reads the sessions that may listen or claim, and those that are followed already.

use std::collections::BTreeSet;

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::estimate::{Backend, Client, MAX_SESSIONS, ServerSessions, Sign};
use crate::postgres::{Error, Fields, Param, Session, column, fill, raw_text, served_tables};
use crate::text::StatementWords;

pub(super) async fn read(
    session: &Session,
    known: &ServerSessions,
    signs: &[Sign<'_>],
) -> Result<Vec<Backend>, Error> {
    let (pids, since) = (known.followed_pids(), known.known_until());
    let texts: Vec<&str> = signs.iter().map(|sign| sign.text.as_str()).collect();
    let are_patterns: Vec<bool> = signs.iter().map(|sign| sign.is_pattern).collect();
    let relations: Vec<&str> = signs.iter().map(|sign| sign.relation.as_str()).collect();
    let are_guesses: Vec<bool> = signs.iter().map(|sign| sign.is_guess).collect();
    let claims = signs.iter().flat_map(|sign| &sign.claims);
    let likes = Vec::from_iter(BTreeSet::from_iter(claims.flat_map(|claims| &claims.rough_likes)));
    let lease_columns = Vec::from_iter(signs.iter().flat_map(|sign| &sign.lease_columns));
    let applications = known.followed_applications();
    let limit = MAX_SESSIONS as i64;
    let params: [Param<'_>; 10] = [
        (&pids, Type::INT4_ARRAY),
        (&since, Type::TIMESTAMPTZ),
        (&texts, Type::TEXT_ARRAY),
        (&are_patterns, Type::BOOL_ARRAY),
        (&limit, Type::INT8),
        (&relations, Type::TEXT_ARRAY),
        (&are_guesses, Type::BOOL_ARRAY),
        (&likes, Type::TEXT_ARRAY),
        (&lease_columns, Type::TEXT_ARRAY),
        (&applications, Type::TEXT_ARRAY),
    ];
    let sql = fill!("listeners.sql", user = raw_text("usename::text", 512), head = raw_text("query", 2048));
    let rows = session.query(&sql, &params).await?;
    if rows.len() == MAX_SESSIONS {
        return Err(Error::NotApplicable("too many sessions to follow".to_owned()));
    }
    let mut backends = Vec::new();
    for row in &rows {
        let mut backend = parse_backend(row)?;
        for sign in signs.iter().filter(|sign| sign.is_guess && backend.sure_signs.contains(&sign.text)) {
            backend.claims.push(sign.text.clone());
        }
        if let Some(statement) = column::<Option<Vec<u8>>>(row, "like_a_claim")? {
            let words = StatementWords::of(&String::from_utf8_lossy(&statement));
            for sign in signs {
                if sign.is_claim(&words) {
                    backend.signs.push(sign.text.clone());
                    backend.sure_signs.push(sign.text.clone());
                    backend.claims.push(sign.text.clone());
                }
            }
        }
        backends.push(backend);
    }
    Ok(backends)
}

fn parse_backend(row: &Row) -> Result<Backend, Error> {
    let text = |at| Ok::<_, Error>(row.clean_text(at)?.unwrap_or_default());
    let of_drain = column::<Option<Vec<u8>>>(row, "of_drain")?;
    Ok(Backend {
        claims: Vec::new(),
        last_used: column(row, "last_used")?,
        drained_tables: of_drain.map(|statement| served_tables(&String::from_utf8_lossy(&statement))),
        pid: row.field(0)?,
        started: row.field(1)?,
        client: Client { address: text(2)?, user: text(3)?, application: text(4)?, is_here: row.field(5)? },
        statement: row.text(6)?.unwrap_or_default(),
        server_started: row.field(7)?,
        signs: column(row, "signs")?,
        sure_signs: column(row, "sure_signs")?,
        possible_signs: column(row, "possible_signs")?,
        statement_began: column(row, "query_start")?,
    })
}
