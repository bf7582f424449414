"""Choose the objects to follow among the manifests of a release."""

from collections.abc import Sequence

from service_precheck.kubernetes.kinds import built_in
from service_precheck.stack.model.containers.known_secrets import ReleaseSecrets
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.configs import ConfigMap
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.pods import Claim
from service_precheck.stack.model.objects.routers import Router
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.rollout.release import Member, Release

# The other kinds cannot fail, and the role `view` cannot read most of them. A ConfigMap shows when
# the release began.
_FOLLOWED = Workload | Service | Claim | Router | CustomResource | ConfigMap


def described_by(manifests: Sequence[Object], namespace: str) -> Release:
    """Return the release that some manifests describe. Of two with one name, the last counts."""
    members, ignored = {}, {}
    for item in manifests:
        is_scheduled = isinstance(item, Workload) and item.lifetime is Lifetime.SCHEDULE
        if not isinstance(item, _FOLLOWED) or is_scheduled:
            continue
        if reason := reason_to_ignore(item):
            ignored[item.reference] = reason
        else:
            members[item.reference] = Member(item.reference, item)
    return Release(namespace, tuple(members.values()), ignored, secrets=ReleaseSecrets(manifests))


def reason_to_ignore(item: Object) -> str:
    """Return why an object does not count, or ""."""
    if "test" in item.annotations.get(HOOK, ""):
        return "it is a test of Helm"
    if not item.metadata.name:
        return "its manifest has no name"
    if not isinstance(item, Workload):
        return ""
    if item.traits.is_part or not (item.traits.is_custom or built_in(item.reference.full_kind)):
        return "this command does not follow its kind"
    return "it is suspended" if item.spec.suspend and not item.queue else ""
