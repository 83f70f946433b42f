//! The SQL functions behind an old snapshot, which keeps the lease entry of every job that has run.

use tokio_postgres::Client;

use crate::support::queue::{ask, migrated, number, run};
use crate::support::{DEADLINE, wait_until};

const DEAD: i64 = 20_000;

struct Kind {
    table: &'static str,
    claim: &'static str,
    type_column: &'static str,
    running: &'static str,
}

const KINDS: [Kind; 3] = [
    Kind { table: "jobs", claim: "claim", type_column: "job_type", running: "running" },
    Kind { table: "billing", claim: "claim_billing", type_column: "job_type", running: "running" },
    Kind { table: "outbox", claim: "claim_messages", type_column: "topic", running: "PROCESSING" },
];

async fn add_leases(client: &Client, kind: &Kind, job_type: &str, n: i64, ago: &str) {
    let Kind { table, type_column, running, .. } = kind;
    let sql = format!(
        "insert into pgwake.{table} ({type_column}, status, locked_by, locked_until, lease_token)
         select '{job_type}', '{running}', 'dead', now() - interval '{ago}', gen_random_uuid()
         from generate_series(1, {n})"
    );
    run(client, &sql).await;
}

#[tokio::test]
async fn claims_skip_dead_lease_entries_and_still_find_every_expired_lease() {
    for kind in &KINDS {
        let Kind { table, claim, type_column, .. } = kind;
        let db = migrated().await;
        let (client, old) = (db.connect().await, db.connect().await);
        run(&client, "select pgwake.create_queue('billing')").await;
        add_leases(&client, kind, "gone", DEAD, "1 hour").await;
        run(&old, "begin isolation level repeatable read; select 1").await;
        run(&client, &format!("delete from pgwake.{table}")).await;

        // One statement, so that neither the network nor this process can put time between the claims.
        run(&client, "begin").await;
        let read = format!("select pg_stat_get_xact_tuples_returned('pgwake.{table}_leased'::regclass)");
        let before = number(&client, &read).await;
        run(
            &client,
            &format!("do $$ begin for i in 1..50 loop perform pgwake.{claim}('w'); end loop; end $$"),
        )
        .await;
        let entries = number(&client, &read).await - before;
        run(&client, "commit").await;
        assert!((DEAD..25 * DEAD).contains(&entries), "{table}: 50 claims read {entries} entries");

        let claimed = format!("select {type_column} from pgwake.{claim}('w')");
        add_leases(&client, kind, "just expired", 1, "0 s").await;
        assert_eq!(ask(&client, &claimed).await.as_deref(), Some("just expired"), "{table}");
        add_leases(&client, kind, "below the mark", 1, "2 hours").await;
        let found = wait_until("a whole search", DEADLINE, async || ask(&client, &claimed).await).await;
        assert_eq!(found, "below the mark", "{table}");
    }
}
