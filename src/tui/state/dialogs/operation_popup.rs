//! The popup for operations on jobs or sessions. It shows a preview, asks for confirmation, and reports the result.

use super::outcome::{Outcome, close_on_any_leave};
use crate::config::keys::Key;
use crate::model::{
    ActionEvent, Burst, Delay, Ending, Intent, JobAction, JobMatch, JobState, Moment, NextStep, Operation,
    Preview, Unknowns, Which,
};
use crate::search::parse_time_range;
use crate::tui::state::editor::Cursor;

/// Long enough for any id.
const MOST_TYPED: usize = 128;
const PAGE: usize = 10;

#[derive(Clone, Debug, PartialEq)]
pub enum Phase {
    Loading,
    Asking,
    Running {
        jobs: u64,
        /// Stops after the current batch.
        stopping: bool,
    },
    Over {
        ok: bool,
        text: String,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub struct Popup {
    pub operation: Operation,
    pub preview: Option<Preview>,
    pub typed: String,
    /// Whether it shows all that the preview has: also the command, the ids and the SQL.
    pub shows_sql: bool,
    /// The first row that shows.
    pub(in crate::tui) top: usize,
    pub phase: Phase,
    /// Progress text of a careful retry, which tries a few jobs before the rest.
    pub step: String,
    /// The times at which the jobs were added, while a person types them.
    pub(in crate::tui) narrowing: Option<String>,
    /// In those times, or else in the confirmation.
    pub(in crate::tui) cursor: Cursor,
    /// Why the last Enter did nothing.
    pub(in crate::tui) complaint: Option<String>,
    /// The commands that may be needed once it's over, such as its undo.
    pub(in crate::tui) next_steps: Vec<NextStep>,
}

impl Popup {
    pub(in crate::tui::state) fn new(operation: Operation, preview: Option<Preview>) -> Self {
        let phase = if preview.is_some() { Phase::Asking } else { Phase::Loading };
        let (typed, step) = (String::new(), String::new());
        Self {
            operation,
            preview,
            typed,
            shows_sql: false,
            top: 0,
            phase,
            step,
            narrowing: None,
            cursor: Cursor::default(),
            complaint: None,
            next_steps: Vec::new(),
        }
    }

    pub fn title(&self) -> String {
        match &self.operation {
            Operation::Jobs { action, which: Which::Job(id), .. } => match action {
                JobAction::Release => format!("Release job {id}"),
                JobAction::Retry => format!("Retry job {id}"),
                JobAction::GiveUp => format!("Give up job {id}"),
                JobAction::Postpone => format!("Postpone job {id}"),
                JobAction::RunNow => format!("Run job {id} now"),
            },
            Operation::Jobs { action, which: Which::All(only) | Which::Listed(only), .. } => match action {
                JobAction::Release if only.live && only.ids.is_some() => "Release stuck jobs",
                JobAction::Release if only.live && only.workers.is_some() => {
                    "Release all leases of a worker"
                }
                JobAction::Release if only.live => "Release running jobs",
                JobAction::Release => "Release expired leases",
                JobAction::Retry => "Retry failed jobs",
                JobAction::GiveUp if only.live && only.ids.is_some() => "Give up stuck jobs",
                JobAction::GiveUp => "Give up waiting jobs",
                JobAction::Postpone => "Postpone waiting jobs",
                JobAction::RunNow if only.state == Some(JobState::Blocked) => "Run blocked jobs now",
                JobAction::RunNow => "Run scheduled jobs now",
            }
            .to_owned(),
            Operation::End { how, session, .. } => format!("{} pid {}", Popup::name_of(*how), session.pid),
            Operation::Undo { .. } => "Undo".to_owned(),
            Operation::Wake { .. } => "Send a wake-up".to_owned(),
            Operation::Pause { on: true, .. } => "Pause".to_owned(),
            Operation::Pause { .. } => "Resume".to_owned(),
        }
    }

    /// As the key bar names it.
    pub(in crate::tui) fn name_of(how: Ending) -> &'static str {
        match how {
            Ending::Cancel => "Cancel the query of",
            Ending::Terminate => "End the session",
        }
    }

    /// The preview, if Enter would confirm it now.
    pub fn confirmable(&self) -> Option<&Preview> {
        let preview = self.preview.as_ref().filter(|_| self.phase == Phase::Asking)?;
        (self.narrowing.is_none() && preview.is_confirmed_by(&self.typed)).then_some(preview)
    }

    /// The rest of a partly typed confirmation text. Numbers aren't completed: they are short enough to type.
    pub fn completion(&self) -> Option<&str> {
        let (_, text) =
            self.preview.as_ref()?.typed_confirmation.as_ref().filter(|_| self.phase == Phase::Asking)?;
        let rest = text.strip_prefix(&self.typed).filter(|_| !self.typed.is_empty())?;
        (!rest.is_empty() && Self::is_long(text)).then_some(rest)
    }

    /// Whether the right arrow can complete this confirmation text.
    pub fn is_long(text: &str) -> bool {
        text.parse::<u64>().is_err()
    }

    /// Whether the preview ran into a time limit, so that `r` asks for it again. A second Enter would confirm it unread.
    pub(in crate::tui) fn may_try_again(&self) -> bool {
        self.preview.as_ref().is_some_and(|preview| preview.may_try_again)
    }

    /// Whether it did all that was asked, and has nothing else to say.
    pub(in crate::tui::state) fn is_full_success(&self) -> bool {
        let is_whole = self.preview.as_ref().is_some_and(|preview| preview.left_out.is_none());
        matches!(self.phase, Phase::Over { ok: true, .. }) && is_whole && self.next_steps.is_empty()
    }

    /// Whether `/` asks for the times at which the jobs were added.
    pub(in crate::tui) fn can_narrow(&self) -> bool {
        let (Operation::Jobs { which: Which::All(only), .. }, Some(preview)) =
            (&self.operation, &self.preview)
        else {
            return false;
        };
        let is_open = self.phase == Phase::Asking || preview.refusal.is_some();
        let knows_times =
            only.goes_by_time_added() || preview.facts.iter().any(|(name, _)| name == "added");
        is_open && knows_times && self.typed.is_empty() && self.narrowing.is_none()
    }

    /// The burst that `b` narrows the jobs to.
    pub(in crate::tui) fn burst(&self) -> Option<Burst> {
        self.preview.as_ref()?.burst.filter(|_| self.can_narrow())
    }

    /// The time of a postponement, which `<` and `>` change.
    pub(in crate::tui) fn delay(&self) -> Option<Delay> {
        self.preview.as_ref()?.delay.filter(|_| self.narrowing.is_none() && self.is_unsent())
    }

    fn is_unsent(&self) -> bool {
        self.phase == Phase::Asking || self.preview.as_ref().is_some_and(|it| it.refusal.is_some())
    }

    /// The older jobs that `o` adds.
    pub(in crate::tui) fn older_jobs(&self) -> Option<u64> {
        let preview =
            self.preview.as_ref().filter(|_| self.typed.is_empty() && self.narrowing.is_none())?;
        let is_open = self.phase == Phase::Asking || preview.refusal.is_some();
        (is_open && preview.older_jobs > 0).then_some(preview.older_jobs)
    }

    /// Whether `u` turns this retry into a "run now" of the jobs that wait for their next attempt.
    pub(in crate::tui) fn has_jobs_in_back_off(&self) -> bool {
        let Some(preview) = &self.preview else { return false };
        let is_open = self.phase == Phase::Asking || preview.refusal.is_some();
        is_open && preview.jobs_in_back_off > 0 && self.typed.is_empty() && self.narrowing.is_none()
    }

    /// What the jobs have that their profile doesn't know, while a person can answer that.
    fn unknowns(&self) -> Option<&Unknowns> {
        let preview =
            self.preview.as_ref().filter(|_| self.typed.is_empty() && self.narrowing.is_none())?;
        (self.phase == Phase::Asking || preview.refusal.is_some()).then_some(&preview.unknowns)
    }

    /// The column that `+` calls the application's.
    pub(in crate::tui) fn unknown_column(&self) -> Option<&String> {
        self.unknowns()?.columns.first()
    }

    /// Whether `!` adds the jobs that are held back.
    pub(in crate::tui) fn holds_jobs_back(&self) -> bool {
        self.unknowns().is_some_and(|unknowns| unknowns.held_back.is_some())
    }

    fn preview_again(&mut self) -> Outcome {
        *self = Self::new(self.operation.clone(), None);
        Outcome::Send(Intent::Preview(self.operation.clone()))
    }

    fn type_times(&mut self, mut text: String, key: Key) -> Outcome {
        match (key, &mut self.operation) {
            (Key::Esc, _) => return Outcome::Stay,
            (Key::Enter, Operation::Jobs { which: Which::All(only), .. }) => match narrow(only, &text) {
                Ok(()) => return self.preview_again(),
                Err(why) => self.complaint = Some(why),
            },
            _ if Cursor::takes(key) => self.cursor.press(&mut text, key, MOST_TYPED),
            _ => {
                self.narrowing = Some(text);
                return Outcome::Unused;
            }
        }
        self.narrowing = Some(text);
        Outcome::Stay
    }

    /// What Ctrl-Y copies, and its name.
    pub(in crate::tui) fn to_copy(&self) -> Option<(&'static str, &String)> {
        let preview = self.preview.as_ref()?;
        let command = self.next_steps.first().map_or(&preview.command, |step| &step.command);
        if !self.shows_sql && !command.is_empty() {
            return Some(("the command", command));
        }
        (!preview.sql.is_empty()).then_some(("the statement", &preview.sql))
    }

    fn confirm(&mut self) -> Outcome {
        if let Some(preview) = self.confirmable().cloned() {
            self.phase = Phase::Running { jobs: 0, stopping: false };
            return Outcome::Send(Intent::Run(Box::new(preview)));
        }
        let wanted = self.preview.as_ref().and_then(|preview| preview.typed_confirmation.as_ref());
        self.complaint =
            wanted.map(|(what, _)| format!("Nothing was done, because you haven't typed {what}."));
        Outcome::Stay
    }

    pub(in crate::tui::state) fn key(&mut self, key: Key) -> Outcome {
        self.complaint = None;
        if let Some(text) = self.narrowing.take() {
            return self.type_times(text, key);
        }
        if key == Key::Char('r') && self.may_try_again() {
            return self.preview_again();
        }
        if key == Key::Char('/') && self.can_narrow() {
            self.narrowing = Some(String::new());
            return Outcome::Stay;
        }
        if key == Key::Char('b')
            && let Some(burst) = self.burst()
            && let Operation::Jobs { which: Which::All(only), .. } = &mut self.operation
        {
            only.added_since = Some(Moment::At(burst.since));
            only.added_before = Some(Moment::At(burst.before));
            return self.preview_again();
        }
        if let Key::Char(sign @ ('<' | '>')) = key
            && let Some(shown) = self.delay()
            && let Operation::Jobs { delay, .. } = &mut self.operation
        {
            *delay = if sign == '>' { shown.longer() } else { shown.shorter() };
            return self.preview_again();
        }
        if key == Key::Char('u')
            && self.has_jobs_in_back_off()
            && let Operation::Jobs { action, which: Which::All(only), .. } = &mut self.operation
        {
            (*action, *only) = (JobAction::RunNow, only.in_back_off());
            return self.preview_again();
        }
        if key == Key::Char('o')
            && self.older_jobs().is_some()
            && let Operation::Jobs { which: Which::All(only), .. } = &mut self.operation
        {
            only.ended_since = None;
            return self.preview_again();
        }
        if key == Key::Char('+')
            && let Some(column) = self.unknown_column().cloned()
            && let Operation::Jobs { consent, .. } = &mut self.operation
        {
            consent.own_columns.push(column);
            return self.preview_again();
        }
        if key == Key::Char('!')
            && self.holds_jobs_back()
            && let Operation::Jobs { consent, .. } = &mut self.operation
        {
            consent.allows_unknown = true;
            return self.preview_again();
        }
        if let Some(rest) =
            self.completion().filter(|_| key == Key::Right && self.cursor.is_at_end()).map(str::to_owned)
        {
            self.typed += &rest;
            return Outcome::Stay;
        }
        let types = self.preview.as_ref().is_some_and(|p| p.typed_confirmation.is_some());
        // After the end, the arrows move in the list again.
        let scrolls = self.shows_sql || self.phase == Phase::Asking;
        match (key, &self.phase) {
            (Key::Up, _) if scrolls => self.top = self.top.saturating_sub(1),
            (Key::Down, _) if scrolls => self.top += 1,
            (Key::PageUp, _) if scrolls => self.top = self.top.saturating_sub(PAGE),
            (Key::PageDown, _) if scrolls => self.top += PAGE,
            (Key::Tab, _) => (self.shows_sql, self.top) = (!self.shows_sql, 0),
            (Key::Ctrl('y'), _) => {
                return self
                    .to_copy()
                    .map_or(Outcome::Unused, |(what, text)| Outcome::Copy(what, text.clone()));
            }
            (_, Phase::Over { .. }) => {
                return match close_on_any_leave(key) {
                    Outcome::Unused => Outcome::CloseAndHandle,
                    leave => leave,
                };
            }
            (Key::Esc, _) => return Outcome::Close,
            (Key::Char('q'), Phase::Loading) => return Outcome::Close,
            (Key::Char('n' | 'q'), Phase::Asking) if !types => return Outcome::Close,
            (Key::Enter | Key::Char('y'), Phase::Asking) if key == Key::Enter || !types => {
                return self.confirm();
            }
            (_, Phase::Asking) if types && Cursor::takes(key) => {
                self.cursor.press(&mut self.typed, key, MOST_TYPED)
            }
            (_, Phase::Loading | Phase::Running { .. }) => return Outcome::TooEarly,
            _ => return Outcome::Unused,
        }
        Outcome::Stay
    }

    /// Returns whether a field took the text. It still takes Enter to confirm.
    pub(super) fn paste(&mut self, text: &str) -> bool {
        let types = self.preview.as_ref().is_some_and(|preview| preview.typed_confirmation.is_some());
        match &mut self.narrowing {
            Some(times) => self.cursor.paste(times, text, MOST_TYPED),
            None if types && self.phase == Phase::Asking => {
                self.cursor.paste(&mut self.typed, text.trim(), MOST_TYPED)
            }
            None => return false,
        }
        true
    }

    pub(in crate::tui::state) fn answer(&mut self, event: &ActionEvent) {
        match (event, &mut self.phase) {
            (ActionEvent::Preview(preview), Phase::Loading) if preview.operation == self.operation => {
                let mut preview = (**preview).clone();
                preview.refusal = preview.refusal.or(preview.why_no_change.take());
                self.phase = match &preview.refusal {
                    Some(why) => Phase::Over { ok: false, text: why.clone() },
                    None => Phase::Asking,
                };
                self.preview = Some(preview);
            }
            (ActionEvent::Progress(n), Phase::Running { jobs, .. }) => *jobs = *n,
            (ActionEvent::Step(text), Phase::Running { .. }) => self.step.clone_from(text),
            (ActionEvent::Ended(ended), Phase::Running { .. })
                if self.preview.as_ref().is_some_and(|p| p.target == ended.target) =>
            {
                self.phase = Phase::Over { ok: ended.ok, text: ended.text.clone() };
                self.next_steps = ended.commands();
            }
            (ActionEvent::Refused { why, .. }, Phase::Loading | Phase::Running { .. }) => {
                self.phase = Phase::Over { ok: false, text: format!("nothing was changed: {why}") };
            }
            _ => {}
        }
    }
}

/// Sets the times at which the jobs were added.
fn narrow(only: &mut JobMatch, text: &str) -> Result<(), String> {
    [only.added_since, only.added_before] = parse_time_range(text).map_err(|why| why.to_string())?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_includes_the_second_that_ends_it() {
        for (text, before) in
            [("08:43:26..08:43:26", "08:43:27"), ("08:43..08:43", "08:44:00"), ("08:40..08:43", "08:43:00")]
        {
            let mut only = JobMatch::default();
            narrow(&mut only, text).unwrap();
            assert_eq!(only.added_before, Some(Moment::Clock(before.parse().unwrap())), "{text}");
        }
    }
}
