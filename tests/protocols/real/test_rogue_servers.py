"""A rogue server gets the password from the gate only if it also gets it from the real driver."""

import os
import ssl
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest
import redis

from harness.protocols.postgresql.server import works
from harness.sockets import Server
from harness.tls import TLS, Authority
from service_precheck import UsageError, check
from tests.protocols import rogue_servers
from tests.protocols.databases import java, sqlalchemy_works
from tests.protocols.rogue_servers import PASSWORD, got_password
from tools.servers.paths import cache

LOGIN = f"app:{PASSWORD}@ADDRESS"
Leaks = Callable[[Callable[[str], object], str, str], bool]


@pytest.fixture
def leaks(authority: Authority, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Leaks]:
    """A function that returns True if a client gives the password in a URL to a rogue server.

    The server has only TLS 1.2, and its certificate does not come from `authority`.
    """
    # The drivers for Java stay in the real home.
    monkeypatch.setenv("XDG_CACHE_HOME", str(cache().parent))
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in [name for name in os.environ if name.startswith("PG")]:
        monkeypatch.delenv(name)

    def try_client(client: Callable[[str], object], protocol: str, url: str) -> bool:
        tls = TLS(untrusted.issue(), maximum=ssl.TLSVersion.TLSv1_2)
        with Server(partial(getattr(rogue_servers, protocol), tls)) as server:
            client(url.replace("ADDRESS", server.address).format(ca=authority.file))
        return got_password(server)

    with Authority() as untrusted:
        yield try_client


def gate(url: str) -> None:
    with suppress(UsageError):
        assert not check(f"{url}#attempt-timeout=30s").ready


def redis_py(url: str) -> None:
    with suppress(redis.RedisError), redis.Redis.from_url(url) as client:
        client.ping()


@pytest.mark.parametrize(
    ("query", "variable", "expected"),
    [
        ("", "", True),
        ("sslmode=require", "", True),
        ("sslmode=require&channel_binding=require", "", False),
        ("require_auth=scram-sha-256", "", False),
        ("require_auth=!password", "", False),
        ("require_auth=password,md5", "", True),
        ("gssencmode=require", "", False),
        ("sslmode=require&ssl_min_protocol_version=TLSv1.3", "", False),
        ("", "PGSSLMODE=verify-full", False),
        ("sslmode=require", "PGSSLMODE=verify-full", True),
        ("sslmode=require", "PGSSLROOTCERT={ca}", False),
        ("sslmode=require", "PGSSLMINPROTOCOLVERSION=TLSv1.3", False),
        ("", "PGSSLROOTCERT=system", False),
        ("", "PGCHANNELBINDING=require", False),
        ("channel_binding=disable", "PGCHANNELBINDING=require", True),
        ("", "PGREQUIREAUTH=scram-sha-256", False),
        ("", "PGGSSENCMODE=require", False),
    ],
)
def test_libpq(
    query: str,
    variable: str,
    expected: bool,
    leaks: Leaks,
    authority: Authority,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Parameters and variables protect the password as they do in libpq."""
    if variable:
        name, _, value = variable.partition("=")
        monkeypatch.setenv(name, value.format(ca=authority.file))
    url = f"postgresql://{LOGIN}/shop?{query}".removesuffix("?")
    assert leaks(partial(works, timeout=30), "postgresql", url) == expected
    assert leaks(gate, "postgresql", url) == expected


def test_default_ca_file(leaks: Leaks, authority: Authority, tmp_path: Path) -> None:
    """If libpq's default CA file exists, `sslmode=require` checks the certificate."""
    (tmp_path / ".postgresql").mkdir()
    (tmp_path / ".postgresql/root.crt").symlink_to(authority.file)
    url = f"postgresql://{LOGIN}/shop?sslmode=require"
    assert not leaks(works, "postgresql", url)
    assert not leaks(gate, "postgresql", url)


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("charset=utf8", True),
        ("ssl_ca={ca}", False),
        ("ssl_capath={ca.parent}", False),
        ("ssl_verify_cert=true", False),
        ("ssl_cipher=AES256-SHA", False),
    ],
)
def test_pymysql(query: str, expected: bool, leaks: Leaks) -> None:
    """Parameters protect the password as they do in PyMySQL."""
    url = f"mysql+pymysql://{LOGIN}/?{query}"
    assert leaks(sqlalchemy_works, "mysql", url) == leaks(gate, "mysql", url) == expected


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("ssl_cert_reqs=none", True),
        ("ssl_cert_reqs=optional", False),
        ("ssl_ca_certs={ca}", False),
        ("ssl_cert_reqs=none&ssl_ciphers=AES256-SHA", False),
    ],
)
def test_redis_py(query: str, expected: bool, leaks: Leaks) -> None:
    """Parameters protect the password as they do in redis-py."""
    url = f"rediss://{LOGIN}?{query}"
    assert leaks(redis_py, "redis", url) == leaks(gate, "redis", url) == expected


@pytest.mark.parametrize(
    ("protocol", "query", "expected"),
    [
        ("postgresql", "sslmode=require", True),
        (
            "postgresql",
            "sslmode=require&sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory",
            False,
        ),
        ("mysql", "sslMode=REQUIRED", True),
        ("mysql", "sslMode=REQUIRED&tlsVersions=TLSv1.3", False),
        ("mysql", "useSSL=false", False),
        ("mysql", "useSSL=false&allowPublicKeyRetrieval=true", True),
    ],
)
def test_java(protocol: str, query: str, expected: bool, leaks: Leaks) -> None:
    """Parameters protect the password as they do in pgJDBC and Connector/J."""
    url = f"jdbc:{protocol}://ADDRESS/?{query}&user=app&password={PASSWORD}"
    assert leaks(lambda text: java([text]), protocol, url) == leaks(gate, protocol, url) == expected
