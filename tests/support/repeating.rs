//! An application that keeps writing while a command runs. Its loop is in the server, so it never lags behind the server.

use tokio_postgres::Client;

use crate::support::queue::{number, run};
use crate::support::{DEADLINE, Db, backend_pid, wait_until};

/// Runs `command` while `client` commits the statement `sql` again and again, with a pause in between.
pub async fn while_repeating<T>(
    db: &Db,
    client: &Client,
    sql: &str,
    pause_s: f64,
    command: impl FnOnce() -> T,
) -> T {
    let gate = db.connect().await;
    run(&gate, "select pg_advisory_lock(1)").await;
    run(client, "set statement_timeout = 0").await;
    let pid = backend_pid(client).await;
    let repeat = format!(
        "do $do$ begin while not pg_try_advisory_xact_lock(1) loop
           execute $sql${sql}$sql$; commit; perform pg_sleep({pause_s});
         end loop; end $do$"
    );
    let beside = async {
        let sleeps =
            format!("select count(*) from pg_stat_activity where pid = {pid} and wait_event = 'PgSleep'");
        wait_until("the loop runs", DEADLINE, async || (number(&gate, &sleeps).await == 1).then_some(()))
            .await;
        let outcome = command();
        run(&gate, "select pg_advisory_unlock(1)").await;
        outcome
    };
    tokio::join!(run(client, &repeat), beside).1
}
