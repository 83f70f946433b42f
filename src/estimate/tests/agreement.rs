//! A title agrees with the numbers beside it.

use super::world::World;
use crate::diagnosis::Diagnosis;

#[derive(Default)]
pub(super) struct Agreement {
    /// The largest backlog since the title began to say that it grows.
    most_ready: usize,
}

impl Agreement {
    pub(super) fn check(&mut self, world: &World, verdict: &Diagnosis) -> Result<(), String> {
        let Diagnosis { headline, detail, .. } = verdict;
        let contradiction = Err(format!("the title contradicts its numbers: {headline} · {detail}"));
        if headline != "falling behind" {
            self.most_ready = 0;
            return if headline == "catching up" && detail.contains("growing") {
                contradiction
            } else {
                Ok(())
            };
        }
        let ready = world.ready().len();
        self.most_ready = self.most_ready.max(ready);
        let rate = |unit: &str| detail.split(unit).next()?.rsplit(' ').next()?.parse::<f64>().ok();
        let is_said_to_shrink = detail.contains("catching up") || detail.contains("shrinking");
        let has_halved = ready * 2 + 10 < self.most_ready;
        let is_more_done = rate("/s in").zip(rate("/s done")).is_some_and(|(arrived, done)| done > arrived);
        if is_said_to_shrink || has_halved || is_more_done { contradiction } else { Ok(()) }
    }
}
