//! The words that applications use for the states of a job.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::model::JobState;

/// Within a state, the most common words come first.
const READY: &str = "ready pending queued enqueued available new waiting created todo unprocessed unsent unpublished \
                     not_sent not_started unclaimed to_send init initial submitted received requested idle \
                     queue in_queue wait to_process not_processed ready_to_send ready_to_run pending_send runnable \
                     awaiting undelivered unhandled unstarted";
/// Words for jobs that wait, perhaps until a later time.
const LATER: &str = "scheduled delayed deferred snoozed postponed";
const RETRY: &str = "retry retrying retryable pending_retry retry_pending waiting_retry retry_wait retry_scheduled \
                     awaiting_retry failed_retryable requeued backoff to_retry retry_later will_retry needs_retry \
                     failed_retry retryable_failed retryable_failure retryable_error retry_waiting rescheduled";
const RUNNING: &str = "running processing in_progress active executing claimed locked leased started sending \
                       publishing in_flight doing picked reserved working taken acquired dispatching delivering \
                       in_process assigned dequeued picked_up fetching crawling uploading downloading syncing generating ongoing busy";
const DONE: &str = "done completed succeeded success sent processed published delivered finished complete successful \
                    ok dispatched acked acknowledged consumed handled synced executed skipped archived succeed relayed";
const FAILED: &str = "failed error errored failure fail send_failed publish_failed published_failed";
/// Words that mean that nobody will try again.
const DEAD: &str = "dead dead_letter dead_lettered dlq discarded gave_up abandoned exhausted poison poisoned fatal \
                    permanently_failed failed_permanently failed_permanent permanent_failure failed_final \
                    failed_terminal terminal_failure given_up buried";
const CANCELLED: &str = "cancelled canceled aborted revoked killed";
/// States that people set.
const HUMAN: &str = "approved rejected paid unpaid shipped resolved closed draft accepted declined refunded confirmed \
                     review in_review under_review inactive trialing hired verified served called backlog todo";

/// Lower case, with only letters and digits: `IN_PROGRESS`, `in-progress` and `InProgress` are one word.
pub(in crate::queue) fn squash(text: &str) -> String {
    text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

fn is_among(word: &str, list: &str) -> bool {
    let word = squash(word);
    list.split(' ').any(|known| squash(known) == word)
}

/// The state that a word usually means. Every word for waiting means `Ready`.
pub(in crate::queue) fn usual_state(word: &str) -> Option<JobState> {
    static STATES: LazyLock<HashMap<String, JobState>> = LazyLock::new(states_by_word);
    STATES.get(&squash(word)).copied()
}

fn states_by_word() -> HashMap<String, JobState> {
    let lists = [
        (READY, JobState::Ready),
        (LATER, JobState::Ready),
        (RETRY, JobState::Ready),
        (RUNNING, JobState::Running),
        (DONE, JobState::Done),
        (FAILED, JobState::Failed),
        (DEAD, JobState::Failed),
        (CANCELLED, JobState::Cancelled),
    ];
    let mut states = HashMap::new();
    for (list, state) in lists {
        states.extend(list.split(' ').map(|word| (squash(word), state)));
    }
    states
}

/// Sorts the words of one state, so that the one that pgwake should write comes first.
pub(in crate::queue) fn rank(word: &str) -> usize {
    let all = [READY, RETRY, LATER, RUNNING, DONE, DEAD, FAILED, CANCELLED].join(" ");
    all.split(' ').position(|known| squash(known) == squash(word)).unwrap_or(usize::MAX)
}

pub(in crate::queue) fn means_later(word: &str) -> bool {
    is_among(word, LATER)
}

pub(in crate::queue) fn means_retry(word: &str) -> bool {
    is_among(word, RETRY)
}

pub(in crate::queue) fn means_dead(word: &str) -> bool {
    is_among(word, DEAD)
}

/// Whether a column's name reads as a statement that's true or false.
pub(super) fn is_flag_name(name: &str) -> bool {
    let name = squash(name);
    let name = name.trim_start_matches("is").trim_start_matches("has").trim_end_matches("flag");
    ["deleted", "cancelrequested"].contains(&name)
        || usual_state(name).is_some_and(|state| state != JobState::Ready)
}

pub(in crate::queue) fn is_set_by_people(word: &str) -> bool {
    is_among(word, HUMAN)
}

/// The states for which [`usual_words`] has any.
pub(in crate::queue) const HAVE_USUAL_WORDS: [JobState; 3] =
    [JobState::Running, JobState::Done, JobState::Failed];

/// The usual words for a state, spelled the way `like` is.
pub(in crate::queue) fn usual_words(state: JobState, like: &str) -> Vec<String> {
    let list = match state {
        JobState::Running => RUNNING.to_owned(),
        JobState::Done => DONE.to_owned(),
        JobState::Failed => format!("{FAILED} {DEAD}"),
        _ => return Vec::new(),
    };
    list.split(' ').map(|word| spell_like(word, like)).collect()
}

pub(in crate::queue) fn spell_like(word: &str, like: &str) -> String {
    if !like.contains(char::is_lowercase) {
        return word.to_uppercase();
    }
    if !like.starts_with(char::is_uppercase) {
        return word.to_owned();
    }
    word.split('_').map(|part| part[..1].to_uppercase() + &part[1..]).collect()
}
