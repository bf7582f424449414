"""Find out why a pod's containers cannot start or do not count, from the messages of Kubernetes.

These messages name missing Secrets, storage classes and so on. So nobody needs the permission to
read such objects.
"""

import re
from dataclasses import replace

from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.objects import Object, Workload, as_selector

from .answer import Advice, Diagnosis, Edit, Kind, Step, Subject, duration, editable, listed, named
from .cluster import Cluster
from .explainer import STUCK, Explainer
from .pods import Container, created, time_of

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


def missing(cluster: Cluster, resource: Object, user: Workload) -> Diagnosis:
    """Return the cause that an object does not exist which a workload needs."""
    known = built_in(resource.kind)
    kind = known.name if known else resource.kind.lower()
    command = cluster.command(resource.namespace, f"get {known.plural if known else kind}")
    advice = Edit("then create it, or correct its name", user)
    sentence = f"there is no {_WORDS.get(kind, kind)} {cluster.called(resource)}"
    namespace = resource.namespace or user.namespace
    return Diagnosis(Kind.MISSING, sentence, (resource,), command, advice, missing_in=namespace)


def _missing_in(cluster: Cluster, message: str, user: Workload) -> Diagnosis | None:
    """Return the cause if a message of Kubernetes names a missing object or key."""
    namespace = user.namespace
    if found := _NOT_FOUND.search(message):
        return missing(cluster, named(found[1], namespace, found[2] or found[3]), user)
    if found := _NO_KEY.search(message):
        key, kind, name = found.groups()
        resource = named(kind, namespace, name)
        sentence = f"the {kind.lower()} {cluster.called(resource)} has no key {key}"
        command = cluster.command(namespace, f"describe {kind.lower()}s {name}")
        advice = Edit("then add the key, or correct it", user)
        return Diagnosis(Kind.MISSING, sentence, (resource,), command, advice, missing_in=namespace)
    return None


def rejected(cluster: Cluster, subject: Subject, message: str, time: float) -> Step:
    """Return the step for a workload whose pods the API server has refused, last at `time`."""
    workload, namespace = subject.workload, subject.workload.namespace
    # Leave out the name of the pod that does not exist.
    message = message.rpartition("is forbidden: ")[2]
    sentence = f"Kubernetes refuses to create the pods of {cluster.called(workload)}"
    culprit: Object = workload
    words = f"get {workload} -o yaml"
    advice: Advice = Edit("then correct the template", workload)
    if found := re.search(r"(exceeded|failed) quota: ([\w.-]+)", message):
        quota, problem = named("ResourceQuota", namespace, found[2]), "requires requests or limits"
        if found[1] == "exceeded":
            short = listed(re.findall(r"([\w./-]+)=", message.partition("limited: ")[2]))
            culprit, problem = quota, f"is too small for more pods{short and f' ({short})'}"
        sentence = f"the quota {cluster.called(quota)} {problem}"
        words = f"describe resourcequota {quota.name}"
        advice = f"then change the quota, or the resources of {editable(workload)}"
    command = cluster.command(namespace, words)
    cause = Diagnosis(Kind.REJECTED, sentence, (culprit,), command, advice)
    cause = _missing_in(cluster, message, workload) or cause
    if workload.kind != "Job":
        # The pauses between attempts grow to 16 min, and the old refusal stays until the next one.
        restart = cluster.command(namespace, f"rollout restart {workload}")
        cause = replace(cause, advice=cause.advice + f"; after a fix, {restart} retries at once")
    age = f" (last reported {cluster.since(time)} ago)" if time else ""
    return Step(subject, f"cannot create a pod{age}", cause, (message,))


def unbound(cluster: Cluster, claim: Object, user: Workload) -> Diagnosis | None:
    """Return why a claim is not bound. Return None if it is, or waits for its pod."""
    if text(claim.manifest, "status", "phase") == "Bound":
        return None
    events = cluster.events(claim, "involvedObject.kind=PersistentVolumeClaim")
    # A provisioner that fails keeps reporting that it is at work, too.
    last = min(events, key=lambda event: "Failed" not in event.reason, default=None)
    reason, message = (last.reason, last.message) if last else ("", "")
    if reason in ("WaitForFirstConsumer", "WaitForPodScheduled"):
        return None
    sentence = f"the claim {cluster.called(claim)} has no volume"
    command = cluster.command(claim.namespace, f"describe pvc {claim.name}")
    cause = Diagnosis(Kind.STORAGE, sentence, (claim,), command, quotes=(message,) if last else ())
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
    if "Failed" not in reason and cluster.now - created(claim) < STUCK:
        sentence = f"{cluster.called(user)} waits for a new volume"
        return replace(cause, kind=Kind.STARTING, sentence=sentence, objects=())
    if "no storage class" in message:
        command = cluster.command("", "get pv")
        advice = f"if a volume {_RELEASED} create a matching volume or a default storage class"
        return replace(cause, command=command, advice=advice, missing_in=claim.namespace)
    return cause


