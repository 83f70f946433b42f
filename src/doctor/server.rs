//! Checks of the connection and the server.

use std::time::{Duration, Instant};

use crate::model::Check;
use crate::postgres::{Conninfo, Error, Fields, OLDEST_SERVER, Session, Source};
use crate::sampler::server_figures;
use crate::text::{clean, counted, quote_ident};

const TRIPS: usize = 3;
const SLOW_TRIP: Duration = Duration::from_millis(50);
/// Sessions that one dashboard, or one worker, needs at most.
const SESSIONS_NEEDED: i64 = 5;
/// Warn when this share of the allowed connections is in use.
const NEARLY_FULL: f64 = 0.9;

pub(super) async fn server(session: &Session) -> Result<Vec<Check>, Error> {
    let (version, number, standby) = server_figures::server(session).await?;
    let text = format!("PostgreSQL {version}");
    let version = if number.unsigned_abs() / 10_000 < OLDEST_SERVER {
        Check::fail("version", format!("{text} is too old"))
            .advice(format!("upgrade to PostgreSQL {OLDEST_SERVER} or newer"))
    } else {
        Check::pass("version", text)
    };
    let kind = if standby {
        Check::warn("server", "a standby: you can only watch, and without wake-ups")
            .advice("connect to the primary to run workers or change jobs")
    } else {
        Check::pass("server", "a primary")
    };
    Ok(vec![version, kind])
}

/// Lists the effective connection settings, their sources, and any warnings. Passwords are never shown.
pub fn describe_connection(conninfo: &Conninfo) -> Vec<Check> {
    const CHECK: &str = "connection settings";
    let settings = conninfo.settings();
    let chosen = settings.iter().filter(|s| s.source != Source::Default || s.keyword.starts_with("ssl"));
    let texts = chosen.map(|s| {
        let note = s.note.map(|note| format!(", {note}")).unwrap_or_default();
        format!("{}={} ({}{note})", s.keyword, s.value, s.source)
    });
    let mut findings = vec![Check::pass(CHECK, texts.collect::<Vec<_>>().join(", "))];
    findings.extend(conninfo.warnings.iter().map(|warning| Check::warn(CHECK, warning)));
    findings
}

/// That of pgwake's own connection. The server only knows about the last stretch, which may begin at a proxy.
pub(super) async fn encryption(session: &Session) -> Result<Check, Error> {
    const CHECK: &str = "encryption";
    let own = session.privacy();
    let sql = "select coalesce((select ssl from pg_stat_ssl where pid = pg_backend_pid()), false)";
    let server_sees_tls: bool = session.query_one(sql, &[]).await?.field(0)?;
    if let Some(version) = own.tls {
        let reach =
            if server_sees_tls { "" } else { ", up to a proxy or pooler; from there to the server, none" };
        return Ok(Check::pass(CHECK, format!("{version}{reach}")));
    }
    if let Some(why) = &own.why_fell_back {
        return Ok(Check::warn(
            CHECK,
            format!("none, because the server refused the login with TLS: {why}"),
        )
        .advice("sslmode=require forbids plain text"));
    }
    let behind = if server_sees_tls { "; a proxy or pooler encrypts the rest of the way" } else { "" };
    Ok(if own.is_local {
        Check::pass(CHECK, format!("none, but the connection stays on this machine{behind}"))
    } else {
        Check::warn(CHECK, format!("none: others on the network can read and change the data{behind}"))
            .advice("use sslmode=verify-full, and sslrootcert if the certificate authority is your own")
    })
}

pub(super) async fn round_trip(session: &Session) -> Result<Check, Error> {
    let mut trips = Vec::with_capacity(TRIPS);
    for _ in 0..TRIPS {
        let began = Instant::now();
        session.query("select 1", &[]).await?;
        trips.push(began.elapsed());
    }
    trips.sort();
    let median = trips.get(TRIPS / 2).copied().unwrap_or_default();
    let text = format!("{:.2} ms", median.as_secs_f64() * 1e3);
    Ok(if median > SLOW_TRIP {
        Check::warn("round trip", format!("{text}: every claim and every finished job waits that long"))
            .advice("run workers closer to the server, or with a larger --batch")
    } else {
        Check::pass("round trip", text)
    })
}

/// Selects the connections reserved for superusers (since PostgreSQL 16 also for pg_use_reserved_connections), and the
/// current role's connection limit (-1 for none), session count and name.
const LIMITS: &str = "\
select current_setting('superuser_reserved_connections')::bigint
         + coalesce(nullif(current_setting('reserved_connections', true), '')::bigint, 0),
       case when r.rolsuper then -1 else r.rolconnlimit end::bigint,
       (select count(*) from pg_stat_activity a where a.usesysid = r.oid),
       r.rolname::text
from pg_roles r where r.rolname = current_user";

fn is_nearly_full(used: i64, limit: i64) -> bool {
    limit <= 0 || used as f64 / limit as f64 >= NEARLY_FULL
}

pub(super) async fn connections(session: &Session) -> Result<Vec<Check>, Error> {
    let ((used, max), hidden, _) = server_figures::connections(session).await?;
    let row = session.query_one(LIMITS, &[]).await?;
    let (reserved, limit, own): (i64, i64, i64) = (row.field(0)?, row.field(1)?, row.field(2)?);
    let text = format!("{used} of {max} in use, {reserved} reserved for superusers");
    let mut out = vec![if is_nearly_full(used, max - reserved) {
        Check::warn("connections", format!("{text}: workers that reconnect may be refused"))
            .advice("put a pooler in front of other clients, or raise max_connections")
    } else {
        Check::pass("connections", text)
    }];
    if limit >= 0 && (is_nearly_full(own, limit) || limit < SESSIONS_NEEDED) {
        let role = quote_ident(row.field(3)?);
        let text =
            format!("{} may have {limit} and has {own} now: new sessions may be refused", clean(&role));
        out.push(
            Check::warn("connections", text)
                .advice(format!(
                    "remove this limit: the dashboard and each worker need up to {SESSIONS_NEEDED}"
                ))
                .sql(format!("alter role {role} connection limit -1;")),
        );
    }
    out.push(if hidden.sessions > 0 {
        let n = counted(hidden.sessions, "session");
        Check::warn("other sessions", format!("{n} hidden from this role: it can't see every blocker"))
            .advice("ask the server's admin to run")
            .sql(format!("{};", hidden.grant().trim_end_matches(';')))
    } else {
        Check::pass("other sessions", "all visible")
    });
    Ok(out)
}
