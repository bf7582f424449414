"""Decide how far Flux has come with a HelmRelease.

It has no commit. Once its Kustomization has applied ours, its present generation is the one to
follow. A chart in the same repository must also come from the commit.
"""

import math
import posixpath
from dataclasses import replace

from service_precheck.stack.inputs.requests import Listing
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import HOOK
from service_precheck.stack.model.objects.operators.releases import (
    FluxSource,
    Release,
    source_reference,
)
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.rollout.release import Hook
from service_precheck.stack.rollout.sources.cluster import KINDS
from service_precheck.stack.rollout.sources.gitops.trace import Trace
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.fetching.containers import controller_kind
from service_precheck.stack.why.fetching.releases import destinations, flux_command, source_of
from service_precheck.stack.why.fetching.requests import only

from .holds import failed, missing, unattempted
from .inputs import changed_input
from .sources import Sources, unfetched

# With these reasons, Ready is false although nothing has failed.
_WAITING = ("SourceNotReady", "HealthCheckCanceled")
_CHART_FILES = ("Chart.yaml", "values.yaml", "templates", "charts", "crds", "files")
_UNKNOWN_CHANGES = (
    "Flux ignores a changed chart with the same version. "
    "To detect that, run this command in a clone that has the commit's parent."
)


def chart_of(release: Release) -> Reference | None:
    """Return the source with the packed chart. Flux creates it for a chart in the spec."""
    source = release.fetches_from
    if source is None or release.spec.chart_ref:
        return source
    return source_reference("HelmChart", source.namespace, f"{release.namespace}-{release.name}")


def origin_of(chart: FluxSource) -> Reference | None:
    """Return the repository or the bucket with the files of a HelmChart."""
    origin = source_of(chart)
    return None if origin.kind in ("", "helmrepository") else origin


def follow_helm(trace: Trace, sources: Sources, release: Release) -> bool:
    """Return True if Helm is done. Otherwise, add the hold, and the workloads changed so far."""
    ready, name = release.condition("Ready"), chart_of(release)
    chart = trace.objects.get(FluxSource, name)
    if not release.is_observed or name is None:
        trace.hold(unattempted(release))
    elif chart is None:
        trace.hold(missing(release, name))
    elif hold := _chart_hold(trace, sources, chart) or _before_helm(trace, release, chart):
        trace.hold(hold)
    elif not ready.is_true:
        activity = Hold(release, "is running Helm", (ready.message,), is_fallback=True)
        hold = failed(release, trace.deadline) if ready.is_false else activity
        trace.hold(replace(hold, namespaces=frozenset(destinations(release))))
        _add_changed(trace, release, max(release.last_applied, chart.artifact.last_update_time))
    else:
        # Older versions of Flux have no inventory for Helm.
        own = [] if release.inventory else _workloads(trace, release)
        trace.add(item.reference for item in own if HOOK not in item.annotations)
        return True
    return False


def _chart_hold(trace: Trace, sources: Sources, chart: FluxSource) -> Hold | None:
    origin = trace.objects.get(FluxSource, origin_of(chart))
    if origin is None:
        hold = sources.hold(chart)
        return hold and _until_next_index(trace, chart, hold)
    if hold := sources.hold(origin) or sources.hold(chart):
        return hold
    # Flux sets this revision before the build, and keeps the old chart after a failure.
    is_attempted = chart.status.observed_source_artifact_revision == origin.artifact.revision
    if not is_attempted or not chart.is_ready:
        return unfetched(chart)
    return _unchanged_version(trace, chart, origin) if sources.is_ours(origin) else None


def _until_next_index(trace: Trace, chart: FluxSource, hold: Hold) -> Hold:
    """Return a hold that does not stop the command while the next poll may find a new version."""
    name = source_of(chart)
    if name.kind != "helmrepository" or trace.objects.is_forbidden(name):
        return hold
    index = trace.objects.get(FluxSource, name)
    if index is None or index.spec.type == "oci" or hold.reason is not Reason.FAILED_SYNC:
        return hold
    is_due = trace.now < chart.last_applied + index.interval < trace.deadline
    advice = f"if the version is new, run {flux_command('reconcile', index)}"
    return replace(hold, advice=advice, reason=Reason.OTHER if is_due else hold.reason)


def _unchanged_version(trace: Trace, chart: FluxSource, origin: FluxSource) -> Hold | None:
    """Return a hold if Flux ignores a change. By default, it packs each version only once."""
    since = min(origin.artifact.last_update_time, trace.commit.time or math.inf)
    if chart.spec.reconcile_strategy == "Revision" or chart.artifact.last_update_time >= since:
        return None
    files = (*(f"{chart.spec.chart}/{part}" for part in _CHART_FILES), *chart.spec.values_files)
    paths = [posixpath.normpath(f"./{file}") for file in files]
    is_changed = trace.commit.changes(*paths)
    if is_changed is None:
        trace.doubts.append(_UNKNOWN_CHANGES)
    elif not is_changed and trace.commit.has_changed_since(chart.artifact.last_update_time, *paths):
        trace.doubts.append(
            f"An earlier change to {chart} is not live, because its version is the same."
        )
    if not is_changed:
        return None
    words = f"ignores the commit's changes, because its version is still {chart.artifact.revision}"
    advice = "then raise the version in Chart.yaml, or set reconcileStrategy: Revision"
    return Hold(chart, words, (), advice, CauseKind.FLUX, Reason.GIVEN_UP)


def _before_helm(trace: Trace, release: Release, chart: FluxSource) -> Hold | None:
    """Return None if Helm's last action has used the present spec, chart and values."""
    status, ready = release.status, release.condition("Ready")
    if ready.reason in _WAITING:
        return unattempted(release)
    results = (release.condition(name).reason for name in ("Released", "Remediated", "TestSuccess"))
    if ready.is_false and ready.reason not in results:
        return failed(release, trace.deadline)
    attempted = (status.last_attempted_revision, status.last_attempted_revision_digest)
    has_chart = _version(chart.artifact.revision) in map(_version, attempted)
    if status.last_attempted_generation != release.metadata.generation:
        return unattempted(release)
    if not has_chart and chart.kind != "ExternalArtifact":
        return unattempted(release)
    return changed_input(trace, release)[1]


def _version(revision: str) -> str:
    """Return an image's digest, or a chart's version. A tag and Chart.yaml may differ by a `v`."""
    return revision.rpartition("@")[2].removeprefix("v")


def _add_changed(trace: Trace, release: Release, since: float) -> None:
    """Add the workloads that Helm has changed. The inventory changes only after its end."""
    for item in _workloads(trace, release):
        if item.last_applied >= max(since, trace.began):
            trace.add([item.reference], Hook.BEFORE if HOOK in item.annotations else None)


def _workloads(trace: Trace, release: Release) -> list[Workload]:
    found: list[Workload] = []
    for namespace in sorted(destinations(release)):
        for kind in KINDS:
            found += only(Workload, trace.objects.listed(Listing(f"{kind}s", namespace)) or ())
    return [w for w in found if w.applied_by == release.reference and not controller_kind(w)]
