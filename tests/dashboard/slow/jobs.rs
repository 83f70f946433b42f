//! Finding and changing jobs with the keyboard: the real binary in a pseudo-terminal, on a real server.

use crate::program;
use crate::program::{Screen, run};
use crate::support::queue::migrated;
use crate::support::{DEADLINE, Db, wait_until};

const WIDE: (u16, u16) = (120, 36);

/// A scratch database: job 1 has failed for good, 2 is ready, 3 is due in an hour.
async fn scene() -> Db {
    let db = migrated().await;
    assert_eq!(run(&["migrate", db.conninfo(), "--scratch"], &[], "").code, 0);
    assert_eq!(run(&["enqueue", "mail", "-", "-d", db.conninfo()], &[], &"{}\n".repeat(3)).code, 0);
    change(
        &db,
        "update pgwake.jobs set status = 'failed', attempts = 5, finished_at = now(), last_error = 'smtp is down' where id = 1;
         update pgwake.jobs set run_at = now() + interval '1 hour' where id = 3",
    )
    .await;
    db
}

async fn change(db: &Db, sql: &str) {
    db.connect().await.batch_execute(sql).await.unwrap();
}

async fn job(db: &Db, id: i64) -> String {
    let sql = "select concat_ws('|', status, attempts, max_attempts, run_at <= now(), last_error) from pgwake.jobs where id = $1";
    db.connect().await.query_one(sql, &[&id]).await.unwrap().get(0)
}

async fn audited(db: &Db) -> Vec<String> {
    let sql = "select concat_ws('|', action, how, job_id, job_type, state_was, reason) from pgwake.actions order by id";
    db.connect().await.query(sql, &[]).await.unwrap().iter().map(|r| r.get(0)).collect()
}

