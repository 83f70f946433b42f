//! The three screens that share a page. Each is that page with the focus on one panel.

use super::Screen;

/// From top to bottom.
pub(crate) const WORKERS_PAGE: [Screen; 3] = [Screen::Leases, Screen::Workers, Screen::Sessions];

/// The screen whose tab stands for this one.
pub(crate) fn tab_of(screen: Screen) -> Screen {
    if WORKERS_PAGE.contains(&screen) { WORKERS_PAGE[0] } else { screen }
}

/// The lines of each panel without the focus, on a page of this height.
pub(crate) fn side_panel_height(page: u16) -> u16 {
    if page < 10 { 0 } else { (page * 3 / 10).min(10) }
}

/// The lines of the details below the page, in a terminal without a pane at its side.
pub(crate) fn details_height(body: u16) -> u16 {
    if body < 27 { 0 } else { body / 4 }
}
