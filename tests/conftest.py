"""Settings for all tests.

If a server or a permission is missing, the tests that need it are skipped, and pytest prints the
reason at the end. With CI=true, these tests fail instead, because nobody would notice a skipped
test in CI.
"""

import gc
import os
import threading
from typing import TYPE_CHECKING

import pytest
from hypothesis import HealthCheck, settings

from harness import guard, process, suites
from harness.signals import reset_ignored_signals
from harness.suites import Suite
from harness.tls import Authority
from service_precheck.protocols.mysql.abandoned import abandoned_logins
from service_precheck.system import environment

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator
    from pathlib import Path

pytest_plugins = ["harness.fixtures"]
# This suite has its own settings, because our helpers do not load on Windows.
collect_ignore = ["laptop"]

# By default, hypothesis fails a test if one example is slow. That can happen on any busy machine.
# Each run tries the same examples. `make fuzz` looks for new ones.
settings.register_profile(
    "project", deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile("project")

reset_ignored_signals()

# The tests themselves may run in a pod or a container.
os.environ.pop("KUBERNETES_SERVICE_HOST", None)
environment.CONTAINER_FILES = ()

IN_CI = os.environ.get("CI") == "true"


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Keep a run of the fast tests from importing modules that only the other suites need."""
    if config.getoption("markexpr") == Suite.FAST and suites.has_no_fast_tests(collection_path):
        return True
    return None


def pytest_itemcollected(item: pytest.Item) -> None:
    suite = suites.suite_of(item)
    if suite is Suite.FAST and suites.has_no_fast_tests(item.path):
        pytest.exit(f"no suite would run {item.nodeid}; correct its module's pytestmark", 4)
    item.add_marker(suite.value)
    if any(item.path.is_relative_to(suites.TESTS / path) for path in suites.ALWAYS_IN_CI):
        item.add_marker("smoke")


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    suite = suites.suite_of(item)
    suites.current.set(suite)
    process.earlier_threads[:] = threading.enumerate()
    if suite is not Suite.FAST:
        return (yield)
    with guard.enforced(allows_processes=bool(item.get_closest_marker("e2e"))):
        return (yield)


@pytest.fixture(scope="module", autouse=True)
def short_collections() -> None:
    """Hide the objects of pytest and of earlier tests from the garbage collector.

    A search through them stops all threads for 0.3 s, which is longer than many probes' deadlines.
    """
    gc.collect()
    gc.freeze()


@pytest.fixture(scope="session")
def unused_authority() -> Iterator[Authority]:
    """Return a certificate authority that issues nothing."""
    with Authority() as authority:
        yield authority


@pytest.fixture(autouse=True)
def cheap_roots(unused_authority: Authority) -> Iterator[None]:
    """Spare the fast tests the system's root certificates, which take 0.2 s to read."""
    with pytest.MonkeyPatch.context() as patch:
        if suites.current.get() is Suite.FAST:
            patch.setenv("SSL_CERT_FILE", str(unused_authority.file))
        yield


@pytest.fixture(autouse=True)
def no_abandoned_logins() -> None:
    """Forget the logins of earlier tests, whose servers may have had the same port."""
    abandoned_logins.clear()


def fail_if_skipped(report: pytest.TestReport | pytest.CollectReport) -> None:
    if report.outcome != "skipped" or hasattr(report, "wasxfail"):
        return
    reason = report.longrepr[2] if isinstance(report.longrepr, tuple) else str(report.longrepr)
    report.outcome = "failed"
    report.longrepr = f"{reason}\nA skipped test fails with CI=true, or if it needs only Python."


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if IN_CI or suites.needs_only_python():
        fail_if_skipped(report)
    if guard.violations and not report.failed:
        report.outcome, report.longrepr = "failed", guard.violations[0]
    guard.violations.clear()
    return report


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    report = yield
    if IN_CI:
        fail_if_skipped(report)
    return report
