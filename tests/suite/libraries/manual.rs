//! The manual's table of libraries says what each table here states, and the questions then prove that.

use crate::suite::story::State;
use crate::suite::table::{Change, Fact, Table};
use crate::support::library::in_manual;

pub fn assert_agrees(profile: &str, table: &Table) {
    let allows = |change| table.changes.contains(&change);
    for (column, works) in [
        ("release", allows(Change::Release) || allows(Change::ReleaseExpired)),
        ("retry", allows(Change::Retry) || allows(Change::RetryCancelled)),
        ("give up", allows(Change::GiveUp)),
        ("run now", allows(Change::RunNow)),
        ("search", table.records_all(&table.jobs(|job| job.state == State::Ready), Fact::Payload)),
    ] {
        if let Some(said) = in_manual(profile, column) {
            assert_eq!(
                said.starts_with("yes"),
                works,
                "the manual says {said:?} about {column} on {profile}"
            );
        }
    }
}
