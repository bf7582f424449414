"""Tests of `kube:` targets on a real cluster.

A target must be ready exactly when kubectl reports the object as ready.

Most gates run as processes in the first node's network. Each test has its own service account, so
the audit log shows which requests the test's gates sent.
"""

import json
import shlex
import subprocess
import time
from collections import Counter
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote

import pytest

from harness.cluster.helpers import Cluster, Namespace, Object, new, until
from harness.cluster.workloads import BUSYBOX, OURS, UNREADY, job, template, workload
from harness.fixtures import Enter
from tests.cluster.accounts import Account, make_ready, rights, running, serving
from tests.kubernetes.label_selectors import INVALID_SELECTORS, SELECTORS
from tests.protocols.kube.documented import TRANSLATIONS
from tools.cluster.addons import KUBECTL
from tools.cluster.settings import NODES

pytestmark = [pytest.mark.timeout(600)]


@pytest.fixture
def account(namespace: Namespace, tmp_path: Path) -> Account:
    """Return a service account with all permissions in the test's namespace."""
    made = Account(namespace, tmp_path)
    made.allow()
    return made


PORTS = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
OBJECTS: dict[str, tuple[str, Object, tuple[str, ...]]] = {
    # A target, an object to create, and a kubectl command that succeeds only when the target is
    # ready.
    "pod": (
        "kube://pod/lone",
        new("Pod", "lone", spec=template("lone", UNREADY)["spec"]),
        ("wait", "pod/lone", "--for=condition=Ready"),
    ),
    "deployment": (
        "kube://deploy/web",
        workload("Deployment", "web", replicas=2),
        ("rollout", "status", "deploy/web"),
    ),
    "statefulset": (
        "kube://sts/db",
        workload("StatefulSet", "db", serviceName="db"),
        ("rollout", "status", "sts/db"),
    ),
    "daemonset": (
        "kube://ds/agent",
        workload("DaemonSet", "agent"),
        ("rollout", "status", "ds/agent"),
    ),
    "job": (
        "kube://job/migrate",
        # After `make_ready`, the job runs for 3 more seconds, so that `kubectl exec` can finish.
        job("migrate", "until [ -e /ready ]; do sleep 0.1; done; sleep 3"),
        ("wait", "job/migrate", "--for=condition=Complete"),
    ),
    "service": (
        "kube://service/web#min=2",
        new("Service", "web", spec=PORTS),
        ("rollout", "status", "deploy/web"),
    ),
    "service that publishes early": (
        "kube://service/early#min=2",
        new("Service", "early", spec=PORTS | {"publishNotReadyAddresses": True}),
        ("rollout", "status", "deploy/web"),
    ),
    "configmap": (
        "kube://cm/settings#key=url",
        new("ConfigMap", "settings", data={"other": "x"}),
        ("wait", "cm/settings", "--for=jsonpath={.data.url}"),
    ),
    "secret": (
        "kube://secret/login",
        new("ConfigMap", "unused"),
        ("get", "secret/login"),
    ),
    "selector": (
        "kube://pod#selector=app=web#min=2",
        new("ConfigMap", "unused"),
        ("wait", "pod", "--selector=app=web", "--for=condition=Ready"),
    ),
    "condition": (
        "kube://deployment/web#condition=Available#jsonpath=.status.readyReplicas:2",
        new("ConfigMap", "unused"),
        ("wait", "deploy/web", "--for=condition=Available"),
    ),
}


TARGETS = {name: target for name, (target, _, _) in OBJECTS.items()}


def unready_pods(namespace: Namespace) -> set[str]:
    """Return the names of the pods that are running but not ready.

    Skip pods that are being deleted.
    """
    return {
        pod["metadata"]["name"]
        for pod in namespace.pods()
        for status in pod["status"].get("containerStatuses", ())
        if "running" in status["state"] and not status["ready"]
        if "deletionTimestamp" not in pod["metadata"]
    }


