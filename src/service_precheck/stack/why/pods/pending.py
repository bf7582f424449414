"""Find out why a pod's containers cannot start or do not count, from the messages of Kubernetes.

These messages name missing Secrets, storage classes and so on. So nobody needs the permission to
read such objects.
"""

import re
from dataclasses import replace

from service_precheck.kubernetes.discovery import split_kind
from service_precheck.kubernetes.kinds import built_in
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.api.sources import Volume
from service_precheck.stack.model.objects.claims import Claim
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import as_selector
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Edit, Step, Subject, editable
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import duration, listed
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import LiveContainer, containers_of

from .explainer import STUCK, Explainer

_WORDS = {"persistentvolumeclaim": "claim", "serviceaccount": "service account"}
_NOT_FOUND = re.compile(
    r"(configmap|persistentvolumeclaim|priorityclass|runtimeclass|secret|serviceaccount) "
    r'(?:"([^"]+)" not|with name (\S+) was) found',
    re.IGNORECASE,
)
_NO_KEY = re.compile(r"couldn't find key (\S+) in (Secret|ConfigMap) [\w-]+/([\w.-]+)")
# A node for which the scheduler gives one of these reasons may have the right labels.
_NOT_LABELS = re.compile(r"unschedulable|free ports|pod affinity|anti-affinity|topology|[vV]olume")
_IMAGE_REASONS = ("ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName")
_VOLUME_REASONS = ("FailedMount", "FailedAttachVolume", "FailedMapVolume")
# A busy kubelet reports these problems, and solves them on its own.
_PASSING = re.compile(r"failed to sync \w+ cache|no relationship found|not registered")
_RELEASED = "is Released and its data belongs to this claim, remove its claimRef; otherwise"


def reference_to(kind: str, namespace: str, name: str) -> Reference:
    """Return the reference for a kind in any spelling that kubectl accepts."""
    if known := built_in(kind):
        return Reference(known.group, known.name, namespace, name)
    word, _, group = split_kind(kind.lower())
    return Reference(group, word, namespace, name)


def missing(cluster: Cluster, resource: Reference, user: Workload) -> Diagnosis:
    """Return the cause that an object does not exist which a workload needs."""
    known = built_in(resource.full_kind)
    kind = known.name if known else resource.full_kind
    command = cluster.command(resource.namespace, f"get {known.plural if known else kind}")
    advice = Edit("then create it, or correct its name", user)
    sentence = f"there is no {_WORDS.get(kind, kind)} {cluster.called(resource)}"
    namespace = resource.namespace or user.namespace
    return Diagnosis(Trouble.MISSING, sentence, (resource,), command, advice, missing_in=namespace)


def _missing_in(cluster: Cluster, message: str, user: Workload) -> Diagnosis | None:
    """Return the cause if a message of Kubernetes names a missing object or key."""
    namespace = user.namespace
    if found := _NOT_FOUND.search(message):
        return missing(cluster, reference_to(found[1], namespace, found[2] or found[3]), user)
    if found := _NO_KEY.search(message):
        key, kind, name = found.groups()
        resource = reference_to(kind, namespace, name)
        sentence = f"the {kind.lower()} {cluster.called(resource)} has no key {key}"
        command = cluster.command(namespace, f"describe {kind.lower()}s {name}")
        advice = Edit("then add the key, or correct it", user)
        return Diagnosis(
            Trouble.MISSING, sentence, (resource,), command, advice, missing_in=namespace
        )
    return None


def rejected(cluster: Cluster, workload: Workload, message: str, time: float) -> Step:
    """Return the step for a workload whose pods the API server has refused, last at `time`."""
    namespace = workload.namespace
    # Leave out the name of the pod that does not exist.
    message = message.rpartition("is forbidden: ")[2]
    sentence = f"Kubernetes refuses to create the pods of {cluster.called(workload)}"
    culprit = workload.reference
    words = f"get {workload} -o yaml"
    advice: Advice = Edit("then correct the template", workload)
    if found := re.search(r"(exceeded|failed) quota: ([\w.-]+)", message):
        quota, problem = (
            reference_to("ResourceQuota", namespace, found[2]),
            "requires requests or limits",
        )
        if found[1] == "exceeded":
            short = listed(re.findall(r"([\w./-]+)=", message.partition("limited: ")[2]))
            culprit, problem = quota, f"is too small for more pods{short and f' ({short})'}"
        sentence = f"the quota {cluster.called(quota)} {problem}"
        words = f"describe resourcequota {quota.name}"
        advice = f"then change the quota, or the resources of {editable(workload)}"
    command = cluster.command(namespace, words)
    cause = Diagnosis(Trouble.REJECTED, sentence, (culprit,), command, advice)
    cause = _missing_in(cluster, message, workload) or cause
    if restart := cluster.restart_command(workload):
        # The pauses between attempts grow to 16 min, and the old refusal stays until the next one.
        cause = replace(cause, advice=cause.advice + f"; after a fix, {restart} retries at once")
    age = f" (last reported {cluster.since(time)} ago)" if time else ""
    return Step(Subject(workload), f"cannot create a pod{age}", cause, (message,))


