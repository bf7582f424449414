"""The environment of a measure: a new cluster, and a DNS server that its nodes use.

CoreDNS forwards queries for names outside the cluster to that server. Without the server, the last
query of each search list would time out. The programs that we compare with the gate would then
retry less often than in a real cluster.
"""

import contextlib
import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import dns.exception
import dns.message
import dns.query

from bench.competitors import Programs
from bench.launch import Failed
from harness.cluster.helpers import ROOT, Cluster
from harness.daemon import Daemon
from harness.netns import inside
from tools.cluster import __main__ as run
from tools.cluster import images
from tools.cluster.settings import BIN, RESOLVER

WAIT4X_IMAGE = f"{images.REGISTRY}/wait4x:1"
# With this configuration, CoreDNS replies that names such as db-0.db.shop do not exist, as the DNS
# root servers do.
UPSTREAM = """.:53 {
    bind %s
    template ANY ANY . {
        rcode NXDOMAIN
        authority ". 86400 IN SOA a.root-servers.net. admin.example. 1 1800 900 604800 86400"
    }
}
"""


class Network:
    """The network namespace of a process, in which programs can run."""

    rank = 10
    new_pids = False

    def __init__(self, pid: int) -> None:
        self.file = f"/proc/{pid}/ns/net"
        self.prefix = ["nsenter", f"--net={self.file}", "--"]


def wait4x_archive(programs: Programs) -> Path:
    """Return the archive of `WAIT4X_IMAGE`, which contains only the static program."""
    files = {"wait4x": (Path(programs.wait4x).read_bytes(), 0o755)}
    return images.archive("wait4x:1", files, ["/wait4x"])


@contextlib.contextmanager
def running_cluster() -> Iterator[Cluster]:
    """Start a cluster. Stop it at the end, even after an error."""
    if not (ROOT / "dist" / "image" / "index.json").exists():
        raise Failed("the gate's image is missing; build it with `make image`")
    try:
        if run.up(owner=os.getpid()) != 0:
            raise Failed("the cluster did not start")
        cluster = Cluster()
        with upstream(Network(cluster.first)):
            yield cluster
    finally:
        run.down()


@contextlib.contextmanager
def upstream(network: Network) -> Iterator[None]:
    """Run the nodes' DNS server, which replies that no name exists."""
    with tempfile.TemporaryDirectory(prefix="bench-upstream-") as work:
        corefile = Path(work, "Corefile")
        corefile.write_text(UPSTREAM % RESOLVER)
        address = ["ip", "address", "add", f"{RESOLVER}/32", "dev", "nodes"]
        subprocess.run([*network.prefix, *address], check=True)
        with Daemon(str(BIN / "coredns"), "-conf", str(corefile), inside=[network]) as daemon:
            daemon.wait_until(lambda: answers(network, RESOLVER))
            yield


def answers(network: Network, server: str) -> bool:
    """Return whether a DNS server replies to a query from this network."""
    question = dns.message.make_query("alive.invalid.", "A")
    try:
        inside(network.file, lambda: dns.query.udp(question, server, 0.5))
    except dns.exception.DNSException, OSError:
        return False
    return True
