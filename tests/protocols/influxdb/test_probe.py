"""Tests of `influxdb:` with a scripted server, for the versions that no package registry has.

The replies are those of InfluxDB 1.8 to 3. The folder `real` has the tests with a real server.
"""

from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.errors import reports
from harness.http_servers import ScriptedHTTP, redirect, respond
from service_precheck import reading
from service_precheck.core.errors import UsageError

HEALTHY = respond(
    200, b'{"name":"influxdb", "message":"ready for queries and writes", "status":"pass"}'
)
FAILS = respond(503, b'{"name":"influxdb", "message":"bolt: timeout", "status":"fail"}')
STARTING = respond(503, b'{"status":"starting"}\n')
VERSION_3 = respond(
    200, b'{"product_name":"InfluxDB 3 Core","version":"3.9.0","revision":"a1b2c3"}'
)
LOGIN = respond(401, b'{"error":"the request was not authenticated"}')


@pytest.mark.parametrize(
    ("ping", "health", "cause"),
    [
        (respond(204), HEALTHY, None),
        (respond(204), FAILS, "not-ready"),
        (STARTING, HEALTHY, "not-ready"),
        (VERSION_3, respond(200, b"OK"), None),
        (LOGIN, LOGIN, "auth-required"),
        (respond(204), respond(404), None),
        (respond(404), HEALTHY, "missing-object"),
        (
            respond(200, b"<html>Welcome</html>"),
            respond(200, b"<html>Welcome</html>"),
            "unexpected-body",
        ),
    ],
    ids=["2", "fails", "2 starts", "3", "3 without a token", "1.7", "no ping", "another server"],
)
def test_versions(
    ping: bytes, health: bytes, cause: str | None, web: ScriptedHTTP, ask: Ask
) -> None:
    """The target is ready only if InfluxDB has started and is healthy, whatever its version."""
    web.on("/ping", ping)
    web.on("/health", health)
    verdict = ask(web.url.replace("http://", "influxdb://"))
    assert verdict.cause == cause, verdict
    if cause == "auth-required":
        assert "#token-file=" in verdict.hint


def test_a_redirect(web: ScriptedHTTP, ask: Ask) -> None:
    """The hint fits this scheme. It suggests neither `#redirects=` nor the endpoint as a target."""
    web.on("/ping", redirect("https://127.0.0.2:1/ping"))
    verdict = ask(web.url.replace("http://", "influxdb://"))
    assert verdict.cause == "redirect"
    assert verdict.hint.startswith("use the address of InfluxDB itself;")


def test_a_token(web: ScriptedHTTP, ask: Ask, tmp_path: Path) -> None:
    """Every request contains the token.

    Without the right to list databases, the target is not ready.
    """
    web.on("/ping", VERSION_3)
    web.on("/health", respond(200, b"OK"))
    web.on("/query", LOGIN)
    token = tmp_path / "token"
    token.write_text("apiv3_secret")
    target = web.url.replace("http://", "influxdb://")
    assert ask(f"{target}#token-file={token}").ready
    assert ask(f"{target}/shop#token-file={token}").cause == "auth-refused"
    logins = {request.header("Authorization") for request in web.requests}
    assert logins == {"Bearer apiv3_secret"}


def test_a_token_that_is_not_checked(web: ScriptedHTTP, ask: Ask, tmp_path: Path) -> None:
    """InfluxDB 2 ignores a token on both endpoints, and the verdict shows that."""
    web.on("/ping", respond(204))
    web.on("/health", HEALTHY)
    token = tmp_path / "token"
    token.write_text("secret")
    verdict = ask(f"{web.url.replace('http://', 'influxdb://')}#token-file={token}")
    assert verdict.ready
    assert verdict.seen.endswith(" (token not checked)")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("influxdb://i/?db=shop", "influxdb:// takes no parameters; remove the ?"),
        (
            "influxdb://i/health",
            "only a database can follow the host; use influxdb://HOST/DATABASE",
        ),
        ("influxdb://i/name", "cannot check a database called name; use influxdb://HOST"),
        ("influxdb://i#database=shop", "write it after the host, as in influxdb://HOST/DATABASE"),
        ("influxdb://i#tls=false#insecure", "#tls= turns TLS off, but another TLS option needs it"),
        (
            "influxdb://me:pw@i#token-file=/t",
            "the target has more than one kind of credentials; keep only",
        ),
    ],
)
def test_errors(text: str, words: str) -> None:
    """Each message states what is wrong and what to write instead."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, words)
