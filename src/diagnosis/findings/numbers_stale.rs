//! No new sample arrives, or the standby lags behind.

use super::{Facts, Judged, Lasts, finding};
use crate::text::{age, ago};

finding!("numbers-stale", "numbers are stale", Warn, Lasts::Value);

fn judge(facts: Facts<'_>) -> Judged {
    if let Some(behind) = facts.lag_s() {
        let behind = age(behind.floor());
        return Judged::bad(format!("{behind} behind"))
            .because(format!("the replay of this standby is {behind} behind its primary"));
    }
    let seconds = facts.age_s;
    Judged::bad_if(seconds > facts.longest_pause_s(), format!("{} old", age(seconds)))
        .because(format!("last sample {} · the state now is unknown", ago(seconds)))
}
