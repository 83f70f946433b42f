//! Checks of server, database and role settings that harm a queue.

use super::or_pass;
use crate::model::{Check, Standing};
use crate::postgres::{Error, Fields, Session, StatementStatistics};
use crate::queue::{Fact, Queue};
use crate::text::{age, clean, quote_literal};

/// Reads `reset_val`, the value a new session of this role starts with, because this session has changed some settings.
/// String settings are skipped: they never harm a queue, and may contain bytes that aren't UTF-8.
const SETTINGS: &str = "\
select name::text, coalesce(reset_val, ''), source::text,
       format('role %I in database %I', current_user, current_database())
from pg_settings where vartype <> 'string'";

/// Hosted servers refuse ALTER SYSTEM.
const ON_SERVER: &str = "change it in your host's settings, or on a server of your own, run";

pub(super) async fn settings(session: &Session) -> Result<Vec<Check>, Error> {
    let rows = session.query(SETTINGS, &[]).await?;
    let mut out = Vec::new();
    for row in &rows {
        // ALTER ROLE … IN DATABASE overrides settings made for only the role or only the database
        out.extend(judge_setting(row.field(0)?, row.field(1)?, row.field(2)?, row.field(3)?));
    }
    out.sort_by_key(|f| std::cmp::Reverse(f.standing));
    Ok(or_pass(out, "settings", "none that harms a queue"))
}

/// Warns about a setting that harms a queue. `source` is `pg_settings.source`. `scope` names the role and database for
/// the suggested ALTER statement.
fn judge_setting(name: &str, value: &str, source: &str, scope: &str) -> Option<Check> {
    let off = value == "off";
    let in_scope = |value: &str| vec![format!("alter {scope} set {name} = {value};")];
    let with_alter_system =
        [format!("alter system set {name} = on;"), "select pg_reload_conf();".to_owned()];
    let on_server = || match source {
        // the server's command line overrides all configuration files, so ALTER SYSTEM wouldn't help
        "command line" => Vec::new(),
        "database" | "user" | "database user" => in_scope("on"),
        _ => with_alter_system.to_vec(),
    };
    let ms = value.parse::<f64>().ok().filter(|ms| *ms > 0.0);
    let (harm, sql) = match name {
        "autovacuum" | "track_counts" if off => {
            ("dead rows are never removed, so claims get slower and slower", on_server())
        }
        "track_activities" if off => {
            ("sessions don't show what they do, so nobody can see what blocks the queue", on_server())
        }
        "fsync" | "full_page_writes" if off => {
            ("jobs survive a crash only if the storage sees to that, as it does at some hosts", on_server())
        }
        // pgwake turns it off for its own sessions
        "idle_session_timeout" if ms.is_some() => {
            ("disconnects listeners of other programs that get no wake-up for that long", in_scope("0"))
        }
        "statement_timeout" | "transaction_timeout" if ms.is_some_and(|ms| ms < 5_000.0) => {
            ("can cancel statements that claim or finish jobs while the server is busy", in_scope("'15s'"))
        }
        "lock_timeout" if ms.is_some_and(|ms| ms < 100.0) => {
            ("statements of workers fail instead of waiting a moment for a lock", in_scope("'5s'"))
        }
        "default_transaction_isolation" if value != "read committed" => (
            "claims fail with a serialization error (40001) instead of skipping rows another worker took",
            in_scope("'read committed'"),
        ),
        "default_transaction_read_only" if value == "on" => {
            ("this role can watch, but not run workers or change jobs", in_scope("off"))
        }
        _ => return None,
    };
    let is_fatal = matches!(name, "autovacuum" | "track_counts");
    let standing = if is_fatal { Standing::Fail } else { Standing::Warn };
    let value = ms.map_or_else(|| value.to_owned(), |ms| age(ms / 1e3));
    let check = Check::new("settings", standing, format!("{name} = {value}: {harm}"));
    let by_hand = "remove it from the command line that starts the server, then restart the server";
    if sql.is_empty() {
        return Some(check.advice(by_hand));
    }
    let check = if sql == with_alter_system { check.advice(ON_SERVER) } else { check };
    Some(check.sql_all(sql))
}

/// A commit that waits for a missing standby holds the NOTIFY commit lock, and blocks all others that notify.
pub(super) async fn standbys(session: &Session) -> Result<Check, Error> {
    const CHECK: &str = "synchronous standby";
    let row = session
        .query_one(
            "select current_setting('synchronous_standby_names'), current_setting('synchronous_commit'),
                    (select count(*) from pg_stat_replication r where r.sync_state in ('sync', 'quorum')),
                    (select count(*) from pg_stat_replication r where r.sync_state is null), pg_is_in_recovery()",
            &[],
        )
        .await?;
    let (names, commit): (String, String) = (row.field(0)?, row.field(1)?);
    let (connected, hidden): (i64, i64) = (row.field(2)?, row.field(3)?);
    if names.trim().is_empty() || matches!(commit.as_str(), "off" | "local") {
        return Ok(Check::pass(CHECK, "commits don't wait for one"));
    }
    if row.field(4)? {
        return Ok(Check::pass(CHECK, "this server is a standby: nothing commits here"));
    }
    let needed = needed_standbys(&names);
    if connected >= needed {
        return Ok(Check::pass(CHECK, format!("{connected} connected, commits wait for {needed}")));
    }
    if hidden > 0 {
        return Ok(Check::unknown(CHECK, "this role can't see the state of standbys"));
    }
    let names = clean(&names);
    let text = format!("commits wait for {names} and hang: {connected} of {needed} connected");
    Ok(Check::fail(CHECK, text)
        .advice("bring the standby back, or stop waiting for it")
        .sql("alter system set synchronous_standby_names = '';")
        .sql("select pg_reload_conf();"))
}

