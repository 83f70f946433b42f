//! The preview of an action, while the server is slow or the table is locked.

use tempfile::NamedTempFile;
use tokio_postgres::Client;

use crate::program::{self, Screen};
use crate::support::queue::{number, run};
use crate::support::{DEADLINE, Db, database, wait_until};

/// Only an action's session waits at the gate, so the dashboard keeps its figures.
const TABLES: &str = "
create table tasks (id serial primary key, state text, until timestamptz);
insert into tasks (state, until) select 'doing', now() - interval '1 h' from generate_series(1, 3);
create table gate ();
create function holder() returns text language plpgsql as $$ begin
  while current_setting('application_name') like '%/operator' and not exists (select from public.gate) loop
    perform pg_sleep(0.05);
  end loop;
  return 'w-slow';
end $$";

const PROFILE: &str = r#"
table = "public.tasks"

[states]
ready = "t.state = 'todo'"
running = "t.state = 'doing'"

[lease]
holder = "public.holder()"
until = "t.until"
token = "public.holder()"

[release]
set = "state = 'todo'"
effect = "It becomes ready again."
"#;

const WAITING: &str = "from pg_stat_activity where wait_event = 'PgSleep' and datname = current_database()";

struct Scene {
    db: Db,
    sql: Client,
    profile: NamedTempFile,
}

impl Scene {
    async fn new() -> Self {
        let db = database().await;
        let sql = db.connect().await;
        run(&sql, TABLES).await;
        let profile = NamedTempFile::new().unwrap();
        std::fs::write(&profile, PROFILE).unwrap();
        Self { db, sql, profile }
    }

    fn args(&self) -> [&str; 4] {
        ["-d", self.db.conninfo(), "--profile", self.profile.path().to_str().unwrap()]
    }

    fn ask_to_release(&self) -> Screen {
        let mut screen = Screen::start(&self.args(), &[], (160, 36));
        screen.wait_for("Oldest ready");
        screen.press("3");
        screen.wait("the leases", |text| text.contains("w-slow") && !text.contains("Oldest ready"));
        screen.press("R");
        screen
    }

    async fn until_counted(&self, query: &str) {
        wait_until(query, DEADLINE, async || (number(&self.sql, query).await > 0).then_some(())).await;
    }

    async fn open_gate(&self) {
        run(&self.sql, "insert into gate default values").await;
    }
}

#[tokio::test]
async fn a_preview_may_take_longer_than_other_statements() {
    let scene = Scene::new().await;
    let screen = scene.ask_to_release();
    scene
        .until_counted(&format!("select count(*) {WAITING} and query_start < now() - interval '11 s'"))
        .await;
    scene.open_gate().await;
    screen.wait_for("Enter confirm");
}

#[tokio::test]
async fn a_preview_that_ran_out_of_time_offers_another_try() {
    let scene = Scene::new().await;
    let mut screen = scene.ask_to_release();
    // A cancel request has the same SQLSTATE as a timeout.
    scene.until_counted(&format!("select count(pg_cancel_backend(pid)) {WAITING}")).await;
    screen.wait_for("nothing was changed, because the preview took too long");
    screen.wait_for("r try again");
    scene.open_gate().await;
    screen.press("r");
    screen.wait_for("Enter confirm");
    assert_eq!(number(&scene.sql, "select count(*) from tasks where state = 'doing'").await, 3);
    screen.press("\r");
    screen.wait_for("3 jobs released");
}

#[tokio::test]
async fn a_preview_that_was_left_does_not_hold_up_the_next_one() {
    let scene = Scene::new().await;
    let mut screen = scene.ask_to_release();
    scene.until_counted(&format!("select count(*) {WAITING}")).await;
    screen.press("qR");
    scene.until_counted(&format!("select count(*) - 1 {WAITING}")).await;
    scene.open_gate().await;
    screen.wait_for("Enter confirm");
}

#[tokio::test]
async fn a_command_says_that_a_lock_stopped_its_preview() {
    let scene = Scene::new().await;
    run(&scene.sql, "begin; lock table gate").await;
    let ran = program::run(&[["job", "release", "--expired", "--yes"], scene.args()].concat(), &[], "");
    assert_eq!(ran.code, 1, "{ran:?}");
    assert!(
        ran.err.contains("nothing was changed, because another session has locked the table"),
        "{ran:?}"
    );
    assert!(ran.err.contains("try again") && ran.err.lines().count() == 1, "{ran:?}");
}
