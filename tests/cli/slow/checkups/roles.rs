//! The watcher and operator roles: each has all the privileges it needs, and no others.

use crate::program::run as pgwake;
use crate::support::queue::{ask, migrated, number, patient, refusal, run};
use crate::support::{backend_pid, connect};
use pgwake::queue::ROLES;
use pgwake::queue::profile::builtin;
use pgwake::sampler::{Sampler, Setup, SlowSampler};

const DENIED: &str = "42501";

/// Statements that neither role may run.
const NEVER: [&str; 8] = [
    "insert into pgwake.jobs (job_type) values ('t')",
    "update pgwake.jobs set payload = '{}'",
    "update pgwake.jobs set job_type = 'other'",
    "delete from pgwake.jobs",
    "truncate pgwake.jobs",
    "delete from pgwake.releases",
    "insert into pgwake.scratch (relation) values ('pgwake.jobs')",
    "create table pgwake.mine ()",
];

#[tokio::test]
async fn the_watcher_can_only_read_and_the_operator_can_only_repair_jobs() {
    let db = migrated().await;
    let admin = db.connect().await;
    for _ in 0..2 {
        admin.batch_execute(ROLES).await.expect("it may be run again");
    }
    run(
        &admin,
        "create role alice login; grant pgwake_watcher to alice; create role bob login; grant pgwake_operator to bob;
         insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token)
         values ('t', 'running', 1, 'gone', now() - interval '1 min', gen_random_uuid());
         insert into pgwake.jobs (job_type, status, attempts, finished_at, last_error) values ('t', 'failed', 5, now(), 'no');
         insert into pgwake.jobs (job_type, run_at) values ('t', now() + interval '1 h'), ('t', now() + interval '2 h');
         insert into pgwake.outbox (topic, status, locked_by, locked_until, lease_token)
         values ('t', 'PROCESSING', 'gone', now() - interval '1 min', gen_random_uuid())",
    )
    .await;
    let as_role = |role: &str| format!("{} user={role}", db.conninfo());

    // The watcher can read every figure of the queues.
    let setup = Setup {
        profiles: ["jobs", "outbox"].map(|name| builtin(name).unwrap().unwrap()).to_vec(),
        ..patient(&as_role("alice"))
    };
    let mut sampler = Sampler::connect(setup.clone()).await.unwrap();
    for s in sampler.sample().await.unwrap() {
        let c = &s.counts;
        for figure in [&c.ready, &c.scheduled, &c.running, &c.expired, &c.failed] {
            assert!(figure.current().is_some(), "{}: {:?}", s.queue, figure.trouble());
        }
        for by_type in [s.groups.ready(), s.groups.running(), s.groups.failed()] {
            assert_eq!(by_type.trouble(), None, "{}", s.queue);
        }
        assert_eq!(s.leases.current().unwrap().len(), 1, "{}", s.queue);
        for trouble in [s.workers.trouble(), s.vitals.oldest_ready.trouble(), s.next_scheduled.trouble()] {
            assert_eq!(trouble, None, "{}", s.queue);
        }
    }
    for b in SlowSampler::new(setup).pass().await.unwrap() {
        assert_eq!(b.table.trouble(), None, "{}", b.queue);
    }
    // Its `check` isn't UNKNOWN, because it may see the activity of other roles' sessions.
    let other = connect(&as_role("bob")).await;
    let ran = pgwake(&["check", "-d", &as_role("alice")], &[], "");
    assert_ne!(ran.code, 3, "{ran:?}");
    drop(other);
    // The watcher can't change anything.
    let alice = connect(&as_role("alice")).await;
    for statement in NEVER.into_iter().chain([
        "update pgwake.jobs set status = 'ready'",
        "insert into pgwake.releases (operator, how, reason, ledger, job_id, holder, lease_token, locked_until, was_expired)
         values ('a', 'one', '', 'jobs', '1', 'w', '', now(), true)",
    ]) {
        assert_eq!(refusal(&alice, statement).await, DENIED, "{statement}");
    }
    let expired = ["job", "release", "--expired", "--yes", "--reason", "night", "--profile", "jobs"];
    let ran = pgwake(&[&expired[..], &["-d", &as_role("alice")]].concat(), &[], "");
    assert_eq!(ran.code, 1, "{ran:?}");
    assert!(ran.err.contains("may not update"), "{ran:?}");

    // The operator can change jobs, and its actions are recorded.
    for profile in ["jobs", "outbox"] {
        let ran = pgwake(
            &[
                "job",
                "release",
                "--expired",
                "--yes",
                "--reason",
                "night",
                "--profile",
                profile,
                "-d",
                &as_role("bob"),
            ],
            &[],
            "",
        );
        assert_eq!(ran.code, 0, "{ran:?}");
    }
    let released =
        "select string_agg(ledger || ' ' || released_by, ', ' order by ledger) from pgwake.releases";
    assert_eq!(ask(&admin, released).await.unwrap(), "jobs bob, outbox bob");
    for (action, id) in [("retry", "2"), ("run-now", "3"), ("give-up", "4")] {
        let ran = pgwake(
            &["job", action, id, "--yes", "--reason", "night", "--profile", "jobs", "-d", &as_role("bob")],
            &[],
            "",
        );
        assert_eq!(ran.code, 0, "{action}: {ran:?}");
    }
    for action in ["pause", "resume"] {
        let ran =
            pgwake(&["job", action, "mail", "--yes", "--profile", "jobs", "-d", &as_role("bob")], &[], "");
        assert_eq!(ran.code, 0, "{action}: {ran:?}");
    }
    let acted = "select string_agg(action || ' ' || job_id || ' ' || acted_by, ', ' order by id) from pgwake.actions";
    assert_eq!(ask(&admin, acted).await.unwrap(), "retry 2 bob, run now 3 bob, give up 4 bob");
    let now = "select string_agg(status || case when run_at <= now() then ' due' else '' end, ', ' order by id) from pgwake.jobs";
    assert_eq!(ask(&admin, now).await.unwrap(), "ready due, ready due, ready due, failed");
    let bob = connect(&as_role("bob")).await;
    for statement in NEVER {
        assert_eq!(refusal(&bob, statement).await, DENIED, "{statement}");
    }
    assert_eq!(number(&admin, "select count(*) from pgwake.jobs").await, 4);
}

