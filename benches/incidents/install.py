"""Builds pgwake, and runs the steps that install a library."""

import os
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


def run_step(folder: Path, *command: str | Path) -> None:
    try:
        subprocess.run(command, cwd=folder, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"run.sh: can't prepare {folder}: {error}")
