//! The steps of the lesson on the screen: which one is selected, and its SQL.

use chrono::{DateTime, Utc};

use crate::model::{Guide, Intent, Now, Screen, Step};
use crate::text::clean;
use crate::tui::state::dialogs::dialog::Dialog;
use crate::tui::state::timeline::Line;
use crate::tui::state::{App, notice};

/// What has happened in a lesson so far.
pub(in crate::tui) struct Story<'a> {
    pub guide: &'a Guide,
    pub since: DateTime<Utc>,
    pub lines: Vec<Line>,
    /// An index into `lines`, unless there are none.
    pub selected: usize,
}

impl Story<'_> {
    /// Whether the lesson itself did this, such as BEGIN and COMMIT, and not one of pgwake's workers.
    pub(in crate::tui) fn is_action(line: &Line) -> bool {
        matches!(line.step, Step::Did(_) | Step::Committed { .. })
    }

    pub(in crate::tui) fn sql_of(&self, line: &Line) -> String {
        clean(&self.guide.script.sql_of(line.at, &line.step))
    }

    pub(in crate::tui) fn selected_sql(&self) -> String {
        self.lines.get(self.selected).map(|line| self.sql_of(line)).unwrap_or_default()
    }
}

impl App {
    pub(in crate::tui::state) fn shows_lesson(&self) -> bool {
        self.shows(Screen::WakeUps) && self.world().guide.as_ref().is_some_and(|(g, _)| g.since.is_some())
    }

    /// `None` unless a lesson has begun.
    pub(in crate::tui) fn story(&self, now: Now) -> Option<Story<'_>> {
        let (guide, _) = self.world().guide.as_ref()?;
        let since = guide.since?;
        let newest = self.steps_until(now);
        let until = guide.until.map_or(newest, |until| until.min(newest));
        let lines = self.queue().map(|queue| queue.steps.story(since, until)).unwrap_or_default();
        let selected = match self.lesson_step {
            Some(step) => step.min(lines.len().saturating_sub(1)),
            None => lines.iter().rposition(Story::is_action).unwrap_or(0),
        };
        Some(Story { guide, since, lines, selected })
    }
}

pub(in crate::tui::state) fn move_cursor(app: &mut App, by: isize, now: Now) {
    let Some(story) = app.story(now) else { return };
    let last = story.lines.len().saturating_sub(1);
    app.lesson_step = Some(story.selected.saturating_add_signed(by).min(last));
}

/// Shows the selected step in full, which a narrow screen may cut.
pub(in crate::tui::state) fn open_step(app: &mut App, now: Now) {
    let Some(story) = app.story(now) else { return };
    let Some(line) = story.lines.get(story.selected) else { return };
    let title = format!("Step {} of {}", story.selected + 1, story.lines.len());
    let mut lines = vec![format!("{}: {}", line.who, line.text), story.selected_sql()];
    if !Story::is_action(line) && !story.guide.script.is_empty() {
        lines.push("This does the same in psql. The worker's own statements are longer.".to_owned());
    }
    app.dialog = Some(Dialog::Text { title, lines, intent: None });
}

pub(in crate::tui::state) fn copy_sql(app: &mut App, now: Now) -> Option<Intent> {
    let sql = app.story(now)?.selected_sql();
    if sql.is_empty() {
        notice(app, "no step with SQL is selected", now);
        return None;
    }
    notice(app, "copied the step's SQL", now);
    Some(Intent::Copy(sql))
}
