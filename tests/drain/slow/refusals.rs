//! A profile is refused until a person says how its jobs are held and ended. The refusal has the lines to add.

use crate::program;
use crate::support::drain_scene::Scene;
use crate::support::server;
use crate::support::server_errors::NoServerErrors;

async fn assert_drains_only_with(columns: &str, profile: &str, lines: &[&str], left: &str) {
    let sql = format!(
        "create table outbox (id serial primary key, {columns}); insert into outbox default values"
    );
    let scene = Scene::on(server(), &sql, &format!("table = 'outbox'\n{profile}")).await;
    let refusal = scene.drain("true").ends_with(1, "").await;
    assert!(scene.ran().is_empty() && lines.iter().all(|line| refusal.contains(line)), "{refusal}");
    scene.set_profile(&format!("{}\ntable = 'outbox'\n{profile}", lines.join("\n")));
    scene.drain("true").ends_with(0, "").await;
    assert_eq!(
        (scene.ran(), scene.text("select min(outbox::text) from outbox").await.as_str()),
        (vec![1], left)
    );
}

#[tokio::test]
async fn a_plain_outbox_needs_a_row_lock() {
    assert_drains_only_with(
        "sent bool default false",
        "columns.done_at = 'sent'",
        &[r#"hold = "row-lock""#],
        "(1,t)",
    )
    .await;
}

#[tokio::test]
async fn a_table_without_a_word_for_failed_needs_a_person_to_say_so() {
    let words = "states = { ready = 'new', running = 'busy', done = 'ok' }";
    assert_drains_only_with("status text default 'new'", words, &[r#"hold = "word""#], "(1,ok)").await;
}

#[tokio::test]
async fn a_lock_beside_a_status_needs_a_marker() {
    let profile = "states = { ready = 'new', done = 'ok' }\ncolumns.locked_at = 'busy'";
    let columns = "status text default 'new', busy bool default false";
    assert_drains_only_with(columns, profile, &[r#"hold = "marker""#], "(1,ok,f)").await;
}

#[tokio::test]
async fn nothing_is_deleted_unless_the_profile_says_so() {
    let delete = r#"finish = "delete""#;
    assert_drains_only_with("body text", "every_row_waits = true", &[r#"hold = "row-lock""#, delete], "")
        .await;
    assert_drains_only_with("body text", "every_row_waits = true\nhold = 'row-lock'", &[delete], "").await;
}

#[tokio::test]
async fn a_generated_state_is_refused_before_anything_runs() {
    let sql = "create table outbox (id serial primary key, code int not null,
                 status text generated always as (case code when 0 then 'new' when 1 then 'ok' else 'dead' end) stored);
               insert into outbox (code) values (0), (2)";
    let profile =
        "table = 'outbox'\nhold = 'row-lock'\nstates = { ready = 'new', done = 'ok', failed = 'dead' }";
    let scene = Scene::on(server(), sql, profile).await;
    let _log = NoServerErrors::of(&scene.db);
    scene.drain("true").ends_with(1, "status, which is a generated column").await;
    assert!(scene.ran().is_empty());
    let file = scene.file("profile.toml");
    for action in [["retry", "2"], ["give-up", "1"]] {
        let options = ["--dry-run", "-d", scene.db.conninfo(), "--profile", file.to_str().unwrap()];
        let ran = program::run(&[&["job"], &action[..], &options].concat(), &[], "");
        assert!(ran.code == 1 && ran.err.contains("status, which is a generated column"), "{ran:?}");
    }
}
