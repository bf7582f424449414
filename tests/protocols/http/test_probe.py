"""Tests of `http:` and `https:` with scripted responses, nginx and an ASGI application."""

import base64
import os
import time
import tracemalloc
from collections.abc import Iterator
from email.utils import formatdate
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.errors import reports
from harness.fixtures import Enter
from harness.http_servers import (
    HOLD,
    Answer,
    Proxy,
    Request,
    ScriptedHTTP,
    bomb,
    chunked,
    giant,
    head,
    later,
    long_head,
    redirect,
    respond,
    slow,
)
from harness.sockets import Behaviour, Connection, Full, Server, close, hang, reset, say
from harness.tls import TLS, Authority
from harness.webservers import Asgi, Health, Nginx
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.net.attempt import Attempt


def another_origin(enter: Enter) -> ScriptedHTTP:
    """Return a second server, to which the first one can redirect.

    It returns the status 200 for every path.
    """
    other = enter(ScriptedHTTP())
    other.on("*", respond())
    return other


# -- requests


def test_minimal_request(web: ScriptedHTTP, ask: Ask) -> None:
    """By default, the probe sends one GET request with five headers.

    It does not change the query in the target.
    """
    web.on("*", respond(200, b"fine"))
    verdict = ask(f"{web.url}/healthz?deep=1&x=%20y")
    assert verdict.ready
    assert verdict.seen == "GET /healthz?... returned 200"
    assert len(web.requests) == 1
    assert web.requests[0].raw.decode() == (
        "GET /healthz?deep=1&x=%20y HTTP/1.1\r\n"
        f"Host: 127.0.0.1:{web.port}\r\n"
        "User-Agent: service-precheck\r\n"
        "Accept-Encoding: identity\r\n"
        "Connection: close\r\n"
        "Accept: */*\r\n\r\n"
    )


def test_method(web: ScriptedHTTP, ask: Ask) -> None:
    """`method` sets the HTTP method.

    The probe reads no body after HEAD, and sends an empty body with POST.
    """
    web.on("*", head(200, ("Content-Length", "5")))
    assert ask(f"{web.url}/#method=HEAD").seen == "HEAD / returned 200"
    web.on("*", respond())
    assert ask(f"{web.url}/#method=POST").ready
    assert web.requests[-1].method == "POST"
    assert web.requests[-1].header("Content-Length") == "0"


def test_header(web: ScriptedHTTP, ask: Ask) -> None:
    """`header` adds a header, or replaces one that the probe sends by default.

    A target can have several `header` options.
    """
    web.on("*", respond())
    options = "#header=X-Key: s3same#header=Host: shop.example#header=accept: text/plain"
    assert ask(f"{web.url}/{options}").ready
    names = [name.lower() for name, _ in web.requests[0].headers]
    assert web.requests[0].header("X-Key") == "s3same"
    assert web.requests[0].header("Host") == "shop.example"
    assert web.requests[0].header("Accept") == "text/plain"
    assert names.count("host") == names.count("accept") == 1


def test_each_cookie_is_masked(web: ScriptedHTTP, ask: Ask, tmp_path: Path) -> None:
    """A server may repeat the value of only one of the cookies."""
    cookies = "a=b; sid=S3cretabc; b=c"
    (tmp_path / "cookies").write_text(cookies)
    web.on("*", respond(body=b"bad session S3cretabc here"))
    for option in (f"header=Cookie: {cookies}", f"header-file=cookie={tmp_path}/cookies"):
        assert "bad session *** here" in ask(f"{web.url}/#contains=ok#{option}").seen


@pytest.mark.parametrize(
    "value",
    [
        'Token token="S3cretabc"',
        'Token id=7, token="S3cretabc", nonce=8',
        f"Basic {base64.b64encode(b'app:S3cretabc').decode()}",
        f"basic {base64.b64encode(b'S3cretabc:').decode()}",
    ],
)
def test_parts_of_a_header_are_masked(
    value: str, web: ScriptedHTTP, ask: Ask, tmp_path: Path
) -> None:
    """A server may repeat only one parameter of a header, or the decoded password."""
    (tmp_path / "value").write_text(value)
    web.on("*", respond(body=b"bad login S3cretabc here"))
    for option in (f"header=Authorization: {value}", f"header-file=Authorization={tmp_path}/value"):
        assert "bad login *** here" in ask(f"{web.url}/#contains=ok#{option}").seen


def test_secret_as_the_coding_is_masked(web: ScriptedHTTP, ask: Ask) -> None:
    """The hint about compression quotes a header, in which a server can repeat a secret."""
    web.on("*", respond(200, b"no", ("Content-Encoding", "S3cretABC")))
    assert "compressed (***)" in ask(f"{web.url}/#contains=ok#header=X-Key: S3cretABC").hint


def test_header_file_is_read_each_time(web: ScriptedHTTP, ask: Ask, tmp_path: Path) -> None:
    """`header-file` sets a header to the content of a file, without the final line break.

    The probe reads the file again at each attempt.
    """
    web.on("*", respond())
    secret = tmp_path / "key"
    for value in ("first-key", "second-key"):
        secret.write_text(f"{value}\n")
        assert ask(f"{web.url}/#header-file=X-Key={secret}").ready
        assert web.requests[-1].header("X-Key") == value


