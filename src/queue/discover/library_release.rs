//! Reads the number that a library has given its schema, and compares it with the newest one that the profile knows.

use crate::model::LibraryRelease;
use crate::postgres::{Error, Purpose, Session};
use crate::queue::Queue;
use crate::queue::observe::look_up;
use crate::queue::profile::{Library, LookupSql};
use crate::text::clean;

#[derive(Clone, Debug, PartialEq)]
pub(in crate::queue) enum SchemaVersion {
    /// The library or this installation has none, or the session has no use for it.
    Absent,
    /// Its table is missing or locked, or the role may not read it.
    Unread,
    Read(LibraryRelease),
}

/// `library` has only the parts that fit the database. `has_version` says whether its profile names a version at all.
pub(super) async fn read_schema_version(
    session: &Session,
    library: &Library,
    has_version: bool,
) -> Result<SchemaVersion, Error> {
    if !has_version || !matches!(session.purpose(), Purpose::Stats | Purpose::Operator) {
        return Ok(SchemaVersion::Absent);
    }
    let Some(sql) = library.schema_version.first() else { return Ok(SchemaVersion::Unread) };
    let lookup = LookupSql { only_if: None, select: sql.select.clone(), otherwise: None };
    Ok(match look_up(session, &lookup).await {
        Err(e) if e.is_session_lost() => return Err(e),
        Err(_) => SchemaVersion::Unread,
        Ok(Some(found)) if found.starts_with(|c: char| c.is_ascii_digit()) => {
            SchemaVersion::Read(LibraryRelease {
                is_newer: is_newer(&found, &sql.newest),
                schema_version: clean(&found),
                newest_known: clean(&sql.newest),
            })
        }
        Ok(_) => SchemaVersion::Absent,
    })
}

fn is_newer(found: &str, newest: &str) -> bool {
    let parts = |version: &str| -> Vec<u64> {
        version.split(|c: char| !c.is_ascii_digit()).map_while(|part| part.parse().ok()).collect()
    };
    let (mut found, newest) = (parts(found), parts(newest));
    found.truncate(newest.len());
    found > newest
}

impl Queue {
    pub(in crate::queue) fn library_release(&self) -> Option<&LibraryRelease> {
        match &self.inner.schema_version {
            SchemaVersion::Read(release) => Some(release),
            _ => None,
        }
    }

    /// Says that the library's release is newer than its profile, if it is.
    pub(crate) fn newer_release(&self) -> Option<String> {
        let release = self.library_release().filter(|release| release.is_newer)?;
        Some(format!(
            "this release of {} is newer than pgwake knows (schema version {}, known up to {})",
            self.inner.library.library, release.schema_version, release.newest_known
        ))
    }

    /// Whether the release may be newer without [`Queue::newer_release`] saying so.
    pub(crate) fn is_release_unread(&self) -> bool {
        matches!(self.inner.schema_version, SchemaVersion::Unread)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers_and_only_as_far_as_the_profile_names_them() {
        for (found, newest) in
            [("51", "50"), ("100", "99"), ("1.14.0", "1.13"), ("2.0", "1.13"), ("0022_x", "21")]
        {
            assert!(is_newer(found, newest), "{found}");
        }
        for (found, newest) in
            [("50", "50"), ("9", "50"), ("1.13.4", "1.13"), ("1.9.0", "1.13"), ("1", "1.13")]
        {
            assert!(!is_newer(found, newest), "{found}");
        }
    }
}
