"""Certificates without a subject alternative name (SAN), which contain the server's name only as
their common name (CN).

Some clients accept such a certificate and others do not. The gate decides as the usual clients of
each protocol do, so these tests ask the clients themselves. `mysql/real/test_logins.py` has such a
test for MySQL.
"""

import contextlib
import queue
import ssl
import subprocess
from collections.abc import Callable

import pika
import pymongo
import pytest
import redis
import requests
from redis.backoff import NoBackoff
from redis.retry import Retry

from harness.attempts import Ask
from harness.fixtures import Enter
from harness.process import need
from harness.protocols.kafka.driver import Driver
from harness.sockets import Connection, Server
from harness.tls import TLS, Authority
from tests.protocols.cassandra.driver import Driver as CassandraDriver


def accepts(
    client: Callable[[int], object], secured: TLS, enter: Enter, *, asks_first: bool
) -> bool:
    """Return True if a client sends a request after the TLS handshake.

    With `asks_first`, the client first asks whether the server supports TLS, as in PostgreSQL's
    protocol.
    """
    requests_sent: queue.Queue[bool] = queue.Queue()

    def behaviour(connection: Connection) -> None:
        if asks_first:
            connection.read_exactly(8)
            connection.write(b"S")
        requests_sent.put(secured.accept(connection) and bool(connection.read()))

    # Nobody answers the request, so every client fails in the end.
    with contextlib.suppress(Exception):
        client(enter(Server(behaviour)).port)
    return requests_sent.get(timeout=20)


def program(name: str, package: str, *words: str) -> Callable[[int, str], object]:
    """Return a function that runs a command-line client."""

    def run(port: int, ca: str) -> object:
        command = [need(name, package), *(word.format(port=port, ca=ca) for word in words)]
        return subprocess.run(command, capture_output=True, timeout=30)

    return run


def amqp(port: int, ca: str) -> object:
    context = ssl.create_default_context(cafile=ca)
    secure = pika.SSLOptions(context, "localhost")
    return pika.BlockingConnection(pika.ConnectionParameters("localhost", port, ssl_options=secure))


def rediss(port: int, ca: str) -> object:
    retry = Retry(NoBackoff(), 0)
    return redis.Redis("localhost", port, ssl=True, ssl_ca_certs=ca, retry=retry).ping()


def mongodb(port: int, ca: str) -> object:
    uri = f"mongodb://localhost:{port}/?tls=true&tlsCAFile={ca}&serverSelectionTimeoutMS=500"
    client: pymongo.MongoClient[dict[str, object]]
    with pymongo.MongoClient(uri) as client:
        return client.admin.command("ping")


def kafka(port: int, ca: str) -> object:
    with Driver() as driver:
        options = {"security_protocol": "SSL", "ssl_cafile": ca}
        return driver.works(f"localhost:{port}", seconds=1, options=options)


def cassandra(port: int, ca: str) -> object:
    with CassandraDriver() as driver:
        return driver.works(f"localhost:{port}", ca=ca)


ETCDCTL = program(
    *("etcdctl", "etcd-client", "--endpoints=https://localhost:{port}", "--cacert={ca}"),
    *("--command-timeout=1s", "get", "x"),
)
CLIENTS: dict[str, Callable[[int, str], object]] = {
    "https": lambda port, ca: requests.get(f"https://localhost:{port}", verify=ca, timeout=5),
    "etcd": ETCDCTL,
    # etcdctl is a gRPC client, too.
    "grpcs": ETCDCTL,
    "postgresql": program(
        *("psql", "postgresql-client"),
        "host=localhost port={port} sslmode=verify-full sslrootcert={ca} user=app",
    ),
    "rediss": rediss,
    "amqps": amqp,
    "mongodb": mongodb,
    "kafka": kafka,
    "cassandra": cassandra,
}


@pytest.mark.parametrize("scheme", CLIENTS)
def test_the_gate_decides_as_the_client_does(
    scheme: str, enter: Enter, authority: Authority, ask: Ask
) -> None:
    """The gate accepts a certificate without a SAN only if a usual client of the protocol accepts
    it."""
    secured = TLS(authority.issue_without_san("localhost"), alpn=("h2", "http/1.1"))
    ca = str(authority.file)
    verdicts = []

    def gate(port: int) -> None:
        verdicts.append(ask(f"{scheme}://localhost:{port}#ca={ca}"))

    asks_first = scheme == "postgresql"
    accepted = accepts(
        lambda port: CLIENTS[scheme](port, ca), secured, enter, asks_first=asks_first
    )
    assert accepts(gate, secured, enter, asks_first=asks_first) == accepted
    assert (verdicts[0].cause == "tls-name") != accepted


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_the_message_names_the_defect(
    version: ssl.TLSVersion, enter: Enter, authority: Authority, ask: Ask
) -> None:
    """The message does not claim that the certificate is for another name."""
    secured = TLS(authority.issue_without_san("localhost"), maximum=version)
    server = enter(Server(lambda _: None, tls=secured))
    for host in ("localhost", "127.0.0.1"):
        verdict = ask(f"tls://{host}:{server.port}#ca={authority.file}")
        assert verdict.cause == "tls-name"
        assert verdict.seen == (
            f"the certificate of {server.address} has no subject alternative names (SAN), "
            "only the common name localhost"
        )
        assert f"a certificate with the SAN {host}" in verdict.hint
