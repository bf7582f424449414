"""Decide whether a source has the files that the commit asks for."""

import re
from functools import cache

from service_precheck.stack.model.objects.operators.releases import FluxSource
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.rollout.sources.gitops.commit import Tip
from service_precheck.stack.rollout.sources.gitops.trace import Trace
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.fetching.releases import flux_command

from .holds import suspended

# Flux writes `main@sha1:HASH`. The annotation of an image may also be `main/HASH`, or only a hash.
_ORIGIN = re.compile(r"(?:(.*)[@/])?(?:sha\d+:)?(\w*)")


def tip_in(origin: str, source: FluxSource) -> Tip:
    """Return the branch and the commit in one of a source's revisions. Both may be ""."""
    found = _ORIGIN.fullmatch(origin)
    branch, commit = found.groups("") if found else ("", "")
    return Tip(source.reference, branch, commit)


class Sources:
    """The sources during one look. The commit belongs to the repository `ours`."""

    def __init__(self, trace: Trace, ours: FluxSource) -> None:
        self._commit, self._doubts = trace.commit, trace.doubts
        self._ours = ours
        # Many releases share a source, and each check may run Git.
        self.hold = cache(self._hold)

    def is_ours(self, source: FluxSource | None) -> bool:
        """Return True if a source should get the commit."""
        return source is not None and source.is_copy_of(self._ours)

    def _hold(self, source: FluxSource) -> Hold | None:
        """Return None if a source has the commit. Any other must only match its spec."""
        tip = tip_in(source.origin, source)
        if not self.is_ours(source):
            # A pipeline may build an image from our repository, or a tag may name an old commit.
            if self._commit.descends_from(tip.hash) and not self._commit.is_contained_in(tip.hash):
                self._doubts.append(f"{source} still has the earlier commit {tip.hash[:7]}.")
            return None if source.has_current_artifact else unfetched(source)
        if self._commit.has_reached(tip):
            return None
        if source.is_suspended:
            return suspended(source)
        if source.condition("Ready").is_false:
            # An outage of the Git server is not a fault of the commit.
            return _failed(source, Reason.OTHER)
        words, advice = self._commit.explain_absence(tip, flux_command("reconcile", source))
        return Hold(source, words, advice=advice)


def unfetched(source: FluxSource) -> Hold:
    """Return the hold of a source that lacks the files for its spec, perhaps a new one."""
    if source.is_suspended:
        return suspended(source)
    if source.is_observed and source.condition("Ready").is_false:
        return _failed(source, Reason.FAILED_SYNC)
    return Hold(source, "has not been fetched yet")


def _failed(source: FluxSource, reason: Reason) -> Hold:
    message = source.condition("FetchFailed").message or source.condition("Ready").message
    words = "cannot be built" if source.condition("BuildFailed").is_true else "cannot be fetched"
    return Hold(source, words, (message,), kind=CauseKind.FLUX, reason=reason)
