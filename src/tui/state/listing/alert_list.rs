//! The list of alerts: problems first, and all others folded into one row.

use crate::config::keys::Key;
use crate::diagnosis::{FINDINGS, Judged, Phase, Verdict, find};
use crate::model::Now;
use crate::tui::state::App;
use crate::tui::state::dialogs::dialog::{Dialog, distance};

/// The position of the cursor while it's on the row that stands for the folded alerts.
pub(crate) const FOLD: usize = usize::MAX;

/// Indexes of [`FINDINGS`], in the order of the screen.
#[derive(Default)]
pub(crate) struct AlertList {
    /// The alerts of each problem, with those of the headline first. Then the pending ones.
    pub problems: Vec<usize>,
    /// Those of them that belong to the problem above them.
    pub consequences: Vec<usize>,
    /// Those that can't be checked, then those that are fine, then those that don't apply.
    pub others: Vec<usize>,
    /// The verdict of each finding. Empty before the first sample.
    pub judged: Vec<Judged>,
}

impl AlertList {
    pub(crate) fn new(app: &App, now: Now) -> Self {
        let Some(queue) = app.queue() else { return Self::default() };
        let mut judged = Vec::new();
        if let Some((assessment, facts)) = app.assessment(now).zip(app.finding_facts(now)) {
            judged.extend(FINDINGS.iter().map(|alert| assessment.verdicts.with_age(alert, facts)));
        }
        let verdict = |at: usize| judged.get(at).map(|judged| &judged.verdict);
        let phases: Vec<Phase> = queue.alerts.all().map(|(_, state)| state.phase).collect();
        let (mut problems, mut others): (Vec<usize>, Vec<usize>) = (0..FINDINGS.len())
            .partition(|at| phases[*at] != Phase::Ok || verdict(*at) == Some(&Verdict::Bad));
        let headline = app.diagnosis(now).name;
        let mut alarms = app.alarms_of(queue, now);
        alarms.sort_by_key(|alarm| (alarm.cause.name != headline, std::cmp::Reverse(alarm.level)));
        problems.sort_by_key(|at| (FINDINGS[*at].name != headline, std::cmp::Reverse(FINDINGS[*at].level)));
        let (mut marked, mut consequences) = (Vec::new(), Vec::new());
        for alarm in alarms {
            let places = Vec::from_iter(alarm.alerts.iter().filter_map(|alert| Some(find(alert.name)?.0)));
            consequences.extend(places.iter().skip(1));
            marked.extend(places);
        }
        problems.retain(|at| !marked.contains(at));
        problems.splice(..0, marked);
        others.sort_by_key(|at| match verdict(*at) {
            None | Some(Verdict::Unknown(_) | Verdict::Skipped(_)) => 0,
            Some(Verdict::NotApplicable(_)) => 2,
            Some(_) => 1,
        });
        Self { problems, consequences, others, judged }
    }

    /// The rows while the cursor is at `at`. The others are unfolded while it's on one of them.
    pub(crate) fn rows(&self, at: usize) -> Vec<usize> {
        let rest = match self.others.contains(&at) || self.others.is_empty() {
            true => self.others.as_slice(),
            false => &[FOLD],
        };
        [&self.problems, rest].concat()
    }

    pub(in crate::tui::state) fn first(&self) -> usize {
        self.problems.first().copied().unwrap_or(FOLD)
    }
}

/// Moves the cursor or unfolds the list, if that's what the key does. Returns whether it did.
pub(in crate::tui::state) fn on_key(app: &mut App, key: Key, now: Now) -> bool {
    let Some(Dialog::Alerts { at }) = app.dialog else { return false };
    let list = AlertList::new(app, now);
    let next = match distance(key, app.keys()) {
        Some(1..) if at == FOLD => list.others.first().copied(),
        None if at == FOLD && key == Key::Enter => list.others.first().copied(),
        Some(by) => {
            let rows = list.rows(at);
            let row = rows.iter().position(|row| *row == at).unwrap_or(0);
            rows.get(row.saturating_add_signed(by)).or(rows.last()).copied()
        }
        None => return false,
    };
    app.dialog = Some(Dialog::Alerts { at: next.unwrap_or(at) });
    true
}
