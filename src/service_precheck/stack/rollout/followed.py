"""Which objects of a release count."""

from service_precheck.kubernetes.kinds import built_in
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.configs import ConfigMap
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.parsing import class_for
from service_precheck.stack.model.objects.pods import Claim
from service_precheck.stack.model.objects.routers import Router
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind
from service_precheck.stack.model.objects.workloads import Workload

# The other kinds cannot fail, and the role `view` cannot read most of them. A ConfigMap shows when
# the release began.
_FOLLOWED = Workload | Service | Claim | Router | CustomResource | ConfigMap
_RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile"


def has_followed_kind(item: Reference) -> bool:
    """Return True if an object's kind has a state that matters to a release."""
    traits = workload_kind(item)
    is_scheduled = traits is not None and traits.lifetime is Lifetime.SCHEDULE
    return issubclass(class_for(item), _FOLLOWED) and not is_scheduled


def exemptions(item: Object) -> list[str]:
    """Return a note if somebody has told Flux to leave an object alone."""
    if "disabled" in (item.annotations.get(_RECONCILE), item.metadata.labels.get(_RECONCILE)):
        return [f"Flux does not update {item}, because it has {_RECONCILE}: disabled."]
    return []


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
