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
async fn reads_and_previews_take_a_short_name_that_fits_one_type() {
    let db = shop().await;
    for command in [
        "job retry --type charge_card --dry-run",
        "job pause charge_card --dry-run",
        "job --list --type charge_card",
        "job charge_card",
    ] {
        let said = run(&db, command);
        assert!(
            said.contains("shop.tasks.charge_card") && !said.contains("full name"),
            "{command}: {said}"
        );
        let said = run(&db, &command.replace("charge_card", "send"));
        assert!(said.contains("full name: shop.mail.send or shop.tasks.send"), "{command}: {said}");
        let said = run(&db, &command.replace("charge_card", "sync"));
        assert!(said.contains("sync") && !said.contains("shop.tasks.sync"), "{command}: {said}");
    }
}

#[tokio::test]
async fn with_yes_a_short_name_changes_nothing() {
    let db = shop().await;
    for command in ["job retry --type charge_card --yes", "job pause charge_card --yes"] {
        let said = run(&db, command);
        assert!(said.contains("full name: shop.tasks.charge_card"), "{command}: {said}");
    }
    let changes = "select (select count(*) from pgwake.jobs where status <> 'failed') + (select count(*) from pgwake.pauses)";
    assert_eq!(db.connect().await.query_one(changes, &[]).await.unwrap().get::<_, i64>(0), 0);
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
