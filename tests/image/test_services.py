"""The image checks real services with their own protocols. 48 MiB of memory is enough."""

import socket
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.netns import NetworkNamespace
from harness.ports import free_port
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from harness.tls import Authority
from tests.image.containers import LIMIT_BYTES, Container, Image

PASSWORD = "geheim-of-the-image"
PROVEN = "takes writes ("
# The gate also waits for this port. The test opens this port after it has read how much memory the
# gate used.
LAST = "127.0.0.1:9"

Waits = Callable[..., None]


@pytest.fixture
def netns() -> Iterator[NetworkNamespace]:
    """Return a network for the servers and the container. They use its loopback address."""
    with NetworkNamespace() as made:
        yield made


@pytest.fixture
def waits(own_image: Image, root: Path, netns: NetworkNamespace, tmp_path: Path) -> Waits:
    """Return a function that runs the gate, then starts the server and checks that the gate
    opens."""
    secret = tmp_path / "secret"
    secret.write_text(PASSWORD)
    # The user in the container does not own this file.
    secret.chmod(0o444)

    def wait(target: str, start: Callable[[], object], proven: str, **files: Path) -> None:
        mounted = {"/run/secrets/password": secret, **{f"/{n}": p for n, p in files.items()}}
        words = (f"{target}#password-file=/run/secrets/password", LAST, "--timeout", "60s")
        options = {"netns": netns, "files": mounted, "memory": LIMIT_BYTES, "user": 1_234_567_890}
        with Container(own_image, root, tmp_path, *words, **options) as gate:  # type: ignore[arg-type]
            gate.wait_output("refused the connection [refused]")
            start()
            gate.wait_output(proven)
            print(f"{target}: {gate.peak() / (1 << 20):.1f} MiB")
            host, _, port = LAST.rpartition(":")
            with netns.socket(socket.AF_INET, socket.SOCK_STREAM) as listener:
                listener.bind((host, int(port)))
                listener.listen()
                done = gate.wait()
        assert done.status == 0, done

    return wait


def test_mysql(waits: Waits, netns: NetworkNamespace) -> None:
    """The gate logs in to MariaDB."""
    with MariaDB(inside=[netns]) as server:
        server.sql(f"CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'")
        server.stop()
        target = f"mysql://app@{server.place}#role=primary"
        waits(target, server.launch, PROVEN)


@pytest.mark.smoke
def test_postgresql(waits: Waits, netns: NetworkNamespace) -> None:
    """The gate logs in to PostgreSQL with SCRAM-SHA-256 and 4,096 rounds."""
    with PostgreSQL(inside=[netns]) as server:
        server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        server.stop()
        target = f"postgresql://app@{server.address}/postgres#role=primary"
        waits(target, server.start, PROVEN)


def test_redis(waits: Waits, netns: NetworkNamespace) -> None:
    """The gate logs in to Redis with a password."""
    with Redis("--requirepass", PASSWORD, inside=(netns,)) as server:
        server.stop()
        target = f"redis://{server.place}#role=primary"
        waits(target, server.start, PROVEN)


def test_redis_over_tls(waits: Waits, netns: NetworkNamespace, authority: Authority) -> None:
    """The gate logs in to Redis over TLS, and checks the certificate with a mounted CA file."""
    certificate, port = authority.issue(), free_port()
    words = ("--tls-port", str(port), "--tls-auth-clients", "no", "--requirepass", PASSWORD)
    files = ("--tls-cert-file", str(certificate.chain), "--tls-key-file", str(certificate.key))
    with Redis("--port", "0", *words, *files, port=port, inside=(netns,)) as server:
        server.stop()
        target = f"rediss://{server.place}#role=primary#ca=/ca.pem"
        waits(target, server.start, PROVEN, **{"ca.pem": authority.file})
