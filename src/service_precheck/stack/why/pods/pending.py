"""Find out why a pod with a node cannot start or does not count, from the kubelet's messages."""

import re
from dataclasses import replace

from service_precheck.core.project import documentation
from service_precheck.core.text import duration
from service_precheck.stack.model.api.injection import COMPONENT_GATE, is_injected
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Step, editable
from service_precheck.stack.why.fetching.containers import LiveContainer, containers_of
from service_precheck.targets.app_image import APP_IMAGE

from . import pull_errors
from .explainer import MOMENT, NO_COMMAND, STUCK, Explainer
from .missing import missing_for_volume, missing_in_message, reference_to

_NEVER_PULLED = ("ErrImageNeverPull", "InvalidImageName")
_IMAGE_REASONS = ("ErrImagePull", "ImagePullBackOff", *_NEVER_PULLED)
_POLICY = Reference(
    "admissionregistration.k8s.io", "mutatingadmissionpolicy", "", "service-precheck"
)
_VOLUME_REASONS = ("FailedMount", "FailedAttachVolume", "FailedMapVolume")
# A busy kubelet reports these problems, and solves them on its own.
_PASSING = re.compile(r"failed to sync \w+ cache|no relationship found|not registered")
# The kubelet tries each volume every two minutes. An older warning is about a problem that is gone.
_MOUNT_ROUND = 150
# A first attempt to mount a volume often fails, and the kubelet retries within this many seconds.
_FIRST_MOUNT = 15
# containerd before 2.1 takes an image volume for a folder without a path.
_NO_IMAGE_VOLUMES = 'failed to mkdir ""'
# The kubelet tries to create a container again within this many seconds, and to pull an image
# within that many. It drops the events of a pod that has had many.
_CREATE_ROUND = 20
_PULL_ROUND = 330


