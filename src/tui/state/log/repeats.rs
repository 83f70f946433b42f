//! An alert that returns within minutes is still the same event.

use std::collections::HashMap;
use std::time::Duration;

const RETURNS_WITHIN: Duration = Duration::from_secs(300);

#[derive(Clone, Copy)]
pub(super) struct AlertLine<'a> {
    pub name: &'static str,
    pub queue: Option<&'a str>,
    pub at: Duration,
    /// Otherwise it has ended.
    pub has_fired: bool,
}

/// Places in the log.
struct Episode {
    first: usize,
    last: usize,
    last_at: Duration,
}

/// How many events each line stands for. Those between an alert's first line and its last end stand for none.
pub(super) fn count_repeats(oldest_first: &[Option<AlertLine<'_>>]) -> Vec<u64> {
    let mut counts = vec![1; oldest_first.len()];
    let mut episodes: HashMap<_, Episode> = HashMap::new();
    for (place, line) in oldest_first.iter().enumerate() {
        let Some(line) = line else { continue };
        match episodes.get_mut(&(line.name, line.queue)) {
            Some(episode) if !line.has_fired => (episode.last, episode.last_at) = (place, line.at),
            Some(episode)
                if episode.last > episode.first && line.at <= episode.last_at + RETURNS_WITHIN =>
            {
                counts[episode.first] += 1;
                counts[episode.last] = 0;
                counts[place] = 0;
            }
            _ if line.has_fired => {
                episodes.insert(
                    (line.name, line.queue),
                    Episode { first: place, last: place, last_at: line.at },
                );
            }
            _ => {}
        }
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alert_that_returns_within_five_minutes_has_one_start_and_one_end() {
        let mut lines = Vec::new();
        for (place, minute) in [0, 1, 2, 9, 13, 14, 20].into_iter().enumerate() {
            let at = Duration::from_secs(minute * 60);
            lines.push(Some(AlertLine { name: "late", queue: None, at, has_fired: place % 2 == 0 }));
        }
        assert_eq!(count_repeats(&lines), [3, 0, 0, 0, 0, 1, 1]);
    }
}