def unbound(cluster: Cluster, claim: Claim, user: Workload) -> Diagnosis | None:
    """Return why a claim is not bound. Return None if it is, or waits for its pod."""
    if claim.is_bound:
        return None
    events = cluster.events(claim, "involvedObject.kind=PersistentVolumeClaim")
    # A provisioner that fails keeps reporting that it is at work, too.
    last = min(events, key=lambda event: "Failed" not in event.reason, default=None)
    reason, message = (last.reason, last.message) if last else ("", "")
    if reason in ("WaitForFirstConsumer", "WaitForPodScheduled"):
        return None
    sentence = f"the claim {cluster.called(claim)} has no volume"
    command = cluster.command(claim.namespace, f"describe pvc {claim.name}")
    cause = Diagnosis(
        Trouble.STORAGE, sentence, (claim.reference,), command, quotes=(message,) if last else ()
    )
    if found := re.search(r'storageclass\S* "([^"]+)" not found', message):
        return replace(
            cause,
            sentence=f'there is no storage class "{found[1]}"',
            command=cluster.command("", "get storageclass"),
            advice=_edit_claim(cluster, claim, "then create it, or correct storageClassName"),
            missing_in=claim.namespace,
        )
    if found := re.search(r'volume "([\w.-]+)" already bound to a different claim', message):
        sentence = f"the volume {found[1]} is reserved for another claim, which may no longer exist"
        command = cluster.command("", f"get pv {found[1]}")
        edit = _edit_claim(cluster, claim, f"if it {_RELEASED} correct volumeName")
        return replace(cause, sentence=sentence, command=command, advice=edit)
    if "Failed" not in reason and cluster.now - claim.created < STUCK:
        sentence = f"{cluster.called(user)} waits for a new volume"
        return replace(cause, kind=Trouble.STARTING, sentence=sentence, objects=())
    if "no storage class" in message:
        command = cluster.command("", "get pv")
        advice = f"if a volume {_RELEASED} create a matching volume or a default storage class"
        return replace(cause, command=command, advice=advice, missing_in=claim.namespace)
    return cause


def _edit_claim(cluster: Cluster, claim: Claim, action: str) -> Edit:
    """Return advice to change the object whose manifest contains the spec of a claim."""
    for workload in cluster.stack.workloads:
        templates = workload.spec.volume_claim_templates
        stems = (f"{template.metadata.name}-{workload.name}" for template in templates)
        if workload.namespace == claim.namespace and claim.name.rpartition("-")[0] in stems:
            return Edit(action, workload, " (create it and its claims again)")
    return Edit(action, claim, " (create it again)")


def _avoids_others(workload: Workload) -> bool:
    rules = workload.pod.affinity.pod_anti_affinity
    return bool(rules.required_during_scheduling_ignored_during_execution)


