//! Facts about the server and its queues that don't change during a connection.

use serde::{Deserialize, Serialize};

use crate::model::samples::backlog::is_zero;
use crate::model::text_enum::text_enum;

/// Most queues of one kind that pgwake reads: its own, or those of one library. A queue that the user names is always read.
pub const MAX_QUEUES: i64 = 1_000;

/// Up to this many queues are all read alike. Among more, the one on the screen is read in more detail.
pub(crate) const FEW_QUEUES: usize = 4;

/// Says that `unlisted` queues aren't read. `None` if there are none.
pub(crate) fn describe_unlisted(unlisted: u64) -> Option<String> {
    let (queues, are) = if unlisted == 1 { ("queue", "isn't") } else { ("queues", "aren't") };
    (unlisted > 0).then(|| {
        format!(
            "the list of queues is cut at {MAX_QUEUES} of each kind, so {unlisted} more {queues} {are} read; \
             name one with --queue"
        )
    })
}

text_enum! {
    word:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "lowercase")]
    pub enum Role {
        Primary = "primary",
        /// In recovery: read only, no LISTEN.
        Standby = "standby",
    }
}

/// A queue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct QueueFacts {
    pub name: String,
    /// Schema and table, quoted.
    pub relation: String,
    pub channel: Option<String>,
    /// All channels with wake-ups for this queue, `channel` first.
    #[serde(default)]
    pub channels: Vec<String>,
    /// The library that owns the table. `None` for a plain profile.
    pub library: Option<String>,
    /// `None` if the library doesn't number its schemas, or if that number couldn't be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<LibraryRelease>,
    /// For an application's table whose profile has no `fencing` with a lease.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub work: Option<WorkFacts>,
    /// Whether pgwake has guessed how to read the table.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guessed: bool,
    /// The writes for which the profile leaves something open. Only a live dashboard needs that.
    #[serde(skip)]
    pub asks_before: Vec<crate::model::WriteNeed>,
    /// Whether the channel is only a default, which nothing shows to be in use.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_channel_assumed: bool,
    /// Set while pgwake looks for the channel: those in use that may be it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub possible_channels: Option<Vec<String>>,
}

/// How pgwake's worker gets on with a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WorkFacts {
    /// What the worker lacks.
    pub refusal: Option<String>,
    /// Sentences to read before it starts.
    pub caveats: Vec<String>,
    /// No answer in the dashboard can end the refusal.
    #[serde(default)]
    pub is_final: bool,
}

/// The number that a library has given its schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LibraryRelease {
    pub schema_version: String,
    /// The highest number that the profile knows.
    pub newest_known: String,
    pub is_newer: bool,
}

impl QueueFacts {
    pub(crate) fn allows_worker(&self) -> bool {
        self.work.as_ref().map_or(self.library.is_none(), |work| work.refusal.is_none())
    }

    /// Whether a worker can start, if need be after some questions.
    pub(crate) fn may_get_worker(&self) -> bool {
        let is_final = self.work.as_ref().is_some_and(|work| work.is_final);
        self.allows_worker()
            || !is_final && (self.is_guessed || self.asks_before.contains(&crate::model::WriteNeed::Work))
    }

    pub fn all_channels(&self) -> impl Iterator<Item = &str> {
        let one = if self.channels.is_empty() { self.channel.as_deref() } else { None };
        self.channels.iter().map(String::as_str).chain(one)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Server {
    /// `user@host:port/database`, without a password.
    pub address: String,
    /// Such as `15.18`.
    pub version: String,
    pub role: Role,
    /// Why actions are disabled, if they are: a standby, a read-only target or `--read-only`.
    pub read_only: Option<String>,
    pub pid: i32,
    /// In display order.
    pub queues: Vec<QueueFacts>,
    /// Number of queues that aren't read, because there are more than [`MAX_QUEUES`] of their kind.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unlisted: u64,
    /// The names of the queues that this role may not read. They're among `unread`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub denied: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread: Vec<UnreadQueue>,
    /// Why the connection is plain text, although the server offers TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why_unencrypted: Option<String>,
}

/// A queue that was found, and isn't read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnreadQueue {
    pub name: String,
    /// With the remedy.
    pub reason: String,
    /// Whether a grant would help.
    pub is_denied: bool,
    /// The table, if `name` is that of a built-in profile which it only resembles. People don't know that name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub table: Option<String>,
}

impl UnreadQueue {
    pub(crate) fn describe(&self) -> String {
        match self.table {
            Some(_) => self.reason.clone(),
            None => format!("queue {} isn't read: {}", self.name, self.reason),
        }
    }
}

impl Server {
    pub(crate) fn is_guessed(&self, queue: &str) -> bool {
        self.queues.iter().any(|facts| facts.name == queue && facts.is_guessed)
    }

    /// A line for each reason why queues aren't read.
    pub(crate) fn describe_unread(&self) -> Vec<String> {
        const EXPLAINED: usize = 3;
        let mut lines = Vec::from_iter(describe_unlisted(self.unlisted));
        let (denied, others): (Vec<&UnreadQueue>, Vec<&UnreadQueue>) =
            self.unread.iter().partition(|queue| queue.is_denied);
        if !denied.is_empty() {
            lines.push(format!(
                "this role may not read {}; grant it, or choose with --queue",
                list_names(denied, 5)
            ));
        }
        lines.extend(others.iter().take(EXPLAINED).map(|queue| queue.describe()));
        if others.len() > EXPLAINED {
            lines.push(format!("not read either: {}", list_names(others.into_iter().skip(EXPLAINED), 5)));
        }
        lines
    }

    /// Such as `can't read mail and 2 more`. `None` if all queues that were found are read.
    pub(crate) fn name_unread(&self, most: usize) -> Option<String> {
        if self.unread.is_empty() {
            return None;
        }
        let verb = if self.unread.iter().all(|queue| queue.is_denied) { "may not" } else { "can't" };
        Some(format!("{verb} read {}", list_names(&self.unread, most)))
    }
}

fn list_names<'a>(queues: impl IntoIterator<Item = &'a UnreadQueue>, most: usize) -> String {
    let names: Vec<&str> =
        queues.into_iter().map(|queue| queue.table.as_deref().unwrap_or(&queue.name)).collect();
    if names.len() > most {
        return format!("{} and {} more", names[..most].join(", "), names.len() - most);
    }
    names.join(", ")
}
