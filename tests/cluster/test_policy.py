"""The admission policy and the Component, which add a gate to annotated pods."""

import json
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import msgspec
import pytest
import yaml

from harness.cluster.asking import User
from harness.cluster.helpers import (
    DATABASE,
    EXAMPLES,
    IMAGES,
    Namespace,
    Object,
    gate_result,
    new,
    until,
)
from harness.cluster.policy import (
    GATE_IMAGE,
    HARDENED,
    admitted,
    annotated,
    installed,
    labelled,
    order,
    policy_text,
    through_component,
    why,
)
from harness.cluster.repository import tar_gz
from harness.cluster.workloads import BUSYBOX, LOGGED_IN, RESTRICTED, follow_guide
from harness.daemon import Daemon
from harness.deploy import image_fields, with_component
from harness.guides import blocks, guide, section
from harness.ports import free_port
from harness.tls import Authority
from service_precheck.arguments import OPEN, WAIT_FOR
from service_precheck.stack.model.api import injection
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.injection import (
    APP_VOLUME,
    COMPONENT_GATE,
    CONTAINER,
    DEFAULT_CONTAINER,
    INJECT,
    VOLUME,
)
from service_precheck.stack.model.api.pods import PodTemplate
from service_precheck.targets.app_image import APP_IMAGE
from service_precheck.targets.lines import OFF_WORDS
from tests.cluster import webhook
from tests.cluster.charts import story
from tests.cluster.registration import registered
from tools.cluster.settings import BIN, kubeconfig

pytestmark = pytest.mark.timeout(900)

ENTRYPOINT = "/precheck/bin/service-precheck"
SIDECAR = {"restartPolicy": "Always"}
OWN_MOUNT = {"name": VOLUME, "mountPath": f"/{VOLUME}"}
IN_IMAGE = "env(URL)#migration-dir=/app-image/app/migrations"
SWITCHED_OFF = (*OFF_WORDS, "False\n", "# db:5432\n\n OFF  # incident 42\n# cache\n")
# A function that prepares an annotated pod. The policy needs only a copy. It is always installed,
# so the tests of the Component also show that the policy adds no second gate.
Prepare = Callable[[Object], Object]
both_ways = pytest.mark.parametrize(
    "prepare", [dict, through_component], ids=["policy", "component"]
)


@pytest.fixture(scope="module")
def home(module_namespace: Namespace) -> Iterator[Namespace]:
    """A namespace with the policy, for pods that are only admitted, and never stored."""
    with installed(module_namespace):
        yield module_namespace


@pytest.fixture
def own(namespace: Namespace) -> Iterator[Namespace]:
    """A namespace with the policy, for one test."""
    with installed(namespace):
        yield namespace


def container(name: str, **fields: object) -> Object:
    """Return a container whose variable WHO contains its name."""
    return {"name": name, "image": BUSYBOX, "env": [{"name": "WHO", "value": name}], **fields}


def gate_of(namespace: Namespace, pod: Object) -> Object:
    """Return the gate that the API server adds. Fail unless `lint` and `why` predict the same."""
    template = msgspec.convert(pod, PodTemplate)
    position = injection.future_position(template)
    gate: Object = admitted(namespace, pod)["spec"]["initContainers"][position]
    actual = msgspec.convert(gate, Container)
    predicted = injection.future_gate(template)
    assert predicted
    assert injection.is_injected(actual)
    for field in ("name", "args", "env", "env_from"):
        assert getattr(predicted, field) == getattr(actual, field)
    assert predicted.mount_at(APP_IMAGE) == actual.mount_at(APP_IMAGE)
    return gate


def log(namespace: Namespace) -> str:
    """Return the log of the gate of the pod `shop`, or kubectl's error."""
    (gate,) = (name for name in order(namespace.get("pod", "shop")) if name.startswith("precheck"))
    return namespace.kubectl("logs", "shop", "-c", gate, check=False)


def wait_running(namespace: Namespace) -> None:
    """Wait until the application of the pod `shop` runs. Fail if its gate has restarted."""
    until(lambda: namespace.get("pod", "shop")["status"]["phase"] == "Running", namespace.problems)
    assert gate_result(namespace.get("pod", "shop"))["exitCode"] == 0


