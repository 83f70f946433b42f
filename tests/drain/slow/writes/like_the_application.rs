//! With the suggested profile unedited, a release, a retry and a drain leave rows that the application's own statements accept.

use std::process::Stdio;

use crate::program;
use crate::support::own_table::Own;
use crate::support::{DEADLINE, wait_until};

/// A table `tasks`, and the statements of its application. `NOW` stands for the application's clock.
#[derive(Clone, Copy)]
struct Application {
    setup: &'static str,
    columns: &'static str,
    clock: &'static str,
    /// Which pending jobs it claims.
    claims_if: &'static str,
    /// What it sets besides the state.
    claim: &'static str,
    finish: &'static str,
    fail: &'static str,
    /// Which running jobs it takes back.
    reaps_if: &'static str,
    /// What holds for every done job.
    done_has: &'static str,
}

const USUAL: Application = Application {
    setup: "",
    columns: "run_at timestamptz not null default now(), locked_by text, locked_until timestamptz",
    clock: "now()",
    claims_if: "run_at <= NOW and attempts < 3",
    claim: "attempts = attempts + 1, locked_by = 'app', locked_until = NOW + interval '20 min'",
    finish: "locked_by = null, locked_until = null",
    fail: "attempts = 3, locked_by = null, locked_until = null",
    reaps_if: "locked_until < NOW",
    done_has: "locked_by is null and attempts > 0",
};

impl Application {
    fn sql(self, text: &str) -> String {
        text.replace("NOW", self.clock)
    }

    /// Jobs 1 to 12 are done, 13 to 15 have failed, 16 and 17 run, and 18 to 22 wait.
    async fn start(self) -> Own {
        let Self { setup, columns, claim, finish, fail, .. } = self;
        Own::new(&self.sql(&format!(
            "{setup};
             create table tasks (id serial primary key, payload jsonb default '{{}}', status text not null default 'pending',
               attempts int not null default 0, last_error varchar(40), {columns});
             insert into tasks select from generate_series(1, 22);
             update tasks set status = 'running', {claim} where id <= 17;
             update tasks set status = 'done', {finish} where id <= 12;
             update tasks set status = 'dead', last_error = 'no', {fail} where id between 13 and 15"
        )))
        .await
    }

    async fn count(self, own: &Own, condition: &str) -> u32 {
        own.text(&self.sql(&format!("select count(*) from tasks where {condition}"))).await.parse().unwrap()
    }

    async fn claimable(self, own: &Own) -> u32 {
        self.count(own, &format!("status = 'pending' and ({})", self.claims_if)).await
    }

    async fn stays_right(self) {
        let own = self.start().await;
        let profile = own.suggested();
        let text = std::fs::read_to_string(&profile).unwrap();
        let release = |id: &str| own.ok(&["job", "release", id, "--live", "--yes", "--profile", &profile]);
        release("16");
        assert_eq!(self.claimable(&own).await, 6, "after a release\n{text}");
        own.ok(&["job", "retry", "--all", "--yes", "--profile", &profile]);
        assert_eq!(self.claimable(&own).await, 9, "after a retry\n{text}");

        let id = kill_a_worker(&own, &profile).await;
        let is_left_alone = format!("id = {id} and status = 'running' and ({}) is not true", self.reaps_if);
        assert_eq!(self.count(&own, &is_left_alone).await, 1, "a fresh lease\n{text}");
        release(&id);
        assert_eq!(self.claimable(&own).await, 9, "after the killed worker's job was released\n{text}");

        let (ran, ids) = own.drain(&profile, "echo $PGWAKE_JOB_ID >>$0");
        let mut ids: Vec<&str> = ids.lines().collect();
        ids.sort_unstable();
        assert_eq!(ids.join(" "), "13 14 15 16 18 19 20 21 22", "{ran:?}\n{text}");
        assert_eq!(self.count(&own, &format!("status = 'done' and {}", self.done_has)).await, 21, "{text}");
    }
}