def test_user_and_password(
    web: ScriptedHTTP, ask: Ask, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The password for Basic authentication comes from the URL, a file or an environment
    variable."""
    web.on("*", respond())
    (tmp_path / "password").write_text("pä ss:wörd\n")
    monkeypatch.setenv("DB_PASSWORD", "pä ss:wörd")
    plain = web.url.replace("http://", "http://me:p%C3%A4 ss%3Aw%C3%B6rd@")
    for text in (
        plain,
        f"{web.url}/#user=me#password-file={tmp_path}/password",
        f"{web.url.replace('//', '//me@')}/#password-env=DB_PASSWORD",
    ):
        assert ask(text).ready
        expected = base64.b64encode("me:pä ss:wörd".encode()).decode()
        assert web.requests[-1].header("Authorization") == f"Basic {expected}"
    assert ask(f"{web.url}/#user=me").ready
    assert web.requests[-1].header("Authorization") == "Basic bWU6"


def test_token_file(web: ScriptedHTTP, ask: Ask, tmp_path: Path) -> None:
    """The probe sends the content of `token-file` as a Bearer token.

    It reads the file again at each attempt.
    """
    web.on("*", respond())
    for value in ("token-one", "token-two"):
        (tmp_path / "token").write_text(value)
        assert ask(f"{web.url}/#token-file={tmp_path}/token").ready
        assert web.requests[-1].header("Authorization") == f"Bearer {value}"


def test_unusable_secrets(
    web: ScriptedHTTP, ask: Ask, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a secret is missing, empty or invalid, the cause is `local`, and the probe sends no
    request."""
    monkeypatch.delenv("NOT_SET", raising=False)
    monkeypatch.setenv("BYTES", os.fsdecode(b"\xff\xfe"))
    (tmp_path / "empty").write_text("\n")
    (tmp_path / "lines").write_text("a\r\nX-Injected: b")
    (tmp_path / "bytes").write_bytes(b"\xff\xff")
    (tmp_path / "long").write_bytes(b"x" * 70_000)
    os.mkfifo(tmp_path / "pipe")
    for options, words in (
        (
            f"#token-file={tmp_path}/none",
            f"{tmp_path}/none cannot be read: No such file or directory",
        ),
        (f"#token-file={tmp_path}", f"{tmp_path} cannot be read: Is a directory"),
        (f"#token-file={tmp_path}/empty", f"{tmp_path}/empty is empty"),
        (f"#token-file={tmp_path}/bytes", f"{tmp_path}/bytes is not valid UTF-8"),
        (f"#token-file={tmp_path}/long", f"{tmp_path}/long is longer than 64 KiB"),
        (f"#token-file={tmp_path}/pipe", f"{tmp_path}/pipe is a pipe, which can be read only once"),
        ("#user=me#password-env=NOT_SET", "the environment variable NOT_SET is not set, or empty"),
        ("#user=me#password-env=BYTES", "the environment variable BYTES is not valid UTF-8"),
        (
            f"#header-file=X-Key={tmp_path}/lines",
            "the value of X-Key contains a line break or another control character",
        ),
    ):
        verdict = ask(f"{web.url}/{options}")
        assert (verdict.cause, verdict.seen) == ("local", words)
    assert not web.connections


def test_unix_socket(enter: Enter, folder: Path, ask: Ask) -> None:
    """With a Unix socket, the Host header contains the target's host.

    Redirects use the same socket.
    """
    web = enter(ScriptedHTTP(path=folder / "s"))
    web.on("/a", redirect("/b"))
    web.on("/b", respond())
    assert ask(f"http://docker.example/a#unix-socket={folder}/s").ready
    assert [request.header("Host") for request in web.requests] == ["docker.example"] * 2
    assert ask(f"http://x/#unix-socket={folder}/none").cause == "missing-object"


# -- statuses


def test_status(web: ScriptedHTTP, ask: Ask) -> None:
    """By default, an endpoint with any 2xx status is ready.

    `status` sets other statuses or ranges, and may be repeated.
    """
    web.on("/204", respond(204))
    web.on("/302", redirect("/204"))
    web.on("/418", respond(418))
    assert ask(f"{web.url}/204").ready
    assert ask(f"{web.url}/418#status=418").seen == "GET /418 returned 418"
    assert ask(f"{web.url}/418#status=200#status=400-499").ready
    assert ask(f"{web.url}/418#status=200|302|4xx").ready
    assert ask(f"{web.url}/418#status=200, 418").ready
    assert ask(f"{web.url}/418#status=4xx").ready
    assert ask(f"{web.url}/302#status=302").ready
    verdict = ask(f"{web.url}/204#status=200#status=300-399#status=5xx")
    assert verdict.cause == "unexpected-status"
    assert verdict.seen == "GET /204 returned 204 No Content, expected 200, 3xx or 5xx"


def test_status_survives_a_round_trip() -> None:
    """If a target is parsed and written as text again, its statuses do not change."""
    text = "http://x:80/#status=200#status=3xx#status=400-450"
    leaf = reading.parse(text)
    assert leaf.spelled() == text
    assert reading.parse(leaf.spelled()) == leaf


def test_fault_16_alternating_statuses(web: ScriptedHTTP, ask: Ask) -> None:
    """If the server alternates between 500 and 200, each attempt has its own verdict."""
    web.on("/", respond(500), respond(200), cycle=True)
    verdicts = [ask(f"{web.url}/").cause for _ in range(6)]
    assert verdicts == ["unexpected-status", None] * 3


@pytest.mark.system
def test_fault_17_login(enter: Enter, ask: Ask, tmp_path: Path) -> None:
    """The status 401 leads to `auth-required` or `auth-refused`, and 403 to `forbidden`.

    If `status` lists them, the target is ready.
    """
    nginx = enter(
        Nginx(
            """
            location = /in { auth_basic x; auth_basic_user_file users; try_files /users =500; }
            location = /no { return 403; }
            """,
            files={"users": "me:{PLAIN}right-password\n"},
        )
    )
    (tmp_path / "right").write_text("right-password")
    (tmp_path / "wrong").write_text("wrong-password")
    protected = f"{nginx.url}/in"
    verdict = ask(protected)
    assert verdict.cause == "auth-required"
    assert (
        verdict.seen
        == "GET /in returned 401 Unauthorized: the server requires authentication (Basic)"
    )
    assert verdict.hint
    assert ask(f"{protected}#status=401").ready
    assert ask(f"{protected}#user=me#password-file={tmp_path}/right").ready
    verdict = ask(f"{protected}#user=me#password-file={tmp_path}/wrong")
    assert verdict.cause == "auth-refused"
    assert verdict.seen == "GET /in returned 401 Unauthorized: the server refused the credentials"
    assert ask(f"{protected}#header=X-Api-Key: wr0ng").cause == "auth-refused"
    assert ask(f"{nginx.url}/no").cause == "forbidden"
    assert ask(f"{nginx.url}/no#status=403").ready


@pytest.mark.parametrize("status", [400, 401, 403, 405])
def test_an_endpoint_that_always_rejects(status: int, web: ScriptedHTTP, ask: Ask) -> None:
    """The hint ends with the option that accepts the status."""
    web.on("/", respond(status), cycle=True)
    option = ask(f"{web.url}/").hint.split()[-1]
    assert option == f"#status={status}"
    assert ask(f"{web.url}/{option}").ready


@pytest.mark.parametrize(
    ("status", "target"),
    [
        (500, "http://{}/ping"),
        (401, "http://app:secret@{}/ping"),
        (403, "http://app:secret@{}/ping"),
        (401, "influxdb://{}"),
    ],
)
def test_no_advice_to_accept_a_failure(
    status: int, target: str, web: ScriptedHTTP, ask: Ask
) -> None:
    """`#status=` would hide a broken server or wrong credentials, and other schemes lack it."""
    web.on("/ping", respond(status), cycle=True)
    verdict = ask(target.format(web.url.removeprefix("http://")))
    assert str(status) in verdict.seen
    assert "#status" not in verdict.hint


def test_first_line_of_an_error_response(web: ScriptedHTTP, ask: Ask) -> None:
    """If an error response is plain text, the verdict shows its first line.

    It shows nothing of a body with HTML or binary data.
    """
    web.on("/", respond(500, b"\n  database \x1b[31mgone\nstack trace\n"))
    assert ask(f"{web.url}/").seen == (
        r"GET / returned 500 Internal Server Error (database \x1b[31mgone), expected 2xx"
    )
    web.on("/", respond(500, b"<html>\n<body>x</body>"))
    assert ask(f"{web.url}/").seen == "GET / returned 500 Internal Server Error, expected 2xx"
    web.on("/", b"HTTP/1.1 500 Own Words\r\n\r\n\xff\xfe\x00")
    assert ask(f"{web.url}/").seen == "GET / returned 500 Own Words, expected 2xx"
    web.on("/", respond(404))
    assert ask(f"{web.url}/").hint == "check the path"


@pytest.mark.slow
def test_a_hanging_body_does_not_hide_its_status(web: ScriptedHTTP, ask: Ask) -> None:
    """If a server sends the headers of a response but not the rest, the verdict reports the status
    long before the deadline."""
    web.on("/", [head(500, ("Content-Length", "10")), b"half", HOLD])
    verdict = ask(f"{web.url}/", timeout=60)
    assert verdict.cause == "unexpected-status"
    assert "(half)" in verdict.seen


@pytest.mark.slow
def test_503_is_not_ready(enter: Enter, ask: Ask) -> None:
    """If an application's health endpoint returns 503, the target is `not-ready` until it returns
    200."""
    health = Health()
    server = enter(Asgi(health))
    verdict = ask(server.url)
    assert verdict.cause == "not-ready"
    assert verdict.seen.startswith("GET / returned 503 Service Unavailable")
    health.ready = True
    assert ask(f"{server.url}#json=status:UP").seen == "GET / returned 200, status is UP"


@pytest.mark.system
def test_502_and_504_come_from_a_proxy(enter: Enter, ask: Ask) -> None:
    """If the service behind nginx is down or hangs, the hint names the service, not nginx."""
    dead, silent = enter(Server(opened=False)), enter(Server(hang))
    nginx = enter(
        Nginx(
            f"""
            location /dead {{ proxy_pass http://{dead.address}; }}
            location /slow {{ proxy_pass http://{silent.address}; proxy_read_timeout 200ms; }}
            """
        )
    )
    for path, status in (("/dead", "502"), ("/slow", "504")):
        verdict = ask(f"{nginx.url}{path}")
        assert verdict.cause == "not-ready"
        assert f" {status} " in verdict.seen
        assert "the service behind it" in verdict.hint


def test_fault_24_retry_after(web: ScriptedHTTP, ask: Ask, now: float) -> None:
    """If a reply has the status 429, the gate waits as long as its Retry-After header requires, but
    at most five minutes. After the status 503, it waits at most three seconds, because the endpoint
    may soon be back.

    The header may contain seconds or a date.
    """
    for answer, cause, pause in (
        (later(7), "overloaded", 7),
        (later(2, 503), "not-ready", 2),
        (later(600, 503), "not-ready", 3),
        (later(100_000), "overloaded", 300),
        (later(formatdate(now + 60, usegmt=True)), "overloaded", 60),
        (later(formatdate(now - 60, usegmt=True)), "overloaded", 0),
    ):
        web.on("/", answer)
        verdict = ask(f"{web.url}/")
        assert verdict.cause == cause
        assert verdict.retry_after == pause
    web.on("/", later(90))
    assert ask(f"{web.url}/").seen == (
        "GET / returned 429 Too Many Requests, expected 2xx; "
        "its Retry-After header requires a pause of 1 min 30 s"
    )
    web.on("/", later(9999))
    assert ask(f"{web.url}/").seen.endswith("its Retry-After header up to the limit of 5 min")
    for answer in (respond(429), later("soon"), later(5, 500)):
        web.on("/", answer)
        assert ask(f"{web.url}/").retry_after is None


# -- redirects


@pytest.mark.parametrize(
    ("raw", "path"), [(b"/\xc3\xa9", "/%C3%A9"), (b"/\xc3\xa0", "/%C3%A0"), (b"/\xe9", "/%E9")]
)
def test_a_redirect_that_is_not_ascii(raw: bytes, path: str, web: ScriptedHTTP, ask: Ask) -> None:
    """Like curl, the probe percent-encodes each byte of the Location header once."""
    web.on("/a", redirect(raw.decode("latin-1")))
    web.on(path, respond())
    assert ask(f"{web.url}/a").ready


@pytest.mark.parametrize("location", ["/b", "b", "./b", "?x=1", "http://127.0.0.1:{port}/b"])
def test_redirects_within_the_origin_are_followed(
    location: str, web: ScriptedHTTP, ask: Ask
) -> None:
    """The probe follows a redirect to the same scheme, host and port.

    It sends all headers again.
    """
    web.on("/a", redirect(location.format(port=web.port)))
    web.on("/a?x=1", respond())
    web.on("/b", respond())
    verdict = ask(f"{web.url}/a#header=X-Key: s3same")
    assert verdict.ready
    assert [request.header("X-Key") for request in web.requests] == ["s3same"] * 2


def test_redirects_change_the_method_as_browsers_do(web: ScriptedHTTP, ask: Ask) -> None:
    """After a redirect, the probe chooses the method as browsers do (RFC 9110 section 15.4).

    It uses GET after 303, and also after 301 or 302 if the method was POST. It keeps the method
    after 307 and 308.
    """
    web.on("/b", respond())
    for status, method, then in (
        (301, "POST", "GET"),
        (302, "POST", "GET"),
        (303, "POST", "GET"),
        (303, "HEAD", "HEAD"),
        (307, "POST", "POST"),
        (308, "POST", "POST"),
        (302, "OPTIONS", "OPTIONS"),
    ):
        web.on("/a", redirect("/b", status))
        assert ask(f"{web.url}/a#method={method}").ready
        assert web.requests[-1].method == then


def test_fault_18_another_host(enter: Enter, web: ScriptedHTTP, ask: Ask, tmp_path: Path) -> None:
    """If an endpoint redirects to another server, the cause is `redirect`.

    The probe does not connect to that server.
    """
    other = another_origin(enter)
    (tmp_path / "token").write_text("t0ken-of-mine")
    web.on("/", redirect(f"{other.url}/login?session=abc"))
    verdict = ask(f"{web.url}/#token-file={tmp_path}/token")
    assert verdict.cause == "redirect"
    assert verdict.seen == f"GET / returned 302 Found, a redirect to {other.url}/login?..."
    assert "#redirects=any" in verdict.hint
    assert not other.connections


def test_fault_18_from_https_to_http(
    enter: Enter, authority: Authority, ask: Ask, tmp_path: Path
) -> None:
    """A redirect from https to http counts as a redirect to another server.

    The probe sends no credentials there.
    """
    plain = another_origin(enter)
    secure = enter(ScriptedHTTP(tls=TLS(authority.issue())))
    secure.on("*", redirect(f"{plain.url}/x"))
    where = f"https://localhost:{secure.port}/#ca={authority.file}#header=X-Key: s3same"
    assert ask(where).cause == "redirect"
    assert not plain.connections
    assert ask(f"{where}#redirects=any").ready
    assert secure.requests[-1].header("X-Key") == "s3same"
    assert plain.requests[-1].header("X-Key") is None


def test_redirects_any_forwards_no_credential(
    enter: Enter, web: ScriptedHTTP, ask: Ask, tmp_path: Path
) -> None:
    """After a redirect to another server, the probe sends no credentials.

    It sends none even if that server redirects back.
    """
    (tmp_path / "secret").write_text("s3cret-of-mine")
    other = enter(ScriptedHTTP())
    web.on("/", redirect(f"{other.url}/there"))
    other.on("/there", redirect(f"{web.url}/back"))
    web.on("/back", respond())
    for options in (
        f"#user=me#password-file={tmp_path}/secret",
        f"#token-file={tmp_path}/secret",
        f"#header-file=X-Key={tmp_path}/secret",
        "#header=Cookie: s3cret-of-mine#header=Host: inner.example",
    ):
        assert ask(f"{web.url}/{options}#redirects=any").ready
        first, there, back = web.requests[-2], other.requests[-1], web.requests[-1]
        extra = {name.lower() for name, _ in first.headers} & {"authorization", "x-key", "cookie"}
        assert len(extra) == 1
        for request in (there, back):
            assert not {"authorization", "x-key", "cookie"} & {
                n.lower() for n, _ in request.headers
            }
        assert there.header("Host") == other.address


def test_redirects_any_keeps_the_client_certificate(
    enter: Enter, authority: Authority, ask: Ask
) -> None:
    """With `redirects=any`, `server-name` and the client certificate apply only to the first
    server."""
    mine = authority.client()
    other_tls = TLS(authority.issue(), demand=authority)
    other = enter(ScriptedHTTP(tls=other_tls))
    first_tls = TLS(authority.issue("inner.example"), demand=authority)
    first = enter(ScriptedHTTP(tls=first_tls))
    first.on("*", redirect(f"https://localhost:{other.port}/"))
    verdict = ask(
        f"https://localhost:{first.port}/#ca={authority.file}#cert={mine.chain}#key={mine.key}"
        "#server-name=inner.example#redirects=any"
    )
    assert first.requests
    assert verdict.cause == "tls-client-cert"
    assert other_tls.names == ["localhost"]
    assert not other.requests


def test_redirects_any_goes_from_http_to_https(
    enter: Enter,
    web: ScriptedHTTP,
    authority: Authority,
    ask: Ask,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """`redirects=any` follows a redirect from http to https.

    The new server needs a certificate that the system trusts.
    """
    secure = enter(ScriptedHTTP(tls=TLS(authority.issue())))
    secure.on("*", respond())
    web.on("*", redirect(f"https://localhost:{secure.port}/", 301))
    where = f"{web.url}/#redirects=any"
    assert ask(where).cause == "tls-untrusted"
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    assert ask(where).ready


def test_tls_hints_after_a_redirect(
    enter: Enter, web: ScriptedHTTP, authority: Authority, ask: Ask
) -> None:
    """If TLS fails after a redirect, the hint suggests only changes that help."""
    secure = enter(ScriptedHTTP(tls=TLS(authority.issue())))
    secure.on("*", respond())
    destination = f"https://localhost:{secure.port}/ok"
    web.on("/a", redirect(destination))
    hint = ask(f"{web.url}/a#redirects=any").hint
    assert hint.startswith(f"use {destination} as the target; then, ")
    assert hint.endswith("#ca=PATH")
    assert ask(f"{destination}#ca={authority.file}").ready
    plain = enter(Server(say(b"HTTP/1.1 400 Bad Request\r\n\r\n")))
    web.on("/b", redirect(f"https://{plain.address}/"))
    verdict = ask(f"{web.url}/b#redirects=any")
    assert (verdict.cause, verdict.hint) == ("tls-plaintext", "")


def test_redirects_none(web: ScriptedHTTP, ask: Ask) -> None:
    """`redirects=none` follows no redirects."""
    web.on("/a", redirect("/b", 307))
    verdict = ask(f"{web.url}/a#redirects=none")
    assert verdict.cause == "redirect"
    assert verdict.seen == f"GET /a returned 307 Temporary Redirect, a redirect to {web.url}/b"
    assert not verdict.hint
    assert len(web.requests) == 1


def test_fault_19_loops(web: ScriptedHTTP, ask: Ask) -> None:
    """The probe detects a loop of redirects at once.

    If redirects never end without forming a loop, it stops after ten.
    """
    web.on("/a", redirect("/b"))
    web.on("/b", redirect("/a"))
    verdict = ask(f"{web.url}/a")
    assert verdict.cause == "redirect"
    assert verdict.seen == f"the redirects form a loop: GET /b leads back to {web.url}/a"
    assert len(web.requests) == 2
    web.on("*", lambda request: redirect(f"{request.target}x"))
    verdict = ask(f"{web.url}/n")
    assert verdict.cause == "redirect"
    assert verdict.seen == f"more than 10 redirects, the last one to {web.url}/n{'x' * 11}"
    assert web.count() == 2 + 11


def test_ten_redirects_are_followed(web: ScriptedHTTP, ask: Ask) -> None:
    """The probe follows up to ten redirects."""
    for number in range(10):
        web.on(f"/{number}", redirect(f"/{number + 1}"))
    web.on("/10", respond())
    assert ask(f"{web.url}/0").ready


def test_invalid_redirects(web: ScriptedHTTP, ask: Ask) -> None:
    """If an endpoint redirects to a URL that is not HTTP, the cause is `redirect`, and the verdict
    does not show the URL.

    If a redirect has no Location header, the verdict reports the status.
    """
    web.on("/", redirect("myapp://login?token=abc"))
    verdict = ask(f"{web.url}/#redirects=any")
    assert verdict.cause == "redirect"
    assert verdict.seen == "GET / returned 302 Found, and its Location is not an HTTP URL"
    web.on("/", respond(302))
    assert ask(f"{web.url}/").cause == "unexpected-status"


# -- content of the response


def test_contains(web: ScriptedHTTP, ask: Ask) -> None:
    """The body must contain each text in `contains`.

    A text may be split between chunks. If a text is missing, the verdict names it.
    """
    web.on("/", chunked(b"<h1>Wel", b"come</h1> gr", "üß".encode()[:1], "üß".encode()[1:]))
    verdict = ask(f"{web.url}/#contains=Welcome#contains=grüß")
    assert verdict.seen == "GET / returned 200, contains 'Welcome', contains 'grüß'"
    verdict = ask(f"{web.url}/#contains=Welcome#contains=welcome")
    assert verdict.cause == "unexpected-body"
    assert verdict.seen == (
        "GET / returned 200, but the body does not contain 'welcome'; "
        "it begins with '<h1>Welcome</h1> grüß'"
    )
    web.on("/", respond())
    assert ask(f"{web.url}/#contains=x").seen.endswith("does not contain 'x'; it is empty")


@pytest.mark.slow
def test_contains_does_not_wait_for_the_end(web: ScriptedHTTP, ask: Ask) -> None:
    """An endless response is ready as soon as it contains the text in `contains`."""
    web.on("/", [head(200), b"data: up\n", HOLD])
    assert ask(f"{web.url}/#contains=up", timeout=60).ready
    verdict = ask(f"{web.url}/#contains=down", timeout=0.3)
    assert verdict.cause == "no-reply"
    assert verdict.seen.endswith("did not send a complete reply within 0.3 s")


def test_json(web: ScriptedHTTP, ask: Ask) -> None:
    """`json` compares strings, numbers, true and null, also inside lists.

    Without a value, the field must exist.

    The expected value may contain a colon.
    """
    body = b'{"status":"UP","db":[{"n":1,"url":"a:b"},true,null],"x":{}}'
    web.on("/", respond(200, body))
    options = "#json=status:UP#json=db[0].n:1#json=db[0].url:a:b#json=db[1]:true#json=db[2]:null"
    assert ask(f"{web.url}/{options}").seen == (
        "GET / returned 200, status is UP, db[0].n is 1, db[0].url is a:b, db[1] is true, "
        "db[2] is null"
    )
    for option, words in (
        ("status:DOWN", "but status is UP, expected DOWN"),
        ("db[0].n:>1", "but db[0].n is 1, expected > 1"),
        ("status:!UP|DOWN", "but status is UP, expected not UP or DOWN"),
        ("$.db[2]", "but $.db[2] is null, expected a value other than null and false"),
        ("x:1", "but x is an object, expected 1"),
        ("db[7]:1", "but its JSON has no db[7]; it begins with"),
        ("status.x:1", "but its JSON has no status.x; it begins with"),
    ):
        verdict = ask(f"{web.url}/#json={option}")
        assert verdict.cause == "unexpected-body"
        assert f"GET / returned 200, {words}" in verdict.seen


def test_invalid_json(web: ScriptedHTTP, ask: Ask) -> None:
    """With `json`, the cause is `unexpected-body` if the body is too long or is not valid JSON."""
    for body in (b"hello", b"", b'{"a":', b"\xff", b"[" * 50_000, b"{} {}"):
        web.on("/", respond(200, body))
        verdict = ask(f"{web.url}/#json=a:1")
        assert verdict.cause == "unexpected-body"
        assert "but the body is not JSON" in verdict.seen
    web.on("/", respond(200, b'{"a":1}' + b" " * 70_000))
    assert ask(f"{web.url}/#json=a:1").seen == (
        "GET / returned 200, but the body is longer than 64 KiB"
    )


@pytest.mark.parametrize("options", ["", "#contains=zz", "#json=a:1"])
@pytest.mark.parametrize("answer", [giant(1 << 30), bomb(64 << 20), chunked(*[b"x" * 1024] * 500)])
def test_faults_20_and_21_bodies_are_bounded(
    answer: Answer, options: str, web: ScriptedHTTP, ask: Ask
) -> None:
    """A giant body or a gzip bomb does not make the probe use much memory."""
    sent = 0

    def counting(request: Request) -> Iterator[bytes | float]:
        nonlocal sent
        given = answer(request) if callable(answer) else answer
        for part in (given,) if isinstance(given, bytes) else given:
            sent += len(part) if isinstance(part, bytes) else 0
            yield part

    web.on("/", counting)
    ask(f"{web.url}/#contains=warm")
    sent = 0
    tracemalloc.start()
    try:
        verdict = ask(f"{web.url}/{options}")
        # The test's server runs in this process, so the peak also includes the data that the server
        # prepares. These are at most 512 KiB.
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert verdict.cause == ("unexpected-body" if options else None)
    assert peak < 2 << 20
    # The kernel's buffers accept more data than the probe reads, so the server can send more than
    # the probe's limit.
    assert sent < 32 << 20


def test_fault_21_responses_are_not_decompressed(web: ScriptedHTTP, ask: Ask) -> None:
    """The probe does not decompress responses.

    If a compressed body does not contain the text in `contains`, the hint mentions the compression.
    """
    web.on("/", bomb(1 << 20))
    verdict = ask(f"{web.url}/#contains=00")
    assert verdict.cause == "unexpected-body"
    assert "compressed (gzip)" in verdict.hint
    assert web.requests[-1].header("Accept-Encoding") == "identity"


def test_fault_22_headers_are_bounded(web: ScriptedHTTP, ask: Ask) -> None:
    """The probe accepts 60 KiB of headers.

    If there is 1 MiB of headers, the cause is `protocol`.
    """
    web.on("/", long_head(1 << 20))
    verdict = ask(f"{web.url}/")
    assert verdict.cause == "protocol"
    assert verdict.seen == f"{web.address} sent more than 64 KiB of headers"
    web.on("/", long_head(60 << 10))
    assert ask(f"{web.url}/").ready


def test_fault_23_proxies_of_the_environment_are_ignored(
    enter: Enter, web: ScriptedHTTP, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The probe ignores HTTP_PROXY and similar environment variables."""
    proxy = enter(Proxy())
    for name in (
        "HTTP_PROXY",
        "http_proxy",
        "HTTPS_PROXY",
        "https_proxy",
        "ALL_PROXY",
        "all_proxy",
    ):
        monkeypatch.setenv(name, proxy.url)
    web.on("*", respond())
    assert ask(f"{web.url}/").ready
    assert not proxy.connections


@pytest.mark.slow
def test_refusal_by_one_of_two_addresses_is_inconclusive(
    enter: Enter, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If one address refuses and the other is silent, the endpoint may still exist.

    So `not(...)` keeps waiting.
    """
    full = enter(Full())
    monkeypatch.setattr(Attempt, "addresses", lambda *_, **__: ("127.0.0.2", "127.0.0.1"))
    verdict = ask(f"http://{full.address}/", 0.3)
    assert "refused the connection" in verdict.seen
    assert verdict.inconclusive


# -- proxies


def test_proxy_for_http(enter: Enter, web: ScriptedHTTP, ask: Ask) -> None:
    """If the target uses http, the probe sends the whole URL to the proxy."""
    proxy = enter(Proxy())
    web.on("*", respond(200, b"by proxy"))
    assert ask(f"{web.url}/x?y#proxy={proxy.url}#contains=by proxy").ready
    assert proxy.requests[0].raw.startswith(f"GET {web.url}/x?y HTTP/1.1\r\n".encode())
    assert proxy.requests[0].header("Host") == web.address


def test_proxy_for_https(enter: Enter, authority: Authority, ask: Ask, tmp_path: Path) -> None:
    """If the target uses https, the probe opens a tunnel through the proxy, so the proxy never sees
    the credentials."""
    proxy = enter(Proxy())
    web = enter(ScriptedHTTP(tls=TLS(authority.issue())))
    web.on("*", respond())
    (tmp_path / "token").write_text("t0ken-of-mine")
    where = f"https://localhost:{web.port}/#ca={authority.file}#token-file={tmp_path}/token"
    assert ask(f"{where}#proxy={proxy.url.replace('//', '//me:pr0xy-pass@')}").ready
    assert web.requests[0].header("Authorization") == "Bearer t0ken-of-mine"
    assert web.requests[0].header("Proxy-Authorization") is None
    login = base64.b64encode(b"me:pr0xy-pass").decode()
    assert proxy.requests[0].raw.decode() == (
        f"CONNECT localhost:{web.port} HTTP/1.1\r\nHost: localhost:{web.port}\r\n"
        f"Proxy-Authorization: Basic {login}\r\n\r\n"
    )


@pytest.mark.parametrize(
    "login",
    ["me:pr0xy-pass", "pr0xy-pass", "me:12%2Fpr0xy-pass", "me:12?pr0xy-pass", "me:a//pr0xy-pass"],
)
def test_password_of_a_proxy_is_masked(web: ScriptedHTTP, ask: Ask, login: str) -> None:
    """The proxy gets the whole login.

    If it repeats the password or the token, the gate masks it.
    """
    plain = login.replace("%2F", "/")
    web.on("*", respond(503, f"denied: {plain.removeprefix('me:')}".encode()))
    verdict = ask(f"http://x.example/#proxy=http://{login}@{web.address}")
    assert "denied: ***" in verdict.seen
    assert "pr0xy-pass" not in verdict.seen
    sent = base64.b64encode((plain if ":" in plain else f"{plain}:").encode()).decode()
    assert web.requests[0].header("Proxy-Authorization") == f"Basic {sent}"


def test_refusals_of_a_proxy(enter: Enter, web: ScriptedHTTP, ask: Ask) -> None:
    """If the proxy returns the status 407, it requires a login or refuses the given one.

    If it refuses to open a tunnel, the cause is `unreachable`.
    """
    web.on("*", respond(407))
    for where in ("http://x.example/", "https://x.example/"):
        verdict = ask(f"{where}#proxy={web.url}")
        assert verdict.cause == "auth-required"
        assert verdict.seen == "the proxy returned 407 Proxy Authentication Required"
        login = web.url.replace("//", "//me:pr0xy-pass@")
        assert ask(f"{where}#proxy={login}").cause == "auth-refused"
    dead = enter(Server(opened=False))
    proxy = enter(Proxy())
    verdict = ask(f"https://{dead.address}/#proxy={proxy.url}")
    assert verdict.cause == "unreachable"
    assert verdict.seen == (
        f"the proxy {proxy.address} returned 502 Bad Gateway to CONNECT {dead.address}"
    )
    assert ask(f"{web.url}/#proxy=http://{dead.address}").cause == "refused"


def test_connection_errors_name_the_proxy(enter: Enter, authority: Authority, ask: Ask) -> None:
    """A message shows whether an address is that of the proxy, or that of the server at the end of
    the tunnel."""
    dead, closing, proxy = enter(Server(opened=False)), enter(Server(close)), enter(Proxy())
    seen = ask(f"http://x.example/#proxy=http://{dead.address}").seen
    assert seen == f"cannot connect to the proxy: {dead.address} refused the connection"
    seen = ask(f"http://x.example/#proxy=http://{closing.address}").seen
    assert seen.startswith(f"the proxy {closing.address} ")
    web = enter(ScriptedHTTP(tls=TLS(authority.issue())))
    seen = ask(f"https://{web.address}/#proxy={proxy.url}").seen
    assert f"of {web.address} (through the proxy {proxy.address}) is not trusted" in seen


# -- TLS


def test_options_of_tls(enter: Enter, authority: Authority, ask: Ask) -> None:
    """The probe sends its request only if the connection satisfies every TLS option in the
    target."""
    mine = authority.client()
    secured = TLS(authority.issue("inner.example", days=20.5), demand=authority, alpn=("http/1.1",))
    web = enter(ScriptedHTTP(tls=secured))
    web.on("*", respond())
    where = f"https://localhost:{web.port}/"
    good = (
        f"#ca={authority.file}#server-name=inner.example#cert={mine.chain}#key={mine.key}"
        "#alpn=http/1.1"
    )
    assert ask(where + good + "#min-days=20").ready
    for options, cause in (
        (good + "#min-days=30", "tls-expired"),
        (good.replace("#server-name=inner.example", ""), "tls-name"),
        (good.replace(f"#ca={authority.file}", ""), "tls-untrusted"),
        (f"#ca={authority.file}#server-name=inner.example", "tls-client-cert"),
    ):
        assert ask(where + options).cause == cause
    assert len(web.requests) == 1
    assert ask(f"{where}#insecure#cert={mine.chain}#key={mine.key}").ready


def test_http_1_1_is_offered_but_not_required(enter: Enter, authority: Authority, ask: Ask) -> None:
    """In the TLS handshake, the probe offers HTTP/1.1 (ALPN).

    It also accepts a server that ignores the offer.
    """
    chosen = []

    def behave(connection: Connection) -> None:
        connection.read()
        chosen.append(connection.socket.selected_alpn_protocol())  # type: ignore[attr-defined]
        connection.write(respond())

    for alpn in ((), ("h2", "http/1.1")):
        server = enter(Server(behave, tls=TLS(authority.issue(), alpn=alpn)))
        assert ask(f"https://localhost:{server.port}/#ca={authority.file}").ready
    assert chosen == [None, "http/1.1"]


@pytest.mark.system
def test_plain_text_to_a_tls_port(enter: Enter, authority: Authority, ask: Ask) -> None:
    """If an http target reaches a TLS port, the cause is `protocol`, and the hint suggests
    https."""
    nginx = enter(Nginx("location / { return 200; }", certificate=authority.issue()))
    verdict = ask(f"http://localhost:{nginx.https_port}/")
    assert verdict.cause == "protocol"
    assert verdict.seen.startswith(
        f"127.0.0.1:{nginx.https_port} requires TLS: GET / returned 400 "
    )
    assert verdict.hint == "use https://"
    alert = enter(Server(say(b"\x15\x03\x01\x00\x02\x02\x46", then=close)))
    verdict = ask(f"http://{alert.address}/")
    assert verdict.cause == "protocol"
    assert verdict.seen == f"{alert.address} replied in TLS to a plain-text request"
    assert verdict.hint == "use https://"


@pytest.mark.system
def test_tls_to_a_plain_port(enter: Enter, ask: Ask) -> None:
    """If an https target reaches a port that does not use TLS, the cause is `tls-plaintext`, and
    the hint suggests http."""
    nginx = enter(Nginx("location / { return 200; }"))
    verdict = ask(f"https://localhost:{nginx.port}/")
    assert verdict.cause == "tls-plaintext"
    assert verdict.hint == "use http://"


@pytest.mark.system
def test_real_nginx(enter: Enter, authority: Authority, ask: Ask) -> None:
    """An endpoint of a real nginx is ready over TCP, over TLS and through a Unix socket.

    It is also ready after a redirect.
    """
    nginx = enter(
        Nginx(
            """
            location = /ok { return 200 fine; }
            location = /moved { absolute_redirect off; return 301 /ok; }
            location = /big { try_files /data =404; }
            """,
            certificate=authority.issue(),
            files={"data": "x" * 300_000},
        )
    )
    for where in (nginx.url, nginx.https_url, "http://any.example"):
        options = f"#unix-socket={nginx.socket}" if "any" in where else ""
        options += f"#ca={authority.file}" if where.startswith("https") else ""
        assert ask(f"{where}/ok{options}#contains=fine").ready
        assert ask(f"{where}/moved{options}").ready
        assert ask(f"{where}/big{options}").ready
        assert ask(f"{where}/big{options}#contains=y").cause == "unexpected-body"
    assert nginx.requests()[:3] == ["GET /ok 200", "GET /moved 301", "GET /ok 200"]


# -- connections


@pytest.mark.slow
def test_servers_that_do_not_respond(enter: Enter, ask: Ask) -> None:
    """Each kind of failure has its own cause. If a reply is not HTTP, the verdict quotes it."""
    behaviours: tuple[tuple[Behaviour, str], ...] = (
        (close, "closed-early"),
        (reset(), "closed-early"),
        (hang, "no-reply"),
        (say(b"HTTP/1.1 200 OK\r\nContent-Le"), "no-reply"),
        (say(b"HTTP/1.1 200 OK\r\nContent-Le", then=close), "closed-early"),
        (say(b"SSH-2.0-OpenSSH_9.2\r\n"), "protocol"),
        (say(b"\x00\x00\x12\x04\x00\x00\x00\x00\x00\x00\x03"), "protocol"),
    )
    for behaviour, cause in behaviours:
        server = enter(Server(behaviour))
        assert ask(f"http://{server.address}/", timeout=0.5).cause == cause
    server = enter(Server(say(b"-ERR unknown\x1b[2J command")))
    verdict = ask(f"http://{server.address}/")
    assert verdict.cause == "protocol"
    assert verdict.seen == (
        rf"{server.address} does not speak HTTP/1.1; it sent '-ERR unknown\x1b[2J command'"
    )
    assert ask(f"http://{enter(Server(opened=False)).address}/").cause == "refused"
    assert ask(f"http://{enter(Full()).address}/", timeout=0.3).cause == "connect-timeout"


@pytest.mark.slow
def test_a_slow_body_ends_at_the_deadline(web: ScriptedHTTP, ask: Ask) -> None:
    """A slow body does not extend the attempt beyond its deadline.

    If only the status matters, the probe does not read the body.
    """
    web.on("/", slow(b"x" * 100, every=0.1))
    began = time.monotonic()
    assert ask(f"{web.url}/#contains=y", timeout=0.5).cause == "no-reply"
    assert time.monotonic() - began < 8
    assert ask(f"{web.url}/", timeout=0.5).ready


def test_an_incomplete_body_is_closed_early(web: ScriptedHTTP, ask: Ask) -> None:
    """If the connection ends in the middle of a body, and a text in `contains` is missing, the
    cause is `closed-early`."""
    web.on("/", b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhello")
    assert ask(f"{web.url}/#contains=zz").cause == "closed-early"
    assert ask(f"{web.url}/#contains=hello").ready


@pytest.mark.slow
def test_a_small_body_is_read_to_its_end(enter: Enter, ask: Ask) -> None:
    """The probe reads a small body to its end.

    Otherwise, the server would see a connection reset.
    """
    ends: list[bytes | OSError] = []

    def behave(connection: Connection) -> None:
        connection.read()
        connection.write(respond(200, b"x" * 20_000))
        try:
            ends.append(connection.socket.recv(1))
        except OSError as error:
            ends.append(error)

    server = enter(Server(behave))
    assert ask(f"http://{server.address}/").ready
    assert server.connections[0].ended.wait(10)
    assert ends == [b""]


# -- errors and secrets


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("#status=6", "not a status"),
        ("#status=abc", "not a status"),
        ("#status=099", "not a status"),
        ("#status=300-200", "is reversed; use 200-300"),
        ("#method=G ET", "not a supported method"),
        ("#method=CONNECT", "not a supported method"),
        ("#header=no colon", "the colon is missing"),
        ("#header=Authorization:", "the value of Authorization is missing"),
        ("#header=X-Key", "the colon is missing"),
        ("#header=X-Key: a%0D%0AX-Injected: b", "line break"),
        ("#header=: x", "not a valid header name"),
        ("#header-file=X-Key", "not a header name and a path"),
        ("#header-file==/x", "not a header name and a path"),
        ("#user=a:b", "the user contains a colon"),
        ("#password-file=/x", "needs a user"),
        ("#password-env=X", "needs a user"),
        ("#user=a#password-file=/x#password-env=X", "more than one password"),
        ("#user=a#token-file=/x", "more than one kind of credentials"),
        ("#token-file=/x#header=Authorization: y", "more than one kind of credentials"),
        ("#token-file=/x#header-file=authorization=/y", "more than one kind of credentials"),
        ("#json=status:>x", '; for a text that starts with >, write status:">x"'),
        ("#json=:x", "lacks a name"),
        ("#json=a[x]:1", "not an index"),
        ("#redirects=all", "use same-origin, none or any"),
        ("#proxy=https://x:1", "not valid"),
        ("#proxy=x:1", "not valid"),
        ("#proxy=http://x:0", "not valid"),
        ("#proxy=http://x:1#unix-socket=/s", "#proxy= does not work with #unix-socket="),
        ("#redirects=any#unix-socket=/s", "#redirects=any does not work with #unix-socket="),
        ("#method=HEAD#contains=x", "HEAD does not return"),
        ("#method=HEAD#json=a:1", "HEAD does not return"),
        ("#ca=/x", "no option #ca"),
    ],
)
def test_errors_in_options(options: str, words: str) -> None:
    """The parser reports an error in an option before the probe connects."""
    with pytest.raises(UsageError) as caught:
        reading.parse(f"http://x/{options}")
    assert reports(caught.value, words)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("http://a:b@x/#user=c", "has a user before the host and in #user="),
        ("http://a:b@x/#password-file=/x", "more than one password"),
        ("http://a:b%0A@x/", "line break"),
        ("https://x/#alpn=h2", "uses only HTTP/1.1"),
        ("https://x/#key=/k", "needs a certificate"),
    ],
)
def test_errors_in_the_url(text: str, words: str) -> None:
    """The parser reports options that contradict the URL."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, words)


CANARY = "c4nary-v4lue"


@pytest.mark.parametrize(
    ("text", "files"),
    [
        ("http://me:c4nary-v4lue@{address}/", ""),
        ("http://{address}/?token=c4nary-v4lue", ""),
        ("http://{address}/#header=X-Key: c4nary-v4lue", ""),
        ("http://{address}/#header=Authorization: Bearer c4nary-v4lue", ""),
        ("http://{address}/#header-file=X-Key={folder}/secret", CANARY),
        ("http://{address}/#token-file={folder}/secret", CANARY),
        ("http://{address}/#user=me#password-file={folder}/secret", CANARY),
        ("http://{address}/#user=me#password-env=CANARY", ""),
        ("http://{address}/#proxy=http://me:c4nary-v4lue@{address}", ""),
    ],
)
def test_fault_68_echoed_secrets_are_masked(
    text: str,
    files: str,
    web: ScriptedHTTP,
    ask: Ask,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """No verdict shows a secret, even if the server's reply repeats the whole request."""
    monkeypatch.setenv("CANARY", CANARY)
    (tmp_path / "secret").write_text(files)

    def echo(request: Request) -> bytes:
        raw = request.raw
        words = [base64.b64decode(word) for word in raw.split() if word.startswith(b"bWU6")]
        return respond(
            500, b" ".join((*words, *raw.replace(b"\r\n", b" ").split())), ("Via", "1.1 proxy")
        )

    web.on("*", echo)
    filled = text.format(address=web.address, folder=tmp_path)
    encoded = base64.b64encode(f"me:{CANARY}".encode()).decode()
    for options in ("", "#contains=zzzz#status=500", "#json=a:1#status=500"):
        verdict = ask(filled + options)
        assert verdict.cause in ("unexpected-status", "unexpected-body")
        for shown in (verdict.seen, verdict.hint, str(reading.parse(filled))):
            assert CANARY not in shown
            assert encoded not in shown
    web.on("*", redirect(f"http://{CANARY}.example/{CANARY}?{CANARY}"))
    assert CANARY not in ask(filled).seen
