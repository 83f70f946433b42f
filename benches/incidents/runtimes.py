"""Installs and starts a driver, in each language. The versions are those that tests/peers pins."""

import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from .install import PEERS_HOME, ROOT, run_step

DRIVERS = Path(__file__).resolve().parent / "drivers"
PEERS = ROOT / "tests/peers"
#: `pgwake` and `psql` in a command stand for the programs that the run uses.
Command = list[str]


def succeeds(*command: str | Path) -> bool:
    try:
        return subprocess.run(command, capture_output=True, check=False).returncode == 0
    except OSError:
        return False


@dataclass(frozen=True)
class Runtime:
    #: The library's folder in tests/peers, and in PEERS_HOME.
    name: str
    driver: Path
    #: Debian's packages. Installing them changes the system, so that's left to the user.
    packages: Sequence[str] = ()
    #: Files that Ruby must find, as a gem or through RUBYLIB.
    requires: Sequence[str] = ()
    classpath: Sequence[str] = ()

    @property
    def home(self) -> Path:
        return PEERS_HOME / self.name

    def program(self) -> Command:
        raise NotImplementedError

    def command(self, *words: str) -> Command:
        return [*self.program(), str(self.home), *words]

    def missing(self) -> str | None:
        """Why the library can't run on this machine."""
        absent = [package for package in self.packages if not succeeds("dpkg-query", "--status", package)]
        if absent:
            return f"run: apt-get install {' '.join(absent)}"
        return None

    def wanted(self) -> str:
        """A text that changes whenever the library has to be installed again."""
        return ""

    def build(self) -> None:
        """Debian's packages need nothing more."""

    def install(self) -> None:
        mark = self.home / "installed"
        if mark.exists() and mark.read_text() == self.wanted():
            return
        print(f"installing {self.name} into {self.home}", file=sys.stderr)
        self.home.mkdir(parents=True, exist_ok=True)
        self.build()
        mark.write_text(self.wanted())


class Python(Runtime):
    @property
    def manifest(self) -> Path:
        own = DRIVERS / f"{self.name}.txt"
        return own if own.exists() else PEERS / self.name / "requirements.txt"

    def program(self) -> Command:
        return [str(self.home / "venv/bin/python"), "-B", str(self.driver)]

    def wanted(self) -> str:
        return self.manifest.read_text()

    def interpreter(self) -> str | Path | None:
        """A line such as `# python 3.12` in the manifest names the oldest that will do."""
        least = re.search(r"^# python 3\.(\d+)", self.wanted(), re.MULTILINE)
        if not least:
            return sys.executable
        candidates: list[str | Path] = [sys.executable, "python3.14", "python3.13", "python3.12"]
        candidates += sorted(Path.home().glob(".pyenv/versions/*/bin/python3"))
        for python in candidates:
            if succeeds(python, "-c", f"import sys; sys.exit(sys.version_info < (3, {least[1]}))"):
                return python
        return None

    def missing(self) -> str | None:
        return None if self.interpreter() else "it needs a newer Python"

    def build(self) -> None:
        run_step(self.home, self.interpreter() or sys.executable, "-m", "venv", "venv")
        pip = self.home / "venv/bin/pip"
        run_step(self.home, pip, "install", "-q", "--disable-pip-version-check", "-r", self.manifest)


class Node(Runtime):
    def program(self) -> Command:
        return [str(self.home / "node_modules/.bin/node"), str(self.driver)]

    def wanted(self) -> str:
        return (PEERS / self.name / "package.json").read_text()

    def missing(self) -> str | None:
        return None if shutil.which("npm") else "it needs npm"

    def build(self) -> None:
        (self.home / "package.json").write_text(self.wanted())
        run_step(self.home, "npm", "install", "--no-audit", "--no-fund", "--silent", "--force")


class Php(Runtime):
    def program(self) -> Command:
        return ["/usr/bin/php", str(self.driver)]


class Ruby(Runtime):
    def program(self) -> Command:
        return ["/usr/bin/ruby", str(self.driver)]

    def missing(self) -> str | None:
        if reason := super().missing():
            return reason
        for file in self.requires:
            if not succeeds("/usr/bin/ruby", "-e", "exit Gem.find_files(ARGV[0]).any?", file):
                return f"Ruby doesn't find {file}; install the gem, or set RUBYLIB"
        return None


class Java(Runtime):
    def program(self) -> Command:
        classes = ":".join([str(self.home), *self.classpath])
        # These options halve the processor time of a short run.
        return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, self.driver.stem]

    def wanted(self) -> str:
        return self.driver.read_text()

    def build(self) -> None:
        run_step(self.home, "javac", "-cp", ":".join(self.classpath), "-d", self.home, self.driver)


class Rust(Runtime):
    """Shares its target folder with the drivers of tests/peers, under other names."""

    @property
    def home(self) -> Path:
        return PEERS_HOME / f"{self.name}-incidents"

    def program(self) -> Command:
        return [str(PEERS_HOME / "cargo/debug" / f"driver-{self.name}")]

    def manifest(self) -> str:
        text = (PEERS / self.name / "Cargo.toml").read_text()
        return text.replace(f"peer-{self.name}", f"driver-{self.name}")

    def wanted(self) -> str:
        return self.manifest() + self.driver.read_text() + (DRIVERS / "kit.rs").read_text()

    def missing(self) -> str | None:
        return None if shutil.which("cargo") else "it needs cargo"

    def build(self) -> None:
        (self.home / "Cargo.toml").write_text(self.manifest())
        shutil.copy(self.driver, self.home / "peer.rs")
        shutil.copy(DRIVERS / "kit.rs", PEERS_HOME)
        settings = [f"CARGO_TARGET_DIR={PEERS_HOME / 'cargo'}", "CARGO_PROFILE_DEV_DEBUG=0"]
        run_step(self.home, "env", *settings, "cargo", "build", "--quiet")


BY_EXTENSION = {".py": Python, ".mjs": Node, ".php": Php, ".rb": Ruby, ".java": Java, ".rs": Rust}
