//! `[limits.QUEUE]` and `[limits.QUEUE.TYPE]` of the configuration file.

use super::limits_table;
use super::reader::{Mistake, Section};
use super::settings_table::{show, show_seconds};
use super::validate::{switch, time, words, zone};
use crate::model::Limits;
use crate::text::did_you_mean;

const KEYS: [&str; 8] = [
    "oldest_ready",
    "expect_every",
    "ignore",
    "longest_run",
    "on_demand",
    "own_columns",
    "rescue_after",
    "zone",
];

/// There are no such limits by default, so the example shows some as a comment.
const EXAMPLE: &str = r#"
# Limits of one queue, by the name that pgwake shows. Below it: those of a type, or of one of a library's queues.
# [limits.oban]
# oldest_ready = "5m"      # how long a due job may wait
# longest_run = "30m"      # how long a job may run; without it, each type is compared with its own past
# on_demand = true         # workers start only when there's work, so it's no problem that there is none
# rescue_after = "2h"      # when the library takes a running job for lost, if that's a setting of the library
# zone = "Europe/Berlin"   # the application's time zone, if the table stores times without one
# own_columns = ["shop"]   # columns that your application has added to the library's table
#
# [limits.oban."reports/App.Monthly"]
# oldest_ready = "1h"
# longest_run = "90m"
# expect_every = "26h"     # warns if no such job has succeeded for this long
# ignore = ["job-repeats"] # these findings stay visible, but set no level
"#;

/// The limits as tables of the configuration file, or the example if there are none.
pub(super) fn to_toml(all: &[Limits]) -> String {
    if all.is_empty() {
        return EXAMPLE.to_owned();
    }
    let mut out = String::new();
    for limits in all {
        out += &format!("\n{}\n", limits_table(&limits.queue, limits.job_type.as_deref()));
        let values = [
            ("oldest_ready", limits.oldest_ready_s.as_ref().map(show_seconds)),
            ("longest_run", limits.longest_run_s.as_ref().map(show_seconds)),
            ("expect_every", limits.expect_every_s.as_ref().map(show_seconds)),
            ("rescue_after", limits.rescue_after_s.as_ref().map(show_seconds)),
            ("on_demand", limits.on_demand.as_ref().map(show)),
            ("zone", limits.zone.as_ref().map(show)),
            ("own_columns", (!limits.own_columns.is_empty()).then(|| show(&limits.own_columns))),
            ("ignore", (!limits.ignore.is_empty()).then(|| show(&limits.ignore))),
        ];
        for (name, value) in values {
            if let Some(value) = value {
                out += &format!("{name} = {value}\n");
            }
        }
    }
    out
}

pub(super) fn read(section: &Section) -> Result<Vec<Limits>, Mistake> {
    if let Some(entry) = section.entries.first() {
        let text = format!("limits.{}: belongs in the table of a queue, such as [limits.jobs]", entry.key);
        return Err((Some(entry.line), text));
    }
    let mut all = Vec::new();
    for (queue, _, of_queue) in &section.sections {
        all.push(read_table(queue, None, of_queue)?);
        for (job_type, _, of_type) in &of_queue.sections {
            if let Some((rest, line, _)) = of_type.sections.first() {
                let text =
                    format!("put a type with a dot in quotes: [limits.{queue}.\"{job_type}.{rest}\"]");
                return Err((Some(*line), text));
            }
            all.push(read_table(queue, Some(job_type), of_type)?);
        }
    }
    Ok(all)
}

fn read_table(queue: &str, job_type: Option<&String>, section: &Section) -> Result<Limits, Mistake> {
    let path = job_type.map_or_else(|| format!("limits.{queue}"), |name| format!("limits.{queue}.{name}"));
    let mut limits = Limits { queue: queue.to_owned(), job_type: job_type.cloned(), ..Limits::default() };
    for entry in &section.entries {
        let key = entry.key.as_str();
        let wrong = |why: String| (Some(entry.line), format!("{path}.{key}: {why}"));
        let seconds = || time(&entry.value, "1s", "168h").map(|t| Some(t.as_secs_f64())).map_err(wrong);
        match key {
            "oldest_ready" => limits.oldest_ready_s = seconds()?,
            "longest_run" => limits.longest_run_s = seconds()?,
            "expect_every" => {
                limits.expect_every_s =
                    Some(time(&entry.value, "1s", "9600h").map_err(wrong)?.as_secs_f64())
            }
            "ignore" => {
                limits.ignore = words(&entry.value).map_err(wrong)?;
                for name in &limits.ignore {
                    super::ignore::check(name, job_type.is_some()).map_err(wrong)?;
                }
            }
            "on_demand" => limits.on_demand = Some(switch(&entry.value).map_err(wrong)?),
            "own_columns" | "rescue_after" | "zone" if job_type.is_some() || queue.contains(':') => {
                let library = queue.split(':').next().unwrap_or(queue);
                return Err(wrong(format!(
                    "is a setting of the whole library; put it in [limits.{library}]"
                )));
            }
            "own_columns" => limits.own_columns = words(&entry.value).map_err(wrong)?,
            "rescue_after" => limits.rescue_after_s = seconds()?,
            "zone" => limits.zone = Some(zone(&entry.value).map_err(wrong)?),
            _ => return Err(wrong(format!("unknown key{}", did_you_mean(key, KEYS)))),
        }
    }
    Ok(limits)
}
