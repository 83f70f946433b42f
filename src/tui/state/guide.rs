//! The state of the demo's guide: the checklist of a lesson or a fault.

use super::{App, Screen, notice};
use crate::diagnosis::Level;
use crate::model::{Guide, Intent, Now};

pub(super) fn follow_fault(app: &mut App, now: Now) {
    let is_well = app.diagnosis(now).level == Level::Ok;
    if let Some((guide, since)) = &mut app.world.guide {
        guide.follow_fault(is_well, now.mono.saturating_sub(*since).as_secs_f64());
    }
}

pub(super) fn on_guide(app: &mut App, guide: Guide, now: Now) {
    match &mut app.world.guide {
        // choosing an active fault again turns it off, so only the advice changes
        Some((old, _)) if old.lesson.is_none() && old.title == guide.title && !old.is_over() => {
            old.advice = guide.advice
        }
        Some((old, _)) if old.is_running() && old.lesson == guide.lesson => *old = guide,
        old => {
            if guide.lesson.is_some() {
                (app.screen, app.slow, app.frozen) = (Screen::WakeUps, None, None);
            }
            *old = Some((guide, now.mono));
        }
    }
}

/// Closes the panel that explains a lesson or fault. Closing a lesson resumes the producers.
pub(super) fn close_guide(app: &mut App, now: Now) -> Option<Intent> {
    let (guide, _) = app.world.guide.as_ref()?;
    if guide.is_running() {
        notice(app, "the lesson is still running", now);
        return None;
    }
    let (guide, _) = app.world.guide.take()?;
    guide.lesson.map(|_| Intent::Lesson(None))
}
