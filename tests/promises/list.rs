//! The lists in `interface/`, which may only grow.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

pub type Lines = BTreeSet<String>;

const HEADER: &str = "# Programs rely on these lines. Never change or delete one. See CONTRIBUTING.md.\n";

pub struct List {
    path: PathBuf,
    listed: Lines,
}

impl List {
    pub fn open(name: &str) -> Self {
        Self::at(format!("{}/tests/promises/interface/{name}.txt", env!("CARGO_MANIFEST_DIR")).into())
    }

    fn at(path: PathBuf) -> Self {
        let text = fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
        let listed = text.lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect();
        Self { path, listed }
    }

    /// Fails if a listed line isn't offered, or if an offered line isn't listed.
    pub fn check(&self, offered: &Lines) {
        let may_add = std::env::var_os("PGWAKE_WRITE_DOCS").is_some();
        if let Err(problem) = self.compare(offered, may_add) {
            panic!("{}: {problem}", self.path.display());
        }
    }

    fn compare(&self, offered: &Lines, may_add: bool) -> Result<(), String> {
        let gone = one_per_line(self.listed.difference(offered));
        if !gone.is_empty() {
            return Err(format!("programs rely on these, but they're gone. Bring them back:\n{gone}"));
        }
        let new = one_per_line(offered.difference(&self.listed));
        if new.is_empty() {
            return Ok(());
        }
        if !may_add {
            return Err(format!(
                "these are new. If they're meant to stay for good, list them with \
                 PGWAKE_WRITE_DOCS=1 cargo test --test more promises::\n{new}"
            ));
        }
        fs::write(&self.path, HEADER.to_owned() + &one_per_line(self.listed.union(offered))).unwrap();
        Ok(())
    }
}

fn one_per_line<'a>(lines: impl Iterator<Item = &'a String>) -> String {
    lines.map(|line| format!("{line}\n")).collect()
}

#[test]
fn writing_a_list_adds_lines_and_never_removes_one() {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "a\nb\n").unwrap();
    let compare = |offered: &[&str], may_add| {
        let offered = offered.iter().map(ToString::to_string).collect();
        List::at(file.path().to_owned()).compare(&offered, may_add)
    };
    for may_add in [false, true] {
        assert!(compare(&["a", "c"], may_add).unwrap_err().ends_with("Bring them back:\nb\n"));
    }
    assert!(compare(&["a", "b", "c"], false).unwrap_err().ends_with("--test more promises::\nc\n"));
    assert_eq!(fs::read_to_string(&file).unwrap(), "a\nb\n");
    compare(&["a", "b", "c"], true).unwrap();
    assert_eq!(fs::read_to_string(&file).unwrap(), format!("{HEADER}a\nb\nc\n"));
}
