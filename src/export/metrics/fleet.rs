//! The metrics of a fleet. The figures of a server appear once.

use std::collections::HashMap;
use std::time::Duration;

use super::page::{Page, Source, add_database, add_unresolved_alerts};
use crate::diagnosis::Fleet;
use crate::diagnosis::fleet::members::Database;
use crate::model::MemberKind;

pub(crate) fn render_fleet(fleet: &Fleet, mono: Duration) -> String {
    let mut page = Page::new();
    let names = fleet.server_names();
    let mut sources: HashMap<&str, &Database> = HashMap::new();
    for database in fleet.databases().filter(|it| it.has_queues) {
        let source = sources.entry(&names[database.member.name.as_str()].in_fleet).or_insert(database);
        if knows_server_better(database, source, mono) {
            *source = database;
        }
    }
    for database in fleet.databases() {
        let member = &database.member;
        let server = &names[member.name.as_str()].in_fleet;
        let is_source = sources.get(server.as_str()).is_some_and(|it| std::ptr::eq(*it, database));
        page.set_source(Source {
            target: member.name.clone(),
            address: member.server.clone(),
            server: is_source.then(|| server.clone()),
        });
        if member.kind == MemberKind::List {
            let is_up = database.down.is_none() && !database.is_awaited();
            page.put_flag("pgwake_up", &[], is_up);
            page.put("pgwake_databases_closed", &[], is_up.then_some(database.unlisted.closed as f64));
        } else if database.is_counted() {
            add_database(&mut page, &database.watch, mono);
            if database.has_queues && !database.watch.is_up(mono) {
                add_unresolved_alerts(&mut page, &database.watch);
            }
        }
    }
    page.text()
}

/// A server's metrics come from its first database that's up, or else from the one that answered last.
fn knows_server_better(database: &Database, earlier: &Database, mono: Duration) -> bool {
    !earlier.watch.is_up(mono) && (database.watch.is_up(mono) || database.age_s(mono) < earlier.age_s(mono))
}
