"""Builds pgwake."""

import os
import sys
from pathlib import Path

from tests.libraries.install import run_step

ROOT = Path(__file__).resolve().parents[2]


def build_pgwake() -> Path:
    target = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
    print("building pgwake", file=sys.stderr)
    run_step(ROOT, "cargo", "build", "--release", "--quiet", "--locked", "--bin", "pgwake")
    return target / "release/pgwake"
