"""Download and unpack packages from Debian, without changing the machine.

This module uses the machine's package sources, proxies and keys, but keeps its own package lists.
It checks each package against the hash in Debian's signed index. It does not install packages or
run their scripts. The image and the test servers use it.
"""

import contextlib
import fcntl
import hashlib
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

# The image's release of Debian, and its code name.
RELEASE, SUITE = "13", "trixie"
# Debian 12.11 and later have its keys, and their mirrors have its packages.
_MACHINE_SUITE = r"(?<=\s)(?:bookworm|trixie|forky)(?=(?:-updates|-security)?(?:\s|$))"
# Debian's name for each architecture, and the kernel's.
MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "service-precheck")
ETC_APT = Path("/etc/apt")
# The machine's apt settings with these prefixes are not necessary to reach the archive.
_IGNORED_SETTINGS = ("Acquire::IndexTargets", "Acquire::Changelogs", "Acquire::Languages")


class Failed(Exception):
    """Raised if the build fails. The message says why, and what to do."""


class Package:
    """An unpacked package.

    `folder` contains its files, and `fields` the fields of its control file.
    """

    def __init__(self, deb: Path, folder: Path) -> None:
        self.deb = deb
        self.folder = folder
        self.control = _output("dpkg-deb", "--field", str(deb))
        self.fields = _fields(self.control)
        self.name = self.fields["Package"]
        self.version = self.fields["Version"]
        source, _, version = self.fields.get("Source", self.name).partition(" ")
        self.source = source
        self.source_version = version.strip("()") or self.version

    def depends(self) -> list[str]:
        """Return the packages that this package depends on.

        Among alternatives, choose the first.
        """
        listed = ",".join(self.fields.get(name, "") for name in ("Pre-Depends", "Depends"))
        return [
            match.group()
            for item in listed.split(",")
            if (match := re.match(r"[a-z0-9][a-z0-9+.-]+", item.strip()))
        ]


