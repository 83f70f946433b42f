//! A give-up takes a job that has only failed again while a person read the question, and no job that has changed otherwise.

use tokio_postgres::Client;

use crate::program::{Screen, undo};
use crate::support::own_table::Own;
use crate::support::queue::run;
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

const OUTBOX: &str = "
create table outbox (id bigserial primary key, type text default 'Booked', payload jsonb, status text not null default 'pending',
  attempts int not null default 3, last_error text default 'no amount', created_at timestamptz not null default now(),
  run_at timestamptz not null default now(), updated_at timestamptz);
insert into outbox (payload) values ('1'), ('2')";
const PROFILE: &str = "
table = 'outbox'
states = { ready = 'pending', running = 'sending', done = 'sent', failed = 'failed' }
[columns]
status = 'status'
job_type = 'type'
payload = 'payload'
created_at = 'created_at'
run_at = 'run_at'
last_error = 'last_error'
attempts = 'attempts'";
const FAILURE: &str =
    "attempts = attempts + 1, last_error = 'again', run_at = now() + '1 h', updated_at = now()";

/// Runs `meanwhile` between the question and its answer. Returns the exit code, and what was printed after the answer.
async fn give_up(args: &[&str], answer: &str, client: &Client, meanwhile: &str) -> (u32, String) {
    let mut screen = Screen::start(args, &[], (500, 30));
    screen.wait_for("to confirm:");
    run(client, meanwhile).await;
    screen.press(&format!("{answer}\r"));
    let result = |text: &str| text.split_once("to confirm:").unwrap().1.to_owned();
    let said = screen
        .wait("the result", |text| ["pgwake: ", " --yes"].iter().any(|end| result(text).contains(end)));
    (screen.end().0, result(&said))
}

async fn give_up_in(
    own: &Own,
    profile: &str,
    jobs: &[&str],
    answer: &str,
    meanwhile: &str,
) -> (u32, String) {
    let profile = own.profile(profile);
    let args = [&["job", "give-up", "-d", own.db.conninfo(), "--profile", &profile], jobs].concat();
    give_up(&args, answer, &own.db.connect().await, meanwhile).await
}

async fn states(own: &Own) -> String {
    own.text("select string_agg(status, ' ' order by payload) from outbox").await
}

#[tokio::test]
async fn it_is_given_up_by_its_id_in_a_list_or_by_a_filter_and_comes_back_as_its_last_failure_left_it() {
    for (jobs, answer, after) in [
        (&["1"][..], "yes", "failed pending"),
        (&["1", "2"], "2", "failed failed"),
        (&["--all"], "2", "failed failed"),
    ] {
        let own = Own::new(OUTBOX).await;
        let (code, said) =
            give_up_in(&own, PROFILE, jobs, answer, &format!("update outbox set {FAILURE} where id = 1"))
                .await;
        assert_eq!((code, states(&own).await.as_str()), (0, after), "{jobs:?}: {said}");
        assert_eq!(undo(&said).code, 0);
        assert_eq!(
            own.text("select concat_ws(' ', status, attempts, last_error) from outbox where id = 1").await,
            "pending 4 again"
        );
    }
}

#[tokio::test]
async fn it_is_found_without_a_key_and_without_a_count_of_attempts() {
    let failure = format!("update outbox set {FAILURE}");
    let keyless = Own::new(&format!(
        "{OUTBOX}; alter table outbox drop id; insert into outbox (type, payload) values ('Paid', '3')"
    ))
    .await;
    let profile = format!("strict = true\n{PROFILE}");
    let (code, said) = give_up_in(&keyless, &profile, &["--type", "Booked"], "2", &failure).await;
    assert_eq!((code, states(&keyless).await.as_str()), (0, "failed failed pending"), "{said}");

    let own = Own::new(OUTBOX).await;
    let (code, said) =
        give_up_in(&own, &PROFILE.replace("attempts = 'attempts'", ""), &["1"], "yes", &failure).await;
    assert_eq!((code, states(&own).await.as_str()), (0, "failed pending"), "{said}");
}

#[tokio::test]
async fn a_job_that_runs_has_ended_or_is_another_one_now_stays_and_the_result_says_what_to_do() {
    let failed_and = |set: &str| format!("update outbox set {FAILURE}, {set} where id = 1");
    for (meanwhile, after, advice) in [
        (failed_and("status = 'sending'"), "sending pending", "repeat this when its attempt has ended"),
        (
            format!("{}; commit; begin; select from outbox for update", failed_and("type = type")),
            "pending pending",
            "repeat this",
        ),
        (failed_and("status = 'sent'"), "sent pending", "nothing to give up"),
        (failed_and("payload = '0'"), "pending pending", "look at it"),
        (failed_and("type = 'Paid'"), "pending pending", "look at it"),
        ("update outbox set run_at = now() + '1 day'".to_owned(), "pending pending", "look at it"),
        ("update outbox set attempts = 0".to_owned(), "pending pending", "look at it"),
        (
            "truncate outbox restart identity; insert into outbox (payload, attempts) values ('1', 9)"
                .to_owned(),
            "pending",
            "look at it",
        ),
    ] {
        let own = Own::new(OUTBOX).await;
        let (code, said) = give_up_in(&own, PROFILE, &["1"], "yes", &meanwhile).await;
        assert_eq!((code, states(&own).await.as_str()), (1, after), "{meanwhile}: {said}");
        assert!(said.contains(advice), "{meanwhile}: {said}");
    }
}

#[tokio::test]
async fn it_is_found_in_each_librarys_tables() {
    for (profile, failure) in [
        ("jobs", "update pgwake.jobs set attempts = attempts + 1"),
        ("outbox", "update pgwake.outbox set last_error = 'no'"),
        ("oban", "update oban_jobs set state = 'retryable', attempt = attempt + 1"),
        ("river", "update river_job set state = 'retryable', attempt = attempt + 1"),
        ("graphile-worker", "update graphile_worker._private_jobs set attempts = attempts + 1"),
        ("pg-boss", "update pgboss.job set state = 'retry', output = '{\"message\": \"no\"}'"),
        ("delayed-job", "update delayed_jobs set attempts = attempts + 1"),
        ("que", "update que_jobs set error_count = error_count + 1"),
        ("good-job", "update good_jobs set executions_count = coalesce(executions_count, 0) + 1"),
        ("solid-queue", "update solid_queue_jobs set updated_at = now()"),
        ("laravel", "update jobs set id = id + 100, attempts = attempts + 1, created_at = created_at + 5"),
    ] {
        let table = Table::of(profile).await;
        table.add_late(2, "mail").await;
        let args = table.args(Whole, &["job", "give-up", "--all"]);
        let (code, said) =
            give_up(&Vec::from_iter(args.iter().map(String::as_str)), "2", &table.client, failure).await;
        assert!(code == 0 && said.contains("2 jobs given up"), "{profile}: {said}");
    }
}
