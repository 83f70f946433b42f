//! What the table remembers of each type, and the recurring jobs, for `pgwake job --types` and `status`.

use std::fmt::Write;

use serde_json::{Value, json};

use crate::diagnosis::views::remembered::{cut_of_schedules, ended_jobs, reach, time_ago};
use crate::diagnosis::{Schedule, Timing, Watch};
use crate::model::{EndedJobs, Reach, Sample, TypeRecord};
use crate::text::{age, fit, width};

/// The records, and one for each other type that has jobs or was seen to succeed.
fn records(sample: &Sample) -> Vec<TypeRecord> {
    let activity = &sample.activity;
    let mut all = activity.past.value().map_or_else(Vec::new, |past| past.types.clone());
    let counted = sample.groups.by_type.values().filter_map(|reading| reading.value());
    let names = counted.flat_map(|by_type| &by_type.types).map(|of| &of.job_type);
    for name in names.chain(activity.successes.by_type.keys()) {
        if all.iter().all(|record| record.job_type != *name) {
            let last_success = activity.successes.time_of(name);
            all.push(TypeRecord { job_type: name.clone(), last_success, ..TypeRecord::default() });
        }
    }
    all.sort_by(|a, b| a.job_type.cmp(&b.job_type));
    all
}

pub(crate) fn text(watch: &Watch) -> String {
    let mut out = String::new();
    for sample in watch.newest() {
        let now = sample.taken_at;
        let note = reach(&sample.activity.past, now).map_or_else(String::new, |text| format!(" ({text})"));
        let _ = writeln!(out, "{}{}: types{note}", if out.is_empty() { "" } else { "\n" }, sample.queue);
        let heads =
            ["type", "last success", "last failed for good", "done 24h", "failed 24h", "run", "usually"];
        let mut rows = vec![heads.map(str::to_owned).to_vec()];
        for of in records(sample) {
            let seconds = |time: Option<f64>| time.map_or_else(|| "—".to_owned(), age);
            rows.push(vec![
                if of.job_type.is_empty() { "(no type)".to_owned() } else { of.job_type.clone() },
                time_ago(of.last_success, now),
                time_ago(of.last_death, now),
                ended_jobs(of.last_day.successes, of.last_day),
                ended_jobs(of.last_day.deaths, of.last_day),
                seconds(of.run_s),
                seconds(of.usual_run_s),
            ]);
        }
        out += &if rows.len() > 1 { table(&rows, "  ") } else { "  the table has no jobs\n".to_owned() };
        if let Some(lack) = &sample.ways.lack_of_failures {
            let _ = writeln!(out, "  {lack}");
        }
        out += &recurring_text(watch, sample);
    }
    out
}

fn recurring_text(watch: &Watch, sample: &Sample) -> String {
    let (now, assessment) = (sample.taken_at, watch.assessment(sample));
    let note = cut_of_schedules(sample).map_or_else(String::new, |cut| format!(" ({cut})"));
    let mut out = format!("\n{}: recurring jobs{note}\n", sample.queue);
    let mut rows = vec![["name", "schedule", "last run", "result", "next run"].map(str::to_owned).to_vec()];
    for of in &assessment.schedules {
        let last_run = time_ago(of.job.last_run, now);
        rows.push(vec![of.job.name.clone(), of.rule(), last_run, of.result().to_owned(), of.next(now)]);
    }
    let reading = &sample.activity.recurring;
    match reading.trouble().filter(|_| !reading.is_unread()) {
        Some(why) => {
            _ = writeln!(out, "  can't see the schedules: {why}; pgwake doctor says what's missing")
        }
        None => match (&sample.ways.lack_of_schedules, rows.len()) {
            (Some(lack), 1) => _ = writeln!(out, "  no recurring jobs were found\n  {lack}"),
            (Some(lack), _) => _ = writeln!(out, "  {lack}"),
            (None, 1) => out += "  no recurring jobs\n",
            (None, _) => {}
        },
    }
    if rows.len() > 1 {
        out += &table(&rows, "  ");
    }
    out + &remarks(&assessment.schedules, sample)
}

