//! The second line: a tab for each screen. The first screen that a problem's runbook points to gets a mark.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};

use super::paint::{self, Piece, level_symbol, pieces_width};
use super::state::{Msg, Screen, WORKERS_PAGE, tab_of};
use super::{Role, Ui};
use crate::config::keys::{Action, Key};
use crate::diagnosis::Level;

struct Tab {
    key: Option<Key>,
    name: &'static str,
    short_name: &'static str,
    mark: Option<Level>,
    is_shown: bool,
    has_focus: bool,
    /// Tabs that share a page stand closer together.
    follows_sibling: bool,
    precedes_sibling: bool,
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
            Form::Roomy if !self.precedes_sibling => format!(" {} ", self.name),
            Form::Roomy | Form::Tight => format!(" {}", self.name),
            Form::Keys if !self.has_focus => String::new(),
            Form::Short | Form::Keys => format!(" {}", self.short_name),
        };
        let mark = match self.mark {
            Some(level) => ui.piece(level_symbol(level), Role::for_level(level)),
            None => ui.piece(" ", Role::Text),
        };
        let gap = if self.follows_sibling && form != Form::Roomy { "" } else { " " };
        let key = self.key.map(|key| key.to_string()).unwrap_or_default();
        vec![ui.piece(format!("{gap}{key}"), Role::Key), ui.piece(name, Role::Text), mark]
    }
}

fn short_name(screen: Screen) -> &'static str {
    match screen {
        Screen::Overview => "Home",
        Screen::Jobs | Screen::Leases | Screen::Sessions => screen.title(),
        Screen::Workers => "Work",
        Screen::WakeUps => "Wake",
        Screen::Events => "Log",
    }
}

fn screen_tabs(ui: Ui<'_>) -> Vec<Tab> {
    let problems = ui.app.problems(ui.now);
    let mut tabs = Vec::new();
    for screen in Screen::ALL {
        let binding = ui.app.keys().binding(Action::Show(screen));
        let of_screen = problems
            .iter()
            .filter(|(finding, _)| finding.actions().find_map(Action::screen) == Some(screen));
        tabs.push(Tab {
            key: binding.and_then(|binding| binding.keys.first().copied()),
            name: screen.title(),
            short_name: short_name(screen),
            mark: of_screen
                .map(|(finding, judged)| finding.level_for(judged))
                .max()
                .filter(|level| *level > Level::Ok),
            is_shown: ui.app.board().is_none() && tab_of(ui.app.screen()) == tab_of(screen),
            has_focus: ui.app.shows(screen),
            follows_sibling: WORKERS_PAGE[1..].contains(&screen),
            precedes_sibling: WORKERS_PAGE[..WORKERS_PAGE.len() - 1].contains(&screen),
        });
    }
    tabs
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
    Some(Tab {
        key: Some(key),
        name,
        short_name: "All",
        mark: None,
        is_shown,
        has_focus: is_shown,
        follows_sibling: false,
        precedes_sibling: false,
    })
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let tabs = screen_tabs(ui);
    let queues = queues_tab(ui);
    let cells = |form: Form| tabs.iter().map(|tab| pieces_width(&tab.pieces(ui, form))).sum::<usize>();
    let of_queues = |form: Form| queues.as_ref().map_or(0, |tab| pieces_width(&tab.pieces(ui, form)));
    let room = usize::from(area.width);
    let fits = |form: &Form| cells(*form) + if *form == Form::Roomy { of_queues(*form) } else { 0 } <= room;
    let form = [Form::Roomy, Form::Tight, Form::Short].into_iter().find(fits).unwrap_or(Form::Keys);
    let last_form = if cells(form) + of_queues(form) <= room { form } else { Form::Short };
    let mut x = area.x;
    for (tab, form) in tabs.iter().map(|tab| (tab, form)).chain(queues.iter().map(|tab| (tab, last_form))) {
        let pieces = tab.pieces(ui, form);
        let place = Rect { x, width: pieces_width(&pieces) as u16, ..area };
        if place.right() > area.right() {
            return;
        }
        x = paint::draw_line(buf, x, area.y, place.width, &pieces);
        if tab.is_shown {
            buf.set_style(place, ui.style(Role::Selection).remove_modifier(Modifier::BOLD));
        }
        if tab.has_focus {
            buf.set_style(place, Style::new().add_modifier(Modifier::BOLD));
        }
        if let Some(key) = tab.key {
            ui.zones.borrow_mut().add(place, Msg::Key(key));
        }
    }
}
