//! Done and the five figures of the Overview. The cursor treats them as a list whose rows never change.

use super::selection::RowKey;
use super::table::Table;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tile {
    Done,
    Queue,
    Oldest,
    Leases,
    Claims,
    Reconnects,
}

impl Tile {
    pub(crate) const ALL: [Self; 6] =
        [Self::Done, Self::Queue, Self::Oldest, Self::Leases, Self::Claims, Self::Reconnects];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Done => "Done",
            Self::Queue => "Queue",
            Self::Oldest => "Oldest ready",
            Self::Leases => "Leases",
            Self::Claims => "Claims",
            Self::Reconnects => "Reconnects",
        }
    }
}

pub(super) fn arrange(table: &mut Table) {
    table.order = (0..Tile::ALL.len()).collect();
    table.selection.follow(
        Tile::ALL.len(),
        |at| Some(RowKey::new(Tile::ALL.get(at)?.name())),
        |key| Tile::ALL.iter().position(|tile| tile.name() == key.id),
    );
}
