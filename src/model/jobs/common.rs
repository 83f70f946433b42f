//! What the waiting jobs of a selection have in common. It's read only when a person asks, and never recorded.

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use super::search_terms::{SearchTerms, Term, is_number};
use crate::model::JobQuery;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CommonJobs {
    pub queue: String,
    #[serde(skip)]
    pub query: JobQuery,
    /// The waiting jobs of the selection, and those of them that were read.
    pub jobs: u64,
    pub is_estimate: bool,
    pub read: u64,
    /// The most common first.
    #[serde(skip)]
    pub shared: Vec<SharedTrait>,
    /// Why the jobs, or their payloads, couldn't be read.
    #[serde(skip)]
    pub trouble: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct SharedTrait {
    pub likeness: Likeness,
    /// Of the jobs that were read, 0–1.
    pub share: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Likeness {
    Added {
        since: DateTime<Utc>,
        before: DateTime<Utc>,
    },
    /// Of a payload's field, or of a column.
    Value {
        name: String,
        value: String,
    },
}

impl CommonJobs {
    pub(crate) fn why_empty(&self) -> &'static str {
        match self.jobs {
            0 if self.is_estimate => "no such waiting job is in a sample of the table",
            0 => "no such job waits",
            1 => "only one such job waits",
            _ => "no value sets many of them apart from other jobs",
        }
    }
}

impl SharedTrait {
    pub(crate) fn percent(&self) -> String {
        format!("~{:.0}%", self.share * 100.0)
    }
}

impl Likeness {
    pub(crate) fn describe(&self, clock: impl Fn(DateTime<Utc>) -> String) -> String {
        match self {
            Self::Added { since, before } => format!("added {} to {}", clock(*since), clock(*before)),
            Self::Value { name, value } => format!("{name} = {}", as_typed(value)),
        }
    }

    /// The words that find these jobs. `None` if a search would read them in another way.
    pub(crate) fn as_search(&self) -> Option<String> {
        let (name, value) = match self {
            Self::Added { since, before } => {
                return Some(format!("added {}..{}", since.format("%FT%TZ"), before.format("%FT%TZ")));
            }
            Self::Value { name, value } => (name, value),
        };
        // A field such as `status` would otherwise mean the job's state.
        for name in [name.clone(), format!("payload.{name}")] {
            let text = format!("{name}={}", as_typed(value));
            let wanted = Term::Field { name, value: value.clone(), as_word: None };
            if SearchTerms::parse(&text).terms == [wanted] && !value.contains(['*', '<', '>']) {
                return Some(text);
            }
        }
        None
    }

    /// The waiting jobs of a list that are like this.
    pub(crate) fn narrow(&self, query: &JobQuery) -> JobQuery {
        let mut query = query.clone();
        let mut words = Vec::from_iter(query.text.take());
        if query.state.is_none() && words.iter().all(|text| SearchTerms::parse(text).states.is_empty()) {
            words.push("waiting".to_owned());
        }
        match self {
            Self::Added { since, before } => {
                (query.added_since, query.added_before) = (Some(*since), Some(*before))
            }
            Self::Value { .. } => words.extend(self.as_search()),
        }
        JobQuery { text: (!words.is_empty()).then(|| words.join(" ")), ..query }
    }
}

fn as_typed(value: &str) -> String {
    if is_number(value) || matches!(value, "true" | "false") {
        value.to_owned()
    } else {
        format!("\"{value}\"")
    }
}
