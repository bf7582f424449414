"""The alerts and the dashboard in `examples/monitoring`, checked by Prometheus's own tools."""

import itertools
import json
import re
import signal
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

import pytest
import yaml

from harness.daemon import Daemon
from harness.fixtures import Enter
from harness.netns import Pod
from harness.ports import free_port
from harness.process import SOURCE, Gate, need
from harness.sockets import Server, hang

EXAMPLES = Path(__file__).parents[2] / "examples" / "monitoring"
DASHBOARD: dict[str, Any] = json.loads((EXAMPLES / "dashboard.json").read_text())
# The real Prometheus runs the rules this many times as fast.
SPEED = 30
SECONDS = {"s": 1, "m": 60, "h": 3600}
RULES = re.sub(
    r"\b(\d+)([smh])\b",
    lambda match: f"{int(match[1]) * SECONDS[match[2]] * 1000 // SPEED}ms",
    (EXAMPLES / "alerts.yaml").read_text(),
)
ALERTS = [rule for rule in yaml.safe_load(RULES)["groups"][0]["rules"] if "alert" in rule]
# Grafana replaces these variables.
VARIABLES = {"$namespace": "sho.*", "$__rate_interval": "1m"}
PANELS = [target["expr"] for panel in DASHBOARD["panels"] for target in panel["targets"]]
APPLICATION = """
import contextlib, sys, time
from service_precheck import Monitor

health = Monitor(*sys.argv[2:], every=0.5)
health.serve(int(sys.argv[1]))

def application(environ, start_response):
    with health.track("api"):
        time.sleep(0.05)
        raise TimeoutError

app = health.wrap(application)
while True:
    with contextlib.suppress(TimeoutError):
        app({"REQUEST_METHOD": "GET", "PATH_INFO": "/"}, print)
"""


@pytest.mark.system
def test_alerts_fire_when_they_should() -> None:
    """promtool runs the tests in `alerts.yaml`, next to this file."""
    command = [need("promtool", "prometheus"), "test", "rules", "alerts.yaml"]
    done = subprocess.run(command, cwd=Path(__file__).parent, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_panels_have_their_own_places() -> None:
    """No two panels of the dashboard have the same id, or overlap."""
    panels = DASHBOARD["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels)
    places = [panel["gridPos"] for panel in panels]
    assert all(place["x"] + place["w"] <= 24 for place in places)
    for panel, other in itertools.combinations(places, 2):
        assert (
            panel["x"] + panel["w"] <= other["x"]
            or other["x"] + other["w"] <= panel["x"]
            or panel["y"] + panel["h"] <= other["y"]
            or other["y"] + other["h"] <= panel["y"]
        ), (panel, other)


def test_variables_are_defined() -> None:
    """The dashboard uses only variables that it defines, and those of Grafana itself."""
    defined = {f"${variable['name']}" for variable in DASHBOARD["templating"]["list"]}
    used = set(re.findall(r"\$\w+", json.dumps(DASHBOARD).replace("${datasource}", "$datasource")))
    assert used == defined | {"$__all", "$__rate_interval"}


@pytest.fixture
def port() -> int:
    return free_port()


@pytest.fixture
def monitor(enter: Enter, port: int) -> Gate:
    """Return an application whose requests fail. One dependency is down, and one is degraded."""
    good = enter(Server(hang))
    arguments = (str(port), f"{good.address}#name=api", "127.0.0.1:1#name=db")
    command, env = [sys.executable, "-c", APPLICATION], {"PYTHONPATH": str(SOURCE)}
    monitor = enter(Gate(*arguments, command=command, env=env, inside=[enter(Pod())]))
    monitor.wait_output("degraded: api")
    return monitor


@pytest.fixture
def prometheus(enter: Enter, tmp_path: Path, port: int) -> str:
    """Return the address of a Prometheus that scrapes the monitor, and one that does not run."""
    web = free_port()
    config = yaml.safe_load((EXAMPLES / "prometheus.yaml").read_text())
    (scrape,) = config["scrape_configs"]
    # Debian's Prometheus cannot find pods in Kubernetes. So describe two pods as Kubernetes would.
    del scrape["kubernetes_sd_configs"]
    labels = {
        "__meta_kubernetes_namespace": "shop",
        "__meta_kubernetes_pod_name": "shop-1",
        "__meta_kubernetes_pod_container_port_name": "monitor",
    }
    scrape["static_configs"] = [{"targets": [f"127.0.0.1:{port}", "127.0.0.1:1"], "labels": labels}]
    scrape |= {"scrape_interval": "500ms", "scrape_timeout": "500ms"}
    (tmp_path / "alerts.yaml").write_text(RULES)
    (tmp_path / "prometheus.yaml").write_text(json.dumps(config))
    server = enter(
        Daemon(
            need("prometheus", "prometheus"),
            f"--config.file={tmp_path}/prometheus.yaml",
            f"--storage.tsdb.path={tmp_path}/data",
            f"--web.listen-address=127.0.0.1:{web}",
        )
    )
    server.wait_until(lambda: "Server is ready" in server.log)
    return f"http://127.0.0.1:{web}"


def result(prometheus: str, query: str) -> list[Any]:
    """Return the result of a query. Raises an error if Prometheus refuses the query."""
    for variable, value in VARIABLES.items():
        query = query.replace(variable, value)
    words = urllib.parse.urlencode({"query": query})
    with urllib.request.urlopen(f"{prometheus}/api/v1/query?{words}", timeout=20) as reply:
        found: list[Any] = json.load(reply)["data"]["result"]
    return found


def wait_for_data(prometheus: str, *queries: str) -> None:
    """Wait until each query has found data."""
    missing = set(queries)
    end = time.monotonic() + 60
    while missing := {query for query in missing if not result(prometheus, query)}:
        assert time.monotonic() < end, missing
        time.sleep(0.2)


@pytest.mark.system
def test_every_query_finds_data(monitor: Gate, prometheus: str) -> None:
    """Each query finds data from a real monitor. The alerts fire although it then freezes."""
    rates = [alert["expr"] for alert in ALERTS if "for" in alert]
    wait_for_data(prometheus, *PANELS, *rates, "precheck_requests_failing == 1")
    monitor.signal(signal.SIGSTOP)
    try:
        wait_for_data(prometheus, "absent(precheck_severity)")
        names = [alert["alert"] for alert in ALERTS if "for" not in alert]
        wait_for_data(prometheus, *(f'ALERTS{{alertname="{name}"}}' for name in names))
    finally:
        monitor.signal(signal.SIGCONT)
