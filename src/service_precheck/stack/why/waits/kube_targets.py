"""Find out what is in the way of a `kube:` target, from the objects of the cluster."""

import shlex
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.core.text import listed
from service_precheck.kubernetes.kinds import Kind, built_in
from service_precheck.protocols.kube.options import Criterion, Spec
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.names.hosts import Place, service_of
from service_precheck.stack.model.needs.roles import rbac_command
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.pods import Claim
from service_precheck.stack.model.objects.workload_kinds import workload_kind_named
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Edit, is_job
from service_precheck.stack.why.answer.words import described
from service_precheck.stack.why.clients.waiter import LiveWaiter
from service_precheck.stack.why.fetching.requests import LISTED_WORKLOADS, only
from service_precheck.stack.why.pods.claims import unbound
from service_precheck.stack.why.pods.explainer import ASK_AGAIN
from service_precheck.stack.why.pods.missing import missing, reference_to
from service_precheck.stack.why.producers import operators
from service_precheck.stack.why.producers.hooks import pending_hook
from service_precheck.stack.why.traffic import services
from service_precheck.stack.why.traffic.missing import may_be_pending_hook, no_object
from service_precheck.targets.target import Target

# With these causes, a gate has read the objects of its target.
OF_OBJECTS = (Cause.FAILED, Cause.MISSING_OBJECT, Cause.NOT_READY, Cause.TOO_FEW, Cause.LOST)
# The search reads these kinds. For other built-in kinds, it has only the gate's log.
_READ = (*(kind.name.lower() for kind in LISTED_WORKLOADS), "persistentvolumeclaim", "service")


