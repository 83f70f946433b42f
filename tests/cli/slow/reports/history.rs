//! The exporter keeps a history, and `pgwake history` plays it.

use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;

use crate::exporter::{Exporter, value};
use crate::program::{Ran, Screen, patient_config, run};
use crate::support::own_table::Own;
use crate::support::{DEADLINE, wait_until};

pub(super) const TASKS: &str = "
    create table tasks (id bigserial primary key, job_type text not null, payload jsonb not null default '{}',
      status text not null default 'ready', run_at timestamptz not null default now(), created_at timestamptz not null default now(),
      attempts int not null default 0, locked_by text, locked_until timestamptz, finished_at timestamptz, last_error text);
    insert into tasks (job_type, status, attempts, finished_at) select 'mail', 'done', 1, now() from generate_series(1, 20);";

const INVOICES: &str = r#"insert into tasks (job_type, payload) select 'invoice', '{"card": "private-value"}' from generate_series(1, 40)"#;

pub(super) struct Site {
    pub own: Own,
    pub profile: String,
    pub config: String,
    pub folder: PathBuf,
    _home: TempDir,
}

impl Site {
    pub(super) async fn new(settings: &str) -> Self {
        let own = Own::new(TASKS).await;
        let home = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let config = home.path().join("config.toml");
        fs::write(&config, patient_config(&format!("{settings}\n[history]\nfolder = 'history'"))).unwrap();
        let (profile, config) = (own.suggested(), config.display().to_string());
        Self { own, profile, config, folder: home.path().join("history"), _home: home }
    }

    pub(super) fn exporter(&self) -> Exporter {
        Exporter::start(self.own.db.conninfo(), &["--config", &self.config, "--profile", &self.profile])
    }

    pub(super) fn run(&self, args: &[&str]) -> Ran {
        self.own.run(&[args, &["--config", &self.config]].concat())
    }

    pub(super) async fn wait_for_history(&self, text: &str) -> String {
        let read = async || Some(self.run(&["history", "-o", "-"]).out).filter(|out| out.contains(text));
        wait_until(text, DEADLINE, read).await
    }
}

#[tokio::test]
async fn it_shows_what_the_table_has_forgotten_without_a_connection() {
    let site = Site::new("").await;
    site.own.execute(INVOICES).await;
    assert_eq!(site.run(&["metrics", "--once", "--profile", &site.profile]).code, 0);
    let none = site.run(&["history", "-o", "-"]);
    assert!(none.code == 1 && none.err.contains("has no history of") && !site.folder.exists(), "{none:?}");

    let exporter = site.exporter();
    site.wait_for_history("invoice").await;
    drop(exporter);
    site.own.execute("drop table tasks").await;
    let conninfo = format!("{} user=nobody", site.own.db.conninfo());
    let file = site.folder.with_file_name("night.jsonl").display().to_string();
    let saved = run(&["history", &conninfo, "--config", &site.config, "-o", &file], &[], "");
    assert!(saved.code == 0 && saved.err.is_empty(), "{saved:?}");
    assert!(!fs::read_to_string(&file).unwrap().contains("private-value"));
    let picture = run(&["screenshot", &file], &[], "");
    assert!(picture.out.contains("invoice") && picture.err.is_empty(), "{picture:?}");
    assert!(site.run(&["history", "-o", &file]).err.contains("exists already"));

    let kept = site.run(&["history", "--at", "3d", "-o", "-"]);
    assert!(kept.code == 1 && kept.out.is_empty() && kept.err.contains("it goes from 20"), "{kept:?}");
    let last = kept.err.trim().rsplit_once(" to ").unwrap().1;
    Screen::start(&["history", &conninfo, "--config", &site.config, "--at", last], &[], (120, 36))
        .wait_for("invoice");
    let other = run(&["history", "shop", "--config", &site.config, "-o", "-"], &[], "");
    assert!(other.code == 1 && other.err.contains(&site.own.db.name), "{other:?}");
}

#[tokio::test]
async fn the_metrics_go_on_without_their_folder_and_beside_another_exporter() {
    let site = Site::new("").await;
    fs::write(&site.folder, "in the way").unwrap();
    let mut first = site.exporter();
    first.wait_for_line("can't write the history").await;
    first.until("up", |page| value(page, "pgwake_up") == Some(1.0)).await;
    fs::remove_file(&site.folder).unwrap();
    site.wait_for_history("tasks").await;

    let mut second = site.exporter();
    second.wait_for_line("another exporter").await;
    second.until("up", |page| value(page, "pgwake_up") == Some(1.0)).await;
    first.terminate();
    site.own.execute(INVOICES).await;
    site.wait_for_history("invoice").await;
    assert_eq!(site.run(&["history", "-o", "-"]).err, "");
}
