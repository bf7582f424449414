"""A custom resource is ready only if its status says so, and nothing in it contradicts that."""

import queue
from pathlib import Path

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.process import Gate
from service_precheck import Monitor
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes.kinds import Kind
from service_precheck.kubernetes.readiness_overrides import KINDS
from service_precheck.kubernetes.rules import judge
from tests.kubernetes.api_groups import in_versions, served
from tests.kubernetes.objects import READY, Object, condition
from tests.kubernetes.scripted import ApiServer, event, listed, named
from tests.monitor.running import until

EXAMPLES = yaml.safe_load(Path(__file__).with_name("custom_resources.yaml").read_text())
CASES = [
    (kind, status, answer)
    for kind, example in EXAMPLES.items()
    for answer in ("ready", "waits")
    for status in example[answer]
]
UNCLEAR = {"conditions": [condition("Boiled")], "phase": "Brewing", "login": "hunter2"}
NAMES = st.sampled_from(
    ["conditions", "type", *sorted({name for _, status, _ in CASES for name in status or ()})]
)
ANY_STATUS = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(NAMES, inner, max_size=4),
)


def expanded(value: object) -> object:
    """Return a value with a list of conditions in place of each `is`."""
    if not isinstance(value, dict):
        return list(map(expanded, value)) if isinstance(value, list) else value
    fields = {name: expanded(item) for name, item in value.items() if name != "is"}
    if "is" in value:
        fields["conditions"] = [condition(*pair.split("=")) for pair in value["is"].split()]
    return fields


def verdict_on(status: object, kind: str = "kettle.example.org") -> Verdict:
    name, _, group = kind.partition(".")
    resource = {"metadata": {"generation": 2}, "spec": EXAMPLES[kind].get("spec")}
    resource |= {} if status is None else {"status": status}
    return judge(Kind(name, f"{name}s", group, "v1"), resource)


@pytest.fixture
def kettle(api: ApiServer, config: Path) -> str:
    """Return a target for a custom kind that the API server has."""
    api.paths["/apis/example.org"] = in_versions("v1")
    api.paths["/apis/example.org/v1"] = served("kettle")
    return f"kube://kettle.example.org/tea#kubeconfig={config}"


@pytest.mark.parametrize(("kind", "status", "answer"), CASES, ids=str)
def test_verdict(kind: str, status: object, answer: str) -> None:
    """Each example gets its verdict. None is final, because an operator may still recover."""
    verdict = verdict_on(expanded(status), kind)
    assert verdict.cause == (None if answer == "ready" else "not-ready"), verdict
    assert not verdict.final


def test_each_rule_in_the_table_has_an_example() -> None:
    """Kinds that share a rule need only one."""
    covered = [KINDS.get(kind) for kind in EXAMPLES]
    assert [kind for kind, readiness in KINDS.items() if readiness not in covered] == []


@pytest.mark.parametrize("padding", [0, 175])
def test_a_password_in_a_message(padding: int) -> None:
    """The verdict masks it, even if the message is cut before the end of the login."""
    message = f"{'.' * padding} postgres://app:hunter2-and-more@db, password hunter2"
    failed = condition("Ready", "False", message=message)
    for status in ({"conditions": [failed]}, {"phase": "Failed", "message": message}):
        assert "postgres://***@db" in verdict_on(status).seen
        assert "hunter2" not in verdict_on(status).seen


def test_a_stalled_object() -> None:
    """The cause is `failed`, with the controller's message."""
    verdict = verdict_on({"conditions": [READY, condition("Stalled", message="no such chart")]})
    assert (verdict.cause, verdict.final) == ("failed", False)
    assert "no such chart" in verdict.seen


@pytest.mark.parametrize(
    "status",
    [
        "Ready",
        {"conditions": {"Ready": "True"}},
        {"conditions": [READY, "Degraded"]},
        {"conditions": [{"type": "Ready", "status": True}]},
        {"conditions": [READY, {"type": "Stalled"}]},
        {"conditions": [READY], "phase": ["Failed"]},
        {"conditions": [READY], "readyReplicas": "none"},
        {"conditions": [READY], "observedGeneration": {}},
    ],
)
def test_a_malformed_status(status: object) -> None:
    """The object is not ready, and the verdict gives the reason."""
    verdict = verdict_on(status)
    assert verdict.cause == "not-ready"
    assert "malformed" in verdict.seen


@pytest.mark.slow
@settings(max_examples=200, deadline=None)
@given(ANY_STATUS)
def test_any_status_gets_a_verdict(status: object) -> None:
    """No rule raises an exception."""
    assert {verdict_on(status, kind).cause for kind in EXAMPLES} <= {None, "not-ready"}


def test_a_database_that_is_ready_without_instances() -> None:
    """CloudNativePG keeps Ready=True while it hibernates. So the hint does not propose to trust
    that condition."""
    kind = Kind("cluster", "clusters", "postgresql.cnpg.io", "v1")
    status = {"conditions": [condition("Ready")], "instances": 2}
    verdict = judge(kind, named("pg", spec={"instances": 2}, status=status))
    assert "readyInstances is 0 of 2" in verdict.seen
    assert "wait for its Service or log in" in verdict.hint
    assert "#condition" not in verdict.hint


@pytest.mark.parametrize("option", ["", "#condition=Ready"])
def test_an_unclear_status(api: ApiServer, kettle: str, ask: Ask, option: str) -> None:
    """The verdict lists what the status has, and the options to write. It shows no other values."""
    api.lists = [listed("1", named("tea", status=UNCLEAR))]
    verdict = ask(kettle + option)
    assert verdict.cause == "not-ready"
    assert verdict.seen.endswith("Boiled=True, phase=Brewing, login")
    assert "#condition=Boiled, #jsonpath=.status.phase:VALUE or #exists; " in verdict.hint
    for choice in ("#condition=Boiled", "#jsonpath=.status.phase:Brewing", "#exists"):
        assert ask(kettle + choice).ready


@pytest.mark.slow
def test_the_log_shows_an_unclear_status_at_once(api: ApiServer, kettle: str) -> None:
    """The gate does not wait for its next reminder, although the cause stays the same."""
    events: queue.Queue[Object | None] = queue.Queue()
    api.lists, api.watches = [listed("1", named("tea", status={"phase": "Pending"}))], [events]
    with Gate(kettle) as gate:
        gate.wait_output("phase is Pending")
        events.put(event("MODIFIED", named("tea", "2", status=UNCLEAR)))
        gate.wait_output("#condition=Boiled")
        events.put(event("MODIFIED", named("tea", "3", status={"phase": "Ready"})))
        done = gate.wait()
    assert done.status == 0
    assert "cannot tell" in done.stderr
    assert "still waiting" not in done.stderr


@pytest.mark.slow
def test_the_monitor_has_the_same_rules(api: ApiServer, kettle: str) -> None:
    """A failed phase is down, and a good one is up."""
    events: queue.Queue[Object | None] = queue.Queue()
    api.lists, api.watches = [listed("1", named("tea", status={"phase": "Failed"}))], [events]
    health = Monitor(f"{kettle}#name=tea")
    try:
        health.start()
        until(lambda: health["tea"] is False)
        events.put(event("MODIFIED", named("tea", "2", status={"phase": "Ready"})))
        until(lambda: bool(health["tea"]))
    finally:
        health.close()
