//! The second line: a tab for each screen. The first screen that a problem's runbook points to gets a mark.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::paint::{self, Piece, level_symbol, pieces_width};
use super::state::{Msg, Screen, tab_of};
use super::{Role, Ui};
use crate::config::keys::{Action, Key};
use crate::diagnosis::Level;

struct Tab {
    key: Option<Key>,
    /// Such as `1`, or `3-5` for a page of several panels.
    key_label: String,
    name: &'static str,
    short_name: &'static str,
    mark: Option<Level>,
    is_shown: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Roomy,
    /// The mark stands right behind the name.
    Tight,
    Short,
    /// Only the tab that's shown has a name.
    Keys,
}

impl Tab {
    /// The place of the mark is always there, so that no tab moves when trouble comes.
    fn pieces(&self, ui: Ui<'_>, form: Form) -> Vec<Piece> {
        let name = match form {
            Form::Roomy => format!(" {} ", self.name),
            Form::Tight => format!(" {}", self.name),
            Form::Keys if !self.is_shown => String::new(),
            Form::Short | Form::Keys => format!(" {}", self.short_name),
        };
        let mark = match self.mark {
            Some(level) => ui.piece(level_symbol(level), Role::for_level(level)),
            None => ui.piece(" ", Role::Text),
        };
        vec![ui.piece(format!(" {}", self.key_label), Role::Key), ui.piece(name, Role::Text), mark]
    }
}

fn short_name(screen: Screen) -> &'static str {
    match screen {
        Screen::Overview => "Home",
        Screen::Jobs => screen.title(),
        Screen::Leases | Screen::Workers | Screen::Sessions => "Work",
        Screen::WakeUps => "Wake",
        Screen::Events => "Log",
    }
}

fn screen_tabs(ui: Ui<'_>) -> Vec<Tab> {
    let problems = ui.app.problems(ui.now);
    let mut tabs = Vec::new();
    for tab in Screen::ALL.into_iter().filter(|screen| tab_of(*screen) == *screen) {
        let screens = Vec::from_iter(Screen::ALL.into_iter().filter(|screen| tab_of(*screen) == tab));
        let first_key =
            |screen: &Screen| ui.app.keys().binding(Action::Show(*screen))?.keys.first().copied();
        let keys = Vec::from_iter(screens.iter().filter_map(first_key));
        let of_screen = problems
            .iter()
            .filter(|(finding, _)| finding.actions().find_map(Action::screen).map(tab_of) == Some(tab));
        tabs.push(Tab {
            key: keys.first().copied(),
            key_label: key_label(&keys),
            name: if screens.len() > 1 { Screen::Workers.title() } else { tab.title() },
            short_name: short_name(tab),
            mark: of_screen
                .map(|(finding, judged)| finding.level_for(judged))
                .max()
                .filter(|level| *level > Level::Ok),
            is_shown: screens.iter().any(|screen| ui.app.shows(*screen)),
        });
    }
    tabs
}

fn key_label(keys: &[Key]) -> String {
    match keys {
        [Key::Char(first), Key::Char(second), Key::Char(last)]
            if (*first..=*last).eq([*first, *second, *last]) =>
        {
            format!("{first}-{last}")
        }
        _ => Vec::from_iter(keys.iter().map(Key::to_string)).join(","),
    }
}

/// The tab of the table of all queues, if there is such a table.
fn queues_tab(ui: Ui<'_>) -> Option<Tab> {
    let app = ui.app;
    let is_shown = app.board().is_some();
    if app.world().queues.len() <= 1 && !app.is_in_fleet() && !is_shown {
        return None;
    }
    let key = *app.keys().binding(Action::Queues)?.keys.first()?;
    let name = if app.is_in_fleet() { "Fleet" } else { "Queues" };
    Some(Tab { key: Some(key), key_label: key.to_string(), name, short_name: name, mark: None, is_shown })
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let tabs = screen_tabs(ui);
    let fits = |form: &Form| {
        tabs.iter().map(|tab| pieces_width(&tab.pieces(ui, *form))).sum::<usize>()
            <= usize::from(area.width)
    };
    let form = [Form::Roomy, Form::Tight, Form::Short].into_iter().find(fits).unwrap_or(Form::Keys);
    let mut x = area.x;
    for tab in tabs.iter().chain(&queues_tab(ui)) {
        let pieces = tab.pieces(ui, form);
        let place = Rect { x, width: pieces_width(&pieces) as u16, ..area };
        if place.right() > area.right() {
            return;
        }
        x = paint::draw_line(buf, x, area.y, place.width, &pieces);
        if tab.is_shown {
            buf.set_style(place, ui.style(Role::Selection));
        }
        if let Some(key) = tab.key {
            ui.zones.borrow_mut().add(place, Msg::Key(key));
        }
    }
}
