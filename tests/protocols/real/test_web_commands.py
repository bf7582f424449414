"""The translation of a curl or wget command is never ready while the real command fails."""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Iterator

import pytest

from service_precheck.targets.commands import recognized
from tests.bed.asking import Ask
from tests.bed.pages import ScriptedHTTP, page, redirect
from tests.bed.process import need

PAGES = {
    "/ok": page(200, b"healthy"),
    "/empty": page(204),
    "/to-ok": redirect("/ok"),
    "/to-error": redirect("/error"),
    "/login": page(401, b"missing authentication"),
    "/absent": page(404, b"healthy"),
    "/error": page(500, b"healthy"),
}
# These commands must have a translation.
USUAL = """
curl -s URL
curl -sf URL
curl -sL URL
curl -sfL URL
curl -sfI URL
curl -sfIL URL
curl -sf -o /dev/null -w '%{http_code}' URL
curl -s URL | grep healthy
curl -sf URL | grep healthy
curl -sL URL | grep healthy
curl -sfL URL | grep healthy
curl -s URL | grep 'missing authentication'
curl -sI URL | grep '200 OK'
curl -sI URL | grep 'HTTP/1.1 302'
curl -sIL URL | grep '200 OK'
curl -si URL | grep 200
curl -si URL | grep 500
curl -s -w '%{http_code}' URL | grep 200
curl -s -o /dev/null -w '%{http_code}' URL | grep -q 200
curl -s -o /dev/null -w '%{http_code}' URL | grep -q 302
curl -sL -o /dev/null -w '%{http_code}' URL | grep -q 200
[ "$(curl -s -o /dev/null -w "%{http_code}" URL)" = 200 ]
[ "$(curl -sIo /dev/null -w '%{http_code}' URL)" = 204 ]
[ "$(curl -sfL --output /dev/null -w '%{http_code}' URL)" = 401 ]
wget -q -t1 --spider URL
wget -qO- URL
wget -qO- URL | grep healthy
wget -S -t1 --spider URL 2>&1 | grep '200 OK'
wget -qS -O /dev/null URL 2>&1 | grep '404 Not'
"""
# These commands rarely do what their authors expect, so they may have no translation.
ODD = """
curl -sL -o /dev/null -w '%{http_code}' URL | grep -q 302
curl -sIL URL | grep 302
curl -sfi URL | grep 500
curl -sfI URL | grep 404
curl -sI -o /dev/null URL | grep 200
curl -si -o /dev/null URL | grep 200
curl -s -o /dev/null -w '%{http_code}' URL | grep '200 OK'
curl -sf URL | grep 'missing authentication'
curl -sf -X HEAD URL
curl -s URL >/dev/null | grep healthy
curl -sI URL >/dev/null 2>&1 | grep 200
[ "$(curl -s -w '%{http_code}' URL)" = 200 ]
[ "$(curl -sI -w '%{http_code}' URL)" = 200 ]
wget -qO- URL | grep 'missing authentication'
wget -qS -t1 --spider URL | grep 200
wget -qS -O- URL 2>/dev/null | grep 200
wget -qS -t1 --spider URL 2>&1 | grep 302
"""


@pytest.fixture(scope="module")
def url() -> Iterator[str]:
    with ScriptedHTTP() as server:
        for path, whole in PAGES.items():
            head = b"".join(whole.partition(b"\r\n\r\n")[:2])
            server.on(path, lambda request, a=head, b=whole: a if request.method == "HEAD" else b)  # type: ignore[misc]
        yield server.url


@pytest.mark.parametrize("command", [*USUAL.strip().split("\n"), *ODD.strip().split("\n")])
def test_never_ready_early(command: str, url: str, ask: Ask) -> None:
    """For the usual commands, the target is ready for exactly the pages that the command accepts."""
    tool = "wget" if "wget" in command else "curl"
    need(tool, tool)
    is_usual = command in USUAL.split("\n")
    for path in PAGES:
        text = command.replace("URL", url + path)
        loop = f"until {text}; do sleep 1; done"
        _, targets, _ = recognized(shlex.split(loop), loop)
        if not targets and not is_usual:
            return
        (target,) = targets
        done = subprocess.run(["/bin/sh", "-c", text], capture_output=True, check=False)
        if done.returncode or is_usual:
            assert ask(target).ready == (done.returncode == 0), target
