//! Handles keys and events: changes the state, and returns what to send or do.

use std::ops::ControlFlow;

use super::actions::{change_interval, copy_selected};
use super::dialogs::before_writing::take_next;
use super::dialogs::command_palette::Palette;
use super::dialogs::dialog::Dialog;
use super::dialogs::drain_steps;
use super::dialogs::outcome::{Item, Outcome};
use super::dialogs::release_lock;
use super::dialogs::start_operation;
use super::dialogs::table_view::Next;
use super::dialogs::tables::{explain_table, on_table_event};
use super::embedded_worker::{note_start, on_handler, on_no_start, toggle_worker};
use super::incoming::{on_sample, on_silence, on_wake, on_worker};
use super::jobs::{
    LIST_EVERY, follow_counts, on_answer, open_job, read_latest_jobs, refresh_job, search_jobs,
};
use super::lessons::guide::{close_guide, follow_fault, note_evidence, on_guide};
use super::lessons::story;
use super::listing::lists::{List, arrange};
use super::listing::{alert_list, board};
use super::log::on_record::{on_audited, on_last_hour};
use super::navigation::{
    FEW, arrange_for_screen, go_back, is_list_empty, move_cursor, next_list, next_queue, open_selected,
    page_height, reverse_list, select_row, show_all_queues, show_leases_of, show_screen, sort_by,
    sort_list, switch_screen, toggle_freeze, toggle_slow_motion,
};
use super::past::time::step_in_time;
use super::queues::{announce_leases, announce_shown, follow_queues};
use super::{
    AlertList, App, Cursor, FleetPart, JobsView, Msg, QueueState, Screen, culprit, details, job_sets,
    long_action, payloads, problems, shown_row,
};
use crate::config::keys::{Action, Key, Scope};
use crate::diagnosis::FINDINGS;
use crate::model::{
    ActionEvent, Embedded, Ending, Fault, Intent, JobAction, Lesson, Link, Message, Now, Operation,
    TableIntent,
};
use crate::tui::state::{arrange_lists, change_filter, note_result, notice, refuse};

/// With one more character, a search that's too long is refused and not cut.
const MOST_FILTERED: usize = crate::search::MAX_SEARCH_CHARS + 1;

/// Handles one message. The caller carries out the returned intents.
pub fn update(app: &mut App, msg: Msg, now: Now) -> Vec<Intent> {
    let was_watching = app.shows(Screen::WakeUps);
    // Wake-ups and the like come in storms.
    let changes_board = match &msg {
        Msg::Event(event) => matches!(**event, Message::Sample(_) | Message::Link(_)),
        _ => true,
    };
    let is_from_person = matches!(msg, Msg::Key(_) | Msg::Scroll(_) | Msg::Row { .. } | Msg::Head(..));
    if is_from_person {
        board::note_key(app, now);
    }
    let changes_verdict = match &msg {
        Msg::Event(event) => match &**event {
            Message::Sample(sample) => app.queue().is_none_or(|queue| queue.name == sample.queue),
            Message::Backlog(backlog) => app.queue().is_none_or(|queue| queue.name == backlog.queue),
            other => matches!(other, Message::Link(_) | Message::LastHour(_)),
        },
        Msg::Tick => app.is_stale(now) || app.sample().is_none(),
        _ => true,
    };
    let was_searching = app.jobs.as_ref().is_some_and(JobsView::is_searching);
    let screen = app.screen;
    let mut intents = handle(app, msg, now);
    if is_from_person {
        app.shown_row = None;
    }
    if (screen == Screen::Overview) != (app.screen == Screen::Overview) {
        arrange_for_screen(app);
    }
    intents.extend(drain_steps::advance(app, now));
    if was_searching && app.jobs.as_ref().is_none_or(|view| view.is_stopped) {
        intents.push(Intent::StopSearch);
    }
    if changes_verdict {
        problems::refresh(app, now);
    }
    if changes_board {
        board::refresh(app, now);
    }
    intents.extend(details::read_selected_job(app, now));
    intents.extend(read_latest_jobs(app, now));
    intents.extend(payloads::read_shown(app, now));
    let on = app.shows(Screen::WakeUps);
    if on != was_watching {
        intents.push(Intent::Watch { on });
    }
    intents.extend(announce_shown(app));
    intents.extend(announce_leases(app));
    intents
}

