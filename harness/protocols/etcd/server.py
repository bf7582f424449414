"""Real etcd members and clusters, in Debian's version (`OLD`) or the newest (`NEW`).

    with EtcdCluster(3) as cluster:
        cluster.members[0].stop()
        cluster.ctl("get", "health")            # etcdctl, etcd's own client, is the oracle

`Etcd(options=(...))` passes options to etcd. With `certificate=`, clients must use TLS. With
`demand=authority`, they also need a certificate that this authority has issued.
"""

import contextlib
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Self

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need, need_cached

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import TracebackType

    from harness.tls import Authority, Certificate

OLD, NEW = "Debian's", "the newest"


def program(which: str) -> str:
    """Return the path of the program `etcd`, in Debian's version or the newest."""
    return need("etcd", "etcd-server") if which == OLD else need_cached("etcd")


class Etcd(Daemon):
    """A member. By default, it is the only member of its cluster. Clients connect to `place`."""

    def __init__(
        self,
        which: str = OLD,
        *,
        name: str = "one",
        options: Sequence[str] = (),
        certificate: Certificate | None = None,
        demand: Authority | None = None,
    ) -> None:
        self.name = name
        self.port, self._peer_port = free_port(), free_port()
        self.place = f"127.0.0.1:{self.port}"
        self.peer = f"{name}=http://127.0.0.1:{self._peer_port}"
        self.folder = Path(tempfile.mkdtemp(prefix="test-etcd-"))
        self._secure = certificate is not None
        client = f"{'https' if self._secure else 'http'}://{self.place}"
        url = self.peer.partition("=")[2]
        words = [program(which), "--name", name, "--data-dir", str(self.folder / "data")]
        words += ["--listen-client-urls", client, "--advertise-client-urls", client]
        words += ["--listen-peer-urls", url, "--initial-advertise-peer-urls", url]
        words += ["--heartbeat-interval", "50", "--election-timeout", "500"]
        words += ["--logger", "zap", "--log-outputs", "stderr", "--bcrypt-cost", "4"]
        if which == NEW:
            words += ["--unsafe-no-fsync"]
        if certificate is not None:
            words += ["--cert-file", str(certificate.chain), "--key-file", str(certificate.key)]
        if demand is not None:
            words += ["--trusted-ca-file", str(demand.file), "--client-cert-auth"]
        self._words = [*words, *options]
        super().__init__(*self._words, "--initial-cluster", self.peer)

    def join(self, peers: str, state: str = "new") -> None:
        """Make the member join the cluster of `peers` when it starts."""
        cluster = ["--initial-cluster", peers, "--initial-cluster-state", state]
        self.argv = (*self._words, *cluster)

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        super().__exit__(kind, error, traceback)
        shutil.rmtree(self.folder)

    def ctl(self, *words: str, timeout: float = 5.0) -> subprocess.CompletedProcess[str]:
        """Run etcdctl, etcd's own client, on this member."""
        return ctl([self.place], *words, timeout=timeout)

    def wait_serving(self) -> Self:
        """Wait until etcd's own client can read a key."""
        self.wait_until(lambda: self.ctl("get", "x").returncode == 0)
        return self

    @property
    def complaints(self) -> list[str]:
        """The warnings and errors in the member's log."""
        quiet = ('"level":"info"', '"level":"debug"')
        return [line for line in self.log.splitlines() if not any(mark in line for mark in quiet)]


class EtcdCluster:
    """A cluster with several members. With `start=False`, the `with` block does not start them."""

    def __init__(self, count: int = 3, which: str = OLD, *, start: bool = True) -> None:
        names = ("one", "two", "three", "four", "five")[:count]
        self.members = [Etcd(which, name=name) for name in names]
        self._start = start
        self._stack = contextlib.ExitStack()

    @property
    def peers(self) -> str:
        """The members, in the format of etcd's option `--initial-cluster`."""
        return ",".join(member.peer for member in self.members)

    @property
    def places(self) -> str:
        """The members' addresses for clients, separated by commas."""
        return ",".join(member.place for member in self.members)

    def __enter__(self) -> Self:
        for member in self.members:
            member.join(self.peers)
            self._stack.enter_context(member)
            if not self._start:
                member.stop()
        if self._start:
            self.members[0].wait_serving()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._stack.close()

    def ctl(self, *words: str, timeout: float = 5.0) -> subprocess.CompletedProcess[str]:
        """Run etcdctl, etcd's own client, on all members."""
        return ctl([member.place for member in self.members], *words, timeout=timeout)

    def leader(self) -> Etcd:
        """Return the member that is the leader."""
        for member in self.members:
            fields = member.ctl("endpoint", "status", "-w", "simple").stdout.split(", ")
            if len(fields) > 4 and fields[4] == "true":
                return member
        raise AssertionError("the cluster has no leader")


def ctl(
    places: Sequence[str], *words: str, timeout: float = 5.0
) -> subprocess.CompletedProcess[str]:
    """Run etcdctl on the members at these addresses."""
    timeouts = [f"--command-timeout={timeout}s", f"--dial-timeout={timeout}s"]
    return subprocess.run(
        [need("etcdctl", "etcd-client"), f"--endpoints={','.join(places)}", *timeouts, *words],
        env={"ETCDCTL_API": "3", "PATH": "/usr/bin:/bin"},
        capture_output=True,
        text=True,
        timeout=timeout + 20,
    )
