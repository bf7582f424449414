"""When the alerts about gates fire. promtool runs the rules.

The story of a pod has one character for each step: `#` while its gate waits, `.` after the pod has
started, and a space while the pod does not exist. The story of an alert has the number of pods that
it reports at each step, `.` while it does not fire, and `?` where the step is not checked.
"""

import json
import subprocess
from pathlib import Path

import pytest
import yaml

from harness.deploy import helm_template
from harness.process import need
from tools.deploy import DEPLOY

pytestmark = [pytest.mark.system, pytest.mark.smoke]

BLOCKS, DELAYS = "GateBlocksPod", "GateDelaysPod"
# With these steps, each alert fires after ten steps.
STEP_SECONDS = {BLOCKS: 60, DELAYS: 6}


@pytest.fixture(params=["file", "chart"])
def rules(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """Return the plain rule file or the chart's rules, in a folder of their own."""
    if request.param == "file":
        return (DEPLOY / "alerts.yaml").copy_into(tmp_path)
    text = helm_template("--set=prometheusRule.enabled=true", "--show-only=templates/alerts.yaml")
    file = tmp_path / "alerts.yaml"
    file.write_text(json.dumps(yaml.safe_load(text)["spec"]))
    return file


@pytest.fixture(params=[BLOCKS, DELAYS])
def alert(request: pytest.FixtureRequest) -> str:
    name: str = request.param
    return name


def promtool(tests: Path) -> None:
    """Run a file of promtool's tests."""
    command = [need("promtool", "prometheus"), "test", "rules", str(tests)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def pod_series(pod: str, story: str) -> list[dict[str, str]]:
    """Return the series that kube-state-metrics reports for a pod in the namespace `shop`."""
    labels = f'namespace="shop", pod="{pod}", uid="{pod}", job="kube-state-metrics"'
    values = " ".join({"#": "1", ".": "0", " ": "stale"}[state] for state in story)
    names = (
        f'kube_pod_status_phase{{{labels}, phase="Pending"}}',
        f'kube_pod_init_container_status_running{{{labels}, container="precheck"}}',
    )
    return [{"series": name, "values": values} for name in names]


def expected_alerts(alert: str, count: str) -> list[dict[str, object]]:
    """Return the alerts for one character of an alert's story."""
    if count == ".":
        return []
    pods = "1 pod" if count == "1" else f"{count} pods"
    if alert == BLOCKS:
        severity = "warning"
        summary = f"Gates have blocked {pods} in the namespace shop for 10 minutes."
        description = "To find the cause, run `precheck why -n shop`."
    else:
        severity = "info"
        summary = f"Gates have delayed {pods} in the namespace shop for more than a minute."
        description = "Run `precheck why -n shop`, even if the pods have started."
    return [
        {
            "exp_labels": {"namespace": "shop", "severity": severity},
            "exp_annotations": {"summary": summary, "description": description},
        }
    ]


def check(rules: Path, alert: str, *, pods: list[str], fires: str) -> None:
    """Compare the alert with its story at each step."""
    seconds = STEP_SECONDS[alert]
    test = {
        "interval": f"{seconds}s",
        "input_series": [
            series
            for number, story in enumerate(pods)
            for series in pod_series(f"web-{number}", story.ljust(len(fires)))
        ],
        "alert_rule_test": [
            {
                "alertname": alert,
                "eval_time": f"{step * seconds}s",
                "exp_alerts": expected_alerts(alert, count),
            }
            for step, count in enumerate(fires)
            if count != "?"
        ],
    }
    tests = {"rule_files": [str(rules)], "evaluation_interval": f"{seconds}s", "tests": [test]}
    file = rules.with_name("stories.yaml")
    file.write_text(json.dumps(tests))
    promtool(file)


def test_the_states_of_a_gate(rules: Path) -> None:
    """promtool runs the tests in `alerts.yaml`, next to this file."""
    tests = yaml.safe_load(Path(__file__).with_name("alerts.yaml").read_text())
    file = rules.with_name("states.yaml")
    file.write_text(json.dumps(tests | {"rule_files": [str(rules)]}))
    promtool(file)


def test_one_alert_counts_the_pods(rules: Path, alert: str) -> None:
    """Each pod counts after its own wait. The alert ends when the pods start."""
    pods = [
        "################..",
        "################..",
        "   #############..",
        "           #####..",
    ]
    check(rules, alert, pods=pods, fires="." * 10 + "222333..")


def test_a_stream_of_short_waits(rules: Path, alert: str) -> None:
    """The alert never fires, although some pod waits at each step."""
    pods = [" " * start + "#" * 10 + "." for start in range(0, 40, 4)]
    check(rules, alert, pods=pods, fires="." * 48)


def test_the_waits_of_one_pod_do_not_add_up(rules: Path, alert: str) -> None:
    """A StatefulSet's new pod has the old name. Its wait starts at zero."""
    check(rules, alert, pods=["########. ############"], fires="." * 20 + "11")


def test_one_of_several_pods_is_replaced(rules: Path, alert: str) -> None:
    """The alert keeps firing. The new pod counts after its own wait."""
    pods = [
        "##########################",
        "############              ",
        "             #############",
    ]
    check(rules, alert, pods=pods, fires="." * 10 + "22" + "1" * 11 + "222")


def test_the_only_pod_that_counts_is_replaced(rules: Path, alert: str) -> None:
    """The alert keeps firing until the younger pods have waited long enough."""
    pods = [
        "############              ",
        "        ##################",
        "             #############",
    ]
    check(rules, alert, pods=pods, fires="." * 10 + "1" * 13 + "222")


def test_all_pods_are_replaced_in_turn(rules: Path, alert: str) -> None:
    """The alert keeps firing during a rollout."""
    pods = [
        "############                ",
        "##############              ",
        "             ###############",
        "               #############",
    ]
    check(rules, alert, pods=pods, fires="." * 10 + "22" + "1" * 13 + "222")


def test_a_short_wait_after_an_outage(rules: Path, alert: str) -> None:
    """The alert does not fire again."""
    pods = [
        "############......",
        "             ###..",
    ]
    check(rules, alert, pods=pods, fires="." * 10 + "11......")


@pytest.mark.parametrize(("alert", "steps"), [(BLOCKS, 12), (DELAYS, 21)])
def test_short_waits_do_not_keep_an_alert(rules: Path, alert: str, steps: int) -> None:
    """The alert ends, even if a stream of short waits follows the outage without a pause."""
    pods = ["############.", *(" " * start + "#####." for start in range(10, 40, 4))]
    # Since Prometheus 3, a range excludes its start, so the alert ends one step earlier.
    check(rules, alert, pods=pods, fires=("." * 10 + "1" * steps + "?").ljust(40, "."))
