"""The guides' probes, while a frozen store blocks the workers of all replicas.

Our earlier recipes run at the same time. They show that this outage can do harm.
"""

import sysconfig
import time

import pytest
import yaml

from harness.cluster.helpers import (
    EXAMPLES,
    IMAGES,
    Namespace,
    Object,
    new,
    ready_since,
    until,
)
from harness.guides import blocks, guide, section

pytestmark = [pytest.mark.timeout(600)]

REPLICAS = 2
RECIPES = ("in-process", "sidecar")
OLD_PROBES = {
    "livenessProbe": {"httpGet": {"path": "/livez", "port": 8081}},
    "readinessProbe": {"httpGet": {"path": "/readyz", "port": 8081}},
}
# The default period of a probe. The kubelet may act this much later in one pod than in another.
PROBE_SECONDS = 10
# Like many applications, this one also uses its store during the import. So after gunicorn has
# killed a blocked worker, the next one does not open the monitor's port.
APPLICATION = """
import os
from urllib.error import URLError
from urllib.request import urlopen

def read():
    while True:
        try:
            with urlopen("http://cache/ready") as reply:
                return reply.read()
        except URLError as error:
            # The kernel gives up after two minutes, and on a busy machine the outage lasts longer.
            if not isinstance(error.reason, TimeoutError):
                raise

def app(environ, start_response):
    start_response("200 OK", [])
    return [read() if environ["PATH_INFO"] == "/orders" else b"hello"]

read()
if target := os.environ.get("PRECHECK_TARGETS"):
    from service_precheck import Monitor

    health = Monitor(target.strip())
    health.serve(8081, app="127.0.0.1:8000")
"""


def recipe(heading: str) -> Object:
    """Return the fields of all YAML blocks in a section of the monitor's guide."""
    fields: Object = {}
    for block in blocks(section(guide("monitor"), heading), "yaml"):
        fields |= yaml.safe_load(block)
    return fields


def deployment(name: str, fields: Object, *sidecars: Object) -> Object:
    """Return replicas of the application. `fields` are further fields of its container."""
    image = {"image": IMAGES["service-precheck"]}
    container = {
        "name": "shop",
        "command": ["/precheck/libexec/python3", "-m", "gunicorn"],
        "args": ["--bind=:8000", "--timeout=20", "--worker-tmp-dir=/dev/shm", "shop:app"],
        "env": [{"name": "PYTHONPATH", "value": "/app:/packages"}],
        "volumeMounts": [
            {"name": "app", "mountPath": "/app"},
            {"name": "gunicorn", "mountPath": "/packages/gunicorn", "readOnly": True},
        ],
    }
    pod = {
        "terminationGracePeriodSeconds": 1,
        "initContainers": [sidecar | image for sidecar in sidecars],
        "containers": [container | image | fields],
        "volumes": [
            {"name": "app", "configMap": {"name": "app"}},
            # gunicorn is pure Python, so our image can run this machine's copy.
            {"name": "gunicorn", "hostPath": {"path": f"{sysconfig.get_path('purelib')}/gunicorn"}},
        ],
    }
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"replicas": REPLICAS, "selector": {"matchLabels": {"app": name}}, "template": template}
    return new("Deployment", name, "apps/v1", spec=spec)


def pods(namespace: Namespace, *apps: str) -> list[Object]:
    found: list[Object] = namespace.get("pods", f"--selector=app in ({','.join(apps)})")["items"]
    return found


def is_ready(pod: Object) -> bool:
    conditions = pod["status"].get("conditions", ())
    return any(entry["type"] == "Ready" and entry["status"] == "True" for entry in conditions)


def ready_times(namespace: Namespace) -> dict[str, str]:
    """Return since when each ready pod of today's recipes has been ready."""
    ready = filter(is_ready, pods(namespace, *RECIPES))
    return {pod["metadata"]["name"]: ready_since(pod) for pod in ready}


def get(namespace: Namespace, pod: Object, page: str) -> str:
    """Return a page like `8000/orders`, or kubectl's error."""
    port, path = page.split("/")
    url = f"/api/v1/namespaces/{namespace.name}/pods/{pod['metadata']['name']}:{port}/proxy/{path}"
    return namespace.kubectl("get", "--request-timeout=2s", "--raw", url, check=False)


