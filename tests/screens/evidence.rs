//! Sessions that block the queue: how the headline names them, and when pgwake refuses to end one.

use pgwake::config::keys::Key;
use pgwake::diagnosis::Level;
use pgwake::model::*;
use pgwake::tui::state::App;

use super::alerts::text;
use super::fixtures::*;
use super::operation::keys;

/// A quiet queue with a live worker, with `change` applied to each sample.
fn with(change: impl Fn(&mut Sample)) -> App {
    let mut app = connected(setup());
    for t in END - 3..=END {
        let mut s = quiet(t);
        s.workers = Reading::exact(vec![worker_row("w-1", t, 1)], s.taken_at);
        change(&mut s);
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
    }
    app
}

fn due(s: &mut Sample) {
    s.counts.ready = Reading::exact(40, s.taken_at);
    s.vitals.oldest_ready = Reading::exact(Some(30.0), s.taken_at);
}

#[test]
fn a_table_lock_is_reported_with_the_waiter_and_its_blocker() {
    let lock = |granted, mode: &str, seconds| TableLock {
        pid: Some(4711),
        application: "migration".into(),
        granted,
        mode: mode.into(),
        seconds: Some(seconds),
        by: vec![4242],
        ..TableLock::default()
    };
    let told = |lock: TableLock| {
        let app = with(|s| {
            due(s);
            s.evidence.table_locks = Reading::exact(vec![lock.clone()], s.taken_at);
        });
        app.diagnosis(end())
    };
    let d = told(lock(false, "AccessExclusiveLock", 12.0));
    assert_eq!((d.name, d.headline.as_str()), ("table-locked", "table locked"));
    assert_eq!(
        d.detail,
        "since 21:31 (12s) · pid 4711 (migration) waits for 12.0s behind pid 4242 · all others wait behind it"
    );
    let d = told(lock(true, "ShareLock", 12.0));
    assert_eq!(d.detail, "since 21:31 (12s) · by pid 4711 (migration) for 12.0s · ShareLock, claims wait");
    // A brief lock is normal.
    assert_ne!(told(lock(true, "AccessExclusiveLock", 0.2)).name, "table-locked");
}

/// A migration waits behind `root`, with another session between them.
fn behind(root: &Session) -> App {
    let waiter = |pid, name: &str, by| Session {
        pid,
        application: name.into(),
        state: Some("active".into()),
        marks: vec![SessionMark::Blocked],
        lock: Some(LockWait { by: vec![by], ..LockWait::default() }),
        ..Session::default()
    };
    let lock = TableLock {
        pid: Some(4711),
        application: "migration".into(),
        seconds: Some(12.0),
        by: vec![4300],
        ..TableLock::default()
    };
    with(|s| {
        due(s);
        s.evidence.table_locks = Reading::exact(vec![lock.clone()], s.taken_at);
        let sessions = vec![waiter(4711, "migration", 4300), waiter(4300, "web", root.pid), root.clone()];
        s.sessions = Reading::exact(sessions, s.taken_at);
    })
}

fn reader(application: &str, state: &str, marks: &[SessionMark]) -> Session {
    let (application, state, marks) = (application.into(), Some(state.into()), marks.to_vec());
    Session { pid: 4242, user: "app".into(), application, state, marks, ..Session::default() }
}

#[test]
fn an_idle_session_in_front_of_a_migration_is_blamed_and_the_key_takes_it() {
    let idle = reader("psql", "idle in transaction", &[SessionMark::IdleInTransaction]);
    for is_out_of_reach in [false, true] {
        let mut app = behind(&Session { is_out_of_reach, ..idle.clone() });
        assert!(app.diagnosis(end()).detail.contains("pid 4242 (psql) is idle"));
        keys(&mut app, "K");
        let screen = text(&app, END as f64, 120, 36);
        assert!(screen.contains("Type 4242 to confirm") && !screen.contains("only waits"), "{screen}");
        assert_eq!(screen.contains("This role can't end it"), is_out_of_reach, "{screen}");
    }
}

#[test]
fn behind_a_session_that_works_both_are_named_and_neither_is_selected() {
    for root in [
        reader("backup", "active", &[]),
        reader("backup", "idle in transaction", &[]),
        reader("pg_dump", "idle in transaction", &[SessionMark::IdleInTransaction]),
    ] {
        let mut app = behind(&root);
        let detail = app.diagnosis(end()).detail;
        assert!(detail.contains("pid 4711 (migration) waits for 12.0s behind pid 4242"), "{detail}");
        keys(&mut app, "K");
        assert!(app.dialog().is_none());
        keys(&mut app, "5");
        assert!(app.selected_session().is_none());
        keys(&mut app, "/migration\ngK");
        let screen = text(&app, END as f64, 120, 36);
        assert!(screen.contains("It only waits for a lock itself, behind pid 4242"), "{screen}");
    }
}