def rolled_out(namespace: Namespace, *arguments: str) -> bool:
    """Return whether `kubectl rollout status` reports a complete rollout."""
    output = namespace.kubectl("rollout", "status", *arguments, "--watch=false")
    return "successfully rolled out" in output or "roll out complete" in output


def roll_out(namespace: Namespace, resource: str) -> None:
    """Make each new pod ready, until the rollout is complete."""

    def is_done() -> bool:
        make_ready(namespace, *unready_pods(namespace))
        return rolled_out(namespace, resource)

    until(is_done, namespace.problems)


def test_gates_wait_for_each_kind(account: Account, tmp_path: Path) -> None:
    """For each kind of object, a gate waits until the object exists and kubectl reports it as
    ready.

    No gate opens while only one of two pods is ready. Each gate sends only one list request and one
    watch request.
    """
    namespace = account.namespace
    # The test uses a second account for its own checks, so that it can count the gates' requests.
    observer = Account(namespace, tmp_path, "observer")
    observer.allow()
    gates = {name: account.gate(target) for name, target in TARGETS.items()}

    def are_serving(pods: int) -> bool:
        expected = [*[False] * (2 - pods), *[True] * pods]
        return all(serving(namespace, service) == expected for service in ("web", "early"))

    def one_replica_is_ready() -> bool:
        replicas = namespace.get("deployment", "web")["status"].get("readyReplicas")
        return bool(replicas == 1)

    def assert_all_wait() -> None:
        assert observer.ready(TARGETS) == set()
        opened = [(name, gate.stderr) for name, gate in gates.items() if not gate.running()]
        assert opened == []

    try:
        for gate in gates.values():
            gate.__enter__()
        for gate in gates.values():
            gate.wait_output("[missing-object]")
        namespace.apply(*[resource for _, resource, _ in OBJECTS.values()])
        until(lambda: running(namespace) == 5 + len(NODES), namespace.problems)
        until(lambda: are_serving(0), namespace.problems)
        assert_all_wait()
        web = namespace.get("pods", "--selector=app=web")["items"]
        make_ready(namespace, web[0]["metadata"]["name"])
        until(lambda: are_serving(1), namespace.problems)
        until(one_replica_is_ready, namespace.problems)
        assert_all_wait()
        make_ready(namespace, *[pod["metadata"]["name"] for pod in namespace.pods()])
        namespace.apply(
            new("ConfigMap", "settings", data={"url": "x"}),
            new("Secret", "login", stringData={"password": "x"}),
        )
        for name, gate in gates.items():
            done = gate.wait(60)
            assert done.status == 0, (name, done.stderr)
            # kubectl must agree at once. A short timeout would only measure the machine.
            match OBJECTS[name][2]:
                case ("rollout", "status", resource):
                    assert rolled_out(namespace, resource)
                case ("wait", *words):
                    namespace.kubectl("wait", *words, "--timeout=0")
                case command:
                    namespace.kubectl(*command)
        assert are_serving(2)
    finally:
        for gate in gates.values():
            gate.__exit__(None, None, None)
    requests = account.requests()
    by_verb = Counter[str]()
    for (verb, _, status), count in requests.items():
        assert status == 200, requests
        by_verb[verb] += count
    assert by_verb == {"list": len(OBJECTS), "watch": len(OBJECTS)}, requests