fn handle(app: &mut App, msg: Msg, now: Now) -> Vec<Intent> {
    match msg {
        Msg::Key(key) => return on_key(app, key, now).into_iter().collect(),
        Msg::Event(event) => return on_event(app, *event, now),
        Msg::Tick => return on_silence(app, now),
        Msg::Paste(text) => paste(app, &text, now),
        Msg::TypedLines => app.dialog.iter_mut().for_each(Dialog::refuse_typed_lines),
        Msg::Scroll(rows) if app.dialog.is_none() && app.shows_lesson() => {
            story::move_cursor(app, isize::from(rows), now);
        }
        Msg::Scroll(rows) => match &mut app.dialog {
            None => move_cursor(app, isize::from(rows)),
            // the wheel only scrolls text; it must never confirm a dialog
            Some(dialog) => {
                if let Some(top) = dialog.top() {
                    *top = top.saturating_add_signed(rows.into());
                }
            }
        },
        Msg::Row { list, row, top } if app.dialog.is_none() => {
            return select_row(app, list, row, top, now).into_iter().collect();
        }
        Msg::Head(list, column) if app.dialog.is_none() => sort_by(app, list, column),
        Msg::Row { .. } | Msg::Head(..) | Msg::Click(..) => {}
        Msg::Resize(width, height) => app.size = (width, height),
        Msg::Fleet(view) => return board::on_fleet(app, *view, now).into_iter().collect(),
        Msg::AboutReport(text) => app.about_report = Some(text),
        Msg::Playing(playing) => app.playing = Some(playing),
    }
    Vec::new()
}

pub(super) fn on_event(app: &mut App, event: Message, now: Now) -> Vec<Intent> {
    if app.world.is_about_gone_queue(&event) {
        return Vec::new();
    }
    let is_sample = matches!(event, Message::Sample(_));
    let is_unlogged = matches!(event, Message::Wake(_));
    let mut ask = None;
    // no need to check for missing samples when a sample has just arrived
    let mut intents = if is_sample { Vec::new() } else { on_silence(app, now) };
    app.journal.keep(&event, now);
    note_evidence(app, &event, now);
    let world = &mut app.world;
    world.log.record(&event, now);
    match event {
        Message::Link(link) => {
            let first = world.server.is_none();
            if let Link::Up(server) = &link {
                follow_queues(app, &server.queues, now);
            }
            app.world.add_link(link, now.mono);
            Palette::relist_queues(app);
            if first {
                choose_first_queue(app);
            }
        }
        Message::Listen(listen) => world.add_listen(listen, now.mono),
        Message::Sample(sample) => {
            let sample = sample.into();
            intents.extend(on_sample(app, &sample, now));
            if !sample.groups.is_unread() {
                ask = follow_counts(app, &sample.queue, LIST_EVERY, now);
            }
            Palette::refresh_queue(app, &sample.queue);
        }
        Message::Wake(wake) => on_wake(world, &wake, now),
        // A lesson can begin before the dashboard has connected.
        Message::Moments(moments) if world.server.is_none() => {
            world.queue_or_insert(&moments.queue).steps.add(moments);
        }
        Message::Moments(moments) => {
            if let Some(queue) = world.queues.iter_mut().find(|q| q.name == moments.queue) {
                queue.steps.add(moments);
            }
        }
        Message::Worker(event) => {
            if let crate::model::WorkerEvent::Stopped { trouble, .. } = &event {
                app.has_worker_just_stopped = app.playing.is_none();
                if let Some(why) = trouble {
                    super::dialogs::worker_stop::on_trouble(app, why);
                }
            }
            on_worker(&mut app.world, event, now);
        }
        Message::Action(mut event) => {
            if let ActionEvent::Preview(preview) = &mut event {
                start_operation::add_known_deaths(app, preview, now);
                start_operation::add_paused_types(app, preview, now);
            }
            if matches!(&event, ActionEvent::Ended(ended) if ended.queue.is_empty()) {
                app.faults_on.retain(|fault| !fault.is_held_by_session());
            }
            on_operation_event(app, &event, now);
            // refresh the list of jobs at once
            let acted = matches!(&event, ActionEvent::Ended(ended) if !ended.queue.is_empty());
            ask = app.jobs.as_ref().filter(|view| acted && !view.is_stopped).map(JobsView::intent);
        }
        answer @ (Message::Backlog(_) | Message::Jobs(_) | Message::Job(_)) => {
            return on_answer(app, answer, now).into_iter().collect();
        }
        Message::Guide(guide) => on_guide(app, guide, now),
        Message::Table(event) => ask = on_table_event(app, event, now),
        Message::Handler(handler) => ask = on_handler(app, handler, now),
        Message::LastHour(hour) => on_last_hour(app, *hour, now),
        Message::Audited(entries) => on_audited(app, &entries, now),
        Message::Note(_) => {}
    }
    if app.frozen.is_none() && !is_unlogged {
        arrange(app, List::Events);
        if is_sample {
            arrange_lists(app);
        }
    }
    if is_sample {
        follow_fault(app, now);
        intents.extend(refresh_job(app));
    }
    intents.extend(ask);
    if let Some((queue, Next::Preview(action, which))) = take_next(app) {
        intents.extend(start_operation::preview_jobs(app, queue, action, *which, now));
    }
    intents
}

