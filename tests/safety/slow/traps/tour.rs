//! Every screen of the dashboard, in a pseudo-terminal.

use super::scene::{Findings, Log, as_role, wait_until_left};
use crate::program::Screen;
use crate::support::Db;

const ESC: &str = "\u{1b}[27u";

/// Shows every screen of one queue. Opens a job type, a job and its payload, and the details of a lease, a worker
/// and a session.
pub async fn tour(db: &Db, role: &str, profile: &str, findings: &mut Findings) {
    let what = format!("the dashboard of {profile} as {role}");
    let log = Log::now().await;
    let mut screen = Screen::start(&[&as_role(db, role), "--profile", profile], &[], (140, 40));
    screen.wait_for("Oldest ready");
    screen.press("2");
    let is_listed = |t: &str| t.contains("│ ▶") && t.to_lowercase().contains("mail");
    screen.wait("the types", |t| t.contains("Jobs by type") && is_listed(t));
    screen.press("\r");
    screen.wait("the jobs", |t| t.contains("Jobs of") && t.contains("│ ▶"));
    screen.press("\r");
    screen.wait_for("v show the payload");
    screen.press("v");
    screen.wait("the payload", |t| t.contains("v hide the payload") && !t.contains("loading …"));
    screen.press(&ESC.repeat(3));
    for (key, title) in [
        ("3", "╭ 3 Leases"),
        ("4", "├ 4 Workers"),
        ("5", "├ 5 Sessions"),
        ("6", "hannel "),
        ("7", "╭ Events"),
    ] {
        screen.press(key);
        screen.wait_for(title);
        screen.press("\r");
        screen.press(&ESC.repeat(2));
    }
    screen.press("q");
    screen.end();
    wait_until_left(db).await;
    findings.note(&what, &log, db).await;
}
