"""Tests of `influxdb:` with a real server.

The probe is ready only if the server accepts a write.
"""

import subprocess
from collections.abc import Callable, Iterator

import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.fixtures import Enter
from harness.opening import opened
from harness.process import Gate
from harness.protocols.influxdb.server import InfluxDB
from harness.tls import Authority

pytestmark = pytest.mark.xdist_group("influxdb")


@pytest.fixture(scope="module")
def server() -> Iterator[InfluxDB]:
    """Return a server without TLS."""
    with InfluxDB() as started:
        started.wait_until(started.works)
        yield started


def test_version(server: InfluxDB) -> None:
    """The documentation lists the version of InfluxDB that these tests use."""
    shown = subprocess.run([server.argv[0], "version"], capture_output=True, text=True).stdout
    check_version("influxdb", f"InfluxDB {shown.split()[1].removeprefix('v')}")


def test_ready(server: InfluxDB, ask: Ask) -> None:
    """A server that has started is ready.

    If the target names a database, the database must exist.
    """
    assert ask(f"influxdb://{server.address}").ready
    verdict = ask(f"influxdb://app:secret@{server.address}/shop")
    assert verdict.ready
    assert verdict.seen.endswith(", and the database shop exists")
    verdict = ask(f"influxdb://{server.address}/sho")
    assert verdict.cause == "missing-object"
    assert verdict.seen == "InfluxDB lists no database sho"


def test_logins(ask: Ask, enter: Enter) -> None:
    """The probe checks a password even if the target names no database.

    The user needs no permission.
    """
    guarded = enter(InfluxDB(logins=True))
    guarded.wait_until(lambda: ask(f"influxdb://{guarded.address}").ready)
    assert ask(f"influxdb://app:secret@{guarded.address}").cause == "forbidden"
    guarded.create_user("app", "secret")
    assert ask(f"influxdb://app:wrong@{guarded.address}").cause == "auth-refused"
    assert ask(f"influxdb://app:wrong@{guarded.address}/shop").cause == "auth-refused"
    assert ask(f"influxdb://{guarded.address}/shop").cause == "auth-required"
    verdict = ask(f"influxdb://app:secret@{guarded.address}")
    assert verdict.ready, verdict
    assert verdict.seen.endswith(", and the user can send queries")


def test_starts_under_the_gate(enter: Enter, gate: Callable[..., Gate]) -> None:
    """A gate opens when the server accepts writes, and not earlier.

    After a restart, so does a second gate.
    """
    late = InfluxDB()
    running = gate(f"influxdb://{late.address}")
    running.wait_output("refused")
    enter(late)
    opened(running, late.works)
    late.stop()
    running = gate(f"influxdb://{late.address}")
    running.wait_output("refused")
    late.start()
    opened(running, late.works)


def test_hangs(server: InfluxDB, ask: Ask) -> None:
    """A server that hangs accepts connections but never replies, so the cause is `no-reply`."""
    server.pause()
    try:
        verdict = ask(f"influxdb://{server.address}", 0.4)
    finally:
        server.resume()
    assert verdict.cause == "no-reply"


def test_tls(server: InfluxDB, ask: Ask, enter: Enter, authority: Authority) -> None:
    """A server may require TLS. The hints explain how to turn TLS on and off."""
    secure = enter(InfluxDB(authority.issue()))
    secure.wait_until(secure.works)
    assert ask(f"influxdb://{secure.address}#ca={authority.file}").ready
    assert ask(f"influxdb://{secure.address}#tls", 2).cause == "tls-untrusted"
    verdict = ask(f"influxdb://{secure.address}", 2)
    assert (verdict.cause, verdict.hint) == ("protocol", "add #tls")
    verdict = ask(f"influxdb://{server.address}#tls", 2)
    assert (verdict.cause, verdict.hint) == (
        "tls-plaintext",
        "remove #tls and the other TLS options",
    )
