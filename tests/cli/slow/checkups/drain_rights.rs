//! A role that has only what `doctor` prints can drain a queue, also under row security.

use crate::checkup::{doctor, paste};
use crate::program::{self, Ran};
use crate::support::own_table::Own;
use crate::support::queue::migrated;

const OUTBOX: &str = include_str!("../manual/outbox.sql");
const PROFILE: &str = include_str!("../manual/outbox.toml");

struct Role<'a> {
    own: &'a Own,
    conninfo: String,
    profile: &'a str,
}

impl<'a> Role<'a> {
    async fn watching(own: &'a Own, table: &str, profile: &'a str) -> Self {
        let name = format!("{}_oncall", own.db.name);
        own.execute(&format!("create role {name} login in role pg_monitor")).await;
        own.execute(&format!("alter table {table} enable row level security")).await;
        let role = Self { own, conninfo: format!("{} user={name}", own.db.conninfo()), profile };
        role.follow_doctor().await;
        role
    }

    async fn follow_doctor(&self) {
        for finding in doctor(&self.conninfo, &["--profile", self.profile]).findings() {
            let is_of_rights =
                ["grants", "row security", "drain"].iter().any(|name| finding["check"] == *name);
            if is_of_rights && finding["sql"][0].is_string() {
                paste(&self.own.db.connect().await, finding).await;
            }
        }
    }

    fn run(&self, command: &[&str], more: &[&str]) -> Ran {
        program::run(&[command, &["-d", &self.conninfo, "--profile", self.profile], more].concat(), &[], "")
    }

    async fn assert_second_list_drains(&self, jobs: u32) {
        let drain = || self.run(&["work"], &["--until-empty", "--", "true"]);
        let refused = drain();
        assert!(refused.code == 1 && refused.err.contains("may not update"), "{refused:?}");
        self.follow_doctor().await;
        let ran = drain();
        assert!(ran.code == 0 && ran.out.contains(&format!("done {jobs} ")), "{ran:?}");
    }
}

#[tokio::test]
async fn an_outbox_without_any_action() {
    let own = Own::new(OUTBOX).await;
    Role::watching(&own, "outbox", &own.profile(PROFILE)).await.assert_second_list_drains(3).await;
    let may_delete = format!("has_table_privilege('{}_oncall', 'outbox', 'delete')", own.db.name);
    assert_eq!(own.text(&may_delete).await, "false");
}

#[tokio::test]
async fn an_outbox_whose_rows_get_deleted() {
    let own = Own::new(&format!("{OUTBOX} alter table outbox drop published_at")).await;
    let columns = PROFILE.replace("done_at = \"published_at\"", "");
    let profile = own.profile(&format!("every_row_waits = true\nfinish = 'delete'\n{columns}"));
    Role::watching(&own, "outbox", &profile).await.assert_second_list_drains(43).await;
}

#[tokio::test]
async fn pgwakes_own_queue() {
    let own = Own { db: migrated().await };
    own.execute("select pgwake.enqueue('mail')").await;
    Role::watching(&own, "pgwake.jobs", "jobs").await.assert_second_list_drains(1).await;
}

#[tokio::test]
async fn a_release_that_a_policy_hides_says_so() {
    let own = Own { db: migrated().await };
    own.execute(
        "select pgwake.enqueue('mail'), pgwake.enqueue('mail');
         update pgwake.jobs set status = 'running', locked_by = 'w', locked_until = now() - interval '1 hour'",
    )
    .await;
    let role = Role::watching(&own, "pgwake.jobs", "jobs").await;
    own.execute(&format!("grant all on all tables in schema pgwake to {}_oncall", own.db.name)).await;
    for jobs in [&["1"][..], &["1", "2"], &["--expired"]] {
        let ran = role.run(&["job", "release", "--yes"], jobs);
        let said = ran.out + &ran.err;
        assert!(said.contains("row security probably forbids"), "{said}");
        assert!(!said.contains("meanwhile") && !said.contains("locked"), "{said}");
        assert_eq!(ran.code, 1, "{said}");
    }
    role.follow_doctor().await;
    assert!(role.run(&["job", "release", "--yes"], &["--expired"]).out.contains("2 jobs released"));
}

#[tokio::test]
async fn an_undo_that_a_policy_hides_says_so() {
    let own = Own { db: migrated().await };
    own.execute("select pgwake.enqueue('mail')").await;
    let role = Role::watching(&own, "pgwake.jobs", "jobs").await;
    own.execute(&format!("grant all on all tables in schema pgwake to {}_oncall", own.db.name)).await;
    let given_up = program::run(&["job", "give-up", "--yes", "1", "-d", own.db.conninfo()], &[], "");
    let said = given_up.out + &given_up.err;
    let file = said.split_whitespace().find(|word| word.contains(".undo")).unwrap();
    let ran = role.run(&["job", "undo", "--yes"], &[file]);
    let said = ran.out + &ran.err;
    assert!(said.contains("row security probably forbids") && !said.contains("meanwhile"), "{said}");
    assert_eq!(ran.code, 1, "{said}");
    role.follow_doctor().await;
    assert_eq!(role.run(&["job", "undo", "--yes"], &[file]).code, 0);
    assert_eq!(own.text("select status from pgwake.jobs").await, "ready");
}

#[tokio::test]
async fn a_worker_warns_of_a_policy_that_limits_its_claims() {
    let own = Own { db: migrated().await };
    let outbox = Own::new(&format!("{OUTBOX} delete from outbox where published_at is null")).await;
    for (own, table, profile) in
        [(&own, "pgwake.jobs", "jobs"), (&outbox, "outbox", &outbox.profile(PROFILE))]
    {
        let role = Role::watching(own, table, profile).await;
        own.execute(&format!("grant update on {table} to {}_oncall", own.db.name)).await;
        let code_and_warnings = || {
            let ran = role.run(&["work"], &["--until-empty", "--", "true"]);
            (ran.code, (ran.out + &ran.err).matches("Row security").count())
        };
        assert_eq!(code_and_warnings(), (3, 1), "{table}");
        role.follow_doctor().await;
        assert_eq!(code_and_warnings(), (0, 0), "{table}");
    }
}

#[tokio::test]
async fn jobs_that_row_security_hides_are_not_said_to_be_absent() {
    const COMMANDS: [[&str; 2]; 2] = [["job", "--list"], ["job", "failures"]];
    let own = Own { db: migrated().await };
    let name = format!("{}_reader", own.db.name);
    own.execute(&format!(
        "create role {name} login; grant usage on schema pgwake to {name};
         grant select on all tables in schema pgwake to {name}; alter table pgwake.jobs enable row level security"
    ))
    .await;
    let role = Role { own: &own, conninfo: format!("{} user={name}", own.db.conninfo()), profile: "jobs" };
    for command in COMMANDS {
        let ran = role.run(&command, &[]);
        assert!(
            ran.code == 1 && ran.err.contains("row security") && !ran.out.contains("no job"),
            "{ran:?}"
        );
    }
    own.execute("create policy open on pgwake.jobs using (true)").await;
    for command in COMMANDS {
        let ran = role.run(&command, &[]);
        assert!(ran.code == 0 && ran.out.contains("no job"), "{ran:?}");
    }
}
