//! `--newest`: manifests that ask for the newest release of a library, instead of the pinned one.

/// A `requirements.txt` without versions. The newest release may need newer helpers, too.
pub fn requirements(pinned: &str) -> String {
    pinned.lines().map(|line| format!("{}\n", line.split("==").next().unwrap_or(line))).collect()
}

/// A `Cargo.toml` in which each exact version, such as `"=0.6.0"`, is any version.
pub fn crates(pinned: &str) -> String {
    let unpin = |text: &str| if text.starts_with('=') { "*".to_owned() } else { text.to_owned() };
    pinned.split('"').map(unpin).collect::<Vec<_>>().join("\"")
}
