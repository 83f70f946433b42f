//! The password file and the service file are read for each connection.

use std::os::unix::fs::PermissionsExt;

use pgwake::demo::Options;

use crate::cli::slow::reports::migrated_tables::LARAVEL;
use crate::exporter::Exporter;
use crate::support::{self, PASSWORD};

#[tokio::test]
async fn an_exporter_says_why_it_cant_log_in_and_takes_a_new_password() {
    let server = support::on_tcp(Options::default());
    let admin = support::connect(&server.conninfo("postgres")).await;
    admin.batch_execute(LARAVEL).await.unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    let save = |password: &str, mode: u32| {
        std::fs::write(&file, format!("*:*:*:postgres:{password}\n")).unwrap();
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(mode)).unwrap();
    };
    save(&PASSWORD, 0o600);
    let conninfo = format!(
        "host=127.0.0.1 port={} user=postgres dbname=postgres passfile={}",
        server.port(),
        file.path().display()
    );
    let mut exporter = Exporter::every("1s", &conninfo, &[]);
    exporter.until("it's up", |page| page.contains("\npgwake_up 1")).await;

    admin.batch_execute("alter role postgres password 'second'").await.unwrap();
    admin
        .batch_execute(
            "select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'pgwake/%'",
        )
        .await
        .unwrap();
    exporter.wait_for_line("(this password gets one login a minute)").await;
    // Without a limit, each session would try five times meanwhile.
    tokio::time::sleep(std::time::Duration::from_secs(6)).await;
    let log = std::fs::read_to_string(server.folder().join("log")).unwrap();
    assert!((1..=4).contains(&log.matches("password authentication failed").count()), "{log}");
    save("second", 0o644);
    exporter.wait_for_line("other users can read it").await;
    save("second", 0o600);
    exporter.wait_for_line("connected again").await;
    exporter.until("it's up again", |page| page.contains("\npgwake_up 1")).await;
}

#[tokio::test]
async fn an_exporter_takes_a_new_password_from_the_service_file() {
    let server = support::on_tcp(Options::default());
    let admin = support::connect(&server.conninfo("postgres")).await;
    admin.batch_execute(LARAVEL).await.unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    let service =
        format!("[shop]\nhost=127.0.0.1\nport={}\nuser=postgres\ndbname=postgres\n", server.port());
    std::fs::write(&file, format!("{service}password={}\n", *PASSWORD)).unwrap();
    let mut exporter =
        Exporter::every("1s", &format!("service=shop servicefile={}", file.path().display()), &[]);
    exporter.until("it's up", |page| page.contains("\npgwake_up 1")).await;

    admin.batch_execute("alter role postgres password 'second'").await.unwrap();
    admin
        .batch_execute(
            "select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'pgwake/%'",
        )
        .await
        .unwrap();
    exporter.wait_for_line("password authentication failed").await;
    std::fs::write(&file, "").unwrap();
    exporter.wait_for_line("there is no service \"shop\"").await;
    std::fs::write(&file, format!("{service}password=second\n")).unwrap();
    exporter.wait_for_line("connected again").await;
}