class PendingPod(Explainer):
    """Explains why a pod cannot get its containers, or is down as a whole."""

    def not_created(self, container: LiveContainer) -> Step:
        """Explain why the kubelet has failed to create a container."""
        if container.waiting.reason in _IMAGE_REASONS:
            return self._no_image(container)
        message = container.waiting.message
        words = f"cannot start{container.which}"
        if cause := missing_in_message(self._cluster, message, self._workload):
            return self._step(words, cause, message).as_of(self._cluster.now - _CREATE_ROUND)
        if _NO_IMAGE_VOLUMES in message and self._mounts_image(container):
            return self._old_runtime(container)
        sentence = f"the kubelet cannot create a container of {self._name}"
        advice: Advice = f"then correct {editable(self._workload)}"
        reason = Reason.OTHER
        if "runAsNonRoot" in message:
            reason = Reason.RUNS_AS_ROOT
            sentence = f"{self._name} must not run as root, but its image names no other user ID"
            advice = self._edit("then set runAsUser")
        elif NO_COMMAND.search(message):
            reason = Reason.NO_COMMAND
            sentence = f"the command of {self._name} cannot run"
            advice = self._edit("then correct the command or the image")
        quotes = container.quoted([message.partition(" (pod: ")[0]])
        evidence = (container.image, *quotes)
        cause = self._cause(CauseKind.CONTAINER, sentence, advice, evidence=evidence)
        return self._step(words, cause.with_reason(reason), *quotes)

    def _mounts_image(self, container: LiveContainer) -> bool:
        return any(self._pod.pod.volume(mount.name).image for mount in container.spec.volume_mounts)

    def _old_runtime(self, container: LiveContainer) -> Step:
        node = reference_to("Node", "", self._pod.node)
        sentence = f"the container runtime of the node {node.name} cannot mount image volumes"
        command = self._cluster.command("", "get nodes -o wide")
        advice = "then upgrade containerd to 2.1 or later"
        if is_injected(container.spec):
            advice += f", or copy the files to {APP_IMAGE}; see {documentation('guides/runbook')}"
        cause = Diagnosis(CauseKind.CONTAINER, sentence, (node,), command, advice)
        return self._step(f"cannot start{container.which}", cause, container.waiting.message)

    def _missing_image(self, container: LiveContainer) -> str:
        """Return the image that is missing. A container also waits for the pod's image volumes."""
        for volume in self._pod.pod.volumes:
            if volume.image and _names_image(container.waiting.message, volume.image.reference):
                return volume.image.reference
        return container.image

    def _no_image(self, container: LiveContainer) -> Step:
        image = self._missing_image(container)
        event = self._last_event("Failed", start=f'Failed to pull image "{image}"')
        message = event.message if event else container.waiting.message
        message = pull_errors.without_anonymous_attempt(message)
        action = "then correct the image or imagePullSecrets"
        if "dial tcp" in message:
            action = "then check the node's access to the registry, or correct the image"
        sentence = f"the image {image} cannot be pulled"
        cause = self._cause(CauseKind.IMAGE, sentence, self._edit(action))
        is_from_policy = is_injected(container.spec) and container.name != COMPONENT_GATE
        if is_from_policy and image == container.image:
            sentence += ", and the admission policy service-precheck adds it as the gate"
            command = self._cluster.command("", "get mutatingadmissionpolicies")
            advice = (
                "if the nodes can reach the registry, correct the policy's image or switch the "
                "policy off; then recreate the pods"
            )
            cause = Diagnosis(CauseKind.IMAGE, sentence, (_POLICY,), command, advice)
        if pull_errors.is_about_login(message):
            cause = replace(cause, products=self._pod.pull_secrets)
        reason = pull_errors.reason_in(message, image, has_pull_secrets=bool(cause.products))
        tried = max(event.time if event else 0, self._cluster.now - _PULL_ROUND)
        if container.waiting.reason in _NEVER_PULLED:
            reason, tried = Reason.NO_IMAGE, self._cluster.now - _CREATE_ROUND
        words, quote = f"cannot start{container.which}", pull_errors.last_words(message)
        return self._step(words, cause.with_reason(reason), quote).as_of(tried)

    def not_set_up(self) -> list[Step]:
        """Explain why the kubelet has not begun with the pod's containers."""
        # Once the pod has its volumes and its network, the warnings about them are history.
        if self._pod.condition("PodReadyToStartContainers").is_true:
            return [self._slow()]
        if failures := self._mount_failures():
            return self._not_mounted(failures)
        if message := self._event("FailedCreatePodSandBox", "NetworkNotReady"):
            sentence = f"the kubelet cannot set up the pod of {self._name}"
            return [self._step("cannot start", self._cause(CauseKind.CONTAINER, sentence), message)]
        return [self._slow()]

    def _slow(self) -> Step:
        # The time without a node and the time in its init containers do not count.
        begun = max(self._pod.created, self._pod.condition("PodScheduled").last_transition_time)
        doing = "waiting for its image and its volumes"
        for container in containers_of(self._pod):
            if container.has_succeeded and container.ended > begun:
                begun = container.ended
                doing = "waiting for its next container to start"
        cause = self._starting()
        if self._cluster.now - begun > 5 * STUCK:
            cause = self._cause(
                CauseKind.UNKNOWN, f"the kubelet has still not started {self._name}"
            )
        return self._step(f"has been {doing} for {self._cluster.since(begun)}", cause)

    def _mount_failures(self) -> list[Event]:
        """Return the warnings from the kubelet's last round over the volumes, the newest first."""
        events = list(filter(_is_mount_failure, self._cluster.events(self._pod)))
        return [event for event in events if event.time > events[0].time - _MOUNT_ROUND]

    def _not_mounted(self, failures: list[Event]) -> list[Step]:
        """Return a step for each object that a volume lacks, or else for the newest failure."""
        steps: dict[Diagnosis, Step] = {}
        for event in failures:
            if cause := missing_for_volume(self._cluster, event.message, self._pod):
                step = self._step("cannot start", cause, event.message)
                steps.setdefault(cause, step.as_of(event.time))
        if steps:
            return list(steps.values())
        cause = self._cause(CauseKind.STORAGE, f"a volume of {self._name} cannot be mounted")
        if self._cluster.now - self._pod.created < _FIRST_MOUNT:
            cause = self._starting()
        return [self._step("cannot start", cause, failures[0].message)]

    def down_as_a_whole(self) -> Step:
        """Explain why the pod is not ready, although none of its containers has a problem."""
        pod = self._pod
        if pod.metadata.deletion_timestamp:
            return self._deleted()
        if pod.state.phase == "Failed" or pod.was_stopped:
            return self._stopped()
        for gate in pod.pod.readiness_gates:
            condition = pod.condition(gate.condition_type)
            if not condition.is_true:
                sentence = f"{self._name} waits for its readiness gate {gate.condition_type}"
                cause = self._cause(CauseKind.PROBE, sentence)
                return self._step("is not ready", cause, condition.message)
        if self._cluster.now - pod.condition("Ready").last_transition_time < MOMENT:
            return self._step("is about to become ready", self._starting())
        return self._lost_node()

    def _stopped(self) -> Step:
        reasons = filter(None, (self._pod.state.reason, self._pod.state.message))
        cause = self._cause(CauseKind.NODE, f"the kubelet has stopped a pod of {self._name}")
        return self._step("has failed", cause, ": ".join(reasons))

    def _lost_node(self) -> Step:
        node = reference_to("Node", "", self._pod.node)
        sentence = f"the node {node.name} has stopped reporting the status of its pods"
        command = self._cluster.command("", f"describe node {node.name}")
        cause = Diagnosis(CauseKind.NODE, sentence, (node,), command)
        return self._step("is not ready", cause, self._event("NodeNotReady"))

    def _deleted(self) -> Step:
        pod = self._pod
        left = pod.metadata.deletion_timestamp - self._cluster.now
        kind = CauseKind.STARTING
        reason = ""
        if left >= 1:
            state = f"may take {duration(left)} more to terminate"
        elif left >= -MOMENT:
            state = "is about to terminate"
        else:
            kind = CauseKind.NODE
            state = f"should have terminated {duration(-left)} ago"
            reason = f"the kubelet of {pod.node} has not confirmed that the pod has stopped"
        if pod.metadata.finalizers:
            reason = f"finalizers: {list(pod.metadata.finalizers)}"
        cause = self._cause(kind, f"the old pod {self._cluster.called(pod)} is still terminating")
        return self._step(f"is being deleted, and {state}", cause, reason)


def _names_image(message: str, image: str) -> bool:
    """Return True if a message quotes an image. The runtime may add a registry and a tag."""
    return bool(re.search(rf'["/]{re.escape(image)}(:latest)?"', message))


def _is_mount_failure(event: Event) -> bool:
    return event.reason in _VOLUME_REASONS and not _PASSING.search(event.message)