@pytest.mark.usefixtures("services")
def test_the_guide(own: Namespace) -> None:
    """The guide's pod waits, and then starts."""
    follow_guide(own, "annotated")


@pytest.mark.usefixtures("services")
def test_the_guide_to_the_component(namespace: Namespace) -> None:
    """The gate of the guide's Deployment logs in with the application's Secret."""
    workload_block, _ = blocks(section(guide("kubernetes"), "The kustomize Component"), "yaml")
    shop = yaml.safe_load(workload_block.replace("busybox:1.37", BUSYBOX))
    namespace.apply(*with_component(shop, **image_fields(GATE_IMAGE)), DATABASE)
    namespace.wait_ready()
    assert LOGGED_IN in namespace.kubectl("logs", "deployment/shop", "-c", injection.COMPONENT_GATE)


@pytest.mark.parametrize(("prepare", "memory"), [(dict, "8Mi"), (through_component, "32Mi")])
def test_the_gate_sees_what_the_application_sees(
    own: Namespace, prepare: Prepare, memory: str
) -> None:
    """It gets variables and a private file under Pod Security `restricted`, as the same user.

    The variables for the application's own gate and interpreter have no effect on it.
    """
    others = {
        "PRECHECK_TARGETS": "never",
        "PRECHECK_TIMEOUT": "1ms",
        "PYTHONHOME": "/no",
        "PATH": "/no",
    }
    own.apply(
        new("Secret", "url", stringData={"URL": "http://cache/ready"}),
        new("ConfigMap", "settings", data={"HOST": "cache", **others}),
    )
    from_secret = {"secretKeyRef": {"name": "url", "key": "URL"}}
    app = container(
        "app",
        command=["/bin/sleep", "infinity"],
        env=[{"name": "URL", "valueFrom": from_secret}],
        envFrom=[{"configMapRef": {"name": "settings"}}],
        volumeMounts=[{"name": "files", "mountPath": "/files"}],
        securityContext=HARDENED,
        resources={"limits": {"memory": memory}},
    )
    targets = "# The cache\n\nenv(URL)\n$(HOST):80  # a port\nfile:///files/URL\n"
    volume = {"name": "files", "secret": {"secretName": "url", "defaultMode": 0o440}}
    pod = annotated(targets, containers=[app], volumes=[volume], securityContext={"fsGroup": 7})
    own.cluster.kubectl("label", "namespace", own.name, RESTRICTED)
    own.apply(prepare(pod))
    until(lambda: "[name-not-found]" in log(own), own.problems)
    own.apply(EXAMPLES / "monitor/cache.yaml")
    wait_running(own)
    assert "all 3 dependencies are ready" in log(own)


@both_ways
def test_no_line_becomes_an_option_or_a_command(own: Namespace, prepare: Prepare) -> None:
    """`kubectl describe pod` shows an error with the number of each line."""
    own.apply(prepare(annotated("localhost\n--version\n--\nexec:///usr/bin/python3\n")))

    def described() -> str:
        return own.kubectl("describe", "pod", "shop")

    until(lambda: "3 errors in the input" in described(), described)
    for number in (2, 3, 4):
        assert f"{WAIT_FOR}:{number}" in described()
    assert own.get("pod", "shop")["status"]["phase"] == "Pending"


@both_ways
def test_a_full_quota_and_a_limit_range(own: Namespace, prepare: Prepare) -> None:
    """The gate fits where nothing is left, and the pod stays Guaranteed."""
    amounts = {"cpu": "200m", "memory": "100Mi"}
    bounds = {"type": "Container", "min": amounts, "max": amounts}
    hard = {f"{kind}.{name}": amounts[name] for kind in ("requests", "limits") for name in amounts}
    own.apply(
        new("LimitRange", "range", spec={"limits": [bounds]}),
        new("ResourceQuota", "quota", spec={"hard": hard}),
    )
    until(lambda: bool(own.get("resourcequota", "quota")["status"]), own.problems)
    own.apply(prepare(annotated("localhost")))
    wait_running(own)
    assert own.get("pod", "shop")["status"]["qosClass"] == "Guaranteed"


