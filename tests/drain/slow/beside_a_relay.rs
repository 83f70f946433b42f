//! The worker drains 2,000 jobs beside the application's own relay.

use std::collections::BTreeSet;

use pgwake::demo::{Halt, Server};
use tokio_postgres::Client;

use crate::support::drain_scene::{AT_GATE, COLUMNS, OUTBOX, Scene};
use crate::support::queue::{ask, run};
use crate::support::{DEADLINE, copied, wait_until};

/// Jobs come in waves. One in the middle of each is left to pgwake, and waits at the gate for a fault.
const WAVE: i32 = 500;
const NEXT: &str =
    "select id from outbox where published_at is null and locked_until is null and id % 500 <> 250
                    order by created_at, id limit 1 for update skip locked";
const FAULTS: &[Fault] = &[Fault::Kill, Fault::Cut, Fault::Restart, Fault::Kill];

struct Application {
    profile: &'static str,
    begin: &'static str,
    claim: &'static str,
}

#[derive(Clone, Copy, PartialEq)]
enum Fault {
    None,
    Kill,
    Cut,
    Restart,
}

impl Application {
    /// Sends up to ten jobs.
    async fn relay(&self, client: &Client, sent: &mut Vec<i32>) {
        for _ in 0..10 {
            run(client, self.begin).await;
            for row in client.query(&self.claim.replace("{next}", NEXT), &[]).await.unwrap() {
                let id = row.get("id");
                sent.push(id);
                run(client, &format!("update outbox set published_at = now() where id = {id}")).await;
            }
            run(client, "commit").await;
        }
    }
}

async fn drain_beside_relay(application: Application, at_once: usize, faults: &[Fault]) {
    let mut server = Server::start(copied()).unwrap();
    let table = format!("{OUTBOX} alter table outbox add locked_until timestamptz, add locked_by text");
    let scene = Scene::on(&server, &table, &format!("{COLUMNS}\n{}", application.profile)).await;
    let script = format!("[ $((id % 500)) != 250 ] || {AT_GATE}; echo $id >>ended");
    let start =
        || scene.work(&["--concurrency", &at_once.to_string(), "--batch", "1", "--lease", "1h"], &script);
    let mut worker = start();
    let mut relayed = Vec::new();
    let mut may_repeat = BTreeSet::new();
    for (wave, fault) in (0..).zip(faults) {
        std::fs::write(scene.file("gate"), "").unwrap();
        let client = scene.db.connect().await;
        let first = wave * WAVE + 1;
        run(
            &client,
            &format!("insert into outbox (id) select generate_series({first}, {first} + {WAVE} - 1)"),
        )
        .await;
        wait_until("a job is at the gate", DEADLINE, async || {
            if relayed.len() < scene.ran().len() {
                application.relay(&client, &mut relayed).await;
            }
            scene.ran().contains(&(first + 249)).then_some(())
        })
        .await;
        let cut = "select pg_terminate_backend(pid, 60000) from pg_stat_activity where application_name like 'pgwake%'";
        match fault {
            Fault::None => {}
            Fault::Kill => {
                drop(worker);
                run(&client, cut).await;
                run(&client, "update outbox set locked_until = now() - interval '1 s' where locked_until is not null").await;
                worker = start();
            }
            Fault::Cut => run(&client, cut).await,
            Fault::Restart => server.restart(Halt::Fast).unwrap(),
        }
        if *fault != Fault::None {
            may_repeat.insert(wave);
        }
        scene.open_gate();
        let client = scene.db.connect().await;
        wait_until("the wave is sent", DEADLINE, async || {
            application.relay(&client, &mut relayed).await;
            ask(&client, "select min(id) from outbox where published_at is null")
                .await
                .is_none()
                .then_some(())
        })
        .await;
    }
    let ended = std::fs::read_to_string(scene.file("ended")).unwrap();
    let sent: BTreeSet<i32> = ended.lines().map(|id| id.parse().unwrap()).chain(relayed.clone()).collect();
    assert_eq!(sent, (1..=2000).collect(), "each job that's marked as done has run to its end");
    assert!(!relayed.is_empty() && !scene.ran().is_empty());
    let begun = [scene.ran(), relayed].concat();
    for wave in 0..4 {
        let repeats = begun.iter().filter(|id| (**id - 1) / WAVE == wave).count() - WAVE as usize;
        // Besides the running jobs, up to four results may be on their way.
        let in_flight = if application.begin.is_empty() { at_once + 4 } else { at_once };
        assert!(
            repeats <= if may_repeat.contains(&wave) { in_flight } else { 0 },
            "{repeats} in wave {wave}"
        );
    }
}

const ROW_LOCK: Application = Application { profile: "hold = 'row-lock'", begin: "begin", claim: "{next}" };

#[tokio::test]
async fn with_a_row_lock_no_job_runs_twice() {
    drain_beside_relay(ROW_LOCK, 1, &[Fault::None; 4]).await;
}

#[tokio::test]
async fn with_a_row_lock_faults_repeat_only_the_jobs_in_flight() {
    drain_beside_relay(ROW_LOCK, 4, FAULTS).await;
}

const MARKER: Application = Application {
    profile: "hold = 'marker'\ncolumns.locked_until = 'locked_until'\ncolumns.locked_by = 'locked_by'",
    begin: "",
    claim: "update outbox set locked_until = now() + '1 h', locked_by = 'relay' where id = ({next}) returning id",
};

#[tokio::test]
async fn with_a_marker_no_job_runs_twice() {
    drain_beside_relay(MARKER, 4, &[Fault::None; 4]).await;
}

#[tokio::test]
async fn with_a_marker_faults_repeat_only_the_jobs_in_flight() {
    drain_beside_relay(MARKER, 4, FAULTS).await;
}
