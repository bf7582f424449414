"""A release: every object that was deployed, at the version that was asked for."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Protocol

from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.requests import Source
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.containers.known_secrets import ReleaseSecrets
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import workload_kind

from .holds import Hold


class Stage(Enum):
    """How far the program that deploys a release has come."""

    # It has not shown yet what the release is.
    PREPARING = auto()
    WORKING = auto()
    # It has given up, and may be rolling back.
    UNDOING = auto()
    DONE = auto()
    FAILED = auto()
    INTERRUPTED = auto()
    # Somebody else has deployed another version since.
    REPLACED = auto()


class Hook(Enum):
    """When a hook runs, in relation to the other objects of its release."""

    BEFORE = auto()
    AFTER = auto()


@dataclass(frozen=True)
class Member:
    """An object to follow. Its `manifest` is None if only its name is known."""

    reference: Reference
    manifest: Object | None = None
    hook: Hook | None = None


@dataclass(frozen=True)
class Revision:
    """The commit that the `root` should deploy, and a `later` one that has overtaken it, or ""."""

    root: Reference
    commit: str
    later: str = ""


@dataclass(frozen=True)
class Release:
    """What is known about a release at one moment.

    namespace: the one for objects that name none.
    ignored: the objects that are left out, each with the reason.
    began: the cluster's time at which the deployer started, if that is known. Otherwise 0.
    previous: the manifests of the version before this one, if the deployer has them.
    revision, holds: the commit, if Flux or Argo CD deploys it, and what keeps them from finishing.
    doubts: sentences about what the deployer could not check.
    """

    namespace: str
    members: tuple[Member, ...] = ()
    ignored: Mapping[Reference, str] = field(default_factory=dict)
    stage: Stage = Stage.DONE
    began: float = 0
    previous: Stack | None = None
    secrets: ReleaseSecrets = field(default_factory=ReleaseSecrets)
    revision: Revision | None = None
    holds: tuple[Hold, ...] = ()
    doubts: tuple[str, ...] = ()

    @property
    def workloads(self) -> list[Reference]:
        """The members that run pods."""
        return [member.reference for member in self.members if workload_kind(member.reference)]

    @property
    def hooks(self) -> list[Reference]:
        """The members that are hooks."""
        return [member.reference for member in self.members if member.hook]

    @property
    def has_own_deployer(self) -> bool:
        """True if we have started the deployer, so that we know what it has applied."""
        return bool(self.began) and not self.revision


class UnfollowableError(UsageError):
    """A release that no further look can judge."""


class Deployer(Protocol):
    """Knows a release. `requests` is the number of its own requests for each look."""

    requests: int

    def is_working(self) -> bool:
        """Return True until it has ended. This is quick."""

    def release(self, cluster: Source, /) -> Release:
        """Return the release as it is now. Raises UsageError."""


@dataclass
class Deployed:
    """The deployer of a release that somebody else has applied, or will."""

    known: Release
    requests: int = 0

    def is_working(self) -> bool:
        """Return False."""
        return False

    def release(self, _cluster: Source) -> Release:
        """Return the release."""
        return self.known
