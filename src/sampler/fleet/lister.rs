//! Follows the list of a server's databases, and looks at each of them.

use std::collections::HashMap;

use futures_util::StreamExt;
use futures_util::future::{AbortHandle, abortable};
use futures_util::stream::FuturesUnordered;
use tokio::sync::watch;
use wildmatch::WildMatch;

use super::gate::Gate;
use super::rounds::{Reader, Rounds};
use super::setup::{Origin, Shared};
use super::visitor;
use crate::model::{FleetEvent, Member, MemberKind, Unlisted};
use crate::postgres::{Conninfo, Fields, Session, Source};
use crate::queue::QueueError;
use crate::text::clean;

const MAX_DATABASES: usize = 5_000;

/// A connection limit of -2 marks a database that's half dropped. Hosted servers let nobody into their own
/// databases.
const DATABASES: &str = "\
select datname::text, has_database_privilege(oid, 'connect') from pg_database
where datallowconn and not datistemplate and datconnlimit <> -2
  and datname not in ('rdsadmin', 'cloudsqladmin', 'alloydbadmin', 'azure_maintenance', 'azure_sys', '_dodb')
order by 1 limit 50000";

struct List<'a> {
    patterns: &'a [WildMatch],
}

impl Reader for List<'_> {
    type Found = (Vec<String>, Unlisted);

    fn effort(&self) -> u32 {
        1
    }

    async fn read(&mut self, session: &Session) -> Result<Self::Found, QueueError> {
        let (mut names, mut unlisted) = (Vec::new(), Unlisted::default());
        for row in session.query(DATABASES, &[]).await? {
            let name: String = row.field(0)?;
            if !self.patterns.iter().any(|pattern| pattern.matches(&name)) {
                continue;
            }
            if !row.field::<bool>(1)? {
                unlisted.closed += 1;
            } else if names.len() < MAX_DATABASES {
                names.push(name);
            } else {
                unlisted.is_cut = true;
            }
        }
        Ok((names, unlisted))
    }
}

/// The list is read in the database that was named. The default, the role's name, often doesn't exist.
fn for_listing(conninfo: &Conninfo) -> Conninfo {
    let is_named =
        conninfo.settings().iter().any(|it| it.keyword == "dbname" && it.source != Source::Default);
    if is_named { conninfo.clone() } else { conninfo.in_database("postgres") }
}

pub(super) async fn follow_list(shared: &Shared<'_>, gate: &Gate, origin: &Origin) {
    let (lists, mut newest) = watch::channel((Vec::new(), None));
    let visit_all = async {
        let mut visitors = FuturesUnordered::new();
        let mut members: HashMap<String, (String, AbortHandle)> = HashMap::new();
        loop {
            tokio::select! {
                Ok(()) = newest.changed() => {}
                Some(_) = visitors.next() => continue,
            }
            let (names, unlisted): (Vec<String>, Option<Unlisted>) = newest.borrow_and_update().clone();
            for (_, (name, visitor)) in
                members.extract_if(|database, _| names.binary_search(database).is_err())
            {
                visitor.abort();
                shared.sink.emit(&name, FleetEvent::Left);
            }
            for database in names {
                if members.contains_key(&database) {
                    continue;
                }
                let member = member_of(origin, &database, |name| members.values().any(|it| it.0 == name));
                shared.sink.emit(&member.name, FleetEvent::Joined(member.clone()));
                let name = member.name.clone();
                let (visitor, handle) = abortable(Box::pin(visitor::follow(shared, gate, origin, member)));
                visitors.push(visitor);
                members.insert(database, (name, handle));
            }
            // Last, so that the fleet never seems complete without the new members.
            unlisted
                .into_iter()
                .for_each(|it| shared.sink.emit(&origin.member.name, FleetEvent::Listed(it)));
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
                Ok((mut names, unlisted)) => {
                    names.sort();
                    lists.send_replace((names, Some(unlisted)));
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
