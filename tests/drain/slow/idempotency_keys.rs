//! A receiver that several databases share must be able to tell their jobs apart, and to recognize each again.

use crate::support::drain_scene::{COLUMNS, Scene};
use crate::support::server;

/// The key of the only job, which waits again afterwards.
async fn key_of(scene: &Scene) -> String {
    scene.drain("echo \"$PGWAKE_IDEMPOTENCY_KEY\" >key").ends_with(0, "").await;
    scene.sql("update outbox set published_at = null").await;
    std::fs::read_to_string(scene.file("key")).unwrap().trim().to_owned()
}

async fn outbox(columns: &str, row: &str, profile: &str) -> Scene {
    let sql = format!(
        "create table outbox ({columns}, payload text, published_at timestamptz); insert into outbox values ({row})"
    );
    Scene::on(server(), &sql, &format!("hold = 'row-lock'\n{profile}")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_has_the_database_the_table_the_id_and_the_time_of_creation() {
    let without_creation = COLUMNS.replace("columns.created_at = 'created_at'", "");
    for (column, value, profile, end) in [
        ("created_at timestamptz", "'2026-01-01 00:00:00.25+00'", COLUMNS, "/1767225600.250000"),
        ("created_at timestamptz", "'2026-01-01 00:00:00.25+00'", &without_creation, "/1767225600.250000"),
        ("created_at bigint", "1767225600", COLUMNS, "/1767225600"),
        ("note text", "''", &without_creation, ""),
    ] {
        let scene = outbox(&format!("id int primary key, {column}"), &format!("7, {value}"), profile).await;
        let expected = format!("{}/public.outbox/7{end}", scene.db.name);
        assert_eq!(key_of(&scene).await, expected);
        let name = &scene.db.name;
        let settings = format!(
            "alter database {name} set timezone = 'Asia/Seoul'; alter database {name} set datestyle = 'German'"
        );
        scene.sql(&settings).await;
        assert_eq!(key_of(&scene).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_uuid_or_a_stored_key_is_unique_by_itself() {
    const UUID: &str = "0b6f4a1e-77c1-4a0c-9d55-3f2a8c1d9e70";
    for id in ["uuid", "text"] {
        let columns = format!("id {id} primary key, created_at timestamptz");
        let scene = outbox(&columns, &format!("'{UUID}', now()"), COLUMNS).await;
        assert_eq!(key_of(&scene).await, format!("public.outbox/{UUID}"));
    }
    let profile = format!("{COLUMNS}\ncolumns.idempotency_key = 'once'");
    let scene =
        outbox("id int primary key, created_at timestamptz, once text", "7, now(), 'order-7'", &profile)
            .await;
    assert_eq!(key_of(&scene).await, "order-7");
}
