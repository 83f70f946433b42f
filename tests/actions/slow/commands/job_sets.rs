//! Actions on sets of jobs: narrowed by time, listed by id, given up and brought back.

use tokio_postgres::Client;

use crate::program::{self, Ran, Screen, undo};
use crate::support::Db;
use crate::support::queue::{ask, migrated, number, run};

/// Three good letters of an hour ago, a flood of 250 of a minute ago, one that runs, and a mail.
async fn flooded() -> (Db, Client) {
    let db = migrated().await;
    let client = db.connect().await;
    let fill = "insert into pgwake.jobs (job_type, created_at)
                select 'letter', now() - case when n <= 3 then interval '1 h' else '1 min' end from generate_series(1, 254) n;
                update pgwake.jobs set status = 'running', attempts = 1, locked_by = 'w', lease_token = gen_random_uuid(),
                                       locked_until = now() + interval '1 h' where id = 254;
                insert into pgwake.jobs (job_type) values ('mail')";
    run(&client, fill).await;
    (db, client)
}

fn job(db: &Db, command: &str, input: &str) -> Ran {
    let args: Vec<&str> = ["job"]
        .into_iter()
        .chain(command.split(' '))
        .chain(["-d", db.conninfo(), "--queue", "jobs"])
        .collect();
    program::run(&args, &[], input)
}

async fn ready(client: &Client) -> i64 {
    number(client, "select count(*) from pgwake.jobs where status = 'ready'").await
}

#[tokio::test]
async fn a_flood_is_given_up_without_the_older_jobs_of_its_type_and_comes_back() {
    let (db, client) = flooded().await;
    let preview = job(&db, "give-up --type letter --added-since 10m --dry-run", "");
    for part in ["250 waiting jobs of type letter, added since", "1 running job"] {
        assert!(preview.out.contains(part), "{part}: {preview:?}");
    }
    let ran = job(&db, "give-up --type letter --added-since 10m --yes", "");
    let left = "select string_agg(id::text, ' ' order by id) from pgwake.jobs where status <> 'failed'";
    assert_eq!(ask(&client, left).await.unwrap(), "1 2 3 254 255", "{ran:?}");
    assert_eq!((undo(&ran.err).code, ready(&client).await), (0, 254));
    job(&db, "give-up --type letter --added-before 10m --yes", "");
    assert_eq!(ready(&client).await, 251);
    let bad = job(&db, "give-up --added-since 7 --yes", "");
    assert!(bad.code == 2 && bad.err.contains("15m"), "{bad:?}");
}

#[tokio::test]
async fn the_count_must_be_typed_and_jobs_that_arrive_after_the_preview_stay() {
    let (db, client) = flooded().await;
    for (answer, left) in [("yes\r", 255), ("254\r", 2)] {
        let mut screen =
            Screen::start(&["job", "give-up", "--type", "letter", "-d", db.conninfo()], &[], (200, 30));
        screen.wait_for(" to confirm: ");
        run(&client, "insert into pgwake.jobs (job_type) values ('letter')").await;
        screen.press(answer);
        screen.end();
        assert_eq!(ready(&client).await, left);
    }
}

#[tokio::test]
async fn piped_ids_keep_their_lines_audit_rows_and_exit_code() {
    let (db, client) = flooded().await;
    let ids: String = (4..=254).chain([999]).map(|id| format!("{id}\n")).collect();
    let ran = job(&db, "give-up - --yes", &ids);
    assert_eq!((ran.code, ran.out.lines().count()), (1, 250), "{ran:?}");
    assert!(ran.err.contains("job 254: ") && ran.err.contains("job 999: "), "{}", ran.err);
    assert_eq!(number(&client, "select count(distinct job_id) from pgwake.actions").await, 250);
}

#[tokio::test]
async fn a_running_job_is_given_up_by_its_id_only_with_live() {
    let (db, client) = flooded().await;
    let status = "select status::text from pgwake.jobs where id = 254";
    let refused = job(&db, "give-up 254 --yes", "");
    assert!(refused.code == 1 && refused.err.contains("--live"), "{refused:?}");
    assert!(job(&db, "give-up 254 --live --dry-run", "").out.contains("doesn't stop"));
    assert_eq!(ask(&client, status).await.unwrap(), "running");
    assert_eq!(job(&db, "give-up 254 --live --yes", "").code, 0);
    assert_eq!(ask(&client, status).await.unwrap(), "failed");
}

#[tokio::test]
async fn piped_lines_with_a_second_column_and_lists_beyond_the_limit_change_nothing() {
    let (db, client) = flooded().await;
    let too_many: String = (1..=100_001).map(|id| format!("{id}\n")).collect();
    for (input, why) in [(" 11 | 2\n 12 | 3\n", "line 1 has several words"), (&too_many, "at most 100,000")]
    {
        let ran = job(&db, "give-up - --yes", input);
        assert!(ran.code == 2 && ran.err.contains(why), "{ran:?}");
    }
    assert_eq!(ready(&client).await, 254);
    assert_eq!((job(&db, "give-up - --yes", "11 12\n").code, ready(&client).await), (0, 252));
}

#[tokio::test]
async fn yes_prints_the_warnings_that_apply_and_no_others() {
    let (db, client) = flooded().await;
    run(&client, "update pgwake.jobs set locked_until = now() - interval '5 min' where id = 254").await;
    let released = job(&db, "release --worker w --live --yes", "");
    assert_eq!(released.err, "pgwake: warning: The job may run twice, if w is still running it.\n");
    run(&client, "update pgwake.jobs set status = 'failed', finished_at = now() where id = 254").await;
    assert_eq!(job(&db, "retry 254 --yes", "").err, "");
}

#[tokio::test]
async fn a_retry_by_ids_takes_given_up_jobs_and_warns() {
    let (db, client) = flooded().await;
    job(&db, "give-up 1 2 3 --yes", "");
    run(&client, "update pgwake.jobs set status = 'failed', finished_at = now() where id in (4, 5)").await;
    for (ids, warning) in [("1 2 4", "revives 2 jobs "), ("3", "revives 1 job ")] {
        let ran = job(&db, "retry --cancelled --yes -", ids);
        assert!(ran.code == 0 && ran.err.contains(warning), "{ran:?}");
    }
    let ran = job(&db, "retry --yes 5", "");
    assert!(!ran.err.contains("revive"), "{ran:?}");
    assert_eq!(ready(&client).await, 254);
}

#[tokio::test]
async fn an_empty_range_warns_and_succeeds() {
    let (db, client) = flooded().await;
    for command in ["--list", "give-up --yes", "give-up 1 2 --yes"] {
        let ran = job(&db, &format!("{command} --added-since 1s --added-before 2h"), "");
        assert!(ran.code == 0 && ran.err.contains("is empty; --added-since"), "{ran:?}");
    }
    assert_eq!(ready(&client).await, 254);
}

#[tokio::test]
async fn a_preview_has_the_date_and_zone_of_both_ends() {
    let (db, client) = flooded().await;
    run(&client, "update pgwake.jobs set created_at = '2025-03-30 00:00Z' where id = 1").await;
    let zone = [("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")];
    let range = ["--added-since", "2025-03-29 23:00", "--added-before", "04:00"];
    for jobs in ["--all", "1"] {
        let command = ["job", "give-up", jobs, "--dry-run", "--queue", "jobs", "-d", db.conninfo()];
        let ran = program::run(&[&command[..], &range].concat(), &zone, "");
        let ends = "added from 2025-03-29 23:00:00 +01:00 to 2025-03-30 04:00:00 +02:00";
        assert!(ran.out.contains(ends), "{ran:?}");
    }
}