@pytest.mark.parametrize(
    "annotations",
    [
        {},
        {CONTAINER: "none"},
        {WAIT_FOR: "\n # db\n"},
        *({WAIT_FOR: text} for text in SWITCHED_OFF),
    ],
)
def test_other_pods_stay_as_they_are(home: Namespace, annotations: Object) -> None:
    """The policy ignores a pod without targets, and one whose annotation switches the gate off."""
    pod = annotated("")
    pod["metadata"]["annotations"] = annotations
    assert order(admitted(home, pod)) == []
    assert injection.future_gate(msgspec.convert(pod, PodTemplate)) is None


@pytest.mark.parametrize("targets", ["off\ndb", "db\n# a\noff", "off:80", "offers", "off#optional"])
def test_only_a_whole_annotation_switches_the_gate_off(home: Namespace, targets: str) -> None:
    """Any other text gets a gate."""
    assert gate_of(home, annotated(targets))


def test_other_namespaces_and_why(home: Namespace, namespace: Namespace) -> None:
    """A pod outside the policy's namespaces gets no gate, and `why` and `lint` say so."""
    namespace.apply(annotated("db:5432"))
    namespace.kubectl("wait", "pod/shop", "--for=condition=Ready", "--timeout=120s")
    assert order(namespace.get("pod", "shop")) == []
    assert "but no gate" in why(namespace)
    admin = User(namespace.cluster, kubeconfig("admin"))
    assert "but no gate" in admin.precheck("lint", "--cluster", "-n", namespace.name).stdout


@both_ways
def test_why_follows_the_annotation(own: Namespace, prepare: Prepare) -> None:
    """The variable comes from the application, and the Service that it names is missing."""
    own.apply(prepare(annotated("env(WHO):5432", containers=[container("db")])))
    until(lambda: "[name-not-found]" in log(own), own.problems)
    own.wait_for_running_gate()
    answer = why(own)
    assert "for db:5432" in answer
    assert "but no gate" not in answer


@pytest.mark.parametrize(
    ("annotations", "chosen"),
    [
        ({}, "first"),
        ({DEFAULT_CONTAINER: "second"}, "second"),
        ({DEFAULT_CONTAINER: "gone"}, "first"),
        ({DEFAULT_CONTAINER: "second", CONTAINER: "third"}, "third"),
    ],
)
def test_the_choice_of_the_container(home: Namespace, annotations: Object, chosen: str) -> None:
    """Our annotation outranks that of kubectl, which outranks the order."""
    pod = annotated("db", containers=[container(name) for name in ("first", "second", "third")])
    pod["metadata"]["annotations"] |= annotations
    assert gate_of(home, pod)["env"] == [{"name": "WHO", "value": chosen}]


def test_an_unknown_container_is_an_error(home: Namespace) -> None:
    """The variables of another container might open the gate for the wrong server."""
    pod = annotated("db")
    pod["metadata"]["annotations"][CONTAINER] = "gone"
    error = home.kubectl("create", "--dry-run=server", "-f-", stdin=json.dumps(pod), check=False)
    # Events show only the start of a message.
    assert f"{CONTAINER} must name a container of the pod" in error[:400]


def test_the_gate_comes_last(home: Namespace) -> None:
    """Neither a monitor nor a tool with the gate's name, image or option is a gate."""
    others = [
        container("monitor", image=IMAGES["service-precheck"], **SIDECAR),
        container("precheck"),
        container("tool", args=["--annotations=a=b"]),
        container("copy", image=IMAGES["service-precheck"], command=["cp"]),
    ]
    pod = annotated("db", initContainers=others)
    assert gate_of(home, pod)["name"] == "precheck-gate"
    assert order(admitted(home, pod)) == ["monitor", "precheck", "tool", "copy", "precheck-gate"]


