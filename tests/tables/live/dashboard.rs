//! Compares the dashboard with the workers' log.

use chrono::{DateTime, Utc};

use super::application::{Application, Log, WORKERS};
use crate::program::Screen;
use crate::support::{DEADLINE, wait_until};

/// The figure and the note of each row.
#[derive(Debug)]
struct Tiles {
    queue: String,
    oldest: String,
    leases: String,
    claims: String,
    reconnects: String,
}

impl Tiles {
    fn read(text: &str) -> Option<Self> {
        let row = |name: &str| {
            let line = text.lines().find_map(|line| line.strip_prefix(&format!("│ {name} ")))?;
            let words =
                line.split('│').next()?.split_whitespace().filter(|word| !["○", "▲", "✖"].contains(word));
            Some(words.map(|word| format!("{word} ")).collect::<String>())
        };
        let [queue, oldest, leases, claims, reconnects] =
            [row("Queue")?, row("Oldest ready")?, row("Leases")?, row("Claims")?, row("Reconnects")?];
        Some(Self { queue, oldest, leases, claims, reconnects })
    }
}

/// Whether a text such as `14m05s` or `≤2m` was the age of `event` at some time since `earliest`.
fn is_age_of(text: &str, event: DateTime<Utc>, earliest: DateTime<Utc>) -> bool {
    let (mut seconds, mut unit) = (0.0, 1.0);
    for part in text.trim_start_matches('≤').split_inclusive(['h', 'm', 's']) {
        unit = match part.chars().last() {
            Some('h') => 3600.0,
            Some('m') => 60.0,
            _ => 1.0,
        };
        let Ok(number) = part.trim_end_matches(['h', 'm', 's']).parse::<f64>() else { return false };
        seconds += number * unit;
    }
    let is_too_old = seconds - 1.0 > (Utc::now() - event).as_seconds_f64();
    let is_too_young = seconds + unit < (earliest - event).as_seconds_f64();
    !is_too_young && (!is_too_old || text.starts_with('≤'))
}

/// Waits for a sample from after the last entry of the log.
pub fn compare_tiles(screen: &mut Screen, log: &Log) {
    let asked = Utc::now();
    let ready = format!("{} ready ", log.ready());
    let held = format!("{} held ", log.held().len());
    screen.press("1");
    let text = screen.wait(&format!("{ready}since {}, {held}", log.oldest_added()), |text| {
        Tiles::read(text).is_some_and(|tiles| {
            let oldest = tiles.oldest.split([',', ' ']).next().unwrap();
            tiles.queue.starts_with(&ready)
                && tiles.leases.starts_with(&held)
                && is_age_of(oldest, log.oldest_added(), asked)
        })
    });
    let tiles = Tiles::read(&text).unwrap();
    println!("{} claims: {tiles:?}", log.claims.len());
    assert!(!tiles.claims.contains('%'), "nothing records the empty claims:\n{text}");
    let is_inexact = tiles.claims.starts_with(['~', '≥', '—']);
    assert!(is_inexact || tiles.claims.starts_with("0/s no claims"), "no rate is exact:\n{text}");
    match reconnects_in(&text) {
        Some(shown) => assert_eq!(shown, log.reconnects, "{text}"),
        None => assert!(log.reconnects == 0 && tiles.reconnects.starts_with('—'), "{text}"),
    }
}

/// `None` while the figure is unknown.
fn reconnects_in(text: &str) -> Option<u32> {
    Tiles::read(text)?.reconnects.strip_prefix(['≥', '~'])?.split(' ').next()?.parse().ok()
}

/// The manual promises to follow a session once one of its claims was seen, so this worker polls slowly meanwhile.
pub async fn compare_reconnects(screen: &mut Screen, application: &Application, worker: &str) {
    screen.press("1");
    let reconnects = application.log.reconnects;
    wait_until(&format!("the dashboard counts {reconnects} reconnects"), DEADLINE, async || {
        application.begin_poll(worker).await;
        tokio::time::sleep(std::time::Duration::from_millis(700)).await;
        application.end_poll(worker).await;
        (reconnects_in(&screen.text()) == Some(reconnects)).then_some(())
    })
    .await;
}

/// The words of each row of a list that names this worker.
fn rows_of<'a>(text: &'a str, worker: &str) -> Vec<Vec<&'a str>> {
    let list = text.lines().take_while(|line| !line.starts_with('╰'));
    let rows = list.filter_map(|line| line.strip_prefix('│')?.split('│').next());
    rows.filter(|row| row.contains(worker)).map(|row| row.split_whitespace().collect()).collect()
}

/// Both workers must have been seen with a lease.
pub fn compare_holders(screen: &mut Screen, log: &Log) {
    screen.press("3");
    screen.wait("the leases of the log", |text| {
        let listed: usize = WORKERS.iter().map(|worker| rows_of(text, worker).len()).sum();
        let has_all = log
            .held()
            .iter()
            .all(|claim| rows_of(text, claim.worker).concat().contains(&claim.job.to_string().as_str()));
        text.contains("╭ Leases") && Tiles::read(text).is_none() && has_all && listed == log.held().len()
    });
    let asked = Utc::now();
    screen.press("4");
    for worker in WORKERS {
        let last = log.claims.iter().rfind(|claim| claim.worker == worker).unwrap().at;
        screen.wait(&format!("the last claim of {worker} at {last}"), |text| {
            let row = rows_of(text, worker).concat();
            let is_right = match row.iter().position(|word| *word == "ago") {
                Some(ago) => is_age_of(row[ago - 1], last, asked),
                None => row.contains(&"now") && (asked - last).num_seconds() < 3,
            };
            text.contains("╭ Workers") && is_right
        });
    }
}
