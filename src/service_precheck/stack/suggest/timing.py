"""Decide when the wait for a target can begin, and whether it must end."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Hashable, Iterator

from service_precheck.stack.model.containers.resolved import resolved_container
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.suggest.checks.check import Strength
from service_precheck.stack.suggest.settings.init_containers import creates_login, may_create_login

from .suggestion import Suggestion

# In seconds. Helm and Flux wait five minutes for a release by default.
DEFAULT_TIME_LIMIT = 120.0
# A revision or a version at the end of a name, or a hash such as that of kustomize.
_VERSIONED = re.compile(r"[-.](?:v?\d+$|[a-f\d]{7,}\b|[2456789bcdfghkmt]{10}$)")


def unlimited_waits(suggestions: list[Suggestion], stack: Stack) -> set[Suggestion]:
    """Return the suggestions for the workloads' own databases, except the doubtful ones."""
    own = [suggestion for suggestion in suggestions if suggestion.is_own_database]
    # The program that really needs the database may already have a wait of its own.
    left_out = [suggestion for suggestion in suggestions if suggestion.reason]
    doubtful = set(_with_common_settings(own + left_out, stack))
    return set(filter(_has_stable_settings, own)) - doubtful


def _with_common_settings(suggestions: list[Suggestion], stack: Stack) -> Iterator[Suggestion]:
    """Yield the suggestions of different programs that get an address from one chart or `envFrom`.

    A front end often gets all settings of its back end. We cannot tell which of them needs them.
    """
    groups = defaultdict[Hashable, dict[Suggestion, str]](dict)
    for suggestion in suggestions:
        workload, evidence = suggestion.workload, suggestion.evidence
        if workload.lifetime in (Lifetime.TASK, Lifetime.SCHEDULE):
            continue
        container = resolved_container(evidence.container, workload, stack).spec
        origins: list[Hashable] = [entry.source for entry in container.env_from]
        if workload.chart:
            origins.append((workload.chart.release_name, evidence.name))
        for origin in origins:
            setting = workload.namespace, origin, suggestion.name
            groups[setting][suggestion] = container.image_name
    for images in groups.values():
        if len(set(images.values())) > 1:
            yield from images


def _has_stable_settings(suggestion: Suggestion) -> bool:
    chart = suggestion.workload.chart
    if chart is None:
        return True
    if chart.lacks_values:
        # The real values may turn this database off.
        return False
    # The next release may rename such a Secret, but the gate would keep the old name.
    sources = filter(None, (variable.source for variable in suggestion.variables))
    return not any(_VERSIONED.search(source.name) for source in sources)


def earliest_position(suggestion: Suggestion, stack: Stack) -> int:
    """Return the number of init containers up to the last one that may create the login."""
    workload = suggestion.workload
    logs_in = any(strength >= Strength.LOGIN for strength in suggestion.strengths)
    may_lack_login = logs_in and not suggestion.is_own_database
    position = 0
    for number, spec in enumerate(workload.pod.init_containers, 1):
        container = resolved_container(spec.name, workload, stack)
        if creates_login(container) or (may_lack_login and may_create_login(container)):
            position = number
    return position
