//! The section `[assumed]` of a profile: what a guess had no evidence for. pgwake reads by it, and never writes it.

use super::hold::Hold;
use super::layout::{Layout, Role, toml_text};
use crate::model::{JobAction, JobState, WriteNeed};
use crate::text::clean;

/// Something that a write needs, and that isn't known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::queue) enum Unknown {
    Word(JobState),
    Zone,
    AttemptLimit,
    /// How the column with this role has its times as text.
    Form(Role),
}

/// The times that such a write may set.
fn written_times(need: WriteNeed) -> &'static [Role] {
    match need {
        WriteNeed::Work | WriteNeed::Failures => &[
            Role::RunAt,
            Role::LockedAt,
            Role::LockedUntil,
            Role::StartedAt,
            Role::HeartbeatAt,
            Role::FinishedAt,
            Role::DoneAt,
            Role::FailedAt,
            Role::DeletedAt,
            Role::UpdatedAt,
        ],
        WriteNeed::Action(JobAction::GiveUp) => {
            &[Role::FinishedAt, Role::FailedAt, Role::CancelledAt, Role::UpdatedAt]
        }
        WriteNeed::Action(_) => &[Role::RunAt, Role::UpdatedAt],
    }
}

impl Layout {
    pub(in crate::queue) fn assumed_word(&self, state: JobState) -> Option<&String> {
        self.words(state).first().filter(|word| self.assumed.words.0.contains(word))
    }

    pub(in crate::queue) fn is_zone_assumed(&self) -> bool {
        self.assumed.zone && self.zone.is_none()
    }

    pub(in crate::queue) fn is_limit_assumed(&self) -> bool {
        self.assumed.attempt_limit && self.attempt_limit.is_none() && !self.has(Role::MaxAttempts)
    }

    /// The column with this role, if its form is only assumed.
    pub(in crate::queue) fn assumed_form(&self, role: Role) -> Option<&String> {
        self.all(role).iter().find(|name| self.assumed.forms.0.contains(name))
    }

    /// Takes words that the table has as known.
    pub(in crate::queue) fn confirm_words(&mut self, seen: &[String]) {
        self.assumed.words.0.retain(|word| !seen.contains(word));
    }

    pub(in crate::queue) fn unknowns(&self, need: WriteNeed) -> Vec<Unknown> {
        let mut all = Vec::new();
        for state in self.written_states(need) {
            if matches!(need, WriteNeed::Work | WriteNeed::Failures) && !self.worker_writes_word(*state) {
                continue;
            }
            if self.words(*state).is_empty() || self.assumed_word(*state).is_some() {
                all.push(Unknown::Word(*state));
            }
        }
        all.extend(self.is_zone_assumed().then_some(Unknown::Zone));
        for role in written_times(need) {
            all.extend(self.assumed_form(*role).map(|_| Unknown::Form(*role)));
        }
        all.extend(
            (need == WriteNeed::Failures && self.is_limit_assumed()).then_some(Unknown::AttemptLimit),
        );
        all
    }

    /// With `hold`, a worker does without the words that the application doesn't have.
    fn worker_writes_word(&self, state: JobState) -> bool {
        let has_word = !self.words(state).is_empty();
        match state {
            JobState::Ready | JobState::Running => self.holds_by_word(),
            JobState::Done if self.deletes_done() => false,
            JobState::Done => self.hold.is_none() || has_word || !self.has(Role::DoneAt),
            _ => self.hold.is_none() || has_word || self.usual_words.contains(&state),
        }
    }

    fn written_states(&self, need: WriteNeed) -> &'static [JobState] {
        if !self.has(Role::Status) {
            return &[];
        }
        let has_marker = self.has(Role::FailedAt) || self.has(Role::CancelledAt);
        let needs_no_failed_word = !self.words(JobState::Cancelled).is_empty()
            || has_marker && self.words(JobState::Failed).is_empty();
        match need {
            WriteNeed::Action(JobAction::Release | JobAction::Retry) => &[JobState::Ready],
            WriteNeed::Action(JobAction::RunNow | JobAction::Postpone) => &[],
            WriteNeed::Action(JobAction::GiveUp) if needs_no_failed_word => &[],
            WriteNeed::Action(JobAction::GiveUp) => &[JobState::Failed],
            WriteNeed::Work => &[JobState::Ready, JobState::Running, JobState::Done],
            WriteNeed::Failures => &[JobState::Ready, JobState::Running, JobState::Done, JobState::Failed],
        }
    }

    /// Why a worker can't tell what becomes of a job that has failed, and what to set.
    pub(in crate::queue) fn failure_doubt(&self) -> Option<String> {
        let mut all = Vec::new();
        all.extend(
            self.assumed_word(JobState::Failed).map(|_| self.describe(Unknown::Word(JobState::Failed))),
        );
        all.extend(self.is_limit_assumed().then(|| self.describe(Unknown::AttemptLimit)));
        (!all.is_empty()).then(|| all.join(". Also, "))
    }

    /// Says what isn't known, and names the setting.
    pub(in crate::queue) fn describe(&self, unknown: Unknown) -> String {
        match unknown {
            Unknown::Word(state) => {
                let name = state.word();
                let mut text = format!(
                    "no row shows your application's word for {name} jobs; in the profile, set {name} under [states]"
                );
                if let Some(word) = self.assumed_word(state) {
                    text += &format!(", or remove {} under [assumed] if that's right", toml_text(word));
                }
                if state == JobState::Running && self.hold.is_none() {
                    let has_lock = [Role::LockedAt, Role::LockedUntil, Role::LockedBy]
                        .iter()
                        .any(|role| self.has(*role));
                    let hold = if has_lock { Hold::Marker } else { Hold::RowLock };
                    text += &format!(". Or else, {}", hold.advice());
                }
                clean(&text)
            }
            Unknown::Zone => "no row shows in which time zone your application writes its times; \
                              in the profile, set zone to a name such as \"UTC\" or \"America/New_York\""
                .to_owned(),
            Unknown::Form(role) => clean(&format!(
                "no row shows in which form your application writes {}; in the profile, set that under [forms], \
                 and don't list the column under [assumed]",
                self.assumed_form(role).map_or("", String::as_str)
            )),
            Unknown::AttemptLimit => {
                "no row shows how often your application tries a job; in the profile, set attempt_limit"
                    .to_owned()
            }
        }
    }
}
