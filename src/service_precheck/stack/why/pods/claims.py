"""Find out from its events why a PersistentVolumeClaim has no volume."""

import re
from dataclasses import replace

from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.model.objects.pods import Claim
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Edit
from service_precheck.stack.why.fetching.cluster import Cluster

from .explainer import STUCK

_NO_CLASS = re.compile(r'storageclass\S* "([^"]+)" not found')
_RESERVED = re.compile(r'volume "([\w.-]+)" already bound to a different claim')
_RELEASED = "is Released and its data belongs to this PVC, remove its claimRef; otherwise"


def unbound(cluster: Cluster, claim: Claim, user: Object) -> Diagnosis | None:
    """Return why a claim is not bound. Return None if it is, or waits for its pod."""
    if claim.is_bound:
        return None
    event = _main_event(cluster, claim)
    if event is None:
        return _without_volume(cluster, claim, user, may_be_slow=True)
    if event.reason in ("WaitForFirstConsumer", "WaitForPodScheduled"):
        return None
    return replace(_cause_in(cluster, event, claim, user), quotes=(event.message,))


def last_report(cluster: Cluster, claim: Claim) -> float:
    """Return the time of the event that `unbound` rests on, or 0."""
    event = _main_event(cluster, claim)
    return event.time if event else 0


def _main_event(cluster: Cluster, claim: Claim) -> Event | None:
    """Return the last failure, or else the last event. A failing provisioner reports both."""
    events = cluster.events(claim, "involvedObject.kind=PersistentVolumeClaim")
    for event in events:
        if "Failed" in event.reason:
            return event
    return next(iter(events), None)


def _cause_in(cluster: Cluster, event: Event, claim: Claim, user: Object) -> Diagnosis:
    if found := _NO_CLASS.search(event.message):
        return _no_class(cluster, claim, found[1]).with_reason(Reason.MISSING)
    if found := _RESERVED.search(event.message):
        return _reserved(cluster, claim, found[1])
    cause = _without_volume(cluster, claim, user, may_be_slow="Failed" not in event.reason)
    if cause.kind is CauseKind.STORAGE and "no storage class" in event.message:
        command = cluster.command("", "get pv")
        advice = f"if a volume {_RELEASED} create a matching volume or a default storage class"
        cause = replace(cause, command=command, advice=advice, missing_in=claim.namespace)
        return cause.with_reason(Reason.MISSING)
    return cause


def _without_volume(
    cluster: Cluster, claim: Claim, user: Object, *, may_be_slow: bool
) -> Diagnosis:
    kind, sentence = CauseKind.STORAGE, f"the PVC {cluster.called(claim)} is not bound to a volume"
    if may_be_slow and cluster.now - claim.created < STUCK:
        kind, sentence = CauseKind.STARTING, f"{cluster.called(user)} waits for a new volume"
    return cluster.blame(kind, claim, sentence, words=f"describe pvc {claim.name}")


def _no_class(cluster: Cluster, claim: Claim, name: str) -> Diagnosis:
    sentence = f'there is no storage class "{name}"'
    command = cluster.command("", "get storageclass")
    advice = _edit_claim(cluster, claim, "then create it, or correct storageClassName")
    return Diagnosis(
        CauseKind.STORAGE, sentence, (claim.reference,), command, advice, missing_in=claim.namespace
    )


def _reserved(cluster: Cluster, claim: Claim, volume: str) -> Diagnosis:
    sentence = f"the volume {volume} is reserved for another PVC, which may no longer exist"
    command = cluster.command("", f"get pv {volume}")
    advice = _edit_claim(cluster, claim, f"if it {_RELEASED} correct volumeName")
    return Diagnosis(CauseKind.STORAGE, sentence, (claim.reference,), command, advice)


def _edit_claim(cluster: Cluster, claim: Claim, action: str) -> Edit:
    """Return advice to change the object whose manifest contains the spec of a claim."""
    for workload in cluster.stack.workloads:
        templates = workload.spec.volume_claim_templates
        name_prefixes = (f"{template.metadata.name}-{workload.name}" for template in templates)
        if workload.namespace == claim.namespace and claim.name.rpartition("-")[0] in name_prefixes:
            return Edit(action, workload, " (recreate it and its unbound PVCs)")
    return Edit(action, claim, " (delete and recreate it)")
