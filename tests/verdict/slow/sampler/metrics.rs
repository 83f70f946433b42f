//! `pgwake metrics` as Prometheus and other clients see it: the real binary on a real server.

use crate::program;
use crate::support::figures::report_time;
use std::collections::BTreeSet;
use std::io::{BufRead, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Instant;

use crate::exporter::{Exporter, value};
use crate::support::queue::{ask, migrated, run as sql};
use crate::support::{DEADLINE, database_on, premigrated, wait_until};
use pgwake::demo::{Halt, Server};
use pgwake::diagnosis::FINDINGS;
use pgwake::export::metrics::FAMILIES;

#[tokio::test]
async fn the_page_has_the_figures_of_the_queue() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(
        &client,
        "insert into pgwake.jobs (job_type, run_at) select 't', now() - interval '70 s' from generate_series(1, 3);
         insert into pgwake.jobs (job_type, run_at) select 't', now() + interval '1 hour' from generate_series(1, 2);
         insert into pgwake.jobs (job_type, status, attempts, locked_by, locked_until, lease_token)
           values ('t', 'running', 1, 'gone', now() - interval '1 min', gen_random_uuid());
         insert into pgwake.workers (name, ledger, host, pid, version, jobs_done, seen_at)
           values ('w', 'jobs', 'h', 1, '0', 100, now() + interval '1 h')",
    )
    .await;
    let exporter = Exporter::start(db.conninfo(), &["--profile", "jobs"]);
    let page = exporter
        .until("the slow lane has passed and rates are known", |p| {
            value(p, "pgwake_up") == Some(1.0)
                && value(p, r#"pgwake_table_bytes{queue="jobs"}"#).is_some()
                && value(p, r#"pgwake_arrived_jobs_per_second{queue="jobs"}"#).is_some()
                && value(p, "pgwake_listener_up") == Some(1.0)
        })
        .await;
    for (series, is) in [
        (r#"pgwake_jobs{queue="jobs",state="ready"}"#, 3.0),
        (r#"pgwake_jobs{queue="jobs",state="scheduled"}"#, 2.0),
        (r#"pgwake_jobs{queue="jobs",state="running"}"#, 1.0),
        (r#"pgwake_jobs{queue="jobs",state="failed"}"#, 0.0),
        (r#"pgwake_jobs_capped{queue="jobs",state="ready"}"#, 0.0),
        (r#"pgwake_expired_leases{queue="jobs"}"#, 1.0),
        (r#"pgwake_workers_alive{queue="jobs"}"#, 1.0),
        // Jobs done before the exporter started aren't counted.
        (r#"pgwake_worker_jobs_total{queue="jobs",outcome="done"}"#, 0.0),
        (r#"pgwake_alert_firing{queue="jobs",alert="oldest-ready",level="warning"}"#, 1.0),
        (r#"pgwake_alert_firing{queue="jobs",alert="no-worker",level="critical"}"#, 0.0),
    ] {
        assert_eq!(value(&page, series), Some(is), "{series}\n{page}");
    }
    let oldest = value(&page, r#"pgwake_oldest_ready_job_age_seconds{queue="jobs"}"#).unwrap();
    assert!((70.0..600.0).contains(&oldest), "{oldest}");
    // There were no claims, so there's no success rate.
    assert!(!page.contains("pgwake_claim_success_rate{"), "{page}");
    sql(&client, "update pgwake.workers set jobs_done = 107, seen_at = seen_at + interval '1 s'").await;
    sql(&client, "select pg_notify('pgwake_work', '') from generate_series(1, 2)").await;
    exporter
        .until("a counter that grows by what was done", |p| {
            value(p, r#"pgwake_worker_jobs_total{queue="jobs",outcome="done"}"#) == Some(7.0)
        })
        .await;
    // A worker deletes its row when it exits. The counter must keep its value.
    sql(&client, "delete from pgwake.workers").await;
    let page = exporter
        .until("no worker is left", |p| value(p, r#"pgwake_workers_alive{queue="jobs"}"#) == Some(0.0))
        .await;
    assert_eq!(value(&page, r#"pgwake_worker_jobs_total{queue="jobs",outcome="done"}"#), Some(7.0));
    exporter
        .until("the wake-up", |p| value(p, r#"pgwake_wakeups_total{channel="pgwake_work"}"#) >= Some(1.0))
        .await;
}

#[tokio::test]
async fn a_problem_has_one_series_with_its_culprit_and_no_error_or_statement() {
    let db = migrated().await;
    let client = db.connect().await;
    let failed = "insert into pgwake.jobs (job_type, status, attempts, last_error, started_at, finished_at)
                  select 'sync', 'failed', 5, 'no customer Ann', now(), now() from generate_series(1, 40)";
    sql(&client, failed).await;
    let exporter = Exporter::start(db.conninfo(), &[]);
    let page = exporter.until("the type", |page| page.contains(r#"culprit="type sync"} 1"#)).await;
    assert!(!page.contains("Ann"), "{page}");

    let pid = ask(&client, "select pg_backend_pid()::text").await.unwrap();
    sql(&client, "set application_name = 'report'; begin; lock table pgwake.jobs").await;
    let page = exporter
        .until("the session", |page| page.contains(&format!(r#"culprit="pid {pid} (report)"}} 1"#)))
        .await;
    let of_lock = page
        .lines()
        .filter(|line| line.starts_with("pgwake_problem_info") && line.contains("table-locked"));
    assert_eq!(of_lock.count(), 1, "{page}");
    assert!(!page.contains("lock table"), "{page}");
}

#[tokio::test]
async fn scrapes_cause_no_extra_database_queries() {
    let db = migrated().await;
    let client = db.connect().await;
    let exporter = Exporter::configured("1h", db.conninfo(), "slow = '1h'");
    exporter
        .until("both lanes have passed", |p| value(p, r#"pgwake_table_bytes{queue="jobs"}"#).is_some())
        .await;
    exporter.until("the first sample", |p| value(p, "pgwake_up") == Some(1.0)).await;
    // Ask the server which sampler sessions exist, and when each began its last statement.
    let statements = "select count(*) || ': ' || string_agg(pid || ' ' || query_start, ', ' order by pid)
         from pg_stat_activity where datname = current_database() and application_name = 'pgwake/stats'";
    let began = Instant::now();
    let mut before = ask(&client, statements).await.unwrap();
    assert!(before.starts_with("2: "), "fast lane and slow lane: {before}");
    let mut with_statements = 0;
    for _ in 0..200 {
        std::thread::scope(|scrapers| {
            for _ in 0..2 {
                scrapers.spawn(|| assert!(exporter.page().contains("pgwake_up 1")));
            }
        });
        let after = ask(&client, statements).await.unwrap();
        with_statements += u64::from(after != before);
        before = after;
    }
    // The slow lane ends its first pass after it has sent the table's size, with fewer than 50 statements. Then the exporter
    // only looks for new queues every 5 s. A slow machine only raises the limit.
    let most = 50 + 3 * (began.elapsed().as_secs() / 5);
    assert!(with_statements <= most, "statements ran during {with_statements} of 200 rounds of scrapes");
    assert_eq!(value(&exporter.page(), "pgwake_samples_total"), Some(1.0));
}

#[tokio::test]
async fn the_page_is_well_formed_prometheus_text() {
    let db = migrated().await;
    let client = db.connect().await;
    sql(&client, "select pgwake.enqueue('mail', '{}')").await;
    let ran = program::run(&["metrics", "--once", db.conninfo()], &[], "");
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    // Save the page, so that promtool can check it too where it's installed.
    std::fs::write(concat!(env!("CARGO_TARGET_TMPDIR"), "/metrics.txt"), &ran.out).unwrap();
    let (mut helped, mut typed, mut series) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for line in ran.out.lines() {
        if let Some(rest) = line.strip_prefix("# HELP ") {
            helped.insert(rest.split(' ').next().unwrap().to_owned());
        } else if let Some(rest) = line.strip_prefix("# TYPE ") {
            let (name, kind) = rest.split_once(' ').unwrap();
            assert_eq!(kind == "counter", name.ends_with("_total"), "{line}");
            typed.insert(name.to_owned());
        } else {
            let (name, value) = line.rsplit_once(' ').unwrap();
            assert!(value.parse::<f64>().is_ok_and(f64::is_finite), "{line}");
            assert!(series.insert(name.to_owned()), "twice: {name}");
            let family = name.split('{').next().unwrap();
            assert!(helped.contains(family) && typed.contains(family), "{line}");
        }
    }
    assert_eq!(helped, typed);
    assert!(series.len() > 60, "{}", ran.out);
    for f in FAMILIES {
        assert!(f.help.ends_with('.'), "{}", f.name);
        assert!(
            f.kind() == "gauge" || f.help.contains("since") || f.help.contains("reached"),
            "{}",
            f.name
        );
    }
}

#[tokio::test]
async fn a_queue_whose_name_has_quotes_is_escaped() {
    let db = migrated().await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("odd.toml");
    let text = include_str!("../../../../src/queue/profile/builtin/jobs.toml");
    let name = text.lines().find(|l| l.starts_with("name")).unwrap();
    let channel = text.lines().find(|l| l.starts_with("channel")).unwrap();
    let odd = text.replace(name, r#"name = 'a "b" \c'"#).replace(channel, r#"channel = "two\nlines""#);
    std::fs::write(&file, odd).unwrap();
    let ran =
        program::run(&["metrics", "--once", db.conninfo(), "--profile", file.to_str().unwrap()], &[], "");
    assert_eq!(ran.code, 0, "{}", ran.err);
    let series = r#"pgwake_jobs{queue="a \"b\" \\c",state="ready"} 0"#;
    assert!(ran.out.contains(series), "{}", ran.out);
    // A line break in a channel name is replaced, so the series stays on one line.
    let channel = ran.out.lines().find(|l| l.starts_with("pgwake_wakeups_total{")).unwrap();
    assert!(channel.contains("two") && channel.contains("lines\"} 0"), "{channel}");
    std::fs::write(&file, text.replace(name, r#"name = "a\nb""#)).unwrap();
    let ran =
        program::run(&["metrics", "--once", db.conninfo(), "--profile", file.to_str().unwrap()], &[], "");
    assert_eq!((ran.code, ran.out.as_str()), (1, ""));
    assert!(ran.err.contains("name: must be a plain"), "{}", ran.err);
}

#[tokio::test]
async fn when_the_database_is_down_the_page_says_so_and_drops_stale_figures() {
    let mut server = Server::start(premigrated()).unwrap();
    let db = database_on(&server).await;
    let exporter = Exporter::start(db.conninfo(), &[]);
    wait_until("it is ready", DEADLINE, async || (exporter.get("/ready").0 == 200).then_some(())).await;
    server.stop_only(Halt::Immediate).unwrap();
    let asked = Instant::now();
    let page =
        exporter.until("it is away", |p| value(p, "pgwake_connection_losses_total") > Some(0.0)).await;
    assert_eq!(value(&page, "pgwake_up"), Some(0.0));
    report_time("the loss is noticed", asked.elapsed());
    for family in
        ["pgwake_jobs", "pgwake_oldest_ready_job_age_seconds", "pgwake_alert_firing", "pgwake_connections{"]
    {
        assert!(!page.contains(&format!("\n{family}")), "{family} stands still:\n{page}");
    }
    assert!(value(&page, "pgwake_last_sample_timestamp_seconds").is_some_and(|t| t > 1e9), "{page}");
    assert_eq!(value(&page, "pgwake_connection_losses_total"), Some(1.0));
    assert_eq!(exporter.get("/ready").0, 503);
    let began = Instant::now();
    exporter.page();
    report_time("a scrape", began.elapsed());
    server.start_again().unwrap();
    exporter
        .until("it is back", |p| {
            value(p, "pgwake_up") == Some(1.0)
                && value(p, r#"pgwake_jobs{queue="jobs",state="ready"}"#).is_some()
        })
        .await;
}

#[tokio::test]
async fn an_exporter_that_starts_before_its_database_waits_for_it() {
    let mut server = Server::start(premigrated()).unwrap();
    let db = database_on(&server).await;
    server.stop_only(Halt::Fast).unwrap();
    let mut exporter = Exporter::start(&format!("{} password=hunter2", db.conninfo()), &[]);
    let page = exporter.page();
    assert_eq!(value(&page, "pgwake_up"), Some(0.0));
    assert!(!page.contains("pgwake_last_sample_timestamp_seconds"), "there was none:\n{page}");
    assert_eq!((exporter.get("/ready").0, exporter.get("/healthz").0), (503, 200));
    let mut line = String::new();
    exporter.errors.read_line(&mut line).unwrap();
    assert!(line.contains("cannot connect") && line.contains("trying again"), "{line}");
    assert!(!line.contains("hunter2"), "{line}");
    server.start_again().unwrap();
    exporter.until("it is up", |p| value(p, "pgwake_up") == Some(1.0)).await;
}

#[tokio::test]
async fn misbehaving_clients_do_not_block_other_clients() {
    let db = migrated().await;
    let exporter = Exporter::start(db.conninfo(), &[]);
    exporter.until("it is up", |p| value(p, "pgwake_up") == Some(1.0)).await;

    let (status, head, _) = exporter.ask("POST /metrics HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
    assert!(status == 405 && head.to_lowercase().contains("allow: get, head"), "{head}");
    assert_eq!(exporter.get("/../../etc/passwd").0, 404);
    assert_eq!(exporter.get("/").0, 200);
    let (status, head, body) = exporter.ask("HEAD /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_eq!((status, body.as_str()), (200, ""));
    assert!(head.to_lowercase().contains("content-type: text/plain; version=0.0.4"), "{head}");
    assert!(!exporter.ask("\u{0}\u{1}nonsense\r\n\r\n").1.contains("200 OK"));

    // Open more idle connections than allowed, requests whose headers never end, and clients that never read.
    let idle: Vec<TcpStream> = (0..200).map(|_| exporter.connect()).collect();
    let mut slow: Vec<TcpStream> = (0..20).map(|_| exporter.connect()).collect();
    for stream in &mut slow {
        let _ = stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\nX: ");
    }
    let mut deaf: Vec<TcpStream> = (0..20).map(|_| exporter.connect()).collect();
    for stream in &mut deaf {
        let _ = stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
    }
    let began = Instant::now();
    assert!(exporter.page().contains("\npgwake_up "));
    report_time("a scrape", began.elapsed());

    // Headers over the size limit are rejected, not buffered.
    let mut stream = exporter.connect();
    let more = "x".repeat(1 << 20);
    let _ = write!(stream, "GET /metrics HTTP/1.1\r\nX: {more}");
    let mut all = Vec::new();
    let _ = stream.read_to_end(&mut all);
    let all = String::from_utf8_lossy(&all);
    assert!(all.is_empty() || all.starts_with("HTTP/1.1 431"), "{all}");
    // A request whose headers never end is cut off.
    let mut stuck = exporter.connect();
    stuck.write_all(b"GET /metrics HTTP/1.1\r\nHost").unwrap();
    let began = Instant::now();
    let ended = stuck.read_to_end(&mut Vec::new()).map_err(|e| e.kind());
    assert!(matches!(ended, Ok(_) | Err(ErrorKind::ConnectionReset)), "{ended:?}");
    report_time("endless headers are cut off", began.elapsed());
    drop((idle, slow, deaf));
}

#[test]
fn requests_for_other_hosts_are_rejected_to_prevent_dns_rebinding() {
    // This test doesn't need a database.
    let nowhere = "host=/nonexistent";
    let status = |exporter: &Exporter, path: &str, rest: &str| {
        let (status, _, body) = exporter.ask(&format!("GET {path} HTTP/1{rest}\r\n\r\n"));
        assert!(status == 200 || body.contains("--allow-host") && body.lines().count() == 1, "{body}");
        status
    };
    let exporter = Exporter::start(nowhere, &["--allow-host", "db-1.example", "--allow-host", "db-2"]);
    let port = exporter.address.rsplit(':').next().unwrap();
    for host in ["localhost", "LOCALHOST.", "127.0.0.1", "127.1.2.3", "[::1]", "db-1.example", "DB-2"] {
        for host in [host.to_owned(), format!("{host}:{port}")] {
            assert_eq!(status(&exporter, "/metrics", &format!(".1\r\nHost: {host}")), 200, "{host}");
        }
    }
    assert_eq!(status(&exporter, "/metrics", ".0"), 200);
    for refused in [
        ".1\r\nHost: evil.example",
        ".0\r\nHost: evil.example",
        ".1\r\nHost: localhost.evil.example:9188",
        ".1\r\nHost: 127.0.0.1.evil.example",
        ".1\r\nHost: 127.0.0.1@evil.example",
        ".1\r\nHost: localhost:x@evil.example",
        ".1\r\nHost: [::1].evil.example",
        ".1\r\nHost: 192.0.2.7",
        ".1\r\nHost: localhost\r\nHost: evil.example",
        ".1\r\nHost: evil.example\r\nHost: localhost",
        ".1\r\nHost:",
        ".1",
    ] {
        for path in ["/metrics", "/", "/ready", "/nothing"] {
            assert_eq!(status(&exporter, path, refused), 421, "{refused:?}");
        }
    }
    for (target, host) in [("evil.example", "localhost"), ("localhost", "evil.example")] {
        let path = format!("http://{target}/metrics");
        assert_eq!(status(&exporter, &path, &format!(".1\r\nHost: {host}")), 421, "{target} {host}");
    }
    assert_eq!(status(&exporter, "http://localhost/metrics", ".1\r\nHost: localhost"), 200);
    // An exporter that listens on all addresses accepts any IP address as the host, but no unknown name.
    for listen in ["0.0.0.0:0", "[::]:0"] {
        let exporter = Exporter::on(listen, "100ms", nowhere, &[]);
        for (host, expected) in [("192.0.2.7:1", 200), ("[2001:db8::7]", 200), ("evil.example", 421)] {
            assert_eq!(status(&exporter, "/metrics", &format!(".1\r\nHost: {host}")), expected, "{host}");
        }
    }
}

#[tokio::test]
async fn a_signal_stops_the_exporter_without_waiting_for_its_next_sample() {
    let db = migrated().await;
    let mut exporter = Exporter::every("1h", db.conninfo(), &[]);
    exporter.until("the first sample", |page| value(page, "pgwake_up") == Some(1.0)).await;
    report_time("exit", exporter.terminate());
    let client = db.connect().await;
    let sessions = "select from pg_stat_activity where datname = current_database() and application_name like 'pgwake/%'";
    let have_ended = async || client.query(sessions, &[]).await.unwrap().is_empty().then_some(());
    wait_until("its sessions have ended", DEADLINE, have_ended).await;
}

#[tokio::test]
async fn a_busy_port_and_a_wrong_interval_are_reported() {
    let db = migrated().await;
    let exporter = Exporter::start(db.conninfo(), &[]);
    let ran = program::run(&["metrics", "-d", db.conninfo(), "--address", &exporter.address], &[], "");
    assert_eq!(ran.code, 1);
    assert!(ran.err.contains(&format!("can't listen on {}", exporter.address)), "{}", ran.err);
    assert_eq!(ran.err.trim_end().lines().count(), 1);
    for interval in ["99ms", "61m"] {
        let ran = program::run(&["metrics", "--once", db.conninfo(), "--interval", interval], &[], "");
        assert_eq!(ran.code, 2);
        assert!(ran.err.contains("--interval: must be between 100ms and 1h"), "{}", ran.err);
    }
}

/// The metric names that appear in `text`.
fn named(text: &str) -> BTreeSet<String> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let words = text.split(|c: char| !is_name(c));
    words.filter(|w| w.starts_with("pgwake_")).map(str::to_owned).collect()
}

#[test]
fn every_metric_that_the_examples_name_is_exported() {
    let known: BTreeSet<String> = FAMILIES.iter().map(|f| f.name.to_owned()).collect();
    assert_eq!(known.len(), FAMILIES.len(), "a name twice");
    for (file, least) in [("prometheus-alerts.yml", 8), ("grafana-dashboard.json", 30)] {
        let text = std::fs::read_to_string(format!("examples/{file}")).unwrap();
        let named = named(&text);
        let missing: Vec<_> = named.difference(&known).collect();
        assert!(missing.is_empty(), "{file}: {missing:?}");
        assert!(named.len() >= least, "{file}: {named:?}");
    }
}

#[test]
fn the_grafana_dashboard_is_valid_and_every_alert_rule_has_a_runbook() {
    let text = std::fs::read_to_string("examples/grafana-dashboard.json").unwrap();
    let board: serde_json::Value = serde_json::from_str(&text).unwrap();
    let panels = board["panels"].as_array().unwrap();
    let ids: BTreeSet<_> = panels.iter().map(|p| p["id"].as_u64().unwrap()).collect();
    assert_eq!(ids.len(), panels.len(), "an id twice");
    let mut cells = BTreeSet::new();
    for panel in panels {
        let at = |name: &str| panel["gridPos"][name].as_u64().unwrap();
        assert!(at("x") + at("w") <= 24, "{panel}");
        for x in at("x")..at("x") + at("w") {
            for y in at("y")..at("y") + at("h") {
                assert!(cells.insert((x, y)), "two panels lie on each other: {}", panel["title"]);
            }
        }
        assert!(panel["type"] == "row" || !panel["targets"].as_array().unwrap().is_empty(), "{panel}");
    }
    let rules = std::fs::read_to_string("examples/prometheus-alerts.yml").unwrap();
    for rule in rules.split("- alert: ").skip(1) {
        assert_eq!(rule.matches("runbook: ").count(), 1, "{rule}");
    }
    // The rules forward every alert, and every alert has a runbook of the same name.
    for alert in FINDINGS {
        let level = alert.level.word();
        assert!(rules.contains(&format!(r#"pgwake_alert_firing{{level="{level}""#)), "{}", alert.name);
        assert!(rules.contains("runbook: pgwake runbook {{ $labels.alert }}"));
        assert_eq!(program::run(&["runbook", alert.name], &[], "").code, 0, "{}", alert.name);
    }
    let books = rules.lines().filter_map(|l| l.trim().strip_prefix("runbook: pgwake runbook "));
    let books: Vec<&str> = books.filter(|b| !b.contains("{{")).collect();
    assert!(!books.is_empty());
    for book in books {
        assert_eq!(program::run(&["runbook", book], &[], "").code, 0, "{book}");
    }
}
