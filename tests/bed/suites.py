"""The suite of the running test, which limits what the test may need."""

import enum
from contextvars import ContextVar

import pytest


class Suite(enum.Enum):
    """A group of tests with the same needs."""

    MAIN = enum.auto()  # only Python and make
    SYSTEM = enum.auto()  # also root, and the packages in `tools.servers.debian.BASE`
    OTHER = enum.auto()  # services, the image, Docker or the cluster


current = ContextVar("suite", default=Suite.OTHER)


def suite_of(test: pytest.Item) -> Suite:
    """Return the suite that a test's folder or marker selects."""
    if {"cluster", "docker", "image", "real"}.intersection(
        test.nodeid.partition("::")[0].split("/")
    ):
        return Suite.OTHER
    return Suite.SYSTEM if test.get_closest_marker("system") else Suite.MAIN


def forbid_in_main(requirement: str) -> None:
    """Fail if a main test has this requirement, even on a machine that meets it."""
    if current.get() is Suite.MAIN:
        pytest.fail(f"`make test` must not need {requirement}; add @pytest.mark.system")
