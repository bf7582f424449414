"""Which alerts fire in outages with lost scrapes, and in harmless cases. promtool runs the rules.

The story of a replica has one character for every 15 seconds:

| character | the scrape                                               |
|-----------|----------------------------------------------------------|
| `.`       | shows no problem, and more successful requests           |
| `i`       | shows no problem, and no new requests                    |
| `r`       | shows a restarted worker: no problem, and counters at 0  |
| `F`       | shows that requests fail or stall                        |
| `D`       | shows that the database is down                          |
| `G`       | shows that the database is degraded                      |
| `x`       | fails                                                    |
| a space   | does not happen, because the pod does not exist          |
"""

import json
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.process import need

pytestmark = pytest.mark.system

RULES = Path(__file__).parents[2] / "examples" / "monitoring" / "alerts.yaml"
STEP_SECONDS = 15
BEFORE = "." * 12
AFTER = "." * 20
SEVERE, REQUESTS, SILENT = "SevereProblem", "RequestsFailing", "MonitorNotScraped"
# Each lasts seven minutes.
OUTAGES = {
    "no gaps": ("F" * 28, {SEVERE, REQUESTS}),
    "down with gaps": ("DDDDDDDDDDDDxD" * 2, {SEVERE, "DependencyDown"}),
    "degraded with gaps": ("GGGGGGGGGGGGxG" * 2, {SEVERE, "DependencyDegraded"}),
    "restarts": ("Frr" * 9 + "F", {SEVERE, REQUESTS}),
    "restarts with gaps": ("Fxr" * 9 + "F", {SEVERE, REQUESTS}),
    "seen at the start": ("D" + "x" * 27, {SEVERE, "DependencyDown", SILENT}),
    "seen at the end": ("x" * 24 + "Fxxx", {SEVERE, SILENT}),
    "seen before restarts": ("G" + "xxr" * 9, {SEVERE}),
    "mostly closed": ("xxr" * 9 + "x", {SILENT}),
    "always closed": ("x" * 28, {SILENT}),
}
HARMLESS = {
    "blips": [("DDDDDDDD" + AFTER + "FFFFxxxr" + AFTER) * 2],
    "blip on a quiet site": ["FFFFFF" + "i" * 40],
    "lost scrapes": ["..x" * 30],
    "lost scrapes of a sidecar": ["G" + "iixi" * 20],
    "slow reports": ["F.F.." * 20],
    "slow reports with lost scrapes": ["F..x..F" * 15],
    "slow reports on a quiet site": ["F.iiiii" * 15],
    "slow reports in each replica in turn": ["F.." * 30, ".F." * 30, "..F" * 30],
    "rolling update": [" " * 6 * n + "xxxxDDr" + AFTER + "DDDDx" for n in range(8)],
}


def scrapes(story: str) -> Iterator[dict[str, int]]:
    """Yield the samples of each scrape. The keys are selectors without the closing brace."""
    successes = 0
    for state in story:
        if state == ".":
            successes += 30
        elif state == "r":
            successes = 0
        if state == " ":
            yield {}
        elif state == "x":
            yield {"up{": 0}
        else:
            yield {
                "up{": 1,
                "precheck_requests_failing{": int(state == "F"),
                'precheck_requests_total{result="ok",': successes,
                'precheck_severity{severity="major",': int(state in "FG"),
                'precheck_severity{severity="outage",': int(state == "D"),
                'precheck_dependency_up{dependency="db",': int(state != "D"),
                'precheck_dependency_state{dependency="db",state="degraded",': int(state == "G"),
            }


def check(folder: Path, stories: list[str], seconds: int, query: str, alerts: set[str]) -> None:
    """Scrape at this interval, and check the alerts that a query finds at the end."""
    steps = max(map(len, stories))
    series = defaultdict(list)
    for pod, story in enumerate(stories):
        labels = f'job="precheck",namespace="shop",pod="{pod}",instance="{pod}:8081"}}'
        for samples in list(scrapes(story.ljust(steps)))[:: seconds // STEP_SECONDS]:
            for name in next(scrapes(".")):
                series[name + labels].append(str(samples.get(name, "stale")))
    expectation = {
        "expr": f"group by (alertname) ({query})",
        "eval_time": f"{(steps - 1) * STEP_SECONDS}s",
        "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in alerts],
    }
    test = {
        "interval": f"{seconds}s",
        "input_series": [{"series": name, "values": " ".join(series[name])} for name in series],
        "promql_expr_test": [expectation],
    }
    file = folder / "test.yaml"
    file.write_text(
        json.dumps({"rule_files": [str(RULES)], "evaluation_interval": "15s", "tests": [test]})
    )
    command = [need("promtool", "prometheus"), "test", "rules", str(file)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("seconds", [15, 60])
@pytest.mark.parametrize("name", OUTAGES)
def test_outage_fires(tmp_path: Path, name: str, seconds: int) -> None:
    """An outage of seven minutes fires before it ends, and critically if one scrape shows it."""
    story, alerts = OUTAGES[name]
    query = 'ALERTS{alertstate="firing"}'
    if SILENT not in alerts:
        # Whether this alert also fires depends on the share of lost scrapes.
        query += f' unless ALERTS{{alertname="{SILENT}"}}'
    check(tmp_path, [BEFORE + story], seconds, query, alerts)


@pytest.mark.parametrize("seconds", [15, 60])
@pytest.mark.parametrize("name", HARMLESS)
def test_harmless_case_never_fires(tmp_path: Path, name: str, seconds: int) -> None:
    """Short problems fire no alert at any time, even if they recur or move between replicas."""
    check(
        tmp_path, HARMLESS[name], seconds, 'max_over_time(ALERTS{alertstate="firing"}[1h])', set()
    )


@pytest.mark.parametrize(
    ("end", "alerts"),
    [("x" * 100, {SEVERE, REQUESTS, SILENT}), ("." * 10, set()), (" " * 10, set())],
    ids=["silence", "recovery", "deletion"],
)
def test_end_of_an_alert(tmp_path: Path, end: str, alerts: set[str]) -> None:
    """An alert ends when the replica recovers or is gone, but not when it stops answering."""
    check(tmp_path, [BEFORE + "F" * 28 + end], STEP_SECONDS, "ALERTS", alerts)
