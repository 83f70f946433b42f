//! Checks of wake-ups: do they arrive, and does each queue have one channel of its own?

use std::collections::BTreeMap;

use super::owner::Owner;
use crate::export::event_text;
use crate::model::{Check, Message};
use crate::postgres::{self, Conninfo, Error, Session, sqlstate};
use crate::queue::Queue;
use crate::sampler::server_figures;
use crate::text::{clean, percent, quote_ident};

const SLOW_MS: f64 = 100.0;

/// Sends a wake-up to this process, on a channel of its own so that no worker wakes up.
pub(super) async fn test_wakeup(
    session: &Session,
    conninfo: &Conninfo,
    queues: &[Queue],
) -> Result<Vec<Check>, Error> {
    const CHECK: &str = "wake-ups";
    // A library decides what its own wake-ups carry.
    let own = queues.iter().filter(|queue| !Owner::of(queue).is_library());
    let channels: Vec<String> = own.flat_map(Queue::channels).map(str::to_owned).collect();
    let only_polls = |queue: &Queue| Owner::of(queue) != Owner::Pgwake && queue.channel().is_none();
    let is_unneeded = !queues.is_empty() && queues.iter().all(only_polls);
    let probe = match postgres::test_wake_up(session, conninfo, &channels).await {
        Err(e) if e.sqlstate() == Some(sqlstate::READ_ONLY) => {
            return Ok(vec![Check::unknown(CHECK, "a standby doesn't support LISTEN and NOTIFY")]);
        }
        Err(e @ Error::Connect { .. }) if conninfo.listens_elsewhere() => {
            let text = format!("no LISTEN session, so only the fallback scan finds jobs: {e}");
            return Ok(vec![Check::fail(CHECK, text).advice("correct the address given with --listen")]);
        }
        probe => probe?,
    };
    let ms = probe.took.map(|t| t.as_secs_f64() * 1e3);
    let mut out = vec![match ms {
        Some(ms) if ms > SLOW_MS => {
            Check::warn(CHECK, format!("a test wake-up took {ms:.0} ms: jobs start that much later"))
                .advice("check the network and the load of the server")
        }
        Some(ms) => Check::pass(CHECK, format!("a test wake-up took {ms:.2} ms")),
        None if is_unneeded => Check::pass(CHECK, "they don't arrive here, but no queue has a channel"),
        None => Check::fail(
            CHECK,
            if probe.shared {
                "LISTEN doesn't work through this pooler: only the fallback scan finds jobs"
            } else {
                "a test wake-up didn't arrive: only the fallback scan finds jobs"
            },
        )
        .advice("give --listen the server's own address, or set the pooler to session mode"),
    }];
    out.push(if conninfo.listens_elsewhere() {
        let address = conninfo.for_listening().address();
        Check::pass("pooler", format!("the LISTEN session goes directly to {address}"))
    } else if probe.shared && is_unneeded {
        Check::pass("pooler", "in transaction mode")
    } else if probe.shared {
        Check::warn("pooler", "in transaction mode: LISTEN doesn't work through it")
            .advice("give workers and the dashboard the server's own address with --listen")
    } else {
        Check::pass("pooler", if session.is_behind_pooler() { "in session mode" } else { "none" })
    });
    for wake in probe.others {
        // What a library sends is not up to its users.
        let is_of_library = |queue: &Queue| {
            matches!(Owner::of(queue), Owner::Library(_)) && queue.channels().any(|own| own == wake.channel)
        };
        if !queues.iter().any(is_of_library)
            && let Some(text) = event_text(&Message::Wake(wake))
        {
            let advice = "if your workers read the job from the table, send only 'ready'";
            out.push(Check::warn("payloads", text).advice(advice));
        }
    }
    Ok(out)
}

pub(super) async fn notification_queue(session: &Session) -> Result<Check, Error> {
    const CHECK: &str = "notification queue";
    if server_figures::clock(session).await?.in_recovery {
        return Ok(Check::unknown(CHECK, "only the primary can report it"));
    }
    let usage = server_figures::queue_usage(session).await?;
    let text = format!("{} in use", percent(usage));
    let hint = "find the listener that blocks it on the Sessions screen, and end it: it doesn't read, or is in a transaction";
    Ok(if usage >= 0.3 {
        Check::fail(CHECK, format!("{text}: when it's full, commits that notify fail")).advice(hint)
    } else if usage >= 0.1 {
        Check::warn(CHECK, format!("{text}, more than usual: a full queue makes commits fail")).advice(hint)
    } else {
        Check::pass(CHECK, text)
    })
}

pub(super) fn queue_channel(queue: &Queue) -> Check {
    const CHECK: &str = "channel";
    match queue.channel() {
        Some(channel) => Check::pass(CHECK, clean(&quote_ident(channel))),
        None if !queue.possible_channels().is_empty() => {
            let names = clean(&queue.possible_channels().join(" or "));
            Check::pass(CHECK, format!("unknown, and may be {names}; if so, set channel in the profile"))
        }
        None if Owner::of(queue) != Owner::Pgwake => {
            Check::pass(CHECK, "none in the profile: its workers find jobs in their own way")
        }
        None => Check::warn(CHECK, "the profile has none: jobs wait for the fallback scan")
            .advice("set channel in the profile, and notify it when you add jobs"),
    }
}

pub(super) fn shared_channels(queues: &[Queue]) -> Vec<Check> {
    let mut by_channel: BTreeMap<&str, Vec<&Queue>> = BTreeMap::new();
    for queue in queues {
        if let Some(channel) = queue.channel() {
            by_channel.entry(channel).or_default().push(queue);
        }
    }
    let mut out = Vec::new();
    for (channel, sharing) in by_channel {
        // A library chooses its own channel.
        let Some(own) = sharing.iter().rfind(|queue| !Owner::of(queue).is_library()) else { continue };
        if sharing.len() > 1 {
            let names: Vec<&str> = sharing.iter().map(|queue| queue.name()).collect();
            let (channel, names) = (clean(&quote_ident(channel)), names.join(" and "));
            let text = format!("{channel} is shared by {names}: their workers wake for each other's jobs");
            out.push(Check::warn("channels", text).advice(format!("give {} its own channel", own.name())));
        }
    }
    out
}
