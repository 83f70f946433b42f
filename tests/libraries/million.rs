//! Checks that cost stays bounded: with a million finished jobs, no statement of a pass may scan the whole table.

use std::time::Instant;

use pgwake::postgres::{Conninfo, Options, Purpose, Session};
use pgwake::queue::{Queue, open_all};
use tokio_postgres::NoTls;

/// Time limit for counting a library's jobs, with slack for a busy machine.
const PASS_MS: f64 = 250.0;

/// Runs SQL on a session of its own.
pub async fn execute(conninfo: &str, sql: &str) -> Result<(), String> {
    let (client, connection) = tokio_postgres::connect(conninfo, NoTls).await.map_err(|e| e.to_string())?;
    tokio::spawn(connection);
    client.batch_execute(sql).await.map_err(|e| format!("{e:?}"))
}

/// Connects like the sampler. Returns the connection settings, the session, and the queues found without any options.
pub async fn detected(conninfo: &str) -> Result<(Conninfo, Session, Vec<Queue>), String> {
    let options = Options { conninfo: Some(conninfo.to_owned()), ..Options::default() };
    let place = Conninfo::resolve(&options, &|_| None).map_err(|e| e.to_string())?;
    let session = Session::connect(&place, Purpose::Stats).await.map_err(|e| e.to_string())?;
    let queues = open_all(&session, &[]).await.map_err(|e| e.to_string())?;
    Ok((place, session, queues))
}

/// Fills the table, checks the plan of every statement in a pass, and times the counts.
pub async fn judge(name: &str, conninfo: &str) -> Result<String, String> {
    let file = format!("{}/tests/libraries/{name}/million.sql", env!("CARGO_MANIFEST_DIR"));
    let sql = std::fs::read_to_string(&file).map_err(|e| format!("{file}: {e}"))?;
    execute(conninfo, &sql).await?;
    let (_, session, queues) = detected(conninfo).await?;
    let queue = queues.first().ok_or("no queue")?;
    let statements = queue.check(&session).await.map_err(|e| e.to_string())?;
    if statements.len() < 8 {
        return Err(format!("only {} statements: {statements:#?}", statements.len()));
    }
    let in_pass = statements.iter().filter(|s| s.pass);
    let flawed: Vec<String> =
        in_pass.filter_map(|s| Some(format!("{}: {}", s.name, s.flaw.as_ref()?))).collect();
    if !flawed.is_empty() {
        return Err(flawed.join("; "));
    }
    let began = Instant::now();
    queue.counts(&session, 10_000).await.map_err(|e| e.to_string())?;
    let ms = began.elapsed().as_secs_f64() * 1e3;
    if ms > PASS_MS {
        return Err(format!("the counts took {ms:.0} ms"));
    }
    let left_out: Vec<&str> = queue.missing_figures().unindexed().map(|(part, _)| part.key()).collect();
    let left_out = if left_out.is_empty() { "nothing".to_owned() } else { left_out.join(", ") };
    Ok(format!("counts in {ms:.1} ms; left out for want of an index: {left_out}"))
}