def test_documented_commands_match_their_targets(account: Account) -> None:
    """Each command of kubectl in the documentation succeeds exactly when the target next to it is
    ready."""
    namespace = account.namespace
    commands = {
        target.replace("shop", namespace.name): command.replace("shop", namespace.name)
        for command, target in TRANSLATIONS
        # The pods of other tests would decide about this one.
        if not target.endswith("#all-namespaces")
    }
    targets = {target: target for target in commands}

    def succeeds(command: str) -> bool:
        """Let kubectl check once. A short timeout would only measure the machine."""
        _, verb, *arguments = shlex.split(command)
        if verb == "rollout":
            return rolled_out(namespace, *arguments[1:])
        if "--for=create" in arguments:
            # With this condition, `wait` requires a timeout.
            arguments.remove("--for=create")
            verb = "get"
        else:
            arguments.append("--timeout=0")
        words = ["--namespace", namespace.name, verb, *arguments]
        done = subprocess.run(namespace.cluster.inside(*KUBECTL, *words), capture_output=True)
        return done.returncode == 0

    def ready() -> set[str]:
        """Return the targets that are ready, if kubectl has the same result before and after the
        check."""
        before = {target for target, command in commands.items() if succeeds(command)}
        seen = account.ready(targets)
        after = {target for target, command in commands.items() if succeeds(command)}
        assert before != after or seen == after, seen ^ after
        return seen

    role = f"{namespace.name}-all"
    bind = ("--clusterrole=cluster-admin", f"--serviceaccount={namespace.name}:{account.name}")
    namespace.cluster.kubectl("create", "clusterrolebinding", role, *bind)
    try:
        namespace.apply(
            new("Pod", "old", spec=template("old", UNREADY)["spec"]),
            workload("Deployment", "web"),
            workload("StatefulSet", "db", serviceName="db"),
            workload("DaemonSet", "agent"),
            job("migrate", "until [ -e /ready ]; do sleep 0.1; done; sleep 3"),
        )
        until(lambda: running(namespace) == 4 + len(NODES), namespace.problems)
        assert ready() - {"kube://crd#all"} == {"kube://pod/db-0#jsonpath={.status.phase}=Running"}
        namespace.kubectl("delete", "pod", "old")
        make_ready(namespace, *[pod["metadata"]["name"] for pod in namespace.pods()])
        namespace.apply(new("ConfigMap", "settings", data={"url": "x"}))
        namespace.wait_ready()
        everything = f"kube://{namespace.name}/pods#all"
        until(lambda: account.check(everything)[0] == 0, lambda: account.check(everything)[1])
        # For kubectl, a pod that has succeeded is not ready.
        assert not succeeds(commands[everything])
        namespace.kubectl("delete", "pods", "--selector=app=migrate")
        until(lambda: ready() | {"kube://crd#all"} == set(commands), namespace.problems)
    finally:
        namespace.cluster.kubectl("delete", "clusterrolebinding", role)


def test_idle_gates(account: Account, enter: Enter) -> None:
    """Each gate sends only one list request and one watch request while nothing changes."""
    gates = [enter(account.gate("kube://cm/settings")) for _ in range(3)]
    watches = ("watch", "configmaps", 200)
    until(lambda: account.requests()[watches] == len(gates), "the watches")
    # A gate that polls would send more requests in this time.
    time.sleep(5)
    account.namespace.apply(new("ConfigMap", "settings"))
    assert {gate.wait().status for gate in gates} == {0}
    assert account.requests() == {watches: len(gates), ("list", "configmaps", 200): len(gates)}


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_new_revision(account: Account, kind: str) -> None:
    """A gate for a workload opens only when `kubectl rollout status` reports success.

    The test first updates the workload, and then scales it down.
    """
    namespace = account.namespace
    reference = f"{kind.lower()}/web"
    namespace.apply(workload(kind, "web", replicas=2))
    roll_out(namespace, reference)
    done: set[str] = set()

    def new_pods() -> set[str]:
        return unready_pods(namespace) - done

    namespace.kubectl("set", "env", reference, "REVISION=2")
    with account.gate(f"kube://{reference}") as gate:
        gate.wait_output("[not-ready]")
        while len(done) < 2:
            until(lambda: bool(new_pods()), namespace.problems)
            assert not rolled_out(namespace, reference)
            assert gate.running()
            pods = new_pods()
            make_ready(namespace, *pods)
            done |= pods
        assert gate.wait(60).status == 0
    assert rolled_out(namespace, reference)
    assert "is rolled out, with 2 of 2 replicas" in gate.stderr
    namespace.kubectl("scale", reference, "--replicas=1")
    with account.gate(f"kube://{reference}") as gate:
        assert gate.wait(60).status == 0
    assert rolled_out(namespace, reference)
    assert "is rolled out, with 1 of 1 replicas" in gate.stderr


