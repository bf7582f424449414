"""The suite of each test, which decides when the test runs and what it may need.

contributing/tests.md describes the suites.
"""

import enum
import functools
import re
from contextvars import ContextVar
from pathlib import Path

import pytest

TESTS = Path(__file__).parents[1] / "tests"


class Suite(enum.StrEnum):
    """A group of tests with the same needs. Each value is also the name of a marker."""

    FAST = enum.auto()  # only Python; see `harness.guard`
    SLOW = enum.auto()  # also processes, real deadlines and the group `dev`
    SYSTEM = enum.auto()  # also root, and the packages in `tools.servers.debian.BASE`
    SERVICES = enum.auto()
    IMAGE = enum.auto()
    DOCKER = enum.auto()
    CLUSTER = enum.auto()
    POLICY = enum.auto()
    OPERATOR = enum.auto()


FOLDERS = {
    "browser": Suite.SYSTEM,
    "real": Suite.SERVICES,
    "image": Suite.IMAGE,
    "docker": Suite.DOCKER,
    "cluster": Suite.CLUSTER,
    "policy": Suite.POLICY,
    "operator": Suite.OPERATOR,
}
# CI runs every test in these folders and files, as if it had the marker `smoke`.
ALWAYS_IN_CI = (
    *("protocols/postgresql/real", "protocols/redis/real"),
    *(f"protocols/mysql/real/test_{name}.py" for name in ("server", "logins", "drivers")),
    *("protocols/real/test_rogue_servers.py", "protocols/real/test_common_names.py"),
    *("protocols/real/test_absence.py", "aws/real/test_databases.py"),
    "migrations/real/test_histories.py",
    *("monitor/real/test_databases.py", "cluster/test_policy.py"),
)
_MODULE_MARK = re.compile(r"^pytestmark = \[?\s*pytest\.mark\.(slow|system)\b", re.MULTILINE)

# This is None outside of tests: the benchmarks use the test helpers, too.
current: ContextVar[Suite | None] = ContextVar("suite", default=None)


def suite_of(test: pytest.Item) -> Suite:
    """Return the suite that a test's folder or marker selects."""
    marked = (suite for suite in (Suite.SYSTEM, Suite.SLOW) if test.get_closest_marker(suite))
    return _suite_of_folder(test.path) or next(marked, Suite.FAST)


@functools.cache
def has_no_fast_tests(path: Path) -> bool:
    """Return True if a whole folder or module belongs to slower suites. This imports nothing."""
    if _suite_of_folder(path):
        return True
    return path.match("test_*.py") and bool(_MODULE_MARK.search(path.read_text("utf-8")))


def _suite_of_folder(path: Path) -> Suite | None:
    names = path.relative_to(TESTS).parts if path.is_relative_to(TESTS) else ()
    return next((FOLDERS[name] for name in names if name in FOLDERS), None)


def needs_only_python() -> bool:
    """Return True if the running test must pass on any machine that has Python."""
    return current.get() in (Suite.FAST, Suite.SLOW)


def require_system(requirement: str) -> None:
    """Fail if the test's suite may not have this requirement, even on a machine that meets it."""
    if needs_only_python():
        pytest.fail(f"this test needs {requirement}; mark it with @pytest.mark.system")
