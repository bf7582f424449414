"""The Flux example.

Flux applies a revision of a Git repository, and waits until all workloads are ready.
"""

import time
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from harness.cluster.asking import why, why_as_viewer
from harness.cluster.helpers import (
    EXAMPLES,
    IMAGES,
    Namespace,
    Object,
    gate_result,
    new,
    ready_since,
    until,
)
from harness.cluster.migrations.deployers import FluxDeployer
from harness.cluster.policy import (
    ABSENT_IMAGE,
    GATE_IMAGE,
    HARDENED,
    IMAGE_CHECK,
    annotated,
    gate_image,
    labelled,
    order,
    repository_of,
    wait_for_policy,
)
from harness.cluster.repository import Repository
from harness.cluster.workloads import LOGGED_IN, restrict, server, workload
from harness.guides import ROOT, commands, guide, section
from service_precheck.stack.model.api.injection import COMPONENT_GATE
from tests.cluster.charts import story
from tests.cluster.migrations.outcomes import assert_safe_releases
from tests.cluster.outputs import wait_for_output
from tools.cluster import flux
from tools.deploy import DEPLOY

pytestmark = [pytest.mark.timeout(900)]


class Shop:
    """The Flux example in one namespace: its Kustomization, and the repository that Flux
    applies."""

    def __init__(self, namespace: Namespace) -> None:
        self.namespace, self.repository = namespace, Repository(namespace)

    def create(self, **spec: object) -> None:
        """Apply the example with this namespace and the test images.

        `spec` replaces fields in the spec of the Kustomization.
        """
        text = (EXAMPLES / "flux" / "flux.yaml").read_text()
        source, kustomization = yaml.safe_load_all(text)
        source["spec"]["url"] = self.repository.url
        swapped = [
            {"name": name, "newName": new.rpartition(":")[0], "newTag": new.rpartition(":")[2]}
            for name, new in IMAGES.items()
        ]
        kustomization["spec"] |= {"targetNamespace": self.namespace.name, "images": swapped, **spec}
        self.namespace.apply(source, kustomization)

    def push(self, files: dict[str, str]) -> str:
        """Publish a new revision that consists of these files, and return the revision's name."""
        named = {
            path: text.replace(".namespace", f".{self.namespace.name}")
            for path, text in files.items()
        }
        return self.repository.publish(named)

    def ready(self) -> Object:
        """Return the Kustomization's `Ready` condition.

        Its status is an empty string until Flux sets it.
        """
        status = self.namespace.get("kustomization", "shop").get("status", {})
        found = [
            condition for condition in status.get("conditions", ()) if condition["type"] == "Ready"
        ]
        return found[0] if found else {"status": ""}

    def applied(self, revision: str) -> bool:
        """Return whether Flux has applied this revision and reports the Kustomization as Ready."""
        got = self.namespace.get("kustomization", "shop")
        newest = got.get("status", {}).get("lastAppliedRevision")
        return bool(newest == revision and self.ready()["status"] == "True")

    def problems(self) -> str:
        """Return details for the message of a failed test, such as Flux's status and log."""
        return f"{self.ready()}\n{self.namespace.problems()}\n{flux.log(self.namespace.name)}"

    def delete(self) -> None:
        """Delete the releases. Flux then deletes everything that it has applied."""
        kinds = "kustomizations,helmreleases"
        self.namespace.kubectl("delete", kinds, "--all", "--timeout=60s", check=False)


@pytest.fixture
def shop(namespace: Namespace) -> Iterator[Shop]:
    """Return the Flux example with an empty repository, so that Flux has nothing to apply yet."""
    if reason := flux.missing():
        pytest.skip(reason)
    made = Shop(namespace)
    yield made
    made.delete()


def files(story: str) -> dict[str, str]:
    """Return the text of each manifest of an example, by file name."""
    return {path.name: path.read_text() for path in (EXAMPLES / story).glob("*.yaml")}


