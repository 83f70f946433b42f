"""Installs a library with its driver, for the tests here and for the benchmarks.

As a program, it prints the commands of the driver and of its cases as JSON.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar

PEERS = Path(__file__).resolve().parent
LIBRARIES_HOME = Path(os.environ.get("LIBRARIES_HOME") or Path(tempfile.gettempdir()) / "pgwake-peers").resolve()
Command = list[str]


def succeeds(*command: str | Path) -> bool:
    try:
        return subprocess.run(command, capture_output=True, check=False).returncode == 0
    except OSError:
        return False


def run_step(folder: Path, *command: str | Path) -> str:
    try:
        return subprocess.run(command, cwd=folder, check=True, stdout=subprocess.PIPE, text=True).stdout
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"can't prepare {folder}: {error}")


def write_if_changed(file: Path, text: str) -> None:
    """Another run may be reading the file, and cargo builds again whatever has a new time."""
    if not file.exists() or file.read_text() != text:
        file.write_text(text)


@dataclass(frozen=True)
class Runtime:
    """A library's installation. The driver and the kit are copied into it, so that they find each other and the packages."""

    extension: ClassVar[str]
    #: The file that pins the versions. Libraries from Debian have none.
    manifest_name: ClassVar[str | None] = None

    #: The library's folder here.
    name: str
    #: The folder of all installations.
    homes: Path = LIBRARIES_HOME
    #: Another release than the pinned one.
    release: str | None = None
    is_newest: bool = False

    @property
    def folder(self) -> Path:
        return PEERS / self.name

    @property
    def home(self) -> Path:
        return self.homes / (f"{self.name}@{self.release}" if self.release else self.name)

    @property
    def settings(self) -> dict[str, Any]:
        file = self.folder / "library.toml"
        return tomllib.loads(file.read_text()) if file.exists() else {}

    def interpreter(self) -> Command:
        raise NotImplementedError

    def command(self, script: str = "driver") -> Command:
        return [*self.interpreter(), str(self.home / f"{script}.{self.extension}")]

    def actions_command(self) -> Command | None:
        """The script with the cases for actions.rs, if the library has one."""
        for script in ("older_actions", "actions") if self.release else ("actions",):
            if (self.folder / f"{script}.{self.extension}").exists():
                return self.command(script)
        return None

    def missing(self) -> str | None:
        """Why the library can't run on this machine. Installing Debian's packages is left to the user."""
        packages = self.settings.get("packages", ())
        absent = [package for package in packages if not succeeds("dpkg-query", "--status", package)]
        if absent:
            return f"run: apt-get install {' '.join(absent)}"
        return None

    def unpin(self, manifest: str) -> str:
        raise NotImplementedError

    def pin(self, manifest: str, release: str) -> str:
        name = re.escape(self.name)
        pinned, count = re.subn(rf'("{name}": "|{name}==)[\d.]+', lambda match: match[1] + release, manifest, count=1)
        if not count:
            sys.exit(f"{self.name} has no other releases here")
        return pinned

    def manifest(self) -> str:
        if not self.manifest_name:
            if self.release or self.is_newest:
                sys.exit(f"{self.name} doesn't come from a registry, so it has only one release")
            return ""
        text = (self.folder / self.manifest_name).read_text()
        if self.release:
            return self.pin(text, self.release)
        return self.unpin(text) if self.is_newest else text

    def sources(self) -> list[Path]:
        shared = [PEERS / f"kit.{self.extension}", self.folder / "library.toml"]
        return sorted(self.folder.glob(f"*.{self.extension}")) + [file for file in shared if file.exists()]

    def wanted(self) -> str:
        """A text that changes whenever the library has to be installed again."""
        return self.manifest()

    def build(self) -> None:
        """Debian's packages need nothing more."""

    def list_packages(self) -> str:
        """The packages that the manifest has led to, with their versions."""
        raise NotImplementedError

    def install(self) -> None:
        wanted = self.wanted()
        self.home.mkdir(parents=True, exist_ok=True)
        for file in self.sources():
            write_if_changed(self.home / file.name, file.read_text())
        if self.manifest_name:
            write_if_changed(self.home / self.manifest_name, self.manifest())
        mark = self.home / "installed"
        if mark.exists() and mark.read_text() == wanted:
            return
        print(f"installing {self.name} into {self.home}", file=sys.stderr)
        self.build()
        mark.write_text(wanted)


class Python(Runtime):
    extension = "py"
    manifest_name = "requirements.txt"

    def interpreter(self) -> Command:
        return [str(self.home / "venv/bin/python"), "-B"]

    def pin(self, manifest: str, release: str) -> str:
        lines = super().pin(manifest, release).splitlines() + self.settings.get("older_requirements", [])
        by_package = {line.partition("==")[0]: line for line in lines}
        return "".join(f"{line}\n" for line in by_package.values())

    def unpin(self, manifest: str) -> str:
        """The newest release may need newer helpers, too."""
        return re.sub("==.*", "", manifest)

    def build(self) -> None:
        run_step(self.home, sys.executable, "-m", "venv", "venv")
        pip = self.home / "venv/bin/pip"
        run_step(self.home, pip, "install", "-q", "--disable-pip-version-check", "-r", "requirements.txt")

    def list_packages(self) -> str:
        return run_step(self.home, self.home / "venv/bin/pip", "freeze", "--local")


