"""Follow the objects that apply others: Flux's Kustomizations, and Argo CD's Applications."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import IntEnum, auto
from typing import Protocol

from service_precheck.stack.model.api.documents import Document, Identity

from .manifests import Content
from .skipped_inputs import BrokenFile

# A chart can render Applications that install it again, under new names.
MAX_DEPTH = 20
MAX_GITOPS_OBJECTS = 10_000


class Turn(IntEnum):
    """When to follow a GitOps object. One may change another, or provide its variables."""

    FIRST = auto()
    NORMAL = auto()
    LATE = auto()
    LAST = auto()


class Controller(Protocol):
    """Flux or Argo CD. A GitOps object is one of its objects that applies others."""

    def learn(self, documents: list[Document]) -> list[Document]:
        """Take note of some documents, and return the GitOps objects among them."""

    def turn(self, gitops_object: Document, /) -> Turn:
        """Return when to follow a GitOps object, given the documents so far."""

    def apply(self, gitops_objects: list[Document], /) -> list[Content]:
        """Return the content that each GitOps object applies itself."""


@dataclass(frozen=True)
class _Task:
    controller: Controller
    gitops_object: Document
    ancestors: tuple[Document, ...]

    @property
    def repeats_ancestor(self) -> bool:
        """True if it applies itself. With a prefix, it gets a new name each time."""
        if self.gitops_object.chart:
            return False
        origin = self.gitops_object.source, self.gitops_object.kind
        return any((other.source, other.kind) == origin for other in self.ancestors)


class Follower:
    """Collects all that some controllers apply. It follows each GitOps object once."""

    def __init__(self, controllers: Sequence[Controller]) -> None:
        self._controllers = controllers
        self._content = Content()
        self._pending: dict[Identity, _Task] = {}
        self._followed: set[Identity] = set()
        # The sources that exceed a limit. All that a chart renders has the source of its GitOps
        # object.
        self._endless: set[str] = set()

    def follow(self, start: Content) -> Content:
        """Return some content with all that it applies. The last version of an object counts."""
        self._add(start, ())
        while self._pending:
            for controller in self._controllers:
                batch = self._take_batch(controller)
                contents = controller.apply([task.gitops_object for task in batch])
                for task, content in zip(batch, contents, strict=True):
                    self._add(content, (*task.ancestors, task.gitops_object))
        latest = {document.identity: document for document in self._content.documents}
        return replace(self._content, documents=list(latest.values()))

    def _take_batch(self, controller: Controller) -> list[_Task]:
        """Remove and return the tasks that a controller can do in parallel now."""
        turns = {
            identity: controller.turn(task.gitops_object)
            for identity, task in self._pending.items()
            if task.controller is controller
        }
        earliest = min(turns.values(), default=None)
        due = [identity for identity, turn in turns.items() if turn is earliest]
        self._followed.update(due)
        return [self._pending.pop(identity) for identity in due]

    def _add(self, content: Content, ancestors: tuple[Document, ...]) -> None:
        self._content.add(content)
        for controller in self._controllers:
            for gitops_object in controller.learn(content.documents):
                self._queue(_Task(controller, gitops_object, ancestors))

    def _queue(self, task: _Task) -> None:
        if task.gitops_object.identity in self._followed or task.repeats_ancestor:
            return
        if task.gitops_object.source in self._endless:
            return
        count = len(self._followed) + len(self._pending)
        if len(task.ancestors) > MAX_DEPTH or count > MAX_GITOPS_OBJECTS:
            self._give_up(task.gitops_object.source)
        else:
            self._pending[task.gitops_object.identity] = task

    def _give_up(self, source: str) -> None:
        """Report a source, and drop its tasks. Each of them could render thousands more."""
        problem = f"the input has over {MAX_GITOPS_OBJECTS} releases, or {MAX_DEPTH} levels of them"
        remedy = "check whether this object includes itself"
        self._content.skipped_inputs.add(BrokenFile.at(source, problem, remedy))
        self._endless.add(source)
        for identity, task in list(self._pending.items()):
            if task.gitops_object.source == source:
                del self._pending[identity]
