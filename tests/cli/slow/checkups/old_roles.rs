//! Roles that were made before a migration, and lack the rights to what it added.

use pgwake::demo::Server;

use crate::program::run;
use crate::support::{copied, database_on};

#[tokio::test]
async fn an_operator_role_without_rights_for_pauses_is_reported_with_its_fix() {
    let server = Server::start(copied()).unwrap();
    let db = database_on(&server).await;
    let pgwake = |args: &[&str]| run(&[args, &["-d", db.conninfo()]].concat(), &[], "");
    assert_eq!(pgwake(&["migrate"]).code, 0);
    let (client, roles) = (db.connect().await, pgwake(&["migrate", "--print-roles"]).out);
    client
        .batch_execute(&format!("{roles}; revoke all on pgwake.pauses from pgwake_operator"))
        .await
        .unwrap();
    assert!(pgwake(&["migrate"]).err.contains("pgwake migrate --print-roles | psql"));
    assert!(pgwake(&["doctor", "--json"]).out.contains("can't pause jobs"));
    client.batch_execute(&roles).await.unwrap();
    assert!(!pgwake(&["doctor", "--json"]).out.contains("can't pause jobs"));
}
