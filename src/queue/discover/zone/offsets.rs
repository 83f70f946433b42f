//! The offsets from UTC that time zones have, and a name for each. Offsets are seconds east of UTC.

const HOUR: i32 = 3_600;
pub(super) const LARGEST: i32 = 14 * HOUR;

/// The offsets that aren't whole hours, in minutes, each with a zone that has it for at least half of the year.
const BROKEN: [(i32, &str); 13] = [
    (-570, "Pacific/Marquesas"),
    (-210, "America/St_Johns"),
    (-150, "America/St_Johns"),
    (210, "Asia/Tehran"),
    (270, "Asia/Kabul"),
    (330, "Asia/Kolkata"),
    (345, "Asia/Kathmandu"),
    (390, "Asia/Yangon"),
    (525, "Australia/Eucla"),
    (570, "Australia/Darwin"),
    (630, "Australia/Adelaide"),
    (765, "Pacific/Chatham"),
    (825, "Pacific/Chatham"),
];

pub(in crate::queue::discover) fn all() -> impl Iterator<Item = i32> {
    let whole = (-12..=LARGEST / HOUR).map(|hours| hours * HOUR);
    whole.chain(BROKEN.map(|(minutes, _)| minutes * 60))
}

/// A name that PostgreSQL knows. In `Etc/GMT-2`, the sign is the opposite of the usual one.
pub(in crate::queue::discover) fn zone_name(offset: i32) -> String {
    match BROKEN.iter().find(|(minutes, _)| minutes * 60 == offset) {
        Some((_, name)) => (*name).to_owned(),
        None if offset == 0 => "UTC".to_owned(),
        None => format!("Etc/GMT{:+}", -offset / HOUR),
    }
}

/// Such as `UTC+05:30`.
pub(super) fn describe(offset: i32) -> String {
    let sign = if offset < 0 { '-' } else { '+' };
    format!("UTC{sign}{:02}:{:02}", offset.abs() / HOUR, offset.abs() % HOUR / 60)
}
