"""Replace `auto` with the servers in this process's settings. `discovery` does the guessing."""

import os
from collections.abc import Mapping

from service_precheck.arguments import ENV_FILE, variable
from service_precheck.core.errors import UsageError, invalid
from service_precheck.core.file_settings import NO_FILES
from service_precheck.core.runtime import Runtime
from service_precheck.net.dns.config import Files
from service_precheck.system.environment import detect_runtime
from service_precheck.targets.auto import FILE, REQUIRED, merged
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Group, is_auto
from service_precheck.targets.options.security import ECHO_ADDS_LINE_BREAK

from .found_targets import Discovery, discover, settings_behind

MAX_NOTES = 100
# An error lists at most this many skipped settings.
MAX_LISTED_SETTINGS = 3


def discover_here(
    root: Group,
    environment: Mapping[str, str],
    *,
    optional: bool = False,
    has_timeout: bool = False,
) -> Discovery:
    """Return what `auto` finds.

    With `optional`, nothing waits for the servers, unless they are `#required`. Raises UsageError
    if `#required` finds none.
    """
    auto = merged(root.members)
    # The options of several `auto` may contradict each other.
    if errors := auto.scheme.errors(auto):
        raise UsageError(*errors)
    if optional and not auto[REQUIRED]:
        auto = auto.with_option(OPTIONAL, True)
    pod, files = _own_pod(environment), root.files
    found = discover(environment, auto, root.members, pod, files=files, has_timeout=has_timeout)
    if auto[REQUIRED] and not found.has_server:
        raise _no_server(found, way_to_settings(root, environment))
    return found


def way_to_settings(root: Group, environment: Mapping[str, str]) -> str:
    """Return the advice if `auto` finds no server."""
    if root.files.variants:
        return "profiles and later documents do not count, so name the servers as targets"
    if merged(root.members)[FILE]:
        return "name the servers as targets"
    if os.path.exists(".env") and not environment.get(variable(ENV_FILE)):
        return "to load this folder's .env, add --env-file .env"
    return "name the servers as targets, or add their file with auto#file=PATH"


def _no_server(found: Discovery, advice: str) -> UsageError:
    skipped = [f"{name} because {reason}" for name, reason in found.skipped.items()]
    problem = "auto#required found no database, cache, queue or search server in the variables"
    if skipped:
        problem += f", and skipped {', '.join(skipped[:MAX_LISTED_SETTINGS])}"
    return invalid(problem, f"give the gate the application's variables; {advice}")


def expand(
    root: Group,
    environment: Mapping[str, str],
    *,
    optional: bool = False,
    has_timeout: bool = False,
) -> Group:
    """Return the written targets followed by the discovered ones, with notes about the latter.

    Raises UsageError.
    """
    found = discover_here(root, environment, optional=optional, has_timeout=has_timeout)
    notes = []
    for node in found.targets:
        names = settings_behind(node)
        notes.append(f"found {node.name} in {', '.join(names)}")
        for name in names:
            # The gate removes a line break from an address, but many drivers do not.
            if environment.get(name, "").endswith("\n"):
                notes.append(f"{name} ends with a line break; {ECHO_ADDS_LINE_BREAK}")
    for name, reason in found.skipped.items():
        if reason.needs_attention:
            notes.append(f"skipped {name}: {reason}")
    del notes[MAX_NOTES:]
    members = [node for node in root.members if not is_auto(node)]
    if not (found.targets or members):
        advice = way_to_settings(root, environment)
        notes.append(f"found no database, cache, queue or search server to check; {advice}")
    members += found.targets
    return root.replace(
        need=len(members), members=tuple(members), notes=tuple(notes), files=NO_FILES
    )


def _own_pod(environment: Mapping[str, str]) -> tuple[str, ...] | None:
    """Return the name and the addresses of this pod, or None outside a pod."""
    if detect_runtime(environment) is not Runtime.POD:
        return None
    name = environment.get("HOSTNAME", "").lower()
    return (name, *Files().addresses(name))