#[test]
fn a_prepared_transaction_that_locks_due_jobs_is_named() {
    let told = |rows, seconds| {
        let by = RowLocker {
            prepared: Some("order-4711".into()),
            seconds: Some(seconds),
            rows,
            ..RowLocker::default()
        };
        let app = with(|s| {
            due(s);
            s.evidence.locked_rows =
                Reading::exact(LockedRows { seen: 20, by: vec![by.clone()] }, s.taken_at);
        });
        app.diagnosis(end())
    };
    let d = told(20, 600.0);
    // No job is late so far.
    assert_eq!((d.name, d.is_pending), ("rows-locked", true));
    assert_eq!(
        d.detail,
        "since 21:21 (10m00s) · prepared transaction order-4711 locked ≥20 waiting jobs 10m ago · \
         40 ready, the oldest for 30.0s"
    );
    assert_ne!(told(2, 600.0).name, "rows-locked", "others can be claimed");
    assert_ne!(told(20, 0.1).name, "rows-locked", "a claim at work");
}

#[test]
fn the_notify_lock_holder_is_reported_with_its_wait_event() {
    let app = with(|s| {
        let lock = NotifyLock {
            holder: Some(4711),
            waiters: 3,
            application: "shop".into(),
            wait: Some("IPC/SyncRep".into()),
            longest: Some(12.0),
            ..NotifyLock::default()
        };
        s.notify_lock = Reading::exact(lock, s.taken_at);
    });
    let d = app.diagnosis(end());
    assert_eq!(
        d.detail,
        "since 21:30 (15s) · pid 4711 (shop) has the NOTIFY commit lock, waiting for IPC/SyncRep · 3 waiting for up to 12.0s"
    );
}

#[test]
fn under_row_security_an_empty_looking_queue_is_unknown() {
    let app = with(|s| s.evidence.row_security = Reading::exact(true, s.taken_at));
    let d = app.diagnosis(end());
    assert_eq!((d.name, d.level), ("unknown", Level::Unknown));
    assert!(d.detail.contains("row security"), "{}", d.detail);
    assert_eq!(with(|_| {}).diagnosis(end()).level, Level::Ok);
}

/// The Sessions screen of a busy server, with the cursor on the root of the blocking tree.
fn on_sessions() -> App {
    let mut app = busy();
    press(&mut app, Key::Char('5'));
    app
}

#[test]
fn terminating_a_prepared_transaction_shows_how_to_roll_it_back() {
    let mut app = on_sessions();
    super::view::keys(&mut app, "/order-4711\n");
    assert_eq!(press(&mut app, Key::Char('K')), []);
    let shown = text(&app, END as f64, 120, 36);
    assert!(shown.contains("rollback prepared 'order-4711';"), "{shown}");
}

#[test]
fn cancel_and_terminate_are_refused_while_disconnected() {
    let mut app = lost();
    press(&mut app, Key::Char('5'));
    for key in ['C', 'K'] {
        assert_eq!(press(&mut app, Key::Char(key)), []);
        assert!(app.dialog().is_none());
        assert!(app.notice(end()).is_some_and(|n| n.contains("can't")), "{:?}", app.notice(end()));
    }
}

#[test]
fn a_row_lock_is_a_run_for_a_while_if_the_table_has_no_running_state_and_others_get_done() {
    for (held_s, others_end, is_named) in [(290.0, true, false), (20.0, false, true), (310.0, true, true)] {
        let app = with(|s| {
            due(s);
            let by = RowLocker { pid: Some(7), seconds: Some(held_s), rows: 1, ..RowLocker::default() };
            s.evidence.locked_rows = Reading::exact(LockedRows { seen: 2, by: vec![by] }, s.taken_at);
            s.counts.running = Reading::unknown(Trouble::NotApplicable("no such state".into()));
            s.activity.pace =
                Some(Pace { last_progress: others_end.then_some(s.taken_at), ..Pace::default() });
        });
        assert_eq!(app.diagnosis(end()).name == "rows-locked", is_named, "{held_s} s, {others_end}");
    }
}
