"""A real Docker engine in its own namespaces. It pulls nothing, and leaves nothing behind."""

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from harness.daemon import Daemon
from harness.guides import ROOT
from harness.process import need, need_root
from tools import cgroups
from tools.servers import chroot

HERE = Path(__file__).parent
Result = subprocess.CompletedProcess[str]


class Engine:
    """A running engine. Its clients see only the project, and the folder `work`."""

    def __init__(self, daemon: Daemon, work: Path) -> None:
        self._daemon = daemon
        self.work = work
        children = Path(f"/proc/{daemon.pid}/task/{daemon.pid}/children")
        self.until(lambda: "API listen on" in daemon.log)
        self.init = int(children.read_text())

    def command(self, *words: str | Path) -> list[str]:
        """Return the command line that runs a program next to the engine."""
        enter = ("nsenter", "--mount", "--net", "--pid", f"--target={self.init}")
        return [*enter, "env", "-i", "PATH=/usr/sbin:/usr/bin", "HOME=/root", *map(str, words)]

    def run(self, *words: str | Path) -> Result:
        """Run a program next to the engine. `stdout` contains its errors, too."""
        return subprocess.run(
            self.command(*words),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def docker(self, *words: str | Path) -> str:
        """Return the output of a Docker command that must succeed."""
        done = self.run("docker", *words)
        assert done.returncode == 0, f"status {done.returncode}: {done.stdout[-3000:]}"
        return done.stdout.strip()

    def until(self, check: Callable[[], bool]) -> None:
        """Wait until `check()` is true."""
        self._daemon.wait_until(check, timeout=90)

    @contextmanager
    def online(self) -> Iterator[None]:
        """Let the engine reach the machine's mirrors, without changing the machine's network."""
        with Daemon(need("slirp4netns", "slirp4netns"), "--configure", str(self.init), "tap0"):
            self.until(lambda: "default" in self.run("ip", "route").stdout)
            yield

    def folder(self) -> Path:
        """Return a new folder that each user in a container may read."""
        folder = Path(tempfile.mkdtemp(dir=self.work))
        folder.chmod(0o755)
        return folder

    def load(self, archive: Path, name: str) -> None:
        """Load an archive of `make image`, and give its image a name."""
        loaded = self.docker("load", "--quiet", "--input", shutil.copy(archive, self.work))
        self.docker("tag", loaded.splitlines()[0].removeprefix("Loaded image: "), name)

    def import_root(self, root: chroot.Root) -> None:
        """Import a root folder as an image of the same name."""
        # PostgreSQL's compiler is half of its size.
        omitted = ("--exclude=libLLVM*", "--exclude=libz3*", "--exclude=./usr/share/locale")
        archive = self.work / "root.tar"
        subprocess.run(["tar", *omitted, "-cf", archive, "-C", _need(root), "."], check=True)
        self.docker("import", archive, root.name)

    def build_stand_ins(self, *images: str) -> None:
        """Build images from the stages of the same name in `images/Dockerfile`."""
        for image in images:
            stage = image.partition(":")[0]
            self.docker("build", f"--target={stage}", f"--tag={image}", HERE / "images")


@contextmanager
def running_engine(*options: str | Path) -> Iterator[Engine]:
    """Run dockerd with these options, and without a route to the outside."""
    need_root("Docker")
    cgroups.prepare()
    namespaces = ("--mount", "--net", "--pid", "--ipc", "--uts")
    with ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="precheck-docker-")))
        stack.callback(cgroups.remove, work.name)
        script = ("sh", HERE / "engine.sh", _need(chroot.DOCKER), work, ROOT)
        words = map(str, (*script, f"--cgroup-parent=/{work.name}", *options))
        daemon = stack.enter_context(Daemon("unshare", *namespaces, "--kill-child", *words))
        engine = Engine(daemon, work)
        # The kernel ends all containers together with the first process of the namespace.
        stack.callback(daemon.wait_end)
        stack.callback(os.kill, engine.init, signal.SIGKILL)
        yield engine


def _need(root: chroot.Root) -> Path:
    if not root.folder.exists():
        pytest.skip(f"needs {root.folder}, which `make test SUITE=docker` installs")
    return root.folder