/// Shows the queue whose row was opened. Otherwise, with many queues, it lets the user pick one first.
fn choose_first_queue(app: &mut App) {
    if let Some(FleetPart::Member(place)) = &app.setup.fleet {
        let at = app.world.queues.iter().position(|queue| queue.name == place.queue);
        super::navigation::show_queue(app, at.unwrap_or(0));
    } else if app.world.queues.len() > FEW && app.dialog.is_none() && !app.board.is_open {
        app.dialog = Some(Dialog::Palette(Palette::of_queues(app)));
    }
}

fn on_operation_event(app: &mut App, event: &ActionEvent, now: Now) {
    if long_action::on_event(app, event, now) {
        return;
    }
    let is_shown = if let Some(Dialog::Operation(popup)) = &mut app.dialog {
        popup.answer(event);
        if popup.is_full_success() {
            app.dialog = None;
        }
        app.dialog.is_some()
    } else {
        false
    };
    match event {
        ActionEvent::Refused { what, why } => {
            app.board.opening = None;
            on_no_start(app, why);
            // the worker couldn't start
            if matches!(app.world.worker, Embedded::Starting | Embedded::Stopping) {
                app.world.worker = Embedded::Off { trouble: Some(why.clone()) };
            }
            if !is_shown {
                refuse(app, what, why, now);
            }
        }
        ActionEvent::Ended(ended) if !is_shown => note_result(app, ended, now),
        // The fault's panel has the same words.
        ActionEvent::FaultDone { text } if app.world.guide.is_none() => notice(app, text.clone(), now),
        _ => {}
    }
}

impl App {
    /// Replaces the data with the data from `other`. Keeps the current screen and selection.
    pub(super) fn replace_data(&mut self, other: App) {
        for (own, theirs) in self.lists.iter_mut().zip(&other.lists) {
            own.widest.clone_from(&theirs.widest);
            own.most_rows = theirs.most_rows;
        }
        let shown = self.queue().map(|queue| queue.name.clone());
        self.world = other.world;
        self.problem_lines = other.problem_lines;
        self.checklist = other.checklist;
        self.notice = other.notice;
        self.frozen = None;
        match self.world.queues.iter().position(|queue| Some(&queue.name) == shown.as_ref()) {
            Some(at) => self.current = at,
            None => super::navigation::show_queue(self, other.current),
        }
        Palette::relist_queues(self);
        arrange_lists(self);
    }
}

fn on_key(app: &mut App, key: Key, now: Now) -> Option<Intent> {
    app.notice = None;
    app.has_worker_just_stopped = false;
    // Ctrl-C quits even from a dialog
    if key == Key::Ctrl('c') {
        return quit(app);
    }
    if app.keys().lookup(key, |scope| app.offers(scope)) == Some(Action::StopAction)
        && !matches!(key, Key::Char(_))
    {
        // It works from a dialog, too, unless it's a key that could be typed there.
        return long_action::stop(app, now);
    }
    if alert_list::on_key(app, key, now) {
        return None;
    }
    if let Some(dialog) = &mut app.dialog {
        match dialog.key(key, &app.setup.keys) {
            Outcome::CloseAndHandle => app.dialog = None,
            outcome => return on_outcome(app, key, outcome, now),
        }
    }
    if app.typing {
        return type_filter(app, key, now);
    }
    let of_top_problem = || {
        let action = app.keys().lookup(key, |scope| scope == Scope::Sets);
        action.filter(|action| matches!(action, Action::Job(action) if app.goes_to_top_problem(*action)))
    };
    let Some(action) = app.keys().lookup(key, |scope| app.offers(scope)).or_else(of_top_problem) else {
        let elsewhere = app.keys().lookup(key, |scope| scope.place().is_some());
        let binding = elsewhere.and_then(|action| app.keys().binding(action));
        match binding.and_then(|b| Some(format!("{key} ({}) works {}", b.short, b.scope.place()?))) {
            Some(_) if app.board.is_open => return open_first(app, now),
            Some(text) => notice(app, text, now),
            None => say_unused(app, key, now),
        }
        return None;
    };
    if !app.allows(action) {
        return open_first(app, now);
    }
    if action.is_about_a_row() && app.selected_trait().is_none() {
        // A job that has just ended can still be opened.
        if let Some(gone) = shown_row::restore(app)
            && action == Action::Open
            && matches!(gone.list, List::Leases | List::Jobs)
        {
            app.table_mut(gone.list).selection.release();
            let queue = app.queue()?.name.clone();
            return open_job(app, queue, gone.key.id, now);
        }
        let list = app.list();
        let table = app.table_mut(list);
        if table.selection.key().is_none() && !table.order.is_empty() {
            if table.selection.is_cleared() {
                notice(app, "no row is selected; move the cursor to one", now);
                return None;
            }
            // The selected row is gone. Never apply the action to its neighbour instead.
            move_cursor(app, 0);
            notice(app, "the selected row is gone; the next one is selected now", now);
            return None;
        }
        table.selection.hold();
    }
    on_action_key(app, action, now)
}