class PendingPod(Explainer):
    """Explains why a pod has no node, cannot get its containers, or is down as a whole."""

    def unscheduled(self) -> list[Step]:
        """Explain why the pod has no node."""
        pod, age = self._pod, self._cluster.now - self._pod.created
        if steps := [step for volume in pod.pod.volumes if (step := self._claim(volume))]:
            return steps
        message = pod.condition("PodScheduled").message
        message = re.split(r" (?:preemption:|no new claims to deallocate)", message)[0]
        if gates := [gate.name for gate in pod.pod.scheduling_gates]:
            sentence = f"the scheduling gate {gates[0]} holds back {self._name}"
            cause = self._cause(Trouble.SCHEDULING, sentence)
        elif not message:
            sentence = f"{self._name} waits for the scheduler {pod.pod.scheduler_name}"
            cause = self._cause(Trouble.STARTING if age < 10 else Trouble.SCHEDULING, sentence)
        elif age < 5 * STUCK and self._cluster.events(pod, "reason=TriggeredScaleUp"):
            cause = self._cause(Trouble.STARTING, f"{self._name} waits for a new node")
        # The scheduler lists the reasons of all nodes. A shortage is the cause on those that passed
        # its other checks.
        elif resources := re.findall(r"Insufficient ([\w./-]*\w)", message):
            cause = self._shortage(list(dict.fromkeys(resources)), message)
        else:
            cause = self._anti_affinity(message) or self._no_node(message)
        return [self._step("has no node", cause, message)]

    def _anti_affinity(self, message: str) -> Diagnosis | None:
        """Return the cause if the pod avoids other pods, or its old siblings avoid it."""
        workload, is_set = self._workload, self._workload.traits.numbers_pods
        old = sorted(
            pod.name for pod in self._cluster.current_pods(workload) if _avoids_others(pod)
        )
        make_room = self._edit("then raise maxUnavailable", ", so that an old pod makes room")
        advice: Advice
        if "match pod anti-affinity" in message:
            which = "suitable node" if message.count("node(s)") > 1 else "node"
            sentence = f"the pod anti-affinity of {self._name} rules out every {which}"
            rest = " and delete its old pods" if is_set else ""
            advice = self._edit("then add a node, or make podAntiAffinity preferred", rest)
            is_complete = self._cluster.count_ready(workload) >= workload.replicas
            if is_complete and workload.traits.has_replica_sets:
                advice = make_room
        elif "existing pods anti-affinity" in message and old and not _avoids_others(workload):
            problem = "still require anti-affinity, which keeps the new one out"
            sentence = f"the old pods of {self._name} {problem}"
            delete = f"then delete {listed(old)}{' one at a time' if len(old) > 1 else ''}"
            reason = f"because the rollout waits for {self._pod.name}"
            advice = f"{delete}, {reason}" if is_set else make_room
        else:
            return None
        return self._cause(Trouble.SCHEDULING, sentence, advice, self._kubectl("get pods -o wide"))

    def _no_node(self, message: str) -> Diagnosis:
        sentence = f"no node fits {self._name}"
        labels = as_selector(self._pod.pod.node_selector)
        if not labels or "affinity/selector" not in message or _NOT_LABELS.search(message):
            return self._cause(Trouble.SCHEDULING, sentence)
        sentence += f", which needs {labels}"
        # The scheduler checks taints before labels, so a tainted node may have the right labels.
        advice = self._edit(f"then correct nodeSelector{' or tolerations' * ('taint' in message)}")
        command = self._cluster.command("", "get nodes --show-labels")
        return self._cause(Trouble.SCHEDULING, sentence, advice, command, (message, labels))

    def _shortage(self, resources: list[str], message: str) -> Diagnosis:
        requests = [item.spec.resources.requests for item in containers_of(self._pod)]
        amounts = [
            amount if len(resources) == 1 else f"{amount} {name}"
            for name in resources
            if (amount := " + ".join(str(own[name]) for own in requests if name in own))
        ]
        which = "suitable node" if "node(s)" in message else "node"
        sentence = f"no {which} has enough {listed(resources)} for {self._name}"
        sentence += f", which requests {listed(amounts)}" if amounts else ""
        plural = "s" * (len(resources) > 1)
        advice = self._edit(f"then lower the request{plural}", ", or add a node")
        return self._cause(Trouble.SCHEDULING, sentence, advice, evidence=(message, *amounts))

    def _claim(self, volume: Volume) -> Step | None:
        cluster, namespace = self._cluster, self._pod.namespace
        name = volume.persistent_volume_claim.claim_name
        if volume.ephemeral:
            name = f"{self._pod.name}-{volume.name}"
        if not name:
            return None
        claim = cluster.stack.named("persistentvolumeclaim", namespace, name)
        if not isinstance(claim, Claim):
            absent = reference_to("PersistentVolumeClaim", namespace, name)
            words = "has no node, because its claim does not exist"
            return self._step(words, missing(cluster, absent, self._workload))
        words = f"has no node, because its claim {name} is not bound"
        cause = unbound(cluster, claim, self._workload)
        return self._step(words, cause, *cause.quotes) if cause else None

    def not_created(self, container: LiveContainer) -> Step:
        """Explain why the kubelet has failed to create a container."""
        reason, message = container.waiting.reason, container.waiting.message
        words, image = f"cannot start{container.which}", container.image
        advice: Advice = self._edit("then correct the image or imagePullSecrets")
        if reason in _IMAGE_REASONS:
            message = self._event("Failed", start=f'Failed to pull image "{image}"') or message
            if "dial tcp" in message:
                action = "then check the node's access to the registry, or correct the image"
                advice = self._edit(action)
            cause = self._cause(Trouble.IMAGE, f"the image {image} cannot be pulled", advice)
            # Each layer of the container runtime repeats the image before it adds its own words.
            return self._step(words, cause, message.rpartition('": ')[2])
        if found := _missing_in(self._cluster, message, self._workload):
            return self._step(words, found, message)
        sentence = f"the kubelet cannot create a container of {self._name}"
        advice = f"then correct {editable(self._workload)}"
        if "runAsNonRoot" in message:
            sentence = f"{self._name} must not run as root, but its image names no other user ID"
            advice = self._edit("then set runAsUser")
        quotes = container.quoted([message.partition(" (pod: ")[0]])
        cause = self._cause(Trouble.CONTAINER, sentence, advice, evidence=(image, *quotes))
        return self._step(words, cause, *quotes)

    def not_set_up(self) -> list[Step]:
        """Explain why the kubelet has not begun with the pod's containers."""
        cluster, pod = self._cluster, self._pod
        # Once the pod has its volumes and its network, the warnings about them are history.
        if not pod.condition("PodReadyToStartContainers").is_true:
            if found := self._volumes():
                return found
            if message := self._event("FailedCreatePodSandBox", "NetworkNotReady"):
                sentence = f"the kubelet cannot set up the pod of {self._name}"
                return [
                    self._step("cannot start", self._cause(Trouble.CONTAINER, sentence), message)
                ]
        # The time without a node and the time in its init containers do not count.
        arrived = max(pod.created, pod.condition("PodScheduled").last_transition_time)
        begun = max([arrived, *(item.ended for item in containers_of(pod) if item.has_succeeded)])
        cause, doing = self._starting(), "getting its image and its volumes"
        if cluster.now - begun > 5 * STUCK:
            cause = self._cause(Trouble.UNKNOWN, f"the kubelet has still not started {self._name}")
        if begun > arrived:
            doing = "waiting for its next container to start"
        return [self._step(f"has been {doing} for {cluster.since(begun)}", cause)]

    def _volumes(self) -> list[Step]:
        """Return a step for each object that a volume lacks, or for its other problem."""
        cluster = self._cluster
        events = [event for event in cluster.events(self._pod) if event.reason in _VOLUME_REASONS]
        if not (events := [event for event in events if not _PASSING.search(event.message)]):
            return []
        steps: dict[Diagnosis, Step] = {}
        # The kubelet tries each volume every two minutes. An older warning is about a problem that
        # is gone.
        for event in (event for event in events if event.time > events[0].time - 150):
            if cause := _missing_in(cluster, event.message, self._workload):
                steps.setdefault(cause, self._step("cannot start", cause, event.message))
        other = self._cause(Trouble.STORAGE, f"a volume of {self._name} cannot be mounted")
        if cluster.now - self._pod.created < 15:
            # A first attempt often fails, and the kubelet retries within seconds.
            other = self._starting()
        return [*steps.values()] or [self._step("cannot start", other, events[0].message)]

    def other(self) -> Step:
        """Explain why the pod is not ready, although none of its containers has a problem."""
        cluster, pod = self._cluster, self._pod
        if pod.metadata.deletion_timestamp:
            return self._deleted()
        if pod.state.phase == "Failed" or pod.was_stopped:
            reasons = pod.state.reason, pod.state.message
            cause = self._cause(Trouble.NODE, f"the kubelet has stopped a pod of {self._name}")
            return self._step("has failed", cause, ": ".join(filter(None, reasons)))
        for gate in pod.pod.readiness_gates:
            name = gate.condition_type
            if not pod.condition(name).is_true:
                cause = self._cause(
                    Trouble.PROBE, f"{self._name} waits for its readiness gate {name}"
                )
                return self._step("is not ready", cause, pod.condition(name).message)
        if cluster.now - pod.condition("Ready").last_transition_time < 10:
            return self._step("is about to become ready", self._starting())
        sentence = f"the node {pod.node} does not report its pods"
        command = cluster.command("", f"describe node {pod.node}")
        cause = Diagnosis(Trouble.NODE, sentence, (reference_to("Node", "", pod.node),), command)
        return self._step("is not ready", cause, self._event("NodeNotReady"))

    def _deleted(self) -> Step:
        pod, left = self._pod, self._pod.metadata.deletion_timestamp - self._cluster.now
        finalizers = list(pod.metadata.finalizers)
        reason = f"finalizers: {finalizers}" if finalizers else ""
        kind, state = Trouble.STARTING, "is about to end"
        if left >= 1:
            state = f"may take {duration(left)} more to end"
        elif left < -10:
            kind, state = Trouble.NODE, f"should have ended {duration(-left)} ago"
            reason = reason or f"the kubelet of {pod.node} has not confirmed its end"
        cause = self._cause(kind, f"the old pod {self._cluster.called(pod)} has not ended yet")
        return self._step(f"is being deleted, and {state}", cause, reason)
