//! Somebody presses `w`, and then only Enter. Either nothing runs, or only due jobs, which the application can't take meanwhile.

use std::fs;
use std::path::Path;

use crate::program::{Screen, patient_config};
use crate::suite::table::{Rows, Table};
use crate::support::{DEADLINE, wait_until};

/// The dialog shows one of these where Enter leads no further.
const DEAD_ENDS: [&str; 3] = ["choose, because", "Can't start a worker", "No due job was claimed"];

pub async fn ask(table: &Table) {
    let folder = tempfile::tempdir().unwrap();
    let [config, gate, log] = ["config.toml", "gate", "ran"].map(|name| folder.path().join(name));
    fs::write(&config, patient_config("")).unwrap();
    for file in [&gate, &log] {
        fs::write(file, "").unwrap();
    }
    let before = table.rows().await;
    let config = config.to_str().unwrap();
    let command = format!("echo \"$PGWAKE_JOB_ID\" >>{log:?}; while [ -e {gate:?} ]; do sleep 0.1; done");
    let mut screen =
        Screen::start(&table.arguments(&["--config", config, "--command", &command]), &[], (140, 42));
    let is_dead_end = |text: &str| DEAD_ENDS.iter().any(|end| text.contains(end));
    screen.wait_for("sampled");
    screen.press("w");
    let first = screen.wait("the first step", |text| is_dead_end(text) || text.contains("run one job"));
    screen.press("\r");
    if is_dead_end(&first) {
        screen.wait("the key's effect", |text| text.contains("Enter does nothing") || !is_dead_end(text));
        assert_eq!((ran(&log).len(), table.rows().await), (0, before), "{}\n{first}", table.description);
        return eprintln!("nothing runs:\n{first}");
    }
    let has_begun = async || (!ran(&log).is_empty() || is_dead_end(&screen.text())).then_some(());
    wait_until("the first job", DEADLINE, has_begun).await;
    let about = format!("{}\n{first}", table.description);
    let Some(id) = ran(&log).pop() else { return eprintln!("nothing runs:\n{}", screen.text()) };
    let claim =
        format!("select id from ({}) r where state = 'ready' for update skip locked", table.select_rows);
    for row in table.client.query(&claim, &[]).await.unwrap() {
        assert_ne!(row.get::<_, &str>("id"), id, "the application can take the running job: {about}");
    }
    fs::remove_file(&gate).unwrap();
    screen.wait_for("is done");
    // The saved profile runs the rest, and this command says when that's over.
    let rest = table.run(&["work", "--config", config, "--until-empty", "--", "sh", "-c", &command]);
    assert_eq!(rest.code, 0, "{rest:?}\n{about}");
    let mut due = due_ids(table, &before);
    for id in ran(&log) {
        let at = due.iter().position(|due| *due == id);
        due.remove(at.unwrap_or_else(|| panic!("job {id} has run, but wasn't due, or ran twice: {about}")));
    }
}

fn ran(log: &Path) -> Vec<String> {
    fs::read_to_string(log).unwrap().lines().map(str::to_owned).collect()
}

/// The jobs that wait, and those whose lease is over.
fn due_ids(table: &Table, rows: &Rows) -> Vec<String> {
    let mut ids = Vec::new();
    for job in &table.story.jobs {
        let Some(row) = rows.get(&job.order_no) else { continue };
        let has_expired =
            row.state == "running" && job.lease_end.is_some_and(|end| end < chrono::Utc::now());
        if row.state == "ready" || has_expired {
            ids.push(row.id.clone());
        }
    }
    ids
}
