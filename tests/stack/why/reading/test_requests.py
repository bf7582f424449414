"""`why` needs few requests, and answers even if some of them fail."""

import re

import pytest

from service_precheck.stack.why.fetching.replies import SPARE_LOGS
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import ask, expect
from tests.stack.why.situations import API_FAILS_ITS_PROBE, many


@pytest.mark.parametrize("word", ["logs", "events"])
def test_missing_permissions(word: str) -> None:
    """Without logs or events, `why` still answers, and says what it could not read."""
    snapshot = Snapshot.of("readiness-gets-404")
    snapshot.now += 60
    snapshot.forbidden.add(word)
    assert word in expect(snapshot, "web", API_FAILS_ITS_PROBE).notes


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stack", "name", "logs"), [("secret-missing", "web", 0), ("endpoint-reports-down", "web", 2)]
)
def test_a_hundred_workloads(stack: str, name: str, logs: int) -> None:
    """The number of requests does not grow with the number of gates that wait for the same
    thing."""
    snapshot = Snapshot.of(stack)
    snapshot.discovery = {"api-versions": "v1 apps/v1"}
    many(snapshot, name, 98)
    found = ask(snapshot)
    text = found.text
    verbs = sorted(request.split()[0] for request in snapshot.requests)
    lists = 10 if "configMap" in snapshot.lines() else 9
    assert verbs == ["api-resources"] + ["get"] * lists + ["logs"] * logs
    assert (len(found.answer.resources), len(found.answer.causes)) == (100, 1)
    assert "100" in text.splitlines()[0]
    assert all(f"copy{number}" in text for number in range(98))
    assert len(text.splitlines()) < 30


def test_the_logs_of_many_ready_workloads() -> None:
    """The answer says how many it has left out. A question about one of them reads its log."""
    snapshot = Snapshot.of("all-is-up")
    many(snapshot, "shop", SPARE_LOGS + 1)
    assert "Left out 3 logs" in ask(snapshot).notes
    logs = {request for request in snapshot.requests if request.startswith("logs")}
    assert len(logs) == SPARE_LOGS
    assert not any(request.startswith(f"logs copy{SPARE_LOGS}") for request in logs)
    ask(snapshot, f"copy{SPARE_LOGS}")
    assert any(request.startswith(f"logs copy{SPARE_LOGS}") for request in snapshot.requests)


def test_a_log_that_is_gone() -> None:
    """Gates that look alike share one log. If it is unavailable, each has its own."""
    snapshot = Snapshot.of("target-from-a-secret")
    many(snapshot, "shop", 2)
    snapshot.logs = {key: log for key, log in snapshot.logs.items() if "/shop-" not in key}
    assert {str(workload) for workload in snapshot.answer().explanations[0].resources} >= {
        "deployment/copy0",
        "deployment/copy1",
    }


def test_many_gates_do_not_displace_a_quote() -> None:
    """If many gates wait for a slow workload, `why` reads the log of this workload, but none of
    theirs."""
    snapshot = Snapshot.of("job-still-running")
    snapshot.answer()
    needed = {request for request in snapshot.requests if re.match("logs (?!shop)", request)}
    many(snapshot, "shop", 20)
    snapshot.requests.clear()
    snapshot.answer()
    assert needed
    assert {request for request in snapshot.requests if request.startswith("logs")} == needed
