"""The lines for Kubernetes on the page "Replace a wait script", on a real cluster.

Each test takes its lines from the page, and runs both sides in several states of real objects.
`harness/wait_scripts.py` explains how to provide k8s-wait-for and kubernetes-entrypoint.
"""

import json
import shlex
import shutil
import socket
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from harness.cluster.helpers import Cluster, Namespace, Object, new, until
from harness.cluster.workloads import UNREADY, job, template, workload
from harness.process import GATE
from harness.sockets import Server, hang
from harness.wait_scripts import (
    BOTH,
    NEITHER,
    ONLY_GATE,
    ONLY_OLD,
    Line,
    Outcome,
    Side,
    expect,
    for_lines,
    together,
)
from tests.cluster.accounts import Account, make_ready, rights, running, serving
from tools.cluster.pki import PKI
from tools.cluster.settings import API, BIN, NODES

pytestmark = [pytest.mark.timeout(600)]

# kubernetes-entrypoint reads its token only from the folder that it has in a pod.
AS_IN_A_POD = """
folder=/var/run/secrets/kubernetes.io/serviceaccount
mount -t tmpfs none /var/run && mkdir -p $folder && cp "$0"/* $folder && exec "$@"
"""


class Sides:
    """Runs both sides of lines, each with a service account of its own.

    The old programs may `get` and `list`. The gate has only the permissions that `precheck rbac`
    prints.
    """

    def __init__(self, namespace: Namespace, folder: Path) -> None:
        self.namespace = namespace
        self.ours, self.theirs = Account(namespace, folder), Account(namespace, folder, "old")
        self.let_read(namespace)
        secrets = folder / "secrets"
        secrets.mkdir()
        shutil.copy(self.theirs.token, secrets / "token")
        shutil.copy(PKI / "ca.crt", secrets)
        host, _, port = API.removeprefix("https://").partition(":")
        inside = namespace.cluster.inside
        self.gate = Side(
            {"KUBECONFIG": str(self.ours.file), "NODE_NAME": NODES[0]}, prefix=inside()
        )
        env = {"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port}
        env |= {"NAMESPACE": namespace.name, "POD_NAME": "own"}
        env |= {"KUBECONFIG": str(self.theirs.file), "HOME": str(folder), "PATH": str(BIN)}
        pod = ("unshare", "--mount", "sh", "-c", AS_IN_A_POD, str(secrets))
        self.old = Side(env, prefix=inside(*pod))

    def let_read(self, namespace: Namespace) -> None:
        """Let the old programs get and list all objects in a namespace."""
        rule = {"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", "list"]}
        account = {"kind": "ServiceAccount", "name": "old", "namespace": self.namespace.name}
        group = "rbac.authorization.k8s.io"
        role, version = {"apiGroup": group, "kind": "Role", "name": "old"}, f"{group}/v1"
        namespace.apply(
            new("Role", "old", version, rules=[rule]),
            new("RoleBinding", "old", version, subjects=[account], roleRef=role),
        )

    def allow(self, *lines: Line) -> None:
        """Give the gate the permissions for these lines."""
        targets = sorted({target for line in lines for target in shlex.split(line.new)})
        listed = {"apiVersion": "v1", "kind": "List", "items": rights(self.ours, *targets)}
        self.namespace.cluster.kubectl("apply", "-f", "-", stdin=json.dumps(listed))

    def expect(self, outcome: Outcome, *lines: Line) -> None:
        """Fail unless each line has this outcome."""
        expect(outcome, *lines, side=self.gate, old=self.old)


@pytest.fixture
def sides(namespace: Namespace, folder: Path) -> Sides:
    return Sides(namespace, folder)


@pytest.fixture
def shop(cluster: Cluster) -> Iterator[Namespace]:
    """Create a second namespace."""
    with Namespace(cluster, "shop") as made:
        yield made


def pod(name: str, app: str, **spec: object) -> Object:
    """Return a pod with the label `app`. It is not ready before `make_ready`."""
    made = new("Pod", name, spec=template(app, UNREADY, **spec)["spec"])
    made["metadata"]["labels"] = {"app": app}
    return made


def become_ready(namespace: Namespace, name: str) -> None:
    """Make a pod ready, and wait until the API server reports that."""
    make_ready(namespace, name)
    namespace.kubectl("wait", f"pod/{name}", "--for=condition=Ready", "--timeout=120s")


