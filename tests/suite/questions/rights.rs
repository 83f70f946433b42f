//! A new role runs what `doctor` prints, and can watch. After the second list, it can do each action.

use pgwake::model::Operation;
use serde_json::Value;

use super::exam::{Exam, items};
use super::operator::OpenOperator;
use crate::support::grants::{RIGHTS, follow};

fn doctor(exam: &Exam) -> Value {
    let ran = exam.table.run(&["doctor", "--json"]);
    serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("doctor: {ran:?}"))
}

pub async fn allow_watching(exam: &Exam<'_>) {
    if exam.table.built_in.is_some() {
        let found = follow(&exam.table.client, &doctor(exam), RIGHTS).await;
        exam.expect(found.starts_with("fail: "), || format!("doctor without rights: {found}"));
    }
}

/// Returns the report.
pub async fn allow_actions(exam: &Exam<'_>) -> Value {
    let report = doctor(exam);
    for finding in items(&report["findings"]) {
        exam.expect(finding["standing"] != "fail", || format!("doctor: {finding}"));
    }
    exam.expect(!items(&report["findings"]).is_empty(), || format!("doctor: {report}"));
    if exam.table.built_in.is_some() {
        let found = follow(&exam.table.client, &report, RIGHTS).await;
        exam.expect(found.lines().all(|line| line.starts_with("pass: ")), || {
            format!("doctor's second list: {found}")
        });
    }
    report
}

/// The role can pause and resume wherever an administrator can.
pub async fn pauses(exam: &Exam<'_>, operator: &OpenOperator) {
    let admin = operator.as_admin(exam.table);
    for on in [true, false] {
        let pause = Operation::Pause { queue: operator.queue.clone(), job_type: "default".to_owned(), on };
        let ran = operator.run(&pause).await;
        let is_right = ran.code == 0 || admin.run(&pause).await.code != 0;
        exam.expect(is_right && !ran.err.contains("permission denied"), || format!("{pause:?}: {ran:?}"));
    }
}
