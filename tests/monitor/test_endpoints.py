"""The monitor's endpoints: what they contain, and that they answer whatever happens to the
dependencies."""

import json
import socket
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from typing import Any

import jsonschema
import pytest
from hypothesis import given
from hypothesis import strategies as st
from prometheus_client import CollectorRegistry
from prometheus_client.openmetrics.parser import text_string_to_metric_families as openmetrics
from prometheus_client.parser import text_string_to_metric_families as text_format

from harness.netns import Etc, NetworkNamespace, Pod, resolv_conf
from harness.ports import free_port
from harness.process import CLI, SOURCE, Gate, Wrapper
from harness.sockets import Server, hang, say
from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.state import State
from service_precheck.monitor.api import Monitor
from service_precheck.monitor.health import Condition, Dependency, Health
from service_precheck.monitor.metrics import HealthCollector
from tests.monitor.connections import (
    MAX_REPLY_SECONDS,
    connect,
    parsed,
    received,
    serving,
)
from tests.monitor.replies import (
    DEPENDENCIES,
    HEALTH,
    HINT,
    ROOT,
    SCHEMA,
    UNUSUAL,
    VALIDATOR,
    fetch,
)
from tests.report import states

PATHS = ("/", "/livez", "/readyz", "/healthz", "/metrics")

# The headers of real clients.
KUBELET = "Host: 10.244.0.7:8081\r\nUser-Agent: kube-probe/1.33\r\nAccept: */*\r\nConnection: close"
PROMETHEUS_3 = (
    "Host: 10.244.0.7:8081\r\nUser-Agent: Prometheus/3.5.0\r\n"
    "Accept: "
    "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.5,"
    "application/openmetrics-text;version=0.0.1;q=0.4,"
    "text/plain;version=1.0.0;escaping=allow-utf-8;q=0.3,"
    "text/plain;version=0.0.4;q=0.2,*/*;q=0.1\r\nAccept-Encoding: gzip\r\n"
    "X-Prometheus-Scrape-Timeout-Seconds: 10"
)
PROMETHEUS_TEXT = PROMETHEUS_3.replace("application/openmetrics-text", "application/x")


def answer(request: bytes, health: Health) -> bytes:
    """Return the server's reply to a request."""
    with serving(lambda: health) as port, connect(port) as client:
        client.sendall(request)
        client.shutdown(socket.SHUT_WR)
        return b"".join(iter(lambda: client.recv(65536), b""))


def get(path: str, headers: str = KUBELET, health: Health = HEALTH) -> tuple[int, str, str]:
    """Return the status, the type and the body of a response."""
    reply = answer(f"GET {path} HTTP/1.1\r\n{headers}\r\n\r\n".encode(), health)
    head, content = parsed(reply)
    return head.status_code, dict(head.headers)[b"content-type"].decode(), content.decode()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("health", "status", "word"),
    [
        (Health(), 503, "fail"),
        (Health(DEPENDENCIES[:1], True), 200, "pass"),
        (HEALTH, 200, "warn"),
        (
            Health(
                (Dependency(states.leaf("disk", Cause.FAILED), Condition.DOWN, leaves=True),), True
            ),
            503,
            "fail",
        ),
    ],
)
def test_readiness(health: Health, status: int, word: str) -> None:
    """/readyz consists of one word. Only this endpoint ever returns 503."""
    assert get("/readyz", health=health) == (status, "text/plain; charset=utf-8", f"{word}\n")
    assert {get(path, health=health)[0] for path in PATHS if path != "/readyz"} == {200}


@pytest.mark.slow
@given(
    st.binary(min_size=1, max_size=200)
    | st.text().map(lambda text: f"GET {text} HTTP/1.0\r\n\r\n".encode())
)
def test_every_request_gets_a_valid_reply(request: bytes) -> None:
    """Whatever arrives, the reply is valid HTTP."""
    head, _ = parsed(answer(request, HEALTH), "HEAD" if request[:5] == b"HEAD " else "GET")
    assert head.status_code in (200, 400, 404, 405)


