"""Start Apache Kafka in KRaft mode: one broker or a small cluster, with any number of listeners.

    with Kafka() as kafka:                              # one broker, which is also the controller
        kafka.place; kafka.create("orders", 3); kafka.stop(); kafka.start()
    with Kafka(2, {"PLAIN": "PLAINTEXT", "IN": "SASL_PLAINTEXT"}, settings) as kafka:
        kafka.where("IN", 2); kafka.stop(2, SIGKILL); kafka.begin(2); kafka.wait(2)

Node 1 is both the controller and a broker. The other nodes are only brokers. Brokers connect to
each other through the first listener. Clients of that listener have all permissions. To change an
advertised address, set `advertised["IN", 2] = "nowhere.invalid:1"` before the start. If a broker is
killed, the cluster notices it after three seconds.
"""

import contextlib
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import pytest

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need
from harness.protocols.kafka.driver import kafka
from tools.servers import maven

if TYPE_CHECKING:
    from types import TracebackType

    from harness.tls import Certificate

# These options make the JVM start fast and use little memory.
JAVA = ("-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
CONTROLLER = "CONTROLLER"
STARTED = "Kafka Server started"


class Kafka:
    """A cluster of Kafka brokers. With `started=False`, the `with` block does not start them."""

    def __init__(
        self,
        brokers: int = 1,
        listeners: Mapping[str, str] | None = None,
        settings: Mapping[str, object] | None = None,
        *,
        started: bool = True,
    ) -> None:
        self.nodes = range(1, brokers + 1)
        self.listeners = dict(listeners or {"PLAINTEXT": "PLAINTEXT"})
        self.advertised: dict[tuple[str, int], str] = {}
        self.controller = f"127.0.0.1:{free_port()}"
        self._ports = {(name, node): free_port() for name in self.listeners for node in self.nodes}
        self._settings = dict(settings or {})
        self._started = started
        self._begun = dict.fromkeys(self.nodes, 0)

    @property
    def place(self) -> str:
        """The address (`host:port`) of the first listener on node 1."""
        return self.where(next(iter(self.listeners)))

    @property
    def port(self) -> int:
        """The port of the first listener on node 1."""
        return int(self.place.rpartition(":")[2])

    def where(self, listener: str, node: int = 1) -> str:
        """Return the address at which a broker listens.

        The address that it advertises may be different.
        """
        return f"127.0.0.1:{self._ports[listener, node]}"

    def __enter__(self) -> Self:
        jars = maven.folder("kafka") / "libs"
        if not jars.exists():
            pytest.skip("needs Kafka (python -m tools.install services)")
        java = need("java", "default-jre-headless")
        self.folder = Path(tempfile.mkdtemp(prefix="test-kafka-"))
        # Kafka loads the keys of an identity provider only from URLs on this list.
        keys = self._settings.get("sasl.oauthbearer.jwks.endpoint.url", "")
        options = (*JAVA, f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={keys}")
        self._daemons = {}
        for node in self.nodes:
            self._format(node)
            words = [java, *options, "-cp", f"{jars}/*", "kafka.Kafka", str(self._properties(node))]
            self._daemons[node] = Daemon(*words)
        self._stack = contextlib.ExitStack()
        self._stack.callback(shutil.rmtree, self.folder)
        if self._started:
            for node in self.nodes:
                self.begin(node)
            for node in self.nodes:
                self.wait(node)
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # The data is temporary, so do not wait the seconds that an orderly stop takes.
        for node in self.nodes:
            if self._begun[node]:
                self.stop(node, signal.SIGKILL)
        self._stack.close()

    def begin(self, node: int = 1) -> None:
        """Start a node without waiting for it."""
        daemon = self._daemons[node]
        if self._begun[node]:
            daemon.start()
        else:
            self._stack.enter_context(daemon)
        self._begun[node] += 1

    def wait(self, node: int = 1) -> None:
        """Wait until a node has started."""
        daemon = self._daemons[node]
        daemon.wait_until(lambda: daemon.log.count(STARTED) >= self._begun[node], 60)

    def start(self, node: int = 1) -> None:
        """Start a node and wait for it."""
        self.begin(node)
        self.wait(node)

    def stop(self, node: int = 1, number: int = signal.SIGTERM) -> None:
        """Stop a node with the signal `number`."""
        self._daemons[node].stop(number)

    def pause(self, node: int = 1) -> None:
        """Freeze a node, which then accepts connections but does not reply."""
        self._daemons[node].pause()

    def resume(self, node: int = 1) -> None:
        """Let a frozen node continue."""
        self._daemons[node].resume()

    def account(self, user: str, password: str, *mechanisms: str) -> None:
        """Create an account for SCRAM-SHA-256, SCRAM-SHA-512 or both."""
        kinds = [kafka.admin.ScramMechanism[name.replace("-", "_")] for name in mechanisms]
        wanted = [kafka.admin.UserScramCredentialUpsertion(user, kind, password) for kind in kinds]
        with self.admin() as admin:
            for credential in wanted:
                assert admin.alter_user_scram_credentials([credential]) == {user: None}

    def allow(self, user: str, operation: str, topic: str) -> None:
        """Give a user the permission for an operation on a topic, such as DESCRIBE or WRITE."""
        of = kafka.admin
        where = of.ResourcePattern(of.ResourceType.TOPIC, topic)
        right = of.ACL(
            f"User:{user}", "*", of.ACLOperation[operation], of.ACLPermissionType.ALLOW, where
        )
        with self.admin() as admin:
            assert not admin.create_acls([right])["failed"]

    def wait_complete(self, timeout: float = 30) -> None:
        """Wait until all brokers have joined and all replicas are in sync."""
        end = time.monotonic() + timeout
        with self.admin() as admin:
            while not self._is_complete(admin):
                assert time.monotonic() < end, (
                    f"not complete within {timeout} s: {self.log()[-4000:]}"
                )
                time.sleep(0.05)

    def _is_complete(self, admin: Any) -> bool:  # noqa: ANN401 the driver has no types
        partitions = [
            partition for topic in admin.describe_topics() for partition in topic["partitions"]
        ]
        return len(admin.describe_cluster()["brokers"]) == len(self.nodes) and all(
            len(partition["isr_nodes"]) == len(partition["replica_nodes"])
            for partition in partitions
        )

    def log(self, node: int = 1) -> str:
        """Return everything that a node has logged."""
        return self._daemons[node].log

    @contextlib.contextmanager
    def admin(self) -> Iterator[Any]:
        """Open the driver's admin client."""
        client = kafka.KafkaAdminClient(bootstrap_servers=self.place)
        try:
            yield client
        finally:
            client.close()

    def create(
        self,
        topic: str,
        partitions: int = 1,
        replicas: int = 1,
        settings: Mapping[str, str] | None = None,
    ) -> None:
        """Create a topic and wait until each partition has a leader."""
        wanted = {
            "num_partitions": partitions,
            "replication_factor": replicas,
            "configs": dict(settings or {}),
        }
        with self.admin() as admin:
            admin.create_topics({topic: wanted}, wait_for_metadata=True)

    def create_on(self, topic: str, *replicas: int) -> None:
        """Create a topic with one partition and its replicas on these brokers."""
        with self.admin() as admin:
            admin.create_topics({topic: {"assignments": {0: [*replicas]}}}, wait_for_metadata=True)

    def _format(self, node: int) -> None:
        """Write the files that the command `kafka-storage format` would write, without starting a
        JVM."""
        folder = self.folder / str(node)
        folder.mkdir()
        # Kafka requires ids that are 16 bytes in base64.
        identity = f"service-precheck-{node:03}-A"
        lines = ("version=1", "cluster.id=service-precheck-bed-A", f"node.id={node}")
        text = "\n".join((*lines, f"directory.id={identity}")) + "\n"
        folder.joinpath("meta.properties").write_text(text)

    def _properties(self, node: int) -> Path:
        own = {name: self.where(name, node) for name in self.listeners}
        advertised = {name: self.advertised.get((name, node), at) for name, at in own.items()}
        kinds = {CONTROLLER: "PLAINTEXT"} | self.listeners
        controller = {CONTROLLER: self.controller} if node == 1 else {}
        properties: dict[str, object] = {
            "process.roles": "broker,controller" if node == 1 else "broker",
            "node.id": node,
            "controller.quorum.voters": f"1@{self.controller}",
            "controller.listener.names": CONTROLLER,
            "listeners": _joined(own | controller, "://"),
            "advertised.listeners": _joined(advertised, "://"),
            "listener.security.protocol.map": _joined(kinds, ":"),
            "inter.broker.listener.name": next(iter(self.listeners)),
            "log.dirs": self.folder / str(node),
            "offsets.topic.num.partitions": 1,
            "offsets.topic.replication.factor": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
            "group.initial.rebalance.delay.ms": 0,
            "auto.create.topics.enable": "true",
            "broker.session.timeout.ms": 3000,
            "broker.heartbeat.interval.ms": 500,
            "replica.lag.time.max.ms": 2000,
            "num.io.threads": 2,
            "num.network.threads": 1,
            "log.cleaner.enable": "false",
        }
        lines = [f"{name}={value}" for name, value in (properties | self._settings).items()]
        path = self.folder / f"{node}.properties"
        path.write_text("\n".join(lines) + "\n")
        return path


def _joined(pairs: Mapping[str, str], separator: str) -> str:
    return ",".join(f"{name}{separator}{value}" for name, value in pairs.items())


def accepts(place: str) -> bool:
    """Return True if a server accepts connections at this address."""
    host, _, port = place.rpartition(":")
    try:
        socket.create_connection((host, int(port)), 5).close()
    except OSError:
        return False
    return True


def keystore(certificate: Certificate, folder: Path) -> Path:
    """Write a certificate and its key to one PEM file. Kafka needs the key in PKCS #8."""
    command = [need("openssl", "openssl"), "pkcs8", "-topk8", "-nocrypt", "-in"]
    command.append(str(certificate.key))
    key = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    path = folder / f"kafka-{certificate.key.name}"
    path.write_text(key + certificate.chain.read_text())
    return path
