//! `w` on a hand-written table: it needs no configuration file, says what it will do, and runs one job first.

use crate::program::Screen;
use crate::support::own_table::Own;
use crate::support::{DEADLINE, wait_until};

const TASKS: &str = "
create table tasks (id serial primary key, payload jsonb, secret text default 'hunter2', attempts int not null default 0,
  status text not null default 'pending' check (status in ('pending', 'sending', 'sent', 'failed')),
  last_error text, run_at timestamptz not null default now(), locked_by text, locked_until timestamptz);
insert into tasks select from generate_series(1, 4)";

#[tokio::test(flavor = "multi_thread")]
async fn only_one_job_runs_until_the_person_has_seen_a_success() {
    let own =
        Own::new(&format!("{TASKS}; alter table tasks add max_attempts int not null default 1")).await;
    let args = [own.db.conninfo(), "--profile", &own.suggested(), "--command", "test $PGWAKE_JOB_ID != 1"];
    let states = async || own.text("select string_agg(status, ' ' order by id) from tasks").await;
    let mut screen = Screen::start(&args, &[], (80, 24));
    screen.wait_for("4 ready");
    screen.press("w");
    screen.wait("the terms", |text| {
        ["run one job", "order for each key"].iter().all(|part| text.contains(part))
    });
    screen.press("\t");
    screen.wait_for("Ignores  secret");
    screen.press("\r");
    screen.wait_for("Job 1 of tasks has failed: exit status 1");
    assert_eq!(states().await, "failed pending pending pending");
    screen.press("\r");
    let shown = screen.wait_for("Enter go on with all jobs");
    assert!(
        shown.lines().any(|line| ["status", "pending", "sent"].iter().all(|word| line.contains(word))),
        "{shown}"
    );
    assert!(!shown.contains("hunter2"), "{shown}");
    assert_eq!(states().await, "failed sent pending pending");
    screen.press("\r");
    wait_until("the rest", DEADLINE, async || (states().await == "failed sent sent sent").then_some(()))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_worker_alive_offers_a_worker_and_a_release_without_any_configuration() {
    let own = Own { db: crate::support::queue::migrated().await };
    own.execute(
        "select pgwake.enqueue('mail', '{}') from generate_series(1, 4);
         update pgwake.jobs set run_at = now() - interval '20 min';
         update pgwake.jobs set status = 'running', attempts = 1, locked_by = 'gone', lease_token = gen_random_uuid(),
           locked_until = now() - interval '15 min' where id = 1",
    )
    .await;
    let mut screen = Screen::start(&[own.db.conninfo()], &[], (80, 24));
    screen.wait_for("w drain  r release");
    screen.press("w");
    screen.wait_for("--command './job --flag'");
}
