"""The files in `examples/` are valid, and the documented commands work with them."""

import ast
import re
import shlex
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from harness.command_line import understand
from harness.fixtures import Enter
from harness.guides import guide, section
from harness.names import ScriptedDNS
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.process import PIP, Gate, run
from service_precheck.cli import monitor
from service_precheck.cli.sources import Request
from service_precheck.core.project import DEFAULT_IMAGE
from service_precheck.targets.common_options import ON_LOST
from service_precheck.targets.groups import leaves
from tests.examples.pages import PAGES

ROOT = Path(__file__).parents[2]
EXAMPLES = ROOT / "examples"
OTHER_IMAGE = "registry.example/service-precheck:1"
MANIFESTS = sorted(
    path
    for pattern in ("*.yaml", "*/*.yaml")
    for path in (EXAMPLES / "kubernetes").glob(pattern)
    if f"image: {DEFAULT_IMAGE}\n" in path.read_text()
    # Other tests check the manifests with monitors, and the one with the annotation.
    and path.parent.name != "monitor"
    and path.stem != "annotated"
)
STORIES = sorted(
    page.parent
    for page in (EXAMPLES / "kubernetes").glob("*/README.md")
    if " *.yaml |" in page.read_text()
)


def objects(path: Path) -> list[Any]:
    return list(yaml.safe_load_all(path.read_text()))


def gates(path: Path) -> list[dict[str, Any]]:
    """Return the gates in a manifest. These are the init containers and Jobs with the gate's image,
    except sidecars."""
    found = []
    for resource in objects(path):
        spec = resource.get("spec", {})
        pod = spec.get("template", {}).get("spec", spec)
        containers = pod.get("initContainers", [])
        if resource["kind"] == "Job":
            containers += pod["containers"]
        found += [c for c in containers if c["image"] == DEFAULT_IMAGE and "restartPolicy" not in c]
    return found


def as_in_the_pod(
    path: Path, container: dict[str, Any], folder: Path, read: Callable[..., Request] = understand
) -> Request:
    """Parse the gate's arguments as in a pod. Write the files from the manifest's ConfigMaps to
    `folder`, and one of Alembic's migrations."""
    for resource in objects(path):
        if resource["kind"] == "ConfigMap":
            for name, text in resource["data"].items():
                (folder / name).write_text(text)
    (folder / "first.py").write_text('revision = "a1"\ndown_revision = None\n')
    words = [a.replace("/needs/", f"{folder}/") for a in container["args"]]
    words = [word.replace("=/migrations", f"={folder}") for word in words]
    variables = {each["name"]: each.get("value", "unknown") for each in container.get("env", ())}
    return read(words, variables | secrets(path.parent))


def secrets(folder: Path) -> dict[str, str]:
    """Return the keys and values of all Secrets in an example."""
    resources = [resource for path in folder.glob("*.yaml") for resource in objects(path)]
    return {
        key: text for resource in resources for key, text in resource.get("stringData", {}).items()
    }


@pytest.mark.slow
@pytest.mark.parametrize("folder", STORIES, ids=lambda folder: folder.name)
def test_you_can_apply_all_files_of_a_story_together(folder: Path) -> None:
    """The documented command, `sed ... *.yaml | kubectl apply`, applies all objects in all files of
    an example."""
    files = sorted(folder.glob("*.yaml"))
    joined = yaml.safe_load_all("".join(path.read_text() for path in files))
    assert list(joined) == [resource for path in files for resource in objects(path)]


