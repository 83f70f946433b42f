//! Names the sessions that keep the notification queue from shrinking. If several fit, it names them all.

use super::culprit::Culprit;
use super::finding::Judged;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::wake_ups::listeners::{does_pile_matter, is_backup, not_reading, pile_up};
use crate::model::{Session, SessionMark, locker_name};
use crate::text::{age, counted};

/// More pids wouldn't fit into a sentence.
const MOST_NAMED: usize = 8;

/// The sessions that keep the notification queue from shrinking, or may.
pub(in crate::diagnosis) struct QueueHolders {
    pub culprits: Vec<Culprit>,
    /// One fact with their pids.
    pub sentence: String,
    /// A fact for each, if they're several.
    pub details: Vec<String>,
}

impl QueueHolders {
    /// `about` completes a sentence about one of them, and `about_all` one about their pids.
    fn new(
        sessions: &[&Session],
        culprit: fn(i32) -> Culprit,
        about: impl Fn(&Session) -> String,
        about_all: impl Fn(&[String]) -> String,
    ) -> Option<Self> {
        let describe = |session: &&Session| {
            format!("{} {}", locker_name(Some(session.pid), None, &session.application), about(session))
        };
        let mut details = Vec::from_iter(sessions.iter().take(MOST_NAMED).map(describe));
        let mut pids = Vec::from_iter(sessions.iter().take(MOST_NAMED).map(|it| it.pid.to_string()));
        if sessions.len() > MOST_NAMED {
            pids.push(counted((sessions.len() - MOST_NAMED) as u64, "other"));
        }
        let sentence = if sessions.len() > 1 { about_all(&pids) } else { details.pop()? };
        Some(Self { culprits: sessions.iter().map(|it| culprit(it.pid)).collect(), sentence, details })
    }

    /// All its facts.
    pub(in crate::diagnosis) fn evidence(&self) -> String {
        Vec::from_iter(std::iter::once(&self.sentence).chain(&self.details).map(String::as_str)).join(" · ")
    }
}

fn open_s(session: &Session) -> f64 {
    session.transaction_age.unwrap_or(0.0)
}

fn oldest_first<'a>(sessions: impl Iterator<Item = &'a Session>) -> Vec<&'a Session> {
    let mut sessions = Vec::from_iter(sessions);
    sessions.sort_by(|a, b| open_s(b).total_cmp(&open_s(a)));
    sessions
}

/// The sessions in a lasting transaction that's neither a backup nor a job under a row lock. Any of them may have run LISTEN, so
/// the oldest is no likelier than the others.
fn possible_listeners<'a>(facts: Facts<'a>) -> Vec<&'a Session> {
    let fits = |session: &&Session| {
        let has = |mark| session.marks.contains(&mark);
        (has(SessionMark::LongTransaction) || has(SessionMark::IdleInTransaction))
            && !has(SessionMark::HoldsRows)
            && !is_backup(session)
            && session.transaction_age.is_some()
    };
    oldest_first(facts.sample.sessions.current().into_iter().flatten().filter(fits))
}

fn name_suspects(sessions: &[&Session]) -> Option<QueueHolders> {
    QueueHolders::new(
        sessions,
        Culprit::Suspect,
        |session| format!("may be a listener, in a transaction for {}", age(open_s(session))),
        |pids| format!("pid {} may be a listener in a transaction", pids.join(" or ")),
    )
}

/// Sessions that weren't seen to run LISTEN, but whose transactions may be why notifications pile up. It also has the age of the oldest.
pub(in crate::diagnosis) fn suspects(facts: Facts<'_>) -> Option<(QueueHolders, f64)> {
    // If the queue is blocked, the long transaction is more likely the blocker than a listener.
    let is_unexplained = pile_up(facts)
        && does_pile_matter(facts)
        && !facts.is_blocked()
        && not_reading(facts).next().is_none();
    let mut sessions = possible_listeners(facts);
    // An idle listener anywhere on the server lags by a few pages, so that's too little to blame another database.
    sessions.retain(|session| session.database.is_none());
    let oldest = sessions.first().filter(|oldest| oldest.marks.contains(&SessionMark::LongTransaction))?;
    Some((name_suspects(&sessions).filter(|_| is_unexplained)?, open_s(oldest)))
}

fn queue_holders(facts: Facts<'_>) -> Option<QueueHolders> {
    let deaf = QueueHolders::new(
        &oldest_first(not_reading(facts)),
        Culprit::Session,
        |_| "doesn't read".to_owned(),
        |pids| format!("pids {} don't read", pids.join(" and ")),
    );
    let mut listeners = oldest_first(facts.marked(SessionMark::ProbableListener));
    listeners.retain(|session| open_s(session) > facts.limits.listener_transaction_s);
    let seen = QueueHolders::new(
        &listeners,
        Culprit::Session,
        |session| format!("ran LISTEN, and is in a transaction for {}", age(open_s(session))),
        |pids| format!("pids {} ran LISTEN, and are in a transaction", pids.join(" and ")),
    );
    deaf.or(seen).or_else(|| name_suspects(&possible_listeners(facts)).filter(|_| pile_up(facts)))
}

/// Makes the evidence of a finding about the queue's usage. The pids are in its first fact, so that every row has them.
pub(in crate::diagnosis) fn with_holders(facts: Facts<'_>, judged: Judged) -> Judged {
    let share = facts.sample.vitals.queue_usage.current();
    let mut usage = format!("{} in use", judged.figure);
    let end = match share.and_then(|share| facts.sample.evidence.full_in(*share)) {
        _ if share.is_some_and(|share| *share >= 0.999) => "producers can't commit",
        Some(left_s) => {
            usage += &format!(", full in {}", crate::text::age(left_s));
            "then producers can't commit"
        }
        None => "when it's full, producers can't commit",
    };
    match queue_holders(facts) {
        Some(holders) => {
            judged.because(format!("{usage}: {} · {end}", holders.evidence())).blaming(holders.culprits)
        }
        None => judged.because(format!("{usage} · {end}")),
    }
}
