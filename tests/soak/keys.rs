//! Keys that a user presses during the test. None of them changes a job, except by releasing expired leases.

use std::time::Duration;

use tokio::time::sleep;

use super::watch::Dashboard;

/// The pause between two keys.
const PAUSE: Duration = Duration::from_millis(300);

const ESC: &str = "\x1b";

/// Named key sequences. Each one starts and ends on the overview.
const SCRIPTS: [(&str, &[&str]); 13] = [
    ("every screen", &["2", "3", "4", "5", "6", "7", "1"]),
    ("release of what is expired", &["3", "R", "\r", ESC, ESC, "1"]),
    ("release of what is expired, not confirmed", &["R", ESC]),
    ("help", &["?", "j", ESC]),
    ("alerts and a runbook", &["!", "\r", ESC, ESC]),
    ("jobs of a type", &["2", "\r", "j", "\r", "v", ESC, ESC, ESC, "1"]),
    ("back in time", &[" ", "[", "[", "{", "]", " "]),
    ("a filter", &["7", "/", "lost", "\r", ESC, "1"]),
    ("palette", &[":", "th", ESC]),
    ("another theme", &["t"]),
    ("a session", &["5", "j", "\r", ESC, "s", "S", "1"]),
    ("a paste", &["\x1b[200~R\rqwx\x1b[201~", ESC]),
    ("drawn anew", &["\x0c"]),
];

/// Presses the keys of one script and returns its name.
pub async fn press(dashboard: &Dashboard, which: usize) -> String {
    let (name, keys) = SCRIPTS[which % SCRIPTS.len()];
    for key in keys {
        dashboard.press(key);
        sleep(PAUSE).await;
    }
    name.to_owned()
}

/// Returns to the live overview, wherever an interrupted script left the dashboard.
pub async fn tidy(dashboard: &Dashboard) -> &'static str {
    for key in [ESC, ESC, ESC, "1"] {
        dashboard.press(key);
        sleep(PAUSE).await;
    }
    if dashboard.text().contains("FROZEN") {
        dashboard.press(" ");
        return "Esc, 1, space";
    }
    "Esc, 1"
}