@pytest.mark.usefixtures("services")
def test_revision_is_ready_with_all_its_workloads(shop: Shop) -> None:
    """Flux reports a revision of the MySQL example as Ready only after all its workloads are ready.

    A second revision adds a dependency to the app. The app stays available during this rollout. No
    container restarts.
    """
    namespace = shop.namespace
    shop.create()
    first = files("mysql")
    revision = shop.push(first)
    seen = set()

    def is_applied() -> bool:
        seen.add((shop.ready()["status"], shop.ready().get("reason", "")))
        return shop.applied(revision)

    until(is_applied, shop.problems, 400)
    assert namespace.unready() == []
    assert ("Unknown", "Progressing") in seen
    assert not any(status == "False" for status, _ in seen), seen
    restarts = namespace.restarts()
    assert set(restarts.values()) == {0}, restarts
    assert len(restarts) == 7
    pods = {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in namespace.pods()}
    assert shop.ready()["lastTransitionTime"] >= max(ready_since(p) for p in namespace.pods())

    cache = (EXAMPLES / "monitor" / "cache.yaml").read_text()
    known = '            - "mysql-read.namespace.svc"\n'
    assert known in first["shop.yaml"]
    more = first["shop.yaml"].replace(
        known, known + '            - "http://cache.namespace.svc/ready"\n'
    )
    revision = shop.push(first | {"cache.yaml": cache, "shop.yaml": more})
    available = []

    def is_rolled_out() -> bool:
        status = namespace.get("deployment", "shop")["status"]
        available.append(status.get("availableReplicas", 0))
        return shop.applied(revision)

    until(is_rolled_out, shop.problems, 400)
    assert namespace.unready() == []
    assert min(available) == 1
    until(lambda: len(namespace.get("pods", "--selector=app=shop")["items"]) == 1, shop.problems)
    restarts = namespace.restarts()
    assert set(restarts.values()) == {0}, restarts
    after = {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in namespace.pods()}
    kept = {name for name, uid in pods.items() if after.get(name) == uid}
    assert kept == {name for name in pods if not name.startswith("shop-")}
    log = namespace.gate_log(namespace.pod("shop"))
    assert any(
        "http://cache.namespace.svc:80/ready: GET /ready returned 200" in line for line in log
    )
    assert gate_result(namespace.pod("shop"))["exitCode"] == 0


DESCRIBE = ("describe", "pods", "--selector=app=shop")
LOG = ("logs", "deployment/shop", "-c", "precheck")
# A Deployment whose gate waits for the service `cache`, which does not exist yet.
WAITING = """
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 0
      initContainers:
        - name: precheck
          image: service-precheck
          args: [cache.namespace.svc]
      containers:
        - name: shop
          image: busybox:1.37
          command: [sleep, infinity]
"""
CACHE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "cache"},
    "spec": {"ports": [{"port": 6379}]},
}


def test_missing_dependency(shop: Shop) -> None:
    """While a dependency is missing, the gate waits without restarts.

    Flux reports that the Deployment is not ready. After the test creates the dependency, the
    revision becomes ready.
    """
    namespace = shop.namespace
    shop.create(timeout="30s", retryInterval="20s")
    revision = shop.push({"shop.yaml": WAITING})
    wait_for_output(namespace, "flux-progress", "get", "kustomization", "shop")
    wait_for_output(namespace, "flux-waits", "describe", "kustomization", "shop")
    wait_for_output(namespace, "flux-describe-waits", *DESCRIBE)
    wait_for_output(namespace, "flux-log-waits", *LOG)
    events = namespace.kubectl("get", "events", "--field-selector=type=Warning", "-o=name")
    assert "pod" not in events
    namespace.apply(CACHE)
    until(lambda: shop.applied(revision), shop.problems)
    assert set(namespace.restarts().values()) == {0}


def test_missing_dependency_with_a_timeout(shop: Shop) -> None:
    """If the gate has a `--timeout`, the pod's status names the missing dependency.

    Each time the gate gives up, the kubelet waits longer before it restarts the gate. So the gate
    may notice the new dependency late.
    """
    namespace = shop.namespace
    shop.create(timeout="30s", retryInterval="20s")
    limited = WAITING.replace("[cache.", '["--timeout=3s", cache.')
    shop.push({"shop.yaml": limited})
    # Flux reports the same condition as for a gate without `--timeout`.
    wait_for_output(namespace, "flux-waits", "describe", "kustomization", "shop")
    wait_for_output(namespace, "flux-describe-gave-up", *DESCRIBE)
    wait_for_output(namespace, "flux-log-gave-up", *LOG)
    namespace.apply(CACHE)
    began = time.monotonic()
    until(lambda: not namespace.unready(), shop.problems)
    print(f"\nready {time.monotonic() - began:.0f} s after the dependency")
    assert max(namespace.restarts().values()) >= 1


