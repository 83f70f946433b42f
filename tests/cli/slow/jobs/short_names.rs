//! Commands that get a type's name as the screen shows it, and the text of `status` on such types.

use crate::program::{self, Ran};
use crate::support::Db;
use crate::support::queue::migrated;

const JOBS: &str = "insert into pgwake.jobs (job_type, status, attempts, finished_at, last_error)
    select unnest(array['shop.tasks.charge_card', 'shop.tasks.send', 'shop.mail.send', 'shop.tasks.sync', 'sync']), 'failed', 5, now(), 'no'";

async fn shop() -> Db {
    let db = migrated().await;
    db.connect().await.batch_execute(JOBS).await.unwrap();
    db
}

fn run(db: &Db, command: &str) -> String {
    let args: Vec<&str> = command.split(' ').chain(["--queue", "jobs", "-d", db.conninfo()]).collect();
    let Ran { out, err, .. } = program::run(&args, &[], "");
    out + &err
}

#[tokio::test]
async fn a_list_for_people_takes_a_short_name_that_fits_one_type_and_says_so() {
    let db = shop().await;
    let said = run(&db, "job --list --type charge_card");
    assert!(said.contains("so this lists shop.tasks.charge_card") && said.contains("failed"), "{said}");
    let said = run(&db, "job --list --type send");
    assert!(said.contains("full name: shop.mail.send or shop.tasks.send"), "{said}");
    let said = run(&db, "job --list --type sync");
    assert!(said.contains("sync") && !said.contains("shop.tasks.sync"), "{said}");
}

#[tokio::test]
async fn programs_and_actions_take_a_name_exactly_and_are_told_the_full_one() {
    let db = shop().await;
    for (command, code) in [
        ("job --list --type charge_card --ids", 0),
        ("job --list --type charge_card --json", 0),
        ("job charge_card --json", 1),
        ("job retry --type charge_card --dry-run", 0),
        ("job retry --type charge_card --yes", 0),
        ("job pause charge_card --dry-run", 0),
        ("job pause charge_card --yes", 0),
    ] {
        let args: Vec<&str> = command.split(' ').chain(["--queue", "jobs", "-d", db.conninfo()]).collect();
        let ran = program::run(&args, &[], "");
        let said = format!("{}{}", ran.out, ran.err);
        assert!(
            ran.code == code && said.contains("full name: shop.tasks.charge_card"),
            "{command}: {ran:?}"
        );
        assert_eq!(said.matches("shop.tasks.charge_card").count(), 1, "{command}: {said}");
        assert!(!command.contains("--ids") || ran.out.is_empty(), "{ran:?}");
    }
    let changes = "select (select count(*) from pgwake.jobs where status <> 'failed') || ' '
                          || (select string_agg(job_type, ' ') from pgwake.pauses)";
    assert_eq!(
        db.connect().await.query_one(changes, &[]).await.unwrap().get::<_, String>(0),
        "0 charge_card"
    );
}

#[tokio::test]
async fn status_has_the_overviews_figures_and_types_without_other_zeros() {
    let said = run(&shop().await, "status");
    let lines = Vec::from_iter(said.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")));
    let figures = lines.iter().position(|line| line.starts_with("done ")).expect(&said);
    for (line, name) in
        lines[figures..].iter().zip(["done", "queue", "oldest ready", "leases", "claims", "reconnects"])
    {
        assert!(line.starts_with(name), "{said}");
    }
    assert_eq!(lines[figures + 1], "queue 0 ready · 5 failed", "{said}");
    assert!(lines.contains(&"type failed".to_owned()) && lines.contains(&"sync 1".to_owned()), "{said}");
}
