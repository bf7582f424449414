"""Start Elasticsearch (5.6, 7.17 or 8.19) or OpenSearch 2.19, each node with its own data.

    with OpenSearch() as node:
        node.request("PUT", "/orders", {"settings": {"number_of_replicas": 1}})  # status and reply
        node.place, node.log, node.version

`stop()` shuts the node down, and `kill()` sends SIGKILL. `start()` starts it again and waits for
it, and `launch()` does not wait. Settings such as `"node.name=two"` override the defaults. With
`awaited=False`, the `with` block does not wait for the start.
"""

import contextlib
import hashlib
import http.client
import json
import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import pytest

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need
from tools.servers import debian, maven
from tools.servers.paths import cache

if TYPE_CHECKING:
    from types import TracebackType

# These options make the JVM start fast and use little memory.
JAVA = ("-Xms128m", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto")
# Servers normally log at the level INFO. Without a configuration, log4j would log only errors.
LOG = "-Dlog4j2.level=INFO"
# These components log messages about memory, disks and delays, which differ from machine to
# machine.
MACHINE = ("JvmGcMonitorService", "DiskThresholdMonitor", "ThreadPool")


class Node:
    """A node of Elasticsearch or OpenSearch."""

    product = ""
    transport_setting = "transport.port"

    def __init__(self, *settings: str, awaited: bool = True) -> None:
        self._settings = settings
        self._awaited = awaited

    def __enter__(self) -> Self:
        self.port, self.transport_port = free_port(), free_port()
        self.folder = Path(tempfile.mkdtemp(prefix="test-es-"))
        try:
            self._daemon = Daemon(*self._argv()).__enter__()
        except BaseException:
            shutil.rmtree(self.folder)
            raise
        try:
            if self._awaited:
                self.wait()
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # The data is temporary, so do not wait for an orderly stop.
        self._daemon.stop(signal.SIGKILL)
        self._daemon.__exit__(kind, error, traceback)
        shutil.rmtree(self.folder)

    def _argv(self) -> list[str]:
        raise NotImplementedError

    def _all_settings(self, *own: str) -> list[str]:
        """Return the settings of a cluster with one node.

        If a setting appears twice, the later one counts.
        """
        settings = [
            *("cluster.name=bed", "node.name=one", "network.host=127.0.0.1"),
            *(f"http.port={self.port}", f"{self.transport_setting}={self.transport_port}"),
            # One test blocks writes in the same way as a server whose disk is full. By default, the
            # server removes such a block after 30 s.
            *("cluster.info.update.interval=1h", "discovery.type=single-node"),
            # Otherwise, a node assigns no shards on a machine whose disk is nearly full.
            "cluster.routing.allocation.disk.threshold_enabled=false",
            f"path.repo={self.folder}/snapshots",
            *(*own, *self._settings),
        ]
        values = dict(setting.split("=", 1) for setting in settings)
        return [f"{name}={value}" for name, value in values.items()]

    @property
    def place(self) -> str:
        """The node's address as `host:port`."""
        return f"127.0.0.1:{self.port}"

    @property
    def daemon(self) -> Daemon:
        """The node's process."""
        return self._daemon

    @property
    def log(self) -> str:
        """Everything that the node has logged."""
        return self._daemon.log

    def log_since(self, since: int) -> list[str]:
        """Return the lines that the node has logged since position `since`.

        Leave out the components in `MACHINE`.
        """
        return [
            line for line in self.log[since:].splitlines() if not any(x in line for x in MACHINE)
        ]

    def request(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        """Send a request. Return the reply's status and its JSON. Raises OSError, HTTPException."""
        with contextlib.closing(self._connection()) as connection:
            data = None if body is None else json.dumps(body)
            headers = {"Content-Type": "application/json"} if data else {}
            connection.request(method, path, data, headers)
            response = connection.getresponse()
            reply = response.read()
            return response.status, json.loads(reply) if reply else None

    def _connection(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)

    def wait(self, *statuses: str) -> None:
        """Wait until the cluster has one of these statuses. The default is yellow or green."""
        accepted = statuses or ("yellow", "green")
        self._daemon.wait_until(lambda: self.health() in accepted, 90)

    def health(self) -> str:
        """Return the status of the cluster, or an empty text if the node does not reply."""
        try:
            status, reply = self.request("GET", "/_cluster/health")
        except OSError, http.client.HTTPException:
            return ""
        return str(reply["status"]) if status == 200 else ""

    def launch(self) -> None:
        """Start the node again without waiting for it."""
        self._daemon.start()

    def start(self) -> None:
        """Start the node again and wait for it."""
        self.launch()
        self.wait()

    def stop(self) -> None:
        """Stop the node in an orderly way."""
        self._daemon.stop()

    def kill(self) -> None:
        """Kill the node with SIGKILL, and wait until its process has ended."""
        self._daemon.stop(signal.SIGKILL)

    @property
    def version(self) -> str:
        """Return the name and version of the product, in the format of `TESTED_SERVERS`."""
        (node,) = self.request("GET", "/_nodes?filter_path=nodes.*.version")[1]["nodes"].values()
        return f"{self.product} {node['version']}"


class Elasticsearch5(Node):
    """Elasticsearch 5.6, started from its archive.

    It refuses to run as root, so it runs as `nobody`.
    """

    product = "Elasticsearch"
    transport_setting = "transport.tcp.port"

    def _argv(self) -> list[str]:
        java, archive = need(debian.JAVA, "default-jre-headless"), installed("elasticsearch")
        for part in ("lib", "modules", "config"):
            shutil.copytree(archive / part, self.folder / part)
        (self.folder / "plugins").mkdir()
        words = []
        if os.geteuid() == 0:
            words = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
            words += ["--pdeathsig", "KILL"]
            for path in (self.folder, *self.folder.rglob("*")):
                shutil.chown(path, "nobody", "nogroup")
        return [
            *(*words, java, *JAVA, f"-Des.path.home={self.folder}", "-cp", f"{self.folder}/lib/*"),
            "org.elasticsearch.bootstrap.Elasticsearch",
            *(f"-E{setting}" for setting in self._all_settings()),
        ]


class OpenSearch(Node):
    """OpenSearch 2.19 from its jars, started by `OpenSearchNode.java`."""

    product = "OpenSearch"
    server = "opensearch"
    launcher = "OpenSearchNode"
    # Every node loads the plugin for HTTP. These plugins are loaded as well.
    plugins: tuple[str, ...] = ()
    own: tuple[str, ...] = ("transport.type=netty4", "http.type=netty4")

    def _argv(self) -> list[str]:
        self._configure(self.folder / "config")
        settings = self._all_settings(*self.own, "node.store.allow_mmap=false")
        source = Path(__file__).with_name(f"{self.launcher}.java").read_text()
        launcher = _compile(self.launcher, self._adapt(source), self.server)
        return [
            *(need(debian.JAVA, "default-jre-headless"), *JAVA, LOG),
            *("-cp", f"{launcher}:{self._jars()}", self.launcher),
            *(str(self.folder), *self.plugins, *settings),
        ]

    def _jars(self) -> str:
        return f"{installed(self.server)}/libs/*"

    def _adapt(self, source: str) -> str:
        return source

    def _configure(self, folder: Path) -> None:
        folder.mkdir()


class Elasticsearch7(OpenSearch):
    """Elasticsearch 7.17. It starts in the same way as OpenSearch, which is a fork of it."""

    product = "Elasticsearch"
    server = "elasticsearch7"

    def _adapt(self, source: str) -> str:
        return source.replace("org.opensearch", "org.elasticsearch")


class Elasticsearch8(OpenSearch):
    """Elasticsearch 8.19, which loads its plugins from folders."""

    product = "Elasticsearch"
    server = "elasticsearch8"
    launcher = "ElasticsearchNode"

    def _jars(self) -> str:
        own, module = self.folder / "lib", self.folder / "modules" / "transport-netty4"
        for folder in (own, module):
            folder.mkdir(parents=True)
        for jar in (installed(self.server) / "libs").iterdir():
            # No jar may be both in the server's folder and in a module's folder.
            of_module = jar.name.startswith(("netty-", "transport-netty4-"))
            ((module if of_module else own) / jar.name).symlink_to(jar)
        version = maven.version(self.server)
        (module / "plugin-descriptor.properties").write_text(
            f"name={module.name}\ndescription=HTTP\njava.version=17\n"
            f"version={version}\nelasticsearch.version={version}\n"
            "classname=org.elasticsearch.transport.netty4.Netty4Plugin\n"
        )
        return f"{own}/*"


def installed(server: str) -> Path:
    """Return the folder in which a server is installed. Skip the test if there is none."""
    folder = maven.folder(server)
    if not folder.exists():
        pytest.skip(f"needs {server} (python -m tools.install services)")
    return folder


def _compile(name: str, source: str, server: str) -> Path:
    """Compile the program that starts a server, unless it is in the cache. Return its folder."""
    jars = f"{installed(server)}/libs/*"
    digest = hashlib.sha256(f"{source}{jars}".encode()).hexdigest()[:16]
    folder = cache() / "launchers" / digest
    if not folder.exists():
        javac = need(debian.JAVAC, "default-jdk-headless")
        folder.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder.parent) as work:
            file, made = Path(work, f"{name}.java"), Path(work, "made")
            file.write_text(source)
            words = [javac, "-d", str(made), "-cp", jars, str(file)]
            done = subprocess.run(words, capture_output=True, text=True, stdin=subprocess.DEVNULL)
            assert done.returncode == 0, done.stderr
            # Another process may have compiled the program in the meantime.
            with contextlib.suppress(OSError):
                made.rename(folder)
    return folder
