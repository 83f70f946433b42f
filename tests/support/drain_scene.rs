//! A table, its profile, and `pgwake work` in the background.

use std::fs::{File, read_to_string};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use pgwake::demo::Server;
use tempfile::TempDir;

use crate::support::queue::{ask, run};
use crate::support::{DEADLINE, Db, database_on, server, wait_until};

pub const OUTBOX: &str = "create table outbox (id serial primary key, payload text default '{}',
    created_at timestamptz not null default clock_timestamp(), published_at timestamptz);
    create index on outbox (created_at, id) where published_at is null;";
pub const COLUMNS: &str = "table = 'outbox'
    columns.payload = 'payload'
    columns.created_at = 'created_at'
    columns.done_at = 'published_at'";
/// Waits until the test opens the gate, or has ended.
pub const AT_GATE: &str = "while [ -e gate ]; do sleep 0.05; done";

pub struct Scene {
    pub db: Db,
    /// How the worker connects.
    pub conninfo: String,
    folder: TempDir,
    psql: PathBuf,
}

pub struct Worker {
    child: Child,
    said: PathBuf,
}

impl Scene {
    pub async fn on(server: &Server, sql: &str, profile: &str) -> Self {
        let db = database_on(server).await;
        let psql = server.binaries().program("psql");
        let scene =
            Self { conninfo: db.conninfo().to_owned(), db, folder: tempfile::tempdir().unwrap(), psql };
        scene.sql(sql).await;
        scene.set_profile(profile);
        for name in ["gate", "ran"] {
            File::create(scene.file(name)).unwrap();
        }
        scene
    }

    /// The plainest outbox.
    pub async fn with_rows(rows: u32) -> Self {
        let sql = format!("{OUTBOX} insert into outbox select from generate_series(1, {rows})");
        Self::on(server(), &sql, &format!("hold = 'row-lock'\n{COLUMNS}")).await
    }

    pub fn set_profile(&self, profile: &str) {
        std::fs::write(self.file("profile.toml"), profile).unwrap();
    }

    /// The profile that pgwake suggests for `outbox`, with row locks.
    pub fn suggested(&self) -> String {
        let ran = crate::program::run(&["profile", "suggest", "outbox", "-d", self.db.conninfo()], &[], "");
        assert_eq!(ran.code, 0, "{ran:?}");
        format!("hold = 'row-lock'\n{}", ran.out)
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn open_gate(&self) {
        std::fs::remove_file(self.file("gate")).unwrap();
    }

    pub async fn sql(&self, sql: &str) {
        run(&self.db.connect().await, sql).await;
    }

    pub async fn text(&self, sql: &str) -> String {
        ask(&self.db.connect().await, sql).await.unwrap_or_default()
    }

    pub async fn unsent(&self) -> String {
        self.text("select string_agg(id::text, ' ' order by id) from outbox where published_at is null")
            .await
    }

    /// The jobs whose command has begun, in that order.
    pub fn ran(&self) -> Vec<i32> {
        read_to_string(self.file("ran")).unwrap().lines().map(|id| id.parse().unwrap()).collect()
    }

    pub async fn until_ran(&self, jobs: usize) {
        wait_until("the commands have begun", DEADLINE, async || (self.ran().len() >= jobs).then_some(()))
            .await;
    }

    /// The script runs in the scene's folder. It has the job's `$id`, and the function `sql`.
    pub fn work(&self, options: &[&str], script: &str) -> Worker {
        let said = self.file("said");
        let script = format!(
            "id=$PGWAKE_JOB_ID; sql() {{ \"$0\" -Xq \"$DB\" -c \"$1\"; }}; echo $id >>ran; {script}"
        );
        let child = Command::new(env!("CARGO_BIN_EXE_pgwake"))
            .args(["work", "-d", &self.conninfo, "--profile", "profile.toml", "--budget", "off"])
            .args(options)
            .args(["--", "sh", "-c", &script, self.psql.to_str().unwrap()])
            .current_dir(&self.folder)
            .env_clear()
            .env("PATH", std::env::var("PATH").unwrap())
            .env("DB", self.db.conninfo())
            .envs([("HOME", self.folder.path()), ("TMPDIR", self.folder.path())])
            .stdout(Stdio::null())
            .stderr(File::create(&said).unwrap())
            .spawn();
        Worker { child: child.unwrap(), said }
    }

    pub fn drain(&self, script: &str) -> Worker {
        self.work(&["--until-empty"], script)
    }
}

impl Worker {
    pub fn said(&self) -> String {
        read_to_string(&self.said).unwrap()
    }

    pub async fn until_it_says(&self, part: &str) {
        wait_until(part, DEADLINE, async || self.said().contains(part).then_some(())).await;
    }

    pub fn stop(&self) {
        rustix::process::kill_process(
            rustix::process::Pid::from_child(&self.child),
            rustix::process::Signal::TERM,
        )
        .unwrap();
    }

    /// Returns what it has said.
    pub async fn ends_with(mut self, code: i32, part: &str) -> String {
        let status = wait_until("the worker ends", DEADLINE, async || self.child.try_wait().unwrap()).await;
        assert!(status.code() == Some(code) && self.said().contains(part), "{status}, and not {part}");
        self.said()
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("{}", self.said());
        }
    }
}
