"""Decide whether the findings of `auto` are an error. A gate that checks nothing must not open."""

from service_precheck.core.errors import InvalidInput
from service_precheck.discovery.servers.addresses import Broken
from service_precheck.targets.auto import REQUIRED
from service_precheck.targets.common_options import OPTIONAL, TIMEOUT
from service_precheck.targets.target import Target

from .found_targets import Discovery
from .hints import ignore_advice

# An error lists at most this many settings.
MAX_LISTED_SETTINGS = 3


def errors_in(
    found: Discovery, auto: Target, advice: str, *, has_other_targets: bool
) -> list[InvalidInput]:
    """Return the errors for which the gate exits. `advice` says how to supply the settings."""
    if not auto[REQUIRED] and (auto[OPTIONAL] or auto[TIMEOUT]):
        # The user wants the application to start in any case.
        return []
    broken = [
        InvalidInput(
            f"auto cannot use {name}: {reason}",
            f"{reason.advice}; if the application does not use it, {ignore_advice([name])}",
        )
        for name, reason in found.skipped.items()
        if isinstance(reason, Broken)
    ]
    if broken or found.has_server:
        return broken[:MAX_LISTED_SETTINGS]
    is_explained = any(reason.explains_absence for reason in found.skipped.values())
    if not auto[REQUIRED] and (has_other_targets or is_explained):
        return []
    subject = "auto#required" if auto[REQUIRED] else "auto"
    problem = f"{subject} found no database, cache, queue or search server in the variables"
    if skipped := [f"{name} because {reason}" for name, reason in found.skipped.items()]:
        problem += f", and skipped {', '.join(skipped[:MAX_LISTED_SETTINGS])}"
    remedy = "give the gate the application's variables (in a pod, env and envFrom)"
    return [InvalidInput(problem, f"{remedy}; {advice}")]
