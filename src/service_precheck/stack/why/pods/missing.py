"""Recognize missing objects in the messages of Kubernetes, so that nobody has to read Secrets."""

import re
from dataclasses import replace

from service_precheck.kubernetes.kinds import built_in, split_kind
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.api.sources import SourceKind
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Edit
from service_precheck.stack.why.fetching.cluster import Cluster

_WORDS = {"persistentvolumeclaim": "PVC", "serviceaccount": "service account"}
_NOT_FOUND = re.compile(
    r"(configmap|persistentvolumeclaim|priorityclass|runtimeclass|secret|serviceaccount) "
    r'(?:"|with name )([^"\s]+)(?:" not| was) found',
    re.IGNORECASE,
)
_NO_KEY = re.compile(r"couldn't find key (\S+) in (Secret|ConfigMap) [\w-]+/([\w.-]+)")
_NO_ITEM = re.compile(r'volume "([\w-]+)" : .*references non-existent (secret|config) key: (\S+)')


def reference_to(kind: str, namespace: str, name: str) -> Reference:
    """Return the reference for a kind in any spelling that kubectl accepts."""
    if known := built_in(kind):
        return Reference(known.group, known.name, namespace, name)
    word, _, group = split_kind(kind.lower())
    return Reference(group, word, namespace, name)


def missing(cluster: Cluster, resource: Reference, user: Workload) -> Diagnosis:
    """Return the cause that an object does not exist which a workload needs."""
    kind = plural = resource.full_kind
    if known := built_in(kind):
        kind, plural = known.name, known.plural
    command = cluster.command(resource.namespace, f"get {plural}")
    advice = Edit("then create it, or correct its name", user)
    sentence = f"there is no {_WORDS.get(kind, kind)} {cluster.called(resource)}"
    namespace = resource.namespace or user.namespace
    cause = Diagnosis(CauseKind.MISSING, sentence, (resource,), command, advice)
    return replace(cause, missing_in=namespace, products=(resource,), reason=Reason.MISSING)


def missing_in_message(cluster: Cluster, message: str, user: Workload) -> Diagnosis | None:
    """Return the cause if a message of Kubernetes names a missing object or key."""
    if found := _NOT_FOUND.search(message):
        kind, name = found.groups()
        return missing(cluster, reference_to(kind, user.namespace, name), user)
    if found := _NO_KEY.search(message):
        key, kind, name = found.groups()
        return _missing_key(cluster, reference_to(kind, user.namespace, name), key, user)
    return None


def missing_for_volume(cluster: Cluster, message: str, pod: Pod) -> Diagnosis | None:
    """Like `missing_in_message`. For a missing key, the kubelet names only the volume."""
    user = cluster.stack.owner(pod)
    if found := _NO_ITEM.search(message):
        volume, word, key = found.groups()
        kind = SourceKind.SECRET if word == "secret" else SourceKind.CONFIG_MAP
        names = {source.name for source in pod.pod.volume(volume).sources if source.kind is kind}
        if len(names) == 1:
            return _missing_key(cluster, reference_to(kind, pod.namespace, names.pop()), key, user)
        sentence = f"a {kind} in the volume {volume} of {cluster.called(user)} has no key {key}"
        advice = Edit("then add the key, or correct its name", user)
        cause = Diagnosis(
            CauseKind.MISSING, sentence, (user.reference,), cluster.describe_command(pod), advice
        )
        return cause.with_reason(Reason.MISSING)
    return missing_in_message(cluster, message, user)


def _missing_key(cluster: Cluster, resource: Reference, key: str, user: Workload) -> Diagnosis:
    namespace = resource.namespace
    sentence = f"the {resource.kind} {cluster.called(resource)} has no key {key}"
    command = cluster.command(namespace, f"describe {resource.kind}s {resource.name}")
    advice = Edit("then add the key, or correct its name", user)
    cause = Diagnosis(CauseKind.MISSING, sentence, (resource,), command, advice)
    return replace(cause, missing_in=namespace, products=(resource,), reason=Reason.MISSING)