@pytest.mark.parametrize(
    "gate",
    [
        container("wait", image="registry.example/service-precheck:1"),
        container("wait", command=["/precheck/bin/service-precheck"]),
        container("wait", image=GATE_IMAGE, command=["/vault/env"], args=[ENTRYPOINT, "db"]),
    ],
    ids=["image", "command", "wrapped"],
)
def test_a_pod_keeps_its_own_gate(home: Namespace, gate: Object) -> None:
    """The image or the command shows that a pod already has a gate."""
    pod = annotated("db", initContainers=[gate])
    assert order(admitted(home, pod)) == [gate["name"]]
    template = injection.without_wrappers(msgspec.convert(pod, PodTemplate))
    assert injection.future_gate(template) is None


def test_a_copy_of_a_pod_does_not_change(home: Namespace) -> None:
    """A pod from a backup passes the policy a second time."""
    app = container("app", securityContext={"privileged": True})
    once = admitted(home, annotated(IN_IMAGE, containers=[app]))
    assert admitted(home, once)["spec"] == once["spec"]


@pytest.mark.parametrize(
    ("prepare", "propagation"), [(dict, "Bidirectional"), (through_component, None)]
)
def test_the_gate_drops_privileges(
    home: Namespace, prepare: Prepare, propagation: str | None
) -> None:
    """It keeps the user, the restrictions, the mounts and the service account's token."""
    capabilities = {"add": ["NET_ADMIN"], "drop": ["MKNOD"]}
    context = {"privileged": True, "runAsUser": 0, "capabilities": capabilities}
    mount: Object = {"name": "a", "mountPath": "/a"}
    app = container(
        "app", securityContext=context, volumeMounts=[mount | {"mountPropagation": propagation}]
    )
    pod = annotated("db", containers=[app], volumes=[{"name": "a", "emptyDir": {}}])
    spec = admitted(home, prepare(pod))["spec"]
    (gate,) = spec["initContainers"]
    assert gate["securityContext"] == {"runAsUser": 0, "capabilities": {"drop": ["MKNOD"]}}
    assert spec["containers"][0]["securityContext"] == context
    copied, own_mount, token = sorted(gate["volumeMounts"], key=lambda item: item["mountPath"])
    assert (copied, own_mount) == (mount, OWN_MOUNT)
    assert token["mountPath"] == "/var/run/secrets/kubernetes.io/serviceaccount"


@pytest.mark.parametrize(
    ("chosen", "expected"),
    [
        ("migrate", "copy precheck migrate warm"),
        ("migrate", "precheck migrate istio-init"),
        ("app", "copy precheck istio-init"),
        ("app", "precheck linkerd-init copy"),
        ("app", "istio-init istio-proxy copy precheck"),
        ("app", "linkerd-init linkerd-proxy precheck"),
    ],
)
def test_the_position(home: Namespace, chosen: str, expected: str) -> None:
    """The gate runs just before a chosen init container, or else at the last place with a network.

    When the policy runs again, as after a webhook, it moves the gate there from any other place.
    """
    others = [container(name) for name in expected.split() if name != "precheck"]
    pod = annotated(
        "db",
        containers=[container("app")],
        initContainers=others,
        automountServiceAccountToken=False,
    )
    pod["metadata"]["annotations"][CONTAINER] = chosen
    gate = gate_of(home, pod)
    assert gate["env"] == container(chosen)["env"]
    once = admitted(home, pod)
    assert order(once) == expected.split()
    for moved in ([gate, *others], [*others, gate]):
        again = admitted(home, once | {"spec": once["spec"] | {"initContainers": moved}})
        assert again["spec"] == once["spec"]


@pytest.mark.parametrize("uses_component", [False, True], ids=["policy", "component"])
def test_a_migration_in_an_init_container(own: Namespace, uses_component: bool) -> None:
    """It fails before the gate. With the advice of `why`, it waits instead."""
    migrate = container("migrate", command=["wget", "-qO-", "http://cache/ready"])
    pod = annotated("http://cache/ready", initContainers=[migrate], terminationGracePeriodSeconds=0)
    own.apply(through_component(pod) if uses_component else pod)
    advice = f"{INJECT}: first" if uses_component else f"{CONTAINER}: migrate"
    own.wait_for_status("initContainerStatuses[0].lastState", "terminated")
    assert advice in why(own)

    own.kubectl("delete", "pod", "shop")
    if uses_component:
        pod = through_component(pod, "first")
    else:
        pod["metadata"]["annotations"][CONTAINER] = "migrate"
    own.apply(pod)
    until(lambda: "[name-not-found]" in log(own), own.problems)
    own.apply(EXAMPLES / "monitor/cache.yaml")
    own.kubectl("wait", "pod/shop", "--for=condition=Ready", "--timeout=2m")
    assert set(own.restarts().values()) == {0}


