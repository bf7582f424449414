"""`precheck why` explains the objects and logs of the real CloudNativePG.

With `PRECHECK_SNAPSHOTS=write`, the tests also renew the snapshots that `make test` uses.
"""

import json
import time

import pytest

from harness.cluster.asking import REACTION_SECONDS, User
from harness.cluster.helpers import until
from harness.operator.postgres import TIMEOUT_SECONDS, Postgres
from tests.cluster.recorder import IS_RECORDING, record
from tests.stack.snapshot import Json
from tests.stack.twins.cases import FAILED_DATABASE, FENCED, Case
from tools.cluster.settings import kubeconfig

pytestmark = [pytest.mark.timeout(1200)]

KINDS = ("clusters.postgresql.cnpg.io", "databases.postgresql.cnpg.io")


@pytest.fixture(scope="module")
def healthy(postgres: Postgres) -> Postgres:
    postgres.create(instances=1)
    postgres.wait_healthy()
    return postgres


def ask(postgres: Postgres) -> Json:
    """Return the answer for an administrator. The role `view` does not cover the operator."""
    admin = User(postgres.namespace.cluster, kubeconfig("admin"))
    document: Json = json.loads(admin.why("-n", postgres.namespace.name, "-o", "json").stdout)
    return document


def expect(postgres: Postgres, case: Case) -> None:
    """Check the answer about a state that has just begun."""
    home = postgres.namespace
    time.sleep(REACTION_SECONDS)
    answer = ask(postgres)
    assert case.problems(answer) == [], answer
    if IS_RECORDING:
        case.snapshot.write_text(record(home.cluster, home.name, f"{home.name}-elsewhere", KINDS))


def test_a_failed_database(healthy: Postgres) -> None:
    """All pods are ready, but the owner of a Database does not exist."""
    assert ask(healthy)["verdict"] == "up"
    healthy.namespace.apply(*FAILED_DATABASE.build())
    has_failed = "--for=jsonpath={.status.applied}=false", f"--timeout={TIMEOUT_SECONDS}s"
    healthy.namespace.kubectl("wait", f"{KINDS[1]}/orders", *has_failed)
    expect(healthy, FAILED_DATABASE)
    healthy.namespace.kubectl("delete", KINDS[1], "orders")


def test_a_fenced_instance(healthy: Postgres) -> None:
    """Its readiness probe fails, and only an annotation of the Cluster shows why."""
    healthy.annotate('cnpg.io/fencedInstances=["*"]')
    until(lambda: not healthy.status().get("readyInstances"), "the fencing", TIMEOUT_SECONDS)
    healthy.namespace.apply(*FENCED.build())
    log = "logs", "deployment/web", "--container=precheck"
    until(lambda: " waiting: " in healthy.namespace.kubectl(*log, check=False), "the gate's log")
    healthy.namespace.wait_for_running_gate()
    expect(healthy, FENCED)