fn say_unused(app: &mut App, key: Key, now: Now) {
    notice(app, format!("{key} does nothing here"), now);
}

fn open_first(app: &mut App, now: Now) -> Option<Intent> {
    let key = app.keys().key_text(Action::Open);
    notice(app, format!("this key works in the dashboard of a queue; {key} opens it"), now);
    None
}

/// Handles keys while the user types a filter. Arrow and page keys still move the cursor.
fn type_filter(app: &mut App, key: Key, now: Now) -> Option<Intent> {
    match key {
        Key::Enter => {
            app.typing = false;
            return search_jobs(app, now);
        }
        Key::Esc => {
            app.typing = false;
            change_filter(app, String::clear);
        }
        _ if Cursor::takes(key) => edit_filter(app, |cursor, text| cursor.press(text, key, MOST_FILTERED)),
        Key::Up => move_cursor(app, -1),
        Key::Down => move_cursor(app, 1),
        Key::PageUp => move_cursor(app, -page_height(app)),
        Key::PageDown => move_cursor(app, page_height(app)),
        _ => say_unused(app, key, now),
    }
    None
}

fn edit_filter(app: &mut App, edit: impl FnOnce(&mut Cursor, &mut String)) {
    let mut text = app.table(app.list()).filter.clone();
    edit(&mut app.filter_cursor, &mut text);
    if text != app.table(app.list()).filter {
        change_filter(app, |filter| *filter = text);
    }
}

/// Only a text field takes pasted text, so it never confirms an action.
fn paste(app: &mut App, pasted: &str, now: Now) {
    let is_taken = match &mut app.dialog {
        Some(dialog) => dialog.paste(pasted),
        None if app.typing => {
            edit_filter(app, |cursor, text| cursor.paste(text, pasted, MOST_FILTERED));
            true
        }
        None => false,
    };
    if is_taken {
        app.notice = None;
    } else {
        notice(app, "pasted text was ignored; only text fields take it", now);
    }
}

fn quit(app: &mut App) -> Option<Intent> {
    app.quit = true;
    Some(Intent::Quit)
}