@pytest.mark.parametrize(
    "spec", [{"os": {"name": "windows"}}, {"nodeSelector": {"kubernetes.io/os": "windows"}}]
)
def test_windows_pods_get_no_gate(home: Namespace, spec: Object) -> None:
    """Our image cannot run there."""
    pod = annotated("db", **spec)
    assert order(admitted(home, pod)) == []
    assert injection.future_gate(msgspec.convert(pod, PodTemplate)) is None


def image_volumes(namespace: Namespace, pod: Object) -> list[Object]:
    """Return the `image` of each such volume in the admitted pod. Check the prediction, too."""
    gate_of(namespace, pod)
    volumes = admitted(namespace, pod)["spec"]["volumes"]
    return [volume["image"] for volume in volumes if "image" in volume]


@pytest.mark.parametrize(
    ("targets", "count"),
    [
        (f"# The schema\r\n  {IN_IMAGE}  # all of it\r\n", 1),
        ("auto#file=/app-image/.env\nhttps://api#ca=/app-image/ca.pem", 1),
        ("https://api#header-file=X-Key=/app-image/key", 1),
        ("host=db dbname=shop #migration-dir=/app-image/migrations", 1),
        ("file:///app-image/ready", 1),
        ("any(db, not(file:///app-image/ready))", 1),
        ("db", 0),
        (f"db\n#{IN_IMAGE}\n  # {IN_IMAGE}\n#ca=/app-image/ca.pem", 0),
        (f"db  # later: {IN_IMAGE}", 0),
        ("db # file:///app-image/ready", 0),
        ("https://api/app-image/ready?file=/app-image/ready", 0),
        ("https://api#ca=/etc/app-image/ca.pem#cert=/app-images/cert.pem", 0),
        ("file:///data/app-image/ready", 0),
    ],
)
def test_which_paths_get_the_image(home: Namespace, targets: str, count: int) -> None:
    """Only the value of an option and a `file://` target count."""
    assert len(image_volumes(home, annotated(targets))) == count


@pytest.mark.parametrize("chosen", ["second", "migrate"])
def test_only_the_gate_mounts_the_chosen_image(home: Namespace, chosen: str) -> None:
    """The volume has that container's image and pull policy, and is read-only."""
    first, second, migrate = (
        container(name, image=f"{name}:1", imagePullPolicy="Never")
        for name in ("first", "second", "migrate")
    )
    pod = annotated(IN_IMAGE, containers=[first, second], initContainers=[migrate])
    pod["metadata"]["annotations"][CONTAINER] = chosen
    assert image_volumes(home, pod) == [{"reference": f"{chosen}:1", "pullPolicy": "Never"}]
    spec = admitted(home, pod)["spec"]
    mounts = [
        (each["name"], mount)
        for each in spec["initContainers"] + spec["containers"]
        for mount in each["volumeMounts"]
        if mount["name"] == APP_VOLUME
    ]
    assert mounts == [("precheck", {"name": APP_VOLUME, "mountPath": APP_IMAGE, "readOnly": True})]


@pytest.mark.parametrize(
    ("path", "count"), [("/app-image", 0), ("/app-image/app/", 0), ("/app-images", 1)]
)
def test_a_mount_of_the_pod_replaces_the_image(home: Namespace, path: str, count: int) -> None:
    """So a pod can copy its files on a cluster without image volumes."""
    app = container("app", volumeMounts=[{"name": "copy", "mountPath": path}])
    pod = annotated(IN_IMAGE, containers=[app], volumes=[{"name": "copy", "emptyDir": {}}])
    assert len(image_volumes(home, pod)) == count