def test_scaling_down_ends_with_the_last_pod(account: Account) -> None:
    """After a StatefulSet is scaled down, the gate waits until the surplus pods are gone.

    `kubectl rollout status` does not wait for them, but Flux does.
    """
    namespace = account.namespace
    reference = "statefulset/web"
    namespace.apply(workload("StatefulSet", "web", replicas=2))
    roll_out(namespace, reference)
    finalizers = '-p={"metadata":{"finalizers":%s}}'
    namespace.kubectl("patch", "pod", "web-1", finalizers % '["example.org/held"]')
    namespace.kubectl("scale", reference, "--replicas=1")
    until(lambda: "deletionTimestamp" in namespace.get("pod", "web-1")["metadata"], "deletion")
    until(lambda: rolled_out(namespace, reference), namespace.problems)
    with account.gate(f"kube://{reference}") as gate:
        gate.wait_output("2 replicas instead of 1")
        namespace.kubectl("patch", "pod", "web-1", finalizers % "null")
        assert gate.wait(60).status == 0
    assert namespace.get(*reference.split("/"))["status"]["replicas"] == 1


def test_failed_job(account: Account) -> None:
    """If a job fails, the gate that waits for it exits with status 1.

    With `#failed=wait`, the gate waits until a new job of the same name succeeds.
    """
    namespace = account.namespace
    with (
        account.gate("kube://job/once") as once,
        account.gate("kube://job/once#failed=wait") as waits,
    ):
        once.wait_output("[missing-object]")
        namespace.apply(job("once", "exit 3"))
        done = once.wait(60)
        assert done.status == 1
        assert "job once in" in done.stderr
        assert "has failed (BackoffLimitExceeded" in done.stderr
        waits.wait_output("has failed")
        namespace.kubectl("delete", "job", "once")
        namespace.apply(job("once", "true"))
        assert waits.wait(60).status == 0


def test_the_role_of_a_wait_script(namespace: Namespace, tmp_path: Path) -> None:
    """With `get` and `list`, but without `watch`, the gate opens, and reports no error.

    The Job ends first, so it has to stay ready while the gate waits for the other target.
    """
    account = Account(namespace, tmp_path)
    namespace.kubectl("create", "role", "script", "--verb=get,list", "--resource=jobs,configmaps")
    subject = f"--serviceaccount={namespace.name}:{account.name}"
    namespace.kubectl("create", "rolebinding", "script", "--role=script", subject)
    with account.gate("kube://job/setup", "kube://configmap/settings") as gate:
        until(lambda: gate.stderr.count("[missing-object]") == 2, lambda: gate.stderr)
        namespace.apply(job("setup", "true"))
        gate.wait_output("ready: kube://job/setup")
        assert gate.running()
        namespace.apply(new("ConfigMap", "settings"))
        assert gate.wait(60).status == 0
    assert "forbidden" not in gate.stderr
    assert account.requests()["watch", "jobs", 403] == 1


def test_absent(account: Account) -> None:
    """With `#absent`, a gate opens only after the object is gone, not while it is being deleted."""
    namespace = account.namespace
    lock = new("ConfigMap", "lock")
    lock["metadata"]["finalizers"] = ["example.org/held"]
    namespace.apply(lock)
    with account.gate("kube://cm/lock#absent") as gate:
        gate.wait_output("still exists")
        namespace.kubectl("delete", "cm", "lock", "--wait=false")
        until(lambda: "deletionTimestamp" in namespace.get("cm", "lock")["metadata"], "deletion")
        assert account.check("kube://cm/lock#absent")[0] == 1
        namespace.kubectl("patch", "cm", "lock", '-p={"metadata":{"finalizers":null}}')
        assert gate.wait(10).status == 0
    assert "there is no configmap lock" in gate.stderr


