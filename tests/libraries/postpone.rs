//! Postpones a library's jobs, undoes that, and postpones them again. Its own worker must run each once, and not before its time.

use chrono::{DateTime, Utc};
use serde_json::Value;

use crate::database::Databases;
use crate::driver::Driver;
use crate::jobs;
use crate::{json, program, sample};

pub const LIBRARIES: [&str; 6] =
    ["graphile-worker", "pg-boss", "oban", "river", "procrastinate", "delayed-job"];

pub async fn judge(name: &str, driver: &Driver, databases: &Databases<'_>) -> Result<String, String> {
    let database = databases.create(&format!("{}_postpone", name.replace('-', "_")), "template1").await?;
    let (driver, conninfo) = (driver.in_database(&database), database.conninfo.as_str());
    jobs::create_schema(&driver)?;
    let (due, later) = jobs::add_waiting(&driver)?;
    let postpone = |delay: &[&str]| {
        let ran = program::run(
            &[&["job", "postpone", "--all", "--yes", "-d", conninfo], delay].concat(),
            &[],
            "",
        );
        if ran.code == 0 { Ok(ran) } else { Err(format!("{ran:?}")) }
    };
    let list = || json(&["job", "--list", "--json", "-d", conninfo]);
    let due_time = |list: &Value, id: &str| {
        let entry = list.as_array()?.iter().find(|entry| entry["id"] == id)?;
        serde_json::from_value::<DateTime<Utc>>(entry["due"].clone()).ok()
    };

    let before = list()?;
    let for_hours = postpone(&["--by", "3h"])?;
    if sample(conninfo)?["ready"]["value"] != 0 {
        return Err(format!("jobs are still ready: {for_hours:?}"));
    }
    let undone = program::undo(&for_hours.err);
    let after = list()?;
    let is_back =
        due.iter().chain(&later).all(|job| due_time(&after, &job.id) == due_time(&before, &job.id));
    if undone.code != 0 || !is_back || sample(conninfo)?["ready"]["value"] != 5 {
        return Err(format!("{undone:?}: {before} became {after}"));
    }

    // Long enough for a worker that ignored the time to start first.
    let earliest = Utc::now().timestamp() + 10;
    postpone(&["--by", "10s", "--over", "4s"])?;
    let planned = list()?;
    let counts = jobs::work_off(&driver, &due, 0)?;
    for job in &due {
        let time = due_time(&planned, &job.id).ok_or("a job has no due time")?.timestamp();
        let start = job.first_start(&driver).ok_or("a job has no start")?;
        if job.runs(&driver) != 1 || time < earliest || start < time as f64 {
            return Err(format!(
                "job {} was due at {time}, and ran {} times from {start}",
                job.id,
                job.runs(&driver)
            ));
        }
    }
    let text = format!("each ran once, after its new due time; then {counts}");
    if later.iter().all(|job| job.runs(&driver) == 0) && counts["scheduled"] == 4 {
        Ok(text)
    } else {
        Err(text)
    }
}
