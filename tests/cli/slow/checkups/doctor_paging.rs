//! What `doctor` says that pgwake can't page for.

use crate::checkup::doctor;
use crate::support::library::database_of;
use crate::support::own_table::Own;

fn gaps(conninfo: &str, options: &[&str]) -> Vec<String> {
    let report = doctor(conninfo, options);
    let found = report.findings().iter().filter(|finding| finding["check"] == "paging");
    found.map(|it| format!("{} {} {}", it["standing"], it["found"], it["advice"])).collect()
}

#[tokio::test]
async fn each_lack_of_a_table_is_named_with_its_fix() {
    let (created, sent, failures) = (
        "created_at timestamptz default now()",
        "published_at timestamptz",
        "attempts int default 0, last_error text",
    );
    for (columns, expected) in [
        (format!("{created}, {sent}, {failures}"), None),
        (format!("{sent}, {failures}"), Some(["late jobs", "created_at"])),
        (format!("{created}, {sent}"), Some(["failing jobs", "count attempts"])),
        (format!("{created}, {failures}"), Some(["keeps no successes", "keep finished jobs"])),
    ] {
        let own =
            Own::new(&format!("create table tasks (id bigserial primary key, payload jsonb, {columns})"))
                .await;
        let found = gaps(own.db.conninfo(), &["--table", "tasks"]);
        assert_eq!(found.len(), usize::from(expected.is_some()), "{columns}: {found:?}");
        for part in expected.into_iter().flatten() {
            assert!(found[0].contains(part) && found[0].starts_with("\"warn"), "{columns}: {found:?}");
        }
    }
}

#[tokio::test]
async fn only_a_library_that_deletes_its_successes_has_a_gap() {
    assert_eq!(gaps(database_of("oban").await.conninfo(), &[]), [""; 0]);
    let found = gaps(database_of("laravel").await.conninfo(), &[]);
    assert!(found.len() == 1 && found[0].contains("keeps no successes"), "{found:?}");
}
