"""Choose the objects to follow among the manifests of a release."""

from collections.abc import Sequence

from service_precheck.stack.model.containers.known_secrets import ReleaseSecrets
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.rollout.followed import has_followed_kind, reason_to_ignore
from service_precheck.stack.rollout.release import Member, Release


def described_by(manifests: Sequence[Object], namespace: str) -> Release:
    """Return the release that some manifests describe. Of two with one name, the last counts."""
    members, ignored = {}, {}
    for item in manifests:
        if not has_followed_kind(item.reference):
            continue
        if reason := reason_to_ignore(item):
            ignored[item.reference] = reason
        else:
            members[item.reference] = Member(item.reference, item)
    return Release(namespace, tuple(members.values()), ignored, secrets=ReleaseSecrets(manifests))
