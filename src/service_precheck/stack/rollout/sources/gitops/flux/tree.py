"""Walk from a release up to its parents, down to its children, and to what these wait for.

The commit may change a release itself. It may also change its values or its source. So a
release counts only after the Kustomizations that apply these have applied the commit.
"""

from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.objects.operators.releases import FluxSource, Release
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.rollout.sources.gitops.trace import Trace, other_cluster, unfollowable
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.releases import children

from .helm_releases import chart_of, follow_helm, origin_of
from .holds import missing, suspended
from .kustomizations import before_applying, health_check
from .sources import Sources, tip_in


def follow_release(trace: Trace, root: Release) -> None:
    """Add the members and the holds of a release, and of all below it. Raises UsageError."""
    if root.spec.kube_config:
        raise other_cluster(root.reference)
    ours = _repository(trace, root)
    sources = Sources(trace, ours)
    if not sources.hold(ours):
        trace.began = ours.artifact.last_update_time
    _Tree(trace, sources).reach(root)


def _parent(trace: Trace, release: Release) -> Release | None:
    name = release.applied_by
    return trace.parent(Release, name) if name and name.kind == "kustomization" else None


def _repository(trace: Trace, root: Release) -> FluxSource:
    """Return the source of the commit. For a HelmRelease, it has the manifest or the chart."""
    names = [root.fetches_from]
    if root.kind == "HelmRelease":
        parent = trace.objects.get(Release, root.applied_by)
        chart = trace.objects.get(FluxSource, chart_of(root))
        names = [parent.fetches_from if parent else None, origin_of(chart) if chart else None]
        names += [chart.reference] if chart and chart.origin else []
    found = list(filter(None, (trace.objects.get(FluxSource, name) for name in names)))
    if not found and names[0]:
        raise unfollowable(f"the source {names[0]} does not exist", "create it first")
    if not found:
        problem = f"no Kustomization applies {root}, so it has no commit"
        raise unfollowable(problem)
    tips = {source: tip_in(source.origin, source).hash for source in found}
    known = (
        s
        for s in found
        if trace.commit.is_contained_in(tips[s]) or trace.commit.descends_from(tips[s])
    )
    source = next(known, found[0])
    if source.kind == "Bucket":
        raise unfollowable(f"{root} comes from {source}, which has no commits")
    if source.artifact.revision and not source.origin:
        problem = f"the artifact of {source} has no annotation org.opencontainers.image.revision"
        raise unfollowable(problem, "push it with flux push artifact --revision=main@sha1:HASH")
    return source


class _Tree:
    """One walk. It visits each release once."""

    def __init__(self, trace: Trace, sources: Sources) -> None:
        self._trace = trace
        self._objects = trace.objects
        self._sources = sources
        self._followed: set[Release] = set()
        self._is_applied: dict[Release, bool] = {}

    def reach(self, release: Release) -> None:
        """Follow a release once its parents have applied the commit."""
        if self._has_reached(_parent(self._trace, release), release):
            self._follow(release)

    def _has_reached(self, first: Release | None, below: Release) -> bool:
        """Return True if a Kustomization and its parents have the commit, as far as they should."""
        line = [below]
        while first and first not in line and self._sources.is_ours(self._source(first)):
            line.append(first)
            first = _parent(self._trace, first)
        return all(map(self._has_applied, reversed(line[1:])))

    def _has_inputs(self, release: Release) -> bool:
        """Return True if the commit has reached those that apply a release's values and source."""
        names = [*release.inputs, *filter(None, [release.fetches_from])]
        appliers = (self._objects.applier(name) for name in names if name.kind != "helmrepository")
        return all(self._has_reached(applier, release) for applier in appliers)

    def _follow(self, release: Release) -> None:
        if release in self._followed:
            return
        self._followed.add(release)
        if release.spec.kube_config:
            raise other_cluster(release.reference)
        if not self._has_inputs(release):
            return
        if release.kind == "HelmRelease":
            self._follow_helm(release)
        elif self._has_applied(release):
            self._follow_members(release)
            self._trace.add(item for item in release.health_checks if not release.spec.wait)
            if hold := health_check(release):
                self._trace.hold(hold)

    def _follow_helm(self, release: Release) -> None:
        if release.is_suspended:
            self._trace.hold(suspended(release))
        elif _waits_for_others(release):
            self._trace.hold(self._follow_dependencies(release))
        elif follow_helm(self._trace, self._sources, release):
            self._follow_members(release)

    def _follow_members(self, release: Release) -> None:
        self._trace.add(release.inventory)
        for name in children(release):
            if child := self._objects.get(Release, name):
                self._follow(child)
            else:
                self._trace.hold(missing(release, name))

    def _source(self, release: Release) -> FluxSource | None:
        return self._objects.get(FluxSource, release.fetches_from)

    def _has_applied(self, release: Release) -> bool:
        """Return True if a Kustomization has applied the commit. Otherwise, add the reason."""
        if release not in self._is_applied:
            self._is_applied[release] = False
            if hold := self._before_applying(release):
                self._trace.hold(hold)
            self._is_applied[release] = hold is None
        return self._is_applied[release]

    def _before_applying(self, release: Release) -> Hold | None:
        source = self._source(release)
        if source is None:
            return missing(release, release.fetches_from or release.reference)
        if release.is_suspended:
            status = release.status
            tip = tip_in(
                status.last_applied_origin_revision or status.last_applied_revision, source
            )
            return None if self._trace.commit.is_contained_in(tip.hash) else suspended(release)
        if hold := self._sources.hold(source):
            return hold
        hold = before_applying(self._trace, release, source.artifact.revision)
        return self._follow_dependencies(release) if hold and _waits_for_others(release) else hold

    def _follow_dependencies(self, release: Release) -> Hold:
        """Return the hold of a release that waits for others. Follow those, wherever they are."""
        needed = {name: self._objects.get(Release, name) for name in release.depends_on}
        if absent := [name for name, other in needed.items() if other is None]:
            return missing(release, absent[0])
        if release in reachable(release, self._dependencies):
            words = "waits for itself through dependsOn"
            advice = "then remove one entry of the cycle"
            return Hold(release, words, (), advice, CauseKind.CYCLE, Reason.CYCLE)
        awaited = [other for other in filter(None, needed.values()) if not self._is_done(other)]
        for other in awaited:
            if not other.spec.kube_config:
                self.reach(other)
        words = "has not noticed yet that its dependencies are ready"
        if awaited:
            words = f"waits for {first_few(awaited)}"
        quotes = (release.condition("Ready").message,)
        return Hold(release, words, quotes, is_fallback=bool(awaited))

    def _dependencies(self, release: Release) -> list[Release | None]:
        return [self._objects.get(Release, name) for name in release.depends_on]

    def _is_done(self, release: Release) -> bool:
        """Return True if Flux accepts a release as a dependency."""
        source = self._source(release) if release.kind == "Kustomization" else None
        if source is None or not self._sources.is_ours(source):
            return release.is_ready
        return release.is_ready and release.status.last_applied_revision == source.artifact.revision


def _waits_for_others(release: Release) -> bool:
    return release.is_observed and release.condition("Ready").reason == "DependencyNotReady"
