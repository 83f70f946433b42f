//! A worker doesn't start if its writes differ from the application's rows in a way that can harm, unless that's intended.

use crate::program::{Screen, patient_config};
use crate::support::drain_scene::Scene;
use crate::support::{DEADLINE, server, wait_until};

const PROFILE: &str = "table = 'mails'
    hold = 'word'
    order = 'id'
    states = { ready = 'new', running = 'busy', done = 'sent', failed = 'dead' }
    [columns]
    status = 'status'
    attempts = 'attempts'";
const CANCELLED: &str =
    "alter table mails add cancelled_at timestamptz; update mails set cancelled_at = now() where id = 1";
/// The profile lacks the limit that these rows show.
const DEAD: &str = "insert into mails (status, attempts) select 'dead', 3 from generate_series(1, 4)";

async fn mails(more: &str) -> Scene {
    let sql = format!(
        "create table mails (id serial primary key, status text not null default 'new', attempts int not null default 0);
         insert into mails select from generate_series(1, 2); {more}"
    );
    Scene::on(server(), &sql, PROFILE).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mark_for_cancelled_jobs_stops_a_drain_and_a_service_until_the_profile_knows_it() {
    let intended = r#"intended = ["cancelled_at"]"#;
    for (profile, ran) in [
        (format!("{PROFILE}\ncancelled_at = 'cancelled_at'"), &[2][..]),
        (format!("{intended}\n{PROFILE}"), &[1, 2]),
    ] {
        let scene = mails(CANCELLED).await;
        for options in [&["--until-empty"][..], &[]] {
            let said = scene.work(options, "true").ends_with(1, intended).await;
            assert!(
                said.contains(r#"cancelled_at = ["cancelled_at"] under [columns]"#)
                    && scene.ran().is_empty(),
                "{said}"
            );
        }
        scene.set_profile(&profile);
        scene.drain("true").ends_with(0, "").await;
        assert_eq!(scene.ran(), ran);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_only_the_rows_show_stops_a_drain_but_lets_a_service_restart() {
    let scene = mails(DEAD).await;
    scene.drain("true").ends_with(1, "attempt_limit = 3").await;
    assert!(scene.ran().is_empty());
    let service = scene.work(&[], "true");
    scene.until_ran(2).await;
    service.stop();
    service.ends_with(0, "attempt_limit = 3").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_dashboard_asks_and_enter_is_no_answer() {
    let scene = mails(CANCELLED).await;
    let path = |name: &str| scene.file(name).display().to_string();
    std::fs::write(path("config.toml"), patient_config("")).unwrap();
    let args = [
        scene.db.conninfo(),
        "--config",
        &path("config.toml"),
        "--profile",
        &path("profile.toml"),
        "--command",
        "true",
    ];
    let mut screen = Screen::start(&args, &[], (80, 24));
    for (shown, keys) in [("2 ready", "w"), ("run one job", "\r"), ("Is that intended?", "\r\rc")] {
        screen.wait_for(shown);
        screen.press(keys);
    }
    screen.wait_for("run one job");
    let sent = "select count(*) from mails where status = 'sent'";
    assert_eq!(scene.text(sent).await, "0");
    screen.press("a");
    screen.wait_for("Is that intended?");
    screen.press("i");
    wait_until("both are sent", DEADLINE, async || (scene.text(sent).await == "2").then_some(())).await;
}