#[tokio::test]
async fn a_role_that_cannot_see_sessions_does_not_report_a_live_worker_as_dead() {
    let db = migrated().await;
    let admin = db.connect().await;
    let role = format!("blind_{}", std::process::id());
    let session = connect(&format!("{} application_name=alive", db.conninfo())).await;
    let pid = backend_pid(&session).await;
    run(
        &admin,
        &format!(
            "create role {role} login; grant usage on schema pgwake to {role}; grant select on all tables in schema pgwake to {role};
             insert into pgwake.jobs (job_type, run_at) values ('t', now() - interval '1 min');
             insert into pgwake.workers (name, ledger, host, pid, version, backend, seen_at)
             values ('alive', 'jobs', 'h', 1, '0', {pid}, now() + interval '1 h')"
        ),
    )
    .await;
    let as_role = format!("{} user={role}", db.conninfo());
    let ran = pgwake(&["check", "--profile", "jobs", &as_role], &[], "");
    assert!(ran.out.contains("'jobs workers'=1;") && !ran.out.contains("no worker alive,"), "{ran:?}");
    assert!(ran.out.contains("can't see other roles' sessions"), "{ran:?}");
    let ran = pgwake(&["status", "--profile", "jobs", &as_role], &[], "");
    assert!(ran.out.contains(&format!("grant pg_monitor to \"{role}\"")), "{ran:?}");
    // If row security may hide late jobs from this role, the result is UNKNOWN, not OK.
    run(&admin, "alter table pgwake.jobs enable row level security").await;
    let ran = pgwake(&["check", "--profile", "jobs", &as_role], &[], "");
    assert!(ran.code == 3 && ran.out.contains("row security hides jobs"), "{ran:?}");
    let ran = pgwake(&["job", "1", "--profile", "jobs", "-d", &as_role], &[], "");
    assert!(ran.code == 1 && ran.err.contains("row security hides it from this role"), "{ran:?}");
    run(&admin, &format!("drop owned by {role}; drop role {role}")).await;
}

#[test]
fn the_roles_are_printed_without_a_server() {
    let ran = pgwake(&["migrate", "--print-roles"], &[], "");
    assert_eq!((ran.code, ran.out.as_str()), (0, ROLES));
}
