//! `job --list`, with each filter.

use std::collections::BTreeSet;

use serde_json::Value;

use super::exam::{Exam, admits_a_lack, items};
use crate::suite::story::{DECLINED, Job, REFUSED, State};
use crate::suite::table::Fact;

pub fn all_jobs(exam: &Exam) {
    let said = exam.json(&["job", "--list"]);
    exam.value("list: the number of jobs", &items(&said).len().into(), exam.rows.len(), true);
    for job in exam.table.jobs(|job| exam.table.records(job, Fact::Row)) {
        match items(&said).iter().find(|it| it["id"] == exam.id(job)) {
            Some(entry) => exam.describes("list", entry, job),
            None => exam.wrong(format!("list: a {} job is missing", job.state.word())),
        }
    }
}

pub fn cut(exam: &Exam) {
    let ran = exam.table.run_named(&["job", "--list", "--ids", "--limit", "7"]);
    let ids: BTreeSet<&str> =
        ran.out.lines().filter(|id| exam.job_with_id(&(*id).into()).is_some()).collect();
    exam.expect(ids.len() == 7 && ran.err.contains("cut at 7"), || format!("a cut list: {ran:?}"));
}

/// The list has no other job than those that match, and all of them that the table can tell. If that isn't all, it says so.
fn filter(exam: &Exam, options: &[&str], needs: Fact, matches: impl Fn(&Job) -> bool) {
    let table = exam.table;
    let ran = table.run_named(&[&["job", "--list", "--json"], options].concat());
    let said: Value = serde_json::from_str(&ran.out).unwrap_or_default();
    let listed: Vec<&Job> = items(&said).iter().filter_map(|it| exam.job_with_id(&it["id"])).collect();
    let mut faults = BTreeSet::new();
    for job in &table.story.jobs {
        let times = listed.iter().filter(|other| other.n == job.n).count();
        // Nobody expects deleted jobs beside those that were found. A row may not show that its job has failed before.
        let is_known_deleted =
            !listed.is_empty() || job.state == State::Done && ran.err.contains("done jobs are deleted");
        let is_excused =
            !table.records(job, Fact::Row) && is_known_deleted || needs == Fact::Ended && job.is_retry();
        let fault = match (times, matches(job)) {
            (0, false) | (1, true) => continue,
            (0, true) if table.records(job, needs) => "misses",
            (0, true) if is_excused || admits_a_lack(&ran) => continue,
            (0, true) => "doesn't say that it can't judge",
            _ => "wrongly has",
        };
        faults.insert(format!("{fault} {} jobs", job.state.word()));
    }
    if ran.code != 0 && !admits_a_lack(&ran) {
        faults.insert("fails".to_owned());
    }
    let has_all = |fact| table.records_all(&table.jobs(|_| true), fact);
    // A word may also be in an error.
    let is_word = options[0] == "--search" && needs == Fact::Type || options[0] == "--find";
    if !listed.is_empty()
        && admits_a_lack(&ran)
        && has_all(needs)
        && (!is_word || has_all(Fact::Error) && has_all(Fact::Type))
    {
        faults.insert("warns without a reason".to_owned());
    }
    exam.expect(faults.is_empty(), || format!("list {options:?} {faults:?}: {}", ran.err.trim()));
}

pub fn filters(exam: &Exam) {
    let story = &exam.table.story;
    for state in [State::Ready, State::Done] {
        filter(exam, &["--state", &state.word()], Fact::Row, |job| job.state == state);
    }
    filter(exam, &["--search", "failed"], Fact::Row, |job| job.state == State::Failed);
    let report = story.type_name("report");
    filter(exam, &["--type", report], Fact::Type, |job| job.type_name == report);
    filter(exam, &["--search", "charg"], Fact::Type, |job| job.type_name.contains("charge"));
    filter(exam, &["--error", "Refused"], Fact::Error, |job| job.error == Some(REFUSED));
    filter(exam, &["--cause", story.error_line(DECLINED)], Fact::Error, |job| job.error == Some(DECLINED));
    let is_west = |job: &Job| job.worker == Some("w-west");
    let is_named = exam.table.records_all(&exam.table.jobs(is_west), Fact::Worker);
    filter(
        exam,
        &["--worker", if is_named { story.holder("w-west") } else { "w-west" }],
        Fact::Worker,
        is_west,
    );
    filter(exam, &["--expired"], Fact::LeaseEnd, Job::is_expired);
    filter(exam, &["--search", "order=4795"], Fact::Payload, |job| job.order_no == 4795);
    filter(exam, &["--search", "to=c25@shop.example"], Fact::Payload, |job| job.n == 25);
    filter(exam, &["--search", "to=c96@shop.example"], Fact::Payload, |job| job.n == 96);
    filter(exam, &["--find", "4795 C95@shop.example"], Fact::Payload, |job| job.n == 95);
    if let Some(column) = &exam.table.order_column {
        filter(exam, &["--column", &format!("{column}=4780")], Fact::Row, |job| job.order_no == 4780);
    }
    let is_old = |job: &Job| job.state == State::Ready && job.due < story.minutes_ago(120);
    filter(exam, &["--state", "ready", "--older-than", "2h"], Fact::Due, is_old);

    let range = story.minutes_ago(300)..story.minutes_ago(145);
    let (since, before) = (range.start.to_rfc3339(), range.end.to_rfc3339());
    filter(exam, &["--added-since", &since, "--added-before", &before], Fact::Added, |job| {
        range.contains(&job.added)
    });
    filter(exam, &["--ended-since", "2h"], Fact::Ended, |job| job.ended > Some(story.minutes_ago(120)));
    filter(exam, &["--ended-before", &before], Fact::Ended, |job| {
        job.ended.is_some_and(|at| at < range.end)
    });
}

/// The last 8 of the ready jobs are of one tenant, and no two other jobs share a value of their payloads.
pub fn common(exam: &Exam) {
    let ready = exam.in_state(State::Ready);
    let said = exam.json(&["job", "--state", "ready", "--common"]);
    let counted: u64 = items(&said).iter().filter_map(|queue| queue["jobs"].as_u64()).sum();
    exam.value("common: the number of jobs", &counted.into(), ready.len(), true);
    let shared = Vec::from_iter(items(&said).iter().flat_map(|queue| items(&queue["common"])));
    let is_named =
        |entry: &Value, field: &str| entry["name"].as_str().is_some_and(|name| name.ends_with(field));
    let is_rare = shared
        .iter()
        .any(|entry| is_named(entry, "order") || is_named(entry, ".to") || entry["name"] == "to");
    exam.expect(!is_rare, || format!("common has a value of one job: {said}"));
    let tenant = shared.iter().find(|entry| is_named(entry, "tenant") && entry["value"] == "north");
    let found = exam.table.run_named(&["job", "--list", "--ids", "--search", "tenant=north"]);
    let is_stored = found.out.lines().count() == 8;
    exam.expect(tenant.is_some() == is_stored, || {
        format!("a search finds {found:?}, and common is {said}")
    });
    let Some(tenant) = tenant else { return };
    let share = tenant["share"].as_f64().unwrap_or_default();
    exam.expect((share - 8.0 / ready.len() as f64).abs() < 0.01, || format!("common: the share in {said}"));
    filter(exam, &["--search", tenant["find"].as_str().unwrap_or_default()], Fact::Payload, |job| {
        job.n > 92
    });
}
