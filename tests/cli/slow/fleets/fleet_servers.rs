//! A fleet tells servers apart, however it reaches them.

use pgwake::demo::{Halt, Options};

use crate::exporter::Exporter;
use crate::fleets::{Config, STUCK, own_server, series};
use crate::pooler::Pooler;
use crate::program::run;
use crate::support::standby::pair;
use crate::support::{connect, on_tcp, tcp_conninfo};

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_and_its_full_primary_behind_one_pooler_are_two_servers() {
    let pair = pair(&[("max_connections", "20"), ("superuser_reserved_connections", "3")]).await;
    let primary = pair.primary.conninfo("postgres");
    assert_eq!(run(&["migrate", &primary], &[], "").code, 0);
    pair.caught_up().await;
    let standby = pair.standby.conninfo("postgres");
    let ran = run(&["check", "--each-database", &standby], &[], "");
    assert!(ran.out.contains("2 queues in 1 database") && ran.out.contains("'unreachable'=0"), "{ran:?}");

    let route = format!(
        "[databases]\nwrites = host={} port={} user=postgres dbname=postgres pool_size=1\n",
        pair.primary.socket_dir().display(),
        pair.primary.port()
    );
    let pooler = Pooler::with(&pair.standby, "session", &route).await;
    let config = Config::of(&[
        ("a", &pooler.conninfo("postgres"), ""),
        ("b", &pooler.conninfo("writes"), ""),
        ("c", &standby, ""),
    ]);
    let mut clients = Vec::new();
    for _ in 0..18 {
        clients.push(connect(&primary).await);
    }
    let page = run(&["metrics", "--once", "--fleet"], &config.env(), "").out;
    let servers = series(&page, "pgwake_server_info{");
    assert_eq!(servers.len(), 2, "a and c are on one server: {page}");
    assert!(servers[0].contains("standby") && !servers[0].contains(" (a)"), "{page}");
    assert!(servers[1].contains("primary") && servers[1].contains(" (b)\""), "{page}");
    assert!(series(&page, "pgwake_connections{")[1].ends_with(" 19"), "{page}");
    let ran = run(&["check", "--fleet"], &config.env(), "");
    assert!(
        matches!(ran.code, 1 | 2) && ran.out.contains("- b / ") && ran.out.contains("connections"),
        "{ran:?}"
    );
    let ran = run(&["status", "--fleet"], &config.env(), "");
    assert!(ran.out.contains(" (b)  no connection is left"), "{ran:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_neither_doubles_nor_renames_a_server() {
    let mut server = own_server(&["a", "b", "c"]).await;
    let admin = connect(&server.conninfo("postgres")).await;
    let exporter = Exporter::every("1s", &server.conninfo("postgres"), &["--each-database"]);
    let before =
        exporter.until("all databases", |it| series(it, "pgwake_queues_unlisted{").len() == 3).await;
    let name = series(&before, "pgwake_server_info{")[0];
    // The first database never learns of the restart.
    admin.batch_execute("alter database a allow_connections false").await.unwrap();
    admin.batch_execute("alter system set max_connections = 33").await.unwrap();
    server.restart(Halt::Fast).unwrap();
    let old_limit = series(&before, "pgwake_connections_max{");
    exporter
        .until("the new limit", |page| {
            let servers = series(page, "pgwake_server_info{");
            assert!(servers.is_empty() || servers == [name], "{page}");
            series(page, "pgwake_connections_max{").iter().any(|it| !old_limit.contains(it))
        })
        .await;
}

#[tokio::test]
async fn each_database_is_read_over_tls() {
    let issued = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let root = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&root, issued.cert.pem()).unwrap();
    let files = vec![
        ("server.crt".to_owned(), issued.cert.pem().into_bytes()),
        ("server.key".to_owned(), issued.signing_key.serialize_pem().into_bytes()),
        ("pg_hba.conf".to_owned(), b"local all all trust\nhostssl all all all scram-sha-256\n".to_vec()),
    ];
    let server = on_tcp(Options {
        settings: vec![("ssl".to_owned(), "on".to_owned())],
        files,
        ..Options::default()
    });
    connect(&server.conninfo("postgres")).await.batch_execute("create database shop").await.unwrap();
    assert_eq!(run(&["migrate", &server.conninfo("shop")], &[], "").code, 0);
    connect(&server.conninfo("shop")).await.batch_execute(STUCK).await.unwrap();
    let plain = tcp_conninfo(&server, "postgres");
    let secure = format!("{plain} sslmode=verify-full sslrootcert={}", root.path().display());
    let ran = run(&["check", "--each-database", &secure], &[], "");
    assert!(ran.code == 2 && ran.out.contains("shop / jobs: no worker alive"), "{ran:?}");
    assert_eq!(run(&["check", "--each-database", &format!("{plain} sslmode=disable")], &[], "").code, 3);
}
