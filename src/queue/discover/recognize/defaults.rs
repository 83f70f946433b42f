//! Which answers Enter may give by itself. It gives none that could run a job twice or too early, or delete a row.

use super::answers::Meaning;
use super::draft::Draft;
use super::names;
use super::topic::{Proposal, Topic};
use super::waiting::has_due_column;
use crate::model::{JobState, WriteNeed};
use crate::queue::profile::{Role, usual_state};
use crate::text::clean;

impl Draft {
    /// The likely answer, if the table shows it or if it can do no harm.
    pub(super) fn default_meaning(&self, topic: &Topic) -> Option<Meaning> {
        let layout = self.layout();
        let likely = self.likely(topic);
        let is_safe = match (topic, &likely) {
            (Topic::Word(word), _) if layout.state_of(word).is_some() => true,
            // Its rows stay as they are.
            (Topic::Word(word), _) if usual_state(word) == Some(JobState::Failed) => {
                return Some(Meaning::Nothing);
            }
            (Topic::Word(word), Meaning::State(state)) => self.shows_state(word, *state),
            (Topic::Wordless(state), Meaning::Name(word)) => {
                layout.state_of(word).is_none()
                    && self.reading.words.contains(word)
                    && self.shows_state(word, *state)
            }
            (Topic::Word(_) | Topic::Wordless(_) | Topic::Form(_) | Topic::AttemptLimit, _) => false,
            (Topic::Marker, _) => layout.every_row_waits,
            (Topic::Deletion, _) => layout.deletes_done(),
            (Topic::Clock(name), _) => !self.decides_when_due(name) || self.is_clock_hinted(name),
            (Topic::Zone, _) => {
                let is_open = |name: &str| self.is_zoneless(name) && self.decides_when_due(name);
                let created = layout.column(Role::CreatedAt);
                !layout.roles().any(|(_, name)| is_open(name))
                    || self.zone_of_newest_row().is_some()
                    || created.is_some_and(|name| self.is_zoneless(name) && self.defaults_to_now(name))
            }
            (Topic::Column(name), _) => self.open_column().is_none_or(|open| open.name != name),
            (Topic::Columns | Topic::Hold | Topic::Dropouts | Topic::Channel, _) => true,
        };
        is_safe.then_some(likely)
    }

    /// A word that the guess has left unclear never means ready by default.
    fn shows_state(&self, word: &str, state: JobState) -> bool {
        match state {
            JobState::Ready | JobState::Scheduled => false,
            // A worker takes such a row once its lease is over.
            JobState::Running => self.state_by_name(word) == Some(state),
            _ => self.evident_state(word) == Some(state),
        }
    }

    fn decides_when_due(&self, name: &str) -> bool {
        let layout = self.layout();
        layout.is(name, &[Role::LockedUntil]) || layout.is(name, &[Role::RunAt]) && has_due_column(layout)
    }

    fn is_clock_hinted(&self, name: &str) -> bool {
        self.stated_clock(name).is_some_and(|stated| stated != "unknown")
            || !self.is_number(name) && self.defaults_to_now(name)
    }

    /// Whether the application's claim can be expected to respect the column that a marker would be written to. Beside
    /// a status, it may go by the status alone.
    pub(super) fn is_marker_shown(&self) -> bool {
        let layout = self.layout();
        let Some(role) = self.as_worked(|table| table.lock_marker()) else { return false };
        let ends = [Role::DoneAt, Role::FinishedAt, Role::FailedAt, Role::CancelledAt, Role::LastError];
        let has_running_row =
            self.groups.iter().any(|group| group.has(layout, role) && !group.has_any(layout, &ends));
        let is_named_like_a_lock =
            role != Role::LockedAt || layout.column(role).is_some_and(names::is_lock);
        !layout.has(Role::Status) && (has_running_row || is_named_like_a_lock)
    }

    /// Answers the questions before a drain, up to the first that has no default.
    pub(crate) fn take_defaults(&mut self) {
        let mut taken = Vec::new();
        while let Some(topic) = self.needed_topic(WriteNeed::Work).filter(|topic| !taken.contains(topic)) {
            let question = self.question(&topic);
            let Some(answer) = question.choices.get(question.likely) else { break };
            if self.take_answer(&topic, answer).is_err() {
                break;
            }
            self.proposals.retain(|earlier| earlier.topic != topic);
            self.proposals.push(Proposal { topic: topic.clone(), answer: answer.clone() });
            taken.push(topic);
        }
    }

    /// The defaults that a worker's terms don't show.
    pub(crate) fn assumptions(&self) -> Vec<String> {
        let mut all = Vec::new();
        for Proposal { topic, answer } in &self.proposals {
            all.push(clean(&match topic {
                Topic::Word(word) if self.layout().state_of(word).is_none() => {
                    format!("rows with '{word}' aren't tried again")
                }
                Topic::Word(word) => format!("'{word}' means {answer}"),
                Topic::Wordless(state) => format!("'{answer}' means {}", state.word()),
                Topic::Clock(name) => format!("{name} is in {answer}"),
                Topic::Zone => format!("times are in {answer}"),
                Topic::Dropouts => format!("of some unclear rows, {answer}"),
                _ => continue,
            }));
        }
        all
    }
}
