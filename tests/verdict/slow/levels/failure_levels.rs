//! Failures are counted in jobs of each type, and the owner's limits have the last word.

use serde_json::{Value, json};

use crate::program::patient_config;
use crate::support::levels::{TABLE, add, check, expect, table, waiting};
use crate::support::own_table::Own;

/// The last of them ended `ago`, and the others `apart` before each other.
pub fn ended(jobs: u32, kind: &str, status: &str, ago: &str, apart: &str) -> String {
    format!(
        "insert into jobs (kind, status, attempts, run_at, locked_at, locked_by, finished_at, last_error)
         select '{kind}', '{status}', 1, t, t, 'w1', t, case '{status}' when 'failed' then 'no account' end
         from generate_series({jobs} - 1, 0, -1) n, lateral (select now() - interval '{ago}' - n * interval '{apart}') e(t);"
    )
}

/// Returns the queue's status, and the exit code of `check`.
fn with_limits(own: &Own, limits: &str) -> (Value, i32) {
    let config = own.profile(&patient_config(limits));
    let options = ["--config", config.as_str()];
    (own.queue(&[&TABLE[..], &options].concat()), check(own, &options))
}

#[tokio::test]
async fn a_rare_type_is_broken_by_its_own_last_jobs_until_it_succeeds() {
    let failures = ended(20, "invoice", "failed", "20 min", "10 min");
    let own = table(&[failures, ended(2_000, "mail", "done", "1 s", "0.1 s")]).await;
    let queue = expect(&own, "failing", &["broken"]);
    assert_eq!(queue["problems"][0]["headline"], "invoice jobs fail");
    assert_eq!(queue["problems"][0]["if_normal"], Value::Null);
    add(&own, &ended(9, "invoice", "done", "1 s", "1 s")).await;
    assert_eq!(check(&own, &[]), 0);
}

#[tokio::test]
async fn number_spread_and_age_of_the_failures_set_the_level() {
    let cases = [
        (2, "2 min", "10 min", 0),
        (3, "2 min", "10 min", 1),
        (19, "2 min", "10 min", 1),
        (500, "2 min", "0.1 s", 1),
        (3_000, "2 min", "0.2 s", 2),
        (20, "2 hours", "10 min", 1),
        (20, "25 hours", "10 min", 0),
    ];
    for (jobs, ago, apart, code) in cases {
        let past =
            ended(1, "mail", "failed", "4 days", "1 s") + &ended(30, "mail", "done", "3 days", "1 min");
        let own = table(&[past, ended(jobs, "mail", "failed", ago, apart)]).await;
        assert_eq!(check(&own, &[]), code, "{jobs} failures, {apart} apart, {ago} ago");
    }
}

#[tokio::test]
async fn everyday_failures_whose_successes_were_pruned_raise_nothing() {
    let own =
        table(&[ended(3_000, "hook", "failed", "10 min", "30 s"), ended(5, "mail", "done", "1 s", "1 s")])
            .await;
    add(&own, "delete from jobs where kind = 'hook' and id % 50 <> 0").await;
    assert_eq!(check(&own, &[]), 0);
}

#[tokio::test]
async fn a_job_that_backs_off_counts_only_if_its_type_doesnt_succeed() {
    let retry = "insert into jobs (kind, attempts, run_at, last_error) values ('hook', 12, now() + interval '1 h', 'HTTP 503');";
    let own = table(&[ended(20, "mail", "done", "1 min", "1 s"), retry.to_owned()]).await;
    assert_eq!(check(&own, &[]), 1);
    add(&own, &ended(20, "hook", "done", "1 s", "1 s")).await;
    assert_eq!(check(&own, &[]), 0);
}

