//! A figure as plain text.

use crate::model::Reading;

/// A figure with its quality: `1,204`, `>=10,000`, `~412/s`, `- (no privilege)`.
pub(super) fn figure<T>(r: &Reading<T>, show: impl Fn(&T) -> String) -> String {
    let Some(value) = r.value() else {
        return match r.trouble() {
            Some(why) => format!("- ({why})"),
            None => "-".to_owned(),
        };
    };
    let shown = show(value);
    let mark = r.quality().mark_of(&shown).replace('≥', ">=");
    match r.trouble() {
        None => format!("{mark}{shown}"),
        Some(why) => format!("{mark}{shown} (old: {why})"),
    }
}

#[cfg(test)]
mod tests {
    use chrono::DateTime;

    use super::*;
    use crate::model::Trouble;
    use crate::text::count;

    #[test]
    fn figures_show_their_quality() {
        let at = DateTime::UNIX_EPOCH;
        let show = |r: &Reading<u64>| figure(r, |n| count(*n));
        assert_eq!(show(&Reading::exact(1204, at)), "1,204");
        assert_eq!(show(&Reading::at_least(10_000, at)), ">=10,000");
        assert_eq!(show(&Reading::unknown(Trouble::NoPrivilege)), "- (no privilege)");
        let old = Reading::unknown(Trouble::TimedOut).or_last(&Reading::exact(7, at));
        assert_eq!(show(&old), "7 (old: timed out)");
    }
}
