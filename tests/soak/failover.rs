//! A fail-over to a streaming standby that lags. The last commits are lost, and the new primary hands their ids out again.
//!
//! The witness lives in the same database, so it's rewound, too. Runs of handlers stand for effects outside the database,
//! so they're carried over for the jobs that survive.

use std::time::Duration;

use fastrand::Rng;
use pgwake::demo::Standby;
use tokio_postgres::Client;

use super::job::Kind;
use super::producers::{Told, transaction};
use super::scene::{DATABASE, Scene, connect_once};

/// Jobs that only the old primary gets. Enough to keep every worker busy until it stops.
const VANISHING: usize = 60;
/// Jobs that the new primary gets before any worker reaches it. Enough to reuse all ids of the vanished ones.
const NEW: usize = 120;
/// A standby's sequence is up to this many ids ahead of the last one that was used.
const SEQUENCE_STEP: u32 = 32;
/// How long the standby lags.
const LAG: Duration = Duration::from_millis(1500);

/// Runs the fail-over, and describes it.
pub async fn fail_over(scene: &Scene, told: &Told, rng: &mut Rng) -> String {
    let standby = scene.server(Standby::start).await.unwrap();
    standby.fall_behind(&scene.conninfo).await.unwrap();
    let old = scene.hand().await;
    let skip = format!("select nextval('pgwake.jobs_id_seq') from generate_series(1, {SEQUENCE_STEP})");
    old.batch_execute(&skip).await.unwrap();
    transaction(&old, &[Kind::Vanishing; VANISHING], 0, true, rng).await.unwrap();
    tokio::time::sleep(LAG).await;
    shut_out_others(scene, &old).await;

    standby.promote().await.unwrap();
    let new = connect_once(&standby.conninfo(DATABASE), "soak/hand").await.unwrap();
    let lost = carry_over(&old, &new).await;
    let marks = transaction(&new, &[Kind::Plain; NEW], 0, true, rng).await.unwrap();
    let reused = "select count(*) from soak.asked where job = any($1)";
    let reused: i64 = new.query_one(reused, &[&lost.ids]).await.unwrap().get(0);
    assert!(reused > 0, "the new primary should hand out ids again");
    told.lost.lock().unwrap().extend(&lost.marks);
    told.acknowledged.lock().unwrap().extend(marks);
    drop((old, new));
    scene.server(|server| standby.replace(server)).await.unwrap();
    format!("{} jobs lost, {reused} of their ids used again", lost.ids.len())
}

/// Ends all other sessions of the database and refuses new ones, so that nothing changes any more.
async fn shut_out_others(scene: &Scene, own: &Client) {
    let admin = scene.server(|server| Ok(server.conninfo("postgres"))).await.unwrap();
    let admin = connect_once(&admin, "soak/hand").await.unwrap();
    admin.batch_execute(&format!("alter database {DATABASE} allow_connections false")).await.unwrap();
    let end = "select count(pg_terminate_backend(pid, 1000)) from pg_stat_activity
               where datname = current_database() and pid <> pg_backend_pid() and backend_type = 'client backend'";
    // Twice, because a session may have been starting.
    for _ in 0..2 {
        own.batch_execute(end).await.unwrap();
    }
}

/// Jobs that the new primary never got.
struct Lost {
    ids: Vec<i64>,
    marks: Vec<i64>,
}

/// Copies the runs of surviving jobs to the new primary, and notes their lost claims, each of which allows another run.
async fn carry_over(old: &Client, new: &Client) -> Lost {
    let all_of = async |table: &str| -> serde_json::Value {
        let sql = format!("select coalesce(json_agg(t), '[]') from soak.{table} t");
        old.query_one(&sql, &[]).await.unwrap().get(0)
    };
    let survives = "job in (select job from soak.asked)";
    let runs = format!(
        "with copied as (
             insert into soak.runs select * from json_populate_recordset(null::soak.runs, $1) where {survives}
             on conflict do nothing returning job, good)
         insert into soak.effects select job from copied where good on conflict do nothing"
    );
    new.execute(&runs, &[&all_of("runs").await]).await.unwrap();
    let claims = format!(
        "insert into soak.moves (job, move, state, attempt)
         select job, 'claim lost', state, attempt from json_populate_recordset(null::soak.moves, $1)
         where {survives} and move in ('claimed', 'taken over') and id not in (select id from soak.moves)"
    );
    new.execute(&claims, &[&all_of("moves").await]).await.unwrap();
    let lost =
        format!("select job, mark from json_populate_recordset(null::soak.asked, $1) where not {survives}");
    let rows = new.query(&lost, &[&all_of("asked").await]).await.unwrap();
    Lost {
        ids: rows.iter().map(|row| row.get(0)).collect(),
        marks: rows.iter().map(|row| row.get(1)).collect(),
    }
}
