"""Report the workloads in a cluster whose pods have started without waiting for a server."""

from collections import defaultdict
from collections.abc import Iterator
from datetime import UTC, datetime

from service_precheck.arguments import WAIT_FOR
from service_precheck.auto.advice import ignore_advice
from service_precheck.core.causes import Cause
from service_precheck.core.text import counted
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.api.injection import future_gate
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.containers.results import IncompleteStart, incomplete_starts
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload


def check_results(stack: Stack) -> Iterator[Finding]:
    """Yield a warning for each workload whose gates have skipped a server, about the last time."""
    for reference, pods in _pods_by_workload(stack).items():
        workload, starts = stack.get(reference), incomplete_starts(pods)
        if workload is None or not starts:
            continue
        latest = starts[0]
        when = f"{datetime.fromtimestamp(latest.time, UTC):%Y-%m-%d at %H:%M} UTC"
        problem = f"on {when}, the pod {latest.pod.name} started without {latest.servers}"
        if len(starts) > 1:
            problem += f", and {counted(len(starts) - 1, 'other pod')} also skipped a server"
        yield Finding(Level.WARNING, Rule.SKIPPED, workload, problem, _remedy(latest))


def check_missing_gates(stack: Stack) -> Iterator[Finding]:
    """Yield a warning for each workload whose pods have the annotation but no gate."""
    for reference, pods in _pods_by_workload(stack).items():
        workload = stack.get(reference)
        if not isinstance(workload, Workload):
            continue
        current = [pod for pod in pods if pod.is_active]
        if workload.lifetime is Lifetime.SCHEDULE:
            current = [max(pods, key=lambda pod: pod.metadata.creation_timestamp)]
        names = sorted(pod.name for pod in current if pod.is_live_pod and future_gate(pod.template))
        if not names:
            continue
        which = f"the pod {names[0]} has"
        if len(names) > 1:
            which = f"{names[0]} and {counted(len(names) - 1, 'other pod')} have"
        problem = f"{which} the annotation {WAIT_FOR} but no gate, so nothing waits"
        remedy = (
            "enable the admission policy for this namespace or use the Component, "
            "and then recreate the pods"
        )
        yield Finding(Level.WARNING, Rule.ANNOTATION, workload, problem, remedy)


def _pods_by_workload(stack: Stack) -> dict[Reference | None, list[Pod]]:
    """Return the pods that are not being deleted. Those of a CronJob's Jobs belong to it."""
    parents = {part.reference: part.controller for part in stack.parts}
    found = defaultdict(list)
    for pod in (*stack.pods, *stack.parts):
        if not isinstance(pod, Pod) or pod.metadata.deletion_timestamp:
            continue
        owner = parents.get(pod.owner, pod.owner) if pod.owner else None
        found[owner if stack.get(owner) else pod.reference].append(pod)
    return found


def _remedy(start: IncompleteStart) -> str:
    settings = dict.fromkeys(name for line in start.skipped for name in line.found_in)
    ways = []
    if settings:
        ways.append(ignore_advice(settings))
    if not all(line.found_in for line in start.skipped):
        ways.append("remove the target")
    causes = " ".join(dict.fromkeys(line.cause for line in start.skipped if line.cause))
    step = f"the server may be back; if not, precheck help {causes} --in pod says what to correct"
    if causes == Cause.LOCAL:
        step = "the gate cannot use its own settings, and its log says what to correct"
    return f"{step}; if the application does not need the server, {', or '.join(ways)}"
