//! The three screens that share a page. Each is that page with the focus on one section.

use super::Screen;

/// In the order of their keys.
pub(crate) const WORKERS_PAGE: [Screen; 3] = [Screen::Leases, Screen::Workers, Screen::Sessions];

/// The screen whose tab stands for this one.
pub(crate) fn tab_of(screen: Screen) -> Screen {
    if WORKERS_PAGE.contains(&screen) { WORKERS_PAGE[0] } else { screen }
}
