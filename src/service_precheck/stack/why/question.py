"""Find the workloads that a question is about."""

from __future__ import annotations

from ...errors import Mistake, OperatorError, closest
from ...kubernetes.kinds import built_in
from ..objects import HOOK
from .pods import Pod, controller_of

TYPE_CHECKING = False
if TYPE_CHECKING:
    from ..objects import Service, Workload
    from .cluster import Cluster


def everything(cluster: Cluster) -> list[Workload]:
    """Return the workloads of the namespace that should be up. Raises OperatorError if there are none."""
    if not (found := active(cluster)):
        raise _none(cluster, "there are no active workloads", "choose another with -n NAMESPACE")
    return found


def active(cluster: Cluster) -> list[Workload]:
    """Return the workloads of the namespace that should be up, if any."""
    return [
        one
        for one in cluster.stack.workloads
        if not one.is_off
        and controller_of(one.thing)[0] != "CronJob"
        and "test" not in str(one.annotations.get(HOOK, ""))
        and not (isinstance(one, Pod) and not one.is_active)
    ]


def asked(cluster: Cluster, question: str) -> list[Workload] | Service:
    """Return the workloads, the pod or the Service with this `NAME` or `KIND/NAME`. Raises OperatorError."""
    word, _, name = question.rpartition("/")
    known = built_in(word)
    kind = known.name if known else word.lower().partition(".")[0]
    workloads = cluster.stack.workloads

    def fits(other_kind: str, other_name: str) -> bool:
        return other_name == name and kind in ("", other_kind.lower())

    found = [one for one in (*workloads, *cluster.pods) if fits(one.kind, one.name)]
    # An operator's object stands for its pods and workloads, and a CronJob for its last job.
    owned = [pod for pod in cluster.pods if fits(*pod.owner) or fits(*controller_of(pod.thing))]
    found = found or [pod for pod in owned if pod.is_active] or list(owned)
    owners = [one for one in workloads if fits(*controller_of(one.thing))]
    found = found or (owners[-1:] if owners and owners[0].kind == "Job" else owners)
    if found:
        return list(dict.fromkeys(found))
    service = cluster.stack.services.get((cluster.home, name))
    if service and fits("Service", name):
        if service.is_external:
            raise _none(
                cluster, f"the service {name} selects no pods", "name a workload that waits for it"
            )
        return service
    meant = {one.name: one for one in workloads}.get(closest(name, (one.name for one in workloads)))
    right = (
        f"did you mean {meant}?" if meant else "leave out the name to explain the whole namespace"
    )
    has_pods = kind in ("", "daemonset", "deployment", "job", "pod", "service", "statefulset")
    wrong = (
        f"there is no {kind or 'workload'} {name}" if has_pods else f"no pods belong to {question}"
    )
    raise _none(cluster, wrong, right)


def _none(cluster: Cluster, wrong: str, right: str) -> OperatorError:
    where = (
        f"the namespace {cluster.home}" if cluster.home else "the namespace of kubectl's context"
    )
    return OperatorError((Mistake("", f"{wrong} in {where}", right),))
