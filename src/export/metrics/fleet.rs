//! The metrics of a fleet. The figures of a server appear once.

use std::collections::HashSet;
use std::time::Duration;

use super::page::{Page, Source, add_database};
use crate::diagnosis::Fleet;
use crate::model::MemberKind;

pub(crate) fn render_fleet(fleet: &Fleet, mono: Duration) -> String {
    let mut page = Page::new();
    let mut servers = HashSet::new();
    for database in fleet.databases() {
        let member = &database.member;
        let is_first_of_server = database.watch.is_up(mono) && servers.insert(&member.server);
        page.set_source(Source {
            target: member.name.clone(),
            server: member.server.clone(),
            is_first_of_server,
        });
        if member.kind == MemberKind::List {
            page.put_flag("pgwake_up", &[], database.down.is_none() && !database.is_awaited());
        } else if database.is_counted() {
            add_database(&mut page, &database.watch, mono);
        }
    }
    page.text()
}
