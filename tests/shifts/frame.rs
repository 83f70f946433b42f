//! Reads the Overview, as a person would.

use chrono::{NaiveTime, TimeDelta, Utc};

use super::ledger::{Span, Time};

/// The counts of a healthy queue may rest for five seconds. The clock and the sample's age are rounded.
const OLDER_S: i64 = 8;

pub struct Frame {
    pub text: String,
    seen_at: Time,
}

/// The title of the first problem without its numbers, and the keys that it offers.
#[derive(Clone, Debug, PartialEq)]
pub struct Headline {
    pub title: String,
    pub keys: String,
}

impl Frame {
    pub fn new(text: String) -> Self {
        Self { text, seen_at: Utc::now() }
    }

    pub fn has(&self, part: &str) -> bool {
        self.text.contains(part)
    }

    /// Whether no dialog covers the screen.
    pub fn is_plain(&self) -> bool {
        self.text.lines().last().is_some_and(|keys| keys.contains("q quit")) && !self.has("  Esc ")
    }

    /// The time in which its figures were read. `None` if the screen says that they're stale, or hides them.
    pub fn read_in(&self) -> Option<Span> {
        let header = self.text.lines().next()?;
        let (_, sampled) =
            header.split_once("sampled ").filter(|_| self.is_plain() && self.has("│ Reconnects"))?;
        let words: Vec<&str> = sampled.split_whitespace().collect();
        let age_s = match words[0] {
            "every" => seconds(words[1])? * 3.0 + 5.0,
            age => seconds(age)?,
        };
        let clock = NaiveTime::parse_from_str(words.last()?, "%H:%M:%S").ok()?;
        let behind_s = (self.seen_at.time() - clock).num_seconds().rem_euclid(86_400);
        // A clock that seems a day behind is a moment ahead.
        let behind_s = if behind_s > 43_200 { 0 } else { behind_s };
        Some(Span {
            from: self.seen_at - TimeDelta::seconds(behind_s + age_s as i64 + OLDER_S),
            to: self.seen_at,
        })
    }

    /// The lines between the tabs and the first panel.
    pub fn verdict(&self) -> String {
        self.text.lines().skip(2).take_while(|line| !line.starts_with('╭')).collect::<Vec<_>>().join("\n")
    }

    pub fn is_healthy(&self) -> bool {
        let verdict = self.verdict();
        verdict.contains("✔ healthy") && !verdict.contains(['▲', '✖', '○'])
    }

    /// `None` unless a problem warns or pages.
    pub fn headline(&self) -> Option<Headline> {
        let line =
            self.text.lines().nth(2)?.trim_start_matches([' ', '▶']).strip_prefix(['▲', '✖'])?.trim();
        let title = line.split("  ").next()?.replace(|c: char| c.is_ascii_digit(), "");
        let keys = line.rsplit_once("     ").map_or("", |(_, keys)| keys);
        Some(Headline { title, keys: keys.trim().to_owned() })
    }

    /// The words of a figure and of its note, without the marks.
    pub fn figure(&self, name: &str) -> Vec<&str> {
        let start = format!("│ {name} ");
        let line = self.text.lines().find_map(|line| line.strip_prefix(&start)).unwrap_or_default();
        let words = line.split('│').next().unwrap().split_whitespace();
        words.filter(|word| !["○", "▲", "✖"].contains(word)).collect()
    }

    /// The lines of the panel with this title.
    pub fn panel(&self, title: &str) -> Vec<&str> {
        let has_title = |line: &str| {
            line.strip_prefix(['╭', '├']).is_some_and(|rest| rest.starts_with(&format!(" {title}")))
        };
        let lines = self.text.lines().skip_while(|line| !has_title(line)).skip(1);
        lines.map_while(|line| line.strip_prefix('│')?.split('│').next()).collect()
    }
}

/// Of a text such as `14m05s`.
pub fn seconds(text: &str) -> Option<f64> {
    let mut seconds = 0.0;
    for part in text.split_inclusive(['h', 'm', 's']) {
        let unit = match part.chars().last()? {
            'h' => 3600.0,
            'm' => 60.0,
            's' => 1.0,
            _ => return None,
        };
        seconds += part[..part.len() - 1].parse::<f64>().ok()? * unit;
    }
    Some(seconds)
}
