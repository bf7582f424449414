"""Reduce a look to the few facts from which `decision` decides.

A *suspect* is a cause that certainly keeps an object of the release down, and whose outlook is not
open. Any other object that is down counts as *starting*.
"""

import math
from collections.abc import Hashable

from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.why.answer.answer import Explanation
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Outlook
from service_precheck.stack.why.answer.steps import Diagnosis, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import containers_of
from service_precheck.stack.why.pods.explainer import MOMENT

from .decision import Evidence, Suspect
from .look import Look


def evidence_in(look: Look) -> Evidence:
    """Return the facts of a look."""
    suspects = _suspects(look)
    held = {reference for suspect in suspects.values() for reference in suspect.held}
    waiting = {Subject(resource).reference for resource in look.down}
    has_starting_sibling = False
    for item in look.explanations:
        last = item.steps[-1]
        if item.cause.reason.outlook is Outlook.OPEN:
            waiting.add(last.subject.reference)
        if last.kind is CauseKind.STARTING and last.waits and last.subject.reference in held:
            has_starting_sibling = True
    return Evidence(
        look.cluster.now,
        suspects,
        starting=frozenset(waiting - held),
        pods_up=look.pods_up,
        has_starting_sibling=has_starting_sibling,
        is_stale=any(workload.has_stale_status for workload in look.workloads),
        is_hook_running=any(_is_running(look.cluster, hook) for hook in look.hooks),
    )


def _is_running(cluster: Cluster, hook: Workload) -> bool:
    """Return True if an attempt of a hook runs, or is about to."""
    for pod in cluster.stack.pods_of(hook):
        own = [item for item in containers_of(pod) if item.where is not Where.SIDECAR]
        is_new = cluster.now - pod.created < MOMENT
        if pod.is_active and (is_new or any(item.running_since for item in own)):
            return True
    return False


def _suspects(look: Look) -> dict[Hashable, Suspect]:
    down = {Subject(resource).reference for resource in look.down}
    found: dict[Hashable, Suspect] = {}
    for item in look.explanations:
        times = _times_held(item)
        true_at = max((times[subject] for subject in times if subject.reference in down), default=0)
        outlook = _outlook(look, item)
        if true_at and outlook is not Outlook.OPEN:
            held = frozenset(subject.reference for subject in times if times[subject])
            # Unlike its sentence, these parts of a cause stay the same.
            key = item.cause.kind, frozenset(item.cause.objects), item.cause.products, outlook
            found[key] = Suspect(outlook, held, true_at)
    return found


def _outlook(look: Look, explanation: Explanation) -> Outlook:
    outlook = explanation.cause.reason.outlook
    last = explanation.steps[-1].subject.reference
    if outlook not in (Outlook.HOPELESS, Outlook.REFUSED):
        return outlook
    if last in look.release.hooks and look.release.revision:
        return Outlook.REFUSED
    if look.hooks and look.release.has_own_deployer:
        # A signal interrupts the hook, so that must have failed beyond the grace period, too.
        return Outlook.REFUSED if last in look.release.hooks else Outlook.LASTING
    # Somebody may be about to replace a workload of another release, such as an old Job.
    return outlook if last in look.statuses else Outlook.LASTING


def _times_held(explanation: Explanation) -> dict[Subject, float]:
    """Return the last time at which the cause certainly kept each subject down, or 0."""
    steps = explanation.steps
    if not any(step.kind for step in steps):
        # A cycle is only as certain as its weakest step.
        time = min(step.true_at for step in steps if step.waits)
        return dict.fromkeys((step.subject for step in steps if step.waits), time)
    times: dict[Subject, float] = {}
    for step in reversed(steps):
        if step.waits and not step.is_limited:
            onward = math.inf if isinstance(step.to, Diagnosis) else times.get(step.to, 0)
            times[step.subject] = max(times.get(step.subject, 0), min(step.true_at, onward))
    return times


def is_past_deadline(look: Look, since: float) -> bool:
    """Return True if a Deployment has exceeded `progressDeadlineSeconds` after a time.

    The condition of an earlier attempt stays until Kubernetes retries, even after a fix.
    """
    for workload in look.workloads:
        progress = workload.condition("Progressing")
        is_new = progress.last_update_time >= since and not workload.has_stale_status
        if is_new and progress.reason == "ProgressDeadlineExceeded" and workload in look.down:
            return True
    return False
