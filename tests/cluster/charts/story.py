"""A cold start of two charts, in which the database comes late.

The release `shop` waits for `auto`. The release `control` has the same chart, but no gate.
"""

import re
from collections.abc import Callable
from pathlib import Path

from harness.cluster.helpers import IMAGES, Namespace, gate_result, new, until
from harness.cluster.policy import why

CHARTS = Path(__file__).parent
LOGIN = new("Secret", "login", stringData={"password": "hunter2"})
# On a busy machine, MariaDB needs minutes to create its files.
START_SECONDS = 400


def files_in(folder: Path, pattern: str = "**/*.yaml") -> dict[str, str]:
    """Return the texts of some files by their relative paths."""
    return {str(file.relative_to(folder)): file.read_text() for file in folder.glob(pattern)}


def chart_files(chart: str) -> dict[str, str]:
    """Return the files for a chart's archive, with the images of the tests."""
    files = {}
    for name, text in files_in(CHARTS, f"{chart}/**/*.yaml").items():
        files[name] = re.sub(r"(?<=image: )(\w+):.*", lambda image: IMAGES[image[1]], text)
    return files


def assert_cold_start(namespace: Namespace, install: Callable[[str, str], None]) -> None:
    """Start the database after the control has restarted. The shop must not restart.

    `install` gets the names of a release and of its chart.
    """

    def restarts(release: str) -> int:
        counts = namespace.restarts()
        return sum(count for name, count in counts.items() if name.startswith(release))

    def log(container: str) -> str:
        return namespace.kubectl("logs", "deployment/shop", "-c", container, check=False)

    install("database", "database")
    # Helm creates the Service before the pod. From then on, connections fail at once.
    until(lambda: bool(namespace.pods()), namespace.problems)
    install("shop", "shop")
    install("control", "shop")
    until(lambda: restarts("control") > 0, namespace.problems, START_SECONDS)
    until(lambda: "[refused]" in log("precheck"), namespace.problems)
    answer = why(namespace)
    assert "for database:3306" in answer, answer
    assert "5432" not in answer, answer
    database = namespace.pod("database")["metadata"]["name"]
    namespace.kubectl("patch", "pod", database, '--patch={"spec": {"schedulingGates": null}}')
    until(lambda: "connected" in log("shop"), namespace.problems, START_SECONDS)

    pod = namespace.pod("shop")
    assert "started without" not in log("precheck")
    assert gate_result(pod)["exitCode"] == 0
    assert restarts("shop") == 0
