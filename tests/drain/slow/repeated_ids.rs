//! Rows that share an id all run, and none is marked because another one ran.

use crate::support::drain_scene::Scene;
use crate::support::server;

const COLUMNS: &str =
    "id int, payload text, status text default 'ready', run_at timestamptz not null default now(),
    locked_by text, locked_until timestamptz, token uuid, sent_at timestamptz";
const WORDS: &str = "columns.status = 'status'
    states = { ready = 'ready', running = 'running', done = 'done', failed = 'failed' }";
const LEASE: &str = "columns.locked_by = 'locked_by'\ncolumns.locked_until = 'locked_until'";

#[tokio::test]
async fn every_row_of_an_id_runs_once_however_it_is_held() {
    let plain = format!(
        "create table outbox ({COLUMNS}); insert into outbox select n / 3, n from generate_series(0, 5) n"
    );
    let inherited = format!(
        "create table outbox ({COLUMNS}, primary key (id)); create table child () inherits (outbox);
         insert into outbox select n, n from generate_series(0, 2) n; insert into child select n, n + 3 from generate_series(0, 2) n"
    );
    let fenced = format!(
        "fencing = 'token'\ncolumns.run_at = 'run_at'\ncolumns.lease_token = 'token'\n{LEASE}\n{WORDS}"
    );
    for (sql, holding) in [
        (&plain, WORDS.to_owned()),
        (&plain, fenced),
        (&plain, format!("hold = 'marker'\ncolumns.done_at = 'sent_at'\n{LEASE}")),
        (&inherited, WORDS.to_owned()),
        (&inherited, "hold = 'row-lock'\ncolumns.done_at = 'sent_at'".to_owned()),
    ] {
        let profile =
            format!("table = 'outbox'\ncolumns.id = 'id'\ncolumns.payload = 'payload'\n{holding}");
        let scene = Scene::on(server(), sql, &profile).await;
        scene
            .work(&["--until-empty", "--concurrency", "4"], "echo $(cat) >>payloads")
            .ends_with(0, "")
            .await;
        let payloads = std::fs::read_to_string(scene.file("payloads")).unwrap();
        let mut payloads = Vec::from_iter(payloads.lines());
        payloads.sort_unstable();
        assert_eq!(payloads, ["0", "1", "2", "3", "4", "5"], "{holding}");
        let done = "select count(*) from outbox where status = 'done' or sent_at is not null";
        assert_eq!(scene.text(done).await, "6", "{holding}");
    }
}
