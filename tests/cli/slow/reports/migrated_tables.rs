//! After any migration, no queue drops out, and a running exporter says what a new one says.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::exporter::Exporter;
use crate::program::{self, Ran};
use crate::support::own_table::Own;
use crate::support::{DEADLINE, wait_until};

const DELAYED: &str = "
create table delayed_jobs (id bigserial primary key, priority int not null default 0, attempts int not null default 0,
  handler text not null default 'Mail', last_error text, run_at timestamp, locked_at timestamp, failed_at timestamp,
  locked_by varchar, queue varchar, created_at timestamp, updated_at timestamp);";
pub const LARAVEL: &str = "
create table jobs (id bigserial primary key, queue varchar(255) not null default 'default', payload text not null,
  attempts smallint not null default 0, reserved_at int, available_at int not null, created_at int not null);";
const MAILS: &str = "
create table mail_queue (id serial primary key, status text not null default 'pending', run_at timestamptz not null, last_error text);";
const LATE_MAILS: &str =
    "insert into mail_queue (run_at) select now() - interval '37 min' from generate_series(1, 20);";
const PROFILE: &str = "table = 'mail_queue'\n[columns]\nstatus = 'status'\nrun_at = 'run_at'\nlast_error = 'last_error'\n\
                       [states]\nready = 'pending'\ndone = 'sent'\nfailed = 'failed'";

/// A database, a role that may read it, and a configuration with the saved profile `mail`.
struct Shop {
    own: Own,
    role: String,
    conninfo: String,
    folder: tempfile::TempDir,
}

impl Shop {
    async fn new(tables: &str) -> Self {
        let own = Own::in_zone("Asia/Tokyo", tables).await;
        let role = format!("{}_watch", own.db.name);
        own.execute(&format!("create role {role} login in role pg_monitor; grant select on all tables in schema public to {role}")).await;
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("profiles")).unwrap();
        std::fs::write(folder.path().join("profiles/mail.toml"), PROFILE).unwrap();
        let conninfo = format!("{} user={role}", own.db.conninfo());
        let settings = program::patient_config(&format!("[targets.shop]\nconninfo = \"{conninfo}\""));
        std::fs::write(folder.path().join("config.toml"), settings).unwrap();
        Self { own, role, conninfo, folder }
    }

    fn config(&self) -> String {
        self.folder.path().join("config.toml").display().to_string()
    }

    fn run(&self, args: &[&str]) -> Ran {
        program::run(&[args, &["--config", &self.config(), "-d", &self.conninfo]].concat(), &[], "")
    }

    async fn exporter(&self) -> Exporter {
        let exporter = Exporter::every("1s", &self.conninfo, &["--config", &self.config()]);
        exporter.until("it's up", |page| page.contains("\npgwake_up 1")).await;
        exporter
    }

    async fn forbid_logins(&self, is_forbidden: bool) {
        self.own
            .execute(&format!("alter role {} {}login", self.role, if is_forbidden { "no" } else { "" }))
            .await;
    }
}

/// Which queues there are, how many jobs are ready in each, and what isn't known.
fn gist(page: &str) -> BTreeSet<&str> {
    let names = ["pgwake_up ", "pgwake_queue_unread{", "pgwake_queue_denied{", "pgwake_waiting_unknown{"];
    let is_ready = |line: &str| line.starts_with("pgwake_jobs{") && line.contains("state=\"ready\"");
    page.lines().filter(|line| is_ready(line) || names.iter().any(|name| line.starts_with(name))).collect()
}

/// Each migration changes the gist. The exporter can't log in again meanwhile.
async fn follow(tables: &str, migrations: &[&str]) {
    let shop = Shop::new(tables).await;
    let exporter = shop.exporter().await;
    let mut before = shop.run(&["metrics", "--once"]).out;
    for migration in migrations {
        shop.own.execute(&migration.replace("ROLE", &shop.role)).await;
        let fresh = shop.run(&["metrics", "--once"]).out;
        assert_ne!(gist(&fresh), gist(&before), "{migration}");
        shop.forbid_logins(true).await;
        let what = format!("{:?} after: {migration}", gist(&fresh));
        exporter.until(&what, |page| gist(page) == gist(&fresh)).await;
        shop.forbid_logins(false).await;
        before = fresh;
    }
}

