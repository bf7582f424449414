"""Replace `auto` with the servers in this process's settings. `discovery` does the guessing."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.core.file_settings import NO_FILES
from service_precheck.core.runtime import Caller, Runtime
from service_precheck.core.text import ECHO_ADDS_LINE_BREAK
from service_precheck.net.dns.config import Files
from service_precheck.system.environment import detect_runtime
from service_precheck.targets.auto import FILE, REQUIRED, merged
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Group, Node, is_auto
from service_precheck.targets.target import Target

from . import localhost
from .found_targets import Discovery, discover, settings_behind
from .localhost import Surroundings
from .rejections import errors_in, skipped_errors

MAX_NOTES = 100


class Findings(NamedTuple):
    """What `auto` finds in this process, and what the gate does about its faults."""

    discovery: Discovery
    # The gate exits with these.
    errors: list[InvalidInput]
    # With `#timeout=`, these targets stand for the errors.
    skipped: list[Target]
    # What to do if `auto` finds no server.
    advice: str


def discover_here(
    root: Group, environment: Mapping[str, str], where: Surroundings, *, may_be_empty: bool = False
) -> Findings:
    """Return what `auto` finds. Raises UsageError for its options.

    The monitor's readiness needs the servers only if they are `#required`.
    """
    auto = merged(root.members)
    # The options of several `auto` may contradict each other.
    if conflicts := auto.scheme.errors(auto):
        raise UsageError(*conflicts)
    if where.caller is Caller.MONITOR and not auto[REQUIRED]:
        auto = auto.with_option(OPTIONAL, True)
    pod = _own_pod(environment) if where.runtime is Runtime.POD else None
    found = discover(environment, auto, root.members, pod, files=root.files, where=where)
    advice = remedy = _way_to_settings(root)
    if where.caller is not Caller.GATE_WITH_COMMAND:
        # A command would get the same variables as the gate.
        remedy = f"give the gate the application's variables (in a pod, env and envFrom); {advice}"
    may_be_empty |= not all(map(is_auto, root.members))
    errors = errors_in(found, auto, remedy, may_be_empty=may_be_empty)
    skipped = skipped_errors(found, auto, remedy, may_be_empty=may_be_empty)
    return Findings(found, errors, skipped, advice)


def _way_to_settings(root: Group) -> str:
    """Return the advice if `auto` finds no server."""
    if root.files.variants:
        return "profiles and later documents do not count, so name the servers as targets"
    if root.files.advice:
        return root.files.advice
    if merged(root.members)[FILE]:
        return "name the servers as targets"
    return "name the servers as targets, or add their file with auto#file=PATH"


def expand(
    root: Group, environment: Mapping[str, str], caller: Caller, *, may_be_empty: bool
) -> Group:
    """Return the written targets followed by the discovered ones, with notes about the latter.

    Raises UsageError.
    """
    where = Surroundings(detect_runtime(environment), localhost.is_closed, caller)
    found, errors, skipped, advice = discover_here(
        root, environment, where, may_be_empty=may_be_empty
    )
    if errors:
        raise UsageError(*errors)
    members, targets = list(found.written), list(found.targets)
    if caller is Caller.MONITOR:
        from .monitored import monitored  # noqa: PLC0415 the gate does not need it

        # A running application still reads from a server that rejects writes.
        members = [node for node in root.members if not is_auto(node)]
        is_urgent = not merged(root.members)[OPTIONAL]
        targets = monitored(targets, [node.name for node in members], is_urgent=is_urgent)
    members += targets + skipped
    notes = [note for node in targets for note in _notes_about(node, environment)]
    for name, reason in found.skipped.items():
        if any(name in target.found_in for target in skipped):
            continue
        if reason.needs_attention or (reason.explains_absence and not members):
            notes.append(f"skipped {name}: {reason}")
    del notes[MAX_NOTES:]
    if not members:
        notes.append(f"found no database, cache, queue or search server to check; {advice}")
    return root.replace(
        need=len(members), members=tuple(members), notes=tuple(notes), files=NO_FILES
    )


def _notes_about(node: Node, environment: Mapping[str, str]) -> Iterator[str]:
    names = settings_behind(node)
    yield f"found {node.name} in {', '.join(names)}"
    for name in names:
        # The gate removes a line break from an address, but many drivers do not.
        if environment.get(name, "").endswith("\n"):
            yield f"{name} ends with a line break; {ECHO_ADDS_LINE_BREAK}"


def _own_pod(environment: Mapping[str, str]) -> tuple[str, ...]:
    """Return the name and the addresses of this pod."""
    name = environment.get("HOSTNAME", "").lower()
    return (name, *Files().addresses(name))
