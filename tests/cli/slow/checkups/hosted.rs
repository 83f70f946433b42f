//! `pgwake doctor` on servers that are set up as hosts do it.

use crate::checkup::{doctor, paste, quick_server};
use crate::support::queue::run as sql;
use crate::support::{DEADLINE, database_on, wait_until};

#[tokio::test]
async fn claim_success_passes_only_once_the_role_can_read_the_extension_and_it_counts() {
    let server = quick_server(&[("shared_preload_libraries", "pg_stat_statements")]);
    let db = database_on(&server).await;
    let admin = db.connect().await;
    sql(&admin, include_str!("../../../libraries/fixtures/river.sql")).await;
    sql(
        &admin,
        "create schema extensions; create extension pg_stat_statements schema extensions;
         revoke execute on function extensions.pg_stat_statements from public;
         create role watch login in role pg_monitor; grant select on all tables in schema public to watch",
    )
    .await;
    sql(&admin, "alter system set pg_stat_statements.track = none").await;
    sql(&admin, "select pg_reload_conf()").await;
    let tracks = async |wanted: &str| {
        let row = admin.query_one("show pg_stat_statements.track", &[]).await.unwrap();
        (row.get::<_, &str>(0) == wanted).then_some(())
    };
    wait_until("nothing is counted", DEADLINE, async || tracks("none").await).await;

    let as_watcher = format!("{} user=watch", db.conninfo());
    paste(&admin, doctor(&as_watcher, &[]).trouble("claim success", "may not use")).await;
    paste(&admin, doctor(&as_watcher, &[]).trouble("claim success", "track is none")).await;
    wait_until("statements are counted", DEADLINE, async || tracks("top").await).await;
    let report = doctor(&as_watcher, &[]);
    let finding = report.findings().iter().find(|finding| finding["check"] == "claim success").unwrap();
    assert_eq!(finding["found"], "estimated from pg_stat_statements");
}
