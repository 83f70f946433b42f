//! The queue's channel and its source, or else why pgwake hears nothing.

use chrono::TimeDelta;

use super::chain::has_lately;
use crate::config::keys::Action;
use crate::diagnosis::describe_links;
use crate::diagnosis::series::Curve;
use crate::model::{ListenState, QueueFacts};
use crate::text::{clean, list_names};
use crate::tui::paint::Piece;
use crate::tui::widgets::reading::whole_seconds;
use crate::tui::{Role, Ui};

pub(super) struct Channel {
    pub title: Vec<Piece>,
    /// Why there are no wake-ups to show.
    pub why_silent: Option<String>,
    /// Whether workers are known to use one.
    pub is_in_use: bool,
}

impl Channel {
    pub(super) fn of(ui: Ui<'_>) -> Self {
        let Some(facts) = ui.app.facts() else {
            return Self {
                title: vec![ui.piece("Channel", Role::Title)],
                why_silent: None,
                is_in_use: false,
            };
        };
        let why_silent = why_silent(ui, facts);
        let is_in_use = ui.app.world().knows_channel(facts);
        let mut title = vec![ui.piece(
            if facts.possible_channels.is_some() { "No known channel" } else { "No channel" },
            Role::Title,
        )];
        if let Some(name) = facts.all_channels().next() {
            title = vec![ui.piece(format!("Channel {}", clean(name)), Role::Title)];
            title.push(ui.piece(format!(" · {}", source(ui, facts)), Role::Dim));
            let others = Vec::from_iter(facts.all_channels().filter(|other| *other != name).map(clean));
            if !others.is_empty() {
                title.push(ui.piece(format!(" · also {}", others.join(", ")), Role::Dim));
            }
        }
        Self { title, why_silent, is_in_use }
    }
}

fn source(ui: Ui<'_>, facts: &QueueFacts) -> String {
    let triggers = ui.app.backlog().and_then(|backlog| backlog.triggers.value()).into_iter().flatten();
    let names = Vec::from_iter(triggers.map(|trigger| trigger.name.as_str()));
    let is_foreign = ui.app.sample().is_none_or(|sample| sample.ways.is_foreign);
    let is_hand_written = facts.work.is_some() || facts.is_guessed;
    match &facts.library {
        _ if !ui.app.world().knows_channel(facts) => "only a default".to_owned(),
        _ if !names.is_empty() => format!("from the trigger {}", list_names(&names)),
        _ if !is_foreign => "from pgwake's functions".to_owned(),
        Some(library) if !is_hand_written => format!("from {library}"),
        _ => "from the application".to_owned(),
    }
}

fn why_silent(ui: Ui<'_>, facts: &QueueFacts) -> Option<String> {
    let world = ui.app.world();
    let poll = format!("poll{}", poll_interval(ui).unwrap_or_default());
    let is_worked = ui.app.queue().is_some_and(|queue| !queue.roster().clients.is_empty())
        || !ui.app.workers().is_empty()
        || has_lately(ui, Curve::Claimed);
    let probably = if is_worked { format!(", so the workers probably {poll}") } else { String::new() };
    if let Some(possible) = facts.possible_channels.as_ref().filter(|_| !world.knows_channel(facts)) {
        let key = ui.app.keys().key_text(Action::Table);
        if !possible.is_empty() {
            let names = possible.join(" or ");
            return Some(format!(
                "This queue's channel is unknown. It may be {names}. Press {key} to choose."
            ));
        }
        if facts.channel.is_none() {
            return Some(format!(
                "No session is seen to use a channel{probably}. Press {key} to name one."
            ));
        }
    }
    let Some(channel) = facts.all_channels().next() else {
        return Some(format!("This queue has no channel for wake-ups, so its workers {poll}."));
    };
    match world.listen {
        ListenState::Deaf => {
            Some("pgwake can't hear wake-ups on this connection. Events says why.".to_owned())
        }
        ListenState::Up { .. } if !world.knows_channel(facts) => {
            Some(format!("No wake-up has come on {channel}{probably}."))
        }
        _ => None,
    }
}

/// `, about every 5s`, if that was seen. A busy worker claims more often than it polls.
fn poll_interval(ui: Ui<'_>) -> Option<String> {
    let clients = ui.app.queue()?.roster().clients.iter().filter(|client| client.absent_since().is_none());
    let by_claims = clients.filter_map(|client| client.claims_every()).min().map(TimeDelta::as_seconds_f64);
    let seconds = describe_links(ui.app.finding_facts(ui.now)?).poll_s.or(by_claims)?;
    Some(format!(", about every {}", whole_seconds(seconds.max(1.0))))
}
