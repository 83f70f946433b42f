//! The real binary as a shell job in a pseudo-terminal: suspended and resumed, ended by signals, resized many times, or
//! with its terminal closed. Checks what it writes and what it leaves behind on the server.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::program::PATIENT_WORKER;
use crate::program::{Screen, run};
use crate::support::figures::{report, report_time, sized};
use crate::support::processes::children_of;
use crate::support::queue::migrated;
use crate::support::{DEADLINE, Db, wait_until};

const WIDE: (u16, u16) = (120, 36);

/// A shell script that saves the terminal's modes before pgwake starts, while it's suspended and after it ends. It
/// prints STOPPED and OVER for tests to wait for.
const JOB: &str = "stty -a > $D/before; set -m; \"$PGWAKE\" $ARGS \"$CONN\"; stty -a > $D/stopped; echo STOPPED; \
                   read x; fg >/dev/null; stty -a > $D/after; echo OVER";

struct Job {
    db: Db,
    folder: PathBuf,
    screen: Screen,
}

impl Job {
    async fn start(name: &str, args: &str) -> Self {
        let db = migrated().await;
        assert_eq!(run(&["migrate", db.conninfo(), "--scratch"], &[], "").code, 0);
        let folder =
            PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("job-{name}-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let config = folder.join("config.toml");
        // Nobody can end the wait of a closed terminal.
        fs::write(&config, PATIENT_WORKER.replace("grace = '1m'", "grace = '10s'")).unwrap();
        let env = [
            ("D", folder.to_str().unwrap()),
            ("CONN", db.conninfo()),
            ("ARGS", args),
            ("PGWAKE_CONFIG", config.to_str().unwrap()),
        ];
        let screen = Screen::shell(JOB, &env, WIDE);
        screen.wait_for("● pgwake listens");
        Self { db, folder, screen }
    }

    /// The terminal modes saved at `when`. Skips the first line, which has the size: the program doesn't control that.
    fn stty(&self, when: &str) -> String {
        let all = fs::read_to_string(self.folder.join(when)).unwrap();
        all.split_once('\n').expect("some lines").1.to_owned()
    }

    /// The pid of pgwake, which is a child of the shell.
    fn pid(&self) -> String {
        children_of(self.screen.pid()).remove(0)
    }

    fn signal(&self, name: &str) {
        assert!(Command::new("kill").args([name, &self.pid()]).status().unwrap().success());
    }
}

/// Backend pids of sessions of this kind in the database.
async fn sessions(db: &Db, kind: &str) -> Vec<i32> {
    let client = db.connect().await;
    let sql =
        "select pid from pg_stat_activity where datname = $1 and application_name like $2 order by pid";
    let rows = client.query(sql, &[&db.name, &format!("pgwake/{kind}%")]).await.unwrap();
    rows.iter().map(|r| r.get(0)).collect()
}

async fn gone(db: &Db) {
    wait_until("no session is left", DEADLINE, async || sessions(db, "").await.is_empty().then_some(()))
        .await;
}

/// Waits until a suspended pgwake has no session of these kinds.
async fn disconnects(db: &Db, kinds: &[&str]) {
    let began = Instant::now();
    for kind in kinds {
        wait_until(kind, DEADLINE, async || sessions(db, kind).await.is_empty().then_some(())).await;
    }
    report_time("sessions end", began.elapsed());
}

fn times(raw: &[u8], needle: &[u8]) -> usize {
    raw.windows(needle.len()).filter(|w| *w == needle).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_z_gives_the_shell_a_sane_terminal_and_leaves_no_listener() {
    let mut job = Job::start("ctrl-z", "").await;
    let before = sessions(&job.db, "listen").await;
    assert_eq!(before.len(), 1);
    job.screen.press("\u{1a}");
    job.screen.wait_for("STOPPED");
    assert!(!job.screen.is_alternate());
    assert_eq!(job.stty("before"), job.stty("stopped"));
    disconnects(&job.db, &["listen"]).await;
    // Resize the terminal before pgwake resumes.
    job.screen.resize(100, 30);
    job.screen.press("\n");
    job.screen.wait("the screen again, in the new size", |t| {
        t.contains("Oldest ready") && t.lines().count() == 30 && t.contains("q quit")
    });
    assert!(job.screen.is_alternate());
    let again = wait_until("the listener is back", DEADLINE, async || {
        Some(sessions(&job.db, "listen").await).filter(|s| !s.is_empty())
    })
    .await;
    assert_ne!(before, again);
    job.screen.press("7");
    job.screen.wait_for("closed while pgwake is suspended");
    job.screen.press("q");
    job.screen.wait_for("OVER");
    assert_eq!(job.stty("before"), job.stty("after"));
    gone(&job.db).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_disconnects_on_suspend_and_scans_on_resume() {
    let mut job = Job::start("worker", "--handler noop").await;
    job.screen.press("w");
    job.screen.wait_for("Start a worker");
    job.screen.press("\r");
    job.screen.wait_for("● draining");
    job.screen.press("\u{1a}");
    job.screen.wait_for("STOPPED");
    disconnects(&job.db, &["work", "listen"]).await;
    assert_eq!(run(&["enqueue", "mail", "-", "-d", job.db.conninfo()], &[], &"{}\n".repeat(5)).code, 0);
    job.screen.press("\n");
    let client = job.db.connect().await;
    wait_until("what came meanwhile is done", DEADLINE, async || {
        let sql = "select count(*) from pgwake.jobs where status <> 'done'";
        (client.query_one(sql, &[]).await.unwrap().get::<_, i64>(0) == 0).then_some(())
    })
    .await;
    job.screen.wait_for("● draining");
    let others = client.query("select from pgwake.workers where ledger <> 'jobs'", &[]).await.unwrap();
    assert!(others.is_empty(), "it resumes on the same queue");
    job.screen.press("q");
    job.screen.wait_for("OVER");
    gone(&job.db).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sigtstp_suspends_the_dashboard_like_ctrl_z() {
    let mut job = Job::start("tstp", "").await;
    job.signal("-TSTP");
    job.screen.wait_for("STOPPED");
    assert!(!job.screen.is_alternate());
    assert_eq!(job.stty("before"), job.stty("stopped"));
    disconnects(&job.db, &["listen"]).await;
    job.screen.press("\n");
    job.screen.wait_for("Oldest ready");
    job.screen.press("q");
    job.screen.wait_for("OVER");
    assert_eq!(job.stty("before"), job.stty("after"));
}

#[tokio::test(flavor = "multi_thread")]
async fn signals_restore_the_terminal_modes_and_leave_no_session() {
    for signal in ["-TERM", "-HUP", "-INT"] {
        let job = Job::start(&signal[1..], "").await;
        job.signal(signal);
        job.screen.wait_for("STOPPED");
        assert!(!job.screen.is_alternate());
        assert_eq!(job.stty("before"), job.stty("stopped"), "{signal}");
        gone(&job.db).await;
    }
    // SIGKILL gives no chance to restore the terminal, but the sessions on the server still end.
    let job = Job::start("KILL", "").await;
    job.signal("-KILL");
    gone(&job.db).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_terminal_ends_the_dashboard_and_releases_its_leases() {
    let mut job = Job::start("closed", "--handler simulate").await;
    // This job runs longer than any test waits.
    let long = "{\"ms\": 600000}\n";
    assert_eq!(run(&["enqueue", "mail", "-", "-d", job.db.conninfo()], &[], long).code, 0);
    job.screen.press("w");
    job.screen.wait_for("Start a worker");
    job.screen.press("\r");
    let client = job.db.connect().await;
    let held = async || {
        let sql = "select count(*) from pgwake.jobs where status = 'running'";
        client.query_one(sql, &[]).await.unwrap().get::<_, i64>(0)
    };
    wait_until("the job is held", DEADLINE, async || (held().await == 1).then_some(())).await;
    // Kill the session leader, as happens to a login shell that loses its connection. That takes the terminal away.
    let shell = job.screen.pid().to_string();
    assert!(Command::new("kill").args(["-KILL", &shell]).status().unwrap().success());
    gone(&job.db).await;
    assert_eq!(held().await, 0, "the lease was given back");
}

#[tokio::test(flavor = "multi_thread")]
async fn two_hundred_resizes_do_not_affect_the_sessions() {
    let mut job = Job::start("resize", "").await;
    wait_until("both samplers", DEADLINE, async || {
        (sessions(&job.db, "stats").await.len() == 2).then_some(())
    })
    .await;
    let before = (sessions(&job.db, "listen").await, sessions(&job.db, "stats").await);
    for i in 0..200u16 {
        job.screen.resize(1 + i * 37 % 240, 1 + i * 23 % 80);
    }
    job.screen.resize(0, 0);
    job.screen.resize(500, 200);
    job.screen.resize(120, 36);
    job.screen.wait("the whole screen", |t| t.contains("Oldest ready") && t.contains("q quit"));
    assert_eq!(before, (sessions(&job.db, "listen").await, sessions(&job.db, "stats").await));
    job.screen.press("q");
    job.screen.wait_for("STOPPED");
    assert_eq!(job.stty("before"), job.stty("stopped"));
}

/// The parameters of every SGR sequence in `raw` that sets a colour.
fn colours(raw: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(raw);
    let sgr = text.split("\u{1b}[").skip(1).filter_map(|s| {
        let end = s.find(|c: char| !c.is_ascii_digit() && c != ';' && c != ':')?;
        s[end..].starts_with('m').then(|| s[..end].to_owned())
    });
    let is_colour = |p: &str| matches!(p.parse(), Ok(30..=38 | 40..=48 | 90..=107));
    sgr.filter(|s| s.split([';', ':']).any(is_colour)).collect()
}

/// Presses a range of harmless keys, and opens and closes the palette and the help.
fn tour(screen: &mut Screen) {
    for keys in ["1", "3", "j", "k", "G", "g", "7", "\t", "\u{1b}[Z", " ", " ", "t", "\u{c}", "y", ":"] {
        screen.press(keys);
    }
    screen.close_dialog("Find a command");
    screen.press("?");
    screen.close_dialog("Keys on the");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_color_disables_colours_and_the_c_locale_forces_ascii() {
    let db = migrated().await;
    let client = db.connect().await;
    let sql = "insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token, attempts)
               values ('메일', 'running', '担当者-東京', now() + interval '1 hour', gen_random_uuid(), 1)";
    client.batch_execute(sql).await.unwrap();
    for (env, plain, ascii) in [
        (vec![("NO_COLOR", "1")], true, false),
        (vec![("LC_ALL", "C"), ("LANG", "en_US.UTF-8")], false, true),
        (vec![("COLORTERM", "truecolor"), ("PGWAKE_THEME", "nord")], false, false),
    ] {
        let mut screen = Screen::start(&[db.conninfo()], &env, WIDE);
        screen.wait_for("pgwake listens");
        tour(&mut screen);
        screen.press("q");
        assert_eq!(screen.end().0, 0);
        let raw = screen.raw();
        assert_eq!(colours(&raw).is_empty(), plain, "{env:?}: {:?}", colours(&raw).first());
        assert_eq!(raw.is_ascii(), ascii, "{env:?}");
        for mouse in ["\u{1b}[?1000h", "\u{1b}[?1002h", "\u{1b}[?1003h", "\u{1b}[?1006h"] {
            assert_eq!(times(&raw, mouse.as_bytes()), 0, "{mouse:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_dashboard_never_clears_the_screen() {
    let db = migrated().await;
    let screen = Screen::start(&[db.conninfo()], &[], (80, 24));
    screen.wait_for("● pgwake listens");
    let (began, before) = (Instant::now(), screen.raw().len());
    // A fixed sleep is right here: the test measures output per second.
    std::thread::sleep(Duration::from_secs(sized(2, 5)));
    let wrote = screen.raw().len() - before;
    report("idle output", wrote as f64 / began.elapsed().as_secs_f64());
    assert_eq!(times(&screen.raw(), b"\x1b[2J"), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_mouse_is_captured_on_request_and_released_on_exit() {
    let db = migrated().await;
    let client = db.connect().await;
    let sql = "insert into pgwake.jobs (job_type, status, locked_by, locked_until, lease_token, attempts)
               select 'mail', 'running', 'worker', now() + i * interval '1 hour', gen_random_uuid(), 1
               from generate_series(1, 9) as i";
    client.batch_execute(sql).await.unwrap();
    let mut screen = Screen::start(&["--mouse", db.conninfo()], &[], (80, 24));
    screen.wait_for("● pgwake listens");
    screen.press("3");
    let text = screen.wait_for("Leases · 9 held");
    // Click the third row of the list, then copy its id.
    let third = text.lines().position(|l| l.starts_with("│    3 ")).expect("job 3") + 1;
    screen.press(&format!("\u{1b}[<0;10;{third}M\u{1b}[<0;10;{third}m"));
    screen.press("y");
    screen.wait_for("copied the job's id");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    screen.wait_given_back();
    let raw = screen.raw();
    assert!(times(&raw, b"\x1b[?1000h") == 1 && times(&raw, b"\x1b[?1000l") >= 1);
    // "3" in base64
    assert!(times(&raw, b"\x1b]52;c;Mw==") == 1, "the id went to the clipboard");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_config_file_sets_keys_and_a_labelled_read_only_target() {
    let db = migrated().await;
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("target-{}", std::process::id()));
    fs::create_dir_all(folder.join("themes")).unwrap();
    fs::write(folder.join("themes/mine.toml"), "name = \"mine\"\ninherits = \"nord\"").unwrap();
    let file = folder.join("config.toml");
    let text = format!(
        "theme = \"mine\"\n[keys]\nleases = \"Z\"\n[targets.production]\nconninfo = \"{}\"\nlabel = \"PROD\"\n\
         bar = \"red\"\nread_only = true\nprofiles = [\"jobs\"]\n{PATIENT_WORKER}",
        db.conninfo()
    );
    fs::write(&file, text).unwrap();
    let file = file.to_str().unwrap();
    let mut screen = Screen::start(&["@production", "--config", file], &[], WIDE);
    screen.wait("label and reason", |t| t.contains("PROD") && t.contains("@production is read-only"));
    screen.press("Z");
    screen.wait_for("Z Leases · 0 held");
    screen.press("R");
    screen.wait_for("can't release");
    screen.press("q");
    assert_eq!(screen.end().0, 0);

    let refused = run(&["enqueue", "mail", "-d", "@production", "--config", file], &[], "");
    assert_eq!(refused.code, 1, "{refused:?}");
    assert!(refused.err.contains("@production is read-only"), "{refused:?}");
    let read = run(&["status", "@production", "--config", file], &[], "");
    assert_eq!(read.code, 0, "{read:?}");
    let unknown = run(&["status", "@prod", "--config", file], &[], "");
    assert!(unknown.code == 2 && unknown.err.contains("it has @production"), "{unknown:?}");
    let no_server = format!("host={} dbname=@production", folder.display());
    let database = run(&["status", &no_server, "--config", file], &[], "");
    assert!(
        database.err.contains(folder.to_str().unwrap()),
        "only a text that begins with @ is a target: {database:?}"
    );
    let printed = run(&["config", "--config", file], &[], "");
    assert!(printed.out.contains("theme = \"mine\"") && !printed.out.contains(&db.name), "{printed:?}");
}

#[test]
fn a_bad_config_file_gives_one_error_line_and_exit_code_2() {
    let file = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("bad-{}.toml", std::process::id()));
    let name = file.to_str().unwrap();
    fs::write(&file, "[thresholds]\noldest_redy = \"60s\"\n").unwrap();
    let ran = run(&["status", "--config", name], &[], "");
    assert_eq!(ran.code, 2);
    assert!(ran.err.contains(":2: ") && ran.err.contains("did you mean oldest_ready?"), "{ran:?}");
    assert_eq!(ran.err.lines().count(), 1);
    fs::write(&file, "[targets.a]\npassword = \"sesame\"\n").unwrap();
    let ran = run(&["status", "@a", "--config", name], &[], "");
    assert!(ran.code == 2 && ran.err.contains("chmod 600") && !ran.err.contains("sesame"), "{ran:?}");
    let ran = run(&["status", "--config", "/nowhere/config.toml"], &[], "");
    assert!(ran.code == 2 && ran.err.contains("/nowhere/config.toml"), "{ran:?}");
    let example = run(&["config", "--example"], &[], "");
    assert!(example.code == 0 && example.out.contains("[targets.production]"));
}
