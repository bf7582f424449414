"""Write the generated files in `deploy`: `python -m tools.deploy`.

Helm renders `policy.yaml` from the chart. The Component needs the same patches for two places of
a pod template, and all of them again for Flux's post-renderer. kustomize has no loops for that.
The chart gets a copy of `alerts.yaml`, because Helm reads no file outside a chart.
"""

import re
import shutil
import subprocess
from pathlib import Path
from textwrap import indent

from service_precheck.arguments import RESTART_FILE
from service_precheck.core.project import DEFAULT_IMAGE
from service_precheck.stack.model.api.injection import ARGUMENT, COMPONENT_GATE, INJECT, VOLUME
from tools.servers.paths import cache

DEPLOY = Path(__file__).parents[1] / "deploy"
NOTICE = "# `make docs` generates this file in the repository of service-precheck.\n"
# The path of the pod's spec in each kind of workload.
POD_SPECS = {
    "Deployment|StatefulSet|DaemonSet|Job": "/spec/template/spec",
    "CronJob": "/spec/jobTemplate/spec/template/spec",
}

NEW_GATE = f"""\
initContainers:
  - name: {COMPONENT_GATE}
    image: {COMPONENT_GATE}
    imagePullPolicy: IfNotPresent
    args: [{ARGUMENT}]
"""
FINISHED_GATE = f"""\
initContainers:
  - name: {COMPONENT_GATE}
    securityContext: {{privileged: null, capabilities: {{add: null}}}}
    volumeMounts:
      - {{name: {VOLUME}, mountPath: /{VOLUME}}}
"""
VOLUMES = f"""\
volumes:
  - name: {VOLUME}
    downwardAPI:
      items:
        - path: wait-for
          fieldRef: {{apiVersion: v1, fieldPath: "metadata.annotations['service-precheck/wait-for']"}}
        - path: open
          fieldRef: {{apiVersion: v1, fieldPath: "metadata.annotations['service-precheck/open']"}}
"""  # noqa: E501 these are lines of YAML
# Kubernetes requires `restartPolicy: Always` of these kinds. The file's content does not matter.
ALWAYS_RESTARTING = "Deployment|StatefulSet|DaemonSet"
RESTART_ITEM = f"""\
        - path: {RESTART_FILE}
          fieldRef: {{apiVersion: v1, fieldPath: metadata.name}}
"""
COMPONENT = """\
# This Component adds a gate to each workload with the label service-precheck/inject. The gate waits
# for the targets in the pod's annotation service-precheck/wait-for.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations: [images.yaml]
{patches}
  # Flux applies the same patches to the workloads of a chart, after your own post-renderers.
  - target: {{kind: HelmRelease, labelSelector: "service-precheck/inject in (true,first)"}}
    path: post-renderer.yaml
"""
POST_RENDERER = """\
- op: add
  path: /spec/postRenderers/-
  value:
    kustomize:
"""


def policy_file(helm: str, chart: Path = DEPLOY / "chart") -> str:
    """Return the text of `policy.yaml`: the chart with its default values, and without hooks."""
    rendered = subprocess.check_output([helm, "template", chart, "--no-hooks"], text=True)
    documents = re.split(r"(?m)^---\n# Source: .*\n", rendered)[1:]
    return NOTICE + "---\n".join(f"{document.strip()}\n" for document in documents)


def generated() -> dict[Path, str]:
    """Return the text of each file that needs no other program."""
    patches = f"images:\n  - name: {COMPONENT_GATE}\n    newName: {DEFAULT_IMAGE}\npatches:\n"
    for kinds, pod in POD_SPECS.items():
        patches += indent(_patches(kinds, pod), "  ")
    texts = {
        "component/kustomization.yaml": COMPONENT.format(patches=patches),
        "component/post-renderer.yaml": POST_RENDERER + indent(patches, " " * 6),
        "chart/files/alerts.yaml": (DEPLOY / "alerts.yaml").read_text(),
    }
    return {DEPLOY / name: NOTICE + text for name, text in texts.items()}


def _patches(kinds: str, pod: str) -> str:
    """Return the items of `patches` for the kinds whose pod spec has this path."""
    gate = f"{pod}/initContainers/0"
    # A merge patch would remove repeated ports, variables and host aliases from the whole pod.
    # It leaves them alone in a field that it does not know.
    hidden = f"{pod}Hidden"

    def move(source: str, path: str) -> str:
        return f"- {{op: move, from: {source}, path: {path}}}\n"

    def copy(*fields: str) -> str:
        text = f"- {{op: test, path: {gate}/name, value: {COMPONENT_GATE}}}\n"
        for field in fields:
            text += f"- {{op: copy, from: {hidden}/containers/0/{field}, path: {gate}/{field}}}\n"
        return text

    both = "true,first"
    hide = move(pod, hidden) + f"- {{op: add, path: {pod}, value: {{}}}}\n"
    restore = copy("env", "envFrom")
    for name in ("initContainers", "volumes"):
        hide += f"- {{op: copy, from: {hidden}/{name}, path: {pod}/{name}}}\n"
        restore += move(f"{pod}/{name}", f"{hidden}/{name}")
    restore += move(hidden, pod)

    def step(comment: str, labels: str, patch: str, kinds: str = kinds) -> str:
        return (
            f"# {comment}\n"
            f"- target:\n"
            f"    group: apps|batch\n"
            f"    kind: {kinds}\n"
            f"    labelSelector: {INJECT} in ({labels})\n"
            f"  patch: |\n{indent(patch, '    ')}"
        )

    text = step("Show the merge patches only the two lists that they extend.", both, hide)
    text += step("Add the gate before all init containers.", both, _merge_patch(pod, NEW_GATE))
    text += step(
        "Copy settings. Missing ones become null.", both, copy("securityContext", "resources")
    )
    text += step("Copy the mounts, unless the gate stays first.", "true", copy("volumeMounts"))
    finish = _merge_patch(pod, FINISHED_GATE + VOLUMES)
    text += step("Drop privileges, and mount the annotations.", both, finish)
    if ALWAYS_RESTARTING in kinds:
        allow = _merge_patch(pod, VOLUMES + RESTART_ITEM)
        text += step("Let the gate exit to get fresh variables.", both, allow, ALWAYS_RESTARTING)
    text += step("Copy the variables, and put the other fields back.", both, restore)
    return text + step("Move the gate to the end.", "true", move(gate, f"{pod}/initContainers/-"))


def _merge_patch(pod: str, fields: str) -> str:
    """Return a strategic merge patch for a pod spec. kustomize ignores its kind and its name."""
    for key in reversed(pod.strip("/").split("/")):
        fields = f"{key}:\n{indent(fields, '  ')}"
    return f"apiVersion: v1\nkind: Any\nmetadata: {{name: any}}\n{fields}"


if __name__ == "__main__":
    for path, content in generated().items():
        path.write_text(content)
    if program := shutil.which(cache() / "bin/helm") or shutil.which("helm"):
        (DEPLOY / "policy.yaml").write_text(policy_file(str(program)))
    else:
        print("Skipped deploy/policy.yaml. If you have changed the chart, install Helm.")
