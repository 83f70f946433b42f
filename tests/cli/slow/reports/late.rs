//! The dashboard, `status` and `check` start from the exporter's history, if it's of this table and fresh.

use std::fs;

use super::history::Site;
use crate::exporter::Exporter;
use crate::program::{Ran, Screen};
use crate::support::{DEADLINE, wait_until};

const IS_USED: &str = "using the exporter's history since";

const STUCK: &str = "insert into tasks (job_type, status, attempts, locked_by, locked_until) values ('pdf', 'running', 1, 'w-gone', now() - interval '10 min')";

fn fires(page: &str) -> bool {
    let mut alerts = page.lines().filter(|line| line.starts_with("pgwake_alert_firing{"));
    alerts.any(|line| line.contains("alert=\"leases-expired\"") && line.ends_with(" 1"))
}

impl Site {
    fn check(&self, more: &[&str]) -> Ran {
        self.run(&[&["check", "--profile", &self.profile], more].concat())
    }

    /// The exporter may have been held up for so long that its history was stale.
    async fn wait_until_used(&self) -> Ran {
        wait_until(IS_USED, DEADLINE, async || {
            Some(self.check(&[])).filter(|ran| ran.err.contains(IS_USED))
        })
        .await
    }

    fn dashboard(&self) -> Screen {
        Screen::start(
            &[self.own.db.conninfo(), "--config", &self.config, "--profile", &self.profile],
            &[],
            (140, 36),
        )
    }

    /// Waits until it has seen a stuck lease come and go.
    async fn exporter_after_incident(&self) -> Exporter {
        self.own.execute(STUCK).await;
        let exporter = self.exporter();
        exporter.until("the alert", fires).await;
        self.own.execute("update tasks set status = 'done', finished_at = now(), locked_by = null, locked_until = null").await;
        exporter.until("its end", |page| !fires(page)).await;
        exporter
    }

    /// Makes the server's clock in the files ten minutes earlier.
    fn age_history(&self) {
        for path in fs::read_dir(&self.folder).unwrap().map(|entry| entry.unwrap().path()) {
            if path.extension().is_some_and(|ending| ending == "zst") {
                let text =
                    String::from_utf8(zstd::decode_all(fs::File::open(&path).unwrap()).unwrap()).unwrap();
                let mut aged = String::new();
                for line in text.lines() {
                    let mut line: serde_json::Value = serde_json::from_str(line).unwrap();
                    if let Some(ms) = line["mono_ms"].as_u64() {
                        line["mono_ms"] = (ms - 600_000).into();
                    }
                    aged += &format!("{line}\n");
                }
                fs::write(&path, zstd::encode_all(aged.as_bytes(), 0).unwrap()).unwrap();
            }
        }
    }
}

#[tokio::test]
async fn a_late_dashboard_has_the_events_of_a_fresh_history_and_of_a_stale_one() {
    let site = Site::new("[alerts]\nbroken_for = '1s'\nresolve_after = '1s'").await;
    let mut exporter = site.exporter_after_incident().await;
    site.wait_until_used().await;
    assert_eq!(site.check(&["--no-history"]).err, "");
    let mut screen = site.dashboard();
    screen.wait_for("healthy");
    screen.press("7");
    screen.wait("the past", |text| text.contains(IS_USED) && text.contains("w-gone"));
    drop(screen);

    site.own.execute(STUCK).await;
    exporter.until("the alert", fires).await;
    exporter.terminate();
    site.own.execute("delete from tasks where status = 'running'").await;
    site.age_history();
    let check = site.check(&[]);
    assert!(check.code == 0 && check.err.is_empty(), "{check:?}");
    let mut screen = site.dashboard();
    screen.wait_for("healthy");
    screen.press("7");
    screen.wait("the past", |text| text.contains("it has stopped") && text.contains("w-gone"));
}

#[tokio::test]
async fn another_role_gets_the_past_and_another_table_or_reading_does_not() {
    let site = Site::new("").await;
    let mut exporter = site.exporter();
    site.wait_until_used().await;
    let role = format!("{}_reader", site.own.db.name);
    site.own.execute(&format!("create role {role} login; grant select on tasks to {role}")).await;
    let as_reader = async || site.check(&["-U", &role]).err.contains(IS_USED).then_some(());
    wait_until("the other role's past", DEADLINE, as_reader).await;
    site.own.execute("alter table tasks enable row level security").await;
    let behind_policy = site.check(&["-U", &role]);
    assert!(behind_policy.code == 3 && behind_policy.err.is_empty(), "{behind_policy:?}");

    let other = site.folder.with_file_name("other.toml");
    let profile = fs::read_to_string(&site.profile).unwrap();
    fs::write(&other, profile.replace("\"run_at\"\n", "\"created_at\"\n")).unwrap();
    let check = site.run(&["check", "--profile", other.to_str().unwrap()]);
    assert!(check.code == 0 && check.err.is_empty(), "{check:?}\n{profile}");

    exporter.terminate();
    site.own.execute(&format!("drop table tasks; {}", super::history::TASKS)).await;
    let check = site.check(&[]);
    assert!(check.code == 0 && check.err.is_empty(), "{check:?}");
}