class Node(Runtime):
    extension = "mjs"
    manifest_name = "package.json"

    def interpreter(self) -> Command:
        return ["node"]

    def missing(self) -> str | None:
        return None if shutil.which("npm") else "it needs npm"

    def unpin(self, manifest: str) -> str:
        return self.pin(manifest, "latest")

    def build(self) -> None:
        run_step(self.home, "npm", "install", "--no-audit", "--no-fund", "--silent", "--force")

    def list_packages(self) -> str:
        """`npm ls` would fail, because it takes the version `latest` for invalid."""
        names = json.loads(self.manifest())["dependencies"]
        files = {name: self.home / "node_modules" / name / "package.json" for name in names}
        return " ".join(f"{name}@{json.loads(file.read_text())['version']}" for name, file in files.items())


class Php(Runtime):
    extension = "php"

    def interpreter(self) -> Command:
        return ["/usr/bin/php"]


class Ruby(Runtime):
    extension = "rb"

    def interpreter(self) -> Command:
        return ["/usr/bin/ruby"]

    def missing(self) -> str | None:
        if reason := super().missing():
            return reason
        for file in self.settings.get("requires", ()):
            if not succeeds(*self.interpreter(), "-e", "exit Gem.find_files(ARGV[0]).any?", file):
                return f"Ruby doesn't find {file}; install the gem, or set RUBYLIB"
        return None


class Compiled(Runtime):
    def wanted(self) -> str:
        return self.manifest() + "".join(file.read_text() for file in self.sources())


class Java(Compiled):
    extension = "java"

    def command(self, script: str = "driver") -> Command:
        classes = ":".join([str(self.home), *self.settings["classpath"]])
        # These options halve the processor time of a short run.
        return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, script.title()]

    def build(self) -> None:
        run_step(self.home, "javac", "-cp", ":".join(self.settings["classpath"]), "Driver.java")


class Rust(Compiled):
    """All drivers in Rust share one target folder, which isn't pgwake's."""

    extension = "rs"
    manifest_name = "Cargo.toml"

    def command(self, script: str = "driver") -> Command:
        return [str(self.homes / "cargo/debug/examples" / f"peer-{self.name}")]

    def missing(self) -> str | None:
        return None if shutil.which("cargo") else "it needs cargo"

    def unpin(self, manifest: str) -> str:
        return re.sub(r'"=[^"]*"', '"*"', manifest)

    def build(self) -> None:
        settings = [f"CARGO_TARGET_DIR={self.homes / 'cargo'}", "CARGO_PROFILE_DEV_DEBUG=0"]
        run_step(self.home, "env", *settings, "cargo", "build", "--quiet", "--examples")

    def list_packages(self) -> str:
        return run_step(self.home, "cargo", "tree", "--depth=1")


class Go(Compiled):
    extension = "go"
    manifest_name = "go.mod"

    def command(self, script: str = "driver") -> Command:
        return [str(self.home / "driver")]

    def missing(self) -> str | None:
        return None if shutil.which("go") else "it needs Go"

    def unpin(self, manifest: str) -> str:
        """`go mod tidy` takes the newest release of what isn't required."""
        return manifest.partition("require")[0]

    def build(self) -> None:
        run_step(self.home, "go", "mod", "tidy")
        run_step(self.home, "go", "build", "-o", "driver", ".")

    def list_packages(self) -> str:
        return " ".join(line for line in (self.home / "go.mod").read_text().splitlines() if re.fullmatch(r"\t\S+ v\S+", line))


def language_of(name: str) -> type[Runtime]:
    for language in (Python, Node, Php, Ruby, Java, Rust, Go):
        if any((PEERS / name).glob(f"[Dd]river.{language.extension}")):
            return language
    sys.exit(f"{PEERS / name} has no driver")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("homes", type=Path, metavar="FOLDER", help="the folder of all installations")
    parser.add_argument("library", metavar="NAME[@RELEASE]")
    parser.add_argument("--newest", action="store_true", help="install the newest release, and list the packages")
    options = parser.parse_args()
    name, _, release = options.library.partition("@")
    runtime = language_of(name)(name, options.homes.resolve(), release or None, options.newest)
    if reason := runtime.missing():
        sys.exit(f"{name} can't run here: {reason}")
    runtime.install()
    packages = " ".join(re.sub("[├└─]", "", runtime.list_packages()).split()) if options.newest else None
    print(json.dumps({"driver": runtime.command(), "actions": runtime.actions_command(), "packages": packages}))


if __name__ == "__main__":
    main()
