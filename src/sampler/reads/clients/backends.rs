//! Reads the server's sessions, with what their last statements say about the queues.

use std::collections::BTreeSet;

use chrono::{DateTime, Utc};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::estimate::{Backend, Client, MAX_SESSIONS, ServerSessions, SessionsRead, Sign};
use crate::postgres::{
    Error, Param, Session, clean_column, column, fill, raw_text, served_tables, text_column,
};
use crate::text::StatementWords;

/// `of_all_databases` adds the listeners of the other databases.
pub(super) async fn read(
    session: &Session,
    known: &ServerSessions,
    signs: &[Sign<'_>],
    of_all_databases: bool,
) -> Result<SessionsRead, Error> {
    let texts: Vec<String> = signs.iter().map(|sign| sign.text.clone()).collect();
    let since = known.known_until(&texts);
    let are_patterns: Vec<bool> = signs.iter().map(|sign| sign.is_pattern).collect();
    let are_guesses: Vec<bool> = signs.iter().map(|sign| sign.is_guess).collect();
    let relations: Vec<&str> = signs.iter().map(|sign| sign.relation.as_str()).collect();
    let tables: Vec<&str> = signs.iter().map(|sign| sign.table.as_str()).collect();
    let claims = signs.iter().flat_map(|sign| &sign.claims);
    let likes = Vec::from_iter(BTreeSet::from_iter(claims.flat_map(|claims| &claims.rough_likes)));
    let lease_columns =
        Vec::from_iter(BTreeSet::from_iter(signs.iter().flat_map(|sign| &sign.lease_columns)));
    let limit = MAX_SESSIONS as i64;
    let params: [Param<'_>; 10] = [
        (&since, Type::TIMESTAMPTZ),
        (&texts, Type::TEXT_ARRAY),
        (&are_patterns, Type::BOOL_ARRAY),
        (&are_guesses, Type::BOOL_ARRAY),
        (&relations, Type::TEXT_ARRAY),
        (&tables, Type::TEXT_ARRAY),
        (&likes, Type::TEXT_ARRAY),
        (&lease_columns, Type::TEXT_ARRAY),
        (&limit, Type::INT8),
        (&of_all_databases, Type::BOOL),
    ];
    let sql = fill!("sessions.sql", user = raw_text("usename::text", 512), head = raw_text("query", 2048));
    let rows = session.query(&sql, &params).await?;
    if rows.len() > MAX_SESSIONS {
        return Err(Error::NotApplicable("too many sessions to follow".to_owned()));
    }
    let mut read = SessionsRead { signs: texts, ..SessionsRead::default() };
    for row in &rows {
        let Some(at) = column(row, "read_at")? else {
            read.changed.push(parse_backend(row, signs)?);
            continue;
        };
        read.at = at;
        read.pids = column(row, "pids")?;
        for pid in column::<Vec<i32>>(row, "hidden_pids")? {
            let client = Client { is_here: true, ..Client::default() };
            read.changed.push(Backend {
                pid,
                client,
                is_hidden: true,
                is_unclear: true,
                ..Backend::default()
            });
        }
    }
    Ok(read)
}

fn parse_backend(row: &Row, signs: &[Sign<'_>]) -> Result<Backend, Error> {
    let clean = |name| Ok::<_, Error>(clean_column(row, name)?.unwrap_or_default());
    let started: Option<DateTime<Utc>> = column(row, "backend_start")?;
    let like_a_claim = text_column(row, "like_a_claim")?;
    let mut backend = Backend {
        pid: column(row, "pid")?,
        started: started.unwrap_or_default(),
        is_hidden: started.is_none(),
        client: Client {
            address: clean("address")?,
            user: clean("role_name")?,
            application: clean("application_name")?,
            is_here: column(row, "is_here")?,
        },
        statement: text_column(row, "about_listening")?.unwrap_or_default(),
        server_started: column(row, "server_started")?,
        named: column(row, "named")?,
        uses: column(row, "uses")?,
        signs: column(row, "signs")?,
        sure_signs: column(row, "sure_signs")?,
        possible_signs: column(row, "possible_signs")?,
        claims: Vec::new(),
        looks_like_claim: like_a_claim.is_some() || column(row, "skips_locked")?,
        is_unclear: column(row, "is_unclear")?,
        waits_for_lock: column(row, "waits_for_lock")?,
        waits_for_row: column(row, "waits_for_row")?,
        statement_began: column(row, "query_start")?,
        last_used: column(row, "last_used")?,
        served_tables: text_column(row, "of_own_worker")?.as_deref().map(served_tables),
    };
    for sign in signs.iter().filter(|sign| sign.is_guess && backend.sure_signs.contains(&sign.text)) {
        backend.claims.push(sign.text.clone());
    }
    if let Some(statement) = like_a_claim {
        let words = StatementWords::of(&statement);
        for sign in signs.iter().filter(|sign| sign.is_claim(&words)) {
            backend.signs.push(sign.text.clone());
            backend.sure_signs.push(sign.text.clone());
            backend.claims.push(sign.text.clone());
        }
    }
    Ok(backend)
}