@pytest.mark.parametrize(
    ("reason", "count"),
    [("incident 42", 0), ("no idea", 0), ("", 1), (" False\n", 1), ("no", 1), ("null", 1)],
)
def test_an_open_gate_gets_no_image(home: Namespace, reason: str, count: int) -> None:
    """A mount that fails would keep it from opening. The policy knows the gate's words for "no"."""
    pod = annotated(IN_IMAGE)
    pod["metadata"]["annotations"][OPEN] = reason
    assert len(image_volumes(home, pod)) == count


def test_the_pull_secret(namespace: Namespace) -> None:
    """A pod gets it once, and keeps the Secrets that it has from its service account."""
    ours, theirs = {"name": "ours"}, {"name": "theirs"}
    namespace.apply(new("ServiceAccount", "app", imagePullSecrets=[theirs]))

    def secrets(**spec: object) -> object:
        return admitted(namespace, annotated("db", **spec))["spec"]["imagePullSecrets"]

    with installed(namespace, "pullSecret=ours"):
        assert secrets() == secrets(imagePullSecrets=[ours]) == [ours]
        assert secrets(serviceAccountName="app") == [theirs, ours]


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob"])
@pytest.mark.parametrize(("label", "position"), [("true", 1), ("first", 0)])
def test_the_component_covers_each_kind(
    home: Namespace, kind: str, label: str, position: int
) -> None:
    """Kubernetes accepts the nulls that kustomize writes for the fields that a container lacks."""
    mount = {"name": "a", "mountPath": "/a", "subPath": "b"}
    pod = annotated(
        "db",
        containers=[container("app", volumeMounts=[mount]), container("other")],
        initContainers=[container("migrate")],
        volumes=[{"name": "a", "emptyDir": {}}],
    )
    stored = admitted(home, *with_component(labelled(pod, kind, label)))
    template = stored["spec"].get("jobTemplate", stored)["spec"]["template"]
    gate = template["spec"]["initContainers"][position]
    assert (gate["name"], gate["env"]) == (COMPONENT_GATE, container("app")["env"])
    assert gate["volumeMounts"] == ([OWN_MOUNT] if label == "first" else [OWN_MOUNT, mount])


@pytest.mark.parametrize("annotations", [{}, {WAIT_FOR: "false"}])
def test_the_component_without_targets(namespace: Namespace, annotations: Object) -> None:
    """Its gate opens if the annotation is missing, or switches it off."""
    pod = annotated("")
    pod["metadata"]["annotations"] = annotations
    namespace.apply(through_component(pod))
    wait_running(namespace)


@contextmanager
def patching_webhook(
    namespace: Namespace, folder: Path, patch: list[Object], pod: Object
) -> Iterator[None]:
    """Run a webhook that applies a JSON patch to each pod. Wait until it changes this one."""
    port = free_port()
    pod["metadata"]["labels"] = {"team": "shop"}
    before = order(admitted(namespace, pod))
    with Authority() as authority:
        certificate = authority.issue("127.0.0.1")
        words = (webhook.__file__, port, certificate.chain, certificate.key, folder)
        server = namespace.cluster.inside(sys.executable, *map(str, words), json.dumps(patch))
        with Daemon(*server), registered(namespace, "mutating", port, authority.file, "pods"):

            def rehearse() -> str:
                names = "--output=jsonpath={.spec.initContainers[*].name}"
                words = ("create", "--dry-run=server", names, "--filename=-")
                return namespace.kubectl(*words, stdin=json.dumps(pod), check=False)

            until(lambda: "Error" not in (now := rehearse()) and now.split() != before, rehearse)
            yield


def test_the_gate_follows_a_webhook(own: Namespace, tmp_path: Path) -> None:
    """A webhook runs after the policy. The gate still comes last, and copies the same container."""
    patch = [
        {"op": "add", "path": "/spec/initContainers/-", "value": container("proxy", **SIDECAR)},
        {"op": "add", "path": "/spec/containers/0/env", "value": container("proxy")["env"]},
        {"op": "add", "path": "/spec/containers/0/image", "value": "mirror.example/shop:1"},
        {"op": "add", "path": "/spec/containers/0", "value": container("mesh")},
    ]
    pod = annotated(IN_IMAGE)
    with patching_webhook(own, tmp_path, patch, pod):
        result = admitted(own, pod)
    assert order(result) == ["proxy", "precheck"]
    assert result["spec"]["initContainers"][-1]["env"] == container("proxy")["env"]
    images = [volume["image"] for volume in result["spec"]["volumes"] if "image" in volume]
    assert [image["reference"] for image in images] == ["mirror.example/shop:1"]


