"""Collect what one look shows about a commit: the members that it has reached, and the holds."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from service_precheck.core.errors import InvalidInput
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.configs import ConfigMap
from service_precheck.stack.model.objects.operators.releases import FluxObject
from service_precheck.stack.model.objects.parsing import class_for
from service_precheck.stack.rollout.followed import has_followed_kind
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.rollout.release import Hook, Member, UnfollowableError

from .commit import Commit
from .objects import Objects


@dataclass
class Trace:
    """One look at a commit.

    start, now, deadline: the cluster's times of the command's start, this look, and the timeout.
    began: the time at which the tool has taken up the commit, or 0.
    """

    commit: Commit
    objects: Objects
    start: float
    now: float
    deadline: float
    began: float = 0
    members: dict[Reference, Member] = field(default_factory=dict)
    holds: dict[Reference, Hold] = field(default_factory=dict)
    doubts: list[str] = field(default_factory=list)

    def add(self, objects: Iterable[Reference], hook: Hook | None = None) -> None:
        """Follow those objects that can fail."""
        for item in objects:
            # A ConfigMap has no state, and the holds cover Flux's own objects.
            if has_followed_kind(item) and not issubclass(class_for(item), ConfigMap | FluxObject):
                self.members[item] = Member(item, hook=hook)

    def parent[Parent: Object](self, kind: type[Parent], name: Reference | None) -> Parent | None:
        """Return the object that applies another. If it is unreadable, note a doubt."""
        if name and self.objects.is_forbidden(name):
            self.doubts.append(f"You are not allowed to read {name}, which may still be behind.")
            return None
        return self.objects.get(kind, name)

    def hold(self, hold: Hold) -> None:
        """Note a hold, unless its object already has one."""
        self.holds.setdefault(hold.resource.reference, hold)


def unfollowable(
    problem: str, correction: str = "follow the rendered manifests with -f"
) -> UnfollowableError:
    """Return the error for an object through which we cannot follow a commit."""
    return UnfollowableError(InvalidInput(problem, correction))


def other_cluster(item: Reference) -> UnfollowableError:
    """Return the error for an object that deploys to another cluster."""
    problem = f"{item} deploys to another cluster, whose pods this command cannot see"
    return unfollowable(problem, "follow the manifests in that cluster, with --context and -f")