def test_flux_waits_for_the_gate_job(shop: Shop) -> None:
    """The Kustomization is Ready only after the Job's target is ready.

    A revision can change the targets.
    """
    namespace = shop.namespace
    shop.create()
    # A name is ready without a pod, which saves time.
    job = files("gate-job")["gate.yaml"].replace("http://cache/ready", "cache")
    revision = shop.push({"gate.yaml": job})

    def log() -> str:
        return namespace.kubectl("logs", "job/dependencies", check=False)

    until(lambda: "[name-not-found]" in log(), shop.problems)
    assert shop.ready()["status"] == "Unknown"
    namespace.apply(CACHE)
    until(lambda: shop.applied(revision), shop.problems)
    assert namespace.get("job", "dependencies")["status"]["succeeded"] == 1
    revision = shop.push({"gate.yaml": job.replace('"cache"', '"cache", "localhost"')})
    until(lambda: shop.applied(revision), shop.problems)
    assert "both dependencies are ready" in log()


@pytest.mark.usefixtures("services")
def test_releases_with_migrations(shop: Shop) -> None:
    """With the guide's recipe for migrations, no pod starts early and no gate blocks a pod."""
    assert_safe_releases(shop.namespace, FluxDeployer(shop.repository))


def test_why_follows_flux(shop: Shop, request: pytest.FixtureRequest) -> None:
    """`why` finds the first failure of each revision, from the namespace of the application."""
    central, home = shop.namespace, Namespace(shop.namespace.cluster, "flux-app")
    request.addfinalizer(home.delete)

    def wait_for_report(kustomization: str, text: str) -> None:
        def status() -> str:
            return str(central.get("kustomization", kustomization).get("status"))

        until(lambda: text in status(), status)

    def expect(question: str, kind: str, *facts: str) -> None:
        causes = why(home, *question.split())["causes"]
        texts = [str(cause) for cause in causes if cause["kind"] == kind]
        assert any(all(fact in text for fact in facts) for text in texts), causes

    shop.create(targetNamespace=home.name, path="./base", timeout="30s")
    spec = central.get("kustomization", "shop")["spec"] | {"dependsOn": [{"name": "shop"}]}
    central.apply(
        new(
            "Kustomization",
            "apps",
            "kustomize.toolkit.fluxcd.io/v1",
            spec=spec | {"path": "./apps"},
        )
    )
    for name in ("shop", "apps"):
        wait_for_report(name, "ArtifactFailed")
    assert "gitrepository/shop" in str(why(home)["causes"])
    shop.push({"other/cache.yaml": yaml.safe_dump(CACHE)})
    wait_for_report("shop", "path not found")
    wait_for_report("apps", "DependencyNotReady")
    expect("ks/apps", "flux", "kustomization/shop", "path not found")
    shop.push({"base/kustomization.yaml": "resources: [absent.yaml]"})
    wait_for_report("shop", "absent.yaml")
    expect("cache", "flux", "kustomization/shop", "absent.yaml")

    home.create()
    teller = WAITING.replace("shop", "teller").replace(".namespace.svc", "")
    home.apply(yaml.safe_load(teller.replace("service-precheck", IMAGES["service-precheck"])))
    shop.push({"base/widget.yaml": yaml.safe_dump(new("Widget", "one", "a.test/v1"))})
    wait_for_report("shop", "no matches for kind")
    log = "logs", "deployment/teller", "--container=precheck"
    until(lambda: " waiting: " in home.kubectl(*log, check=False), home.problems)
    home.wait_for_running_gate()
    expect("teller", "flux", "deployment/teller", "cache", 'no matches for kind "Widget"')
    assert "kustomizations" in str(why_as_viewer(home)["notes"])

    cache = workload("Deployment", "cache", server(image="absent", imagePullPolicy="Never"))
    shop.push({"base/cache.yaml": yaml.safe_dump(cache)})
    home.wait_for_status("containerStatuses[0].state", "ErrImageNeverPull")
    expect("ks/apps", "image", "kustomization/shop", "deployment/cache", "absent")
    # This ends the health check, which would delay the deletion.
    home.kubectl("scale", "deployment/cache", "--replicas=0")


def restricted_pod(*command: str) -> Object:
    """Return an annotated pod that a namespace accepts after `restrict`."""
    pod = annotated("localhost", terminationGracePeriodSeconds=0)
    resources = {"limits": {"cpu": "200m", "memory": "48Mi"}}
    pod["spec"]["containers"][0].update(
        command=command, securityContext=HARDENED, resources=resources
    )
    return pod