@pytest.mark.slow
@pytest.mark.parametrize("folder", STORIES, ids=lambda folder: folder.name)
def test_you_can_use_another_namespace(folder: Path) -> None:
    """The documented command replaces the namespace everywhere in the manifests of an example."""
    page = (folder / "README.md").read_text()
    (command,) = re.findall(r"^(sed '.*' \*\.yaml) \|$", page, re.MULTILINE)
    done = subprocess.run(command, shell=True, cwd=folder, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")
    assert re.findall(r".*(?:\.namespace|namespace: namespace).*", done.stdout) == []
    assert len(list(yaml.safe_load_all(done.stdout))) == sum(
        len(objects(path)) for path in folder.glob("*.yaml")
    )


def test_host_names_have_svc_after_the_namespace() -> None:
    """Without `.svc`, the documented commands create names like `mysql.shop`, which a stranger may
    own."""
    files = [*EXAMPLES.glob("kubernetes/**/*.yaml"), *EXAMPLES.glob("kubernetes/**/targets")]
    assert [path for path in files if re.search(r"\w\.namespace(?!\.svc)", path.read_text())] == []


@pytest.mark.slow
@pytest.mark.parametrize("folder", STORIES, ids=lambda folder: folder.name)
def test_you_can_use_another_image(folder: Path) -> None:
    """The documented command replaces the gate's image in all manifests of an example."""
    page = (ROOT / "docs/installation.md").read_text()
    (command,) = re.findall(r"^(sed '.*image: .*' \*\.yaml) \|", page, re.MULTILINE)
    printed = subprocess.run(command, shell=True, cwd=folder, capture_output=True, text=True).stdout
    before = "".join(path.read_text() for path in sorted(folder.glob("*.yaml")))
    assert f"image: {DEFAULT_IMAGE}\n" in before
    assert printed == before.replace(f"image: {DEFAULT_IMAGE}\n", f"image: {OTHER_IMAGE}\n")


def test_sed_cannot_join_two_objects() -> None:
    """Our commands print several files as one text. So each file must start a new YAML document."""
    # Helm and Kustomize read the files in the deeper folders, and separate the objects themselves.
    folder = EXAMPLES / "kubernetes"
    files = sorted((*folder.glob("*.yaml"), *folder.glob("*/*.yaml")))
    assert len(files) > 1
    assert [path for path in files if not path.read_text().startswith("---\n")] == []


@pytest.mark.slow
@pytest.mark.parametrize("path", MANIFESTS, ids=lambda path: f"{path.parent.name}-{path.stem}")
def test_manifests_are_valid(path: Path, tmp_path: Path) -> None:
    """Each example manifest contains a gate with valid targets. The gate does not set `command`."""
    containers = gates(path)
    assert containers
    for container in containers:
        # By default, Kubernetes always pulls an image without a tag. That would fail, because the
        # gate's image is not in any registry.
        assert container["imagePullPolicy"] == "IfNotPresent"
        assert "command" not in container
        command = as_in_the_pod(path, container, tmp_path)
        assert command.root.members


@pytest.mark.parametrize(
    "name", ["hardened.yaml", "monitor/cache.yaml", "monitor/monitor.yaml", "monitor/shop.yaml"]
)
def test_hardened_examples_are_restricted(name: str) -> None:
    """These examples meet the requirements of the Pod Security level "restricted"."""
    path = EXAMPLES / "kubernetes" / name
    (deployment,) = [resource for resource in objects(path) if resource["kind"] == "Deployment"]
    pod = deployment["spec"]["template"]["spec"]
    assert pod["securityContext"]["runAsNonRoot"] is True
    assert pod["securityContext"]["seccompProfile"]["type"] == "RuntimeDefault"
    for container in pod.get("initContainers", []) + pod["containers"]:
        context = container["securityContext"]
        assert context["allowPrivilegeEscalation"] is False
        assert context["capabilities"] == {"drop": ["ALL"]}
        if container["image"] == DEFAULT_IMAGE:
            assert context["readOnlyRootFilesystem"] is True


def test_monitor_example() -> None:
    """The gate, the sidecar and the monitor on its own read the same targets.

    The sidecar comes last, and also watches the app. The page about the monitor shows the same
    sidecar.
    """
    folder = EXAMPLES / "kubernetes" / "monitor"
    resources = [resource for path in sorted(folder.glob("*.yaml")) for resource in objects(path)]
    pods = {
        resource["metadata"]["name"]: resource["spec"]["template"]["spec"]
        for resource in resources
        if resource["kind"] == "Deployment"
    }
    (needs,) = [resource["data"] for resource in resources if resource["kind"] == "ConfigMap"]
    gate, sidecar = pods["shop"]["initContainers"]
    (alone,) = pods["monitor"]["containers"]
    shared = understand([], needs).root.members
    for container in (gate, sidecar, alone):
        assert container["imagePullPolicy"] == "IfNotPresent"
        assert container["envFrom"] == [{"configMapRef": {"name": "shop-needs"}}]
    assert "command" not in gate
    assert sidecar["command"] == alone["command"] == ["precheck", "monitor"]
    app, *others = monitor.SYNTAX.read_targets(sidecar["args"], needs).root.members
    assert tuple(others) == shared
    assert app[ON_LOST] == "stay"
    page = section(guide("monitor"), "As a sidecar")
    (block,) = re.findall(r"<!-- sidecar -->\n```yaml\n(.*?)```", page, re.DOTALL)
    assert yaml.safe_load(block) == {"initContainers": [sidecar]}
    (probe,) = re.findall(r"```yaml\n(startupProbe:.*?)```", page, re.DOTALL)
    assert yaml.safe_load(probe).items() <= pods["shop"]["containers"][0].items()


@pytest.mark.slow
def test_airflow_waits_for_the_migration_of_its_own_version() -> None:
    """After the README's command for an upgrade, each gate reads the new migrations."""
    folder = EXAMPLES / "kubernetes" / "airflow"
    (script,) = re.findall(r"^sed -i ('.*') \*", (folder / "README.md").read_text(), re.MULTILINE)
    text = subprocess.check_output(f"sed {script} *.yaml", shell=True, cwd=folder, text=True)
    assert set(re.findall(r"apache/airflow:(\S+)", text)) == {"X.Y.Z"}
    assert set(re.findall(r"migrate-[\w-]+", text)) == {"migrate-X-Y-Z"}
    waiting = []
    for resource in yaml.safe_load_all(text):
        pod = resource.get("spec", {}).get("template", {}).get("spec")
        if pod and resource["kind"] != "Job" and "airflow" in pod["containers"][0]["image"]:
            copier, gate, *_ = pod["initContainers"]
            assert copier["image"] == pod["containers"][0]["image"]
            assert copier["volumeMounts"] == gate["volumeMounts"]
            assert f"#migration-dir={gate['volumeMounts'][0]['mountPath']}#" in gate["args"][0]
            waiting.append(resource["metadata"]["name"])
    assert sorted(waiting) == ["api-server", "dag-processor", "scheduler", "worker"]


def test_airflow_workers_have_a_monitor(tmp_path: Path) -> None:
    """The monitor's targets are valid, and only the worker's own port makes the pod unready."""
    path = EXAMPLES / "kubernetes" / "airflow" / "worker.yaml"
    _, worker = objects(path)
    *_, sidecar = worker["spec"]["template"]["spec"]["initContainers"]
    targets = as_in_the_pod(path, sidecar, tmp_path, monitor.SYNTAX.read_targets).root.members
    assert [target[ON_LOST] for target in targets] == ["stay", "stay", "stay", "leave"]


@pytest.mark.system
@pytest.mark.parametrize("story", ["mysql/shop.yaml", "zookeeper/names.yaml"])
def test_names_manifests_run(story: str, enter: Enter) -> None:
    """The gates of two examples wait until all names resolve, and then exit with status 0."""
    (container,) = gates(EXAMPLES / "kubernetes" / story)
    args = container["args"]
    netns = enter(NetworkNamespace("10.96.0.10"))
    dns = enter(ScriptedDNS(host="10.96.0.10", port=53, place=netns))
    zone = "svc.cluster.local"
    search = [f"namespace.{zone}", zone, "cluster.local"]
    etc = enter(Etc(resolv_conf("10.96.0.10", search=search, options="ndots:5")))
    gate = enter(Gate(*args, inside=[netns, etc]))
    for name in args:
        gate.wait_output(f"no such name: {name}")
    for name in args[:-1]:
        dns.add(f"{name}.cluster.local", "A", "10.22.0.9")
        gate.wait_output(f"ready: {name}: resolves to 10.22.0.9")
    assert gate.running()
    dns.add(f"{args[-1]}.cluster.local", "A", "10.22.0.10")
    assert gate.wait().status == 0


def test_gitlab_example() -> None:
    """The example for GitLab runs the gate with valid arguments and a timeout."""
    _, line = yaml.safe_load((EXAMPLES / "ci/gitlab.yml").read_text())["integration"]["script"]
    command = understand(shlex.split(line)[1:], {})
    assert command.options["timeout"] == 120.0
    assert [str(leaf.port) for leaf in leaves(command.root)] == ["3306"]


@pytest.mark.slow
@pytest.mark.parametrize(("stack", "status"), [("all-is-up", 0), ("two-wait-for-each-other", 1)])
def test_gitlab_lint_job(stack: str, status: int, tmp_path: Path) -> None:
    """The job fails only if the manifests contain an error."""
    _, lint = yaml.safe_load((EXAMPLES / "ci/gitlab-lint.yml").read_text())["lint"]["script"]
    shutil.copytree(ROOT / "tests/stack/stacks" / stack, tmp_path / "deploy")
    shell = ["/bin/sh", "-c", f"cd {tmp_path} && PATH={Path(PIP[0]).parent} && {lint}"]
    done = run(command=shell)
    assert (done.status, done.stderr) == (status, "")


@pytest.mark.parametrize("page", PAGES, ids=lambda page: f"{page.parent.name}-{page.stem}")
def test_examples_fit_a_terminal(page: Path) -> None:
    """No line of code has more than 80 columns, except the webhook's, which cannot be broken."""
    text = page.read_text().partition("## An admission webhook")[0]
    code = "".join(re.findall(r"(?ms)^```\w+\n(.*?)^```$", text))
    assert [line for line in code.splitlines() if len(line) > 80] == []


# These modules use every file in a folder, without naming each.
WHOLE_FOLDERS = {
    "custom-scheme": "tests/cli/test_custom_scheme.py",
    "helm": "tests/cluster/test_example_chart.py",
    "kubernetes/etcd": "tests/cluster/test_etcd.py",
    "kubernetes/migrations/app": "harness/cluster/migrations/versions.py",
    "kubernetes/migrations/chart": "harness/cluster/migrations/deployers.py",
    "manifests": "tests/docs/test_guides.py",
    "python/fastapi": "tests/examples/real/test_python.py",
}


@pytest.mark.slow
def test_every_example_has_a_test() -> None:
    """For each file in `examples/`, one module of the tests names both the file and its folder."""
    code = (*ROOT.glob("tests/**/*.py"), *ROOT.glob("harness/**/*.py"))
    modules = {path: words_in(path) for path in code}
    for folder, module in WHOLE_FOLDERS.items():
        assert Path(folder).name in modules[ROOT / module]
    for path in EXAMPLES.rglob("*"):
        is_generated = "__pycache__" in path.parts or ".egg-info" in str(path)
        if not path.is_file() or is_generated or path.name == "README.md":
            continue
        if any(path.is_relative_to(EXAMPLES / folder) for folder in WHOLE_FOLDERS):
            continue
        in_its_folder = (words for words in modules.values() if path.parent.name in words)
        assert any(words & {path.name, path.stem} for words in in_its_folder), path


def words_in(module: Path) -> set[str]:
    """Return the words and the parts of paths in a module's strings."""
    nodes = ast.walk(ast.parse(module.read_text()))
    values = (node.value for node in nodes if isinstance(node, ast.Constant))
    return {word for text in values if isinstance(text, str) for word in re.split(r"[/\s]", text)}
