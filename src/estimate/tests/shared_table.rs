//! Two made-up queues as the named queues `mail` and `other` of one table. They share its ids, and nothing else.

use super::world::{REPORTS_EVERY_S, World};

pub(super) const NAMES: [&str; 2] = ["mail", "other"];

pub(super) struct SharedTable {
    /// In the order of [`NAMES`].
    pub(super) queues: [World; 2],
    last_id: i64,
    reported_inserts: i64,
}

impl SharedTable {
    /// Neither world may have had a job.
    pub(super) fn new(mut queues: [World; 2]) -> Self {
        for (world, name) in queues.iter_mut().zip(NAMES) {
            world.named_queues = vec![Some(name)];
        }
        Self { queues, last_id: 0, reported_inserts: 0 }
    }

    /// Changes one of the queues, which may add jobs.
    pub(super) fn change(&mut self, place: usize, change: impl FnOnce(&mut World)) {
        let world = &mut self.queues[place];
        world.last_id = self.last_id;
        change(world);
        self.last_id = world.last_id;
    }

    pub(super) fn pass_second(&mut self) {
        for place in 0..self.queues.len() {
            self.change(place, |world| world.pass(1));
        }
        if self.queues[0].now % REPORTS_EVERY_S == 0 {
            self.reported_inserts = self.last_id;
        }
    }

    /// All rows, for reading.
    pub(super) fn rows(&self) -> World {
        let [mail, other] = &self.queues;
        let mut all = mail.clone();
        all.named_queues = NAMES.map(Some).to_vec();
        all.last_id = self.last_id;
        all.reported_inserts = self.reported_inserts;
        all.jobs.extend(other.jobs.iter().cloned());
        all.jobs.sort_by_key(|job| job.id);
        all.ends.extend(other.ends.iter().cloned());
        all.ends.sort_by_key(|end| end.at);
        all.done.extend(&other.done);
        all.failed += other.failed;
        all.last_move = mail.last_move.max(other.last_move);
        all.last_success = mail.last_success.max(other.last_success);
        all.log.successes.extend(&other.log.successes);
        all.log.successes.sort_unstable();
        all
    }
}
