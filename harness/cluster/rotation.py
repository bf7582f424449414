"""PostgreSQL, and applications whose Secrets have an outdated password."""

from harness.cluster.helpers import Namespace, Object, new
from harness.cluster.policy import GATE_IMAGE
from harness.cluster.workloads import workload
from harness.deploy import image_fields, with_component
from service_precheck.arguments import WAIT_FOR
from service_precheck.stack.model.api.injection import INJECT
from tools.cluster.images import REGISTRY

SERVICES = f"{REGISTRY}/services:1"
OLD_PASSWORD, PASSWORD = "kq7-outdated-x2w", "kq7-canary-x2w"
POSTGRES = """
initdb --pgdata=/tmp/data --encoding=UTF8 --auth-local=trust --auth-host=scram-sha-256 --no-sync
echo 'host all all all scram-sha-256' >>/tmp/data/pg_hba.conf
exec postgres -D /tmp/data -h '*' -k /tmp
"""
PSQL = ("exec", "deployment/postgres", "--", "psql", "--host=/tmp", "--user=postgres", "-c")


def server(name: str, port: int, script: str) -> list[Object]:
    """Return the Deployment and the Service of a server that runs as the user `postgres`."""
    container = {
        "name": name,
        "image": SERVICES,
        "command": ["setpriv", "--reuid=postgres", "sh", "-ec", script],
        "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 1},
    }
    service = new("Service", name, spec={"selector": {"app": name}, "ports": [{"port": port}]})
    return [workload("Deployment", name, container), service]


def start_postgres(namespace: Namespace) -> None:
    """Start the server `postgres` with the user `app`, who owns the database `shop`."""
    namespace.apply(*server("postgres", 5432, POSTGRES))
    namespace.wait_ready()
    namespace.kubectl(*PSQL, f"CREATE USER app PASSWORD '{PASSWORD}'")
    namespace.kubectl(*PSQL, "CREATE DATABASE shop OWNER app")


def secret(name: str, password: str) -> Object:
    """Return a Secret with the URL of the database."""
    url = f"postgresql://app:{password}@postgres/shop"
    return new("Secret", name, stringData={"DATABASE_URL": url})


def client(name: str, secret_name: str, targets: str = "") -> Object:
    """Return a Deployment that logs in at its start, and exits if that fails."""
    container = {
        "name": "app",
        "image": SERVICES,
        "command": ["sh", "-ec", 'psql "$DATABASE_URL" -c ""; touch /tmp/ready; sleep infinity'],
        "envFrom": [{"secretRef": {"name": secret_name}}],
        "readinessProbe": {"exec": {"command": ["cat", "/tmp/ready"]}, "periodSeconds": 1},
    }
    deployment = workload("Deployment", name, container)
    deployment["spec"]["template"]["metadata"]["annotations"] = {WAIT_FOR: targets}
    return deployment


def as_job(deployment: Object) -> Object:
    """Return a Job that fails at the first failure of any container."""
    template = deployment["spec"]["template"]
    template["spec"]["restartPolicy"] = "Never"
    spec = {"backoffLimit": 0, "template": template}
    return new("Job", deployment["metadata"]["name"], "batch/v1", spec=spec)


def through_component(original: Object) -> Object:
    """Return a workload with the gate that the Component adds."""
    original["metadata"]["labels"] = {INJECT: "true"}
    (changed,) = with_component(original, **image_fields(GATE_IMAGE))
    return changed