/// Returns the job that it ran.
async fn kill_a_worker(own: &Own, profile: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("id");
    let mut worker = tokio::process::Command::new(env!("CARGO_BIN_EXE_pgwake"))
        .args([
            "work",
            "-d",
            own.db.conninfo(),
            "--profile",
            profile,
            "--concurrency",
            "1",
            "--lease",
            "30m",
            "--",
        ])
        .args(["sh", "-c", "echo $PGWAKE_JOB_ID >$0; while [ -e $0 ]; do sleep 0.5; done"])
        .arg(&log)
        .env("XDG_CONFIG_HOME", program::home())
        .env("TMPDIR", folder.path())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let read_id = async || Some(std::fs::read_to_string(&log).ok()?.strip_suffix('\n')?.to_owned());
    let id = wait_until("a job runs", DEADLINE, read_id).await;
    worker.kill().await.unwrap();
    id
}

#[tokio::test]
async fn a_whole_lease_and_a_limit_that_is_only_in_the_code() {
    USUAL.stays_right().await;
}

#[tokio::test]
async fn the_due_time_is_the_end_of_the_lease() {
    let application = Application {
        columns: "next_attempt_at timestamptz default now()",
        claims_if: "next_attempt_at <= NOW and attempts < 8",
        claim: "attempts = attempts + 1, next_attempt_at = NOW + interval '20 min'",
        finish: "next_attempt_at = null",
        fail: "attempts = 8, next_attempt_at = null",
        reaps_if: "next_attempt_at <= NOW",
        done_has: "next_attempt_at is null",
        ..USUAL
    };
    application.stays_right().await;
}

#[tokio::test]
async fn an_end_that_is_named_like_a_start_counts_milliseconds() {
    let application = Application {
        columns: "reserved_at int8, created_at int8 not null default NOW",
        clock: "(date_part('epoch', now()) * 1000)::int8",
        claims_if: "reserved_at is null",
        claim: "reserved_at = NOW + 1200000",
        finish: "reserved_at = null",
        fail: "attempts = 3, reserved_at = null",
        reaps_if: "reserved_at <= NOW",
        done_has: "reserved_at is null and attempts = 0",
        ..USUAL
    };
    application.stays_right().await;
}

#[tokio::test]
async fn a_holder_with_an_unusual_name_stays_in_finished_jobs() {
    let application = Application {
        columns: "runner_host text, shift text, started_at timestamptz, finished_at timestamptz, failed_at timestamptz",
        claims_if: "runner_host is null and shift is null and started_at is null and failed_at is null",
        claim: "attempts = attempts + 1, runner_host = 'app', shift = 'night', started_at = NOW",
        finish: "finished_at = NOW",
        fail: "failed_at = NOW",
        reaps_if: "runner_host is null",
        done_has: "runner_host is not null and finished_at is not null",
        ..USUAL
    };
    application.stays_right().await;
}

#[tokio::test]
async fn a_holder_that_is_a_foreign_key() {
    let application = Application {
        setup: "create table agents (name text primary key); insert into agents values ('app')",
        columns: "run_at timestamptz not null default now(), locked_by text references agents, locked_until timestamptz",
        claims_if: "locked_by is null and attempts < 3",
        ..USUAL
    };
    application.stays_right().await;
}

#[tokio::test]
async fn an_outbox_with_a_token_and_times_without_a_zone_counts_failures() {
    let application = Application {
        columns: "created_at timestamp not null default now(), next_attempt_at timestamp, lease_token varchar(64), \
                  locked_until timestamp, sent_at timestamp",
        claims_if: "coalesce(next_attempt_at <= NOW, true) and locked_until is null and attempts < 4",
        claim: "lease_token = gen_random_uuid(), locked_until = NOW + interval '20 min'",
        finish: "sent_at = NOW, lease_token = null, locked_until = null",
        fail: "attempts = 4, lease_token = null, locked_until = null",
        done_has: "sent_at is not null and attempts = 0",
        ..USUAL
    };
    application.stays_right().await;
}

#[tokio::test]
async fn each_job_has_one_attempt_and_a_flag_beside_its_state() {
    let application = Application {
        columns: "max_attempts int not null default 1, locked_at timestamptz, is_processed bool not null default false",
        claims_if: "attempts < max_attempts",
        claim: "attempts = attempts + 1, locked_at = NOW",
        finish: "is_processed = true, locked_at = null",
        fail: "locked_at = null",
        reaps_if: "locked_at < NOW - interval '1 h'",
        done_has: "is_processed",
        ..USUAL
    };
    application.stays_right().await;
}