def test_hints_grant_the_missing_permissions(namespace: Namespace, tmp_path: Path) -> None:
    """A gate that lacks a permission prints the commands that grant this permission.

    The gate prints the commands once for each target. It opens after the test has run them.
    """
    account = Account(namespace, tmp_path)
    namespace.apply(new("Secret", "login", stringData={"a": "b"}), new("ConfigMap", "settings"))
    targets = ("kube://secret/login", "kube://cm/settings", "kube://node/node-1")
    try:
        with account.gate(*targets) as gate:
            until(lambda: gate.stderr.count(" hint: ") == len(targets), lambda: gate.stderr)
            hints = [line for line in gate.stderr.splitlines() if " hint: " in line]
            for hint in hints:
                for command in ("kubectl" + hint.partition("kubectl")[2]).split(" && "):
                    program, *words = command.split()
                    assert program == "kubectl"
                    namespace.cluster.kubectl(*words)
            assert gate.wait(30).status == 0
    finally:
        name = f"service-precheck-{namespace.name}:{account.name}:nodes:node-1"
        for kind in ("clusterrole", "clusterrolebinding"):
            namespace.cluster.kubectl("delete", kind, name, check=False)
    assert 'cannot list resource "secrets"' in gate.stderr
    assert gate.stderr.count("create role ") == 2
    assert gate.stderr.count("create clusterrole ") == 1
    statuses = {status for _, _, status in account.requests()}
    assert statuses == {200, 403}


def test_token_rotation_costs_one_request(account: Account) -> None:
    """After the token file changes, the gate sends at most one request with the old token."""
    namespace = account.namespace
    valid = account.token.read_text()
    account.token.write_text("stale.token.text")
    with account.gate("kube://cm/settings") as gate:
        gate.wait_output("[auth-refused]")
        assert "stale.token" not in gate.stderr
        account.token.with_suffix(".new").write_text(valid)
        account.token.with_suffix(".new").rename(account.token)
        rotated = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        gate.wait_output("[missing-object]")
        namespace.apply(new("ConfigMap", "settings"))
        assert gate.wait(10).status == 0
    assert account.refused("") >= 1
    assert account.refused(rotated) <= 1
    assert account.requests() == {("list", "configmaps", 200): 1, ("watch", "configmaps", 200): 1}


def test_kind_without_the_preferred_version(
    account: Account, custom: Callable[[str, str], Object]
) -> None:
    """A gate finds a custom kind that does not exist in the preferred version of its API group.

    It needs three requests to find the kind.
    """
    namespace = account.namespace
    group = f"{namespace.name}.example.org"
    custom("gadget", "v1")
    namespace.apply(custom("valve", "v1alpha1"))

    def versions() -> list[str]:
        reply = json.loads(namespace.kubectl("get", "--raw", f"/apis/{group}"))
        assert reply["preferredVersion"]["version"] == "v1"
        return [entry["version"] for entry in reply["versions"]]

    until(lambda: versions() == ["v1", "v1alpha1"], "both versions")
    namespace.kubectl("get", f"valve.{group}", "one")
    status, output = account.check(f"kube://valve.{group}/one#exists")
    assert status == 0, output
    paths = (f"/apis/{group}", f"/apis/{group}/v1", f"/apis/{group}/v1alpha1")
    assert account.requests() == {
        **{("get", path, 200): 1 for path in paths},
        ("list", "valves", 200): 1,
    }


