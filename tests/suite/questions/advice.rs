//! `profile check`.

use super::exam::Exam;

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
