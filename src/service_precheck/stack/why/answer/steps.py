"""What the search finds: subjects that are not up, causes, and the steps between them."""

import math
from dataclasses import dataclass, field, replace

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.containers.known_secrets import without_known_secrets
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.target import Target

from .cause_kinds import CauseKind
from .outlook import Reason
from .words import first_few

# An object, or only its name if it does not exist or has not been requested.
Named = Object | Reference


@dataclass(frozen=True)
class Subject:
    """Something that is not up, such as a workload, a Service, an Ingress or a release.

    pod: the name of the only pod of a workload that is meant, or "". It need not exist yet.
    """

    resource: Named
    pod: str = ""

    @property
    def reference(self) -> Reference:
        """The reference to the resource."""
        if isinstance(self.resource, Object):
            return self.resource.reference
        return self.resource

    @property
    def name(self) -> str:
        """The name of the pod or the resource."""
        if self.pod:
            return self.pod
        return self.resource.name

    @property
    def is_inactive(self) -> bool:
        """True for a workload that somebody has switched off."""
        return isinstance(self.resource, Workload) and self.resource.inactivity is not None

    def __str__(self) -> str:
        return f"pod/{self.pod}" if self.pod else str(self.resource)


def is_job(resource: Named | None) -> bool:
    """Return True for a workload that is done once its pods have succeeded."""
    return _lifetime(resource) is Lifetime.TASK


def runs_once(resource: Named) -> bool:
    """Return True for a job or a single pod."""
    return _lifetime(resource) in (Lifetime.TASK, Lifetime.POD)


def _lifetime(resource: Named | None) -> Lifetime | None:
    if isinstance(resource, Workload):
        return resource.lifetime
    if isinstance(resource, Reference) and (kind := workload_kind(resource)):
        return kind.lifetime
    return None


@dataclass(frozen=True)
class Edit:
    """Advice to change an object: "ACTION in RESOURCE", and then `rest`.

    sources: the objects to change in place of `resource`, such as its operator's object, or all
        workloads with the same problem.
    in_template: False if the field is outside the pod template, which may be in another object.
    """

    action: str
    resource: Object
    rest: str = ""
    sources: tuple[Named, ...] = ()
    in_template: bool = True

    def __add__(self, more: str) -> Edit:
        return replace(self, rest=self.rest + more)

    def __str__(self) -> str:
        name_of = editable if self.in_template else str
        names = dict.fromkeys(map(name_of, self.sources or (self.resource,)))
        return f"{self.action} in {first_few(names)}{self.rest}"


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
    products: the objects that are missing, empty or off. The search goes on to their producers.
    reason: its row in the table that shows whether it can go away without a fix.
    """

    kind: CauseKind
    sentence: str
    objects: tuple[Reference, ...] = field(compare=False)
    command: str = field(compare=False)
    advice: Advice = field(default="", compare=False)
    evidence: tuple[str, ...] = field(default=(), compare=False)
    quotes: tuple[str, ...] = field(default=(), compare=False)
    missing_in: str = field(default="", compare=False)
    products: tuple[Reference, ...] = field(default=(), compare=False)
    reason: Reason = field(default=Reason.OTHER, compare=False)

    def with_reason(self, reason: Reason) -> Diagnosis:
        """Return the same cause with another reason."""
        return replace(self, reason=reason)


# What is in the way of a target: other subjects, or causes.
Blocker = Subject | Diagnosis
Blockers = list[Blocker]


@dataclass(frozen=True)
class Step:
    """What keeps a subject from being up: another subject, or a cause.

    text: what the subject does, such as "has waited 2 min for db:5432".
    quotes: the words of Kubernetes or of a log, without secrets.
    choice: the same text in all steps of a subject of which one is enough, as in `any(a, b)`.
        Otherwise "".
    target: the host or object that the subject waits for, or "".
    awaited: the same as a parsed target, if a container waits for it. Otherwise None.
    caption: the words that introduce the quotes, such as "its log ends with", or "".
    waits: False if the subject can start all the same, so that the step is not part of a deadlock.
    is_limited: True if `#on-timeout=start` or the one-minute rule of `auto` will end this wait.
    reported: the gate's cause if the step rests on its log, or None.
    by_gate: True if a gate waits here.
    true_at: the last time at which the step was certainly true. A status shows only the last
        attempt, and the next may succeed. It is infinite for a present state, and 0 for a guess.
    """

    subject: Subject
    text: str
    to: Subject | Diagnosis
    quotes: tuple[str, ...] = ()
    choice: str = ""
    target: str = ""
    caption: str = ""
    waits: bool = True
    reported: Cause | None = None
    awaited: Target | None = field(default=None, compare=False, repr=False)
    is_limited: bool = False
    by_gate: bool = field(default=False, compare=False)
    true_at: float = field(default=math.inf, compare=False)

    def __post_init__(self) -> None:
        # Even Kubernetes repeats secrets, such as the options of a mount.
        quotes = self.quotes
        if isinstance(resource := self.subject.resource, Workload):
            quotes = tuple(without_known_secrets(quote, resource) for quote in quotes)
        object.__setattr__(self, "quotes", tuple(map(without_values, quotes)))

    def as_of(self, time: float) -> Step:
        """Return the step for evidence from a given time or earlier."""
        return replace(self, true_at=min(self.true_at, time))

    def as_guess(self) -> Step:
        """Return the step for a subject that may come up although this stays true."""
        return self.as_of(0)

    @property
    def kind(self) -> CauseKind | None:
        """The kind of the cause that the step leads to, or None if it leads to another subject."""
        return self.to.kind if isinstance(self.to, Diagnosis) else None

    @property
    def full_text(self) -> str:
        """The text, and the caption if there are quotes."""
        return f"{self.text}; {self.caption}" if self.caption and self.quotes else self.text


def editable(resource: Named) -> str:
    """Return the name of an object in advice to change it, or to change its pod template.

    Kubernetes rejects almost all updates of a Job or a pod.
    """
    if runs_once(resource):
        return f"{resource} (delete and recreate it)"
    if isinstance(resource, Workload):
        return str(resource.template_source)
    return str(resource)