class Archive:
    """Debian's archive for one architecture."""

    def __init__(self, architecture: str, cache: Path = CACHE, *, update: bool = True) -> None:
        self.architecture = architecture
        # The folder with the shared libraries in each package.
        self.lib = f"usr/lib/{MACHINES[architecture]}-linux-gnu"
        self._debs = cache / "debs"
        self._unpacked = cache / "unpacked" / architecture
        self._packages: dict[str, Package | None] = {}
        self._state = cache / "apt" / f"{SUITE}-{architecture}"
        for folder in ("lists/partial", "archives/partial", "sources"):
            (self._state / folder).mkdir(parents=True, exist_ok=True)
        self._debs.mkdir(parents=True, exist_ok=True)
        with self._locked():
            self._configure()
        if update:
            self._apt("apt-get", "--quiet", "update", "--error-on=any")

    def get(self, name: str) -> Package | None:
        """Return the package, and download it if necessary. Return None if there is none."""
        if name not in self._packages:
            self._packages[name] = self._get(name)
        return self._packages[name]

    def need(self, name: str) -> Package:
        """Return a package, as `get` does, but raise Failed if there is none."""
        package = self.get(name)
        if package is None:
            raise Failed(f"Debian {SUITE} has no package {name} for {self.architecture}")
        return package

    def dynamic_linker(self) -> str:
        """Return the path of the dynamic linker in the package libc6."""
        (linker,) = (self.need("libc6").folder / self.lib).glob("ld-linux-*")
        return f"{self.lib}/{linker.name}"

    def _get(self, name: str) -> Package | None:
        listed = _fields(self._apt("apt-cache", "show", "--no-all-versions", name, check=False))
        if listed.get("Package") != name:
            return None
        version = listed["Version"].replace(":", "%3a")
        deb = self._debs / f"{name}_{version}_{listed['Architecture']}.deb"
        if not deb.exists() or _sha256(deb) != listed["SHA256"]:
            deb.unlink(missing_ok=True)
            self._apt("apt-get", "--quiet", "download", name)
            if _sha256(deb) != listed["SHA256"]:
                raise Failed(f"{deb} has another hash than in Debian's index; delete it and retry")
        folder = self._unpacked / deb.stem
        if not folder.exists():
            folder.parent.mkdir(parents=True, exist_ok=True)
            partial = folder.with_suffix(f".{os.getpid()}")
            subprocess.run(["dpkg-deb", "--extract", deb, partial], check=True)
            try:
                partial.rename(folder)
            except OSError:  # another build has created the folder in the meantime
                shutil.rmtree(partial)
        return Package(deb, folder)

    def _configure(self) -> None:
        for old in (self._state / "sources").iterdir():
            old.unlink()
        write_sources(self._state / "sources")
        (self._state / "status").touch()
        lines = settings()
        lines += [
            f'{name} "{value}";'
            for name, value in {
                "APT::Architecture": self.architecture,
                "APT::Architectures": self.architecture,
                # apt's own user must not write to the cache of the user who runs the build.
                "APT::Sandbox::User": "root" if os.getuid() == 0 else "",
                "Acquire::Languages": "none",
                "Dir::Etc::main": "/dev/null",
                "Dir::Etc::parts": "/dev/null",
                "Dir::Etc::preferences": "/dev/null",
                "Dir::Etc::preferencesparts": "/dev/null",
                "Dir::Etc::sourcelist": "/dev/null",
                "Dir::Etc::sourceparts": self._state / "sources",
                "Dir::State": self._state,
                "Dir::State::status": self._state / "status",
                "Dir::Cache": self._state,
                "Dir::Log": self._state,
            }.items()
        ]
        config = self._state / "apt.conf"
        # The address of a proxy can contain a password, so only the owner may read this file.
        config.touch(mode=0o600)
        config.write_text("\n".join(lines) + "\n")

    @contextlib.contextmanager
    def _locked(self) -> Iterator[None]:
        """Wait until no other build uses the package lists, and keep them until the end of the
        block."""
        with (self._state / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield

    def _apt(self, *command: str, check: bool = True) -> str:
        environment = os.environ | {"APT_CONFIG": str(self._state / "apt.conf"), "LC_ALL": "C"}
        with self._locked():
            done = subprocess.run(
                command,
                cwd=self._debs,
                env=environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
            )
        if check and done.returncode != 0:
            raise Failed(f"{' '.join(command)} ({self.architecture}): {done.stderr.strip()}")
        return done.stdout


def settings() -> list[str]:
    """Return the machine's apt settings that are necessary to reach the archive."""
    lines = _output("apt-config", "dump").splitlines()
    return [
        line
        for line in lines
        if line.startswith("Acquire::") and not line.startswith(_IGNORED_SETTINGS)
    ]


def write_sources(folder: Path, suite: str = SUITE) -> list[Path]:
    """Write the files of `sources` into a folder, and return them. Raise Failed without any."""
    files = {folder / f"debian.{suffix}": text for suffix, text in sources(suite).items()}
    if not files:
        raise Failed(
            "this machine has no package sources for Debian 12 or later; "
            "to build the image, use `docker build .`"
        )
    for path, text in files.items():
        path.write_text(text)
    return list(files)


def sources(suite: str) -> dict[str, str]:
    """Return sources for a suite on the machine's mirrors, by file type."""
    stanzas: list[str] = []
    for path in sorted(ETC_APT.glob("sources.list.d/*.sources")):
        for stanza in re.split(r"\n\s*\n", _with_suite(path, suite)):
            lines = [line for line in stanza.splitlines() if not line.startswith("#")]
            suites = [s for line in lines if line.startswith("Suites:") for s in line.split()[1:]]
            ours = suites and all(re.fullmatch(rf"{suite}(-updates|-security)?", s) for s in suites)
            has_main = any(re.match(r"Components:.*\bmain\b", line) for line in lines)
            if ours and has_main and any(re.match(r"Types:.*\bdeb\b", line) for line in lines):
                kept = [line for line in lines if not line.startswith("Architectures:")]
                stanzas.append("\n".join(kept))
    one_line = [
        re.sub(r"\barch=[^\s\]]+", "", line)
        for path in [ETC_APT / "sources.list", *sorted(ETC_APT.glob("sources.list.d/*.list"))]
        if path.exists()
        for line in _with_suite(path, suite).splitlines()
        if re.match(rf"deb\s+(\[[^]]*\]\s+)?\S+\s+{suite}(-updates|-security)?\s.*\bmain\b", line)
    ]
    found = {"sources": "\n\n".join(stanzas), "list": "\n".join(one_line)}
    return {suffix: f"{text}\n" for suffix, text in found.items() if text}


def _with_suite(path: Path, suite: str) -> str:
    text = re.sub(_MACHINE_SUITE, suite, path.read_text())
    # The unstable suite has no separate updates.
    return re.sub(r"\bsid-(updates|security)\b", "", text)


def _fields(control: str) -> dict[str, str]:
    """Return the first line of each field in the first paragraph of a control file."""
    lines = control.partition("\n\n")[0].splitlines()
    pairs = (line.partition(":") for line in lines if not line.startswith(" "))
    return {name: value.strip() for name, _, value in pairs}


def _sha256(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def _output(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout
