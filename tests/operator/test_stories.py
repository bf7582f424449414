"""With only the annotation, Miniflux gets through a cold start and three disruptions.

A story ends only when all pods are Ready, so a gate that stays closed fails its test. The
Deployment without a gate shows that Miniflux does restart without its database.
"""

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.cluster.policy import installed
from harness.operator.postgres import Postgres
from harness.operator.stories import ANNOTATION, NO_GATE, Restarts, Stories, miniflux
from tools.cluster.settings import kubeconfig

pytestmark = pytest.mark.timeout(1500)


@pytest.fixture(scope="module")
def stories(postgres: Postgres) -> Iterator[Stories]:
    """The stories, in a namespace with the policy."""
    with installed(postgres.namespace):
        yield Stories(postgres, [miniflux(ANNOTATION), miniflux(NO_GATE)])


@pytest.fixture(scope="module", autouse=True)
def cold_start(stories: Stories) -> Restarts:
    """Start the database and the applications."""
    return stories.cold_start()


def test_a_cold_start(cold_start: Restarts) -> None:
    """The operator creates the Secret long before the database runs."""
    assert cold_start[ANNOTATION] == 0
    assert cold_start[NO_GATE] > 0


def test_a_switchover(stories: Stories) -> None:
    """The new pod starts with the new primary, and the old pod keeps running."""
    assert stories.switchover()[ANNOTATION] == 0


def test_a_lost_replica(stories: Stories) -> None:
    """The gate opens although the operator's resource is not ready."""
    assert stories.lost_replica()[ANNOTATION] == 0


def test_hibernation(stories: Stories) -> None:
    """The new pod waits until the database is back."""
    restarts = stories.hibernation()
    assert restarts[ANNOTATION] == 0
    assert restarts[NO_GATE] > 0


def test_a_kube_target_during_a_drain(postgres: Postgres) -> None:
    """The target is not ready, but the output says that the primary serves, and what to write."""
    target = f"kube://{postgres.namespace.name}/cluster.postgresql.cnpg.io/pg"
    precheck = str(Path(sys.executable).with_name("precheck"))
    words = (precheck, "check", f"{target}#kubeconfig={kubeconfig('admin')}")
    postgres.wait_healthy()
    with postgres.without_replica():
        done = subprocess.run(
            postgres.namespace.cluster.inside(*words), capture_output=True, text=True
        )
    output = " ".join(done.stdout.split())
    assert done.returncode == 1
    assert "meanwhile, it serves with its primary pg-" in output
    assert "postgresql://pg-rw" in output
