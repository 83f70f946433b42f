//! Follows the list of a server's databases, and looks at each of them.

use std::collections::HashMap;

use futures_util::StreamExt;
use futures_util::future::{AbortHandle, AbortRegistration, Abortable};
use futures_util::stream::FuturesUnordered;
use tokio::sync::watch;

use super::databases::{Databases, List};
use super::gate::Gate;
use super::rounds::Rounds;
use super::setup::{Origin, Shared};
use super::visitor;
use crate::model::{FleetEvent, FleetSink, Member, MemberKind, Unlisted};
use crate::postgres::{Conninfo, Source};
use crate::text::clean;

const MAX_DATABASES: usize = 5_000;

/// The members that a list has made, by the names of their databases.
struct Members<'a> {
    origin: &'a Origin,
    sink: &'a dyn FleetSink,
    all: HashMap<String, Followed>,
}

struct Followed {
    member: Member,
    /// `None` while the database is closed, so that the server logs no refused logins.
    visitor: Option<AbortHandle>,
}

impl Followed {
    fn stop(&mut self) {
        if let Some(visitor) = self.visitor.take() {
            visitor.abort();
        }
    }
}

impl Members<'_> {
    /// A database with queues stays until it's dropped.
    fn remove_gone(&mut self, databases: &Databases) {
        self.all.retain(|database, followed| {
            let stays = databases.get(database).is_some_and(|access| {
                !access.is_closed() && !access.is_template || self.sink.has_queues(&followed.member.name)
            });
            if !stays {
                followed.stop();
                self.sink.emit(&followed.member.name, FleetEvent::Left);
            }
            stays
        });
    }

    fn add_new(&mut self, databases: &Databases) -> Unlisted {
        let mut unlisted = Unlisted::default();
        for (database, access) in databases {
            if self.all.contains_key(database) {
                unlisted.closed += usize::from(access.is_closed());
                continue;
            }
            if access.is_template {
                continue;
            }
            if access.is_closed() {
                unlisted.closed += 1;
            } else if self.all.len() >= MAX_DATABASES {
                unlisted.is_cut = true;
            } else {
                let member = member_of(self.origin, database, |name| {
                    self.all.values().any(|it| it.member.name == name)
                });
                self.sink.emit(&member.name, FleetEvent::Joined(member.clone()));
                self.all.insert(database.clone(), Followed { member, visitor: None });
            }
        }
        unlisted
    }

    /// Takes a new list, and calls `visit` for each member that's new or open again.
    fn update(&mut self, databases: &Databases, visit: impl Fn(Member, AbortRegistration)) {
        self.remove_gone(databases);
        let unlisted = self.add_new(databases);
        for (database, access) in databases {
            let Some(followed) = self.all.get_mut(database) else { continue };
            if access.is_closed() {
                followed.stop();
                self.sink.emit(&followed.member.name, FleetEvent::Failed(access.outage(database)));
            } else if followed.visitor.is_none() {
                let (handle, registration) = AbortHandle::new_pair();
                followed.visitor = Some(handle);
                visit(followed.member.clone(), registration);
            }
        }
        // Last, so that the fleet never seems complete without the new members.
        self.sink.emit(&self.origin.member.name, FleetEvent::Listed(unlisted));
    }
}

/// The list is read in the database that was named. The default, the role's name, often doesn't exist.
fn for_listing(conninfo: &Conninfo) -> Conninfo {
    let is_named =
        conninfo.settings().iter().any(|it| it.keyword == "dbname" && it.source != Source::Default);
    if is_named { conninfo.clone() } else { conninfo.in_database("postgres") }
}

pub(super) async fn follow_list(shared: &Shared<'_>, gate: &Gate, origin: &Origin) {
    let (lists, mut newest) = watch::channel(Databases::new());
    let visit_all = async {
        let mut visitors = FuturesUnordered::new();
        let mut members = Members { origin, sink: shared.sink, all: HashMap::new() };
        loop {
            tokio::select! {
                Ok(()) = newest.changed() => {}
                Some(_) = visitors.next() => continue,
            }
            members.update(&newest.borrow_and_update(), |member, registration| {
                let visitor = Box::pin(visitor::follow(shared, gate, origin, member));
                visitors.push(Abortable::new(visitor, registration));
            });
        }
    };
    let list_again = async {
        let mut rounds = Rounds::new(gate, shared.setup.settings.interval, origin.conninfo.clone());
        let mut conninfo = for_listing(&origin.conninfo.borrow());
        loop {
            if let Some(new) = rounds.new_conninfo() {
                conninfo = for_listing(&new);
                rounds.start_afresh().await;
            }
            match rounds.look(&conninfo, &mut List { patterns: &origin.patterns }).await {
                Ok(databases) => {
                    lists.send_replace(databases);
                    rounds.pause(None).await;
                }
                Err(error) => {
                    let outage = rounds.outage(&error);
                    shared.sink.emit(&origin.member.name, FleetEvent::Failed(outage.clone()));
                    rounds.pause_after(&outage).await;
                }
            }
        }
    };
    tokio::join!(visit_all, list_again);
}

fn member_of(origin: &Origin, database: &str, is_taken: impl Fn(&str) -> bool) -> Member {
    let mut name = format!("{}{}", origin.prefix, clean(database));
    // Two names may differ only in characters that can't be shown.
    while is_taken(&name) || name == origin.member.name {
        name.push('\'');
    }
    Member { name, kind: MemberKind::Listed(database.to_owned()), ..origin.member.clone() }
}
