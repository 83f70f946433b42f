//! The queues of Laravel, Symfony Messenger and delayed_job, each loaded from a fixture. `tests/libraries` compares them with
//! the real libraries.

use pgwake::model::{JobFacts, JobState};
use tokio_postgres::Client;

use crate::program::{self, Ran};
use crate::sets::{Set, in_two_sets};
use crate::support::Db;
use crate::support::library::{database_of, monitor, the_one};
use crate::support::one_sample::figures;
use crate::support::queue::{ask, run};

const LIBRARIES: [&str; 3] = ["laravel", "symfony-messenger", "delayed-job"];

struct Fixture {
    library: &'static str,
    db: Db,
    client: Client,
}

impl Fixture {
    async fn of(library: &'static str) -> Self {
        let db = database_of(library).await;
        Self { library, client: db.connect().await, db }
    }

    async fn run(&self, sql: &str) {
        run(&self.client, sql).await;
    }

    async fn holds(&self, condition: &str) {
        let is_met = ask(&self.client, &format!("select {condition}")).await;
        assert_eq!(is_met.as_deref(), Some("true"), "{condition}");
    }

    fn pgwake(&self, command: &str) -> Ran {
        let args: Vec<&str> = command.split(' ').chain(["-d", self.db.conninfo()]).collect();
        program::run(&args, &[], "")
    }

    /// Runs `pgwake job COMMAND --yes`, and checks its exit code and a part of its output.
    #[track_caller]
    fn act(&self, command: &str, code: i32, says: &str) {
        let ran = self.pgwake(&format!("job {command} --yes"));
        assert!(ran.code == code && format!("{}{}", ran.out, ran.err).contains(says), "{command}: {ran:?}");
    }

    /// Ready, scheduled, running, expired and failed jobs.
    #[track_caller]
    fn counts(&self) -> [Option<u64>; 5] {
        let status = figures(&self.db);
        ["ready", "scheduled", "running", "expired", "failed"].map(|state| status[state]["value"].as_u64())
    }

    async fn job(&self, id: &str) -> JobFacts {
        let session = monitor(&self.db).await;
        let queue = the_one(&session, self.library).await;
        queue.job(&session, id, false).await.unwrap().unwrap_or_else(|| panic!("no job {id}"))
    }

    async fn channels(&self) -> Vec<String> {
        let queue = the_one(&monitor(&self.db).await, self.library).await;
        queue.channels().map(str::to_owned).collect()
    }
}

fn uuid(n: u32) -> String {
    format!("00000000-0000-4000-8000-00000000000{n}")
}

async fn jobs_are_counted_in_any_time_zone(set: Set) {
    for library in set.share(1, LIBRARIES) {
        let fixture = Fixture::of(library).await;
        for zone in ["America/New_York", "Europe/Berlin"] {
            fixture.run(&format!("alter database {} set timezone = '{zone}'", fixture.db.name)).await;
            assert_eq!(fixture.counts(), [5, 4, 2, 1, 3].map(Some), "{library} in {zone}");
            let oldest = figures(&fixture.db)["oldest_ready_job_age_seconds"]["value"].as_f64().unwrap();
            assert!((530.0..1500.0).contains(&oldest), "{library} in {zone}: {oldest}");
        }
        let ran = fixture.pgwake(&format!("profile check {library}"));
        assert_eq!(ran.code, 0, "{ran:?}");
    }
}
in_two_sets!(jobs_are_counted_in_any_time_zone);