class KubeTarget:
    """Explains why a container waits for a `kube:` target."""

    def __init__(self, waiter: LiveWaiter, target: Target) -> None:
        self._waiter = waiter
        self._cluster = waiter.cluster
        self._target = target
        self._name = described(target)
        self._spec = Spec(target)
        self._namespace = self._spec.namespace or waiter.pod.namespace
        self._kind = self._known_kind()

    def _known_kind(self) -> Kind | None:
        """Return a built-in kind, or a custom kind of workloads that the stack contains."""
        traits = workload_kind_named(self._spec.kind)
        if traits is None or not traits.is_custom:
            return built_in(self._spec.kind)
        if not self._cluster.requests.has_listed(traits, self._namespace):
            return None
        return Kind(traits.name.lower(), traits.plural, traits.group, "")

    @property
    def is_service(self) -> bool:
        """True if the target needs a ready pod behind a Service."""
        if self._kind is None:
            return False
        return self._spec.judged_by(self._kind) is Criterion.ENDPOINTS

    @property
    def _place(self) -> Place:
        return Place(self._spec.name, self._namespace)

    def blockers(self, *, waits: bool) -> Blockers:
        """Return what the objects show. `waits` is True if the gate has reported a cause."""
        objects = self._objects()
        if objects is None:
            return []
        if self._kind is None:
            return self._custom_blockers(objects)
        if self._spec.name and not objects:
            wanted = Reference(self._kind.group, self._kind.name, self._namespace, self._spec.name)
            return [self._absence(wanted)]
        if self.is_service:
            return self._service_blockers(waits=waits)
        if waits or self._needs_all_ready(self._kind):
            return self._unready(objects)
        return []

    def _absence(self, wanted: Reference) -> Diagnosis:
        cluster, pod = self._cluster, self._waiter.pod
        if is_job(wanted) and wanted.namespace == pod.namespace:
            hook = pending_hook(cluster, pod, f"the job {cluster.called(wanted)}")
            if hook and may_be_pending_hook(cluster, wanted):
                return hook
        return no_object(cluster, wanted, self._waiter.workload)

    def _needs_all_ready(self, kind: Kind) -> bool:
        if self._spec.min_ready or self._spec.same_node:
            return False
        return self._spec.judged_by(kind) is Criterion.RULES

    def _unready(self, objects: list[Object]) -> Blockers:
        found = self._cluster.down_among(only(Workload, objects))
        for claim in only(Claim, objects):
            cause = unbound(self._cluster, claim, self._waiter.workload)
            if cause:
                found.append(cause)
        return found

    def _service_blockers(self, *, waits: bool) -> Blockers:
        found = services.blockers(self._cluster, self._waiter.workload, self._place.host)
        if found or not waits:
            return found
        # With `#min=`, one ready pod is not enough.
        return self._cluster.down_behind(service_of(self._place, self._cluster.stack))

    def _custom_blockers(self, objects: list[Object]) -> Blockers:
        if not objects:
            # The user may be unable to read the object, but its workloads still name it.
            owner = reference_to(self._spec.kind, self._namespace, self._spec.name)
            return self._cluster.down_among(operators.owned_by(self._cluster, owner))
        if self._is_ready():
            return []
        found: Blockers = []
        for resource in objects:
            found += operators.blockers(self._cluster, resource, self._spec)
        return found

    def _objects(self) -> list[Object] | None:
        """Return the objects that the target names or selects, or None if they are unknown."""
        if not self._is_followed():
            return None
        if not self._cluster.requests.can_read(self._namespace):
            return None
        if self._kind is None:
            return self._custom_objects()
        return self._objects_in_stack(self._kind)

    def _is_followed(self) -> bool:
        if self._spec.absent or self._spec.all_namespaces:
            return False
        if self._kind is None:
            return not self._spec.exists
        return self._kind.name in _READ

    def _custom_objects(self) -> list[Object]:
        spec, namespace = self._spec, self._namespace
        if spec.name:
            return only(Object, [self._cluster.requests.named(spec.kind, namespace, spec.name)])
        selected = self._cluster.requests.find(spec.kind, namespace, labels=spec.selector)
        if selected is None:
            return []
        return [resource.with_default_namespace(namespace) for resource in selected]

    def _objects_in_stack(self, kind: Kind) -> list[Object]:
        if self._spec.name:
            references = [Reference(kind.group, kind.name, self._namespace, self._spec.name)]
        else:
            plural = f"{kind.plural}.{kind.group}".removesuffix(".")
            selected = self._cluster.requests.get(
                plural, self._namespace, labels=self._spec.selector
            )
            references = [resource.reference for resource in selected]
        return list(filter(None, map(self._cluster.stack.get, references)))

    def _is_ready(self) -> bool:
        """Return True if the objects would open the gate now."""
        spec = self._spec
        objects = self._objects()
        if not objects or spec.same_node:
            return False
        if self.is_service:
            pods = self._cluster.ready_at(self._waiter.pod, self._place.host)
            stable = list(filter(self._cluster.is_ready, pods))
            return len(stable) >= (spec.min_ready or 1)
        ready = objects
        if not spec.exists:
            ready = [item for item in objects if operators.verdict_on(item, spec).ready]
        return len(ready) >= spec.needed(len(objects))

    def explain(self, cause: Cause) -> Diagnosis:
        """Return what the gate's cause means, if the objects show no reason for it."""
        if cause is Cause.FORBIDDEN:
            return self._forbidden()
        if cause not in OF_OBJECTS:
            sentence = f"{self._waiter.name} cannot read {self._name} from the API server"
            return self._waiter.blame(
                CauseKind.DEPENDENCY, sentence, f"precheck help {cause} --in pod"
            )
        if self._is_ready():
            return self._waiter.just_ready(self._name)
        if cause is Cause.MISSING_OBJECT:
            return self._missing()
        return Diagnosis(CauseKind.DEPENDENCY, self._state(cause), (self._blamed,), self._describe)

    def _state(self, cause: Cause) -> str:
        if cause is Cause.TOO_FEW:
            return f"{self._waiter.name} needs more ready instances of {self._name}"
        if self._spec.absent:
            return f"{self._name} still exists"
        if cause is Cause.FAILED:
            return f"{self._name} has failed"
        return f"{self._name} is not ready"

    def _forbidden(self) -> Diagnosis:
        pod = self._waiter.pod
        sentence = f"no role lets the service account {pod.account} read {self._name}"
        command = self._cluster.command(self._namespace, "get rolebindings -o wide")
        advice = (
            "if a RoleBinding names the wrong account, correct it; otherwise apply the output of "
            f"kubectl {rbac_command(pod, self._target, self._cluster.stack)} ({ASK_AGAIN})"
        )
        cause = self._waiter.blame(CauseKind.PERMISSION, sentence, command, advice)
        return replace(cause, missing_in=self._namespace)

    def _missing(self) -> Diagnosis:
        cluster, spec, waiter = self._cluster, self._spec, self._waiter
        if spec.keys:
            # The search does not look this object up. The gate's quoted line shows which it is.
            sentence = f"{self._name} is missing, or has no key {listed(spec.keys, 'or')}"
            objects = (self._blamed,)
            cause = Diagnosis(CauseKind.MISSING, sentence, objects, self._describe, "then add it")
            cause = replace(cause, products=objects)
        elif cluster.requests.lacks_kind(spec.kind, self._namespace):
            sentence = f"the cluster has no CRD for {spec.kind}"
            command = cluster.command("", "get crd")
            cause = Diagnosis(CauseKind.MISSING, sentence, (), command, "then install its operator")
        elif spec.name:
            return missing(cluster, self._blamed, waiter.workload)
        else:
            command = cluster.command(self._namespace, f"get {spec.kind} --show-labels")
            advice = Edit("then create it, or correct the selector", waiter.workload)
            cause = waiter.blame(CauseKind.SELECTOR, f"there is no {self._name}", command, advice)
        return replace(cause, missing_in=self._namespace)

    @property
    def _blamed(self) -> Reference:
        """The object that the target names. For a selector, it is the waiting workload."""
        if self._spec.name:
            return reference_to(self._spec.kind, self._namespace, self._spec.name)
        return self._waiter.workload.reference

    @property
    def _describe(self) -> str:
        """The command that shows the target's objects."""
        words = f"describe {self._spec.kind}"
        if self._spec.name:
            words += f" {self._spec.name}"
        elif self._spec.selector:
            words += f" -l {shlex.quote(self._spec.selector)}"
        return self._cluster.command(self._namespace, words)