#[tokio::test]
async fn a_watcher_follows_changes_of_columns_and_types() {
    follow(
        &[DELAYED, MAILS].concat(),
        &[
            "alter table delayed_jobs alter run_at type timestamptz, alter locked_at type timestamptz,
               alter failed_at type timestamptz, alter created_at type timestamptz, alter updated_at type timestamptz;
             insert into delayed_jobs (run_at, created_at) select t, t from generate_series(1, 3), (select now() - interval '37 min' t) s",
            "alter table mail_queue rename last_error to error_text",
            "alter table mail_queue rename error_text to last_error; alter table delayed_jobs drop locked_by",
            "alter table delayed_jobs add locked_by text",
        ],
    )
    .await;
}

#[tokio::test]
async fn a_watcher_follows_changes_of_tables_and_grants() {
    follow(
        &[DELAYED, MAILS].concat(),
        &[
            LARAVEL,
            "grant select on jobs to ROLE; revoke select on mail_queue from ROLE",
            "grant pg_read_all_data to ROLE",
            "alter table jobs rename to old_jobs; drop table mail_queue",
        ],
    )
    .await;
}

#[tokio::test]
async fn the_only_queue_turns_unknown_while_its_profile_doesnt_fit() {
    let shop = Shop::new(MAILS).await;
    let exporter = shop.exporter().await;
    shop.own.execute("alter table mail_queue drop last_error").await;
    let is_unknown = |page: &str| {
        page.lines().any(|line| line.starts_with("pgwake_waiting_unknown{") && line.ends_with(" 1"))
    };
    exporter.until("unknown", |page| is_unknown(page) && page.contains("\npgwake_queue_unread{")).await;
    let check = shop.run(&["check"]);
    assert!(check.code == 3 && check.out.contains("has no column \"last_error\""), "{check:?}");
    let fleet = program::run(&["check", "--fleet", "--config", &shop.config()], &[], "");
    assert!(fleet.code == 3 && fleet.out.contains("last_error"), "{fleet:?}");
    shop.own.execute("alter table mail_queue add last_error text").await;
    exporter
        .until("known", |page| {
            page.contains("\npgwake_up 1") && !is_unknown(page) && !page.contains("\npgwake_queue_unread{")
        })
        .await;
}

#[tokio::test]
async fn every_output_names_a_queue_whose_table_has_lost_a_column() {
    let shop = Shop::new(&[LARAVEL, DELAYED, MAILS, LATE_MAILS].concat()).await;
    shop.own.execute("alter table mail_queue rename last_error to error_text; alter table delayed_jobs rename locked_at to held_at").await;
    let status: Value = serde_json::from_str(&shop.run(&["status", "--json"]).out).unwrap();
    let unread = status["queues_unread"].as_array().unwrap();
    let reason_of = |name: &str| {
        unread.iter().find(|it| it["queue"] == name).unwrap_or_else(|| panic!("{unread:?}"))["reason"]
            .to_string()
    };
    assert!(
        reason_of("mail_queue").contains("last_error")
            && reason_of("mail_queue").contains("correct its profile")
    );
    assert!(reason_of("delayed-job").contains("locked_at"));
    assert_eq!(status["queues"].as_array().unwrap().len(), 1);
    let check = shop.run(&["check"]);
    assert!(
        check.code == 3 && check.out.contains("last_error") && check.out.contains("locked_at"),
        "{check:?}"
    );
    assert!(shop.run(&["doctor"]).out.contains("queue mail_queue isn't read"));
    assert!(shop.run(&["status", "--markdown"]).out.contains("queue mail_queue isn't read"));
    assert_eq!(program::run(&["check", "--fleet", "--config", &shop.config()], &[], "").code, 3);
    for (queue, code) in [("laravel", 0), ("mail_queue", 3), ("delayed-job", 3)] {
        let check = shop.run(&["check", "--queue", queue]);
        assert_eq!(check.code, code, "{queue}: {check:?}");
    }
}