#[tokio::test]
async fn the_suggested_ignore_quiets_one_type_and_hides_no_other() {
    let own = table(&[
        ended(15, "App.Hook", "failed", "1 min", "10 min"),
        ended(3, "mail", "done", "1 s", "1 s"),
    ])
    .await;
    let lines = own.queue(&TABLE)["problems"][0]["if_normal"].as_str().unwrap().to_owned();
    assert_eq!(lines, "[limits.jobs.\"App.Hook\"]\nignore = [\"failing\"]");
    let (queue, code) = with_limits(&own, &lines);
    assert_eq!((code, &queue["problems"]), (0, &json!([])));
    assert_eq!(queue["ignored"][0]["headline"], "App.Hook jobs fail");
    add(&own, &ended(5, "invoice", "failed", "1 min", "10 min")).await;
    let (queue, code) = with_limits(&own, &lines);
    assert_eq!((code, &queue["problems"][0]["headline"]), (1, &json!("invoice jobs fail")));
    assert_eq!(queue["ignored"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn an_ignored_cause_leaves_its_harm_critical() {
    let own = table(&[ended(20, "mail", "done", "8 min", "1 s"), waiting(3, "mail", "6 min")]).await;
    let (queue, code) = with_limits(&own, "[limits.jobs]\nignore = ['nothing-starts']");
    assert_eq!((code, &queue["diagnosis"]["name"]), (2, &json!("stopped")));
    let wrong =
        own.run(&["status", "--config", &own.profile("[limits.jobs]\nignore = ['nothing_starts']")]);
    assert!(wrong.code == 2 && wrong.err.contains("nothing-starts"), "{wrong:?}");
}

#[tokio::test]
async fn a_silence_beyond_expect_every_warns_and_is_unknown_beyond_the_rows() {
    let own = table(&[
        ended(3, "backup", "done", "3 hours", "1 hour"),
        ended(1_500, "mail", "done", "1 s", "1 s"),
    ])
    .await;
    let (queue, code) = with_limits(&own, "[limits.jobs.backup]\nexpect_every = '2h'");
    assert_eq!((code, &queue["diagnosis"]["name"]), (1, &json!("no-success")));
    assert_eq!(queue["last_successes"][0]["type"], "backup");
    assert_eq!(with_limits(&own, "[limits.jobs.backup]\nexpect_every = '4h'").1, 0);
    let (queue, code) = with_limits(&own, "[limits.jobs.report]\nexpect_every = '24h'");
    assert_eq!((code, &queue["diagnosis"]["level"]), (3, &json!("unknown")));
}

#[tokio::test]
async fn broken_ends_once_quick_failures_have_stopped_for_five_minutes() {
    let own = table(&[
        ended(30, "mail", "done", "3 hours", "1 s"),
        ended(600, "mail", "failed", "20 min", "1 s"),
    ])
    .await;
    expect(&own, "failing", &[]);
}

#[tokio::test]
async fn old_failures_warn_if_no_job_has_ever_succeeded() {
    let own = table(&[
        ended(1, "mail", "done", "9 days", "1 s"),
        ended(24, "mail", "failed", "2 days", "30 min"),
    ])
    .await;
    assert_eq!(check(&own, &[]), 0);
    add(&own, "update jobs set status = 'failed', last_error = 'no account'").await;
    expect(&own, "failing", &[]);
}

#[tokio::test]
async fn without_end_times_jobs_count_in_the_order_of_their_due_times() {
    for (newer, older, code) in [("failed", "done", 2), ("done", "failed", 0)] {
        let own = Own::new(&format!(
            "create table jobs (id bigserial primary key, job_type text not null, status text not null default 'ready',
               run_at timestamptz not null default now(), locked_by text, locked_until timestamptz,
               attempts int not null default 0);
             insert into jobs (job_type, status, attempts, run_at)
             select 'receipt', case when n > 30 then '{older}' else '{newer}' end, 1, now() - n * interval '2 min'
             from generate_series(60, 0, -1) n"
        ))
        .await;
        assert_eq!(check(&own, &[]), code, "{newer} after {older}");
    }
}

#[tokio::test]
async fn a_type_that_may_wait_for_ever_hides_no_other() {
    let limits = "[limits.jobs.archive]
        ignore = ['stopped', 'very-late', 'oldest-ready', 'nothing-starts', 'type-waits', 'falling-behind']";
    let own =
        table(&[ended(20, "mail", "done", "3 hours", "1 s"), waiting(30, "archive", "2 hours")]).await;
    assert_eq!(check(&own, &[]), 2);
    let (queue, code) = with_limits(&own, limits);
    assert_eq!(code, 0, "{}", queue["diagnosis"]);
    add(&own, &waiting(30, "mail", "1 hour")).await;
    assert_eq!(with_limits(&own, limits).1, 2);
}

#[tokio::test]
async fn a_type_that_may_run_for_ever_hides_no_other() {
    let limits = "[limits.jobs.stream]\nignore = ['job-runs-long']";
    let running = |kind: &str| {
        format!(
            "insert into jobs (kind, status, attempts, run_at, locked_at, locked_by)
             values ('{kind}', 'running', 1, now() - interval '2 hours', now() - interval '2 hours', 'w1');"
        )
    };
    let own = table(&[running("stream"), ended(20, "mail", "done", "1 s", "1 s")]).await;
    assert_eq!(check(&own, &[]), 1);
    assert_eq!(with_limits(&own, limits).1, 0);
    add(&own, &running("mail")).await;
    assert_eq!(with_limits(&own, limits).1, 1);
}
