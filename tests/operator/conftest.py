"""Fixtures for a Kubernetes cluster in which the real CloudNativePG operator runs.

The operator has kinds and webhooks for the whole cluster, so the suite `cluster` cannot share it.
"""

from collections.abc import Iterator

import pytest

from harness.cluster.helpers import Cluster
from harness.operator.postgres import Postgres, install_operator, with_volumes
from tests.cluster.conftest import cluster, pytest_runtest_makereport, pytest_sessionfinish
from tools.cluster import cloudnative_pg

__all__ = ["cluster", "pytest_runtest_makereport", "pytest_sessionfinish"]


@pytest.fixture(scope="session")
def operator(cluster: Cluster) -> None:
    """Install the operator."""
    if not cloudnative_pg.is_installed():
        pytest.skip("needs CloudNativePG (`python -m tools.install operator`)")
    install_operator(cluster)


@pytest.fixture(scope="module")
def postgres(
    cluster: Cluster, operator: None, request: pytest.FixtureRequest
) -> Iterator[Postgres]:
    """Return a PostgreSQL for all tests of a file. It does not exist until a test creates it."""
    with with_volumes(cluster, request.path.stem) as made:
        yield made
