//! The manual's transcripts: each command in a `console` block runs on a real server, and must print what the page shows.
//!
//! A page's commands run in their order, in one database. Times, ages and rates may differ.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use pgwake::demo::Server;

use crate::program::patient_config;
use crate::support::{connect, copied};

const WRITE: &str = "PGWAKE_WRITE_DOCS=1 cargo test --test more manual::";
const OBAN: &str = include_str!("../../../libraries/fixtures/oban.sql");
const SHOP: &str = include_str!("shop.sql");

struct Terminal {
    server: Server,
    home: tempfile::TempDir,
}

impl Terminal {
    async fn open(setup: &[&str]) -> Self {
        let server = Server::start(copied()).unwrap();
        connect(&server.conninfo("postgres")).await.batch_execute("create database shop").await.unwrap();
        let shop = connect(&server.conninfo("shop")).await;
        for sql in setup {
            shop.batch_execute(sql).await.unwrap();
        }
        let home = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        fs::create_dir_all(home.path().join(".config/pgwake")).unwrap();
        fs::write(
            home.path().join(".config/pgwake/config.toml"),
            patient_config("[limits.oban]\nrescue_after = '1h'"),
        )
        .unwrap();
        fs::write(home.path().join("outbox.toml"), include_str!("outbox.toml")).unwrap();
        Self { server, home }
    }

    /// Both outputs, with the manual's names in place of this machine's.
    fn run(&self, line: &str) -> String {
        let program = Path::new(env!("CARGO_BIN_EXE_pgwake")).parent().unwrap();
        let psql = self.server.binaries().program("psql");
        let path = format!(
            "{}:{}:{}",
            program.display(),
            psql.parent().unwrap().display(),
            std::env::var("PATH").unwrap()
        );
        let (socket, port) = (self.server.socket_dir().display().to_string(), self.server.port());
        let ran = Command::new("sh")
            .args(["-c", &format!("exec 2>&1; {}", line.replace("pgwake check", "pgwake check -t 200s"))])
            .current_dir(self.home.path())
            .env_clear()
            .envs([("PATH", path.as_str()), ("TZ", "UTC"), ("LC_ALL", "C.UTF-8"), ("PGUSER", "postgres")])
            .envs([("PGHOST", &socket), ("PGPORT", &port.to_string())])
            .env("HOME", self.home.path())
            .output()
            .unwrap();
        let text = String::from_utf8(ran.stdout).unwrap();
        assert!(ran.status.success(), "{line}\n{text}");
        text.replace(&format!("[{socket}]:{port}"), "db-1:5432")
            .replace(&self.home.path().display().to_string(), "~")
    }
}

/// The page with the output that its commands have now.
fn transcribed(page: &str, terminal: &Terminal) -> String {
    let (mut text, mut is_console) = (String::new(), false);
    for line in page.lines() {
        if line.starts_with("```") {
            is_console = line == "```console";
        } else if is_console {
            if let Some(command) = line.strip_prefix("$ ") {
                text += &format!("{line}\n");
                text.extend(terminal.run(command).lines().map(|line| format!("{}\n", line.trim_end())));
            }
            continue;
        }
        text += &format!("{line}\n");
    }
    text
}

/// The words of each line. Those with a digit stay only if they're a plain number.
fn essence(page: &str) -> Vec<String> {
    let is_steady = |word: &&str| {
        let bare = word.trim_matches(|c: char| c.is_ascii_punctuation() && c != '~');
        !bare.contains(|c: char| c.is_ascii_digit()) || bare.chars().all(|c| c.is_ascii_digit() || c == ',')
    };
    page.lines().map(|line| Vec::from_iter(line.split_whitespace().filter(is_steady)).join(" ")).collect()
}

fn docs() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("docs")
}

async fn keep_true(name: &str, setup: &[&str]) {
    let path = docs().join(name);
    let page = fs::read_to_string(&path).unwrap();
    let now = transcribed(&page, &Terminal::open(setup).await);
    if essence(&now) != essence(&page) {
        assert!(
            std::env::var_os("PGWAKE_WRITE_DOCS").is_some(),
            "{name} is out of date; write it with: {WRITE}\n{now}"
        );
        fs::write(path, now).unwrap();
    }
}

macro_rules! pages {
    ($($test:ident: $name:literal on $setup:expr,)*) => {
        const PAGES: &[&str] = &[$($name),*];
        $(#[tokio::test]
        async fn $test() {
            keep_true($name, &$setup).await;
        })*
    };
}

pages! {
    first_look: "first-look.md" on [OBAN, SHOP],
    fixing: "fixing.md" on [OBAN, SHOP, include_str!("flood.sql")],
    find_a_job: "find-a-job.md" on [OBAN, SHOP],
    verdict: "verdict.md" on [OBAN, SHOP],
    your_own_table: "your-own-table.md" on [include_str!("outbox.sql")],
    draining: "draining.md" on [include_str!("outbox.sql")],
    own_queue: "own-queue.md" on [],
    safety: "safety.md" on [OBAN, SHOP],
}

fn blocks<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    page.split("```").filter_map(|block| block.strip_prefix(language)).collect()
}

#[tokio::test]
async fn the_guide_makes_a_role_that_watches_and_then_one_that_acts() {
    let page = fs::read_to_string(docs().join("install.md")).unwrap();
    let secure = "alter table oban_jobs enable row level security";
    let terminal = Terminal::open(&[OBAN, SHOP, secure, blocks(&page, "sql\n")[0]]).await;
    let owner = connect(&terminal.server.conninfo("shop")).await;
    let excerpts = blocks(&page, "text\n");
    assert_eq!(excerpts.len(), 2);
    for (excerpt, result) in excerpts.into_iter().zip(["may not update", "2 jobs released"]) {
        let printed = terminal.run("pgwake doctor -U watch shop || true");
        assert!(printed.contains(excerpt), "{printed}");
        for sql in excerpt.lines().filter(|line| line.ends_with(';')) {
            owner.batch_execute(sql).await.unwrap();
        }
        assert!(terminal.run("pgwake job leases -U watch -d shop").contains("4711"));
        let released = terminal.run("pgwake job release --expired -U watch -d shop --yes || true");
        assert!(released.contains(result), "{released}");
    }
}

#[test]
fn no_other_page_has_a_transcript() {
    for entry in [docs(), docs().join("reference")].iter().flat_map(|folder| fs::read_dir(folder).unwrap())
    {
        let path = entry.unwrap().path();
        let has_one = path.is_file() && fs::read_to_string(&path).unwrap().contains("```console");
        assert_eq!(has_one, PAGES.iter().any(|name| docs().join(name) == path), "{}", path.display());
    }
}
