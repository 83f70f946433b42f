"""Builds pgwake, and installs the library versions that tests/peers pins, in the folder that it uses."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PEERS_HOME = Path(os.environ.get("PEERS_HOME") or Path(tempfile.gettempdir()) / "pgwake-peers").resolve()


def build_pgwake() -> Path:
    target = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
    print("building pgwake", file=sys.stderr)
    run_step(ROOT, "cargo", "build", "--release", "--quiet", "--locked", "--bin", "pgwake")
    return target / "release/pgwake"


def install_library(name: str) -> None:
    """Does nothing if the pinned version is already there."""
    source, home = ROOT / "tests/peers" / name, PEERS_HOME / name
    is_node = (source / "package.json").exists()
    manifest = source / ("package.json" if is_node else "requirements.txt")
    mark = home / "installed"
    if mark.exists() and mark.read_text() == manifest.read_text():
        return
    print(f"installing {name} into {home}", file=sys.stderr)
    home.mkdir(parents=True, exist_ok=True)
    if is_node:
        shutil.copy(manifest, home)
        run_step(home, "npm", "install", "--no-audit", "--no-fund", "--silent", "--force")
    else:
        run_step(home, sys.executable, "-m", "venv", "venv")
        pip = home / "venv/bin/pip"
        run_step(home, pip, "install", "-q", "--disable-pip-version-check", "-r", manifest)
    shutil.copy(manifest, mark)


def run_step(folder: Path, *command: str | Path) -> None:
    try:
        subprocess.run(command, cwd=folder, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"run.sh: can't prepare {folder}: {error}")
