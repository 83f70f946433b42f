//! `doctor` and `profile check`.

use super::exam::{Exam, items};

pub fn doctor(exam: &Exam) {
    let ran = exam.table.run(&["doctor", "--json"]);
    let said: serde_json::Value = serde_json::from_str(&ran.out).unwrap_or_default();
    exam.expect(!items(&said["findings"]).is_empty(), || format!("doctor: {ran:?}"));
    for finding in items(&said["findings"]) {
        exam.expect(finding["standing"] != "fail", || format!("doctor: {finding}"));
    }
}

/// The profile is right, and the advice ends once it's followed.
pub async fn profile_check(exam: &Exam<'_>) {
    let advised_indexes = || -> Vec<String> {
        let ran = exam.table.run(&["profile", "check"]);
        let is_right = ran.code == 0 && !ran.out.contains('✖') && !ran.out.contains("rows in no state");
        exam.expect(is_right, || format!("profile check: {ran:?}"));
        ran.out.lines().filter_map(|line| line.trim().strip_prefix("add: ")).map(str::to_owned).collect()
    };
    let indexes = advised_indexes();
    for index in &indexes {
        let created = exam.table.client.batch_execute(index).await;
        exam.expect(created.is_ok(), || format!("profile check advises {index}: {created:?}"));
    }
    if !indexes.is_empty() {
        let again = advised_indexes();
        exam.expect(again.is_empty(), || format!("profile check still advises {again:?}"));
    }
}
