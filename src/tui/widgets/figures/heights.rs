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
}

impl Heights {
    pub(in crate::tui) fn new(spare: u16) -> Self {
        let has_rules = spare >= RULES;
        let mut turns = Vec::new();
        for height in 2..=TALLEST {
            turns.extend(GROWING);
            if height == BESIDE_CLAIMS {
                turns.push(Tile::Claims);
            }
        }
        let mut lines = [1; Tile::ALL.len()];
        for tile in turns.into_iter().take(usize::from(if has_rules { spare - RULES } else { spare })) {
            lines[tile as usize] += 1;
        }
        Self { lines, has_rules }
    }

    pub(super) fn of(self, tile: Tile) -> u16 {
        self.lines[tile as usize]
    }

    /// With the frame.
    pub(in crate::tui) fn total(self) -> u16 {
        self.lines.iter().sum::<u16>() + if self.has_rules { RULES } else { 0 } + 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rules_come_first_if_all_fit_and_no_graph_gets_over_five_lines() {
        let heights = |spare| (Heights::new(spare).has_rules, Heights::new(spare).lines);
        assert_eq!(heights(0), (false, [1, 1, 1, 1, 1, 1]));
        assert_eq!(heights(4), (false, [2, 2, 2, 2, 1, 1]));
        assert_eq!(heights(5), (true, [1, 1, 1, 1, 1, 1]));
        assert_eq!(heights(14), (true, [3, 3, 3, 3, 2, 1]));
        assert_eq!(heights(99), (true, [5, 5, 5, 5, 2, 1]));
    }
}
