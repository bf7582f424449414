"""`auto` with PostgreSQL behind PgBouncer. The servers start before the user exists."""

from collections.abc import Iterator

import pytest

from harness.cluster.asking import User
from harness.cluster.helpers import Cluster, Namespace, Object, exclusively, new, until
from harness.cluster.policy import installed
from harness.cluster.rotation import PASSWORD, POSTGRES, PSQL, SERVICES, server
from harness.cluster.workloads import workload
from service_precheck.arguments import WAIT_FOR
from tools.cluster.cloudnative_pg import MINIFLUX, miniflux_archive
from tools.cluster.images import REGISTRY
from tools.cluster.settings import kubeconfig

pytestmark = [pytest.mark.timeout(600), pytest.mark.usefixtures("services")]

SECRET = "shop-credentials"
# PgBouncer knows the password from the start. So only PostgreSQL refuses the login.
PGBOUNCER = f"""
echo '"app" "{PASSWORD}"' >/tmp/users
cat >/tmp/pgbouncer.ini <<END
[databases]
* = host=postgres
[pgbouncer]
listen_addr = *
auth_type = scram-sha-256
auth_file = /tmp/users
server_login_retry = 1
END
exec pgbouncer /tmp/pgbouncer.ini
"""


def from_secret(name: str) -> Object:
    """Return a variable whose value is in the Secret."""
    return {"name": name, "valueFrom": {"secretKeyRef": {"name": SECRET, "key": name}}}


# Both applications log in when they start, and exit if that fails.
SHOP_SCRIPT = """
export PGPASSWORD=$DB_PASSWORD
psql -h $DB_HOST -p $DB_PORT -U $DB_USER -d $DB_NAME -c 'CREATE TEMP TABLE cart (id int)'
touch /tmp/ready
exec sleep infinity
"""
SHOP = {
    "name": "app",
    "image": SERVICES,
    "command": ["sh", "-ec", SHOP_SCRIPT],
    "env": [
        {"name": "DB_HOST", "value": "pgbouncer"},
        {"name": "DB_PORT", "value": "6432"},
        {"name": "DB_USER", "value": "app"},
        {"name": "DB_NAME", "value": "shop"},
        from_secret("DB_PASSWORD"),
    ],
    "readinessProbe": {"exec": {"command": ["cat", "/tmp/ready"]}, "periodSeconds": 1},
}
FEED_READER = {
    "name": "app",
    "image": f"{REGISTRY}/{MINIFLUX}",
    "env": [
        from_secret("DATABASE_URL"),
        {"name": "RUN_MIGRATIONS", "value": "1"},
        {"name": "LISTEN_ADDR", "value": "0.0.0.0:8080"},
    ],
    "readinessProbe": {"httpGet": {"path": "/readiness", "port": 8080}, "periodSeconds": 1},
}


def application(name: str, container: Object, targets: str) -> Object:
    """Return a Deployment whose annotation requests a gate."""
    deployment = workload("Deployment", name, container)
    deployment["spec"]["template"]["metadata"]["annotations"] = {WAIT_FOR: targets}
    return deployment


def wait_for_cause(namespace: Namespace, app: str, cause: str) -> None:
    """Wait until the log of an application's gate contains a cause."""
    logs = ("logs", f"deployment/{app}", "--container=precheck")
    until(lambda: f"[{cause}]" in namespace.kubectl(*logs, check=False), namespace.problems)


def restarts(namespace: Namespace, app: str) -> int:
    """Return the number of restarts of an application and its gate."""
    return sum(count for key, count in namespace.restarts().items() if key.startswith(f"{app}-"))


@pytest.fixture
def stack(cluster: Cluster, namespace: Namespace) -> Iterator[Namespace]:
    """A namespace with the policy and the Secret, in which both servers are ready."""
    with exclusively():
        archive = miniflux_archive()
    cluster.load(archive)
    url = f"postgres://app:{PASSWORD}@pgbouncer:6432/shop?sslmode=disable"
    namespace.apply(
        new("Secret", SECRET, stringData={"DB_PASSWORD": PASSWORD, "DATABASE_URL": url}),
        *server("postgres", 5432, POSTGRES),
        *server("pgbouncer", 6432, PGBOUNCER),
    )
    namespace.wait_ready()
    with installed(namespace):
        yield namespace


def test_applications_wait_for_their_user_and_database(stack: Namespace) -> None:
    """With `auto`, no application restarts. With `auto#login=false`, the same application does.

    The shop has DB_HOST and its related variables, and Miniflux has DATABASE_URL. While the server
    refuses the password, `precheck why` names the Secret. No log contains the password.
    """
    stack.apply(
        application("shop", SHOP, "auto"),
        application("miniflux", FEED_READER, "auto"),
        application("control", SHOP, "auto#login=false"),
    )

    wait_for_cause(stack, "shop", "auth-refused")
    wait_for_cause(stack, "miniflux", "auth-refused")
    until(lambda: restarts(stack, "control") > 0, stack.problems)
    answer = User(stack.cluster, kubeconfig("admin")).why("deployment/shop", "-n", stack.name)
    assert f"secret/{SECRET}" in answer.stdout, answer
    assert PASSWORD not in answer.stdout

    stack.kubectl(*PSQL, f"CREATE USER app PASSWORD '{PASSWORD}'")
    wait_for_cause(stack, "shop", "no-such-database")
    wait_for_cause(stack, "miniflux", "no-such-database")

    stack.kubectl(*PSQL, "CREATE DATABASE shop OWNER app")
    for app in ("shop", "miniflux"):
        stack.kubectl("rollout", "status", f"deployment/{app}", "--timeout=120s")
        assert restarts(stack, app) == 0
    logs = stack.kubectl("logs", "--selector=app", "--all-containers", "--tail=-1")
    assert "[auth-refused]" in logs
    assert PASSWORD not in logs
