"""The measured programs: the gate in its image, and its competitors.

Some competitors are short loops, like those that people paste into manifests. All programs wait
without a timeout.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from image import packages
from image.toolchain import native_architecture
from tools.servers.paths import cache

from .launch import PYTHON, Failed

ROOT = Path(__file__).resolve().parents[1]

GATE = "service-precheck"
# Debian's build of wait4x lacks some checkers, so it starts faster than the full build, which most
# people use.
WAIT4X, DEBIAN = "wait4x", "wait4x (Debian)"
# The gate with the target `auto`, without any target or option, and with its strictest target.
AUTO, DEFAULT_GATE, STRICT_GATE = "auto", "default", "strict"
STRICT_WAIT4X, USUAL = f"{WAIT4X}, strict", "usual command"
NSLOOKUP, GETADDRINFO, WAIT_FOR_IT = "nslookup loop", "getaddrinfo loop", "wait-for-it"
BLACKBOX, HEALTH_CHECK = "blackbox_exporter", "django-health-check"
# The keys in bench/results contain these values.
NAME, PORT, HTTP = "name", "port", "page"
# The kind of the programs that watch ports. The first argument of their command is the port of
# their own HTTP endpoints.
WATCH = "watch"
# The kind of the packages for Django. The command only returns the folder with the package.
PACKAGE = "package"
ALL = (GATE, WAIT4X, DEBIAN, NSLOOKUP, GETADDRINFO, WAIT_FOR_IT, BLACKBOX, HEALTH_CHECK)

# Most programs call `getaddrinfo` like this, without AI_ADDRCONFIG. So it queries both A and AAAA
# records.
GETADDRINFO_LOOP = """
import socket, sys, time
while True:
    try:
        socket.getaddrinfo(sys.argv[1], None, 0, socket.SOCK_STREAM)
        break
    except socket.gaierror:
        time.sleep(1)
"""


@dataclass(frozen=True)
class Competitor:
    """A program that waits for a target.

    `command(kind, target)` returns its command line, or None if it cannot wait for this kind of
    target. The gate and wait4x accept more targets after the first.
    """

    name: str
    version: str
    command: Callable[..., list[str] | None]


class InstalledPrograms:
    """The programs that are available on this machine, by name, and why the others are missing.

    `wait4x` is the path of the full build of wait4x, if there is one.
    """

    def __init__(self, wanted: Sequence[str] = ALL, wait4x: str = "") -> None:
        self.competitors: dict[str, Competitor] = {}
        self.missing: dict[str, str] = {}
        # Measures that run together call this function when they are ready to start. It returns
        # when all of them are ready.
        self.set_up: Callable[[], object] = int
        self._folder = tempfile.TemporaryDirectory(prefix="bench-competitors-")
        makers: dict[str, Callable[[], Competitor]] = {
            GATE: self._gate,
            WAIT4X: lambda: _wait4x(WAIT4X, wait4x),
            DEBIAN: lambda: _wait4x(DEBIAN, str(debian_wait4x())),
            NSLOOKUP: self._nslookup,
            GETADDRINFO: self._getaddrinfo,
            WAIT_FOR_IT: _wait_for_it,
            BLACKBOX: _blackbox,
            HEALTH_CHECK: _health_check,
        }
        if not wait4x:
            del makers[WAIT4X]
        for name, make in makers.items():
            if name not in wanted:
                continue
            try:
                self.competitors[name] = make()
            except (Failed, packages.Failed, OSError, subprocess.SubprocessError) as error:
                output = getattr(error, "stderr", b"") or b""
                self.missing[name] = f"{error} {output.decode(errors='replace')[-300:]}".strip()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self._folder.cleanup()

    def of(self, kind: str, *names: str) -> dict[str, Callable[..., list[str]]]:
        """Return the programs that can wait for this kind of target, by name.

        Each program is a function that takes targets and returns the command line.
        """
        chosen: dict[str, Callable[..., list[str]]] = {}
        for name in names or tuple(self.competitors):
            competitor = self.competitors.get(name)
            if competitor is not None and competitor.command(kind, "x:1") is not None:
                chosen[name] = lambda *targets, competitor=competitor: (
                    competitor.command(kind, *targets) or []
                )
        return chosen

    def versions(self) -> dict[str, str]:
        """Return the version of each program, by name."""
        return {name: competitor.version for name, competitor in self.competitors.items()}

    def image(self) -> str:
        """Return the folder with the files of the default image."""
        folder = Path(self._folder.name, "image")
        if not folder.exists():
            build = [sys.executable, "-m", "image.root", str(folder)]
            subprocess.run(build, check=True, cwd=ROOT, capture_output=True, timeout=600)
        return str(folder)

    def _gate(self) -> Competitor:
        program = "/precheck/bin/service-precheck"
        version = _output("chroot", self.image(), program, "--version")
        return _ours(GATE, version, f"{self.image()}/.{program}")

    def _nslookup(self) -> Competitor:
        version = _output("nslookup", "-version")
        return Competitor(NSLOOKUP, version, _nslookup_loop)

    def _getaddrinfo(self) -> Competitor:
        def command(kind: str, target: str) -> list[str] | None:
            return [PYTHON, "-IS", "-c", GETADDRINFO_LOOP, target] if kind == NAME else None

        return Competitor(GETADDRINFO, _output("getent", "--version").splitlines()[0], command)


def _wait_for_it() -> Competitor:
    folder, version = debian_package("wait-for-it")

    def command(kind: str, target: str) -> list[str] | None:
        return [f"{folder}/usr/bin/wait-for-it", target, "--timeout=0"] if kind == PORT else None

    return Competitor(WAIT_FOR_IT, version, command)


def _blackbox() -> Competitor:
    folder, version = debian_package("prometheus-blackbox-exporter")
    program = f"{folder}/usr/bin/prometheus-blackbox-exporter"
    config = f"--config.file={folder}/etc/prometheus/blackbox.yml"

    def command(kind: str, port: str, *_targets: str) -> list[str] | None:
        # It gets the targets later, with each request.
        return [program, config, f"--web.listen-address=:{port}"] if kind == WATCH else None

    return Competitor(BLACKBOX, version, command)


def _health_check() -> Competitor:
    folder = cache() / "django-health-check"
    if not folder.exists():
        pip = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--target"]
        subprocess.run(
            [*pip, str(folder), HEALTH_CHECK], check=True, capture_output=True, timeout=120
        )
    (about,) = folder.glob("*.dist-info")
    version = about.stem.partition("-")[2]
    return Competitor(
        HEALTH_CHECK, version, lambda kind, *_: [str(folder)] if kind == PACKAGE else None
    )


def debian_package(name: str, suite: str = "bookworm") -> tuple[Path, str]:
    """Return the folder with the files of a Debian package, and the package's version."""
    architecture = native_architecture()
    try:
        # With the old package lists, each run measures the same version.
        package = packages.Archive(architecture, suite=suite, update=False).need(name)
    except packages.Failed:
        package = packages.Archive(architecture, suite=suite).need(name)
    return package.folder, f"{package.version} (Debian)"


