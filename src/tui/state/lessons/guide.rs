//! The state of the demo's guide: the checklist of a lesson or a fault.

use super::checklist::Checklist;
use crate::model::{Guide, Injection, InjectionStage, Intent, Message, Now};
use crate::tui::state::{App, Screen, notice};

/// Lets the checklist of a fault see an event.
pub(in crate::tui::state) fn note_evidence(app: &mut App, event: &Message, now: Now) {
    if let Some(checklist) = &mut app.checklist {
        checklist.note(event, &app.world);
        // No sample arrives while the server is down.
        if matches!(event, Message::Link(_) | Message::Listen(_)) {
            follow_fault(app, now);
        }
    }
}

/// Ticks off what has come true.
pub(in crate::tui::state) fn follow_fault(app: &mut App, now: Now) {
    let Some((_, since)) = app.world.guide.as_ref().filter(|(guide, _)| !guide.is_over()) else {
        return;
    };
    if let Some(checklist) = &mut app.checklist {
        checklist.follow(&app.world, &app.setup, now, now.mono.saturating_sub(*since));
        app.world.guide.iter_mut().for_each(|(guide, _)| guide.expected = checklist.expected());
    }
}

pub(in crate::tui::state) fn on_guide(app: &mut App, guide: Guide, now: Now) {
    app.has_had_guide = true;
    if let Some(injection) = guide.injection.clone() {
        return on_injection(app, guide, injection, now);
    }
    app.checklist = None;
    let place =
        app.world.queues.iter().position(|queue| guide.lesson.is_some_and(|it| it.queue() == queue.name));
    if let Some(place) = place.filter(|place| *place != app.current && guide.is_running()) {
        crate::tui::state::navigation::show_queue(app, place);
    }
    match &mut app.world.guide {
        Some((old, _)) if old.is_running() && old.lesson == guide.lesson => *old = guide,
        old => {
            if guide.lesson.is_some() {
                (app.screen, app.slow, app.frozen) = (Screen::WakeUps, None, None);
                app.lesson_step = None;
            }
            *old = Some((guide, now.mono));
        }
    }
}

fn on_injection(app: &mut App, mut guide: Guide, injection: Injection, now: Now) {
    if matches!(injection.stage, InjectionStage::Done | InjectionStage::Undone) {
        app.faults_on.retain(|fault| *fault != injection.fault);
        app.faults_on.extend((injection.stage == InjectionStage::Done).then_some(injection.fault));
    }
    let earlier = app.checklist.take().filter(|checklist| checklist.goes_on_with(&injection));
    let since = app.world.guide.take().map(|(_, since)| since);
    if injection.stage == InjectionStage::Failed {
        return;
    }
    let (checklist, since) = match earlier.zip(since) {
        Some((mut checklist, since)) => {
            checklist.advance(injection, now);
            (checklist, since)
        }
        None => (Checklist::new(injection, &app.world, now), now.mono),
    };
    guide.expected = checklist.expected();
    (app.world.guide, app.checklist) = (Some((guide, since)), Some(checklist));
}

/// Closes the panel that explains a lesson or fault. Closing a lesson resumes the producers.
pub(in crate::tui::state) fn close_guide(app: &mut App, now: Now) -> Option<Intent> {
    let (guide, _) = app.world.guide.as_ref()?;
    if guide.is_running() {
        notice(app, "the lesson is still running", now);
        return None;
    }
    app.checklist = None;
    let (guide, _) = app.world.guide.take()?;
    guide.lesson.map(|_| Intent::Lesson(None))
}
