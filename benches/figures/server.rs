//! The parts that need a server: `start`, `idle`, `large` and `pass`. `key` needs one too, but has its own file.

use std::time::{Duration, Instant};

use pgwake::demo::{Options, Server};
use pgwake::postgres::{self, Conninfo};
use pgwake::sampler::{Sampler, Setup};

use crate::measures::{cpu, memory, ms, quantile};
use crate::sessions::{backends, connect};
use crate::terminal::Running;
use crate::{key, library};

/// The number of starts to take the median of.
const STARTS: usize = 11;
/// How long a dashboard is watched.
const IDLE: Duration = Duration::from_secs(30);
/// The number of passes to average.
const PASSES: u64 = 20;

/// The parts to run.
pub struct Wanted {
    pub start: bool,
    pub idle: bool,
    pub large: bool,
    pub key: bool,
    pub pass: bool,
    pub library: bool,
}

pub fn all(wanted: Wanted, rows: &[u64]) {
    let settings = vec![
        ("shared_preload_libraries".to_owned(), "pg_stat_statements".to_owned()),
        ("pg_stat_statements.track_planning".to_owned(), "on".to_owned()),
    ];
    let server = Server::start(Options { settings, ..Options::default() }).expect("a server");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    println!("PostgreSQL {}", server.binaries().version());
    runtime.block_on(async {
        let admin = connect(&server.conninfo("postgres")).await;
        admin.batch_execute("create database bench").await.unwrap();
        let conninfo = server.conninfo("bench");
        let db = connect(&conninfo).await;
        db.batch_execute("create extension pg_stat_statements").await.unwrap();
        let migrated = std::process::Command::new(crate::program::path())
            .args(["migrate", &conninfo, "--scratch"])
            .output()
            .unwrap();
        assert!(migrated.status.success(), "{migrated:?}");
        if wanted.start {
            first_frame(&conninfo);
        }
        if wanted.idle {
            watched("idle dashboard", &conninfo, &db).await;
        }
        if wanted.large {
            large(&conninfo, &db).await;
        }
        if wanted.key {
            key::all(&conninfo, &db).await;
        }
        if wanted.pass {
            for n in rows {
                fast_pass(&conninfo, &db, *n).await;
            }
        }
        for n in rows.iter().filter(|_| wanted.library) {
            admin.batch_execute(&format!("create database oban_{n}")).await.unwrap();
            let conninfo = server.conninfo(&format!("oban_{n}"));
            let db = connect(&conninfo).await;
            db.batch_execute("create extension pg_stat_statements").await.unwrap();
            library::fill(&db, *n).await;
            watched(&format!("Oban, {n} rows"), &conninfo, &db).await;
            library::statements(&conninfo, &db).await;
        }
    });
}

/// Measures the time from exec to the first frame with data from the server: the diagnosis of an empty queue.
fn first_frame(conninfo: &str) {
    let times = (0..STARTS)
        .map(|_| {
            let began = Instant::now();
            let running = Running::start(&[conninfo]);
            running.wait("a live frame", |t| t.contains("✔ healthy"));
            began.elapsed()
        })
        .collect();
    let times = ms(times);
    println!(
        "start to first live frame: median {:.0} ms, longest {:.0} ms of {STARTS} starts",
        quantile(&times, 0.5),
        quantile(&times, 1.0)
    );
}

/// Measures an untouched dashboard on the queue's current contents: CPU, memory, server load and terminal output.
async fn watched(what: &str, conninfo: &str, db: &tokio_postgres::Client) {
    let running = Running::start(&[conninfo]);
    tokio::time::sleep(Duration::from_secs(3)).await;
    let pid = running.pid();
    let backends = backends(db).await;
    let total = |pids: &[String]| pids.iter().map(|p| cpu(p)).sum::<f64>();
    let (own, theirs, began) = (cpu(&pid), total(&backends), Instant::now());
    let bytes = running.bytes();
    tokio::time::sleep(IDLE).await;
    let seconds = began.elapsed().as_secs_f64();
    println!(
        "{what}, 120x36, 1 s, {seconds:.0} s: {:.2} % of a core, {:.1} MiB resident (highest {:.1}), {:.2} % of a \
         core in the server ({} sessions), {:.2} kB/s to the terminal",
        (cpu(&pid) - own) / seconds * 100.0,
        memory(&pid, "VmRSS"),
        memory(&pid, "VmHWM"),
        (total(&backends) - theirs) / seconds * 100.0,
        backends.len(),
        (running.bytes() - bytes) as f64 / seconds / 1000.0
    );
}

pub const MANY_LEASES: &str = "
    insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token)
    select 'type_' || i % 12, 'running', 1, 'worker-' || i % 500, now() + interval '1 hour', gen_random_uuid()
    from generate_series(1, 10000) i;
    insert into pgwake.workers (name, ledger, host, pid, version, started_at, seen_at)
    select 'worker-' || i, 'jobs', 'app-' || i % 20, i, '0.1.0', now(), now() + interval '1 hour'
    from generate_series(1, 500) i;
    analyze pgwake.jobs";

