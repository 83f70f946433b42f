//! A service outlives its receiver, and spends few of the application's attempts meanwhile.

use crate::program::patient_config;
use crate::support::drain_scene::{Scene, Worker};
use crate::support::{DEADLINE, server, wait_until};

const BY_WORD: &str = "hold = 'word'";
const BY_ROW_LOCK: &str = "hold = 'row-lock'";

/// Each letter is a job of that type.
async fn mails(types: &str, hold: &str, limit: u32) -> Scene {
    let sql = format!(
        "create table mails (id serial primary key, kind text, status text not null default 'new', attempts int not null default 0,
           error text, run_at timestamptz not null default now());
         insert into mails (kind) select regexp_split_to_table('{types}', '')"
    );
    let running = if hold == BY_WORD { "running = 'busy'," } else { "" };
    let profile = format!(
        "table = 'mails'\n{hold}\norder = 'id'\nattempt_limit = {limit}\nattempts_count = 'failures'
         states = {{ ready = 'new', {running} done = 'sent', failed = 'dead' }}
         columns = {{ status = 'status', job_type = 'kind', attempts = 'attempts', last_error = 'error', run_at = 'run_at' }}"
    );
    Scene::on(server(), &sql, &profile).await
}

fn serve(scene: &Scene, backoff: &str, script: &str) -> Worker {
    std::fs::write(scene.file("config.toml"), patient_config(&format!("[worker]\nbackoff = '{backoff}'")))
        .unwrap();
    scene.work(&["--config", "config.toml"], script)
}

async fn until_sent(scene: &Scene, jobs: &str) {
    let sent = "select count(*) from mails where status = 'sent'";
    wait_until("the jobs are sent", DEADLINE, async || (scene.text(sent).await == jobs).then_some(()))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_outage_costs_one_attempt_for_each_try_and_every_job_is_sent() {
    let play = async |hold: &str| {
        let scene = mails(&"a".repeat(60), hold, 2).await;
        // The receiver is away for the first five jobs and three tries, which takes 15 s. Each try makes the failed jobs due.
        let away = "if [ $id -gt 5 ] && [ $id -le 9 ]; then sql \"update mails set run_at = now() where id < $id\"; fi
                    [ $(wc -l <ran) -gt 8 ]";
        let worker = serve(&scene, "30m", away);
        until_sent(&scene, "60").await;
        assert_eq!(scene.ran()[..9], [1, 2, 3, 4, 5, 6, 7, 8, 9], "{hold}");
        assert_eq!(
            scene.text("select concat_ws(' ', sum(attempts), max(attempts)) from mails").await,
            "8 1",
            "{hold}"
        );
        worker.stop();
        let said = worker.ends_with(0, "5 jobs in a row have failed; pausing").await;
        assert!(said.contains("job 9 has succeeded, so the pause is over"), "{said}");
    };
    tokio::join!(play(BY_WORD), play(BY_ROW_LOCK));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broken_type_at_the_head_holds_up_no_other() {
    let scene = mails(&format!("{}b", "a".repeat(200)), BY_WORD, 9).await;
    let worker = serve(&scene, "30m", "test $PGWAKE_JOB_TYPE = b");
    until_sent(&scene, "1").await;
    let position = scene.ran().iter().position(|id| *id == 201).unwrap();
    // On a stalled machine, the first rest may be over by then.
    assert!(position <= 6, "{:?}", scene.ran());
    worker.stop();
    worker.ends_with(0, "the pause is over").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_few_bad_jobs_begin_no_pause() {
    let scene = mails("aaaa", BY_WORD, 3).await;
    let worker = serve(&scene, "100ms", "false");
    let dead = "select count(*) from mails where status = 'dead'";
    wait_until("all have failed", DEADLINE, async || (scene.text(dead).await == "4").then_some(())).await;
    worker.stop();
    assert!(!worker.ends_with(0, "worker stopped").await.contains("pausing"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_stops_once_five_tries_have_failed_for_good() {
    let scene = mails("aaaaabcdefgh", BY_WORD, 1).await;
    let worker = serve(&scene, "30m", "echo token expired >&2; false");
    worker
        .ends_with(
            1,
            "5 jobs that it tried during its pause have failed for good: exit status 1: token expired",
        )
        .await;
    assert_eq!(scene.ran(), Vec::from_iter(1..=10));
}
