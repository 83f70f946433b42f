//! The benchmark's own session, and those of the dashboard.

use tokio_postgres::NoTls;

pub async fn connect(conninfo: &str) -> tokio_postgres::Client {
    let (client, connection) = tokio_postgres::connect(conninfo, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// The backends of the running dashboard.
pub async fn backends(db: &tokio_postgres::Client) -> Vec<String> {
    let sql = "select pid::text from pg_stat_activity where application_name like 'pgwake/%'";
    db.query(sql, &[]).await.unwrap().iter().map(|r| r.get(0)).collect()
}