/// Measures an untouched dashboard on a queue with 10,000 leases and 500 workers.
async fn large(conninfo: &str, db: &tokio_postgres::Client) {
    db.batch_execute(MANY_LEASES).await.unwrap();
    watched("10,000 leases and 500 workers", conninfo, db).await;
    db.batch_execute("truncate pgwake.jobs; truncate pgwake.workers").await.unwrap();
}

/// The number of running jobs. It depends on the workers, so it's the same for every table size.
const HELD: u64 = 200;

/// Measures a fast pass. A tenth of the rows are ready and a tenth are scheduled, all due in order of arrival. [`HELD`]
/// are running, and the rest are done. Then measures two more expensive cases: a session waits for a lock, and an old
/// snapshot keeps dead rows in the index.
async fn fast_pass(conninfo: &str, db: &tokio_postgres::Client, rows: u64) {
    db.batch_execute(&format!(
        "truncate pgwake.jobs;
         insert into pgwake.jobs (job_type, status, run_at, created_at, locked_by, locked_until, lease_token, finished_at)
         select 'type_' || (i % 12),
           case when i <= {HELD} then 'running' when i % 10 < 2 then 'ready' else 'done' end,
           case when i % 10 = 0 then now() - interval '1 hour' * (1 - i::float8 / {rows})
                when i % 10 = 1 then now() + interval '10 minutes' + interval '1 hour' * (i::float8 / {rows})
                else now() - interval '1 day' end,
           now() - interval '2 days',
           case when i <= {HELD} then 'w' || (i % 7) end,
           case when i <= {HELD} then now() + interval '10 minutes' end,
           case when i <= {HELD} then gen_random_uuid() end,
           case when i > {HELD} and i % 10 >= 2 then now() end
         from generate_series(1, {rows}) i"
    ))
    .await
    .unwrap();
    db.batch_execute("vacuum analyze pgwake.jobs").await.unwrap();
    measured(conninfo, db, &format!("one fast pass, {rows} rows")).await;

    let holder = connect(conninfo).await;
    holder.batch_execute("create table if not exists waited_for ()").await.unwrap();
    holder.batch_execute("begin; lock table waited_for in access exclusive mode").await.unwrap();
    let waiter = connect(conninfo).await;
    let waits = tokio::spawn(async move { waiter.batch_execute("select count(*) from waited_for").await });
    measured(conninfo, db, "  while somebody waits for a lock").await;
    holder.batch_execute("rollback").await.unwrap();
    waits.await.unwrap().unwrap();

    // Finish all due jobs while an old snapshot is open, so that their dead index entries remain.
    holder
        .batch_execute("begin isolation level repeatable read; select 1 from pgwake.jobs limit 1")
        .await
        .unwrap();
    let dead = db
        .execute(
            "update pgwake.jobs set status = 'done', finished_at = now()
             where id in (select id from pgwake.jobs where status = 'ready' and run_at <= now()
                          order by run_at limit 1000000)",
            &[],
        )
        .await
        .unwrap();
    db.batch_execute(&format!(
        "insert into pgwake.jobs (job_type, run_at) select 't', now() from generate_series(1, {HELD})"
    ))
    .await
    .unwrap();
    measured(conninfo, db, &format!("  with {dead} dead entries before what is due")).await;
    holder.batch_execute("rollback").await.unwrap();
}

/// Runs passes back to back. Prints their cost and the interval that the sampler would choose.
async fn measured(conninfo: &str, db: &tokio_postgres::Client, what: &str) {
    let options = postgres::Options { conninfo: Some(conninfo.to_owned()), ..postgres::Options::default() };
    let setup = Setup {
        profiles: vec![pgwake::queue::profile::Profile::find("jobs").unwrap()],
        ..Setup::new(Conninfo::resolve(&options, &|_| None).unwrap())
    };
    let mut sampler = Sampler::connect(setup).await.unwrap();
    for _ in 0..5 {
        sampler.sample().await.unwrap();
    }
    db.batch_execute("select pg_stat_statements_reset()").await.unwrap();
    let (mut wall, mut every, mut unknown) = (Vec::new(), 0, 0);
    for _ in 0..PASSES {
        let began = Instant::now();
        let samples = sampler.sample().await.unwrap();
        wall.push(began.elapsed());
        every = samples[0].cost.effective_ms;
        unknown += usize::from(samples[0].counts.ready.current().is_none());
    }
    let found = db
        .query(
            "select total_exec_time + total_plan_time, calls, left(regexp_replace(query, '\\s+', ' ', 'g'), 70)
             from pg_stat_statements where query not like '%pg_stat_statements%' and calls >= $1 order by 1 desc",
            &[&i64::try_from(PASSES).unwrap()],
        )
        .await
        .unwrap();
    let total: f64 = found.iter().map(|r| r.get::<_, f64>(0)).sum::<f64>() / PASSES as f64;
    let told = match unknown {
        0 => String::new(),
        n => format!(", {n} of {PASSES} counts timed out and say so"),
    };
    println!(
        "{what}: {total:.2} ms of database time ({} statements), {:.2} ms wall (median of {PASSES}), one pass every {:.1} s{told}",
        found.len(),
        quantile(&ms(wall), 0.5),
        every as f64 / 1e3
    );
    for row in found.iter().take(4) {
        println!("    {:6.2} ms  {}", row.get::<_, f64>(0) / PASSES as f64, row.get::<_, String>(2));
    }
}
