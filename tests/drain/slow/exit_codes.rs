//! A drain's exit code says what has become of its jobs.

use pgwake::demo::{Server, Standby};

use crate::program::patient_config;
use crate::support::drain_scene::{AT_GATE, Scene};
use crate::support::processes::state_of;
use crate::support::{DEADLINE, premigrated, server, wait_until};

const PROFILE: &str = "table = 'outbox'
    hold = 'word'
    order = 'id'
    columns = { status = 'status', attempts = 'attempts', run_at = 'run_at', last_error = 'error' }
    states = { ready = 'new', running = 'busy', done = 'sent', failed = 'dead' }";
const STATES: &str = "select string_agg(status, ' ' order by id) from outbox";

async fn outbox(server: &Server, limit: u32) -> Scene {
    let sql = "create table outbox (id serial primary key, status text not null default 'new', attempts int not null default 0,
                 run_at timestamptz not null default now(), error text);
               insert into outbox select from generate_series(1, 3)";
    let scene = Scene::on(server, sql, &format!("attempt_limit = {limit}\n{PROFILE}")).await;
    std::fs::write(scene.file("config.toml"), patient_config("[worker]\nbackoff = '30m'")).unwrap();
    scene
}

const DRAIN: [&str; 3] = ["--until-empty", "--config", "config.toml"];

#[tokio::test(flavor = "multi_thread")]
async fn it_fails_if_a_job_has_failed_for_good_or_none_has_succeeded() {
    for (limit, script, code, said, states) in [
        (1, "test $id != 2", 1, "1 job has failed for good", "sent dead sent"),
        (9, "false", 1, "3 attempts failed, and no job was done", "new new new"),
        (9, "test $id != 2", 0, "worker stopped", "sent new sent"),
        (9, "exit 75", 0, "worker stopped", "new new new"),
        // The third job's type is left to other workers.
        (1, "test $id = 3 && exit 76; false", 3, "1 due job is left", "dead dead new"),
    ] {
        let scene = outbox(server(), limit).await;
        scene.work(&DRAIN, script).ends_with(code, said).await;
        assert_eq!(scene.text(STATES).await, states, "{script}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_is_done_only_when_its_background_process_has_ended() {
    let scene = outbox(server(), 9).await;
    let script = "(sleep 0.3; echo $id >>delivered) & true";
    scene.work(&[&DRAIN[..], &["--grace", "2m"]].concat(), script).ends_with(0, "").await;
    assert_eq!(std::fs::read_to_string(scene.file("delivered")).unwrap(), "1\n2\n3\n");
    assert_eq!(scene.text(STATES).await, "sent sent sent");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_process_that_stays_fails_its_job_and_stops_the_worker() {
    for limits in [&["--grace", "200ms"][..], &["--grace", "2m", "--job-timeout", "8s"]] {
        let scene = outbox(server(), 9).await;
        let worker = scene.work(&[&DRAIN[1..], limits].concat(), "sleep 600 & echo $! >pid");
        worker.ends_with(1, "each retry might do the work of job 1 again").await;
        let row =
            scene.text("select concat_ws(' ', status, attempts, error) from outbox where id = 1").await;
        assert!(row.starts_with("new 1 the command exited with 0, but left a process running"), "{row}");
        let pid = std::fs::read_to_string(scene.file("pid")).unwrap();
        assert!(state_of(pid.trim()).is_none_or(|state| state == 'Z') && scene.ran() == [1]);
    }
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn neither_a_zombie_nor_a_daemon_holds_up_a_job() {
    let scene = outbox(server(), 9).await;
    // The daemon never reaps the child that it had started in the job's group.
    let script = "sh -c 'true & exec setsid timeout 200 tail -f ran' >/dev/null 2>&1 & echo $! >>pids";
    scene.work(&[&DRAIN[..], &["--grace", "1m"]].concat(), script).ends_with(0, "").await;
    assert_eq!(scene.text(STATES).await, "sent sent sent");
    for pid in std::fs::read_to_string(scene.file("pids")).unwrap().lines() {
        let pid = rustix::process::Pid::from_raw(pid.parse().unwrap()).unwrap();
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_fail_over_it_counts_the_jobs_whose_results_are_lost() {
    let play = async |lags: bool| {
        let mut primary = Server::start(premigrated()).unwrap();
        let scene = outbox(&primary, 9).await;
        std::fs::write(scene.file("first"), "").unwrap();
        let script = format!("while [ -e first ]; do sleep 0.05; done; if [ $id = 2 ]; then {AT_GATE}; fi");
        let worker = scene.work(&[&DRAIN[..], &["--grace", "2m"]].concat(), &script);
        scene.until_ran(1).await;
        // A new standby has all that the primary has then.
        let mut standby = None;
        if lags {
            let lagging = Standby::start(&mut primary).unwrap();
            lagging.fall_behind(scene.db.conninfo()).await.unwrap();
            standby = Some(lagging);
        }
        std::fs::remove_file(scene.file("first")).unwrap();
        scene.until_ran(2).await;
        let first = "select status from outbox where id = 1";
        wait_until("job 1 is sent", DEADLINE, async || (scene.text(first).await == "sent").then_some(()))
            .await;
        let standby = standby.unwrap_or_else(|| Standby::start(&mut primary).unwrap());
        standby.promote().await.unwrap();
        standby.replace(&mut primary).unwrap();
        scene.open_gate();
        if lags {
            worker.ends_with(3, "up to 1 job may stay marked as running").await;
            assert_eq!(scene.text(STATES).await, "busy sent sent");
        } else {
            worker.ends_with(0, "the server's history has changed").await;
            assert_eq!(scene.text(STATES).await, "sent sent sent");
        }
    };
    play(true).await;
    play(false).await;
}
