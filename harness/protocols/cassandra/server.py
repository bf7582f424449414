"""Start Apache Cassandra: one node, or several of one cluster.

    with Cassandra() as node:                           # anybody may use it
        node.place; node.stop(); node.start()
    with Cassandra(settings=LOGINS) as node:            # it requires a login
    with Cassandra() as one, Cassandra(seed=one) as two:
    with Cassandra(started=False) as node:              # `node.start()` starts it without waiting

A node serves clients at `place`. The second node of a cluster uses the same ports on 127.0.0.2.
"""

import contextlib
import json
import shutil
import signal
import socket
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Self

import pytest
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_pem_private_key,
)

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need
from tools.servers import debian, maven

if TYPE_CHECKING:
    from types import TracebackType

    from harness.tls import Authority

# With these settings, a node requires a login and checks permissions. It creates the user
# `cassandra`, whose password is `cassandra`.
LOGINS = {
    "authenticator": "PasswordAuthenticator",
    "authorizer": "CassandraAuthorizer",
    "role_manager": "CassandraRoleManager",
    "roles_validity": "0ms",
    "permissions_validity": "0ms",
    "credentials_validity": "0ms",
}
ADMIN = ("cassandra", "cassandra")
# These options make the JVM start fast and use little memory.
JAVA = ("-Xms256m", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
# A node normally waits for the other nodes of its cluster: before it starts, before it creates the
# first user, and before it stops.
SYSTEM = {
    "cassandra.skip_wait_for_gossip_to_settle": 0,
    "cassandra.ring_delay_ms": 1000,
    "cassandra.superuser_setup_delay_ms": 0,
    "cassandra.shutdown_announce_in_ms": 500,
    "cassandra-foreground": "yes",
    "jdk.attach.allowAttachSelf": "true",
}
# Cassandra's own jvm17-server.options contains these.
EXPORTS = (
    *("java.base/jdk.internal.misc", "java.base/jdk.internal.ref", "java.base/sun.nio.ch"),
    *("java.management.rmi/com.sun.jmx.remote.internal.rmi", "java.rmi/sun.rmi.registry"),
    *("java.rmi/sun.rmi.server", "java.sql/java.sql", "java.base/java.lang.ref"),
    "jdk.unsupported/sun.misc",
)
OPENS = (
    *("java.base/java.lang.module", "java.base/jdk.internal.loader", "java.base/jdk.internal.ref"),
    *("java.base/jdk.internal.reflect", "java.base/jdk.internal.math"),
    *("java.base/jdk.internal.module", "java.base/jdk.internal.util.jar"),
    *("jdk.management/com.sun.management.internal", "java.base/sun.nio.ch", "java.base/java.io"),
    *("java.base/java.lang", "java.base/java.util", "java.base/java.nio"),
    *("java.base/java.util.concurrent", "java.base/java.util.concurrent.atomic"),
)
LOGBACK = """<configuration>
<appender name="OUT" class="ch.qos.logback.core.ConsoleAppender">
<encoder><pattern>%-5level %logger{0} - %msg%n</pattern></encoder></appender>
<root level="INFO"><appender-ref ref="OUT"/></root></configuration>
"""


def encryption(authority: Authority) -> dict[str, object]:
    """Return the settings for a second port, which requires TLS: `node.secure_port`."""
    certificate = authority.issue()
    # Cassandra can read a key only in PKCS #8.
    key = load_pem_private_key(certificate.key.read_bytes(), None).private_bytes(
        Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()
    )
    store = authority.folder / "cassandra.pem"
    store.write_bytes(key + certificate.chain.read_bytes())
    factory = "org.apache.cassandra.security.PEMBasedSslContextFactory"
    options = {
        "enabled": True,
        "optional": False,
        "keystore": str(store),
        "ssl_context_factory": {"class_name": factory},
    }
    return {"native_transport_port_ssl": free_port(), "client_encryption_options": options}


class Cassandra(Daemon):
    """A node of a cluster. `settings` go into its `cassandra.yaml`."""

    def __init__(
        self,
        *,
        settings: Mapping[str, object] | None = None,
        seed: Cassandra | None = None,
        started: bool = True,
    ) -> None:
        self._started = started
        self.host = "127.0.0.2" if seed else "127.0.0.1"
        self.port: int = seed.port if seed else free_port()
        self._storage_port: int = seed._storage_port if seed else free_port()
        self.place = f"{self.host}:{self.port}"
        self.folder = Path(tempfile.mkdtemp(prefix="test-cassandra-"))
        self._settings = dict(settings or {})
        self.secure_port = self._settings.get("native_transport_port_ssl")
        libs = maven.folder("cassandra") / "libs"
        if not libs.exists():
            pytest.skip("needs Cassandra (python -m tools.install services)")
        system = SYSTEM | {
            "cassandra.storagedir": self.folder,
            "cassandra.config": f"file://{self.folder}/cassandra.yaml",
            "logback.configurationFile": f"{self.folder}/logback.xml",
        }
        super().__init__(
            need(debian.JAVA, "default-jre-headless"),
            *JAVA,
            *(f"-D{name}={value}" for name, value in system.items()),
            *(f"--add-exports={name}=ALL-UNNAMED" for name in EXPORTS),
            *(f"--add-opens={name}=ALL-UNNAMED" for name in OPENS),
            f"-javaagent:{next(libs.glob('jamm-*.jar'))}",
            *("-cp", f"{libs}/*", "org.apache.cassandra.service.CassandraDaemon"),
        )

    def __enter__(self) -> Self:
        started = self._started
        self._configure()
        with contextlib.ExitStack() as stack:
            stack.push(super().__enter__())
            if started:
                self.wait_until(self.serving, 120)
            stack.pop_all()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # The data is temporary, so do not wait for an orderly stop.
        self.stop(signal.SIGKILL)
        super().__exit__(kind, error, traceback)
        shutil.rmtree(self.folder)

    def start(self) -> None:
        """Start the node, but do not wait for it. To wait, use `wait_until(node.serving)`."""
        if not self._started:
            # `__enter__` calls this method, even if the test wants to start the node later.
            self._started = True
            return
        super().start()

    def serving(self) -> bool:
        """Return True if the node accepts clients. It opens their port last."""
        try:
            socket.create_connection((self.host, self.port), 5).close()
        except OSError:
            return False
        return True

    def _configure(self) -> None:
        seeds = f"127.0.0.1:{self._storage_port}"
        provider = "org.apache.cassandra.locator.SimpleSeedProvider"
        settings = {
            "cluster_name": "test",
            "num_tokens": 16,
            "partitioner": "Murmur3Partitioner",
            "endpoint_snitch": "SimpleSnitch",
            "seed_provider": [{"class_name": provider, "parameters": [{"seeds": seeds}]}],
            "auto_bootstrap": False,
            "listen_address": self.host,
            "rpc_address": self.host,
            "storage_port": self._storage_port,
            "native_transport_port": self.port,
            "commitlog_sync": "periodic",
            "commitlog_sync_period": "10000ms",
            "data_file_directories": [f"{self.folder}/data"],
            **{
                f"{name}_directory": f"{self.folder}/{name}"
                for name in ("commitlog", "saved_caches", "hints", "cdc_raw")
            },
        }
        # A file in JSON is also valid YAML.
        text = json.dumps(settings | self._settings)
        self.folder.joinpath("cassandra.yaml").write_text(text)
        self.folder.joinpath("logback.xml").write_text(LOGBACK)
