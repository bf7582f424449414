"""The result of a search, for all output formats: causes, and the steps that lead to them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from enum import StrEnum

from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.model.objects import Object, Workload
from service_precheck.targets.target import Target

# A sentence lists at most this many names.
MAX_NAMES = 4
MAX_QUOTE_LENGTH = 300


class Status(StrEnum):
    """The verdict of an answer."""

    UP = "up"
    STARTING = "starting"
    BROKEN = "broken"
    UNKNOWN = "unknown"


class Kind(StrEnum):
    """The kind of a diagnosis."""

    MISSING = "missing"
    STORAGE = "storage"
    SCHEDULING = "scheduling"
    REJECTED = "rejected"
    IMAGE = "image"
    CONTAINER = "container"
    CRASH = "crash"
    PROBE = "probe"
    OUTDATED = "outdated"
    NODE = "node"
    JOB = "job"
    OFF = "off"
    SELECTOR = "selector"
    PORT = "port"
    LOOKUP = "lookup"
    POLICY = "policy"
    PERMISSION = "permission"
    TARGET = "target"
    CYCLE = "cycle"
    BACK_OFF = "back-off"
    DEPENDENCY = "dependency"
    FLUX = "flux"
    OUTSIDE = "outside"
    UNKNOWN = "unknown"
    STARTING = "starting"


# What each kind means. The documentation shows this table.
KINDS = {
    Kind.MISSING: (
        "An object does not exist, such as a Secret, a key in it, a claim, a Service, "
        "an ingress class or a Job"
    ),
    Kind.STORAGE: "A claim is not bound, or a volume cannot be mounted",
    Kind.SCHEDULING: "No node fits the pod",
    Kind.REJECTED: "Kubernetes refuses to create the pod, for example because of a quota",
    Kind.IMAGE: "The image cannot be pulled",
    Kind.CONTAINER: (
        "The kubelet cannot create the container, its command or hook cannot run, "
        "or an init container seems to be a server"
    ),
    Kind.CRASH: "The container keeps exiting, or has run out of memory",
    Kind.PROBE: "A readiness, liveness or startup probe fails",
    Kind.OUTDATED: "A StatefulSet or DaemonSet has a new template, but keeps a broken old pod",
    Kind.NODE: "The node is lost, or the pod is stuck in Terminating",
    Kind.JOB: (
        "A Job or one of its attempts has failed, or it keeps running after one of its containers "
        "has finished"
    ),
    Kind.OFF: "A workload is scaled to zero, suspended or paused, or a release is suspended",
    Kind.SELECTOR: "A selector matches no pod",
    Kind.PORT: "The Service does not have the port, or nothing listens behind it",
    Kind.LOOKUP: (
        "The pod does not resolve the name of a Service to its address, for example because of "
        "hostAliases"
    ),
    Kind.POLICY: "A network policy or the Service's internalTrafficPolicy is probably in the way",
    Kind.PERMISSION: "The gate may not read the object that it waits for",
    Kind.TARGET: "The gate rejects its arguments",
    Kind.CYCLE: "Workloads or releases wait for each other, or one waits for itself",
    Kind.BACK_OFF: (
        "The dependency is ready now, but the kubelet has not restarted the container yet"
    ),
    Kind.DEPENDENCY: (
        "The pods are ready, but the gate or the monitor cannot use them, for example because a "
        "login fails; or an operator's object is not ready"
    ),
    Kind.FLUX: "Flux cannot fetch a source, or cannot build, apply or install a release",
    Kind.OUTSIDE: "The host is outside the cluster, or in a namespace that you may not read",
    Kind.UNKNOWN: "A pod is stuck, and neither its log nor the cluster shows why",
    Kind.STARTING: "Nothing is broken, it only takes time",
}


@dataclass(frozen=True)
class Subject:
    """A workload that is not up, or one pod of a StatefulSet, which need not exist yet."""

    workload: Workload
    pod: str = ""

    @classmethod
    def of(cls, resource: Object) -> Subject:
        """Return a subject in which a Service or another object takes the place of a workload."""
        return cls(Workload(resource.manifest, resource.namespace))

    @property
    def name(self) -> str:
        """The name of the pod or the workload."""
        return self.pod or self.workload.name

    def __str__(self) -> str:
        return f"pod/{self.pod}" if self.pod else str(self.workload)


@dataclass(frozen=True)
class Edit:
    """Advice to change an object: "ACTION in RESOURCE", and then `rest`.

    sources: the objects to change in place of `resource`, such as its operator's object, or all
        workloads with the same problem.
    """

    action: str
    resource: Object
    rest: str = ""
    sources: tuple[Object, ...] = ()

    def __add__(self, more: str) -> Edit:
        return replace(self, rest=self.rest + more)

    def __str__(self) -> str:
        names = dict.fromkeys(map(editable, self.sources or (self.resource,)))
        return f"{self.action} in {first_few(list(names))}{self.rest}"


Advice = str | Edit


@dataclass(frozen=True)
class Diagnosis:
    """One thing to fix. Causes with the same sentence are the same cause.

    sentence: what is wrong. It follows "shop is not up:".
    objects: the objects to create or to correct.
    command: the next step: a command that only reads. A command that changes something belongs in
        the advice.
    advice: the words after this command.
    evidence: what shows that two workloads fail for the same thing, although their sentences name
        each of them.
    quotes: the events or the status of an object that has no step of its own, without secrets.
    missing_in: the namespace that lacks an object, if creating one would help. Otherwise "".
    """

    kind: Kind
    sentence: str
    objects: tuple[Object, ...] = field(compare=False)
    command: str = field(compare=False)
    advice: Advice = field(default="", compare=False)
    evidence: tuple[str, ...] = field(default=(), compare=False)
    quotes: tuple[str, ...] = field(default=(), compare=False)
    missing_in: str = field(default="", compare=False)


# What is in the way of a target: other subjects, or causes.
Blockers = list[Subject | Diagnosis]


@dataclass(frozen=True)
class Step:
    """What keeps a subject from being up: another subject, or a cause.

    text: what the subject does, such as "has waited 2 min for db:5432".
    quotes: the words of Kubernetes or of a log, without secrets.
    choice: the same text in all steps of a subject of which one is enough, as in `any(a, b)`.
        Otherwise "".
    target: the host or object that the subject waits for, or "".
    caption: the words that introduce the quotes, such as "its last words", or "".
    waits: False if the subject can start all the same, so that the step is not part of a deadlock.
    reported: the gate's cause if the step rests on its log, or "".
    """

    subject: Subject
    text: str
    to: Subject | Diagnosis
    quotes: tuple[str, ...] = ()
    choice: str = ""
    target: str = ""
    caption: str = ""
    waits: bool = True
    reported: str = ""

    def __post_init__(self) -> None:
        # Even Kubernetes repeats secrets, such as the options of a mount.
        object.__setattr__(self, "quotes", tuple(map(without_values, self.quotes)))

    @property
    def kind(self) -> Kind | None:
        """The kind of the cause that the step leads to, or None if it leads to another subject."""
        return self.to.kind if isinstance(self.to, Diagnosis) else None

    @property
    def full_text(self) -> str:
        """The text, and the caption if there are quotes."""
        return f"{self.text}; {self.caption}" if self.caption and self.quotes else self.text


@dataclass(frozen=True)
class Finding:
    """A cause, and all steps that lead to it, those of waiters first."""

    cause: Diagnosis
    steps: tuple[Step, ...]

    @property
    def workloads(self) -> list[Workload]:
        """All workloads that are not up because of the cause."""
        return list(dict.fromkeys(step.subject.workload for step in self.steps))


@dataclass(frozen=True)
class BlindSpot:
    """A list of objects that kubectl could not get.

    kinds: the argument of `kubectl get`.
    namespace: "" for a kind without namespaces.
    command: the command that has failed.
    """

    kinds: str
    namespace: str
    command: str

    def __str__(self) -> str:
        name = "workloads" if "," in self.kinds else self.kinds.partition(".")[0]
        return f"{name} in {self.namespace}" if self.namespace else name


@dataclass(frozen=True)
class Answer:
    """Why something is not up.

    name: the name in the question, or "" for a whole namespace.
    workloads: the workloads that the question is about.
    down: those of them that are not up. If there are findings all the same, others cannot use the
        workloads.
    ready_pods: how many pods of each of these are ready all the same, for example during a rollout.
    findings: the causes, the one with the most workloads first.
    notes: sentences about what the search could not see, and about other causes that may matter.
    checked: what the search has examined, such as "the selectors of 2 services".
    exists: False if the question is about an object that Flux may have failed to create.
    blind_spots: without findings, the unreadable objects that may hide one.
    """

    namespace: str
    name: str
    workloads: tuple[Workload, ...]
    down: tuple[Workload, ...]
    ready_pods: tuple[int, ...]
    findings: tuple[Finding, ...]
    notes: tuple[str, ...]
    checked: tuple[str, ...]
    exists: bool = True
    blind_spots: tuple[BlindSpot, ...] = ()

    @property
    def verdict(self) -> Status:
        """The state of all that the question is about."""
        if not self.findings:
            return Status.UNKNOWN if self.blind_spots else Status.UP
        return Status.STARTING if self.findings[0].cause.kind == Kind.STARTING else Status.BROKEN


def named(kind: str, namespace: str, name: str) -> Object:
    """Return an object of which only the name is known."""
    return Object({"kind": kind, "metadata": {"name": name}}, namespace)


def described(target: Target) -> str:
    """Return a short name for a target: its hosts, or its objects as kubectl names them."""
    if target.scheme.name != "kube":
        return target.where() or target.address()
    selector = target.text("selector")
    return f"{target.path}{selector and f' with {selector}'}"


def editable(resource: Object) -> str:
    """Return the name of an object in advice to change it.

    Kubernetes rejects almost all updates of a Job or a pod.
    """
    return f"{resource} (create it again)" if resource.kind in ("Job", "Pod") else str(resource)


def first_few(names: list[str]) -> str:
    """Return a list of names in words. If it is long, only count the last ones."""
    if len(names) > MAX_NAMES:
        names = [*names[: MAX_NAMES - 1], f"{len(names) - MAX_NAMES + 1} more"]
    return listed(names)


def listed(names: Iterable[object], word: str = "and") -> str:
    """Return `a`, `a and b`, or `a, b and c`."""
    *first, last = [*map(str, names)] or [""]
    return f"{', '.join(first)} {word} {last}" if first else last


def times(count: int) -> str:
    """Return `once`, or a text such as `3 times`."""
    return "once" if count <= 1 else f"{count} times"


def duration(seconds: float) -> str:
    """Return a duration in a single unit, such as `40 s` or `12 min`."""
    for unit, length in (("days", 86_400), ("h", 3600), ("min", 60)):
        if seconds >= 2 * length:
            return f"{int(seconds / length)} {unit}"
    return f"{int(seconds)} s" if seconds >= 1 else "less than 1 s"