def wait_for_page(namespace: Namespace, app: str, page: str, text: str) -> None:
    """Wait until a page of each replica contains a text."""
    replicas = pods(namespace, app)
    until(lambda: all(text in get(namespace, pod, page) for pod in replicas), namespace.problems)


def signal_store(namespace: Namespace, signal: str) -> None:
    namespace.kubectl("exec", "deployment/cache", "--", "sh", "-c", f"kill -{signal} -1")


@pytest.fixture
def shops(namespace: Namespace) -> Namespace:
    """Start the store, and the application with each recipe, old and new."""
    service, store = namespace.rendered(EXAMPLES / "monitor" / "cache.yaml")
    # Process 1 would ignore SIGSTOP.
    (server,) = store["spec"]["template"]["spec"]["containers"]
    server["command"][-1] += " & wait"
    code = new("ConfigMap", "app", data={"shop.py": APPLICATION})
    namespace.apply(service, store, code, EXAMPLES / "monitor" / "needs.yaml")
    namespace.wait_ready()
    fetch = ("exec", "deployment/cache", "--", "wget", "-qO-", "http://cache/ready")
    until(lambda: namespace.kubectl(*fetch, check=False) == "yes\n", namespace.problems)

    probes = recipe("As a sidecar")
    (sidecar,) = probes.pop("initContainers")
    old_sidecar = sidecar | {"args": [sidecar["args"][0] + "#on-lost=leave"]}
    targets = {"envFrom": sidecar["envFrom"]}
    namespace.apply(
        deployment("in-process", targets | recipe("In a Python application")),
        deployment("sidecar", probes, sidecar),
        deployment("old-in-process", targets | OLD_PROBES),
        deployment("old-sidecar", {}, old_sidecar),
    )
    namespace.wait_ready(timeout=240)
    return namespace


def test_shared_outage_neither_restarts_nor_removes_replicas(shops: Namespace) -> None:
    """With the guides' probes, all replicas stay ready. With the old ones, none does.

    A pod that starts during the outage waits without a restart. Afterwards, all serve requests.
    """
    ready_before, restarts_before = ready_times(shops), shops.restarts()
    assert len(ready_before) == REPLICAS * len(RECIPES)
    old_containers = [name for name in restarts_before if name.startswith("old-in-process")]

    def old_recipes_have_done_harm() -> bool:
        if any(map(is_ready, pods(shops, "old-in-process", "old-sidecar"))):
            return False
        restarts = shops.restarts()
        return all(restarts[name] > restarts_before[name] for name in old_containers)

    signal_store(shops, "STOP")
    addresses = [
        p["status"]["podIP"] for p in pods(shops, *RECIPES, "old-in-process", "old-sidecar")
    ]
    requests = " ".join(f"wget -qO- http://{address}:8000/orders &" for address in addresses)
    users = {"name": "users", "image": IMAGES["busybox"], "args": ["-c", f"{requests} wait"]}
    shops.apply(new("Pod", "users", spec={"containers": [users], "restartPolicy": "Never"}))
    shops.kubectl("scale", "deployment", *RECIPES, f"--replicas={REPLICAS + 1}")
    until(old_recipes_have_done_harm, shops.problems, timeout=240)
    # The outage has hit today's recipes just as hard.
    wait_for_page(shops, "in-process", "8081/readyz", "connection refused")
    wait_for_page(shops, "sidecar", "8081/metrics", '{dependency="shop",state="down"} 1')
    time.sleep(PROBE_SECONDS)
    assert ready_times(shops) == ready_before

    shops.kubectl("delete", "deployment", "old-in-process", "old-sidecar", "--wait=false")
    signal_store(shops, "CONT")
    shops.wait_ready()
    for app in RECIPES:
        wait_for_page(shops, app, "8000/orders", "yes\n")
    assert ready_times(shops).items() > ready_before.items()
    assert {count for name, count in shops.restarts().items() if name.startswith(RECIPES)} == {0}