/// A server without the extension is fine. It only leaves one figure unknown.
pub(super) async fn statement_counts(session: &Session, queues: &[Queue]) -> Result<Check, Error> {
    const CHECK: &str = "claim success";
    let lacks: Option<Vec<&str>> = queues.iter().map(|queue| queue.lack_of(Fact::Claims)).collect();
    if let Some([why, ..]) = lacks.as_deref() {
        return Ok(Check::pass(CHECK, format!("unknown: {why}")));
    }
    let statistics = StatementStatistics::find(session).await?;
    if !statistics.grants.is_empty() {
        let check = Check::warn(CHECK, "unknown: this role may not use pg_stat_statements");
        return Ok(check.advice("ask the owner of the extension to run").sql_all(statistics.grants));
    }
    if statistics.is_off {
        let check = Check::warn(CHECK, "unknown: pg_stat_statements.track is none, so no claim is counted");
        return Ok(check
            .advice(ON_SERVER)
            .sql("alter system set pg_stat_statements.track = top;")
            .sql("select pg_reload_conf();"));
    }
    if let Some(steps) = statistics.steps() {
        return Ok(Check::pass(CHECK, format!("for an estimate, {steps}")));
    }
    let function = match statistics.usable_function(session).await {
        Err(Error::NotApplicable(why)) => return Ok(Check::warn(CHECK, format!("unknown: {why}"))),
        function => function?,
    };
    session.query(&format!("select from {function}(false) limit 1"), &[]).await?;
    Ok(Check::pass(CHECK, "estimated from pg_stat_statements"))
}

/// The number of standbys that a commit waits for: `FIRST n (…)`, `ANY n (…)`, `n (…)`, or a list, which means 1.
/// Manual: "synchronous_standby_names".
fn needed_standbys(names: &str) -> i64 {
    let Some((before, _)) = names.split_once('(') else { return 1 };
    before.split_whitespace().last().and_then(|n| n.parse().ok()).unwrap_or(1)
}

pub(super) async fn prepared_transactions(session: &Session) -> Result<Vec<Check>, Error> {
    const CHECK: &str = "prepared transactions";
    let rows = session
        .query(
            "select gid, database::text, extract(epoch from clock_timestamp() - prepared)::float8, current_database()::text
             from pg_prepared_xacts where prepared < clock_timestamp() - interval '10 seconds'
             order by prepared limit 5",
            &[],
        )
        .await?;
    let mut out = Vec::new();
    for r in &rows {
        let (gid, database, here): (String, String, String) = (r.field(0)?, r.field(1)?, r.field(3)?);
        let shown = clean(&gid);
        let old = age(r.field(2)?);
        let text = format!("{shown} has been open for {old}: it holds its locks and stops vacuum");
        let place =
            if database == here { String::new() } else { format!(" in database {}", clean(&database)) };
        let advice = format!("ask its owner{place} to commit it, or roll it back");
        let check = Check::warn(CHECK, text).advice(advice);
        // suggest no SQL if `clean` changed the gid, because it couldn't be pasted
        out.push(if shown == gid {
            check.sql(format!("rollback prepared {};", quote_literal(&gid)))
        } else {
            check
        });
    }
    Ok(or_pass(out, CHECK, "none has been open for more than 10 s"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judge(name: &str, value: &str) -> Option<(Standing, String)> {
        judge_from(name, value, "configuration file")
    }

    fn judge_from(name: &str, value: &str, source: &str) -> Option<(Standing, String)> {
        judge_setting(name, value, source, "role me in database d").map(|f| (f.standing, f.sql.join(" ")))
    }

    #[test]
    fn harmful_values_are_reported_with_the_statement_that_corrects_them() {
        for (name, value) in [
            ("autovacuum", "on"),
            ("idle_session_timeout", "0"),
            ("statement_timeout", "60000"),
            ("lock_timeout", "0"),
            ("default_transaction_isolation", "read committed"),
            ("default_transaction_read_only", "off"),
        ] {
            assert_eq!(judge(name, value), None, "{name} = {value}");
        }
        assert_eq!(
            judge("autovacuum", "off"),
            Some((Standing::Fail, "alter system set autovacuum = on; select pg_reload_conf();".into()))
        );
        assert_eq!(
            judge("idle_session_timeout", "60000"),
            Some((Standing::Warn, "alter role me in database d set idle_session_timeout = 0;".into()))
        );
        assert!(judge("statement_timeout", "1000").is_some());
        // the command line overrides files and the database
        assert_eq!(judge_from("fsync", "off", "command line"), Some((Standing::Warn, String::new())));
        assert_eq!(
            judge_from("track_activities", "off", "database"),
            Some((Standing::Warn, "alter role me in database d set track_activities = on;".into()))
        );
        assert!(judge("default_transaction_isolation", "serializable").is_some());
    }
}
