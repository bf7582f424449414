"""Find out what is in the way of a `kube:` target, from the objects of the cluster."""

import shlex

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.discovery import split_kind
from service_precheck.kubernetes.kinds import built_in
from service_precheck.protocols.kube.options import Criterion, Spec
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.names.hosts import Place, service_of
from service_precheck.stack.model.needs.roles import rbac_command
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.claims import Claim
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Edit
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import described, listed
from service_precheck.stack.why.pods.claims import unbound
from service_precheck.stack.why.pods.explainer import ASK_AGAIN, Explainer
from service_precheck.stack.why.pods.missing import missing, reference_to
from service_precheck.stack.why.producers import operators
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.requests import LISTED_WORKLOADS, only
from service_precheck.stack.why.traffic import services
from service_precheck.targets.target import Target

# With these causes, a gate has read the objects of its target.
OF_OBJECTS = (Cause.FAILED, Cause.MISSING_OBJECT, Cause.NOT_READY, Cause.TOO_FEW, Cause.LOST)
# The search reads these built-in kinds. For the others, it has only the gate's log.
_READ = (*(kind.singular for kind in LISTED_WORKLOADS), "persistentvolumeclaim", "service")


class KubeTarget(Explainer):
    """Explains why a pod waits for a `kube:` target."""

    def __init__(self, cluster: Cluster, pod: Pod, target: Target) -> None:
        super().__init__(cluster, pod)
        self._target = target
        self._spec = spec = Spec.from_target(target)
        self._namespace = spec.namespace or self._pod.namespace
        self._kind = built_in(spec.kind)
        self._criterion = self._kind and spec.judged_by(self._kind)

    def blockers(self, *, waits: bool) -> Blockers:
        """Return what the objects show. `waits` is True if the gate has reported a cause."""
        cluster, spec, namespace, waiter = (
            self._cluster,
            self._spec,
            self._namespace,
            self._workload,
        )
        if (objects := self._objects()) is None:
            return []
        if not self._kind and not objects:
            kind, _, group = split_kind(spec.kind)
            owned = operators.owned_by(cluster, Reference(group, kind, namespace, spec.name))
            return cluster.down_among(owned)
        if not self._kind:
            down = [] if self._is_ready() else objects
            return [found for item in down for found in operators.blockers(cluster, item, spec)]
        if spec.name and not objects:
            return [services.no_object(cluster, self._kind.name, namespace, spec.name, waiter)]
        if self._criterion is Criterion.ENDPOINTS:
            place = Place(spec.name, namespace)
            found = services.blockers(cluster, waiter, place.host)
            # With `#min=`, one ready pod is not enough.
            return found or (cluster.down_behind(service_of(place, cluster.stack)) if waits else [])
        is_plain = self._criterion is Criterion.RULES and not (spec.min_ready or spec.same_node)
        if not waits and not is_plain:
            return []
        if self._kind.name == "persistentvolumeclaim":
            return [
                cause
                for claim in only(Claim, objects)
                if (cause := unbound(cluster, claim, waiter))
            ]
        return cluster.down_among(only(Workload, objects))

    def _objects(self) -> list[Object] | None:
        """Return the objects that the target names or selects, or None if they are unknown."""
        cluster, spec, kind, namespace = self._cluster, self._spec, self._kind, self._namespace
        is_read = kind.name in _READ if kind else not spec.exists
        if not is_read or spec.absent or spec.all_namespaces:
            return None
        if not cluster.requests.can_read(namespace):
            return None
        selector, names = f"--selector={spec.selector}", [spec.name]
        if not kind and spec.name:
            return cluster.resources(spec.kind, namespace, spec.name)
        if not kind:
            items = cluster.requests.find(spec.kind, namespace, selector)
            return [item.with_default_namespace(namespace) for item in items or ()]
        if not spec.name:
            items = cluster.requests.get(kind.plural, namespace, selector)
            names = [item.name for item in items]
        known = cluster.stack.pods if kind.name == "pod" else cluster.stack.objects
        same = (item for item in known if item.kind.lower() == kind.name)
        return [item for item in same if item.namespace == namespace and item.name in names]

    def _is_ready(self) -> bool:
        """Return True if the objects would open the gate now."""
        cluster, spec, objects = self._cluster, self._spec, self._objects()
        if not objects or spec.same_node:
            return False
        if self._criterion is Criterion.ENDPOINTS:
            pods = cluster.ready_at(self._pod, Place(spec.name, self._namespace).host)
            return sum(cluster.is_ready(pod) for pod in pods) >= (spec.min_ready or 1)
        count = sum(spec.exists or operators.verdict_on(item, spec).ready for item in objects)
        return count >= spec.needed(len(objects))

    def explain(self, cause: str) -> Diagnosis:
        """Return what the gate's cause means, if the objects show no reason for it."""
        cluster, spec, name = self._cluster, self._spec, described(self._target)
        if cause == Cause.FORBIDDEN:
            sentence = f"no role lets the service account {self._pod.account} read {name}"
            role = f"kubectl {rbac_command(self._pod, self._target, cluster.stack)}"
            advice = (
                "correct a binding that names the wrong account, or else apply the output of "
                f"{role} ({ASK_AGAIN})"
            )
            return self._lacks(Trouble.PERMISSION, sentence, "get rolebindings -o wide", advice)
        if cause not in OF_OBJECTS:
            sentence = f"{self._name} cannot read {name} from the API server"
            return self._cause(Trouble.DEPENDENCY, sentence, command=f"precheck causes {cause}")
        if self._is_ready():
            return self._just_ready(name)
        resource = self._workload.reference
        if spec.name:
            resource = reference_to(spec.kind, self._namespace, spec.name)
        selector = spec.selector and f"-l {shlex.quote(spec.selector)}"
        describe = f"describe {spec.kind} {spec.name or selector}".strip()
        if cause != Cause.MISSING_OBJECT:
            state = "has failed" if cause == Cause.FAILED else "is not ready"
            sentence = f"{name} {'still exists' if spec.absent else state}"
            if cause == Cause.TOO_FEW:
                sentence = f"{self._name} needs more of {name} than are ready"
            command = cluster.command(self._namespace, describe)
            return Diagnosis(Trouble.DEPENDENCY, sentence, (resource,), command)
        if spec.keys:
            # The search does not look this object up. The gate's quoted line shows which it is.
            sentence = f"{name} is missing, or has no key {listed(spec.keys, 'or')}"
            return self._lacks(Trouble.MISSING, sentence, describe, "then add it", resource)
        if cluster.requests.lacks_kind(spec.kind, self._namespace):
            sentence = f"the cluster does not have the kind {spec.kind}"
            advice, command = "then install its operator", cluster.command("", "get crd")
            return Diagnosis(
                Trouble.MISSING, sentence, (), command, advice, missing_in=self._namespace
            )
        if spec.name:
            return missing(cluster, resource, self._workload)
        words = f"get {spec.kind} --show-labels"
        edit = self._edit("then create it, or correct the selector")
        return self._lacks(Trouble.SELECTOR, f"there is no {name}", words, edit)

    def _lacks(
        self,
        kind: Trouble,
        sentence: str,
        words: str,
        advice: str | Edit,
        about: Reference | None = None,
    ) -> Diagnosis:
        """Return the cause that the target's namespace lacks an object."""
        objects, command = (
            (about or self._workload.reference,),
            self._cluster.command(self._namespace, words),
        )
        return Diagnosis(kind, sentence, objects, command, advice, missing_in=self._namespace)