def test_kind_is_installed_later(
    account: Account, custom: Callable[[str, str], Object], tmp_path: Path
) -> None:
    """A gate can wait for an object whose custom kind is not installed yet.

    After the installation, the gate looks up the kind once for each target. The object is ready
    when its controller has processed the latest change and reports the condition `Ready`.
    """
    namespace = account.namespace
    observer = Account(namespace, tmp_path, "observer")
    observer.allow()
    group = f"{namespace.name}.example.org"
    with account.gate(f"kube://gadget.{group}/one", f"kube://gg.v1.{group}/one#exists") as gate:
        gate.wait_output("the API server has no kind ")
        gadget = custom("gadget", "v1")
        namespace.apply(gadget)
        gate.wait_output("has no status yet", timeout=20)

        def status(condition: str, generation: int) -> None:
            ready = {
                "type": "Ready",
                "status": condition,
                "reason": "Test",
                "message": "by the test",
            }
            patch = {"status": {"observedGeneration": generation, "conditions": [ready]}}
            words = (f"gadgets.{group}", "one", "--subresource=status", "--type=merge")
            namespace.kubectl("patch", *words, f"-p={json.dumps(patch)}")

        status("False", 1)
        until(
            lambda: "by the test" in observer.check(f"kube://gadget.{group}/one")[1],
            "the new condition",
        )
        status("True", 0)
        assert "has not processed the latest" in observer.check(f"kube://gadget.{group}/one")[1]
        assert gate.running()
        status("True", 1)
        assert gate.wait(20).status == 0
    lookups = Counter[str]()
    for (_, resource, status_code), count in account.requests().items():
        if resource.startswith("/apis/") and status_code == 200:
            lookups[resource] += count
    # One lookup for each of the two targets.
    assert lookups[f"/apis/{group}/v1"] == 2


def test_half_open_watch(cluster: Cluster, account: Account) -> None:
    """If the network silently drops all packets of a watch, the gate notices within 30 s.

    After the network works again, the gate starts a new watch.
    """
    nft = cluster.inside("nft")
    table = f"half_{account.namespace.name.replace('-', '_')}"
    with account.gate("kube://cm/settings") as gate:
        gate.wait_output("[missing-object]")
        until(lambda: account.requests()[("watch", "configmaps", 200)] == 1, "the watch")
        port = local_port(cluster, gate.pid)
        rules = (
            f"add table inet {table}; "
            f"add chain inet {table} in {{ type filter hook input priority -10; }}; "
            f"add rule inet {table} in tcp dport 6443 tcp sport {port} drop; "
            f"add rule inet {table} in tcp sport 6443 tcp dport {port} drop"
        )
        subprocess.run([*nft, rules], check=True)
        try:
            dropped = time.monotonic()
            gate.wait_output("last known state", timeout=40)
            noticed = time.monotonic() - dropped
            print(f"\nnoticed after {noticed:.1f} s")
            assert noticed < 30
        finally:
            subprocess.run([*nft, f"delete table inet {table}"], check=True)
        account.namespace.apply(new("ConfigMap", "settings"))
        assert gate.wait(20).status == 0


def local_port(cluster: Cluster, pid: int) -> int:
    """Return the local port of a process's connection to the API server."""
    words = cluster.inside("ss", "-Htnp", "state", "established", "dport", "= :6443")
    for line in subprocess.run(
        words, capture_output=True, text=True, check=True
    ).stdout.splitlines():
        if f"pid={pid}," in line:
            return int(line.split()[2].rpartition(":")[2])
    raise AssertionError("no connection")


def test_printed_permissions_suffice_and_are_needed(namespace: Namespace, tmp_path: Path) -> None:
    """The roles that `precheck rbac` prints let the gate check all its targets.

    Every rule is necessary.

    The roles for one account do not change the permissions of another account.
    """
    account, other = Account(namespace, tmp_path), Account(namespace, tmp_path, "other")
    targets = (
        *("kube://job/migrate", "kube://service/db", "kube://pod#selector=app=web"),
        *("kube://cm/settings#key=url", "kube://node/node-1", "kube://kube-system/cm/coredns"),
        "kube://serviceaccount#all-namespaces",
    )
    fewer = ("kube://cm/settings", "kube://node/node-2", "kube://kube-system/cm/other")
    objects, others = rights(account, *targets), rights(other, *fewer)

    def apply(items: list[Object]) -> None:
        text = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
        namespace.cluster.kubectl("apply", "-f", "-", stdin=text)

    def forbidden() -> set[str]:
        return account.forbidden(dict(zip(targets, targets, strict=True)))

    assert forbidden() == set(targets)
    try:
        apply(objects)
        apply(others)
        assert forbidden() == other.forbidden(dict(zip(fewer, fewer, strict=True))) == set()
        roles = [resource for resource in objects if resource["kind"] in ("Role", "ClusterRole")]
        assert sorted(len(role["rules"]) for role in roles) == [1, 2, 4]
        needed = set()
        for role in roles:
            for rule in role["rules"]:
                apply(
                    [
                        role
                        | {
                            "rules": [
                                other_rule for other_rule in role["rules"] if other_rule is not rule
                            ]
                        }
                    ]
                )
                lost = forbidden()
                assert len(lost) == 1
                needed |= lost
            apply([role])
        assert needed == set(targets)
    finally:
        for resource in (*objects, *others):
            name = resource["metadata"].get("namespace")
            option = () if name is None else ("-n", name)
            words = ("delete", resource["kind"], resource["metadata"]["name"], *option)
            namespace.cluster.kubectl(*words, check=False)