#[tokio::test]
async fn a_stranger_of_the_same_name_is_no_unread_queue() {
    let strangers = "create table mail_queue (id int, subject text); create table oban_jobs (id int, worker text);
                     create table jobs (id int, payload text, attempts int, status text, created_at timestamptz)";
    let check = Shop::new(&[DELAYED, strangers].concat()).await.run(&["check"]);
    assert_eq!((check.code, check.err.as_str()), (0, ""), "{check:?}");
}

#[tokio::test]
async fn a_queue_whose_owner_isnt_trusted_is_unknown() {
    let shop = Shop::new(&[LARAVEL, DELAYED].concat()).await;
    shop.own.execute(&format!("alter table delayed_jobs owner to {}", shop.role)).await;
    let check = shop.own.run(&["check"]);
    assert!(
        check.code == 3 && check.out.contains("delayed-job") && check.out.contains("--trust"),
        "{check:?}"
    );
    assert_eq!(shop.own.run(&["check", "--trust", &shop.role]).code, 0);
}

#[tokio::test]
async fn a_search_that_fails_says_so() {
    let shop = Shop::new(LARAVEL).await;
    let mut exporter = shop.exporter().await;
    let client = shop.own.db.connect().await;
    // Only the search reads this catalog, so the figures go on.
    client.batch_execute("revoke select on pg_proc from public").await.unwrap();
    exporter.wait_for_line("can't search for new or changed queues").await;
    client
        .batch_execute(&format!("{DELAYED} grant select on delayed_jobs, pg_proc to public"))
        .await
        .unwrap();
    exporter.wait_for_line("the search for queues works again").await;
    wait_until("the new queue", DEADLINE, async || {
        exporter.page().contains("queue=\"delayed-job\"").then_some(())
    })
    .await;
}

#[tokio::test]
async fn waiting_rows_in_reused_pages_show_their_zone() {
    let own = Own::new(
        "create table task_queue (id uuid primary key default gen_random_uuid(), status text default 'pending', run_at timestamp,
           created_at timestamp, attempts int default 0, payload text default repeat('x', 1500));
         insert into task_queue (status, run_at, created_at)
           select 'done', t, t from generate_series(1000, 1, -1) n, timezone('UTC', now() - interval '1 day' - n * interval '1 min') t;
         delete from task_queue where ctid < '(50,0)'",
    )
    .await;
    own.execute("vacuum task_queue").await;
    own.execute("insert into task_queue (run_at, created_at) select t, t from generate_series(1, 200) n, timezone('Asia/Tokyo', now() - n * interval '12 s') t").await;
    let check = own.run(&["check", "--table", "task_queue"]);
    assert!(check.code == 3 && check.out.contains("UTC+09:00"), "{check:?}");
}

#[tokio::test]
async fn no_index_is_advised_on_a_view() {
    let own = Own::new(&format!(
        "{MAILS} insert into mail_queue (status, run_at) select 'failed', now() from generate_series(1, 30000);
         create view mails as select * from mail_queue; analyze mail_queue"
    ))
    .await;
    let profile =
        own.profile(&PROFILE.replace("mail_queue", "mails").replace("[columns]", "[columns]\nid = 'id'"));
    let status = own.ok(&["status", "--profile", &profile]);
    let doctor = own.run(&["doctor", "--profile", &profile]).out;
    assert!(
        status.contains("no index") && !status.contains("create index") && !doctor.contains("create index"),
        "{status}{doctor}"
    );
}
