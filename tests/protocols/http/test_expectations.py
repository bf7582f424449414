"""Tests of `#expect-header=` and `#matches=`."""

import pytest

from harness.attempts import Ask
from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, redirect, respond
from harness.process import run
from harness.webservers import Nginx
from service_precheck import reading
from service_precheck.core.errors import UsageError

HEADERS = [
    ("Content-Type", "application/json; charset=utf-8"),
    ("X-State", "backup"),
    ("Vary", "Accept, Origin"),
    ("Vary", "Cookie"),
    ("Set-Cookie", "id=hunter22"),
    ("Link", "https://app:hunter22@example.org/?code=hunter22"),
]


@pytest.mark.parametrize(
    ("expected", "is_ready"),
    [
        ("x-state", True),
        ("X-STATE:backup", True),
        ("Content-Type: application/json", True),
        ("Content-Type: application/json; charset=utf-8", True),
        ("Vary: Origin#expect-header=Vary: Cookie", True),
        ("X-State: up", False),
        ("X-State: Backup", False),
        ("Vary: Origin#expect-header=X-Ready", False),
        ("Set-Cookie: id=1", False),
        ("Link: /", False),
    ],
)
def test_expected_headers(web: ScriptedHTTP, ask: Ask, expected: str, is_ready: bool) -> None:
    """A value must equal a header or a whole part of it. No verdict shows a secret in a header."""
    web.on("*", respond(200, b"", *HEADERS))
    verdict = ask(f"{web.url}/#expect-header={expected}")
    assert verdict.cause == (None if is_ready else "unexpected-body")
    assert "hunter22" not in verdict.seen


def test_the_location_of_a_redirect(web: ScriptedHTTP, ask: Ask) -> None:
    """The probe checks the last response. The hint shows how to check a redirect instead."""
    web.on("/", redirect("/login"))
    web.on("/login", respond())
    target = f"{web.url}/#expect-header=Location: /login"
    assert ask(target).hint.endswith("add #status=3xx")
    assert ask(f"{target}#status=3xx").seen.endswith("has the header Location: /login")


def test_a_session_in_a_location(web: ScriptedHTTP, ask: Ask) -> None:
    """Java's servers put the ID of a session into the path."""
    web.on("/", redirect("/login;jsessionid=hunter22"))
    assert "'/login;...'" in ask(f"{web.url}/#status=3xx#expect-header=Location: /home").seen


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "cause"),
    [
        (r"#matches=version: 2\.\d+", None),
        ("#matches=(?m)^état: (up|ok)$#matches=version#contains=up", None),
        ("#matches=^état", "unexpected-body"),
        (r"#matches=\ufffd$", "unexpected-body"),
        ("#matches=version#matches=down", "unexpected-body"),
    ],
)
def test_patterns(web: ScriptedHTTP, ask: Ask, options: str, cause: str | None) -> None:
    """Every pattern must match somewhere in the body, which may have any bytes and any length."""
    web.on("*", respond(200, "version: 2.14\nétat: up\n".encode() + b"\xff" * 100_000 + b"."))
    assert ask(f"{web.url}/{options}", timeout=40).cause == cause


@pytest.mark.slow
def test_a_slow_pattern_does_not_defeat_the_timeout(web: ScriptedHTTP) -> None:
    """This search would take longer than anybody can wait."""
    web.on("*", respond(200, b"a" * 100 + b"!"))
    assert run(f"{web.url}/#matches=^(a+)+$", "--timeout=2s").status == 124


@pytest.mark.system
def test_with_nginx(enter: Enter, ask: Ask) -> None:
    """Both options work with the headers and the error page of a real server."""
    nginx = enter(Nginx("location / { return 404; }"))
    target = f"{nginx.url}/#status=404#expect-header=Content-Type: text/html"
    assert ask(rf"{target}#matches=<title>\d+ ", timeout=40).ready
    assert not ask(f"{target}#expect-header=Server: Apache").ready


@pytest.mark.parametrize(
    ("options", "advice"),
    [
        ("#expect-header=Server=nginx", "like Content-Type: application/json"),
        ("#expect-header=Server:", "or only its name"),
        ("#expected_headers=Server", "did you mean #expect-header="),
        ("#response-header=Server", "did you mean #expect-header="),
        ("#expect-body-regex=ok", "did you mean #matches="),
        ("#matches=", "empty"),
        ("#matches=(ok", "not valid"),
        ("#matches=[[:digit:]]", "POSIX class"),
        ("#matches=ok#method=HEAD", "remove #method=HEAD"),
    ],
)
def test_invalid_expectations(options: str, advice: str) -> None:
    """The error says what to write, and never proposes to send what the user wants to check."""
    with pytest.raises(UsageError, match=advice):
        reading.parse(f"http://api/{options}")