@together("job ", "job-wr ", "DEPENDENCY_JOBS")
def test_jobs(lines: list[Line], sides: Sides) -> None:
    """All tools wait for a job that runs or has failed.

    They differ if a job has several pods, or none yet.
    """
    namespace = sides.namespace
    jobs = {
        "running": job("running", "sleep infinity"),
        "complete": job("complete", "true"),
        "failed": job("failed", "false"),
        "suspended": job("suspended", "true"),
        # One of its two pods succeeds, and the other keeps running.
        "half": job("half", "[ $JOB_COMPLETION_INDEX = 0 ] || sleep infinity"),
        # One of its two pods fails, but the other is enough.
        "mixed": job("mixed", "[ $JOB_COMPLETION_INDEX = 0 ] && sleep 2"),
    }
    two = {"completions": 2, "parallelism": 2, "completionMode": "Indexed"}
    enough = {"backoffLimit": 6, "successPolicy": {"rules": [{"succeededCount": 1}]}}
    jobs["suspended"]["spec"]["suspend"] = True
    jobs["half"]["spec"] |= two
    jobs["mixed"]["spec"] |= two | enough
    namespace.apply(*jobs.values())
    on = {name: [line.swap({"migrate": name}) for line in lines] for name in jobs}
    sides.allow(*(line for group in on.values() for line in group))
    for name, state in (
        ("running", "jsonpath={.status.active}=1"),
        ("complete", "condition=Complete"),
        ("failed", "condition=Failed"),
        ("half", "jsonpath={.status.succeeded}=1"),
        ("mixed", "condition=Complete"),
    ):
        namespace.kubectl("wait", f"job/{name}", f"--for={state}", "--timeout=120s")
    sides.expect(NEITHER, *on["running"])
    sides.expect(BOTH, *on["complete"])
    sides.expect(NEITHER, *(replace(case, new=f"{case.new}#failed=wait") for case in on["failed"]))
    with sides.gate.start(*GATE, on["failed"][0].new) as gate:
        assert gate.wait().status == 1
    for name, different, outcome, others in (
        ("suspended", "job ", ONLY_OLD, NEITHER),
        ("half", "DEPENDENCY_JOBS", ONLY_OLD, NEITHER),
        ("mixed", "job ", ONLY_GATE, BOTH),
    ):
        sides.expect(outcome, *(case for case in on[name] if case.old.startswith(different)))
        sides.expect(others, *(case for case in on[name] if not case.old.startswith(different)))


@for_lines("pod ")
def test_pods(line: Line, sides: Sides) -> None:
    """At least one pod must have the label, and all pods with the label must be ready."""
    namespace = sides.namespace
    sides.allow(line)
    sides.expect(NEITHER, line)
    namespace.apply(pod("web-1", "web"), pod("web-2", "web"), pod("other", "other"))
    until(lambda: running(namespace) == 3, namespace.problems)
    become_ready(namespace, "web-1")
    sides.expect(NEITHER, line)
    become_ready(namespace, "web-2")
    sides.expect(BOTH, line)
    # The permissions of the old programs are enough for the gate.
    with sides.theirs.gate(line.new.replace("web", "other")) as gate:
        gate.wait_output("[too-few]")
        become_ready(namespace, "other")
        assert gate.wait(60).status == 0


@for_lines("DEPENDENCY_SERVICE")
def test_services(line: Line, sides: Sides, shop: Namespace) -> None:
    """Each service needs a ready pod, also the service in another namespace."""
    line = line.swap({"shop": shop.name})
    places = {"db": sides.namespace, "cache": shop}
    for name, namespace in places.items():
        ports = {"selector": {"app": name}, "ports": [{"port": 80}]}
        namespace.apply(new("Service", name, spec=ports), pod(name, name))
    sides.allow(line)
    sides.let_read(shop)
    until(lambda: running(sides.namespace) + running(shop) == 2, shop.problems)
    become_ready(sides.namespace, "db")
    until(lambda: serving(sides.namespace, "db") == [True], sides.namespace.problems)
    sides.expect(NEITHER, line)
    become_ready(shop, "cache")
    sides.expect(BOTH, line)


@for_lines("DEPENDENCY_DAEMONSET")
def test_daemonset(line: Line, sides: Sides) -> None:
    """Only the pod on the same node counts.

    If that node has none yet, kubernetes-entrypoint does not wait.
    """
    namespace = sides.namespace
    elsewhere = workload("DaemonSet", "elsewhere")
    elsewhere["spec"]["template"]["spec"]["nodeSelector"] = {"kubernetes.io/hostname": NODES[1]}
    namespace.apply(workload("DaemonSet", "agent"), elsewhere, pod("own", "own", nodeName=NODES[0]))
    without_pod = line.swap({"agent": "elsewhere"})
    sides.allow(line, without_pod)
    until(lambda: running(namespace) == len(NODES) + 2, namespace.problems)
    sides.expect(NEITHER, line)
    sides.expect(ONLY_OLD, without_pod)
    agents = namespace.get("pods", "--selector=app=agent")["items"]
    (near,) = (
        agent["metadata"]["name"] for agent in agents if agent["spec"]["nodeName"] == NODES[0]
    )
    become_ready(namespace, near)
    sides.expect(BOTH, line)


@for_lines("DEPENDENCY_SOCKET")
def test_socket(line: Line, sides: Sides, folder: Path) -> None:
    """kubernetes-entrypoint also succeeds if the server has crashed, because its socket still
    exists."""
    line = line.swap({"/run": str(folder)})
    sides.expect(NEITHER, line)
    with Server(hang, path=folder / "app.sock"):
        sides.expect(BOTH, line)
    with socket.socket(socket.AF_UNIX) as crashed:
        crashed.bind(str(folder / "app.sock"))
    sides.expect(ONLY_OLD, line)
