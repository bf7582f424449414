"""Decide whether a PersistentVolumeClaim holds a release."""

from service_precheck.stack.model.objects.pods import Claim
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.pods.claims import last_report, unbound

from .status import Scene, State, Status, up


def claim_status(scene: Scene, claim: Claim) -> Status:
    """Return the status of a claim. One that waits for its first consumer is fine."""
    cluster = scene.cluster
    cause = unbound(cluster, claim, claim)
    if cause is None:
        return up(claim)
    for workload in scene.workloads:
        names = (volume.persistent_volume_claim.claim_name for volume in workload.pod.volumes)
        if claim.name in names and not cluster.is_up(workload):
            # The workload leads to the same cause.
            return Status(State.NOT_UP, claim)
    reported = last_report(cluster, claim)
    if not reported:
        note = f"{claim} is not bound, and no event shows why."
        return scene.first_moment(claim, "volume") or up(claim, note)
    step = Step(Subject(claim), "is not bound", cause, cause.quotes)
    return Status(State.NOT_UP, claim, [step.as_of(reported)])
