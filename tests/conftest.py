"""Settings for all tests.

If a server or a permission is missing, the tests that need it are skipped, and pytest prints the
reason at the end. With CI=true, these tests fail instead, because nobody would notice a skipped
test in CI.
"""

from __future__ import annotations

import gc
import os
import threading
from typing import TYPE_CHECKING

import pytest
from hypothesis import HealthCheck, settings

from tests.bed import process, suites
from tests.bed.signals import reset_ignored_signals

if TYPE_CHECKING:
    from collections.abc import Generator

pytest_plugins = ["tests.bed.fixtures"]

# By default, hypothesis fails a test if one example is slow. That can happen on any busy machine.
# Each run tries the same examples. `make fuzz` looks for new ones.
settings.register_profile(
    "project", deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile("project")

reset_ignored_signals()

# The tests themselves may run in a pod.
os.environ.pop("KUBERNETES_SERVICE_HOST", None)

IN_CI = os.environ.get("CI") == "true"


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    suites.current.set(suites.suite_of(item))
    process.earlier_threads[:] = threading.enumerate()


@pytest.fixture(scope="module", autouse=True)
def short_collections() -> None:
    """Hide the objects of pytest and of earlier tests from the garbage collector.

    A search through them stops all threads for 0.3 s, which is longer than many probes' deadlines.
    """
    gc.collect()
    gc.freeze()


def fail_if_skipped(report: pytest.TestReport | pytest.CollectReport) -> None:
    if report.outcome != "skipped" or hasattr(report, "wasxfail"):
        return
    reason = report.longrepr[2] if isinstance(report.longrepr, tuple) else str(report.longrepr)
    report.outcome = "failed"
    report.longrepr = f"{reason}\nIn `make test`, and with CI=true, a skipped test fails."


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if IN_CI or suites.current.get() is suites.Suite.MAIN:
        fail_if_skipped(report)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    report = yield
    if IN_CI:
        fail_if_skipped(report)
    return report