#[tokio::test]
async fn a_failing_job_ends_at_the_applications_limit() {
    let own = USUAL.start().await;
    own.execute("update tasks set attempts = 2 where status = 'pending'").await;
    let (ran, limits) = own.drain(&own.suggested(), "printf $PGWAKE_MAX_ATTEMPTS >>$0; exit 1");
    assert_eq!(limits, "33333", "{ran:?}");
    assert_eq!(USUAL.count(&own, "status = 'dead' and attempts = 3").await, 8);
}

#[tokio::test]
async fn an_input_that_only_the_running_jobs_have_is_named_but_not_cleared() {
    let own = USUAL.start().await;
    own.execute("alter table tasks add attachment text; update tasks set attachment = 'a.pdf' where status = 'running'").await;
    let profile = own.suggested();
    let preview = own.run(&["job", "release", "16", "--live", "--dry-run", "--profile", &profile]);
    assert!(format!("{preview:?}").contains("leaves attachment set"), "{preview:?}");
    own.ok(&["job", "release", "16", "--live", "--yes", "--profile", &profile]);
    assert_eq!(USUAL.count(&own, "attachment = 'a.pdf'").await, 2);
}

#[tokio::test]
async fn a_job_with_any_mark_for_cancelled_is_not_ready_and_never_runs() {
    let own = USUAL.start().await;
    own.execute(
        "alter table tasks add cancel_requested bool not null default false, add canceled_at timestamptz, add cancellable bool;
         update tasks set cancellable = true;
         update tasks set status = 'canceled' where id = 1;
         update tasks set cancel_requested = true where id in (16, 18);
         update tasks set locked_until = now() where id = 16;
         update tasks set canceled_at = now() where id = 19",
    )
    .await;
    let profile = own.suggested();
    assert_eq!(own.queue(&["--profile", &profile])["ready"]["value"], 3);
    assert_eq!(own.drain(&profile, "echo $PGWAKE_JOB_ID >>$0").1, "20\n21\n22\n");
}

#[tokio::test]
async fn a_descending_index_on_the_priority_gives_the_order() {
    let own = USUAL.start().await;
    own.execute(
        "alter table tasks add priority int; create index on tasks (status, priority desc);
         update tasks set priority = nullif(id, 22)",
    )
    .await;
    assert_eq!(own.drain(&own.suggested(), "echo $PGWAKE_JOB_ID >>$0").1, "21\n20\n19\n18\n22\n");
}

#[tokio::test]
async fn a_table_that_would_reject_the_result_gets_no_worker() {
    let own = USUAL.start().await;
    own.execute(
        "alter table tasks add receipt text; update tasks set receipt = id where status = 'done';
         alter table tasks add constraint has_receipt check (status <> 'done' or receipt is not null)",
    )
    .await;
    let (ran, ids) = own.drain(&own.suggested(), "echo $PGWAKE_JOB_ID >>$0");
    assert!(ran.code != 0 && ids.is_empty() && ran.err.contains("has_receipt"), "{ran:?}");
}

#[tokio::test]
async fn no_word_for_running_is_invented() {
    let own = USUAL.start().await;
    own.execute("delete from tasks where status = 'running'").await;
    let profile = own.suggested();
    let (ran, ids) = own.drain(&profile, "echo $PGWAKE_JOB_ID >>$0");
    assert!(ran.code != 0 && ids.is_empty() && ran.err.contains("running under [states]"), "{ran:?}");

    let named = std::fs::read_to_string(&profile)
        .unwrap()
        .replace("\n[states]\n", "\n[states]\nrunning = 'mine'\n");
    let (ran, rows) = own.drain(&own.profile(&named), "cat $PGWAKE_JOB_ROW_FILE >>$0");
    assert_eq!(rows.matches("\"mine\"").count(), 5, "{ran:?}");
    assert!(ran.err.contains("a row of yours: it found no running job"), "{ran:?}");
}
