"""Find out why a pod's containers cannot start, from the messages of Kubernetes.

These messages name missing Secrets, storage classes and so on. So nobody needs the permission to
read such objects.
"""

from __future__ import annotations

import re
import shlex
from dataclasses import replace

from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import part, parts, text
from service_precheck.stack.model.objects import Object, Workload, as_selector

from .answer import (
    Advice,
    Diagnosis,
    Edit,
    Kind,
    Step,
    Subject,
    create_again,
    editable,
    listed,
    named,
)
from .cluster import Cluster
from .explainer import STUCK, Explainer
from .pods import Container, time_of

_WORDS = {"persistentvolumeclaim": "claim", "serviceaccount": "service account"}
_NOT_FOUND = re.compile(
    r"(configmap|persistentvolumeclaim|priorityclass|runtimeclass|secret|serviceaccount) "
    r'(?:"([^"]+)" not|with name (\S+) was) found',
    re.IGNORECASE,
)
_NO_KEY = re.compile(r"couldn't find key (\S+) in (Secret|ConfigMap) [\w-]+/([\w.-]+)")
# Reasons that the scheduler gives only for a node that has the right labels.
_AFTER_LABELS = re.compile(r"free ports|pod affinity|anti-affinity|topology spread|[vV]olume")
_ABOVE_LIMIT = re.compile(
    r"spec\.(\w+)\[(\d+)\]\.resources\.requests: [^,]*? less than or equal to (\S+) limit"
)
_IMAGE_REASONS = ("ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName")
_VOLUME_REASONS = ("FailedMount", "FailedAttachVolume", "FailedMapVolume")
# A busy kubelet reports these problems, and solves them on its own.
_PASSING = re.compile(r"failed to sync \w+ cache|no relationship found|not registered")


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
    if found := _NOT_FOUND.search(message):
        return missing(cluster, named(found[1], user.namespace, found[2] or found[3]), user)
    if found := _NO_KEY.search(message):
        key, kind, name = found.groups()
        resource = named(kind, user.namespace, name)
        sentence = f"the {kind.lower()} {cluster.called(resource)} has no key {key}"
        command = cluster.command(user.namespace, f"describe {kind.lower()}s {name}")
        return Diagnosis(
            Kind.MISSING,
            sentence,
            (resource,),
            command,
            Edit("then add the key, or correct it", user),
            missing_in=user.namespace,
        )
    return None


def rejected(cluster: Cluster, subject: Subject, message: str, time: float) -> Step:
    """Return the step for a workload whose pods the API server refuses.

    `time` is that of the last report.
    """
    workload = subject.workload
    # Leave out the name of the pod that does not exist.
    message = message.rpartition("is forbidden: ")[2]
    cause = _missing_in(cluster, message, workload)
    if quota := re.search(r"(exceeded|failed) quota: ([\w.-]+)", message):
        quota_object = named("ResourceQuota", workload.namespace, quota[2])
        problem = (
            "is too small for more pods"
            if quota[1] == "exceeded"
            else "requires requests or limits"
        )
        if short := re.findall(r"([\w./-]+)=", message.partition("limited: ")[2]):
            problem += f" ({listed(short)})"
        command = cluster.command(workload.namespace, f"describe resourcequota {quota_object.name}")
        advice: Advice = f"then change the quota, or the resources of {editable(workload)}"
        objects = (quota_object if quota[1] == "exceeded" else workload,)
        cause = Diagnosis(
            Kind.REJECTED,
            f"the quota {cluster.called(quota_object)} {problem}",
            objects,
            command,
            advice,
        )
    elif re.search(r"(?:usage|ratio) per (?:Container|Pod)", message):
        sentence = f"a limit range does not allow the resources of {cluster.called(workload)}"
        command = cluster.command(workload.namespace, "describe limitrange")
        advice = f"then change the limit range, or the resources of {editable(workload)}"
        cause = Diagnosis(Kind.REJECTED, sentence, (workload,), command, advice)
    elif resource := _defaulted_limit(workload, message):
        sentence = (
            f"{cluster.called(workload)} requests more {resource} than the default limit of a "
            "limit range"
        )
        command = cluster.command(workload.namespace, "describe limitrange")
        advice = Edit(f"then raise the default, or set the {resource} limit", workload)
        cause = Diagnosis(Kind.REJECTED, sentence, (workload,), command, advice)
    sentence = f"Kubernetes refuses to create the pods of {cluster.called(workload)}"
    command = cluster.command(workload.namespace, f"get {workload} -o yaml")
    advice = Edit("then correct the template", workload)
    cause = cause or Diagnosis(Kind.REJECTED, sentence, (workload,), command, advice)
    if workload.kind != "Job":
        # The pauses between attempts grow to 16 min, and the old refusal stays until the next
        # attempt.
        restart = cluster.command(workload.namespace, f"rollout restart {workload}")
        cause = replace(cause, advice=cause.advice + f"; after a fix, {restart} retries at once")
    age = f" (last reported {cluster.since(time)} ago)" if time else ""
    return Step(subject, f"cannot create a pod{age}", cause, (message,))