def _edit_claim(cluster: Cluster, claim: Object, action: str) -> Edit:
    """Return advice to change the object whose manifest contains the spec of a claim."""
    for workload in cluster.stack.workloads:
        templates = parts(workload.manifest, "spec", "volumeClaimTemplates")
        stems = (f"{text(template, 'metadata', 'name')}-{workload.name}" for template in templates)
        if workload.namespace == claim.namespace and claim.name.rpartition("-")[0] in stems:
            return Edit(action, workload, " (create it and its claims again)")
    return Edit(action, claim, " (create it again)")


class PendingPod(Explainer):
    """Explains why a pod has no node, cannot get its containers, or is down as a whole."""

    def unscheduled(self) -> list[Step]:
        """Explain why the pod has no node."""
        pod, age = self._pod, self._cluster.now - created(self._pod)
        if steps := [step for volume in parts(pod.pod, "volumes") if (step := self._claim(volume))]:
            return steps
        message = text(pod.condition("PodScheduled"), "message")
        message = re.split(r" (?:preemption:|no new claims to deallocate)", message)[0]
        if gates := [text(gate, "name") for gate in parts(pod.pod, "schedulingGates")]:
            sentence = f"the scheduling gate {gates[0]} holds back {self._name}"
            cause = self._cause(Kind.SCHEDULING, sentence)
        elif not message:
            sentence = f"{self._name} waits for the scheduler {text(pod.pod, 'schedulerName')}"
            cause = self._cause(Kind.STARTING if age < 10 else Kind.SCHEDULING, sentence)
        elif age < 5 * STUCK and self._cluster.events(pod, "reason=TriggeredScaleUp"):
            cause = self._cause(Kind.STARTING, f"{self._name} waits for a new node")
        # The scheduler lists the reasons of all nodes. A shortage is the cause on those that passed
        # its other checks.
        elif resources := re.findall(r"Insufficient ([\w./-]*\w)", message):
            cause = self._shortage(list(dict.fromkeys(resources)), message)
        else:
            cause = self._anti_affinity(message) or self._no_node(message)
        return [self._step("has no node", cause, message)]

    def _anti_affinity(self, message: str) -> Diagnosis | None:
        """Return the cause if the pod avoids other pods, or its old siblings avoid it."""
        rule = "affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution"
        workload, is_set = self._workload, self._workload.kind == "StatefulSet"
        old = sorted(
            pod.name for pod in self._cluster.current_pods(workload) if parts(pod.pod, *rule)
        )
        make_room = self._edit("then raise maxUnavailable", ", so that an old pod makes room")
        advice: Advice
        if "match pod anti-affinity" in message:
            which = "suitable node" if message.count("node(s)") > 1 else "node"
            sentence = f"the pod anti-affinity of {self._name} rules out every {which}"
            rest = " and delete its old pods" if is_set else ""
            advice = self._edit("then add a node, or make podAntiAffinity preferred", rest)
            is_complete = self._cluster.count_ready(workload) >= workload.replicas
            if is_complete and workload.kind == "Deployment":
                advice = make_room
        elif "existing pods anti-affinity" in message and old and not parts(workload.pod, *rule):
            problem = "still require anti-affinity, which keeps the new one out"
            sentence = f"the old pods of {self._name} {problem}"
            delete = f"then delete {listed(old)}{' one at a time' if len(old) > 1 else ''}"
            reason = f"because the rollout waits for {self._pod.name}"
            advice = f"{delete}, {reason}" if is_set else make_room
        else:
            return None
        return self._cause(Kind.SCHEDULING, sentence, advice, self._kubectl("get pods -o wide"))

    def _no_node(self, message: str) -> Diagnosis:
        sentence = f"no node fits {self._name}"
        labels = as_selector(part(self._pod.pod, "nodeSelector"))
        if not labels or "affinity/selector" not in message or _NOT_LABELS.search(message):
            return self._cause(Kind.SCHEDULING, sentence)
        sentence += f", which needs {labels}"
        # The scheduler checks taints before labels, so a tainted node may have the right labels.
        advice = self._edit(f"then correct nodeSelector{' or tolerations' * ('taint' in message)}")
        command = self._cluster.command("", "get nodes --show-labels")
        return self._cause(Kind.SCHEDULING, sentence, advice, command, (message, labels))

    def _shortage(self, resources: list[str], message: str) -> Diagnosis:
        requests = [part(item.spec, "resources", "requests") for item in self._pod.containers]
        amounts = [
            amount if len(resources) == 1 else f"{amount} {name}"
            for name in resources
            if (amount := " + ".join(text(own, name) for own in requests if name in own))
        ]
        which = "suitable node" if "node(s)" in message else "node"
        sentence = f"no {which} has enough {listed(resources)} for {self._name}"
        sentence += f", which requests {listed(amounts)}" if amounts else ""
        plural = "s" * (len(resources) > 1)
        advice = self._edit(f"then lower the request{plural}", ", or add a node")
        return self._cause(Kind.SCHEDULING, sentence, advice, evidence=(message, *amounts))

    def _claim(self, volume: Json) -> Step | None:
        cluster, namespace = self._cluster, self._pod.namespace
        name = text(volume, "persistentVolumeClaim", "claimName")
        if "ephemeral" in volume:
            name = f"{self._pod.name}-{text(volume, 'name')}"
        if not name:
            return None
        if not (claim := cluster.stack.named("persistentvolumeclaim", namespace, name)):
            claim = named("PersistentVolumeClaim", namespace, name)
            words = "has no node, because its claim does not exist"
            return self._step(words, missing(cluster, claim, self._workload))
        words = f"has no node, because its claim {name} is not bound"
        cause = unbound(cluster, claim, self._workload)
        return self._step(words, cause, *cause.quotes) if cause else None

    def not_created(self, container: Container) -> Step:
        """Explain why the kubelet has failed to create a container."""
        reason, message = text(container.waiting, "reason"), text(container.waiting, "message")
        words, image = f"cannot start{container.which}", container.image
        advice: Advice = self._edit("then correct the image or imagePullSecrets")
        if reason in _IMAGE_REASONS:
            message = self._event("Failed", start=f'Failed to pull image "{image}"') or message
            if "dial tcp" in message:
                action = "then check the node's access to the registry, or correct the image"
                advice = self._edit(action)
            cause = self._cause(Kind.IMAGE, f"the image {image} cannot be pulled", advice)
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
        cause = self._cause(Kind.CONTAINER, sentence, advice, evidence=(image, *quotes))
        return self._step(words, cause, *quotes)

    def not_set_up(self) -> list[Step]:
        """Explain why the kubelet has not begun with the pod's containers."""
        cluster, pod = self._cluster, self._pod
        # Once the pod has its volumes and its network, the warnings about them are history.
        if text(pod.condition("PodReadyToStartContainers"), "status") != "True":
            if found := self._volumes():
                return found
            if message := self._event("FailedCreatePodSandBox", "NetworkNotReady"):
                sentence = f"the kubelet cannot set up the pod of {self._name}"
                return [self._step("cannot start", self._cause(Kind.CONTAINER, sentence), message)]
        # The time without a node and the time in its init containers do not count.
        arrived = max(created(pod), time_of(pod.condition("PodScheduled"), "lastTransitionTime"))
        begun = max([arrived, *(item.ended for item in pod.containers if item.has_succeeded)])
        cause, doing = self._starting(), "getting its image and its volumes"
        if cluster.now - begun > 5 * STUCK:
            cause = self._cause(Kind.UNKNOWN, f"the kubelet has still not started {self._name}")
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
        other = self._cause(Kind.STORAGE, f"a volume of {self._name} cannot be mounted")
        if cluster.now - created(self._pod) < 15:
            # A first attempt often fails, and the kubelet retries within seconds.
            other = self._starting()
        return [*steps.values()] or [self._step("cannot start", other, events[0].message)]

    def other(self) -> Step:
        """Explain why the pod is not ready, although none of its containers has a problem."""
        cluster, pod = self._cluster, self._pod
        if pod.deleted:
            return self._deleted()
        if pod.phase == "Failed" or pod.was_stopped:
            reasons = (text(pod.manifest, "status", name) for name in ("reason", "message"))
            cause = self._cause(Kind.NODE, f"the kubelet has stopped a pod of {self._name}")
            return self._step("has failed", cause, ": ".join(filter(None, reasons)))
        for gate in parts(pod.pod, "readinessGates"):
            name = text(gate, "conditionType")
            if text(pod.condition(name), "status") != "True":
                cause = self._cause(Kind.PROBE, f"{self._name} waits for its readiness gate {name}")
                return self._step("is not ready", cause, text(pod.condition(name), "message"))
        if cluster.now - time_of(pod.condition("Ready"), "lastTransitionTime") < 10:
            return self._step("is about to become ready", self._starting())
        sentence = f"the node {pod.node} does not report its pods"
        command = cluster.command("", f"describe node {pod.node}")
        cause = Diagnosis(Kind.NODE, sentence, (named("Node", "", pod.node),), command)
        return self._step("is not ready", cause, self._event("NodeNotReady"))

    def _deleted(self) -> Step:
        pod, left = self._pod, self._pod.deleted - self._cluster.now
        finalizers = part(pod.manifest, "metadata").get("finalizers")
        reason = f"finalizers: {finalizers}" if finalizers else ""
        kind, state = Kind.STARTING, "is about to end"
        if left >= 1:
            state = f"may take {duration(left)} more to end"
        elif left < -10:
            kind, state = Kind.NODE, f"should have ended {duration(-left)} ago"
            reason = reason or f"the kubelet of {pod.node} has not confirmed its end"
        cause = self._cause(kind, f"the old pod {self._cluster.called(pod)} has not ended yet")
        return self._step(f"is being deleted, and {state}", cause, reason)
