"""Find the subjects that would wait for each other even if everything else were fixed."""

from collections import defaultdict
from collections.abc import Mapping
from itertools import chain

from service_precheck.core.text import listed
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.graphs import components, with_edges
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import selects
from service_precheck.stack.model.start.orders import ARGO_HOOK, WAVE
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Edit, Step, Subject
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import has_started


def cycles(
    cluster: Cluster, departures: Mapping[Subject, list[Step]]
) -> dict[Diagnosis, list[Step]]:
    """Return a cause for each cycle, with the steps that form it."""
    waits = {}
    for subject, steps in departures.items():
        waits[subject] = [step for step in steps if step.waits]
    found: dict[Diagnosis, list[Step]] = defaultdict(list)
    for cycle in _cycles_among(_stuck(waits)):
        cause = _cause(cluster, cycle)
        found[cause.with_reason(_reason(cycle))] += cycle
    return found


def _stuck(waits: dict[Subject, list[Step]]) -> dict[Subject, list[Step]]:
    """Return the subjects that would still wait after all causes are fixed, with their waits."""
    stuck = dict(waits)
    has_changed = True
    while has_changed:
        has_changed = False
        # Waiters come before their dependencies, so most subjects get free in the first pass.
        for subject in reversed(list(stuck)):
            if _can_get_free(stuck[subject], stuck):
                del stuck[subject]
                has_changed = True
    return stuck


def _can_get_free(steps: list[Step], stuck: Mapping[Subject, list[Step]]) -> bool:
    """Return True if each wait for a stuck subject has an alternative that is not stuck."""
    open_choices = {step.choice for step in steps if step.choice and step.to not in stuck}
    return all(step.choice in open_choices for step in steps if step.to in stuck)


def _cycles_among(stuck: dict[Subject, list[Step]]) -> list[list[Step]]:
    """Return the steps within each strongly connected component."""
    edges = {}
    for step in chain.from_iterable(stuck.values()):
        if isinstance(step.to, Subject) and step.to in stuck:
            edges[step] = step.subject, step.to
    component = components(with_edges(dict.fromkeys(stuck, ()), edges.values()))
    inside = defaultdict(list)
    for step, (start, end) in edges.items():
        if component[start] == component[end]:
            inside[component[start]].append(step)
    return list(inside.values())


def _ends_by_itself(cycle: list[Step]) -> bool:
    """Return True if no subject is stuck once the gates have skipped all that they may."""
    unlimited = defaultdict(list)
    for step in cycle:
        if not step.is_limited:
            unlimited[step.subject].append(step)
    return not _stuck(unlimited)


def _reason(cycle: list[Step]) -> Reason:
    """Only a gate certainly waits for ever. A loop may give up, and a probe may be more lenient."""
    if _ends_by_itself(cycle):
        return Reason.OTHER
    waits = [step for step in cycle if step.target]
    if waits and all(step.by_gate and not step.is_limited for step in waits):
        return Reason.DEADLOCK
    return Reason.CYCLE


def _cause(cluster: Cluster, steps: list[Step]) -> Diagnosis:
    members = tuple(dict.fromkeys(step.subject.reference for step in steps))
    first = steps[0].subject.resource
    names = first_few(sorted(map(cluster.called, members)))
    if _ends_by_itself(steps):
        targets = {step.target for step in steps}
        if len(members) == len(targets) == 1 and isinstance(first, Workload):
            sentence = f"{names} waits for itself at each start, until its gate skips this server"
            action = "then remove this wait, or add the target auto#ignore=HOST,"
            return _cycle(cluster, members, sentence, Edit(action, first))
        sentence = f"the dependencies of {names} form a cycle, but a gate will skip its server"
        command = cluster.command(members[0].namespace, "get pods --watch")
        return Diagnosis(CauseKind.STARTING, sentence, members, command)
    if len(members) == 1 and isinstance(first, Workload):
        return _within_workload(cluster, first, steps)
    if all(isinstance(step.subject.resource, Release) for step in steps):
        sentence = f"Flux's dependencies form a cycle through {names}"
        return _cycle(cluster, members, sentence, "then correct dependsOn")
    for step in steps:
        if isinstance(step.subject.resource, Application) and isinstance(step.to, Subject):
            sentence = f"{step.to.name} needs a later part of its sync: Argo CD {step.text}"
            advice = f"then give it a higher {WAVE} than what it needs"
            if any(result.hook_type == "PreSync" for result in step.subject.resource.awaited):
                advice += f", and {ARGO_HOOK}: Sync"
            advice += f"; end the running sync with argocd app terminate-op {step.subject.name}"
            return _cycle(cluster, (step.to.reference,), sentence, advice)
    sentence = f"{names} wait for each other"
    if len(members) > 2:
        sentence += " in a cycle"
    return _cycle(cluster, members, sentence, "then make one of them stop waiting")


def _within_workload(cluster: Cluster, workload: Workload, steps: list[Step]) -> Diagnosis:
    """Return the cause that the pods of a workload wait for each other, or for themselves."""
    name = cluster.called(workload)
    itself = (workload.reference,)
    peers = f"the pods of {name} wait for each other"
    # Only the order of a StatefulSet gives a step without a target.
    is_ordered = not all(step.target for step in steps)
    # A pod can have a name before it is ready, but no open port before it has started.
    needs_ports = any(map(_needs_more_than_a_name, steps))
    # A server that already runs may open its port first, and then wait for a quorum.
    may_listen = is_ordered and any(map(has_started, cluster.stack.pods_of(workload)))

    changes = []
    service = _service_that_hides(cluster, workload)
    if service:
        changes.append(f"set publishNotReadyAddresses: true in {service}")
    if needs_ports and not may_listen:
        changes.append("wait only for their DNS names, without a port")

    if is_ordered:
        rest = listed((" (delete and recreate it)", *changes))
        advice = Edit("then set podManagementPolicy: Parallel", workload, rest)
        sentence = f"{peers}, but start one after another (OrderedReady)"
        return _cycle(cluster, itself, sentence, advice)
    if service and not needs_ports and workload.traits.numbers_pods:
        sentence = f"{peers}, but their names resolve only when they are ready"
        return _cycle(cluster, (service.reference,), sentence, f"then {listed(changes)}")
    pods = {step.subject for step in steps}
    if changes and len(pods) > 1:
        return _cycle(cluster, itself, peers, f"then {listed(changes)}")
    advice = Edit("then remove this wait", workload)
    return _cycle(cluster, itself, f"{name} waits for itself", advice)


def _needs_more_than_a_name(step: Step) -> bool:
    return step.awaited is not None and step.awaited.scheme.name != "dns"


def _service_that_hides(cluster: Cluster, workload: Workload) -> Service | None:
    """Return a Service under which a workload's pods have names only when they are ready."""
    for service in cluster.stack.services.values():
        if service.is_headless and not service.publishes_early and selects(service, workload):
            return service
    return None


def _cycle(
    cluster: Cluster, objects: tuple[Reference, ...], sentence: str, advice: Advice
) -> Diagnosis:
    command = cluster.command(objects[0].namespace, f"get {objects[0]} -o yaml")
    return Diagnosis(CauseKind.CYCLE, sentence, objects, command, advice)