fn on_outcome(app: &mut App, key: Key, outcome: Outcome, now: Now) -> Option<Intent> {
    let (close, intent) = match outcome {
        Outcome::Stay => (false, None),
        Outcome::Unused => {
            say_unused(app, key, now);
            return None;
        }
        Outcome::TooEarly => {
            notice(app, format!("{key} was ignored, because the server hasn't answered yet"), now);
            return None;
        }
        Outcome::Close | Outcome::CloseAndHandle => (true, None),
        Outcome::Send(intent) => (false, Some(intent)),
        Outcome::CloseAndSend(intent) => (true, Some(intent)),
        Outcome::OnJob(action) => {
            let Some(Dialog::Job(view)) = app.dialog.take() else { return None };
            return start_operation::on_job(app, action, *view, now);
        }
        Outcome::Run(item) => {
            app.dialog = None;
            return run_item(app, item, now);
        }
        Outcome::Copy(what, text) => {
            notice(app, format!("copied {what}"), now);
            return Some(Intent::Copy(text));
        }
    };
    if close {
        app.dialog = None;
    }
    let intent = intent?;
    let refusal = match &intent {
        Intent::Stop | Intent::Fault(_) | Intent::Lesson(_) | Intent::Job { .. } | Intent::Table(_) => None,
        Intent::Run(preview) if matches!(preview.operation, Operation::End { .. }) => {
            app.connection_refusal()
        }
        _ => app.refusal(),
    };
    if let Some(why) = refusal {
        // the connection may have been lost while the dialog was open
        let refused = ActionEvent::Refused { what: "this".to_owned(), why };
        app.world.log.record(&Message::Action(refused.clone()), now);
        on_operation_event(app, &refused, now);
        return None;
    }
    if let Intent::Table(TableIntent::Watch { relation }) = &intent {
        app.chosen_table = Some(relation.clone());
    }
    if let Intent::Run(preview) = &intent
        && let Operation::Jobs { queue, action, .. } = &preview.operation
    {
        app.world.log.under_way = Some(format!("{queue}: {} {}", action.word(), preview.target));
        long_action::begin(app, preview);
    }
    note_start(app, &intent);
    Some(intent)
}

fn on_action_key(app: &mut App, action: Action, now: Now) -> Option<Intent> {
    problems::yield_focus(app, action, now);
    if let ControlFlow::Break(intent) = super::common::on_key(app, action, now) {
        return intent;
    }
    match action {
        Action::Quit => return quit(app),
        Action::Show(screen) => {
            show_screen(app, screen);
            culprit::select_for_verdict(app, action, now);
        }
        Action::Causes => {
            (app.screen, app.focus, app.jobs) = (Screen::Jobs, List::Causes, None);
            culprit::select_for_verdict(app, action, now);
        }
        Action::Details => details::open(app, now),
        Action::Filter | Action::Sort | Action::Reverse if app.list() == List::Tiles => {
            app.focus = List::Types;
            return on_action_key(app, action, now);
        }
        Action::NextScreen => switch_screen(app, 1),
        Action::PreviousScreen => switch_screen(app, -1),
        Action::Up if app.shows_lesson() => story::move_cursor(app, -1, now),
        Action::Down if app.shows_lesson() => story::move_cursor(app, 1, now),
        Action::PageUp | Action::Top if app.shows_lesson() => story::move_cursor(app, isize::MIN, now),
        Action::PageDown | Action::Bottom if app.shows_lesson() => story::move_cursor(app, isize::MAX, now),
        Action::Open if app.shows_lesson() => story::open_step(app, now),
        Action::Copy if app.shows_lesson() => return story::copy_sql(app, now),
        Action::Up => move_cursor(app, -1),
        Action::Down => move_cursor(app, 1),
        Action::PageUp => move_cursor(app, -page_height(app)),
        Action::PageDown => move_cursor(app, page_height(app)),
        Action::Top => move_cursor(app, isize::MIN),
        Action::Bottom => move_cursor(app, isize::MAX),
        Action::NextList => next_list(app),
        Action::Open if is_list_empty(app, now) => notice(app, "no row is selected", now),
        Action::Open => return open_selected(app, now),
        Action::Payload => return payloads::toggle(app, now),
        Action::Job(JobAction::Release) if app.holds_by_lock() => release_lock::offer(app, None, now),
        Action::ReleaseExpired if app.holds_by_lock() => release_lock::explain(app),
        Action::Job(action) => {
            if action == JobAction::Release {
                problems::select_stuck_jobs(app);
            }
            return start_operation::on_jobs(app, action, job_sets::of_cursor(app, action), now);
        }
        Action::ReleaseExpired
        | Action::RetryAll
        | Action::GiveUpAll
        | Action::PostponeAll
        | Action::RunAllNow => {
            let action = action.on_whole_list()?;
            return start_operation::on_jobs(app, action, job_sets::of_list(app, action), now);
        }
        Action::StopAction => return long_action::stop(app, now),
        Action::Filter => (app.typing, app.filter_cursor) = (true, Cursor::default()),
        Action::Sort => sort_list(app, now),
        Action::Reverse => reverse_list(app, now),
        Action::Earlier | Action::Later | Action::MuchEarlier | Action::MuchLater => {
            step_in_time(app, action, now);
        }
        Action::Back if app.world.guide.is_some() && !app.board.is_open => return close_guide(app, now),
        Action::Back => return go_back(app, now),
        Action::Queues => return show_all_queues(app, now),
        Action::Freeze => toggle_freeze(app, now),
        Action::SampleFaster => return change_interval(app, true, now),
        Action::SampleSlower => return change_interval(app, false, now),
        Action::NextQueue => next_queue(app, now),
        Action::Table => return explain_table(app, now),
        Action::Theme => set_theme(app, app.theme.wrapping_add(1), now),
        Action::Palette => {
            // a command chosen in the palette applies to the row that's selected now
            let list = app.list();
            app.table_mut(list).selection.hold();
            app.dialog = Some(Dialog::Palette(Palette::new(app)));
        }
        Action::Copy => return copy_selected(app, now),
        Action::Report => return Some(super::hand_over::hand_over(app, now)),
        Action::SaveRecording => return Some(Intent::SaveRecording),
        Action::ChartSpan => super::past::time::next_chart_span(app, now),
        Action::Redraw => return Some(Intent::Redraw),
        Action::Suspend => return Some(Intent::Suspend),
        Action::Help => app.dialog = Some(Dialog::Help { top: 0 }),
        Action::Faults => app.dialog = Some(Dialog::of_faults(&app.setup.faults, &app.faults_on)),
        Action::Lessons | Action::LessonAgain | Action::NextLesson if app.live().worker.is_on() => {
            let key = app.keys().key_text(Action::Worker);
            notice(app, format!("your worker would take the lesson's jobs; {key} stops it"), now);
        }
        Action::Lessons => app.dialog = Some(Dialog::of_lessons()),
        Action::LessonAgain => match app.world.guide.as_ref().and_then(|(guide, _)| guide.lesson) {
            Some(lesson) => return Some(Intent::Lesson(Some(lesson))),
            None => notice(app, "no lesson is shown", now),
        },
        Action::NextLesson => {
            let shown = app.world.guide.as_ref().and_then(|(guide, _)| guide.lesson);
            app.dialog = Some(Dialog::Question(shown.map_or(Lesson::ALL[0], Lesson::next)));
        }
        Action::PauseProducers => return Some(Intent::Fault(Fault::PauseProducers)),
        Action::Alerts => {
            // The status line counts the alerts of all queues, so the firing alert may be on another queue.
            let fires = |queue: &QueueState| !queue.alerts.firing().is_empty();
            let is_well = app.problems(now).is_empty() && !app.queue().is_some_and(fires);
            if let Some(at) = app.world().queues.iter().position(fires).filter(|_| is_well) {
                let name = app.world().queues[at].name.clone();
                super::navigation::show_queue(app, at);
                notice(app, format!("switched to queue {name}, which has an alert"), now);
            }
            app.dialog = Some(Dialog::Alerts { at: AlertList::new(app, now).first() });
        }
        Action::Play(play) => return Some(Intent::Play(play)),
        Action::Worker => return toggle_worker(app, now),
        Action::CancelQuery => start_operation::on_session(app, Ending::Cancel, now),
        Action::Terminate => start_operation::on_session(app, Ending::Terminate, now),
        Action::Wake => return start_operation::on_queue(app, now),
        Action::Pause => return start_operation::on_type(app, now),
        Action::SlowMotion => toggle_slow_motion(app, now),
    }
    None
}

