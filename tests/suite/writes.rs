//! The columns that an action changes in a job's row, and their values afterwards. All other columns stay as they were.
//!
//! A list reads `state=available scheduled_at=now finalized_at=null`. It may name columns that a release of the library lacks.
//!
//! | value | the column afterwards |
//! |---|---|
//! | `null`, or a word or number | has this value |
//! | `now` | has the time of the action |
//! | `+1` | is one higher |
//! | `kept` | has its value from before |
//! | `A|B` | fits one of the two |
//! | `*` | may hold anything |

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use chrono::{DateTime, NaiveDateTime, TimeDelta, Utc};
use serde_json::{Map, Value};

use super::table::Change;

pub struct Writes {
    lists: Vec<(Change, BTreeMap<String, String>)>,
    /// How far the times without a zone are ahead of UTC.
    offset: TimeDelta,
}

impl Writes {
    pub fn new(offset: TimeDelta) -> Self {
        Self { lists: Vec::new(), offset }
    }

    /// The first value for a column counts.
    pub fn add(&mut self, change: Change, column: &str, value: &str) {
        if self.list(change).is_none() {
            self.lists.push((change, BTreeMap::new()));
        }
        let (_, list) = self.lists.iter_mut().find(|(known, _)| *known == change).unwrap();
        list.entry(column.to_owned()).or_insert_with(|| value.to_owned());
    }

    fn list(&self, change: Change) -> Option<&BTreeMap<String, String>> {
        let change = if change == Change::ReleaseExpired { Change::Release } else { change };
        self.lists.iter().find(|(known, _)| *known == change).map(|(_, list)| list)
    }

    /// Describes each column of `after` that's wrong. Both rows are JSON objects.
    pub fn faults(&self, change: Change, before: &str, after: &str, during: &Span) -> Vec<String> {
        let Some(list) = self.list(change) else {
            return vec![format!("the table doesn't say what {change:?} writes")];
        };
        let before: Map<String, Value> = serde_json::from_str(before).unwrap();
        let after: Map<String, Value> = serde_json::from_str(after).unwrap();
        let mut faults = Vec::new();
        for (column, value) in &after {
            let was = before.get(column).unwrap_or(&Value::Null);
            let expected = list.get(column).map_or("kept", String::as_str);
            if !expected.split('|').any(|one| self.fits(one, was, value, during)) {
                faults.push(format!("{column} went from {was} to {value}, and should be {expected}"));
            }
        }
        faults
    }

    fn fits(&self, expected: &str, was: &Value, value: &Value, during: &Span) -> bool {
        match expected {
            "*" => true,
            "kept" => value == was,
            "+1" => value.is_number() && value.as_i64() == was.as_i64().map(|number| number + 1),
            "now" => self.time_in(value).is_some_and(|time| during.contains(&time)),
            "now if null" => was.is_null() && self.fits("now", was, value, during),
            word => *value == word || serde_json::from_str::<Value>(word).is_ok_and(|json| json == *value),
        }
    }

    fn time_in(&self, value: &Value) -> Option<DateTime<Utc>> {
        if let Some(number) = value.as_i64() {
            let is_in_seconds = number < i64::from(u32::MAX);
            return DateTime::from_timestamp_millis(if is_in_seconds { number * 1000 } else { number });
        }
        let text = value.as_str()?;
        text.parse().ok().or_else(|| Some(text.parse::<NaiveDateTime>().ok()?.and_utc() - self.offset))
    }
}

pub type Span = RangeInclusive<DateTime<Utc>>;

/// A column may round its times to seconds.
pub fn since(start: DateTime<Utc>) -> Span {
    start - TimeDelta::seconds(1)..=Utc::now() + TimeDelta::seconds(1)
}
