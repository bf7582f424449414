"""Find the revision that our Helm has created, and how far it has come."""

from contextlib import suppress
from dataclasses import replace

from service_precheck.core.errors import UsageError, invalid
from service_precheck.stack.inputs.requests import Source
from service_precheck.stack.model.containers.known_secrets import ReleaseSecrets
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.rollout.release import Hook, Member, Release, Stage
from service_precheck.stack.rollout.sources.manifests import described_by
from service_precheck.stack.why.answer.steps import runs_once

from .process import Process
from .queries import Queries, Revision

_UNDER_WAY = ("pending-install", "pending-upgrade", "deployed")


class Helm:
    """The deployer for a running Helm.

    earlier: the history before its start.
    known: the release so far. It has no members until Helm has created its revision.
    number, stable: the numbers of this revision and of the last deployed one before it, or 0.
    """

    requests = 2

    def __init__(
        self,
        process: Process,
        queries: Queries,
        earlier: list[Revision],
        known: Release,
        *,
        runs_hooks: bool,
    ) -> None:
        self.earlier = earlier
        self.known = known
        self.number = 0
        self.stable = max((item.number for item in earlier if item.status == "deployed"), default=0)
        self._process = process
        self._queries = queries
        self._runs_hooks = runs_hooks
        self._has_succeeded = False

    def is_working(self) -> bool:
        """Pass on Helm's output, and return True until it has ended, or we have got a signal."""
        return self._process.poll() is None and not self._process.received

    def release(self, _cluster: Source) -> Release:
        """Return the release as it is now. Raises UsageError."""
        stage = self._stage()  # It may update `known`.
        return replace(self.known, stage=stage)

    def _stage(self) -> Stage:
        status = self._process.poll()
        if self._process.received:
            return Stage.INTERRUPTED
        if status:
            with suppress(UsageError):
                self._find_revision(history := self._queries.history())
                # Our Helm has failed at the lock of another one, whose revision we have followed.
                if self._is_under_way(history):
                    self.number, self.known = 0, Release(self.known.namespace)
            return Stage.FAILED
        history = self._queries.history()
        if not self._has_succeeded:
            self._find_revision(history)
        if status is None:
            if self._is_under_way(history):
                return Stage.WORKING
            return Stage.UNDOING if self.number else Stage.PREPARING
        if not self.number:
            raise invalid("Helm has ended without a new revision", "check helm history")
        self._has_succeeded = True
        return Stage.DONE if history and history[-1].number == self.number else Stage.REPLACED

    def _is_under_way(self, history: list[Revision]) -> bool:
        return any(item.number == self.number and item.status in _UNDER_WAY for item in history)

    def _find_revision(self, history: list[Revision]) -> None:
        """Another Helm may have finished a revision while ours was still loading its chart."""
        last = self.earlier[-1].number if self.earlier else 0
        new = [item for item in history if item.number > last and not item.is_rollback]
        if not new or new[-1].number == self.number:
            return
        revision = new[-1]
        manifests = self._queries.objects("manifest", revision.number)
        hooks = self._queries.objects("hooks", revision.number) if self._runs_hooks else []
        previous = self._queries.objects("manifest", self.stable) if self.stable else []
        action = "install" if revision.status == "pending-install" or not last else "upgrade"
        release = described_by(manifests, self.known.namespace)
        self.number = revision.number
        self.known = replace(
            release,
            members=(*_hook_members(hooks, action), *release.members),
            began=self.known.began,
            previous=Stack(previous),
            secrets=ReleaseSecrets((*manifests, *hooks, *previous)),
        )


def _hook_members(hooks: list[Object], action: str) -> list[Member]:
    """Return the hooks that Helm waits for during an installation or an upgrade."""
    members = []
    for hook in hooks:
        events = hook.annotations.get(HOOK, "").lower().replace(" ", "").split(",")
        if runs_once(hook) and f"pre-{action}" in events:
            members.append(Member(hook.reference, hook=Hook.BEFORE))
        elif runs_once(hook) and f"post-{action}" in events:
            members.append(Member(hook.reference, hook=Hook.AFTER))
    return members
