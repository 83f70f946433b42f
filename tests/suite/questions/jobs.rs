//! `job ID`, `job TYPE`, `job --types`, `job leases` and `job failures`.

use serde_json::Value;

use super::exam::{Exam, admits_a_lack, items};
use crate::suite::story::{DECLINED, FINISHED_TYPE, Job, REFUSED, RETRIED_TYPE, State};
use crate::suite::table::Fact;

/// Each table gets asked for another job.
pub fn by_id(exam: &Exam) {
    let table = exam.table;
    let stored = table.jobs(|job| table.records(job, Fact::Row));
    let job = stored[table.description.bytes().map(usize::from).sum::<usize>() % stored.len()];
    let page = &exam.json(&["job", exam.id(job), "--payload"])[0];
    exam.describes("job ID", page, job);
    exam.time(
        "job ID: the time of adding",
        &page["created"],
        Some(job.added),
        table.records(job, Fact::Added),
    );
    let has_order = page["payload"].as_str().is_some_and(|text| text.contains(&job.order_no.to_string()));
    exam.expect(has_order || !table.records(job, Fact::Payload), || {
        format!("job ID: the payload is {}", page["payload"])
    });
}

/// `jobs` has the right one first, which takes `time` to know.
fn finds_first(exam: &Exam, jobs: &[&Job], time: Fact) {
    // Where the queue stands in for the type, all jobs have the same.
    if jobs.is_empty() || !jobs[0].type_name.contains(jobs[0].kind) {
        return;
    }
    let ran = exam.table.run(&["job", &jobs[0].type_name, "--json"]);
    let found = exam.job_with_id(&serde_json::from_str::<Value>(&ran.out).unwrap_or_default()[0]["id"]);
    let is_right = match found {
        Some(job) if exam.table.records_all(jobs, time) => job.n == jobs[0].n,
        Some(job) => jobs.iter().any(|other| other.n == job.n),
        None if !exam.table.records_all(jobs, Fact::Row) => {
            ran.err.contains("deleted") || admits_a_lack(&ran)
        }
        None => !exam.table.records_all(jobs, Fact::Type) && admits_a_lack(&ran),
    };
    exam.expect(is_right, || format!("job {} finds {found:?}: {}", jobs[0].kind, ran.err.trim()));
}

pub fn by_type(exam: &Exam) {
    finds_first(
        exam,
        &exam.table.jobs(|job| job.kind == RETRIED_TYPE && job.state == State::Ready),
        Fact::Due,
    );
}

pub fn latest_of_a_type(exam: &Exam) {
    let mut jobs = exam.table.jobs(|job| job.kind == FINISHED_TYPE);
    jobs.reverse();
    finds_first(exam, &jobs, Fact::Ended);
}

pub fn missing(exam: &Exam) {
    let ran = exam.table.run(&["job", "99999999999"]);
    exam.expect(ran.code == 1 && ran.err.contains("no job has the id"), || {
        format!("a missing job: {ran:?}")
    });
}

pub fn types(exam: &Exam) {
    let table = exam.table;
    let said = exam.json(&["job", "--types"]);
    exam.expect(!table.has_unread_schedules || said[0]["recurring_unrecorded"].is_string(), || {
        "types: nothing says that schedules aren't read".to_owned()
    });
    let has_types = table.records_all(&exam.in_state(State::Ready), Fact::Type);
    let mail = table.story.type_name("mail");
    let record =
        items(&said[0]["types"]).iter().find(|it| !has_types || it["type"] == mail).unwrap_or(&Value::Null);
    for (state, last, sum) in
        [(State::Done, "last_success", "successes"), (State::Failed, "last_death", "deaths")]
    {
        let jobs = table.jobs(|job| job.state == state && (!has_types || job.type_name == mail));
        let is_recorded = has_types && table.records_all(&jobs, Fact::Ended);
        exam.time(
            &format!("types: {last}"),
            &record[last],
            jobs.iter().filter_map(|job| job.ended).max(),
            is_recorded,
        );
        for (period, minutes) in [("last_hour", 60), ("last_day", 1440)] {
            let truth =
                jobs.iter().filter(|job| job.ended > Some(table.story.minutes_ago(minutes))).count() as u64;
            let said = &record[period][sum];
            let is_bound = record[period]["is_lower_bound"] == true && said.as_u64() <= Some(truth);
            if is_recorded || !is_bound {
                exam.value(&format!("types: {sum} of the {period}"), said, truth, is_recorded);
            }
        }
    }
}

pub fn leases(exam: &Exam) {
    let running = exam.in_state(State::Running);
    let ran = exam.table.run(&["job", "leases", "--json"]);
    let said: Value = serde_json::from_str(&ran.out).unwrap_or_default();
    let is_whole = items(&said).len() == running.len() && (ran.code == 0 || running.is_empty());
    exam.expect(is_whole, || {
        format!("leases: {} instead of {}: {}", items(&said).len(), running.len(), ran.err)
    });
    for job in running {
        let lease = items(&said).iter().find(|it| it["id"] == exam.id(job)).unwrap_or(&Value::Null);
        let has = |fact| exam.table.records(job, fact);
        exam.value("leases: the type", &lease["type"], &job.type_name, has(Fact::Type));
        exam.value("leases: the holder", &lease["holder"], &job.holder, has(Fact::Worker));
        exam.time("leases: the end", &lease["expires"], job.lease_end, has(Fact::LeaseEnd));
        if has(Fact::LeaseEnd) {
            exam.value("leases: expired", &lease["expired"], job.is_expired(), true);
        }
    }
}

pub fn failures(exam: &Exam) {
    let table = exam.table;
    let ran = table.run(&["job", "failures", "--json"]);
    let said = &serde_json::from_str::<Value>(&ran.out).unwrap_or_default()[0];
    let failed = exam.in_state(State::Failed);
    if failed.iter().any(|job| !table.records(job, Fact::Row)) {
        let ran = table.run(&["job", "failures"]);
        let is_admitted = ran.out.contains("doesn't record") || admits_a_lack(&ran);
        return exam
            .expect(is_admitted, || format!("failures: nothing says that they are deleted: {ran:?}"));
    }
    exam.value("failures: the total", &said["failed"], failed.len(), table.records_all(&failed, Fact::Row));
    for error in [REFUSED, DECLINED] {
        let jobs = table.jobs(|job| job.state == State::Failed && job.error == Some(error));
        let cause = items(&said["causes"])
            .iter()
            .find(|it| it["cause"] == table.story.error_line(error))
            .unwrap_or(&Value::Null);
        let has_error = table.records_all(&jobs, Fact::Error);
        exam.value("failures: the jobs of a cause", &cause["jobs"], jobs.len(), has_error);
        if has_error {
            let is_dated = table.records_all(&jobs, Fact::Ended);
            exam.time("failures: the first of a cause", &cause["first"], jobs[0].ended, is_dated);
        }
    }
}
