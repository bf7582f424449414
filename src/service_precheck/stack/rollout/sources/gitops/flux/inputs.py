"""Find the values and variables that Flux has not read since Git changed them.

By default, a changed ConfigMap or Secret takes effect only at the release's next interval. No
status shows that, so we compare the times.
"""

from service_precheck.stack.inputs.requests import Listing
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.rollout.sources.gitops.trace import Trace
from service_precheck.stack.why.fetching.releases import flux_command
from service_precheck.stack.why.fetching.requests import only


def changed_input(trace: Trace, release: Release) -> tuple[float, Hold | None]:
    """Return when Git has last changed an input, and a hold if Flux has not read it since."""
    times = {item: _changed_at(trace, release, item) for item in release.inputs}
    hold = None
    if item := next((item for item in times if times[item] > release.attempt_began), None):
        advice = (
            f"it waits for its interval; to go on now, run {flux_command('reconcile', release)}"
        )
        hold = Hold(release, f"has not read the changed {item} yet", advice=advice)
    return max(times.values(), default=0), hold


def _changed_at(trace: Trace, release: Release, item: Reference) -> float:
    """Return when a Kustomization has last changed an input, or 0 if none has applied it."""
    parent = trace.objects.applier(item)
    if parent is None:
        return 0
    is_changed_too = release.applied_by == parent.reference and release.last_applied >= trace.began
    if item.kind == "secret" and is_changed_too:
        # Flux applies the Secret before the release, but its event may come after the attempt.
        return 0
    # We never request a Secret, but the Kustomization's events list what it has changed.
    listing = Listing("events", parent.namespace, fields="involvedObject.kind=Kustomization")
    if item.kind == "configmap":
        listing = Listing("configmaps", item.namespace, fields=f"metadata.name={item.name}")
    found = trace.objects.listed(listing)
    if found is None:
        trace.doubts.append(f"You are not allowed to see whether the commit has changed {item}.")
        return 0
    if item.kind == "configmap":
        return max((other.last_applied for other in found), default=0)
    name = f"Secret/{item.namespace}/{item.name}"
    lines = (f"{name} created", f"{name} configured")
    changes = (
        event for event in only(Event, found) if any(line in event.message for line in lines)
    )
    return max((event.time for event in changes), default=0)
