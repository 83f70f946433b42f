//! Checks that a profile lists the columns and states of its library's table, and what pgwake does if it doesn't.

use pgwake::queue::profile::Library;
use serde_json::json;

use crate::database::Databases;
use crate::driver::Driver;
use crate::million::{detected, execute};
use crate::{jobs, program, release, sample};

/// The libraries whose table gets a further column and state: each with its table, its type of states and its failed one.
pub const ALTERED: [Altered; 2] = [
    Altered { name: "pg-boss", table: "pgboss.job", states: "pgboss.job_state", failed: "failed" },
    Altered { name: "oban", table: "oban_jobs", states: "oban_job_state", failed: "discarded" },
];

pub struct Altered {
    pub name: &'static str,
    table: &'static str,
    states: &'static str,
    failed: &'static str,
}

/// Fails on a column or a state that the profile doesn't list. A pinned release must also have a known schema version.
pub async fn are_listed(conninfo: &str, is_newest: bool) -> Result<String, String> {
    let (_, session, queues) = detected(conninfo).await?;
    let queue = queues.first().ok_or("no queue")?;
    let profile = queue.profile();
    let Library { has, compared_columns, state_words, job, .. } = profile.library().ok_or("no library")?;
    let texts = async |sql: String| -> Result<Vec<String>, String> {
        let rows = session.query(&sql, &[]).await.map_err(|e| e.to_string())?;
        Ok(rows.iter().map(|row| row.get(0)).collect())
    };
    let table = profile.relation();
    let attributes = format!(
        "pg_attribute a where a.attrelid = '{table}'::regclass and a.attnum > 0 and not a.attisdropped"
    );
    let mut unlisted = texts(format!("select a.attname::text from {attributes}")).await?;
    unlisted.retain(|name| !has.contains(name) && !compared_columns.contains(name));
    // Other profiles derive the state from several columns.
    if let Some(column) = job.status.as_ref().and_then(|sql| sql.strip_prefix("t.")) {
        let state = format!("{attributes} and a.attname = '{column}'");
        let words = texts(format!(
            "select t.{column}::text from {table} t
             union select e.enumlabel::text from pg_enum e, {state} and e.enumtypid = a.atttypid
             union select (regexp_matches(pg_get_constraintdef(k.oid), $$'([^']+)'$$, 'g'))[1]
             from pg_constraint k, {state} and k.conrelid = a.attrelid and k.conkey = array[a.attnum]"
        ));
        unlisted.extend(words.await?.into_iter().filter(|word| !state_words.contains(word)));
    }
    if !unlisted.is_empty() {
        return Err(format!("the profile doesn't list {}", unlisted.join(", ")));
    }
    match queue.facts().release {
        Some(release) if release.is_newer && !is_newest => Err(format!("{release:?}")),
        Some(release) => {
            Ok(format!("schema version {}, known up to {}", release.schema_version, release.newest_known))
        }
        None => Ok("no schema version".to_owned()),
    }
}

/// Adds a column and a state, as a newer release might. Only the jobs that have those may be treated differently.
pub async fn judge(
    library: &Altered,
    driver: &Driver,
    databases: &Databases<'_>,
) -> Result<String, String> {
    let Altered { name, table, states, failed } = library;
    let database = databases.create(&format!("{}_altered", name.replace('-', "_")), "template1").await?;
    let (driver, conninfo) = (driver.in_database(&database), &database.conninfo);
    jobs::create_schema(&driver)?;
    jobs::finish(&driver)?;
    let (holders, held) = jobs::hold(&driver)?;
    drop(holders);
    execute(
        conninfo,
        &format!("alter type {states} add value 'parked'; alter table {table} add parked_at timestamptz"),
    )
    .await?;
    let park = format!(
        "update {table} set parked_at = now() where state = '{failed}';
         update {table} set state = 'parked' where state = 'completed'"
    );
    execute(conninfo, &park).await?;
    match are_listed(conninfo, true).await {
        Err(why) if why.ends_with("parked_at, parked") => {}
        other => return Err(format!("the check of the profile says {other:?}")),
    }

    let retried = program::run(&["job", "retry", "--all", "--yes", "-d", conninfo], &[], "");
    let queue = sample(conninfo)?;
    if retried.code != 1 || !retried.err.contains("the column parked_at") || queue["failed"]["value"] != 3 {
        return Err(format!("{retried:?}, and then {} have failed", queue["failed"]));
    }
    if queue["other_states"]["value"] != json!({"parked": 2}) {
        return Err(format!("other states: {}", queue["other_states"]));
    }
    release(conninfo, &held[0].id)?;
    let before = held[0].runs(&driver);
    jobs::work_off(&driver, &held[..1], 1)?;
    match held[0].runs(&driver) - before {
        1 => Ok("the retry is refused, the state is counted, and a released job runs".to_owned()),
        runs => Err(format!("the released job ran {runs} times")),
    }
}
