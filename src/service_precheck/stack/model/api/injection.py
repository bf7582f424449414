"""Recognise the gates that read a pod's annotations, and predict the one that the policy adds.

tests/cluster/test_policy.py compares each prediction with the result of a real API server.
"""

import re
from posixpath import basename

from msgspec.structs import replace

from service_precheck.arguments import ANNOTATIONS_OPTION, OPEN, WAIT_FOR, opening_reason
from service_precheck.targets.app_image import APP_IMAGE, is_in_image
from service_precheck.targets.lines import annotation_lines

from .containers import Container
from .pods import PodTemplate
from .sources import VolumeMount

# The annotations that choose the container whose variables and mounts the gate gets.
CONTAINER = "service-precheck/container"
DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"
# The names of our commands, and of our image.
GATES = ("precheck", "service-precheck")
# The label that selects a workload for the Component, and the name of the Component's gate.
INJECT = "service-precheck/inject"
COMPONENT_GATE = "precheck-injected"
# The volume with the annotations, and the only argument of a gate that reads them.
VOLUME = "precheck-annotations"
ARGUMENT = f"{ANNOTATIONS_OPTION}=/{VOLUME}"
# The policy's volume with the application's image.
APP_VOLUME = "precheck-app-image"
# A path in that image counts in #OPTION=PATH, in #OPTION=NAME=PATH, and in file://PATH.
_APP_PATH = re.compile(rf"(#[a-z-]+=([\w.-]+=)?|(^|[(,\s])file://){APP_IMAGE}/")
# One of our commands, as a webhook writes it after its own.
_PROGRAM = re.compile(r"(/precheck/bin/)?(service-)?precheck")
# After a mesh's init container, the pod has no network until the mesh's proxy runs.
_MESH_INITS = {"istio-init", "linkerd-init"}
_MESH_PROXIES = {"istio-proxy", "linkerd-proxy"}


def annotated_targets(template: PodTemplate) -> list[tuple[str, str]]:
    """Return the text of each target in the annotation, with its place."""
    return annotation_lines(template.metadata.annotations.get(WAIT_FOR, ""), WAIT_FOR)


def names_app_image(target: str) -> bool:
    """Return True if the text of a target has a path for which the policy mounts the image."""
    return bool(_APP_PATH.search(target))


def is_opened(template: PodTemplate) -> bool:
    """Return True if an annotation makes the pod's gate skip all its targets."""
    return bool(opening_reason(template.metadata.annotations.get(OPEN, "")))


def without_wrappers(template: PodTemplate) -> PodTemplate:
    """Return a template whose gates and monitors have their own commands again.

    A webhook that injects secrets, such as that of Bank-Vaults, replaces a container's command with
    its own program, and appends the original command.
    """
    pod = replace(
        template.spec,
        init_containers=tuple(map(_unwrapped, template.spec.init_containers)),
        containers=tuple(map(_unwrapped, template.spec.containers)),
    )
    return replace(template, spec=pod)


def _unwrapped(container: Container) -> Container:
    words = container.words
    if ARGUMENT in words:
        return replace(container, command=(), args=tuple(words[words.index(ARGUMENT) :]))
    if container.image_name in GATES and container.command and basename(words[0]) not in GATES:
        for index, word in enumerate(words):
            if _PROGRAM.fullmatch(word):
                return replace(container, command=(word,), args=tuple(words[index + 1 :]))
    return container


def is_injected(container: Container) -> bool:
    """Return True if the policy or the Component has added a container."""
    return container.args[:1] == (ARGUMENT,)


def component_gate(template: PodTemplate) -> Container | None:
    """Return the init container that the Component has added, or None."""
    by_name = {container.name: container for container in template.spec.init_containers}
    return by_name.get(COMPONENT_GATE)


def own_gate(template: PodTemplate) -> Container | None:
    """Return a hand-written gate, because of which the policy leaves a pod alone, or None."""
    for container in template.spec.init_containers:
        program = basename(container.command[0]) if container.command else container.image_name
        if program in GATES and not container.restart_policy and not is_injected(container):
            return container
    return None


def chosen_container(template: PodTemplate) -> Container | None:
    """Return the container that the gate copies, or None if the policy would reject the pod."""
    annotations = template.metadata.annotations
    by_name = {container.name: container for container in template.spec.containers}
    if CONTAINER in annotations:
        by_name |= {container.name: container for container in template.spec.init_containers}
        return by_name.get(annotations[CONTAINER])
    first = next(iter(by_name.values()), None)
    return by_name.get(annotations.get(DEFAULT_CONTAINER, ""), first)


def future_gate(template: PodTemplate) -> Container | None:
    """Return the init container that the policy would add to a pod, or None."""
    pod, application = template.spec, chosen_container(template)
    if application is None or pod.needs_windows or not annotated_targets(template):
        return None
    if own_gate(template) or any(map(is_injected, pod.init_containers)):
        return None
    names = {container.name for container in (*pod.init_containers, *pod.containers)}
    return Container(
        name="precheck-gate" if "precheck" in names else "precheck",
        image="service-precheck",
        args=(ARGUMENT,),
        env=application.env,
        env_from=application.env_from,
        volume_mounts=_future_mounts(template, application),
    )


def _future_mounts(template: PodTemplate, application: Container) -> tuple[VolumeMount, ...]:
    mounts = application.volume_mounts
    is_needed = any(names_app_image(target) for target, _ in annotated_targets(template))
    is_mounted = any(is_in_image(mount.mount_path) for mount in mounts)
    if is_needed and not is_mounted and not is_opened(template):
        return (*mounts, VolumeMount(APP_VOLUME, APP_IMAGE))
    return mounts


def future_position(template: PodTemplate) -> int:
    """Return the index among the init containers at which the policy would insert its gate."""
    names = [container.name for container in template.spec.init_containers]
    chosen = template.metadata.annotations.get(CONTAINER, "")
    if chosen in names:
        return names.index(chosen)
    if _MESH_PROXIES.isdisjoint(names):
        return min(map(names.index, _MESH_INITS.intersection(names)), default=len(names))
    return len(names)
