"""The default image logs in to brokers over TLS, and the extras work in the image `full`.

The containers share this machine's loopback address with the servers.
"""

import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from harness import aws, brokers, clickhouse
from harness.fixtures import Enter
from harness.process import Finished
from harness.sockets import Server
from harness.tls import Authority
from tests.image.containers import FULL_LIMIT_BYTES, LIMIT_BYTES, Container, Image
from tests.protocols.sql.scripted import refuse_login, refuse_service

Check = Callable[..., Finished]


def checker(image: Image, root: Path, scratch: Path, memory: int) -> Check:
    """Return a function that checks a target once. It mounts files and sets variables."""

    def check(target: str, *files: Path, **environment: str) -> Finished:
        with Container(
            *(image, root, scratch, f"{target}#attempt-timeout=25s"),
            entrypoint=["precheck", "check"],
            host_network=True,
            files={str(file): file for file in (*files, Path("/etc/hosts"))},
            environment=environment,
            memory=memory,
        ) as container:
            return container.wait()

    return check


@pytest.fixture
def default(own_image: Image, root: Path, tmp_path: Path) -> Check:
    return checker(own_image, root, tmp_path, LIMIT_BYTES)


@pytest.fixture
def full(full_image: Image, full_root: Path, tmp_path: Path) -> Check:
    return checker(full_image, full_root, tmp_path, FULL_LIMIT_BYTES)


def test_brokers_and_clickhouse(
    default: Check, enter: Enter, authority: Authority, tmp_path: Path
) -> None:
    """The default image logs in to NATS, Mosquitto and ClickHouse over TLS, with 48 MiB."""
    certificate = authority.issue()
    nats = enter(brokers.Nats(tmp_path, brokers.JETSTREAM, brokers.LOGIN, certificate=certificate))
    mqtt = enter(brokers.Mosquitto(tmp_path, certificate=certificate))
    store = enter(clickhouse.ClickHouse(tmp_path, certificate))
    store.wait_until(store.works)
    for target in (
        f"nats://app:{brokers.PASSWORD}@{nats.wait_listening().place}#jetstream",
        f"mqtts://app:{brokers.PASSWORD}@{mqtt.wait_listening().place}",
        f"clickhouse://app:{clickhouse.PASSWORD}@127.0.0.1:{store.https}/default#tls",
    ):
        done = default(f"{target}#ca={authority.file}", authority.file)
        assert done.status == 0, done


@pytest.mark.parametrize(
    ("target", "packages"),
    [
        ("jdbc:sqlserver://127.0.0.1:9", "'service-precheck[sql]' pymssql"),
        ("oracle+oracledb://127.0.0.1:9/shop", "'service-precheck[sql]' oracledb"),
        ("s3s://127.0.0.1:9/uploads#aws-iam", "'service-precheck[aws]'"),
    ],
)
def test_missing_extra(default: Check, target: str, packages: str) -> None:
    """The default image rejects a target that needs an extra, and names both remedies."""
    done = default(target)
    assert done.status == 2, done
    message = " ".join(done.stderr.split())
    assert f"pip install {packages}" in message
    assert "service-precheck:full" in message


def test_sqlalchemy(full: Check, tmp_path: Path) -> None:
    """SQLAlchemy reads a table."""
    file = tmp_path / "shop.db"
    with closing(sqlite3.connect(file)) as database:
        database.execute("CREATE TABLE orders (id)")
    done = full(f"sqlite:///{file}#table=orders", file)
    assert done.status == 0, done


@pytest.mark.smoke
def test_pymssql(full: Check, authority: Authority) -> None:
    """pymssql checks the certificate, sends its login, and reads a scripted refusal."""
    with Server(refuse_login(authority.issue("localhost"))) as server:
        target = f"mssql://app:canary@localhost:{server.port}/shop#ca={authority.file}"
        done = full(target, authority.file)
    assert "auth-refused" in done.stdout + done.stderr, done


def test_oracledb(full: Check) -> None:
    """oracledb requests a service, and reads a scripted refusal."""
    with Server(refuse_service) as server:
        done = full(f"jdbc:oracle:thin:app/canary@//{server.address}/shop")
    assert "no-such-database" in done.stdout + done.stderr, done


def test_botocore(full: Check, enter: Enter, authority: Authority, tmp_path: Path) -> None:
    """botocore exchanges a web identity for keys at a scripted STS."""
    cloud = aws.Cloud(enter, authority, tmp_path)
    done = full(cloud.target, authority.file, cloud.token, **cloud.env)
    assert done.status == 0, done
    assert cloud.sessions() == {aws.SESSION}
