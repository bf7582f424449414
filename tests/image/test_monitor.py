"""`precheck monitor` in the image, with the limits of a pod."""

import re
import time
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.http_servers import HOLD, Answer, ScriptedHTTP, respond
from harness.netns import NetworkNamespace
from tests.image.containers import LIMIT_BYTES, Container, Image

pytestmark = pytest.mark.timeout(300)

PAGES = ("/livez", "/readyz?verbose", "/healthz", "/", "/metrics")


def read(netns: NetworkNamespace, path: str) -> str:
    """Return the content of a page of the monitor."""

    def request() -> str:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.addheaders = [("Accept", "application/openmetrics-text")]
        try:
            reply = opener.open(f"http://127.0.0.1:8081{path}", timeout=30)
        except urllib.error.HTTPError as error:
            # Just after its start, the monitor is not ready yet.
            reply = error
        with reply:
            return str(reply.read().decode())

    return netns.inside(request)


@pytest.mark.parametrize(
    "answer", [respond(200), respond(503), [HOLD]], ids=["up", "down", "silent"]
)
@pytest.mark.parametrize("count", [10, 100])
def test_needs_at_most_48_mib(
    answer: Answer, count: int, own_image: Image, root: Path, tmp_path: Path, enter: Enter
) -> None:
    """The monitor fits in 48 MiB, with 10 or 100 dependencies, and whatever their state is.

    This is true for the memory of the process, which includes shared libraries, and for that of the
    container, which includes the page cache and the files in /dev/shm.
    """
    netns = enter(NetworkNamespace())
    web = enter(ScriptedHTTP(place=netns))
    web.on("*", answer)
    targets = [f"{web.url}/{number}#attempt-timeout=1s#optional" for number in range(count)]
    shared = tmp_path / "shm"
    shared.mkdir()
    shared.chmod(0o1777)
    monitor = enter(
        Container(
            own_image,
            root,
            tmp_path,
            "--every=1s",
            *targets,
            entrypoint=["precheck", "monitor"],
            netns=netns,
            files={"/dev/shm": shared},
            memory=LIMIT_BYTES,
        )
    )
    monitor.wait_output("watching")
    end = time.monotonic() + 60
    min_probes = 0
    while min_probes < 5:
        assert time.monotonic() < end
        metrics = [read(netns, path) for path in PAGES][-1]
        probes = re.findall(
            r"^precheck_dependency_probe_seconds_count.* (\d+)\.0$", metrics, re.MULTILINE
        )
        assert len(probes) == count
        min_probes = min(map(int, probes))
    assert "<html" in read(netns, "/")
    assert monitor.resident() <= LIMIT_BYTES
    assert monitor.peak() <= LIMIT_BYTES
