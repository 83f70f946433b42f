//! An outbox without a state for failed rows says what fails, and four guesses by name yield to the rows.

use crate::program::{Screen, patient_config};
use crate::support::own_table::Own;

/// One type succeeds. The other has failed for 40 minutes.
fn outbox(key: &str, attempts: u32) -> String {
    format!(
        "create table outbox (id {key} primary key, type text not null, payload text, created_at timestamptz not null default now(),
           processed_at timestamptz, attempts int not null default 0, error text);
         insert into outbox (type, created_at, processed_at, attempts, error) select * from (
           select 'posted', t, t + '1 s', 0, null from generate_series(now() - interval '1 h', now() - interval '2 s', '3 s') t
           union all select 'edited', t, null, {attempts}, 'no handler' from generate_series(now() - interval '40 min', now(), '30 s') t
         ) jobs order by 2;"
    )
}

#[tokio::test]
async fn rows_with_an_error_page_as_failed_ones_do_and_are_listed() {
    let with_word = "alter table outbox add status text; update outbox set status = case when error is null then 'done' else 'failed' end";
    let with_limit = "create index on outbox (created_at) where processed_at is null and attempts < 5";
    for key in ["bigserial", "uuid default gen_random_uuid()"] {
        for (attempts, change) in
            [(5, with_word), (5, with_limit), (5, ""), (2, ""), (1, "alter table outbox drop attempts")]
        {
            let own = Own::new(&format!("{} {change}; analyze", outbox(key, attempts))).await;
            let check = own.run(&["check", "--timeout", "60s", "--table", "outbox"]);
            let is_named =
                check.out.contains("jobs fail, every edited job fails") && check.out.contains("no handler");
            assert!(check.code == 2 && is_named, "{key}, {attempts} attempts, {change}: {check:?}");
            assert!(
                own.ok(&["job", "failures", "--table", "outbox"]).contains("no handler: 81 jobs, edited")
            );
        }
    }
}

#[tokio::test]
async fn the_last_error_is_forgotten_once_its_job_is_done() {
    let keep_one = "delete from outbox where error is not null and id < (select max(id) from outbox where error is not null)";
    let own = Own::new(&format!("{} {keep_one}; analyze", outbox("bigserial", 2))).await;
    let config = own.profile(&patient_config(""));
    let mut screen =
        Screen::start(&[own.db.conninfo(), "--table", "outbox", "--config", &config], &[], (140, 36));
    screen.wait_for("1 ready");
    screen.press("2");
    screen.wait_for("1 to be retried");
    own.execute("update outbox set processed_at = now(), error = null where processed_at is null").await;
    screen.wait("no retry", |text| text.contains("posted") && !text.contains("to be retried"));
}

#[tokio::test]
async fn rows_that_were_put_aside_or_retried_by_a_person_are_no_failures() {
    let put_aside = "alter table outbox add archived_at timestamptz; update outbox set archived_at = now() where error is not null";
    for (attempts, change) in [(5, put_aside), (0, "")] {
        let own = Own::new(&format!("{} {change}; analyze", outbox("bigserial", attempts))).await;
        let check = own.run(&["check", "--timeout", "60s", "--table", "outbox"]);
        assert!(check.out.starts_with("PGWAKE") && !check.out.contains("jobs fail"), "{check:?}");
    }
}

#[tokio::test]
async fn half_the_jobs_dying_for_five_minutes_warns_and_one_bad_batch_does_not() {
    for (failed, code) in
        [("t > now() - interval '330 s' and n % 2 = 0", 1), ("n between 3400 and 3460 or n = 3590", 0)]
    {
        let own = Own::new(&format!(
            "create table jobs (id bigserial primary key, kind text default 'mail', status text, created_at timestamptz, error text);
             insert into jobs (status, created_at) select case when {failed} then 'failed' else 'done' end, t
             from generate_series(1, 3600) n, lateral (select now() - (3600 - n) * interval '1 s') at(t); analyze"
        ))
        .await;
        let check = own.run(&["check", "--timeout", "60s", "--table", "jobs"]);
        assert_eq!(check.code, code, "{failed}: {check:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_that_is_locked_again_and_again_is_named_and_an_idle_lock_holder_is_a_suspect() {
    let own = Own::new(
        "create table outbox (id serial primary key, payload text, created_at timestamptz not null, published_at timestamptz);
         insert into outbox (id, created_at) select 4710 + n, now() - interval '10 min' from generate_series(1, 5) n",
    )
    .await;
    let holder = own.db.connect().await;
    holder.batch_execute("set application_name = 'leader'; select pg_advisory_lock(7)").await.unwrap();
    let relay = own.db.connect().await;
    let relay = tokio::spawn(async move {
        let attempt = "begin; select from outbox where published_at is null order by id limit 1 for update skip locked;
                       select pg_sleep(0.7); commit";
        while relay.batch_execute(attempt).await.is_ok() {}
    });
    let config = own.profile(&patient_config(""));
    let mut screen =
        Screen::start(&[own.db.conninfo(), "--table", "outbox", "--config", &config], &[], (140, 36));
    screen.wait_for("job 4711 is locked again and again");
    screen.press("5");
    screen.wait("the suspect", |text| {
        text.lines().any(|line| line.contains("leader") && line.contains("suspect"))
    });
    relay.abort();
}

#[tokio::test]
async fn the_rows_correct_guesses_by_name() {
    let own = Own::new(
        "create table scheduled_task (id serial primary key, note text);
         create table outbox (id serial primary key, queue text default 'default', class text, name text, body text,
           enqueue_time timestamptz, sent_time timestamptz not null, processed_at timestamptz);
         insert into outbox (class, name, sent_time) select 'c' || n % 3, 'n' || n, now() from generate_series(1, 30) n;
         create table agenda_jobs (id serial primary key, data jsonb, next_run_at timestamptz, locked_at timestamptz,
           last_finished_at timestamptz, created_at timestamptz default now() - interval '1 h');
         insert into agenda_jobs (last_finished_at) select now() from generate_series(1, 30)",
    )
    .await;
    let outbox = own.ok(&["profile", "suggest", "outbox"]);
    assert!(
        outbox.contains("job_type = \"class\"") && outbox.contains("created_at = \"sent_time\""),
        "{outbox}"
    );
    assert_eq!(own.run(&["check", "--table", "agenda_jobs"]).code, 3);

    let config = own.profile(&patient_config(""));
    let mut screen =
        Screen::start(&[own.db.conninfo(), "--table", "agenda_jobs", "--config", &config], &[], (120, 36));
    screen.wait_for("unknown state");
    screen.press("e");
    screen.wait_for("they may be over");
    screen.press("\r");
    screen.wait_for("they are done if last_finished_at is set");

    own.execute("drop table outbox, agenda_jobs").await;
    assert!(own.run(&["status"]).err.contains("scheduled_task"));
}
