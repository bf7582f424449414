"""`auto#required` never starts the application without a server."""

import os
from collections.abc import Iterator
from contextlib import closing
from unittest.mock import patch

import pytest

from harness.ports import free_port
from harness.process import call
from service_precheck import Monitor, UsageError, wait
from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine import session
from service_precheck.engine.gate import RESTART_SECONDS
from service_precheck.engine.state import ExitStatus, Outcome
from service_precheck.targets.groups import Group, GroupKind
from tests.discovery.examples import LOGIN, PG, nodes
from tests.engine.simulated import DOWN, Simulation
from tests.monitor.running import until

REFUSED = Verdict(Cause.AUTH_REFUSED, "refuses the login")
# The tests open each gate by hand after this many seconds.
END = 3600.0
SERVERS = [PG, f"DB_HOST=db | {LOGIN}", "REDIS_URL=redis://:pw@cache"]


def outcome(settings: str, target: str, verdict: Verdict, **options: object) -> Outcome:
    """Return how a gate ends in simulated time, if each probe returns the same verdict."""
    members = nodes(settings, target)
    with Simulation() as sim, patch.object(session, "probe", return_value=verdict):
        sim.reason_to_open = lambda: "the end" if sim.now - sim.begun >= END else ""
        return sim.run_tree(Group(GroupKind.ALL, len(members), members), **options)


@pytest.mark.parametrize("settings", SERVERS)
def test_a_timeout_fails_the_gate(settings: str) -> None:
    """Without the option, the same timeout starts the application."""
    failed = outcome(settings, "auto#required#timeout=10m", DOWN)
    assert failed.status is ExitStatus.TIMED_OUT
    assert failed.waited == pytest.approx(600, abs=1)
    assert outcome(settings, "auto#timeout=10m", DOWN).started_without


@pytest.mark.parametrize("settings", SERVERS)
@pytest.mark.parametrize(
    ("target", "status"),
    [
        ("auto", ExitStatus.RESTART),
        ("auto#required", ExitStatus.RESTART),
        ("auto#required#timeout=10m", ExitStatus.TIMED_OUT),
        ("auto#timeout=10m", ExitStatus.OPEN),
    ],
)
def test_a_refused_password(settings: str, target: str, status: ExitStatus) -> None:
    """Without a timeout, only a restart lets a gate read the corrected Secret."""
    ended = outcome(settings, target, REFUSED, is_restarted=True)
    assert ended.status is status
    assert ended.waited >= RESTART_SECONDS


@pytest.mark.parametrize("settings", SERVERS)
@pytest.mark.parametrize("target", ["auto", "auto#required", "auto#required#timeout=10m"])
def test_it_does_not_wait_for_a_mesh(settings: str, target: str) -> None:
    """The proxy may start only after the gate."""
    ended = outcome(settings, target, Verdict(Cause.MESH, "the proxy is not running"))
    assert ended.started_without
    assert ended.waited < 1


@pytest.mark.parametrize(
    ("cause", "status"), [(Cause.FAILED, ExitStatus.FAILED), (Cause.LOCAL, ExitStatus.OPEN)]
)
def test_a_final_failure(cause: Cause, status: ExitStatus) -> None:
    """The server's failure fails the gate. A limit of the gate itself does not."""
    verdict = Verdict(cause, "cannot work", final=True)
    assert outcome(PG, "auto#required", verdict).status is status
    assert outcome(PG, "auto", verdict).status is status
    assert outcome(PG, "auto#timeout=1m", verdict).started_without


@pytest.mark.parametrize(
    ("targets", "variables", "words"),
    [
        (["auto#required"], {}, "found no database"),
        (["auto#required", "api:80"], {"API_URL": "http://api"}, "found no database"),
        (["auto#required#ignore=db"], {"DB_HOST": "db"}, "skipped DB_HOST because #ignore="),
        (["auto#required", "auto#optional"], {"DB_HOST": "db"}, "contradict"),
    ],
)
def test_no_server_is_an_error(targets: list[str], variables: dict[str, str], words: str) -> None:
    """The pod would otherwise start at once, and nobody would notice."""
    done = call("check", *targets, env=variables)
    assert done.status == 2
    assert words in " ".join(done.stderr.split())


def test_no_server_in_the_library() -> None:
    """The error comes before the wait."""
    with patch.dict(os.environ, clear=True), pytest.raises(UsageError, match="found no"):
        wait("auto#required")


@pytest.mark.parametrize("written", ["env(DB_HOST)#role=primary", "db:5432#optional"])
@pytest.mark.parametrize("target", ["auto", "auto#required"])
def test_a_replaced_server_counts(target: str, written: str) -> None:
    """The README's second step must not turn into an error."""
    assert len(nodes(PG, target, written)) == 1


@pytest.fixture
def dead() -> Iterator[None]:
    """Make the address of a closed port the only one in the environment."""
    with patch.dict(os.environ, {"REDIS_URL": f"redis://127.0.0.1:{free_port()}"}, clear=True):
        yield


@pytest.mark.slow
@pytest.mark.usefixtures("dead")
def test_the_monitor() -> None:
    """The replica stays unready. Without the option, the status is `warn`."""
    with closing(Monitor("auto#required", every=0.1)) as monitor:
        monitor.start()
        until(lambda: all(monitor[name] is False for name in monitor))
        assert monitor.status() == "fail"
