//! The producers. Each transaction adds jobs and records them in `soak.asked`. Some transactions are rolled back.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fastrand::Rng;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tokio_postgres::{Client, Error};

use super::job::Kind;
use super::scene::Scene;

const PRODUCERS: usize = 2;
/// The mean pause between two transactions of one producer.
const PAUSE: Duration = Duration::from_millis(500);
/// A transaction that is blocked for longer is abandoned, and its outcome is unknown.
pub const COMMIT_WITHIN: Duration = Duration::from_secs(10);
/// `max_attempts` of jobs that must succeed: high enough that faults can't use them up.
const PATIENT: i32 = 40;

/// State that the producers share with the rest of the test.
#[derive(Default)]
pub struct Told {
    stop: AtomicBool,
    /// While set, jobs are added without a wake-up.
    pub mute: AtomicBool,
    /// The mark of each transaction whose commit was acknowledged, once for each job.
    pub acknowledged: Mutex<Vec<i64>>,
    /// The mark of each transaction that was rolled back, once for each job. Job ids wouldn't work: a rollback doesn't
    /// flush the sequence's WAL, so its ids can be handed out again after a crash.
    pub rolled_back: Mutex<Vec<i64>>,
    /// The marks of transactions that a fail-over took away.
    pub lost: Mutex<Vec<i64>>,
}

/// All producer tasks.
pub struct Producers {
    pub told: Arc<Told>,
    tasks: Vec<JoinHandle<()>>,
}

impl Producers {
    pub fn start(scene: &Scene, rng: &mut Rng) -> Self {
        let told = Arc::new(Told::default());
        let start = |_| tokio::spawn(produce(scene.clone(), told.clone(), rng.fork()));
        let tasks = (0..PRODUCERS).map(start).collect();
        Self { told, tasks }
    }

    /// Stops the producers after their current transactions.
    pub async fn stop(self) -> Arc<Told> {
        self.told.stop.store(true, Ordering::Relaxed);
        for task in self.tasks {
            timeout(Duration::from_secs(90), task).await.expect("a producer does not end").unwrap();
        }
        self.told
    }
}

/// Picks a random kind of job. The ranges are percentages.
fn kind(rng: &mut Rng) -> Kind {
    match rng.u8(..100) {
        0..6 => Kind::Long,
        6..14 => Kind::Once,
        14..18 => Kind::Poison,
        _ => Kind::Plain,
    }
}

fn takes(kind: Kind, rng: &mut Rng) -> u64 {
    match kind {
        Kind::Long => rng.u64(6_000..9_000),
        Kind::Vanishing => rng.u64(1_000..2_000),
        _ => rng.u64(5..150),
    }
}

async fn produce(scene: Scene, told: Arc<Told>, mut rng: Rng) {
    let mut session = None;
    while !told.stop.load(Ordering::Relaxed) {
        let client = match session.take() {
            Some(client) => client,
            None => scene.hand().await,
        };
        let jobs: Vec<Kind> = (0..rng.usize(1..=3)).map(|_| kind(&mut rng)).collect();
        let keep = rng.u8(..10) > 0;
        let way = if told.mute.load(Ordering::Relaxed) { 9 } else { rng.u8(..10) };
        match timeout(COMMIT_WITHIN, transaction(&client, &jobs, way, keep, &mut rng)).await {
            Ok(Ok(marks)) => {
                let list = if keep { &told.acknowledged } else { &told.rolled_back };
                list.lock().unwrap().extend(marks);
                session = Some(client);
            }
            // Only the table can show whether this transaction committed.
            Ok(Err(_)) | Err(_) => drop(client),
        }
        sleep(PAUSE.mul_f64(rng.f64() * 2.0)).await;
    }
}

/// Adds jobs and their rows in `soak.asked`, then commits if `keep` is set and rolls back otherwise. Returns the
/// transaction's mark, once for each job.
pub async fn transaction(
    client: &Client,
    jobs: &[Kind],
    way: u8,
    keep: bool,
    rng: &mut Rng,
) -> Result<Vec<i64>, Error> {
    // Way 9 is a plain INSERT, which sends no wake-up.
    let call = match way {
        0..6 => "select pgwake.enqueue($1, jsonb_build_object('ms', $2::bigint, 'mark', $3::bigint))",
        6..9 => {
            "select pgwake.enqueue_debounced($1, jsonb_build_object('ms', $2::bigint, 'mark', $3::bigint))"
        }
        _ => {
            "insert into pgwake.jobs (job_type, payload) values ($1, jsonb_build_object('ms', $2::bigint, 'mark', $3::bigint)) returning id"
        }
    };
    let mark = fastrand::i64(1..);
    client.batch_execute("begin").await?;
    for kind in jobs {
        let ms = i64::try_from(takes(*kind, rng)).unwrap();
        let id: i64 = client.query_one(call, &[&kind.word(), &ms, &mark]).await?.get(0);
        let asked = "insert into soak.asked (job, kind, mark) values ($1, $2, $3)";
        client.execute(asked, &[&id, &kind.word(), &mark]).await?;
        if *kind != Kind::Poison {
            let patient = "update pgwake.jobs set max_attempts = $2 where id = $1";
            client.execute(patient, &[&id, &PATIENT]).await?;
        }
    }
    client.batch_execute(if keep { "commit" } else { "rollback" }).await?;
    Ok(vec![mark; jobs.len()])
}