fn run_item(app: &mut App, item: Item, now: Now) -> Option<Intent> {
    match item {
        Item::Action(action) => return on_action_key(app, action, now),
        Item::Step { alert, action: action @ (Action::Job(_) | Action::Pause) } => {
            if problems::select_for_remedy(app, FINDINGS.get(alert)?, action) {
                return on_action_key(app, action, now);
            }
            notice(app, "this alert has no jobs for that key now", now);
        }
        Item::Step { alert, action } => {
            let intent = on_action_key(app, action, now);
            culprit::select_for_alert(app, alert, action, now);
            return intent;
        }
        Item::Theme(at) => set_theme(app, at, now),
        Item::Queue(at) => super::navigation::show_queue(app, at),
        Item::LeasesOf(worker) => show_leases_of(app, worker),
        Item::Job(id) => {
            let queue = app.queue()?.name.clone();
            return open_job(app, queue, id, now);
        }
        Item::Runbook(alert) => app.dialog = Some(Dialog::Runbook { alert, top: 0, listed: false }),
    }
    None
}

fn set_theme(app: &mut App, at: usize, now: Now) {
    let names = &app.setup.themes;
    let text = names.get(at % names.len().max(1)).map(|name| format!("theme: {name}"));
    app.theme = at;
    if let Some(text) = text {
        notice(app, text, now);
    }
}