def test_healthz() -> None:
    """/healthz uses the fields of the draft, and adds the condition, the cause, the hint and the
    members."""
    status, kind, content = get("/healthz")
    assert (status, kind) == (200, "application/health+json")
    found = json.loads(content)
    VALIDATOR.validate(found)
    assert (found["status"], found["severity"]) == ("warn", "minor")
    assert found["checks"]["db"] == [
        {
            "status": "pass",
            "time": "2001-09-09T01:46:40Z",
            "condition": "up",
            "since": "2001-09-09T01:45:40Z",
            "optional": False,
            "urgency": "required",
            "severity": "ok",
        }
    ]
    assert found["checks"]["cache"] == [
        {
            "status": "fail",
            "time": "2001-09-09T01:46:40Z",
            "output": "cache:6379 refused",
            "cause": "refused",
            "hint": HINT,
            "condition": "down",
            "since": "2001-09-09T01:46:35Z",
            "optional": True,
            "urgency": "weak",
            "severity": "minor",
            "description": "Sessions",
            "links": {"runbook": "https://wiki/cache"},
            "calls": {"recent": 9, "failed": 6, "hanging": 2},
        }
    ]
    assert found["checks"]["any(a, b)"][0]["members"] == [
        {"name": "a", "ready": False, "output": "no", "cause": "refused"},
        {"name": "b", "ready": True},
    ]
    assert found["checks"][UNUSUAL] == [
        {
            "status": "warn",
            "condition": "unknown",
            "optional": False,
            "urgency": "required",
            "severity": "minor",
        }
    ]


def test_schema_of_healthz() -> None:
    """The schema is valid, lists all conditions, and refuses wrong responses."""
    jsonschema.Draft202012Validator.check_schema(SCHEMA)
    assert SCHEMA["$defs"]["check"]["properties"]["condition"]["enum"] == list(Condition)
    right: dict[str, Any] = {"status": "pass", "condition": "up", "optional": False}
    assert VALIDATOR.is_valid({"status": "pass", "checks": {"db": [right]}})
    for invalid in ({"condition": "ill"}, {"status": "up"}, {"cause": "refused"}, {"time": 1e9}):
        assert not VALIDATOR.is_valid({"status": "pass", "checks": {"db": [right | invalid]}})
    assert not VALIDATOR.is_valid({"status": "up", "checks": {}})


def test_two_dependencies_with_one_name() -> None:
    """If two dependencies have the same name, both appear."""
    twin = State("db", "db:5432#name=db", ready=False, verdict=Verdict(Cause.REFUSED, "no"))
    known = Health((DEPENDENCIES[0], Dependency(twin, Condition.DOWN)), True)
    assert set(json.loads(get("/healthz", health=known)[2])["checks"]) == {"db", "db:5432#name=db"}


@pytest.mark.parametrize("headers", [PROMETHEUS_3, PROMETHEUS_TEXT, KUBELET])
def test_metrics_are_in_the_requested_format(headers: str) -> None:
    """Prometheus gets OpenMetrics if it accepts that, and otherwise the older text format."""
    status, kind, content = get("/metrics", headers)
    if headers is PROMETHEUS_3:
        assert kind.startswith("application/openmetrics-text; version=1.0.0; charset=utf-8")
        families = {family.name: family for family in openmetrics(content)}
    else:
        assert kind == "text/plain; version=0.0.4; charset=utf-8"
        families = {family.name: family for family in text_format(content)}
    assert status == 200
    assert {name.removeprefix("precheck_"): family.type for name, family in families.items()} == {
        "ready": "gauge",
        "dependency_up": "gauge",
        "dependency_state": "gauge",
        "dependency_cause": "gauge",
        "dependency_probes": "counter",
        "dependency_probe_seconds": "summary",
        "dependency_last_good_timestamp_seconds": "gauge",
        "dependency_calls": "counter",
        "dependency_call_seconds": "summary",
        "dependency_hanging_calls": "gauge",
        "severity": "gauge",
        "dependency_info": "gauge",
        "requests": "counter",
        "stalled_requests": "gauge",
        "requests_failing": "gauge",
    }
    assert all(family.documentation.endswith(".") for family in families.values())


