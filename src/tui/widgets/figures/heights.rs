//! Spare lines go to the rules between the figures, and then round the graphs that have a shape.

use super::{graphs, notify_queue};
use crate::tui::Ui;
use crate::tui::state::Tile;

/// The graphs whose shape says something.
const GROWING: [Tile; 4] = [Tile::Done, Tile::Queue, Tile::Oldest, Tile::Leases];
const TALLEST: u16 = 5;
/// Claims gets a second line once the others have this many.
const BESIDE_CLAIMS: u16 = 3;
const RULES: u16 = Tile::ALL.len() as u16 - 1;

/// What the rows show that usually say little.
#[derive(Clone, Copy, Default)]
pub(in crate::tui) struct Shapes {
    pub has_notify_queue: bool,
    has_notify_alert: bool,
    do_claims_vary: bool,
}

impl Shapes {
    /// `lines` is the room for the whole panel.
    pub(in crate::tui) fn of(ui: Ui<'_>, lines: u16) -> Self {
        let has_notify_queue = lines > super::SMALLEST && notify_queue::has_row(ui);
        let has_alert = ui.app.assessment(ui.now).is_some_and(|it| it.blamed.notify_queue.is_some());
        Self {
            has_notify_queue,
            has_notify_alert: has_notify_queue && has_alert,
            do_claims_vary: graphs::do_claims_vary(ui),
        }
    }
}

#[derive(Clone, Copy)]
pub(in crate::tui) struct Heights {
    lines: [u16; Tile::ALL.len()],
    pub(super) has_rules: bool,
    /// 0 if it has no row.
    pub(super) notify_queue: u16,
}

impl Heights {
    /// `spare` is beyond one line for each row.
    pub(in crate::tui) fn new(spare: u16, shapes: Shapes) -> Self {
        let mut notify_queue = u16::from(shapes.has_notify_queue);
        let rules = RULES + notify_queue;
        let has_rules = spare >= rules;
        // `None` stands for the notification queue.
        let mut turns = Vec::new();
        for height in 2..=TALLEST {
            turns.extend(shapes.has_notify_alert.then_some(None));
            turns.extend(GROWING.map(Some));
            if height == BESIDE_CLAIMS && shapes.do_claims_vary {
                turns.push(Some(Tile::Claims));
            }
        }
        let mut lines = [1; Tile::ALL.len()];
        for turn in turns.into_iter().take(usize::from(if has_rules { spare - rules } else { spare })) {
            *turn.map_or(&mut notify_queue, |tile| &mut lines[tile as usize]) += 1;
        }
        Self { lines, has_rules, notify_queue }
    }

    pub(super) fn of(self, tile: Tile) -> u16 {
        self.lines[tile as usize]
    }

    /// With the frame.
    pub(in crate::tui) fn total(self) -> u16 {
        let rules = if self.has_rules { RULES + self.notify_queue.min(1) } else { 0 };
        self.lines.iter().sum::<u16>() + self.notify_queue + rules + 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rules_come_first_if_all_fit_and_no_graph_gets_over_five_lines() {
        let shapes = Shapes { do_claims_vary: true, ..Shapes::default() };
        let heights = |spare| (Heights::new(spare, shapes).has_rules, Heights::new(spare, shapes).lines);
        assert_eq!(heights(0), (false, [1, 1, 1, 1, 1, 1]));
        assert_eq!(heights(4), (false, [2, 2, 2, 2, 1, 1]));
        assert_eq!(heights(5), (true, [1, 1, 1, 1, 1, 1]));
        assert_eq!(heights(14), (true, [3, 3, 3, 3, 2, 1]));
        assert_eq!(heights(99), (true, [5, 5, 5, 5, 2, 1]));
    }

    #[test]
    fn a_notification_queue_with_an_alert_is_as_high_as_the_others_and_flawless_claims_keep_one_line() {
        let heights = Heights::new(
            16,
            Shapes { has_notify_queue: true, has_notify_alert: true, do_claims_vary: false },
        );
        assert_eq!((heights.notify_queue, heights.lines), (3, [3, 3, 3, 3, 1, 1]));
    }
}
