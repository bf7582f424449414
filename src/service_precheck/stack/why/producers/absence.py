"""Find out whether an object that a GitOps object lists is absent."""

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind
from service_precheck.stack.why.fetching.cluster import Cluster


def is_gone(cluster: Cluster, member: Reference) -> bool:
    """Return True for a workload that should run for ever, but certainly does not exist."""
    kind = workload_kind(member)
    if kind is None or kind.group != member.group or kind.lifetime is not Lifetime.ENDLESS:
        return False
    if cluster.stack.get(member):
        return False
    return cluster.requests.has_listed(kind, member.namespace)
