"""Predict the gate that the policy of `precheck policy` adds to an annotated pod.

tests/cluster/test_policy.py compares each prediction with the result of a real API server.
"""

from __future__ import annotations

from posixpath import basename

from service_precheck.command_line import ANNOTATION_PREFIX, WAIT_FOR
from service_precheck.targets.parsing.grammar import lines

from .containers import Container
from .pods import PodTemplate

# The annotations that choose the container whose variables and mounts the gate gets.
CONTAINER = "service-precheck/container"
DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"
# The names of our commands, and of our image.
GATES = ("precheck", "service-precheck")


def has_targets(template: PodTemplate) -> bool:
    """Return True if the annotation has a line that is neither blank nor a comment."""
    return any(lines(template.metadata.annotations.get(WAIT_FOR, ""), WAIT_FOR))


def is_injected(container: Container) -> bool:
    """Return True if the policy has added a container."""
    first_argument = container.args[0] if container.args else ""
    return container.name.startswith("precheck") and first_argument.startswith(ANNOTATION_PREFIX)


def own_gate(template: PodTemplate) -> Container | None:
    """Return the init container because of which the policy leaves a pod alone, or None."""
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
        return by_name.get(annotations[CONTAINER])
    first = next(iter(by_name.values()), None)
    return by_name.get(annotations.get(DEFAULT_CONTAINER, ""), first)


def future_gate(template: PodTemplate) -> Container | None:
    """Return the last init container that the policy would add to a pod, or None."""
    pod, application = template.spec, chosen_container(template)
    if application is None or not has_targets(template):
        return None
    if own_gate(template) or any(map(is_injected, pod.init_containers)):
        return None
    names = {container.name for container in (*pod.init_containers, *pod.containers)}
    return Container(
        name="precheck-gate" if "precheck" in names else "precheck",
        image="service-precheck",
        args=(ANNOTATION_PREFIX + template.metadata.annotations[WAIT_FOR].replace("$", "$$"),),
        env=application.env,
        env_from=application.env_from,
        volume_mounts=application.volume_mounts,
    )