def series(health: Health) -> dict[str, float]:
    """Return the value of each series, without the names' common start."""
    return {
        f"{sample.name.removeprefix('precheck_')} {' '.join(sample.labels.values())}": sample.value
        for family in openmetrics(get("/metrics", PROMETHEUS_3, health)[2])
        for sample in family.samples
    }


def test_metrics() -> None:
    """Each dependency has its series. The text of a label may contain any characters."""
    found = series(HEALTH)
    assert found["ready "] == found["severity minor"] == 1
    assert found["severity ok"] == 0
    assert {
        name: found[f"dependency_up {name}"] for name in ("db", "cache", "any(a, b)", UNUSUAL)
    } == {
        "db": 1,
        "cache": 0,
        "any(a, b)": 1,
        UNUSUAL: 0,
    }
    assert {name: value for name, value in found.items() if " cache" in name} == {
        "dependency_up cache": 0,
        "dependency_state cache up": 0,
        "dependency_state cache doubtful": 0,
        "dependency_state cache degraded": 0,
        "dependency_state cache down": 1,
        "dependency_state cache unknown": 0,
        "dependency_cause no-reply cache": 0,
        "dependency_cause refused cache": 1,
        "dependency_probes_total cache ready": 0,
        "dependency_probes_total cache no-reply": 1,
        "dependency_probes_total cache refused": 2,
        "dependency_probe_seconds_count cache": 3,
        "dependency_probe_seconds_sum cache": 1.25,
        "dependency_last_good_timestamp_seconds cache": 0,
        "dependency_calls_total cache ok": 93,
        "dependency_calls_total cache failed": 7,
        "dependency_call_seconds_count cache": 100,
        "dependency_call_seconds_sum cache": 2.5,
        "dependency_hanging_calls cache": 2,
        "dependency_info cache https://wiki/cache weak": 1,
    }


def test_series_are_stable() -> None:
    """A dependency has the same series whatever its condition is.

    Otherwise alerts would lose their data.
    """
    (db,) = Health(DEPENDENCIES[:1]).dependencies
    up = series(Health((db,)))
    for condition, cause in (
        (Condition.DOWN, Cause.REFUSED),
        (Condition.DOUBTFUL, Cause.REFUSED),
        (Condition.UNKNOWN, None),
    ):
        state = states.leaf("db", cause)
        assert series(Health((replace(db, condition=condition, state=state),))).keys() == up.keys()


@pytest.mark.slow
def test_prometheus_client() -> None:
    """An application's own registry contains the same metrics as /metrics."""
    with (
        Server(hang) as server,
        closing(Monitor(f"{server.address}#name=db", every=3600)) as health,
    ):
        registry = CollectorRegistry(auto_describe=True)
        registry.register(health)
        health.wait(30)
        while not health.health().was_ready:
            time.sleep(0.01)
        known = health.health()
        assert list(registry.collect()) == list(
            openmetrics(get("/metrics", PROMETHEUS_3, known)[2])
        )


def after(mark: str) -> str:
    """Return the block that follows a comment in the documentation."""
    page = (ROOT / "docs/reference/monitor.md").read_text()
    return page.partition(f"<!-- {mark} -->\n")[2].partition("\n\n")[0]


def test_documentation() -> None:
    """The table lists all metrics."""
    _, _, *rows = after("metrics").splitlines()
    assert [row.split("`")[1] for row in rows] == [
        family.name + "_total" * (family.type == "counter")
        for family in HealthCollector(HEALTH).collect()
    ]