/// A note for each of the first recurring jobs that are absent, and raise no warning.
pub(super) fn remarks(schedules: &[Schedule], sample: &Sample) -> String {
    const MOST: usize = 5;
    let mut out = String::new();
    let absent: Vec<&Schedule> = schedules.iter().filter(|of| of.timing == Timing::Absent).collect();
    for of in absent.iter().take(MOST) {
        let _ = writeln!(out, "  note: {} ({})", of.remark(sample.taken_at), of.rule());
        if let Some([table, setting]) = of.expectation(&sample.queue) {
            let _ = writeln!(out, "    to get a warning, configure: {table} {setting}");
        }
    }
    if absent.len() > MOST {
        let _ = writeln!(
            out,
            "  note: {} more are overdue; pgwake job --types lists them",
            absent.len() - MOST
        );
    }
    out
}

/// Each column is as wide as its longest text.
pub(super) fn table(rows: &[Vec<String>], indent: &str) -> String {
    let mut widths = vec![0; rows.first().map_or(0, Vec::len)];
    for row in rows {
        for (cells, text) in widths.iter_mut().zip(row) {
            *cells = width(text).max(*cells);
        }
    }
    let mut out = String::new();
    for row in rows {
        let cells: Vec<String> = row.iter().zip(&widths).map(|(text, cells)| fit(text, *cells)).collect();
        let _ = writeln!(out, "{indent}{}", cells.join("  ").trim_end());
    }
    out
}

/// An entry for each queue.
pub(crate) fn json(watch: &Watch) -> Value {
    let mut queues = Vec::new();
    for sample in watch.newest() {
        let activity = &sample.activity;
        let past = activity.past.value();
        let reason = |why: Option<&crate::model::Trouble>, is_unread: bool| {
            why.filter(|_| !is_unread).map(ToString::to_string)
        };
        queues.push(json!({
            "queue": sample.queue,
            "taken_at": sample.taken_at,
            "has_read_all": past.is_some_and(|past| past.reach == Reach::All && !past.is_cut),
            "known_since": past.and_then(|past| if let Reach::Since(at) = past.reach { Some(at) } else { None }),
            "types_reason": reason(activity.past.trouble(), activity.past.is_unread()),
            "types": records(sample).iter().map(record).collect::<Vec<_>>(),
            "recurring_reason": reason(activity.recurring.trouble(), activity.recurring.is_unread()),
            "failures_unrecorded": sample.ways.lack_of_failures,
            "recurring_unrecorded": sample.ways.lack_of_schedules,
            "recurring_is_cut": cut_of_schedules(sample).is_some(),
            "recurring": recurring(&watch.assessment(sample).schedules),
        }));
    }
    Value::Array(queues)
}

fn record(of: &TypeRecord) -> Value {
    let ended = |span: EndedJobs| json!({ "successes": span.successes, "deaths": span.deaths, "is_lower_bound": span.is_bound });
    json!({
        "type": of.job_type,
        "last_success": of.last_success,
        "last_death": of.last_death,
        "deaths_since_success": of.deaths_in_a_row.map(|deaths| deaths.jobs),
        "deaths_without_time": of.undated_deaths,
        "last_hour": ended(of.last_hour),
        "last_day": ended(of.last_day),
        "run_seconds": of.run_s,
        "usual_run_seconds": of.usual_run_s,
        "usual_gap_seconds": of.gap_s,
    })
}

pub(super) fn recurring(schedules: &[Schedule]) -> Value {
    let entry = |of: &Schedule| {
        let job = &of.job;
        json!({
            "name": job.name,
            "type": job.job_type,
            "schedule": job.schedule,
            "zone": job.zone,
            "usual_gap_seconds": job.gap_s,
            "last_run": job.last_run,
            "result": job.result,
            "next_run": job.next_run,
            "next_run_is_estimate": job.next_run.map(|_| job.is_next_run_estimated()),
            "is_overdue": (of.timing != Timing::Unknown).then(|| of.is_overdue()),
        })
    };
    schedules.iter().map(entry).collect()
}
