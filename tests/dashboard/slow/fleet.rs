//! The table of a fleet, and the dashboards that are opened from it.

use crate::fleets::{Config, STUCK, own_server, silent, stuck};
use crate::program::Screen;
use crate::support::queue::migrated;
use crate::support::{self, PASSWORD, tcp_conninfo};

const SIZE: (u16, u16) = (120, 30);
const ESC: &str = "\x1b";

fn wait_for_row(screen: &Screen, parts: &[&str]) {
    let is_it = |line: &str| parts.iter().all(|part| line.contains(part));
    screen.wait(&parts.join(" … "), |text| text.contains("pgwake fleet") && text.lines().any(is_it));
}

/// Puts the cursor on the first row that has this text.
fn select(screen: &mut Screen, text: &str) {
    screen.press(&format!("/{text}\r"));
    wait_for_row(screen, &["▶", text]);
}

#[tokio::test(flavor = "multi_thread")]
async fn enter_opens_a_targets_dashboard_and_esc_returns_to_the_same_row() {
    let (good, bad, (_port, silent)) = (migrated().await, stuck().await, silent());
    let config = Config::of(&[
        ("good", good.conninfo(), "label = 'PROD'\nread_only = true"),
        ("bad", bad.conninfo(), ""),
        ("silent", &format!("{silent} connect_timeout=3600"), ""),
    ]);
    let mut screen = Screen::start(&["--fleet"], &config.env(), SIZE);
    wait_for_row(&screen, &["▶", "bad / jobs", "no worker alive"]);
    wait_for_row(&screen, &["good / outbox", "PROD", "healthy"]);
    screen.press("n");
    screen.wait_for("this key works in the dashboard of a queue");

    select(&mut screen, "silent");
    screen.press("\r");
    screen.wait_for("opening silent");
    screen.press(ESC);
    screen.wait("the keys", |text| text.contains("q quit") && !text.contains("opening silent"));
    screen.press(ESC);
    wait_for_row(&screen, &["bad / jobs"]);

    select(&mut screen, "good / outbox");
    screen.press("\r");
    screen.wait("the opened queue, with the fleet's problem", |text| {
        let top = text.lines().next().unwrap_or_default();
        top.contains("outbox  queue 2 of 2")
            && top.contains("PROD")
            && text.contains("bad / jobs: no worker alive")
    });
    screen.wait_for("read only: the target @good");
    screen.press(ESC);
    wait_for_row(&screen, &["▶", "good / outbox"]);
    screen.press("\r");
    screen.wait_for("Oldest ready");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    screen.wait_given_back();
}

#[tokio::test(flavor = "multi_thread")]
async fn databases_come_and_go_by_themselves() {
    let server = own_server(&["first"]).await;
    let config = Config::of(&[]);
    let screen = Screen::start(&["--each-database", &server.conninfo("postgres")], &config.env(), SIZE);
    wait_for_row(&screen, &["first / jobs", "healthy"]);
    let admin = support::connect(&server.conninfo("postgres")).await;
    admin.batch_execute("create database second template model").await.unwrap();
    support::connect(&server.conninfo("second")).await.batch_execute(STUCK).await.unwrap();
    wait_for_row(&screen, &["second / jobs", "no worker alive"]);
    admin.batch_execute("drop database first with (force)").await.unwrap();
    screen.wait("only the second", |text| !text.contains("first") && text.contains("in 1 database"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_password_is_asked_for_when_its_row_is_opened() {
    let server = own_server(&["shop"]).await;
    let without = tcp_conninfo(&server, "shop").replace(&format!("password={}", *PASSWORD), "");
    let config = Config::of(&[("shop", &without, "")]);
    let mut screen = Screen::start(&["--fleet"], &config.env(), SIZE);
    wait_for_row(&screen, &["▶", "shop", "needs a password"]);
    screen.press("\r");
    screen.wait_for_password_prompt("Password for postgres@");
    screen.press(&format!("{}\r", *PASSWORD));
    screen.wait_for("Oldest ready");
    screen.press(ESC);
    wait_for_row(&screen, &["shop / jobs", "healthy"]);
    assert!(!String::from_utf8_lossy(&screen.raw()).contains(PASSWORD.as_str()));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_is_trusted_when_its_row_is_opened() {
    let db = migrated().await;
    let owner = format!("owner_of_{}", db.name);
    let give = format!(
        "create role {owner}; alter table pgwake.jobs owner to {owner};
         alter table pgwake.outbox owner to {owner}"
    );
    db.connect().await.batch_execute(&give).await.unwrap();
    let config = Config::of(&[("app", db.conninfo(), "")]);
    let mut screen = Screen::start(&["--fleet"], &config.env(), SIZE);
    wait_for_row(&screen, &["▶", "app", "its owner isn't trusted"]);
    screen.press("\r");
    screen.wait_for("Press Enter to go back");
    screen.press(&format!("trust {owner}\n"));
    screen.wait_for("Oldest ready");
    screen.press(ESC);
    wait_for_row(&screen, &["app / jobs", "healthy"]);
}

#[test]
fn the_demo_has_a_dozen_databases_and_two_of_them_are_in_trouble() {
    crate::support::turns::wait_for_turn();
    let mut screen = Screen::start(&["demo", "--fleet"], &[], SIZE);
    wait_for_row(&screen, &["24 queues in 12 databases"]);
    wait_for_row(&screen, &["billing_eu / jobs", "no worker alive"]);
    wait_for_row(&screen, &["shop_5 / jobs", "ready rows are locked"]);
    wait_for_row(&screen, &["- 22 healthy queues"]);
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_rows_correct_a_guess_and_the_table_says_so() {
    let own = crate::support::own_table::Own::new(
        "create table mail_jobs (id serial primary key, payload jsonb, status text not null, attempts int,
                                 created_at timestamptz not null default now() - interval '2 min');
         insert into mail_jobs (status) values ('complete')",
    )
    .await;
    let config = Config::of(&[("shop", own.db.conninfo(), "")]);
    let screen = Screen::start(&["--fleet"], &config.env(), (140, 42));
    screen.wait_for("mail_jobs (guessed)");
    own.execute("insert into mail_jobs (status) select 'queued' from generate_series(1, 23)").await;
    screen.wait_for("guessed again from new rows: 'queued' means ready");
}