def _defaulted_limit(workload: Workload, message: str) -> str:
    """Return the resource whose request exceeds a default limit, or ""."""
    for field, index, resource in _ABOVE_LIMIT.findall(message):
        for container in parts(workload.pod, field)[int(index) :][:1]:
            if resource not in part(container, "resources", "limits"):
                return str(resource)
    return ""


def unlabelled(
    cluster: Cluster, workload: Workload, name: str, labels: str, *, taints: bool
) -> Diagnosis:
    """Return the cause that no node fits a workload with a node selector.

    `name` is its name in the sentence.

    `taints` is True if a taint may keep the workload off a node that has these labels.
    """
    sentence = f"no node fits {name}, which needs {labels}"
    command = cluster.command("", "get nodes --show-labels")
    advice = Edit("then correct nodeSelector", workload)
    if taints:
        sentence += " and may lack a toleration"
        columns = "custom-columns=NAME:.metadata.name,TAINTS:.spec.taints"
        command = cluster.command("", f"get nodes -l {shlex.quote(labels)} -o {columns}")
        advice = Edit(
            "then correct tolerations", workload, ", or nodeSelector if no node is listed"
        )
    return Diagnosis(Kind.SCHEDULING, sentence, (workload,), command, advice)


def unbound(
    cluster: Cluster, claim: Object, user: Workload
) -> tuple[Diagnosis, tuple[str, ...]] | None:
    """Return why a claim is not bound, and the words of Kubernetes.

    Return None if it is, or waits for its pod.
    """
    if text(claim.manifest, "status", "phase") == "Bound":
        return None
    events = cluster.events(claim, "involvedObject.kind=PersistentVolumeClaim")
    # A provisioner that fails keeps reporting that it is at work, too.
    last = min(events, key=lambda event: "Failed" not in event.reason, default=None)
    reason, message = (last.reason, last.message) if last else ("", "")
    if reason in ("WaitForFirstConsumer", "WaitForPodScheduled"):
        return None
    quotes = (message,) if message else ()
    if found := re.search(r'storageclass\S* "([^"]+)" not found', message):
        command = cluster.command("", "get storageclass")
        advice: Advice = _edit_claim(cluster, claim, "then create it, or correct storageClassName")
        return Diagnosis(
            Kind.STORAGE,
            f'there is no storage class "{found[1]}"',
            (claim,),
            command,
            advice,
            missing_in=claim.namespace,
        ), quotes
    if found := re.search(r'volume "([\w.-]+)" already bound to a different claim', message):
        sentence = f"the volume {found[1]} is reserved for another claim, which may no longer exist"
        command = cluster.command("", f"get pv {found[1]}")
        advice = _edit_claim(
            cluster,
            claim,
            "if it is Released and its data belongs to this claim, remove its claimRef; "
            "otherwise correct volumeName",
        )
        return Diagnosis(Kind.STORAGE, sentence, (claim,), command, advice), quotes
    command = cluster.command(claim.namespace, f"describe pvc {claim.name}")
    if (
        "Failed" not in reason
        and cluster.now - time_of(claim.manifest, "metadata", "creationTimestamp") < STUCK
    ):
        return Diagnosis(
            Kind.STARTING, f"{cluster.called(user)} waits for a new volume", (), command
        ), quotes
    advice = ""
    if "no storage class is set" in message:
        command = cluster.command("", "get pv")
        advice = (
            "if a volume is Released and its data belongs to this claim, remove its claimRef; "
            "otherwise create a matching volume or a default storage class"
        )
    sentence = f"the claim {cluster.called(claim)} has no volume"
    namespace = claim.namespace if advice else ""
    return Diagnosis(
        Kind.STORAGE, sentence, (claim,), command, advice, missing_in=namespace
    ), quotes


