"""Name the ConfigMaps and Secrets that may contain a wrong setting, without reading them."""

import re
from collections.abc import Iterable, Iterator

from service_precheck.core.text import listed
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.sources import Source, SourceKind
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import Advice, Edit
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer


def of_variables(specs: Iterable[Container], *kinds: SourceKind) -> list[str]:
    """Return the objects that containers get variables from."""
    sources = []
    for spec in specs:
        sources += spec.variable_sources
    return _names(sources, kinds)


def or_sources(container: LiveContainer, *kinds: SourceKind) -> str:
    """Return the rest of a list that starts with a container's workload: " or secret/db"."""
    mounted = {mount.name for mount in container.spec.volume_mounts}
    sources = []
    for volume in container.pod.pod.volumes:
        # Every pod has a projected volume for its service account.
        if volume.name in mounted and not volume.projected:
            sources += volume.sources
    files = _names(sources, kinds)
    return listed(dict.fromkeys(("", *files, *of_variables([container.spec], *kinds))), "or")


def _names(sources: list[Source], kinds: Iterable[SourceKind]) -> list[str]:
    names = []
    for kind in kinds:
        names += [str(source) for source in sources if source.kind is kind]
    return list(dict.fromkeys(names))


def _literal_texts(workload: Workload) -> Iterator[str]:
    """Yield the texts in a workload's commands, variables and probes."""
    for spec in workload.containers:
        yield from spec.words
        for variable in spec.env:
            yield variable.value or ""
        for probe in spec.probes:
            yield from probe.exec.command
            if probe.connection:
                yield probe.connection.host


def edit_name(cluster: Cluster, waiter: Object, name: str, action: str) -> Advice:
    """Return advice to correct a name in a workload, or else in the sources of its variables."""
    if not isinstance(waiter, Workload):
        return Edit(action, waiter)
    words = _literal_texts(waiter)
    sources = of_variables(waiter.containers, *SourceKind)
    if not sources or re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", " ".join(words)):
        return Edit(action, waiter)
    where = f"where {waiter} gets this name, probably in {listed(sources, 'or')}"
    return f"{action} {where}{restart_advice(cluster, [waiter])}"


def restart_advice(cluster: Cluster, users: list[Workload]) -> str:
    """Return the end of advice to change a source of the variables of `users`, or ""."""
    if not users:
        return ""
    ways = [way_to_restart(cluster, user) for user in dict.fromkeys(users)]
    return f"; variables keep their old values until the pods restart: {listed(ways, 'or')}"


def way_to_restart(cluster: Cluster, workload: Workload) -> str:
    """Return the command or the advice that gives a workload new pods."""
    return cluster.restart_command(workload) or f"recreate {workload}"
