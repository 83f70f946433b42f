//! An alert that returns within minutes is still the same event, and a recovery is one event, however many alerts end with it.

use std::collections::HashMap;
use std::time::Duration;

use crate::diagnosis::Story;

const RETURNS_WITHIN: Duration = Duration::from_secs(300);
/// An alert that fires or ends this soon after the end of another belongs to the same step of the story.
const TOGETHER: Duration = Duration::from_secs(30);
const LONG_BEFORE: Duration = Duration::from_secs(3_600);

#[derive(Clone, Copy)]
pub(super) struct AlertLine<'a> {
    pub name: &'static str,
    pub story: Story,
    pub queue: Option<&'a str>,
    pub at: Duration,
    /// Otherwise it has ended.
    pub has_fired: bool,
    pub title: &'a str,
    pub is_critical: bool,
}

pub(super) struct ReconnectLine<'a> {
    /// In the log.
    pub place: usize,
    pub worker: &'a str,
    pub at: Duration,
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
    hide_early_ends(oldest_first, &mut counts);
    hide_same_titles(oldest_first, &mut counts);
    counts
}

/// The first reconnect of a worker stands for all that follow it without a long break.
pub(super) fn count_reconnects<'a>(
    oldest_first: impl Iterator<Item = ReconnectLine<'a>>,
    counts: &mut [u64],
) {
    let mut episodes: HashMap<&str, Episode> = HashMap::new();
    for ReconnectLine { place, worker, at } in oldest_first {
        match episodes.get_mut(worker).filter(|episode| at <= episode.last_at + RETURNS_WITHIN) {
            Some(episode) => {
                counts[episode.first] += 1;
                counts[place] = 0;
                episode.last_at = at;
            }
            None => drop(episodes.insert(worker, Episode { first: place, last: place, last_at: at })),
        }
    }
}

/// Alerts that fire together under the title of one cause are one event, unless the later one is worse.
fn hide_same_titles(oldest_first: &[Option<AlertLine<'_>>], counts: &mut [u64]) {
    let mut recent: Vec<AlertLine<'_>> = Vec::new();
    for (place, line) in oldest_first.iter().enumerate() {
        let Some(line) = line.filter(|line| line.has_fired && counts[place] > 0) else { continue };
        recent.retain(|earlier| line.at <= earlier.at + TOGETHER);
        let says_it = |it: &AlertLine<'_>| {
            it.title == line.title && it.queue == line.queue && (it.is_critical || !line.is_critical)
        };
        if recent.iter().any(says_it) {
            counts[place] = 0;
        } else {
            recent.push(line);
        }
    }
}

/// The jobs are well again only when the last alert of their incident has ended.
fn hide_early_ends(oldest_first: &[Option<AlertLine<'_>>], counts: &mut [u64]) {
    let mut firing: Vec<AlertLine<'_>> = Vec::new();
    let mut shown_ends: Vec<(usize, AlertLine<'_>)> = Vec::new();
    for (place, line) in oldest_first.iter().enumerate() {
        let Some(line) = line else { continue };
        let start = firing.extract_if(.., |it| it.name == line.name && it.queue == line.queue).last();
        if start.is_some_and(|start| !line.has_fired && firing.iter().any(|other| outlasts(other, &start)))
        {
            counts[place] = 0;
            continue;
        }
        shown_ends.retain(|(_, end)| line.at <= end.at + TOGETHER);
        for (earlier, end) in &shown_ends {
            if outlasts(line, end) || !line.has_fired && end.queue == line.queue {
                counts[*earlier] = 0;
            }
        }
        if line.has_fired { firing.push(*line) } else { shown_ends.push((place, *line)) }
    }
}

/// Whether the incident of one alert goes on while another fires. Failures and leftovers from long before are no part of it.
fn outlasts(firing: &AlertLine<'_>, ended: &AlertLine<'_>) -> bool {
    let is_same_incident = match (firing.story, ended.story) {
        (Story::Own(_), _) | (_, Story::Own(_)) => firing.story == ended.story,
        (Story::Flow, _) => true,
        _ => firing.story == ended.story || firing.at + LONG_BEFORE >= ended.at,
    };
    is_same_incident && firing.queue == ended.queue
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(second: u64, name: &'static str, story: Story, has_fired: bool) -> Option<AlertLine<'static>> {
        let at = Duration::from_secs(second);
        Some(AlertLine { name, story, queue: None, at, has_fired, title: name, is_critical: false })
    }

    #[test]
    fn two_alerts_with_one_title_are_one_entry_unless_the_second_is_worse() {
        let behind = |second, name, is_critical| {
            line(second, name, Story::Flow, true).map(|it| AlertLine {
                title: "falling behind",
                is_critical,
                ..it
            })
        };
        assert_eq!(count_repeats(&[behind(0, "late", false), behind(0, "grows", false)]), [1, 0]);
        assert_eq!(count_repeats(&[behind(0, "late", false), behind(9, "very-late", true)]), [1, 1]);
    }

    #[test]
    fn the_reconnects_of_one_worker_are_one_entry_until_it_has_been_calm_for_five_minutes() {
        let events = [("a", 0), ("b", 1), ("a", 4), ("a", 8), ("a", 14)];
        let mut counts = [1; 5];
        let lines = events.into_iter().enumerate().map(|(place, (worker, minute))| ReconnectLine {
            place,
            worker,
            at: Duration::from_secs(minute * 60),
        });
        count_reconnects(lines, &mut counts);
        assert_eq!(counts, [3, 1, 0, 0, 1]);
    }

    #[test]
    fn an_alert_that_returns_within_five_minutes_has_one_start_and_one_end() {
        let mut lines = Vec::new();
        for (place, minute) in [0, 1, 2, 9, 13, 14, 20].into_iter().enumerate() {
            lines.push(line(minute * 60, "late", Story::Flow, place % 2 == 0));
        }
        assert_eq!(count_repeats(&lines), [3, 0, 0, 0, 0, 1, 1]);
    }

    #[test]
    fn a_recovery_has_one_end_and_an_unrelated_alert_does_not_hide_it() {
        let lines = [
            line(0, "leftovers", Story::Leftovers, true),
            line(5_010, "stuck", Story::Flow, true),
            line(5_070, "stuck", Story::Flow, false),
            line(5_075, "late", Story::Flow, true),
            line(5_300, "stopped", Story::Flow, true),
            line(5_400, "stopped", Story::Flow, false),
            line(5_500, "late", Story::Flow, false),
        ];
        assert_eq!(count_repeats(&lines), [1, 1, 0, 1, 1, 0, 1]);
    }
}
