//! Rows of the Sessions screen: a tree of blockers and the sessions that wait for them.

use super::selection::RowKey;
use crate::model::{Session, SessionMark, VacuumBlocker, VacuumBlockerKind};
use crate::tui::state::App;

#[derive(Clone, Debug, PartialEq)]
pub enum Held {
    Session(Box<Session>),
    /// A prepared transaction, a slot, a standby, or a session that's only listed for its old snapshot.
    VacuumBlocker(Box<VacuumBlocker>),
}

#[derive(Clone, Debug, PartialEq)]
pub struct SessionLine {
    pub held: Held,
    /// Depth in the tree. 0: doesn't wait for a listed session.
    pub depth: usize,
    /// Number of listed sessions that this entry blocks, directly or indirectly.
    pub behind: usize,
    /// Whether this entry holds the oldest snapshot, and that snapshot is old enough for dead rows to pile up.
    pub is_oldest: bool,
}

impl SessionLine {
    pub fn key(&self) -> RowKey {
        match &self.held {
            Held::Session(s) => RowKey::new(s.pid),
            Held::VacuumBlocker(p) => blocker_key(p),
        }
    }

    /// Whether nothing but its LISTEN has put it on the list.
    pub(crate) fn only_listens(&self) -> bool {
        let is_plain = self
            .session()
            .is_some_and(|session| session.marks.iter().all(|mark| *mark == SessionMark::ProbableListener));
        is_plain && self.behind == 0 && !self.is_oldest
    }

    pub fn session(&self) -> Option<&Session> {
        match &self.held {
            Held::Session(s) => Some(s),
            Held::VacuumBlocker(_) => None,
        }
    }
}

fn blocker_key(p: &VacuumBlocker) -> RowKey {
    match (p.kind, p.pid) {
        (VacuumBlockerKind::Session, Some(pid)) => RowKey::new(pid),
        _ => key_without_session(p.kind, &p.name),
    }
}

pub(in crate::tui::state) fn key_without_session(kind: VacuumBlockerKind, name: &str) -> RowKey {
    RowKey { id: name.to_owned(), token: format!("{kind:?}") }
}

/// A snapshot older than this many transactions is marked, because dead rows pile up behind it.
const OLD_XIDS: i64 = 10_000;

/// The blockers come oldest first.
pub(crate) fn oldest_snapshot(blockers: &[VacuumBlocker]) -> Option<&VacuumBlocker> {
    blockers.iter().find(|blocker| blocker.xids >= Some(OLD_XIDS) && !blocker.is_short())
}

/// Builds the default order. Blockers of other sessions or of due jobs come first, each with its waiters below it. Next
/// come sessions that hold up notifications, the remaining sessions, and snapshots without a session. A session with
/// several blockers is listed below the first.
fn build_tree(sessions: &[Session], vacuum_blockers: &[VacuumBlocker]) -> Vec<SessionLine> {
    let oldest = oldest_snapshot(vacuum_blockers).map(blocker_key);
    let listed = |pid: i32| sessions.iter().position(|s| s.pid == pid);
    let others: Vec<&VacuumBlocker> = vacuum_blockers
        .iter()
        .filter(|p| match (p.kind, p.pid) {
            (VacuumBlockerKind::Session, Some(pid)) => {
                listed(pid).is_none() && oldest == Some(RowKey::new(pid))
            }
            (VacuumBlockerKind::Session, None) => false,
            _ => true,
        })
        .collect();
    let parent = |s: &Session| -> Option<RowKey> {
        let lock = s.lock.as_ref()?;
        let pid = lock.by.iter().find(|pid| **pid != s.pid && listed(**pid).is_some());
        pid.map(RowKey::new).or_else(|| {
            let gid = lock.prepared.as_ref()?;
            let blocker =
                others.iter().find(|p| p.kind == VacuumBlockerKind::Prepared && p.name == *gid)?;
            Some(blocker_key(blocker))
        })
    };
    let parents: Vec<Option<RowKey>> = sessions.iter().map(parent).collect();
    let mut tree = Tree { sessions, parents: &parents, done: vec![false; sessions.len()], out: Vec::new() };
    let roots: Vec<usize> = (0..sessions.len()).filter(|i| parents[*i].is_none()).collect();
    let has_waiters = |key: &RowKey| parents.iter().any(|p| p.as_ref() == Some(key));
    let blocks = |i: &usize| {
        let session = &sessions[*i];
        has_waiters(&RowKey::new(session.pid)) || session.marks.contains(&SessionMark::Blocking)
    };
    let (first, rest): (Vec<usize>, Vec<usize>) = roots.into_iter().partition(blocks);
    let keeps_notifications = |i: &usize| {
        let has = |mark| sessions[*i].marks.contains(&mark);
        has(SessionMark::NotReading)
            || has(SessionMark::LongTransaction) && has(SessionMark::ProbableListener)
    };
    let (next, rest): (Vec<usize>, Vec<usize>) = rest.into_iter().partition(keeps_notifications);
    for i in first {
        tree.session(i, 0);
    }
    let (held, idle): (Vec<&&VacuumBlocker>, Vec<&&VacuumBlocker>) =
        others.iter().partition(|p| has_waiters(&blocker_key(p)));
    for p in held {
        tree.add_vacuum_blocker(p);
    }
    // sessions in a deadlock wait for each other, so no root leads to them
    for (i, parent) in parents.iter().enumerate() {
        if parent.is_some() {
            tree.session(i, 0);
        }
    }
    for i in next.into_iter().chain(rest) {
        tree.session(i, 0);
    }
    for p in idle {
        tree.add_vacuum_blocker(p);
    }
    let mut out = tree.out;
    for line in &mut out {
        line.is_oldest = oldest.as_ref().is_some_and(|key| line.key() == *key);
    }
    out
}