/// Opens the job list and moves the cursor to the job in this state.
fn to_job(screen: &mut Screen, state: &str) {
    screen.wait_for("● pgwake listens");
    screen.press("2");
    screen.wait("the types", |t| {
        t.contains("Jobs by type") && t.lines().any(|l| l.contains('▶') && l.contains("mail"))
    });
    screen.press("\r");
    let selected = |text: &str| text.lines().find(|l| l.starts_with("│ ▶")).map(str::to_owned);
    screen.wait("the jobs", |t| t.contains("Jobs of mail") && selected(t).is_some());
    for _ in 0..3 {
        let row = selected(&screen.text()).unwrap_or_default();
        if row.contains(state) {
            return;
        }
        let id = row.split_whitespace().nth(2).unwrap_or_default().to_owned();
        screen.press("j");
        screen.wait("the cursor moves", |t| {
            selected(t).is_some_and(|row| row.split_whitespace().nth(2) != Some(id.as_str()))
        });
    }
    panic!("no job is {state}:\n{}", screen.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_and_enter_retry_a_failed_job_and_write_the_audit_log() {
    let db = scene().await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    to_job(&mut screen, "failed");
    screen.press("a");
    screen.wait("the dialog with the job and its effect", |t| {
        t.contains("Retry job 1")
            && t.contains("5 of 5")
            && t.contains("smtp is down")
            && t.contains("It becomes ready and due now")
            && t.contains("Enter confirm")
            && !t.contains("update \"pgwake\"")
    });
    screen.press("\t");
    screen.wait_for("update \"pgwake\".\"jobs\"");
    // A paste doesn't confirm. After the next key, the popup is still asking.
    screen.press("\u{1b}[200~y\r\u{1b}[201~");
    screen.press("?");
    screen.wait_for("Enter confirm");
    assert_eq!(job(&db, 1).await, "failed|5|5|t|smtp is down");
    screen.press("\r");
    screen.wait_for("job 1 retried; a wake-up was sent");
    assert_eq!(job(&db, 1).await, "ready|5|6|t|smtp is down");
    assert_eq!(audited(&db).await, ["retry|one|1|mail|failed|from the dashboard"]);
    let file = std::fs::read_to_string(program::state_dir().join("releases.log")).unwrap();
    let line = file.lines().find(|l| l.contains(&db.name)).expect("a line about this database");
    for part in [r#""how":"retry""#, "job 1 of type mail, failed, attempts 5 of 5", "job 1 retried"] {
        assert!(line.contains(part), "{line}");
    }
    screen.wait("the list shows what was done", |t| !t.contains("Retry job") && t.contains("5 of 6"));
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn u_runs_a_scheduled_job_now_and_x_gives_up_a_ready_one() {
    let db = scene().await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    to_job(&mut screen, "scheduled");
    screen.press("u");
    screen.wait_for("Enter confirm");
    screen.press("y");
    screen.wait_for("job 3 made due; a wake-up was sent");
    assert_eq!(job(&db, 3).await, "ready|0|5|t");

    screen.wait("both are ready", |t| t.contains("Jobs of mail") && !t.contains("○ scheduled"));
    screen.press("g");
    screen.press("x");
    screen.wait_for("Enter confirm");
    screen.press("\r");
    screen.wait_for("✔ job 2 given up");
    let given_up = job(&db, 2).await;
    assert!(
        given_up.starts_with("failed|0|5|t|given up by ") && given_up.ends_with(": from the dashboard")
    );
    let expected =
        ["run now|one|3|mail|ready|from the dashboard", "give up|one|2|mail|ready|from the dashboard"];
    assert_eq!(audited(&db).await, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_is_claimed_during_the_preview_is_left_alone() {
    let db = scene().await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    to_job(&mut screen, "ready");
    screen.press("x");
    screen.wait_for("Enter confirm");
    change(
        &db,
        "update pgwake.jobs set status = 'running', locked_by = 'w', lease_token = gen_random_uuid(),
         locked_until = now() + interval '1 hour', attempts = 1 where id = 2",
    )
    .await;
    screen.press("\r");
    screen.wait_for("nothing was changed: it has changed meanwhile");
    assert_eq!(job(&db, 2).await, "running|1|5|t");
    assert_eq!(audited(&db).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_locked_by_another_session_is_reported_without_waiting() {
    let db = scene().await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    to_job(&mut screen, "failed");
    screen.press("a");
    screen.wait_for("Enter confirm");
    let other = db.connect().await;
    other.batch_execute("begin; select from pgwake.jobs where id = 1 for update").await.unwrap();
    screen.press("\r");
    screen.wait_for("another session has locked the job");
    other.batch_execute("rollback").await.unwrap();
    assert_eq!(job(&db, 1).await, "failed|5|5|t|smtp is down");
}

#[tokio::test(flavor = "multi_thread")]
async fn read_only_hides_the_retry_key_and_refuses_it_with_a_reason() {
    let db = scene().await;
    let mut screen = Screen::start(&["--read-only", db.conninfo()], &[], WIDE);
    to_job(&mut screen, "failed");
    let text = screen.text();
    assert!(!text.contains("a retry"), "{text}");
    screen.press("a");
    screen.wait_for("can't retry: --read-only");
    screen.press("\r");
    screen.wait_for("Job 1");
    screen.press("a");
    screen.wait_for("can't retry");
    wait_until("nothing was opened for it", DEADLINE, async || {
        let sql = "select count(*) from pg_stat_activity where datname = $1 and application_name like '%/operator%'";
        let n: i64 = db.connect().await.query_one(sql, &[&db.name]).await.unwrap().get(0);
        (n == 0).then_some(())
    })
    .await;
    assert_eq!(job(&db, 1).await, "failed|5|5|t|smtp is down");
}

#[tokio::test(flavor = "multi_thread")]
async fn upper_a_counts_first_and_retries_the_failed_jobs_of_the_type_only() {
    let db = scene().await;
    change(
        &db,
        "insert into pgwake.jobs (job_type, status, attempts, finished_at)
         select case when n % 2 = 0 then 'mail' else 'pdf' end, 'failed', 5, now() from generate_series(1, 400) n",
    )
    .await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait_for("● pgwake listens");
    screen.press("2");
    screen.wait("the types", |t| t.contains("mail") && t.contains("pdf"));
    screen.press("/mail\r");
    screen.wait("only mail", |t| t.contains("mail") && !t.contains("pdf"));
    screen.press("\r");
    screen.wait("the jobs", |t| t.contains("Jobs of mail") && t.contains("▶"));
    screen.press("A");
    screen.wait("the question", |t| {
        t.contains("201 failed jobs of type mail") && t.contains("Enter confirm")
    });
    screen.press("\u{1b}[200~y\r\u{1b}[201~");
    screen.press("\r");
    screen.wait_for("✔ 201 jobs retried");
    let sql = "select string_agg(concat_ws(' ', job_type, status, n), ', ' order by job_type, status) from
               (select job_type, status, count(*) as n from pgwake.jobs group by 1, 2) c";
    let now: String = db.connect().await.query_one(sql, &[]).await.unwrap().get(0);
    assert_eq!(now, "mail ready 203, pdf failed 200");
    let audited = "select concat_ws(' ', count(*), min(how), min(reason)) from pgwake.actions";
    let audited: String = db.connect().await.query_one(audited, &[]).await.unwrap().get(0);
    assert_eq!(audited, "201 many from the dashboard");
    let file = std::fs::read_to_string(program::state_dir().join("releases.log")).unwrap();
    let line = file.lines().find(|l| l.contains(&db.name)).expect("a line about this database");
    assert!(line.contains("failed jobs of type mail") && line.contains("201 jobs retried"), "{line}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_is_found_by_its_id_and_stays_current_while_it_is_open() {
    let db = scene().await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait_for("● pgwake listens");
    screen.press(":1\r");
    screen.wait("the reason, then the history", |t| {
        let at = |part| t.find(part).unwrap_or(usize::MAX);
        at("it has failed: smtp is down") < at("5 of 5")
            && at("5 of 5") < at("payload")
            && t.contains("payload")
    });
    change(&db, "update pgwake.jobs set status = 'done', last_error = null where id = 1").await;
    screen.wait("the new state, without a key", |t| t.contains("it's done"));
    screen.close_dialog("it's done");
    screen.press("/3\r");
    screen.wait_for("it's due in ");
    screen.press("v");
    screen.wait("its payload", |t| t.lines().any(|l| l.contains("payload") && l.contains("{}")));
    screen.close_dialog("it's due in ");
    screen.press(":4711\r");
    screen.wait_for("Job 4711 isn't in queue jobs");
    screen.close_dialog("Job 4711");
    change(
        &db,
        "update pgwake.jobs set status = 'running', locked_by = 'w-1', lease_token = gen_random_uuid(),
         locked_until = now() + interval '1 hour', attempts = 1 where id = 2",
    )
    .await;
    screen.press("3");
    screen.wait("the lease", |t| t.contains("w-1"));
    screen.press("j\r");
    screen.wait_for("w-1 is running it");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_jobs_of_a_cause_are_retried_carefully_from_the_screen() {
    let db = scene().await;
    change(
        &db,
        "insert into pgwake.jobs (job_type, status, attempts, finished_at, last_error)
         select 'webhook', 'failed', 5, now(), 'HTTP 500 for order ' || n from generate_series(1, 30) n",
    )
    .await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait_for("● pgwake listens");
    screen.press("f");
    screen.wait("the largest cause first", |t| {
        t.lines().any(|l| {
            l.contains("▶") && l.contains("30  HTTP 500 for order *") && l.contains("still growing")
        })
    });
    screen.press("a");
    screen.wait_for("30 failed jobs because of \"HTTP 500 for order *\"");
    screen.wait_for("Enter confirm");
    screen.press("\r");
    screen.wait_for("5 of 30 jobs retried, 5 not ended yet");
    change(&db, "update pgwake.jobs set status = 'failed', finished_at = now() where job_type = 'webhook'")
        .await;
    screen.wait("it stops by itself", |t| {
        t.contains("jobs failed again: 5 of 30 jobs retried, 5 failed again")
    });
    let tried = "select count(*) from pgwake.jobs where max_attempts = 6";
    let tried: i64 = db.connect().await.query_one(tried, &[]).await.unwrap().get(0);
    assert_eq!(tried, 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_jobs_by_payload_state_and_error() {
    let db = scene().await;
    change(
        &db,
        r#"insert into pgwake.jobs (job_type, payload) values ('invoice', '{"customer": 42}');
           insert into pgwake.jobs (job_type, status, finished_at) values ('thumbnail', 'done', now())"#,
    )
    .await;
    let mut screen = Screen::start(&[db.conninfo()], &[], WIDE);
    screen.wait_for("● pgwake listens");
    for (search, id, word) in
        [("customer=42", "4", "ready"), ("done", "5", "done"), ("smtp is", "1", "failed")]
    {
        screen.press(&format!("/{search}\r"));
        screen.wait(search, |t| {
            let row = format!("▶  {id} ");
            t.contains(&format!("Jobs that match {search}"))
                && t.contains("1 job · read")
                && t.lines().any(|l| l.contains(&row) && l.contains(word))
        });
        screen.press("\u{1b}");
        screen.wait_for("Jobs by type");
    }
}