def test_the_component(shop: Shop) -> None:
    """Flux sees no drift in the gate, removes a variable from it, and finally removes the gate."""
    namespace = shop.namespace
    restrict(namespace)
    shop.create()
    pod = restricted_pod("sleep", "infinity")

    def release(components: list[str]) -> Object:
        texts = story.files_in(DEPLOY, "component/*") | {
            "shop.yaml": yaml.safe_dump(labelled(pod)),
            "kustomization.yaml": f"resources: [shop.yaml]\ncomponents: {components}",
        }
        revision = shop.push(texts)
        until(lambda: shop.applied(revision), shop.problems)
        return namespace.get("deployment", "shop")

    pod["spec"]["containers"][0]["env"] = [{"name": "OLD", "value": "1"}]
    assert "OLD" in str(release(["component"])["spec"]["template"]["spec"]["initContainers"])
    assert gate_result(namespace.pod("shop"))["exitCode"] == 0
    del pod["spec"]["containers"][0]["env"]
    assert "OLD" not in str(release(["component"])["spec"])
    assert release(["component"])["metadata"]["generation"] == 2
    assert order(release([])["spec"]["template"]) == []


@pytest.mark.parametrize(
    ("strategy", "in_hook"),
    [pytest.param(None, [COMPONENT_GATE], marks=pytest.mark.smoke), ("nohooks", [])],
)
@pytest.mark.usefixtures("services")
def test_the_guide_to_helm(
    shop: Shop, tmp_path: Path, strategy: str | None, in_hook: list[str]
) -> None:
    """The shop does not restart. By default, a hook with the label gets a gate, too."""
    namespace = shop.namespace
    restrict(namespace)
    page = section(guide("gitops"), "Gates with Flux")
    folder = repository_of(section(guide("gitops"), "Add gates"), tmp_path)
    hook = labelled(restricted_pod("true"), "Job")
    hook["metadata"]["annotations"] = {"helm.sh/hook": "pre-install"}
    hook["spec"]["template"]["metadata"]["labels"] = {"app": "hook"}
    (folder / "charts/shop/templates/hook.yaml").write_text(yaml.safe_dump(hook))
    (container,) = restricted_pod("sleep", "infinity")["spec"]["containers"]
    other = workload("Deployment", "other", container)
    (folder / "charts/shop/templates/other.yaml").write_text(yaml.safe_dump(other))
    texts = story.files_in(folder)
    release = yaml.safe_load(texts["flux/shop.yaml"])
    release["spec"]["chart"]["spec"]["sourceRef"] |= {"namespace": namespace.name, "name": "shop"}
    if strategy:
        release["spec"]["postRenderStrategy"] = strategy
    shop.create(path="./flux")
    revision = shop.push(texts | {"flux/shop.yaml": yaml.safe_dump(release)})
    start_database, rollout, logs = (words[3:] for words in commands(page) if words[0] == "kubectl")
    until(lambda: "[name-not-found]" in namespace.kubectl(*logs, check=False), shop.problems)
    # The database has no resource limits.
    namespace.kubectl("delete", "resourcequota", "quota")
    namespace.apply(ROOT / start_database[-1])
    namespace.kubectl(*rollout)
    until(lambda: shop.applied(revision), shop.problems)

    assert LOGGED_IN in namespace.kubectl(*logs)
    assert set(namespace.restarts().values()) == {0}
    assert order(namespace.pod("other")) == []
    assert order(namespace.pod("hook")) == in_hook


def test_the_chart_of_the_policy(shop: Shop) -> None:
    """Flux installs it. An image that cannot be pulled fails the upgrade, and the policy stays."""
    namespace = shop.namespace
    source = {"kind": "GitRepository", "name": "shop"}

    def release(image: str) -> None:
        values = {"image": image, "namespaces": [namespace.name]}
        chart = {"spec": {"chart": "chart", "sourceRef": source}}
        spec = {"interval": "10m", "chart": chart, "values": values}
        namespace.apply(new("HelmRelease", "gates", "helm.toolkit.fluxcd.io/v2", spec=spec))

    def status() -> str:
        return str(namespace.get("helmrelease", "gates").get("status"))

    origin = {"interval": "10m", "url": shop.repository.url, "ref": {"branch": "main"}}
    namespace.apply(new("GitRepository", "shop", "source.toolkit.fluxcd.io/v1", spec=origin))
    texts = story.files_in(DEPLOY, "chart/**/*.*")
    # test_chart.py may install the policy at the same time.
    policy = "chart/templates/policy.yaml"
    texts[policy] = texts[policy].replace("ame: service-precheck\n", f"ame: {namespace.name}\n")
    shop.repository.publish(texts)
    release(GATE_IMAGE)
    until(lambda: "InstallSucceeded" in status(), status)
    wait_for_policy(namespace, is_active=True)

    release(ABSENT_IMAGE)
    until(lambda: "UpgradeFailed" in status(), status, 300)
    assert IMAGE_CHECK in status()
    assert gate_image(namespace) == GATE_IMAGE
