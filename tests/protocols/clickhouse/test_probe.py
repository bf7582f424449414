"""The ClickHouse probe with the replies of current versions, and the URLs of drivers."""

import pytest

from harness.attempts import Ask
from harness.http_servers import ScriptedHTTP, respond
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse

START = b'{"meta": [{"name": "a"}], "data": '


@pytest.mark.parametrize(
    ("status", "body", "cause"),
    [
        (200, START + b"[[true]]}", None),
        (200, START + b'[["Code: 60. This is data"]]}', None),
        (200, START + b"[[false]]}", "missing-object"),
        (403, b"Code: 516. DB::Exception: app: Authentication failed", "auth-refused"),
        (500, b"Code: 497. DB::Exception: app: Not enough privileges", "forbidden"),
        (404, b"Code: 81. DB::Exception: Database shop does not exist", "no-such-database"),
        (404, b'{"meta": [], "data": [], "exception": "Code: 60. DB::"}', "missing-object"),
        (200, START + b'[[1]], "exception": "Code: 241. DB::Exception"}', "overloaded"),
        (200, START + b"[[1]\r\n__exception__\r\nCode: 395. DB::Exception", "not-ready"),
        (200, START + b"[[1]]}\nCode: 395. DB::Exception", "not-ready"),
        (200, b"1\n", "protocol"),
        (200, b'{"data": [[1]]}', "protocol"),
        (404, b"", "protocol"),
        (502, b"", "not-ready"),
    ],
)
def test_replies(web: ScriptedHTTP, ask: Ask, status: int, body: bytes, cause: str | None) -> None:
    """Only a complete result is ready: not a late exception, and not another server's page."""
    web.on("*", respond(status, body))
    assert ask(f"clickhouse://app:s3cret@{web.address}/shop").cause == cause


@pytest.mark.parametrize(
    ("url", "target"),
    [
        ("clickhouse+http://app:p%40ss@db/shop", "app:p%40ss@db:8123/shop"),
        ("clickhouse+http://db/shop?protocol=https", "db:8443/shop#tls"),
        ("clickhouse+tls://db:1", "db:1#tls"),
        ("clickhouse+https://db:1", "db:1#tls"),
        ("clickhouse+native://db/shop?secure=True", "db:8443/shop#tls"),
        ("clickhousedb://db:8443/shop", "db:8443/shop#tls"),
        ("clickhousedb+connect://db?interface=https", "db:8443#tls"),
        ("clickhouse://db:1?secure", "db:1#tls"),
        ("clickhouse://db:1?secure=true#ca=/ca", "db:1#ca=/ca"),
        ("clickhouse://db?secure=false&database=shop&username=app", "app@db:8123/shop"),
        ("jdbc:clickhouse://db:1/shop?user=app&password=pw&ssl=true", "app:pw@db:1/shop#tls"),
        ("jdbc:ch:https://db:1/shop", "db:1/shop#tls"),
    ],
)
def test_urls_of_drivers(url: str, target: str) -> None:
    """A driver's URL keeps its login, its database and TLS."""
    assert parse(url) == parse(f"clickhouse://{target}")
    assert ("#tls" in str(parse(url))) == ("#tls" in target)


def test_unknown_tls_parameter() -> None:
    """A parameter that may require TLS is an error in a target without TLS."""
    with pytest.raises(UsageError, match="does not support the security"):
        parse("jdbc:clickhouse://db/shop?sslmode=strict")
    with pytest.raises(UsageError, match="write clickhouse://HOST#tls"):
        parse("clickhouses://db/shop")


def test_slash_in_password() -> None:
    """The rest of a password never becomes the name of a database."""
    with pytest.raises(UsageError, match="not encoded"):
        parse("clickhouse://app:12/s3cret@db/shop")