def debian_wait4x() -> Path:
    """Return Debian's build of wait4x, which only the unstable suite has."""
    return debian_package("wait4x", "sid")[0] / "usr/bin/wait4x"


def _ours(name: str, version: str, program: str) -> Competitor:
    def command(kind: str, *targets: str) -> list[str] | None:
        if kind == PACKAGE:
            return None
        if kind != WATCH:
            return [program, *targets]
        # The path of a program in the image contains `/./`, which `Path` would remove.
        precheck = f"{program.removesuffix(GATE)}precheck"
        return [precheck, "monitor", f"--port={targets[0]}", *targets[1:]]

    return Competitor(name, version.rsplit(maxsplit=1)[-1], command)


def _wait4x(name: str, program: str) -> Competitor:
    available = checkers(program)
    words = {NAME: ["dns", "A"], PORT: ["tcp"], HTTP: ["http"]}

    def command(kind: str, target: str, *others: str) -> list[str] | None:
        checker = words.get(kind, [kind])
        if checker[0] not in available:
            return None
        url, _, ca = target.partition("#ca=")
        options = ["--timeout", "0", *(["--ca-file", ca] if ca else [])]
        return [program, *checker, url, *others, *options]

    version = _output(program, "version").split()[1]
    return Competitor(name, f"{version} with the checkers {', '.join(available)}", command)


def checkers(program: str) -> list[str]:
    """Return the checkers that this build of wait4x contains, according to its own help.

    The help also lists the checkers that are disabled in this build.
    """
    listed = re.findall(r"^  (\w+) +Check (.*)", _output(program, "--help"), re.MULTILINE)
    found = [name for name, about in listed if "disabled" not in about]
    if not found:
        raise Failed(f"{program} is not wait4x")
    return found


def _nslookup_loop(kind: str, target: str) -> list[str] | None:
    if kind != NAME:
        return None
    return ["/bin/sh", "-c", f"until nslookup {shlex.quote(target)}; do sleep 2; done"]


def _output(*words: str) -> str:
    if shutil.which(words[0]) is None:
        raise Failed(f"{words[0]} is not installed")
    done = subprocess.run(
        words,
        check=True,
        cwd=ROOT,
        capture_output=True,
        timeout=300,
        env={**os.environ, "LC_ALL": "C"},
    )
    return (done.stdout or done.stderr).decode().strip()
