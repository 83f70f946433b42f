//! Gives up a library's waiting jobs and undoes that. Its own worker must then run the due ones once, and no other.

use crate::database::Databases;
use crate::driver::Driver;
use crate::jobs::{self, Job};
use crate::{program, sample};

pub const LIBRARIES: [&str; 4] = ["graphile-worker", "pg-boss", "laravel", "river"];

pub async fn judge(name: &str, driver: &Driver, databases: &Databases<'_>) -> Result<String, String> {
    let database = databases.create(&format!("{}_undo", name.replace('-', "_")), "template1").await?;
    let driver = driver.in_database(&database);
    jobs::create_schema(&driver)?;
    let (due, later) = jobs::add_waiting(&driver)?;
    let given_up = program::run(&["job", "give-up", "--all", "--yes", "-d", &database.conninfo], &[], "");
    if sample(&database.conninfo)?["ready"]["value"] != 0 {
        return Err(format!("jobs are still ready: {given_up:?}"));
    }
    let undone = program::undo(&given_up.err);
    if undone.code != 0 {
        return Err(format!("{undone:?}"));
    }

    let counts = jobs::work_off(&driver, &due, 0)?;
    let runs = |jobs: &[Job]| jobs.iter().map(|job| job.runs(&driver)).collect::<Vec<_>>();
    let text = format!(
        "the due jobs ran {:?} times, the later ones {:?}; then {counts}",
        runs(&due),
        runs(&later)
    );
    let is_right = runs(&due) == [1; 5] && runs(&later) == [0; 4] && counts["scheduled"] == 4;
    if is_right { Ok(text) } else { Err(text) }
}
