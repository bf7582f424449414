"""Replace `auto` with the servers in this process's settings. `discovery` does the guessing."""

from collections.abc import Mapping
from functools import partial

from service_precheck.core.errors import NotReady, UsageError, invalid
from service_precheck.core.runtime import Runtime
from service_precheck.core.text import escaped
from service_precheck.discovery.servers.addresses import Skip
from service_precheck.net.dns.config import Files
from service_precheck.system import threads
from service_precheck.system.environment import detect_runtime
from service_precheck.system.files import read_bytes
from service_precheck.targets.auto import FILE, REQUIRED, merged
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Group, is_auto
from service_precheck.targets.options.security import ECHO_ADDS_LINE_BREAK

from .found_targets import Discovery, discover, settings_behind

MAX_FILE_BYTES = 256 * 1024
FILE_TIMEOUT_SECONDS = 5.0
MAX_NOTES = 100
# An error lists at most this many skipped settings.
MAX_LISTED_SETTINGS = 3
NOTHING_FOUND = (
    "found no database, cache, queue or search server to check; name the servers as targets"
)


def discover_here(
    root: Group,
    environment: Mapping[str, str],
    *,
    optional: bool = False,
    has_timeout: bool = False,
) -> Discovery:
    """Return what `auto` finds. A file that it cannot read is among the skipped settings.

    With `optional`, nothing waits for the servers, unless they are `#required`. Raises UsageError
    if `#required` finds none.
    """
    auto = merged(root.members)
    # The options of several `auto` may contradict each other.
    if errors := auto.scheme.errors(auto):
        raise UsageError(*errors)
    if optional and not auto[REQUIRED]:
        auto = auto.with_option(OPTIONAL, True)
    settings: dict[str, str] = {}
    unreadable = {}
    for path in auto[FILE]:
        try:
            settings |= _settings_in(path)
        except Skip as reason:
            unreadable[escaped(path)] = Skip(escaped(str(reason)))
    pod = _own_pod(environment)
    found = discover(environment, auto, root.members, pod, files=settings, has_timeout=has_timeout)
    found = found._replace(skipped=unreadable | found.skipped)
    if auto[REQUIRED] and not found.has_server:
        raise _no_server(found)
    return found


def _no_server(found: Discovery) -> UsageError:
    skipped = [f"{name} because {reason}" for name, reason in found.skipped.items()]
    problem = "auto#required found no database, cache, queue or search server in the variables"
    if skipped:
        problem += f", and skipped {', '.join(skipped[:MAX_LISTED_SETTINGS])}"
    advice = (
        "give the gate the application's variables, add their file with #file=PATH, or write the "
        "servers as targets in place of auto"
    )
    return invalid(problem, advice)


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
        advice = "" if merged(root.members)[FILE] else ", or add their file with auto#file=PATH"
        notes.append(NOTHING_FOUND + advice)
    members += found.targets
    return root.replace(need=len(members), members=tuple(members), notes=tuple(notes))


def _settings_in(path: str) -> dict[str, str]:
    from service_precheck.discovery.files import settings_in  # noqa: PLC0415 only for #file=

    try:
        data = threads.call(partial(read_bytes, path, MAX_FILE_BYTES), "read", FILE_TIMEOUT_SECONDS)
    except NotReady as error:
        raise Skip(error.verdict.seen) from None
    except TimeoutError:
        raise Skip("its file system does not respond") from None
    return settings_in(data.decode(errors="replace"), path)


def _own_pod(environment: Mapping[str, str]) -> tuple[str, ...] | None:
    """Return the name and the addresses of this pod, or None outside a pod."""
    if detect_runtime(environment) is not Runtime.POD:
        return None
    name = environment.get("HOSTNAME", "").lower()
    return (name, *Files().addresses(name))
