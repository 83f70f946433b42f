//! The profiles of the tables that may be queues, as far as the catalog alone can fill them in. That needs no right on any table.

use super::listing::{Listing, find_library_table};
use super::partner::PartnerFinder;
use crate::postgres::{Error, Session};
use crate::queue::profile::{Layout, Profile, Shape};

pub(crate) async fn unopened_profiles(
    session: &Session,
    profiles: &[Profile],
) -> Result<Vec<Profile>, Error> {
    let listing = Listing::read(session, profiles, &[]).await?;
    let with_table = listing.profiles_with_table(profiles);
    let mut found = Vec::new();
    for profile in profiles {
        match profile.layout() {
            Some(layout) if layout.is_only_a_name => found.extend(of_name(session, profile, layout).await?),
            _ if !profile.is_written_in_sql() && with_table.contains(profile.name.as_str()) => {
                found.push(profile.clone())
            }
            _ => {}
        }
    }
    found.extend(listing.own_profiles());
    found.extend(listing.library_tables(profiles).into_iter().map(|table| table.profile));
    let partners = PartnerFinder::default();
    for profile in &mut found {
        if let Some(partner) = partners.find(session, profile).await? {
            *profile = profile.with_partner(&partner);
        }
    }
    Ok(found)
}

async fn of_name(session: &Session, named: &Profile, layout: &Layout) -> Result<Option<Profile>, Error> {
    let Some(Shape { schema, table, .. }) = Shape::find(session, &named.table).await? else {
        return Ok(None);
    };
    Ok(Some(match find_library_table(session, &layout.builtin, &schema, &table).await? {
        Some(of_library) => Profile { name: named.name.clone(), ..of_library },
        None => Profile { schema, table, ..named.clone() },
    }))
}
