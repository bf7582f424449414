"""Decide whether the findings of `auto` are an error. A gate that checks nothing must not open."""

from service_precheck.auto.advice import ignore_advice
from service_precheck.catalogue.rows import Category
from service_precheck.core.errors import ErrorKind, InvalidInput, Masked
from service_precheck.discovery.servers.addresses import Broken
from service_precheck.discovery.settings.names import key_named
from service_precheck.targets.auto import REQUIRED
from service_precheck.targets.common_options import ON_TIMEOUT, OPTIONAL, TIMEOUT
from service_precheck.targets.groups import AUTO
from service_precheck.targets.target import Target

from .found_targets import Discovery

# An error lists at most this many settings.
MAX_LISTED_SETTINGS = 3


def errors_in(
    found: Discovery, auto: Target, advice: str, *, may_be_empty: bool
) -> list[InvalidInput]:
    """Return the errors for which the gate exits.

    `advice` says how to supply the settings. With `may_be_empty`, `auto` need not find a server.
    """
    if not auto[REQUIRED] and (auto[OPTIONAL] or auto[TIMEOUT]):
        # The user wants the application to start in any case.
        return []
    errors = _errors(found, auto, advice, may_be_empty=may_be_empty)
    return list(errors.values())[:MAX_LISTED_SETTINGS]


def skipped_errors(
    found: Discovery, auto: Target, advice: str, *, may_be_empty: bool
) -> list[Target]:
    """Return a target that the gate skips at once for each error that only `#timeout=` allows.

    The gate's result then shows what would block the application without that option.
    """
    if not auto[TIMEOUT] or auto[OPTIONAL] or auto[REQUIRED]:
        return []
    from service_precheck.targets.building.unusable import stand_in  # noqa: PLC0415 rarely needed

    options = TIMEOUT.given(auto[TIMEOUT]) + ON_TIMEOUT.given("start")
    targets = []
    for name, error in _errors(found, auto, advice, may_be_empty=may_be_empty).items():
        target = stand_in(error._replace(given=Masked(name or AUTO)), options)
        targets.append(target.replace(found_in=(name,) if name else ()))
    return targets


def _errors(
    found: Discovery, auto: Target, advice: str, *, may_be_empty: bool
) -> dict[str, InvalidInput]:
    """Return each error by its setting's name. If `auto` finds nothing, that name is empty."""
    broken = {
        name: InvalidInput(f"auto cannot use {name}: {reason}", _repair(name, reason, found))
        for name, reason in found.skipped.items()
        if isinstance(reason, Broken)
    }
    if broken or found.has_server:
        return broken
    is_explained = any(reason.explains_absence for reason in found.skipped.values())
    if not auto[REQUIRED] and (may_be_empty or is_explained):
        return {}
    subject = "auto#required" if auto[REQUIRED] else "auto"
    problem = f"{subject} found no database, cache, queue or search server in the variables"
    if skipped := [f"{name} because {reason}" for name, reason in found.skipped.items()]:
        problem += f", and skipped {', '.join(skipped[:MAX_LISTED_SETTINGS])}"
    has_suspect = any(reason.needs_attention for reason in found.skipped.values())
    kind = ErrorKind.OTHER if auto[REQUIRED] or has_suspect else ErrorKind.NO_SERVER
    return {"": InvalidInput(problem, advice, kind=kind)}


def _repair(name: str, reason: Broken, found: Discovery) -> str:
    """Return the advice for a broken address. Nobody should ignore that of the only database."""
    key = key_named(name)
    category = key.backing_service.category if key.backing_service else key.category
    if category is Category.DATABASE and not found.has_database:
        return reason.advice
    return f"{reason.advice}; if the application does not use it, {ignore_advice([name])}"
