//! Checks of a queue's triggers: those that notify, and disabled ones.

use super::or_pass;
use super::owner::Owner;
use crate::model::{Check, NotifyTrigger};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::text::{clean, quote_ident};

const CHECK: &str = "triggers";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Flaw {
    SendsRow,
    NotifiesPerRow,
    Disabled,
    DisabledAndSendsRow,
}

impl Flaw {
    fn of(trigger: &NotifyTrigger, is_disabled: bool) -> Option<Self> {
        match (is_disabled, trigger.carries_row) {
            (false, true) => Some(Self::SendsRow),
            (false, false) => trigger.per_row.then_some(Self::NotifiesPerRow),
            (true, true) => Some(Self::DisabledAndSendsRow),
            (true, false) => Some(Self::Disabled),
        }
    }

    fn text(self) -> &'static str {
        match self {
            Self::SendsRow => "sends the row in the notification: adding a job over 8000 bytes fails",
            Self::NotifiesPerRow => {
                "notifies once for each row: adding 1000 jobs can send 1000 notifications"
            }
            Self::Disabled => "is disabled: what it did for new jobs no longer happens",
            Self::DisabledAndSendsRow => "is disabled, and would send the row in the notification",
        }
    }
}

pub(super) async fn triggers(session: &Session, queue: &Queue) -> Result<Vec<Check>, Error> {
    let owner = Owner::of(queue);
    let relation = queue.profile().relation();
    let mut out = Vec::new();
    for (trigger, is_disabled) in queue.raw_notify_triggers(session).await? {
        let Some(flaw) = Flaw::of(&trigger, is_disabled) else { continue };
        let check = Check::warn(CHECK, format!("{} {}", clean(&trigger.name), flaw.text()));
        let name = quote_ident(&trigger.name);
        out.push(match (owner, flaw) {
            (Owner::Pgwake, Flaw::SendsRow) => check
                .advice("send an empty payload, as workers read the table; until then, disable it")
                .sql(format!("alter table {relation} disable trigger {name};")),
            (Owner::Pgwake, Flaw::NotifiesPerRow) => check.advice(
                "if it only wakes workers and doesn't read the row, let it fire once per statement",
            ),
            (Owner::Pgwake, Flaw::Disabled) => check.sql(format!("alter table {relation} enable trigger {name};")),
            (Owner::Pgwake, Flaw::DisabledAndSendsRow) => {
                check.advice("if nothing needs it, drop it").sql(format!("drop trigger {name} on {relation};"))
            }
            // Other workers may need each row's wake-up. Symfony's ignore one without the row's queue name.
            (_, Flaw::NotifiesPerRow) => continue,
            (Owner::Application, Flaw::SendsRow) => {
                check.advice("let your workers read the job from the table, and then send only its id")
            }
            (Owner::Library(library), Flaw::SendsRow) => check.advice(format!(
                "keep jobs small. Leave the trigger as it is if it's from {library}, whose workers may need it"
            )),
            (_, Flaw::Disabled | Flaw::DisabledAndSendsRow) => {
                check.advice("find out who switched it off, and whether the workers need it")
            }
        });
    }
    Ok(or_pass(out, CHECK, "no problem found"))
}
