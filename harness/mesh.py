"""A pod in a service mesh: a proxy intercepts each connection that leaves the pod.

    with Mesh() as mesh, Server(hang, host=SERVER, place=mesh.network) as server:
        mesh.pod.inside(lambda: probe(server.address, Shared()))

`mesh.pod` and `mesh.network` are `NetworkNamespace`s, joined by a cable. The network has the
addresses `SERVER`, `SERVER6` and `SILENT`, and drops all packets to `SILENT`.

As in Istio, nftables redirects the pod's connections to port 15001. There, HAProxy accepts them and
connects to the original destination. If that is not possible within 3 s, HAProxy closes the
connection. Until `mesh.start_proxy()`, nothing listens on port 15001. The pod's connections to the
port `EXCLUDED` bypass the proxy.

HAProxy cannot find the original destination of an IPv6 connection. So it always connects to the
port `PORT6` of `SERVER6`.

`Mesh(redirected=False)` has the same two networks, but no mesh.
"""

import contextlib
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Self

from harness.daemon import Daemon
from harness.netns import NetworkNamespace
from harness.process import need

if TYPE_CHECKING:
    from types import TracebackType

SERVER, SERVER6, SILENT = "10.60.0.1", "fd00:60::1", "10.60.0.2"
EXCLUDED, PORT6 = 9042, 9006
PROXY_PORT, PROXY_USER = 15001, 1337
CABLE = """
link add eth0 netns {pod} type veth peer name eth0 netns {network}
"""
POD = """
addr add 10.61.0.2/24 dev eth0
addr add fd00:61::2/64 dev eth0 nodad
link set eth0 up
route add default via 10.61.0.1
route add ::/0 via fd00:61::1
"""
NETWORK = """
addr add 10.61.0.1/24 dev eth0
addr add fd00:61::1/64 dev eth0 nodad
link set eth0 up
"""
REDIRECT = f"""
add table inet mesh
add chain inet mesh output {{ type nat hook output priority -100; policy accept; }}
add rule inet mesh output meta skuid {PROXY_USER} return
add rule inet mesh output oif lo return
add rule inet mesh output tcp dport {EXCLUDED} return
add rule inet mesh output meta l4proto tcp redirect to :{PROXY_PORT}
"""
HAPROXY = f"""
global
    maxconn 100
defaults
    mode tcp
    retries 0
    timeout connect 3s
    timeout client 1h
    timeout server 1h
listen mesh
    bind 0.0.0.0:{PROXY_PORT}
    server original 0.0.0.0:0
listen mesh6
    bind :::{PROXY_PORT} v6only
    server fixed [{SERVER6}]:{PORT6}
"""


class Mesh:
    """A pod in a service mesh. See the module's docstring."""

    def __init__(self, *, redirected: bool = True) -> None:
        self.pod = NetworkNamespace()
        self.network = NetworkNamespace(SERVER, SERVER6, SILENT)
        self._redirected = redirected
        self._exit = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            for netns in (self.pod, self.network):
                stack.enter_context(netns)
            _run("ip", CABLE.format(pod=self.pod.name, network=self.network.name))
            _run("ip", POD, self.pod)
            _run("ip", NETWORK, self.network)
            self.network.drop(SILENT)
            if self._redirected:
                _run("nft", REDIRECT, self.pod)
            self._exit = stack.pop_all()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._exit.close()

    def start_proxy(self) -> None:
        """Start HAProxy, and wait until it listens."""
        folder = Path(self._exit.enter_context(tempfile.TemporaryDirectory(prefix="test-mesh-")))
        folder.chmod(0o755)
        (folder / "haproxy.cfg").write_text(HAPROXY)
        user = (f"--reuid={PROXY_USER}", f"--regid={PROXY_USER}", "--clear-groups")
        # HAProxy does not start in a folder that its user must not read, such as a checkout in
        # /root.
        words = ("--chdir=/", "setpriv", *user, need("haproxy", "haproxy"), "-db", "-f")
        config = str(folder / "haproxy.cfg")
        proxy = self._exit.enter_context(Daemon("env", *words, config, inside=[self.pod]))
        listeners = Path("/proc/thread-self/net/tcp6")
        proxy.wait_until(lambda: f":{PROXY_PORT:04X} " in self.pod.inside(listeners.read_text))


def _run(program: str, lines: str, netns: NetworkNamespace | None = None) -> None:
    """Run `ip` or `nft` with these lines as its input, in a network."""
    batch = {"ip": ("-batch", "-"), "nft": ("-f", "-")}[program]
    prefix = [] if netns is None else netns.prefix
    path = need(program, {"ip": "iproute2", "nft": "nftables"}[program])
    subprocess.run([*prefix, path, *batch], input=lines.encode(), check=True)
