//! Runs every manual action while workers claim, renew and finish the same jobs. Nothing may deadlock,
//! and no job may get lost.

use crate::effort::effort;
use crate::support;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::support::queue::{
    LONG, OVER, PLAIN, act, act_on_all, claim, fill, key, number, open, release_expired, run, session,
    shown, waiting_session,
};
use crate::support::{DEADLINE, Db, copied, database_on};
use pgwake::demo::{Options, Server};
use pgwake::model::{JobAction, JobMatch, JobQuery};
use pgwake::queue::{Failure, Queue};

/// Counts of the jobs that the concurrent tasks changed, skipped or added.
#[derive(Debug, Default)]
struct Tally {
    /// Jobs released in bulk.
    released: AtomicU64,
    /// Jobs retried in bulk.
    retried: AtomicU64,
    /// Single-job actions that succeeded.
    acted: AtomicU64,
    /// Single-job actions that were skipped because the job had changed or was locked.
    moved: AtomicU64,
    /// Jobs added to replace finished ones, so that the actions never run out of jobs.
    added: AtomicU64,
}

impl Tally {
    /// Whether bulk releases, bulk retries, single actions and skipped actions have all happened often enough.
    fn is_enough(&self) -> bool {
        [&self.released, &self.retried, &self.acted, &self.moved]
            .into_iter()
            .all(|n| n.load(Ordering::Relaxed) >= effort(15, 60))
    }
}

async fn worker(db: &Db, queue: Queue, tally: Arc<Tally>, n: u32) {
    let (one, other) = (waiting_session(db).await, waiting_session(db).await);
    for round in 0_u32.. {
        if tally.is_enough() {
            return;
        }
        let lease = if round % 2 == 0 { OVER } else { LONG };
        let claims: Vec<_> =
            claim(&one, &queue, &format!("w{n}"), 25, lease).await.iter().map(key).collect();
        if round % 4 == 2 {
            // Simulate a crash: abandon the jobs, whose leases have already expired.
            continue;
        }
        let (done, fail) = claims.split_at(usize::from(round % 5 == 0 && !claims.is_empty()));
        let failure = |(id, token): &(String, String)| Failure {
            id: id.clone(),
            token: token.clone(),
            error: "e".into(),
            delay: if round % 3 == 0 { LONG } else { Duration::ZERO },
        };
        let failures: Vec<Failure> = fail.iter().map(failure).collect();
        let ends = async {
            queue.done(&one, done).await?;
            queue.failed(&one, &failures).await
        };
        // Renew the leases on one session while finishing the same jobs on another.
        let (renewed, ended) = tokio::join!(queue.renew(&other, &claims, lease), ends);
        renewed.unwrap();
        ended.unwrap();
        let added = fill(&one, &queue, done.len()).await.len();
        tally.added.fetch_add(added as u64, Ordering::Relaxed);
    }
}

/// Releases leases, in bulk and one by one.
async fn releaser(db: &Db, queue: Queue, tally: Arc<Tally>) {
    let session = waiting_session(db).await;
    while !tally.is_enough() {
        let freed = release_expired(&session, &queue, None).await;
        tally.released.fetch_add(freed, Ordering::Relaxed);
        for lease in queue.leases(&session, 3).await.unwrap() {
            let seen = shown(&session, &queue, &lease.id).await;
            act(&session, &queue, JobAction::Release, &seen).await;
        }
    }
}

/// Retries failed jobs in bulk, then applies retry, give up and run now to the listed jobs.
async fn hand(db: &Db, queue: Queue, tally: Arc<Tally>) {
    let session = waiting_session(db).await;
    while !tally.is_enough() {
        let retried = act_on_all(&session, &queue, JobAction::Retry, &JobMatch::default()).await;
        tally.retried.fetch_add(retried.iter().sum(), Ordering::Relaxed);
        for row in queue.jobs(&session, &JobQuery::default(), 20, 5).await.unwrap() {
            let seen = shown(&session, &queue, &row.id).await;
            // Give up only some of the jobs, or the workers would run out of work.
            let fits = |a: &JobAction| {
                !matches!(a, JobAction::Release | JobAction::Postpone)
                    && a.applies_to(row.state)
                    && (*a != JobAction::GiveUp || row.id.ends_with('7'))
            };
            for action in JobAction::ALL.into_iter().filter(fits) {
                let acted = act(&session, &queue, action, &seen).await;
                let counter = if acted { &tally.acted } else { &tally.moved };
                counter.fetch_add(1, Ordering::Relaxed);
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_actions_and_workers_never_deadlock_or_lose_a_job() {
    // Detect deadlocks quickly.
    let settings = vec![("deadlock_timeout".to_owned(), "10ms".to_owned())];
    let server = Server::start(Options { settings, ..copied() }).unwrap();
    for profile in ["jobs", "outbox", "jobs-plain"] {
        let db = Arc::new(database_on(&server).await);
        let migrating = support::queue::session_for(&db, pgwake::postgres::Purpose::Command).await;
        pgwake::queue::migrate(&migrating).await.unwrap();
        let client = db.connect().await;
        run(&client, PLAIN).await;
        let main = session(&db).await;
        let queue = open(&main, profile).await;
        fill(&main, &queue, 200).await;
        let tally = Arc::new(Tally::default());
        let mut tasks = Vec::new();
        for n in 0..3 {
            let (db, queue, tally) = (db.clone(), queue.clone(), tally.clone());
            tasks.push(tokio::spawn(async move { worker(&db, queue, tally, n).await }));
        }
        for _ in 0..2 {
            let (db2, queue2, tally2) = (db.clone(), queue.clone(), tally.clone());
            tasks.push(tokio::spawn(async move { releaser(&db2, queue2, tally2).await }));
            let (db, queue, tally) = (db.clone(), queue.clone(), tally.clone());
            tasks.push(tokio::spawn(async move { hand(&db, queue, tally).await }));
        }
        for task in tasks {
            let ended = tokio::time::timeout(2 * DEADLINE, task).await;
            ended.unwrap_or_else(|_| panic!("{profile}: {tally:?}")).unwrap();
        }
        let relation = queue.profile().relation();
        let jobs = number(&client, &format!("select count(*) from {relation}")).await;
        assert_eq!(jobs.unsigned_abs(), 200 + tally.added.load(Ordering::Relaxed), "{profile}");
        let noted = number(&client, "select count(*) from pgwake.actions").await;
        let acted = tally.acted.load(Ordering::Relaxed) + tally.retried.load(Ordering::Relaxed);
        assert_eq!(noted.unsigned_abs(), acted, "each is noted once, and what was not done is not");
        let released =
            number(&client, "select count(*) from pgwake.releases where how = 'all expired'").await;
        assert_eq!(released.unsigned_abs(), tally.released.load(Ordering::Relaxed));
        let deadlocks = "select deadlocks from pg_stat_database where datname = current_database()";
        assert_eq!(number(&client, deadlocks).await, 0);
    }
    let log = std::fs::read_to_string(server.folder().join("log")).unwrap();
    assert!(log.contains("ready to accept connections"), "the log is the server's");
    assert!(!log.contains("deadlock detected") && !log.contains("40P01"), "{log}");
}