@both_ways
def test_a_webhook_wraps_the_gate(own: Namespace, tmp_path: Path, prepare: Prepare) -> None:
    """It gets no second gate, and opens. `why` and `lint` read it like any other.

    The webhook changes the pod as Bank-Vaults does. Its program replaces a reference to a secret.
    """
    mount = {"name": "vault-env", "mountPath": "/vault"}
    copy = container("copy", command=["sh", "-c", "cp /bin/sh /vault/env"], volumeMounts=[mount])
    wrapped_arguments = ["URL=http://cache/ready", ENTRYPOINT, injection.ARGUMENT]
    changes = {
        "/spec/initContainers/0/command": ["/vault/env"],
        "/spec/initContainers/0/args": wrapped_arguments,
        "/spec/initContainers/0/volumeMounts/-": mount,
        "/spec/containers/0/volumeMounts/-": mount,
        "/spec/initContainers/0": copy,
        "/spec/volumes/-": {"name": "vault-env", "emptyDir": {}},
    }
    patch = [{"op": "add", "path": path, "value": value} for path, value in changes.items()]
    pod = annotated("env(URL)")
    pod["spec"]["containers"][0]["env"] = [{"name": "URL", "value": "vault:secret/data/shop#url"}]
    pod = prepare(pod)
    with patching_webhook(own, tmp_path, patch, pod):
        own.apply(pod)
    _, gate = own.get("pod", "shop")["spec"]["initContainers"]
    assert gate["args"] == wrapped_arguments

    until(lambda: "[name-not-found]" in log(own), own.problems)
    own.wait_for_status("initContainerStatuses[1].state", "running")
    answer = why(own)
    assert "for cache:80" in answer
    assert f"{OPEN}=" in answer
    assert "but no gate" not in answer
    linted = User(own.cluster, kubeconfig("admin")).precheck("lint", "--cluster", "-n", own.name)
    assert (linted.status, "pod/shop" in linted.stdout) == (0, False), linted
    own.apply(EXAMPLES / "monitor/cache.yaml")
    own.kubectl("wait", "pod/shop", "--for=condition=Ready", "--timeout=2m")
    assert set(own.restarts().values()) == {0}


def test_the_policy_does_not_drift(home: Namespace) -> None:
    """The API server adds no defaults, which Argo CD could report as a difference."""
    text = policy_text(home)
    stored = json.loads(home.kubectl("get", "--filename=-", "-o=json", stdin=text))["items"]
    assert [item["spec"] for item in stored] == [item["spec"] for item in yaml.safe_load_all(text)]


@pytest.mark.usefixtures("services")
def test_a_chart_with_auto(own: Namespace, tmp_path: Path) -> None:
    """The pod gets the gate. The Deployment, which Argo CD compares with the chart, does not."""
    values = json.dumps({"podAnnotations": {WAIT_FOR: "auto"}})

    def install(release: str, chart: str) -> None:
        archive = tmp_path / f"{chart}.tgz"
        archive.write_bytes(tar_gz(story.chart_files(chart)))
        helm = own.cluster.inside(str(BIN / "helm"), f"--kubeconfig={kubeconfig('admin')}")
        words = [*helm, f"--namespace={own.name}", "install", "--values=-", release, str(archive)]
        subprocess.run(words, input=values if release == "shop" else "", text=True, check=True)

    own.apply(story.LOGIN)
    story.assert_cold_start(own, install)
    assert order(own.get("deployment", "shop")["spec"]["template"]) == []


def test_why_names_the_policy_for_its_image(namespace: Namespace) -> None:
    """The workload's own manifest does not contain this image."""
    with installed(namespace, "image=registry.invalid/precheck:1"):
        namespace.apply(annotated("localhost"))
        namespace.wait_for_status("initContainerStatuses[0].state", "ImagePull")
        assert "correct the policy's image" in why(namespace)
