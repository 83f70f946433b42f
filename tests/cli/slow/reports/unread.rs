//! What pgwake may not read, or reads only in part, is never left out in silence.

use serde_json::{Value, json};

use crate::fleets::Config;
use crate::program::run;
use crate::support::own_table::Own;
use crate::support::queue::migrated;

async fn own_queues(sql: &str) -> Own {
    let own = Own { db: migrated().await };
    own.execute(sql).await;
    own
}

#[tokio::test]
async fn every_output_names_a_queue_that_the_role_may_not_read() {
    let own = own_queues("").await;
    own.ok(&["migrate", "--queue", "billing"]);
    let role = format!("{}_reader", own.db.name);
    own.execute(&format!(
        "create role {role} login; grant usage on schema pgwake to {role};
         grant select on all tables in schema pgwake to {role}; revoke select on pgwake.billing from {role};
         create table public.jobs (like pgwake.jobs)"
    ))
    .await;
    let reader = format!("{} user={role}", own.db.conninfo());

    let status = run(&["status", "--json", &reader], &[], "");
    assert_eq!(
        serde_json::from_str::<Value>(&status.out).unwrap()["queues_denied"],
        json!(["jobs-plain", "billing"])
    );
    assert!(status.err.contains(r#"grant select on "pgwake"."billing""#), "{status:?}");
    let metrics = run(&["metrics", "--once", &reader], &[], "");
    let mut denied = metrics.out.lines().filter(|line| line.starts_with("pgwake_queue_denied{"));
    assert!(denied.any(|line| line.contains(r#"queue="billing""#)), "{metrics:?}");
    let config = Config::of(&[("shop", &reader, "")]);
    for which in [reader.as_str(), "--fleet"] {
        let check = run(&["check", which, "--timeout", "60s"], &config.env(), "");
        assert!(check.code == 3 && check.out.contains("billing"), "{check:?}");
    }
    let chosen = run(&["check", &reader, "--queue", "jobs", "--timeout", "60s"], &[], "");
    assert!(chosen.code != 3 && !chosen.out.contains("billing"), "{chosen:?}");
}

#[tokio::test]
async fn long_lists_of_causes_pauses_and_types_say_that_they_are_cut() {
    let own = own_queues(
        "insert into pgwake.jobs (job_type, status, finished_at, last_error)
         select 'mail', 'failed', now(), 'no ' || translate(n::text, '0123456789', 'ghijklmnop') from generate_series(1, 501) n;
         insert into pgwake.pauses (queue, job_type, paused_by) select 'jobs', 't' || n, 'ops' from generate_series(1, 1200) n;
         insert into pgwake.workers (name, ledger, host, pid, version, started_at, seen_at, types)
         select 'box', 'jobs', 'box', 7, '0.1.0', now(), now() + interval '1 h', array_agg('u' || n) from generate_series(1, 1200) n",
    )
    .await;
    assert!(own.ok(&["job", "failures", "--queue", "jobs"]).contains("only the 500 largest groups"));
    let queue = own.queue(&["--queue", "jobs"]);
    assert_eq!(queue["pauses_are_cut"], true);
    assert_eq!(queue["workers"][0]["types_are_cut"], true);
    own.ok(&["job", "resume", "t999", "--queue", "jobs", "--yes"]);
    assert_eq!(own.text("select count(*) from pgwake.pauses").await, "1199");
}

#[tokio::test]
async fn a_long_list_of_channels_says_that_it_is_cut() {
    let own = Own::new("create table todo (id int primary key)").await;
    for (channels, is_cut) in [(1000, false), (1001, true)] {
        let profile = own.profile(&format!(
            "table = 'todo'
             channels_sql = \"select 'c' || generate_series(1, {channels})\"
             job.id = 't.id'
             states.ready = 't.id > 0'"
        ));
        let ran = own.run(&["status", "--profile", &profile]);
        assert_eq!((ran.code, ran.err.contains("is cut at 1000")), (0, is_cut), "{ran:?}");
    }
}
