"""Name the ConfigMaps and Secrets that may contain a wrong setting, without reading them.

`kinds` is always "configMap", "secret" or both.
"""

import re

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.containers import command, containers
from service_precheck.stack.model.objects import TEMPLATES, Workload

from .answer import Advice, Edit, listed
from .cluster import Cluster
from .pods import Container


def of_variables(specs: list[Json], *kinds: str) -> list[str]:
    """Return the objects that containers get variables from."""
    references = [source for spec in specs for source in parts(spec, "envFrom")]
    references += [part(variable, "valueFrom") for spec in specs for variable in parts(spec, "env")]
    sources = (
        f"{kind.lower()}/{name}"
        for kind in kinds
        for source in references
        if (name := text(source, f"{kind}Ref", "name") or text(source, f"{kind}KeyRef", "name"))
    )
    return list(dict.fromkeys(sources))


def or_sources(container: Container, *kinds: str) -> str:
    """Return the rest of a list that starts with a container's workload: " or secret/db"."""
    mounted = {text(mount, "name") for mount in parts(container.spec, "volumeMounts")}
    files = (
        f"{kind.lower()}/{name}"
        for kind in kinds
        for volume in parts(container.pod.pod, "volumes")
        if text(volume, "name") in mounted
        and (name := text(volume, kind, "name") or text(volume, kind, "secretName"))
    )
    return listed(dict.fromkeys(("", *files, *of_variables([container.spec], *kinds))), "or")


def edit_name(cluster: Cluster, waiter: Workload, name: str, action: str) -> Advice:
    """Return advice to correct a name in a workload, or else in the sources of its variables."""
    # The waiter may be an Ingress, which has no containers.
    specs = [spec for spec, _ in containers(waiter)] if waiter.kind in TEMPLATES else []
    words = [word for spec in specs for word in command(spec)]
    words += [text(variable, "value") for spec in specs for variable in parts(spec, "env")]
    words += [str(value) for spec in specs for key, value in spec.items() if key.endswith("Probe")]
    sources = of_variables(specs, "configMap", "secret")
    if not sources or re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", " ".join(words)):
        return Edit(action, waiter)
    where = f"where {waiter} gets this name, probably in {listed(sources, 'or')}"
    return f"{action} {where}{restart_advice(cluster, [waiter])}"


def restart_advice(cluster: Cluster, users: list[Workload]) -> str:
    """Return the end of advice to change a source of the variables of `users`, or ""."""
    ways = [
        cluster.command(user.namespace, f"rollout restart {user}")
        if user.kind in ("DaemonSet", "Deployment", "StatefulSet")
        else f"recreate {user}"
        for user in dict.fromkeys(users)
    ]
    reason = "variables keep their old values until the pods restart"
    return f"; {reason}: {listed(ways, 'or')}" if ways else ""