def test_selectors_are_valid_for_the_api_server(namespace: Namespace) -> None:
    """The gate and the API server accept the same label selectors."""

    def is_valid(selector: str) -> bool:
        path = f"/api/v1/namespaces/{namespace.name}/pods?labelSelector={quote(selector)}"
        reply = namespace.kubectl("get", "--raw", path, check=False)
        assert '"kind":"PodList"' in reply or "(BadRequest)" in reply, reply
        return "PodList" in reply

    assert {selector for selector in SELECTORS if not is_valid(selector)} == set()
    assert {selector for selector, _ in INVALID_SELECTORS if is_valid(selector)} == set()


@pytest.mark.smoke
def test_in_a_pod(account: Account) -> None:
    """An init container can query the API with its pod's service account, within 48 MiB of memory.

    With `#same-node`, the gate checks only the pods on its own node.
    """
    namespace = account.namespace
    node = {"name": "NODE_NAME", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}
    gate = {
        "name": "precheck",
        "image": OURS,
        "args": [
            "kube://configmap/settings",
            "kube://daemonset/agent#same-node",
            "kube://pod#selector=app=agent#same-node",
        ],
        "env": [node],
        "resources": {"limits": {"memory": "48Mi"}},
    }
    main = {"name": "main", "image": BUSYBOX, "command": ["/bin/sleep", "infinity"]}
    spec = template("shop", main)["spec"] | {"initContainers": [gate], "serviceAccountName": "gate"}
    namespace.apply(new("Pod", "shop", spec=spec))

    def log() -> str:
        return namespace.kubectl("logs", "shop", "-c", "precheck", check=False)

    until(lambda: log().count("[missing-object]") == 3, namespace.problems)
    namespace.apply(new("ConfigMap", "settings"), workload("DaemonSet", "agent"))
    until(lambda: running(namespace) == len(NODES), namespace.problems)
    assert "ready: kube://daemonset" not in log()
    agents = namespace.get("pods", "--selector=app=agent")["items"]
    make_ready(namespace, *[pod["metadata"]["name"] for pod in agents])
    until(lambda: namespace.get("pod", "shop")["status"]["phase"] == "Running", namespace.problems)
    assert set(namespace.restarts().values()) == {0}
    assert "pods of daemonset agent" in log()
    assert "1 of 1 pods with app=agent" in log()


def test_gate_rejects_its_own_pod(account: Account) -> None:
    """In a pod, `kube://pod#all` would wait for the gate itself.

    So the gate ends at once with status 2.
    """
    namespace = account.namespace
    gate = {"name": "precheck", "image": OURS, "args": ["kube://pod#all"]}
    spec = template("shop", gate, restartPolicy="Never", serviceAccountName="gate")["spec"]
    namespace.apply(new("Pod", "shop", spec=spec))
    until(lambda: namespace.get("pod", "shop")["status"]["phase"] == "Failed", namespace.problems)
    (status,) = namespace.get("pod", "shop")["status"]["containerStatuses"]
    assert status["state"]["terminated"]["exitCode"] == 2
    assert "write kube://pod#selector=..." in namespace.kubectl("logs", "shop")