async fn tables_are_found_under_other_names_and_in_other_schemas(set: Set) {
    let tables = [&["jobs", "failed_jobs"][..], &["messenger_messages"], &["delayed_jobs"]];
    for (library, tables) in set.share(1, LIBRARIES.into_iter().zip(tables)) {
        let fixture = Fixture::of(library).await;
        fixture.run(r#"create schema "Shop""#).await;
        for table in tables {
            fixture.run(&format!(r#"alter table {table} rename to "App_{table}""#)).await;
            fixture.run(&format!(r#"alter table "App_{table}" set schema "Shop""#)).await;
        }
        assert_eq!(fixture.counts(), [5, 4, 2, 1, 3].map(Some), "{library}");
        fixture.act("release --expired", 0, "released");
        assert_eq!(fixture.counts(), [6, 4, 1, 0, 3].map(Some), "{library}");
    }
}
in_two_sets!(tables_are_found_under_other_names_and_in_other_schemas);

#[tokio::test]
async fn tables_that_only_look_alike_are_left_to_others() {
    for (library, change) in [
        (
            "laravel",
            "alter table jobs alter available_at type timestamptz using to_timestamp(available_at)",
        ),
        ("delayed-job", "alter table delayed_jobs add strand text"),
    ] {
        let fixture = Fixture::of(library).await;
        fixture.run(change).await;
        let ran = fixture.pgwake(&format!("status --profile {library}"));
        assert!(ran.code != 0 && ran.err.contains("table in this database"), "{ran:?}");
    }
}

#[tokio::test]
async fn laravel_tells_failed_jobs_from_waiting_ones_with_the_same_number() {
    let laravel = Fixture::of("laravel").await;
    let (waiting, failed) = (laravel.job("1").await, laravel.job(&uuid(1)).await);
    assert_eq!((waiting.row.state, waiting.error), (Some(JobState::Ready), None));
    assert_eq!(waiting.row.job_type, r"default/App\Jobs\Mail");
    assert_eq!((failed.row.state, failed.row.id), (Some(JobState::Failed), uuid(1)));
    assert!(failed.error.is_some_and(|error| error.contains("no such mailbox")));
    assert_eq!(
        (chrono::Utc::now() - failed.finished.unwrap() + chrono::Duration::minutes(1)).num_hours(),
        2
    );

    laravel.act("retry 1", 1, "ready");
    laravel.act("retry --all", 1, "retryUntil");
    laravel.holds("array_agg(id order by id) = '{2,3}' from failed_jobs").await;
    laravel.holds("queue = 'slow' and attempts = 0 and reserved_at is null from jobs where id = 12").await;
    let retried = laravel.job(&uuid(1)).await.row;
    assert_eq!((retried.id.as_str(), retried.state), ("12", Some(JobState::Ready)));
}

#[tokio::test]
async fn laravel_needs_neither_uuids_nor_a_table_of_failed_jobs() {
    let laravel = Fixture::of("laravel").await;
    laravel.run("alter table failed_jobs drop column uuid").await;
    laravel.act("retry failed-1", 0, "");
    assert_eq!(laravel.counts(), [6, 4, 2, 1, 2].map(Some));

    laravel.run("drop table failed_jobs").await;
    assert_eq!(laravel.counts(), [Some(6), Some(4), Some(2), Some(1), None]);
    laravel.act("release 11", 0, "no tries are left");
}

#[tokio::test]
async fn symfony_messages_show_what_the_stamps_of_either_serializer_say() {
    let symfony = Fixture::of("symfony-messenger").await;
    for (id, job_type, attempts) in [("12", r"failed/App\Mail", 3), ("14", r"dead_letters/App\Report", 1)] {
        let job = symfony.job(id).await;
        assert_eq!((job.row.state, job.row.job_type.as_str()), (Some(JobState::Failed), job_type));
        assert_eq!(job.row.attempts, Some(attempts));
        assert_eq!(job.error.as_deref(), Some(r#"App\Bounce: no "mailbox""#));
    }
    let ordinary = symfony.job("5").await;
    assert_eq!((ordinary.row.state, ordinary.error), (Some(JobState::Ready), None));
    symfony.act("retry 12", 1, "messenger:failed:retry");
}

#[tokio::test]
async fn the_channel_of_symfony_is_the_configured_name_of_its_table() {
    let symfony = Fixture::of("symfony-messenger").await;
    assert_eq!(symfony.channels().await, ["messenger_messages"]);
    symfony.run("create schema bus; alter table messenger_messages set schema bus").await;
    assert_eq!(symfony.channels().await, ["messenger_messages", "bus.messenger_messages"]);

    let trigger = "
        create function bus.wake() returns trigger language plpgsql
        as $$ begin perform pg_notify('bus.messenger_messages', NEW.queue_name); return null; end $$;
        create trigger wake after insert on bus.messenger_messages for each row execute function bus.wake()";
    symfony.run(trigger).await;
    assert_eq!(symfony.channels().await[0], "bus.messenger_messages");
}

#[tokio::test]
async fn delayed_jobs_are_named_after_their_class_or_method() {
    let delayed = Fixture::of("delayed-job").await;
    let types = ["default/Shop::MailJob", "default/User#greet", "default/Mailer.welcome", "Report"];
    for (id, job_type) in (1..).zip(types) {
        assert_eq!(delayed.job(&id.to_string()).await.row.job_type, job_type);
    }
}

#[tokio::test]
async fn a_bulk_retry_unlocks_delayed_jobs_and_leaves_those_that_were_given_up() {
    let delayed = Fixture::of("delayed-job").await;
    delayed.act("give-up 1", 0, "");
    delayed.act("retry --all", 0, "");
    assert_eq!(delayed.counts(), [7, 4, 2, 1, 1].map(Some));
    delayed.holds("attempts = 0 and locked_by is null from delayed_jobs where id = 12").await;
    delayed.act("retry 1", 0, "");
    delayed.holds("failed_at is null and last_error is null from delayed_jobs where id = 1").await;
}
