"""`#body=` and `#body-file=`."""

import json
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, redirect, respond
from harness.process import run
from service_precheck import reading


@pytest.mark.parametrize(
    ("body", "options", "kind"),
    [
        ("{}", "", "application/json"),
        ('[{"to": "zoë@example.org", "url": "http://a/"}]', "", "application/json"),
        ("a=1&b=2", "", "application/x-www-form-urlencoded"),
        ("<a/>", "#header=content-type: text/xml", "text/xml"),
    ],
)
def test_body(web: ScriptedHTTP, ask: Ask, body: str, options: str, kind: str) -> None:
    """The server gets the body with a fitting type, which a header can replace."""
    web.on("*", respond())
    assert ask(f"{web.url}/#method=POST#body={body}{options}").ready
    assert web.requests[0].body == body.encode()
    assert web.requests[0].header("Content-Type") == kind


def test_file(web: ScriptedHTTP, ask: Ask, tmp_path: Path) -> None:
    """Each attempt sends the file's exact bytes, unless it is missing or too long."""
    web.on("*", respond())
    file = tmp_path / "body"
    target = f"{web.url}/#method=DELETE#body-file={file}"
    assert ask(target).cause == "local"
    file.write_bytes(b"\xff\0\r\n")
    assert ask(target).ready
    assert web.requests[0].body == file.read_bytes()
    file.write_bytes(bytes(65_537))
    assert ask(target).cause == "local"


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
def test_redirects(enter: Enter, web: ScriptedHTTP, ask: Ask, status: int) -> None:
    """Only 307 and 308 repeat a POST, and another origin never gets the body."""
    other = enter(ScriptedHTTP())
    other.on("*", respond())
    web.on("/near", redirect("/end", status))
    web.on("/far", redirect(other.url, status))
    web.on("/end", respond())
    options = "#method=POST#body={}#redirects=any"
    assert ask(f"{web.url}/near{options}").ready
    last = web.requests[-1]
    assert (last.method, last.body) == (("POST", b"{}") if status > 303 else ("GET", b""))
    assert ask(f"{web.url}/far{options}").cause == ("redirect" if status > 303 else None)
    assert not any(request.body for request in other.requests)


@pytest.mark.parametrize("status", [301, 307])
def test_other_methods_keep_the_body_at_its_origin(
    enter: Enter, web: ScriptedHTTP, ask: Ask, status: int
) -> None:
    """Unlike a POST, a PUT would keep its body after each of these redirects."""
    other = enter(ScriptedHTTP())
    web.on("*", redirect(other.url, status))
    assert ask(f"{web.url}/#method=PUT#body={{}}#redirects=any").cause == "redirect"
    assert not other.requests


@pytest.mark.parametrize("body", ["c4nary-v4lue", "a=1&key=c4nary-v4lue", '{"key":"c4nary-v4lue"}'])
def test_secrets(web: ScriptedHTTP, ask: Ask, tmp_path: Path, body: str) -> None:
    """No output shows a value from the body, even if the server repeats it."""
    web.on("*", respond(400, b"unknown: c4nary-v4lue"))
    (tmp_path / "body").write_text(body)
    for option in (f"body={body}", f"body-file={tmp_path}/body"):
        target = f"{web.url}/#method=POST#{option}"
        assert "(unknown: ***)" in ask(target).seen
        assert "c4nary-v4lue" not in str(reading.parse(target))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "advice"),
    [
        ("#body=c4nary", "#contains="),
        ("#method=HEAD#body-file=/a", "#contains="),
        ("#method=POST#body=c4nary#body-file=/a", "keep one"),
        ("#method=POST#body=@/c4nary.json", "#body-file="),
    ],
)
def test_errors(options: str, advice: str) -> None:
    """GET and HEAD have no body, and no request has two."""
    done = run(f"http://127.0.0.1:1/{options}")
    assert done.status == 2
    assert advice in done.stderr
    assert "c4nary" not in done.stderr


@pytest.mark.parametrize("value", ["my old red fox", 'c4n"ary', "c4n<a'ry"])
def test_strings_in_json(web: ScriptedHTTP, ask: Ask, value: str) -> None:
    """A value is masked even if spaces or quotes divide it. The name of its field is not."""
    web.on("*", respond(400, f"bad phrase: {value}".encode()))
    body = json.dumps({"phrase": value})
    assert "(bad phrase: ***)" in ask(f"{web.url}/#method=POST#body={body}").seen


@pytest.mark.slow
@pytest.mark.parametrize("body", ['{"id": 1, "c4nary": "{"}', '[{"q":"{a(b:1){c4nary}}"}]'])
def test_json_in_a_group(body: str) -> None:
    """If a group cuts the body, the error gives advice that works."""
    group = "any(http://127.0.0.1:1#method=POST#body={}, 127.0.0.1:2)"
    done = run(group.format(body))
    assert done.status == 2
    assert "write %2C or %29, or use #body-file=" in done.stderr
    assert "c4nary" not in done.stderr
    reading.parse(group.format(body.replace(",", "%2C").replace(")", "%29")))
