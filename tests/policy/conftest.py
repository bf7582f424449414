"""Fixtures for a cluster with an API server 1.36. These tests install the policy for all of it."""

from tests.cluster.conftest import (
    cluster,
    namespace,
    pytest_runtest_makereport,
    pytest_sessionfinish,
    services,
)

__all__ = ["cluster", "namespace", "pytest_runtest_makereport", "pytest_sessionfinish", "services"]