struct Tree<'a> {
    sessions: &'a [Session],
    parents: &'a [Option<RowKey>],
    done: Vec<bool>,
    out: Vec<SessionLine>,
}

impl Tree<'_> {
    fn push(&mut self, held: Held, depth: usize) -> usize {
        self.out.push(SessionLine { held, depth, behind: 0, is_oldest: false });
        self.out.len() - 1
    }

    fn session(&mut self, i: usize, depth: usize) {
        if std::mem::replace(&mut self.done[i], true) {
            return;
        }
        let at = self.push(Held::Session(Box::new(self.sessions[i].clone())), depth);
        self.below(&RowKey::new(self.sessions[i].pid), at, depth);
    }

    fn add_vacuum_blocker(&mut self, p: &VacuumBlocker) {
        let at = self.push(Held::VacuumBlocker(Box::new(p.clone())), 0);
        self.below(&blocker_key(p), at, 0);
    }

    fn below(&mut self, key: &RowKey, at: usize, depth: usize) {
        for i in 0..self.sessions.len() {
            if self.parents[i].as_ref() == Some(key) {
                self.session(i, depth + 1);
            }
        }
        self.out[at].behind = self.out.len() - 1 - at;
    }
}

pub(super) fn session_lines(app: &App) -> Vec<SessionLine> {
    let sessions = app.sample().and_then(|s| s.sessions.value()).map_or(&[][..], Vec::as_slice);
    let vacuum_blockers =
        app.backlog().and_then(|b| b.vacuum_blockers.value()).map_or(&[][..], Vec::as_slice);
    let mut lines = build_tree(sessions, vacuum_blockers);
    let is_idle_and_own = |line: &SessionLine| {
        line.only_listens() && line.session().is_some_and(Session::is_listener_of_pgwake)
    };
    lines.retain(|line| !is_idle_and_own(line));
    lines.sort_by_key(SessionLine::only_listens);
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::LockWait;

    fn session(pid: i32, by: &[i32]) -> Session {
        let lock = (!by.is_empty()).then(|| LockWait { by: by.to_vec(), ..LockWait::default() });
        Session { pid, lock, ..Session::default() }
    }

    fn outline(lines: &[SessionLine]) -> Vec<(i32, usize, usize)> {
        lines.iter().map(|l| (l.session().map_or(0, |s| s.pid), l.depth, l.behind)).collect()
    }

    #[test]
    fn waiters_stand_below_whom_they_wait_for_and_blockers_lead() {
        let all =
            [session(1, &[]), session(2, &[3]), session(3, &[4]), session(4, &[]), session(5, &[9, 4])];
        assert_eq!(
            outline(&build_tree(&all, &[])),
            [(4, 0, 3), (3, 1, 1), (2, 2, 0), (5, 1, 0), (1, 0, 0)],
            "pid 9 is not listed: 5 stands below 4"
        );
        let holds_due_jobs = Session { marks: vec![SessionMark::Blocking], ..session(2, &[]) };
        assert_eq!(outline(&build_tree(&[session(1, &[]), holds_due_jobs], &[])), [(2, 0, 0), (1, 0, 0)]);
    }

    #[test]
    fn a_circle_of_waits_is_shown_once_and_ends() {
        let all = [session(1, &[2]), session(2, &[1]), session(3, &[3])];
        assert_eq!(outline(&build_tree(&all, &[])).len(), 3);
    }

    #[test]
    fn a_statement_that_has_just_begun_is_not_blamed_for_its_old_snapshot() {
        let blocker = |pid, seconds| VacuumBlocker {
            kind: VacuumBlockerKind::Session,
            pid: Some(pid),
            xids: Some(50_000),
            seconds: Some(seconds),
            ..VacuumBlocker::default()
        };
        assert_eq!(build_tree(&[], &[blocker(1, 0.01)]), []);
        let lines = build_tree(&[], &[blocker(1, 0.01), blocker(2, 600.0)]);
        assert!(lines.len() == 1 && lines[0].is_oldest && lines[0].key() == RowKey::new(2), "{lines:?}");
    }

    #[test]
    fn a_prepared_transaction_has_its_waiters_below_it() {
        let mut waiter = session(7, &[]);
        waiter.lock = Some(LockWait { prepared: Some("p".into()), ..LockWait::default() });
        let blocker = VacuumBlocker {
            kind: VacuumBlockerKind::Prepared,
            name: "p".into(),
            ..VacuumBlocker::default()
        };
        let slot =
            VacuumBlocker { kind: VacuumBlockerKind::Slot, name: "s".into(), ..VacuumBlocker::default() };
        let out = build_tree(&[waiter], &[slot, blocker.clone()]);
        assert_eq!(outline(&out), [(0, 0, 1), (7, 1, 0), (0, 0, 0)]);
        assert_eq!(out[0].key(), blocker_key(&blocker));
    }
}
