//! Gives up a library's waiting jobs and undoes that. Its own worker must then run the due ones once, and no other.

use serde_json::Value;

use crate::database::Databases;
use crate::driver::Driver;
use crate::{program, sample, started};

pub const LIBRARIES: [&str; 3] = ["graphile-worker", "pg-boss", "laravel"];

pub async fn judge(name: &str, driver: &Driver, databases: &Databases<'_>) -> Result<String, String> {
    let database = databases.create(&format!("{}_undo", name.replace('-', "_")), "template1").await?;
    let driver = driver.in_database(database.env);
    driver.run(&["migrate"])?;
    driver.run(&["wait"])?;
    let given_up = program::run(&["job", "give-up", "--all", "--yes", "-d", &database.conninfo], &[], "");
    if sample(&database.conninfo)?["ready"]["value"] != 0 {
        return Err(format!("jobs are still ready: {given_up:?}"));
    }
    let undone = program::undo(&given_up.err);
    if undone.code != 0 {
        return Err(format!("{undone:?}"));
    }

    let file = given_up.err.split_whitespace().find(|word| word.ends_with(".undo")).ok_or("no file")?;
    let mut due = Vec::new();
    let mut later = Vec::new();
    for line in std::fs::read_to_string(file).map_err(|e| e.to_string())?.lines().skip(1) {
        let batch: Value = serde_json::from_str(line).map_err(|e| e.to_string())?;
        for job in batch["jobs"].as_array().into_iter().flatten() {
            let list = if job["is_due"] == true { &mut due } else { &mut later };
            list.push(job["id"].as_str().unwrap_or_default().to_owned());
        }
    }
    let work: Vec<&str> = ["work"].into_iter().chain(due.iter().map(String::as_str)).collect();
    driver.run(&work)?;
    let runs = |ids: &[String]| ids.iter().map(|id| started(&database.runs, id)).collect::<Vec<_>>();
    let counts = driver.run(&["counts"])?;
    let text = format!(
        "the due jobs ran {:?} times, the later ones {:?}; then {counts}",
        runs(&due),
        runs(&later)
    );
    let is_right = runs(&due) == [1; 5] && runs(&later) == [0; 4] && counts["scheduled"] == 4;
    if is_right { Ok(text) } else { Err(text) }
}
