"""Find the subjects that would wait for each other even if everything else were fixed."""

from service_precheck.stack.model.graphs import components, with_edges
from service_precheck.stack.model.objects.releases import Release
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import selects
from service_precheck.stack.why.answer.steps import Diagnosis, Edit, Step, Subject
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import first_few, listed
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import main_containers


def cycles(cluster: Cluster, known: dict[Subject, list[Step]]) -> dict[Diagnosis, list[Step]]:
    """Return a cause for each cycle, with the steps that form it."""
    known = {subject: [step for step in own if step.waits] for subject, own in known.items()}
    stuck = set(known)

    def is_free(subject: Subject) -> bool:
        free = [step for step in known[subject] if step.to not in stuck]
        choices = {step.choice for step in free} - {""}
        return all(step in free or step.choice in choices for step in known[subject])

    # Waiters come before their dependencies here, so most subjects get free in the first pass.
    while stuck:
        count = len(stuck)
        for subject in reversed(known):
            if subject in stuck and is_free(subject):
                stuck.remove(subject)
        if len(stuck) == count:
            break
    steps = [step for own in known.values() for step in own if {step.subject, step.to} <= stuck]
    pairs = [(step.subject, step.to) for step in steps if isinstance(step.to, Subject)]
    component = components(with_edges(dict.fromkeys(stuck, ()), pairs))
    inside: dict[Subject, list[Step]] = {}
    for step in steps:
        if isinstance(step.to, Subject) and component[step.to] == component[step.subject]:
            inside.setdefault(component[step.to], []).append(step)
    found: dict[Diagnosis, list[Step]] = {}
    for cycle in inside.values():
        found.setdefault(_cause(cluster, cycle), []).extend(cycle)
    return found


def _cause(cluster: Cluster, steps: list[Step]) -> Diagnosis:
    members = tuple(dict.fromkeys(step.subject.reference for step in steps))
    first, names = steps[0].subject.resource, sorted(map(cluster.called, members))
    command = cluster.command(first.namespace, f"get {first} -o yaml")
    if all(isinstance(step.subject.resource, Release) for step in steps):
        sentence = f"Flux's order has a cycle through {first_few(names)}"
        return Diagnosis(Trouble.CYCLE, sentence, members, command, "then correct dependsOn")
    if len(names) > 1:
        sentence = f"{first_few(names)} wait for each other{' in a cycle' * (len(names) > 2)}"
        return Diagnosis(
            Trouble.CYCLE, sentence, members, command, "then remove one of these waits"
        )
    # Only releases and workloads can wait for themselves.
    assert isinstance(first, Workload)
    peers = f"the pods of {names[0]} wait for each other"
    # A pod can have a name before it is ready, but it cannot have an open port before it has
    # started.
    only_names = not any(":" in step.target or "/" in step.target for step in steps)
    headless = (item for item in cluster.stack.services.values() if item.is_headless)
    own = (service for service in headless if selects(service, first))
    hidden = next((service for service in own if not service.publishes_early), None)
    changes = [f"set publishNotReadyAddresses: true in {hidden}"] if hidden else []
    # Only the order of a StatefulSet gives a step without a target.
    is_ordered = not all(step.target for step in steps)
    # A server that already runs may open its port first, and then wait for a quorum.
    containers = (
        container for pod in cluster.stack.pods_of(first) for container in main_containers(pod)
    )
    may_listen = is_ordered and any(container.running_since for container in containers)
    changes += [] if only_names or may_listen else ["wait only for their names, without a port"]
    if is_ordered:
        rest = listed((" (create it again)", *changes))
        advice = Edit("then set podManagementPolicy: Parallel", first, rest)
        sentence = f"{peers}, but start one after another (OrderedReady)"
        return Diagnosis(Trouble.CYCLE, sentence, members, command, advice)
    if hidden and only_names and first.traits.numbers_pods:
        command = cluster.command(first.namespace, f"get {hidden} -o yaml")
        sentence = f"{peers}, but their names resolve only when they are ready"
        return Diagnosis(
            Trouble.CYCLE, sentence, (hidden.reference,), command, f"then {changes[0]}"
        )
    if changes and len({step.subject for step in steps}) > 1:
        return Diagnosis(Trouble.CYCLE, peers, members, command, f"then {listed(changes)}")
    advice = Edit("then remove this wait", first)
    return Diagnosis(Trouble.CYCLE, f"{names[0]} waits for itself", members, command, advice)
