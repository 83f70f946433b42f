//! The connection breaks after the server has committed a claim, and the worker never learns which job it got.

use crate::support::drain_scene::Scene;
use crate::support::proxy::Link;
use crate::support::server;

const PROFILE: &str = "table = 'outbox'
    hold = 'word'
    columns.status = 'status'
    states = { ready = 'pending', running = 'sending', done = 'sent', failed = 'failed' }";
/// Only a claim has the length of the lease, as an argument.
const CLAIM: &str = "'4321'";

#[tokio::test(flavor = "multi_thread")]
async fn a_drain_says_so_unless_it_has_found_the_job_or_no_job_is_running() {
    for (holder, rows, code, sent, said) in [
        ("", 3, 3, "2", "up to 1 job may stay marked as running"),
        ("columns.locked_by = 'locked_by'", 3, 0, "3", "1 job given back"),
        ("", 0, 0, "0", "the answer to a claim got lost"),
    ] {
        let sql = format!(
            "create table outbox (id serial primary key, status text not null default 'pending', locked_by text);
             insert into outbox select from generate_series(1, {rows})"
        );
        let mut scene = Scene::on(server(), &sql, &format!("{PROFILE}\n{holder}")).await;
        let socket = server().socket_dir().join(format!(".s.PGSQL.{}", server().port()));
        let link = Link::to(socket, 1e9).await;
        scene.conninfo = link.conninfo(&scene.db.name);
        link.lose_answers_to(CLAIM, 1);
        scene.work(&["--until-empty", "--lease", "4321s"], "true").ends_with(code, said).await;
        assert_eq!(scene.text("select count(*) from outbox where status = 'sent'").await, sent);
    }
}