def _edit_claim(cluster: Cluster, claim: Object, action: str) -> Edit:
    """Return advice to change the object whose manifest contains the spec of a claim."""
    for workload in cluster.stack.workloads:
        templates = parts(workload.manifest, "spec", "volumeClaimTemplates")
        stems = (f"{text(template, 'metadata', 'name')}-{workload.name}" for template in templates)
        if workload.namespace == claim.namespace and claim.name.rpartition("-")[0] in stems:
            return Edit(action, workload, create_again("it and its claims"))
    # A pod owns the claim of its ephemeral volume.
    for pod in cluster.pods:
        if pod.reference in claim.owners:
            return Edit(action, cluster.subject(pod).workload)
    return Edit(action, claim, create_again())


class PendingPod(Explainer):
    """Explains why one pod has no node, or why the kubelet cannot create its containers."""

    def unscheduled(self) -> list[Step]:
        """Explain why the pod has no node."""
        cluster, pod = self._cluster, self._pod
        if steps := [step for volume in parts(pod.pod, "volumes") if (step := self._claim(volume))]:
            return steps
        if gates := [text(gate, "name") for gate in parts(pod.pod, "schedulingGates")]:
            sentence = f"the scheduling gate {gates[0]} holds back {self._name}"
            return [self._step("has no node", self._cause(Kind.SCHEDULING, sentence))]
        message = text(pod.condition("PodScheduled"), "message")
        message = re.split(r" (?:preemption:|no new claims to deallocate)", message)[0]
        if not message:
            scheduler = text(pod.pod, "schedulerName")
            kind = Kind.STARTING if cluster.now - pod.created < 10 else Kind.SCHEDULING
            cause = self._cause(kind, f"{self._name} waits for the scheduler {scheduler}")
        elif cluster.now - pod.created < 5 * STUCK and any(
            cluster.events(pod, "reason=TriggeredScaleUp")
        ):
            cause = self._cause(Kind.STARTING, f"{self._name} waits for a new node")
        else:
            cause = self._no_node(message)
        return [self._step("has no node", cause, message)]

    def _no_node(self, message: str) -> Diagnosis:
        spec = self._pod.pod
        # The scheduler lists the reasons of all nodes. A shortage is the cause on those that passed
        # its other checks.
        if "Insufficient " in message or "Too many pods" in message:
            return self._shortage(message)
        labels = as_selector(part(spec, "nodeSelector"))
        if labels and "affinity/selector" in message and not _AFTER_LABELS.search(message):
            return replace(self._unlabelled(labels, message), evidence=(message, labels))
        command = self._cluster.command(self._pod.namespace, "get pods -o wide")
        if "free ports" in message:
            sentence = f"the host port of {self._name} is in use on every suitable node"
            advice: Advice = Edit(
                "then remove the pod that has it, or change the port", self._workload
            )
            command = self._cluster.command("", "get pods --all-namespaces -o wide")
            return self._cause(Kind.SCHEDULING, sentence, advice, command)
        if "match pod anti-affinity" in message:
            which = "suitable node" if message.count("node(s)") > 1 else "node"
            sentence = f"the pod anti-affinity of {self._name} rules out every {which}"
            advice = Edit("then add a node, or make podAntiAffinity preferred", self._workload)
            if self._workload.kind == "StatefulSet":
                advice += " and delete its old pods"
            return self._cause(Kind.SCHEDULING, sentence, advice, command)
        if "existing pods anti-affinity" in message and (old := self._old_with_anti_affinity()):
            sentence = (
                f"the old pods of {self._name} still require anti-affinity, which keeps the new "
                "one out"
            )
            advice = Edit(
                "then raise maxUnavailable", self._workload, ", so that the rollout can remove them"
            )
            if self._workload.kind == "StatefulSet":
                advice = (
                    f"then delete {listed(old)}, because the rollout waits for {self._pod.name}"
                )
            return self._cause(Kind.SCHEDULING, sentence, advice, command)
        return self._cause(Kind.SCHEDULING, f"no node fits {self._name}")

    def _shortage(self, message: str) -> Diagnosis:
        """Return the cause that names every resource that the scheduler's message calls short."""
        resources = list(dict.fromkeys(re.findall(r"Insufficient ([\w./-]*\w)", message)))
        requests = [part(item.spec, "resources", "requests") for item in self._pod.containers]
        amounts = [
            amount if len(resources) == 1 else f"{amount} {name}"
            for name in resources
            if (amount := " + ".join(text(own, name) for own in requests if name in own))
        ]
        which = "suitable node" if "node(s)" in message else "node"
        short = [*resources, "free pod slots"] if "Too many pods" in message else resources
        sentence = f"no {which} has enough {listed(short)} for {self._name}"
        sentence += f", which requests {listed(amounts)}" if amounts else ""
        advice: Advice = "then add a node"
        if resources:
            plural = "s" * (len(resources) > 1)
            advice = Edit(f"then lower the request{plural}", self._workload, ", or add a node")
        return self._cause(Kind.SCHEDULING, sentence, advice, evidence=(message, *amounts))

    def _unlabelled(self, labels: str, message: str) -> Diagnosis:
        # The scheduler checks cordons and taints before labels, so such a node may have the right
        # labels.
        if "were unschedulable" not in message:
            taints = "taint" in message
            return unlabelled(self._cluster, self._workload, self._name, labels, taints=taints)
        sentence = f"no node fits {self._name}, which needs {labels}, and a node is cordoned"
        command = self._cluster.command("", f"get nodes -l {shlex.quote(labels)}")
        advice = Edit(
            "then uncordon a listed node, or correct nodeSelector",
            self._workload,
            " if none is listed",
        )
        return self._cause(Kind.SCHEDULING, sentence, advice, command)

    def _old_with_anti_affinity(self) -> list[str]:
        """Return the names of pods that have an anti-affinity that their template lacks."""
        rule = "affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution"
        if parts(self._workload.pod, *rule):
            return []
        pods = self._cluster.current_pods(self._workload)
        return sorted(pod.name for pod in pods if parts(pod.pod, *rule))

    def _claim(self, volume: dict[str, object]) -> Step | None:
        name = text(volume, "persistentVolumeClaim", "claimName")
        if "ephemeral" in volume:
            name = f"{self._pod.name}-{text(volume, 'name')}"
        if not name:
            return None
        claim = self._cluster.stack.named("persistentvolumeclaim", self._pod.namespace, name)
        if claim is None:
            claim = named("PersistentVolumeClaim", self._pod.namespace, name)
            cause = missing(self._cluster, claim, self._workload)
            return self._step("has no node, because its claim does not exist", cause)
        if found := unbound(self._cluster, claim, self._workload):
            return self._step(
                f"has no node, because its claim {name} is not bound", found[0], *found[1]
            )
        return None

    def not_created(self, container: Container) -> Step:
        """Explain why the kubelet has failed to create a container."""
        reason, message = text(container.waiting, "reason"), text(container.waiting, "message")
        words, image = f"cannot start{self._which(container)}", text(container.spec, "image")
        if reason in _IMAGE_REASONS:
            message = self._event("Failed", start=f'Failed to pull image "{image}"') or message
            advice: Advice = Edit("then correct the image or imagePullSecrets", self._workload)
            if "dial tcp" in message:
                advice = Edit(
                    "then check the node's access to the registry, or correct the image",
                    self._workload,
                )
            cause = self._cause(Kind.IMAGE, f"the image {image} cannot be pulled", advice)
            # Each layer of the container runtime repeats the image before it adds its own words.
            return self._step(words, cause, message.rpartition('": ')[2])
        if found := _missing_in(self._cluster, message, self._workload):
            return self._step(words, found, message)
        sentence = f"the kubelet cannot create a container of {self._name}"
        advice = f"then correct {editable(self._workload)}"
        if "runAsNonRoot" in message:
            sentence = f"{self._name} must not run as root, but its image names no other user ID"
            advice = Edit("then set runAsUser", self._workload)
        quotes = container.quoted([message.partition(" (pod: ")[0]])
        cause = self._cause(Kind.CONTAINER, sentence, advice, evidence=(image, *quotes))
        return self._step(words, cause, *quotes)

    def not_set_up(self) -> list[Step]:
        """Explain why the kubelet has not begun with the pod's containers."""
        # Once the pod has its volumes and its network, the warnings about them are history.
        if text(self._pod.condition("PodReadyToStartContainers"), "status") != "True":
            if found := self._volumes():
                return found
            if message := self._event("FailedCreatePodSandBox", "NetworkNotReady"):
                sentence = f"the kubelet cannot set up the pod of {self._name}"
                return [self._step("cannot start", self._cause(Kind.CONTAINER, sentence), message)]
        # The time without a node and the time in its init containers do not count.
        scheduled = time_of(self._pod.condition("PodScheduled"), "lastTransitionTime")
        arrived = max(self._pod.created, scheduled)
        ends = (
            time_of(container.end, "finishedAt")
            for container in self._pod.containers
            if container.has_succeeded
        )
        begun = max([arrived, *ends])
        age = self._cluster.since(begun)
        cause = self._cause(Kind.STARTING, f"{self._starter} is starting")
        if self._cluster.now - begun > 5 * STUCK:
            cause = self._cause(Kind.UNKNOWN, f"the kubelet has still not started {self._name}")
        doing = "getting its image and its volumes"
        if begun > arrived:
            doing = "waiting for its next container to start"
        return [self._step(f"has been {doing} for {age}", cause)]

    def _volumes(self) -> list[Step]:
        """Return a step for each object that a volume lacks, or for its other problem."""
        events = [
            event for event in self._cluster.events(self._pod) if event.reason in _VOLUME_REASONS
        ]
        events = [event for event in events if not _PASSING.search(event.message)]
        steps: dict[Diagnosis, Step] = {}
        # The kubelet tries each volume every two minutes. An older warning is about a problem that
        # is gone.
        for event in (event for event in events if event.time > events[0].time - 150):
            if cause := _missing_in(self._cluster, event.message, self._workload):
                steps.setdefault(cause, self._step("cannot start", cause, event.message))
        other = self._cause(Kind.STORAGE, f"a volume of {self._name} cannot be mounted")
        if self._cluster.now - self._pod.created < 15:
            # A first attempt often fails, and the kubelet retries within seconds.
            other = self._cause(Kind.STARTING, f"{self._starter} is starting")
        return [*steps.values()] or [
            self._step("cannot start", other, event.message) for event in events[:1]
        ]
