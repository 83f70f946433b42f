//! Brings an older recording into today's form while it's read. No other module knows an earlier form.
//!
//! `keys` changes the JSON of a line, before it's parsed. `figures` and `groups` work out what a sample lacks, and
//! `completion` gives them the events around it. A value that
//! can't be worked out is unknown, by the default of its field.

mod completion;
mod figures;
mod groups;
mod keys;
#[cfg(test)]
mod tests;

use serde_json::Value;

use crate::model::{
    ActionEvent, Fault, Guide, Injection, InjectionStage, JobList, Link, Message, Sample, Server, Stamped,
    UnreadQueue,
};
pub(super) use completion::{Completion, Parsed};
use figures::Spells;
pub(super) use keys::rename_in_sample_line;

/// Parses a line that isn't a sample. `None` for an event that nothing shows.
pub(super) fn read_event(mut line: Value) -> serde_json::Result<Option<Parsed>> {
    if line["event"].get("Plan").is_some() {
        return Ok(None);
    }
    keys::upgrade_event(&mut line["event"]);
    let groups = match line["event"].get_mut("Backlog") {
        Some(backlog) => groups::take_from(backlog)?,
        None => None,
    };
    let mut stamped: Stamped = serde_json::from_value(line)?;
    match &mut stamped.event {
        Message::Link(Link::Up(server)) if server.unread.is_empty() => add_unread(server),
        Message::Jobs(list) => mark_as_cut(list),
        Message::Guide(guide) if guide.lesson.is_none() && guide.injection.is_none() => {
            add_injection(guide)
        }
        Message::Action(ActionEvent::Refused { what, .. }) if what == "stopping" => {
            *what = "this".to_owned()
        }
        _ => {}
    }
    Ok(Some(Parsed { stamped, groups }))
}

pub(super) fn read_sample(mut value: Value) -> serde_json::Result<Sample> {
    keys::upgrade_sample(&mut value);
    let spells: Option<Spells> = serde_json::from_value(value["activity"]["seen_ends"].clone())?;
    let mut sample = serde_json::from_value(value)?;
    figures::upgrade(&mut sample, spells.unwrap_or_default());
    Ok(sample)
}

/// Such a recording has only the names of the queues that lack a grant.
fn add_unread(server: &mut Server) {
    for name in &server.denied {
        let reason = "this role may not read it".to_owned();
        server.unread.push(UnreadQueue { name: name.clone(), reason, is_denied: true, table: None });
    }
}

/// A list may not say that it's cut. It is if a state has as many jobs as its limit.
fn mark_as_cut(list: &mut JobList) {
    let Some(jobs) = list.jobs.value() else { return };
    let is_full = jobs.chunk_by(|a, b| a.state == b.state).any(|of| of.len() as u64 >= list.limit);
    list.progress.is_cut |= is_full;
}

/// Such a guide names its fault only by its title.
fn add_injection(guide: &mut Guide) {
    guide.injection =
        Fault::from_word(&guide.title).map(|fault| Injection::new(fault, InjectionStage::Done));
}