@contextmanager
def monitoring(*words: str, inside: Sequence[Wrapper] = ()) -> Iterator[int]:
    """Run `precheck monitor`, and return the port of its endpoints."""
    port = free_port()
    words = ("monitor", *words, "--port", str(port))
    with Gate(*words, command=CLI, inside=inside) as monitor:
        monitor.wait_output("watching")
        yield port


@pytest.mark.slow
def test_secrets_are_masked() -> None:
    """If a server repeats the password, the endpoints do not."""
    with Server(say(b"-ERR wrong password: hunter2\r\n")) as cache:
        target = f"redis://:hunter2@{cache.address}#name=cache"
        with monitoring(target, f"{target}#optional") as port:
            while fetch(port, "/healthz")[1].count(b"wrong password: ***") < 2:
                time.sleep(0.01)
            assert not any(b"hunter2" in fetch(port, path)[1] for path in PATHS)


@pytest.mark.slow
def test_hammered() -> None:
    """300 requests cause no extra probe."""
    with Server(hang) as db, monitoring(db.address, "--every", "1000h") as port:
        db.wait_connections(1)
        while fetch(port, "/readyz")[0] != 200:
            time.sleep(0.01)
        before = len(db.connections)
        for number in range(300):
            with connect(port) as client:
                client.sendall(f"GET {PATHS[number % len(PATHS)]} HTTP/1.0\r\n\r\n".encode())
                assert client.recv(15) == b"HTTP/1.1 200 OK"
        assert len(db.connections) == before


@pytest.mark.system
def test_deaf(netns: NetworkNamespace) -> None:
    """No DNS server replies, and every response still arrives within 50 ms."""
    netns.drop("10.53.0.2", 53, "udp")
    targets = ("db.shop.svc:5432", "cache.shop.svc:6379")
    with (
        Etc(resolv_conf("10.53.0.2")) as etc,
        Pod() as pod,
        monitoring(*targets, inside=[netns, etc, pod]) as port,
    ):
        while b"resolver-timeout" not in netns.inside(lambda: fetch(port, "/healthz"))[1]:
            time.sleep(0.01)
        for path in PATHS:
            assert min(duration(port, path, netns) for _ in range(10)) < MAX_REPLY_SECONDS


def duration(port: int, path: str, netns: NetworkNamespace) -> float:
    """Return how long a request takes, in seconds."""
    with netns.connect("127.0.0.1", port) as client:
        begun = time.monotonic()
        client.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
        assert received(client)[0] in (200, 503)
        return time.monotonic() - begun


DJANGO = """
import sys
from wsgiref.simple_server import make_server
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from service_precheck import Monitor

settings.configure(
    ALLOWED_HOSTS=["shop.example"],
    MIDDLEWARE=["django.middleware.common.CommonMiddleware"],
    ROOT_URLCONF="__main__",
)
urlpatterns = []
target, monitor, own = sys.argv[1:]
health = Monitor(target)
health.serve(int(monitor))
server = make_server("127.0.0.1", int(own), health.wrap(get_wsgi_application()))
print("serving", flush=True)
server.serve_forever()
"""


@pytest.mark.slow
def test_foreign_host() -> None:
    """A probe by IP address gets 200, with any Host header, even though Django refuses such a
    host."""
    monitor, own = free_port(), free_port()
    with (
        Server(hang) as db,
        Gate(
            *(db.address, str(monitor), str(own)),
            command=[sys.executable, "-c", DJANGO],
            env={"PYTHONPATH": str(SOURCE)},
        ) as application,
    ):
        application.wait_output("serving")
        while fetch(monitor, "/readyz")[0] != 200:
            time.sleep(0.01)
        assert fetch(own, "/", "shop.example")[0] == 404
        for host in ("10.244.0.7:8000", "strange.example", "", "a b"):
            assert fetch(own, "/", host)[0] == 400
            for port in (monitor, own):
                assert fetch(port, "/livez", host) == (200, b"pass\n")
                assert fetch(port, "/readyz", host) == (200, b"pass\n")
