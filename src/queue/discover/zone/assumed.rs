//! The times of a hand-written table that are read in a zone which nobody has named.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::evidence::Evidence;
use crate::queue::discover::recognize::is_zone_in_catalog;
use crate::queue::profile::{Clock, Column, Kind, Layout, LayoutSql, Role};
use crate::text::clean;

#[derive(Clone, Debug, Default)]
pub(in crate::queue) struct AssumedZone {
    /// For the verdict, if waits or lease ends depend on the assumption.
    pub remark: Option<String>,
    /// Why nothing may be written, if the profile names a zone for only some of the columns.
    pub warning: Option<String>,
    is_confirmed: Arc<AtomicBool>,
}

impl AssumedZone {
    /// `stated` is the layout as the profile has it, and `setting` says where a person sets the zone.
    pub(in crate::queue) fn find(
        table: LayoutSql<'_>,
        stated: &Layout,
        server_zone: &str,
        setting: &str,
    ) -> Self {
        let mut found = Self::default();
        if stated.zone.is_some() {
            return found;
        }
        let (mut named, mut unnamed) = (Vec::new(), Vec::new());
        for column in &table.shape.columns {
            if column.kind != Kind::Timestamp || *table.clock(column) == Clock::Unknown {
                continue;
            }
            if stated.times.contains_key(&column.name) && !stated.is_guessed && !stated.assumed.zone {
                named.push(column);
            } else {
                unnamed.push(column);
            }
        }
        found.warning = named.iter().find_map(|column| left_out(table, column, &unnamed, server_zone));

        let is_shown_to_guess = stated.is_guessed
            && !stated.assumed.zone
            && unnamed.iter().any(|column| !stated.is(&column.name, &[Role::CreatedAt]));
        let is_shown = is_shown_to_guess || !named.is_empty() || is_zone_in_catalog(table.shape, stated);
        if is_shown && found.warning.is_none() {
            return found;
        }
        let mut deciding = vec![Role::RunAt, Role::RunAtUnset, Role::LockedUntil, Role::LockedAt];
        if table.column(Role::RunAt).is_none_or(|due| !due.not_null) {
            deciding.push(Role::CreatedAt);
        }
        if let Some(column) = unnamed.iter().find(|column| stated.is(&column.name, &deciding)) {
            let zone = zone_of(table, column, server_zone);
            found.remark = Some(clean(&format!("the time zone {zone} is assumed · set zone {setting}")));
        }
        found
    }

    /// A row that was written just now confirms the zone, unless other columns are read in another.
    pub(super) fn confirm(&self, evidence: &Evidence) {
        if self.warning.is_none() && evidence.confirms_first() {
            self.is_confirmed.store(true, Ordering::Relaxed);
        }
    }

    pub(in crate::queue) fn unconfirmed_remark(&self) -> Option<String> {
        if self.is_confirmed.load(Ordering::Relaxed) { None } else { self.remark.clone() }
    }
}

fn zone_of<'a>(table: LayoutSql<'a>, column: &Column, server_zone: &'a str) -> &'a str {
    if let Clock::Zone(zone) = table.clock(column) { zone } else { server_zone }
}

/// Names the unnamed columns that aren't read in the zone of the named one.
fn left_out(
    table: LayoutSql<'_>,
    named: &Column,
    unnamed: &[&Column],
    server_zone: &str,
) -> Option<String> {
    let mut others = unnamed.to_vec();
    others.retain(|column| {
        let is_servers = table.layout.is(&column.name, &[Role::CreatedAt]) && column.default.is_some();
        !is_servers && table.clock(column) != table.clock(named)
    });
    let assumed = zone_of(table, others.first()?, server_zone);
    let zone = zone_of(table, named, server_zone);
    let names: Vec<&str> = others.iter().map(|column| column.name.as_str()).collect();
    Some(clean(&format!(
        "the profile has {} in {zone}, but no time zone for {}, and if {assumed} is wrong there, jobs run twice or \
         hours late; add zone = \"{zone}\" at the top of the profile, or name each column under [times]",
        named.name,
        names.join(", ")
    )))
}
