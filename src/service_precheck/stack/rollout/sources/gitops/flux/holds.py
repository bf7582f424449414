"""The holds that Kustomizations, HelmReleases and their sources share."""

import math

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.releases import FluxObject, Release
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.rollout.sources.gitops.errors import reason_for
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.fetching.releases import flux_command
from service_precheck.stack.why.producers.flux.status import failure_of


def suspended(item: FluxObject) -> Hold:
    """Return the hold of a suspended object."""
    advice = (
        f"unless somebody has stopped it on purpose, run {flux_command('resume', item)}; "
        "to follow only a part, name it, as in precheck rollout kustomization/NAME --revision HEAD"
    )
    return Hold(item, "is suspended", (), advice, CauseKind.OFF, Reason.SUSPENDED)


def missing(item: FluxObject, absent: Reference) -> Hold:
    """Return the hold of an object that needs another."""
    words = f"needs {absent}, which does not exist in the namespace {absent.namespace}"
    advice = "then correct the reference, or add the object to Git"
    return Hold(item, words, (), advice, CauseKind.MISSING, Reason.MISSING)


def unattempted(release: Release) -> Hold:
    """Return the hold of a release on which Flux has not begun to work."""
    if release.condition("Ready").status == "Unknown":
        activity = release.condition("Reconciling").message
        return Hold(release, "is still busy with an earlier change", (activity,))
    return Hold(release, "has not been reconciled since the commit")


def failed(release: Release, deadline: float) -> Hold:
    """Return the hold of a release whose last attempt at the commit has failed."""
    words, messages, advice = failure_of(release)
    is_final = release.condition("Stalled").is_true
    reason = Reason.GIVEN_UP if is_final else reason_for(messages[0])
    if reason is Reason.BROKEN_COMMIT and release.inputs and "is invalid" in messages[0]:
        # Another Kustomization may be about to correct a variable.
        reason = Reason.FAILED_SYNC
    # A retry after the timeout could not change the result.
    is_retried = reason is Reason.FAILED_SYNC and release.next_attempt < deadline
    tried_at = release.last_reported if is_retried else math.inf
    return Hold(release, words, messages, advice, CauseKind.FLUX, reason, tried_at)
