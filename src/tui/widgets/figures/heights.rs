//! Spare lines go round the graphs, one at a time. The graph of the leading problem gets two in each round.

use crate::diagnosis::figures::CLAIM_SUCCESS;
use crate::tui::Ui;
use crate::tui::state::Tile;

/// The graphs whose shape says something. Claims gets one more line, to say what it counts.
const GROWING: [Tile; 4] = [Tile::Done, Tile::Queue, Tile::Oldest, Tile::Leases];

#[derive(Clone, Copy)]
pub(in crate::tui) struct Heights {
    lines: [u16; Tile::ALL.len()],
}

impl Heights {
    pub(in crate::tui) fn new(lead: Option<Tile>, spare: u16) -> Self {
        let mut round = Vec::from_iter(lead);
        round.extend(GROWING.into_iter().filter(|tile| Some(*tile) != lead));
        round.extend(lead);
        let caption = (lead != Some(Tile::Claims)).then_some(&Tile::Claims);
        let mut lines = [1; Tile::ALL.len()];
        for tile in round.iter().chain(caption).chain(round.iter().cycle()).take(spare.into()) {
            lines[*tile as usize] += 1;
        }
        Self { lines }
    }

    /// For a low window, in which one tall graph says more than several of two lines. Done keeps a third to compare with.
    pub(in crate::tui) fn for_lead(lead: Option<Tile>, spare: u16) -> Self {
        let mut lines = [1; Tile::ALL.len()];
        lines[Tile::Done as usize] += spare / 3;
        lines[lead.unwrap_or(Tile::Done) as usize] += spare - spare / 3;
        Self { lines }
    }

    pub(super) fn of(self, tile: Tile) -> u16 {
        self.lines[tile as usize]
    }
}

/// The graph that shows the worst problem. `None` without a problem.
pub(in crate::tui) fn leading_tile(ui: Ui<'_>) -> Option<Tile> {
    let rows = ui.app.problem_rows(ui.now);
    Some(match rows.first().filter(|worst| !worst.is_quiet())?.finding {
        finding if finding.is_about_leases() => Tile::Leases,
        finding if finding.is_about_waiting_jobs() => Tile::Queue,
        finding if finding.rates(CLAIM_SUCCESS) => Tile::Claims,
        _ => Tile::Done,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spare_lines_go_round_and_the_leading_graph_gets_two_in_each_round() {
        let heights = |lead, spare| Tile::ALL.map(|tile| Heights::new(lead, spare).of(tile));
        assert_eq!(heights(None, 0), [1, 1, 1, 1, 1, 1]);
        assert_eq!(heights(None, 6), [3, 2, 2, 2, 2, 1]);
        assert_eq!(heights(None, 13), [4, 4, 4, 4, 2, 1]);
        assert_eq!(heights(Some(Tile::Leases), 1), [1, 1, 1, 2, 1, 1]);
        assert_eq!(heights(Some(Tile::Queue), 11), [3, 5, 3, 3, 2, 1]);
    }
}
