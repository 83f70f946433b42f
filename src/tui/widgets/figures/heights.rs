//! Spare lines go to the rules between the figures, and then round the graphs. No figure gets more for its problem.

use crate::tui::state::Tile;

/// The graphs whose shape says something.
const GROWING: [Tile; 4] = [Tile::Done, Tile::Queue, Tile::Oldest, Tile::Leases];
const TALLEST: u16 = 5;
/// Claims gets a second line once the others have this many.
const BESIDE_CLAIMS: u16 = 3;
const RULES: u16 = Tile::ALL.len() as u16 - 1;

#[derive(Clone, Copy)]
pub(in crate::tui) struct Heights {
    lines: [u16; Tile::ALL.len()],
    pub(super) has_rules: bool,
    /// Whether the notification queue has a row, which is one line.
    pub(super) has_notify_queue: bool,
}

impl Heights {
    /// `spare` is beyond one line for each row.
    pub(in crate::tui) fn new(spare: u16, has_notify_queue: bool) -> Self {
        let rules = RULES + u16::from(has_notify_queue);
        let has_rules = spare >= rules;
        let mut turns = Vec::new();
        for height in 2..=TALLEST {
            turns.extend(GROWING);
            if height == BESIDE_CLAIMS {
                turns.push(Tile::Claims);
            }
        }
        let mut lines = [1; Tile::ALL.len()];
        for tile in turns.into_iter().take(usize::from(if has_rules { spare - rules } else { spare })) {
            lines[tile as usize] += 1;
        }
        Self { lines, has_rules, has_notify_queue }
    }

    pub(super) fn of(self, tile: Tile) -> u16 {
        self.lines[tile as usize]
    }

    /// With the frame.
    pub(in crate::tui) fn total(self) -> u16 {
        let notify_queue = u16::from(self.has_notify_queue);
        self.lines.iter().sum::<u16>()
            + notify_queue
            + if self.has_rules { RULES + notify_queue } else { 0 }
            + 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rules_come_first_if_all_fit_and_no_graph_gets_over_five_lines() {
        let heights = |spare| (Heights::new(spare, false).has_rules, Heights::new(spare, false).lines);
        assert_eq!(heights(0), (false, [1, 1, 1, 1, 1, 1]));
        assert_eq!(heights(4), (false, [2, 2, 2, 2, 1, 1]));
        assert_eq!(heights(5), (true, [1, 1, 1, 1, 1, 1]));
        assert_eq!(heights(14), (true, [3, 3, 3, 3, 2, 1]));
        assert_eq!(heights(99), (true, [5, 5, 5, 5, 2, 1]));
    }
}
