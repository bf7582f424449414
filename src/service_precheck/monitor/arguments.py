"""Check and parse the arguments of `Monitor` and its methods."""

import os
from pathlib import Path
from typing import Any

from service_precheck.core.errors import Masked, UsageError, closest, invalid
from service_precheck.core.runtime import Caller
from service_precheck.library import log_notes, parsed
from service_precheck.net.addresses import is_address
from service_precheck.reading import expanded, parse_all
from service_precheck.targets.groups import Group, leaves
from service_precheck.targets.lines import TARGETS_VARIABLE, lines
from service_precheck.targets.masking import mask
from service_precheck.targets.values import PORT, ValueKind

from .checks import is_async
from .settings import Site


def argument_error(given: str, message: str, advice: str = "") -> UsageError:
    """Return the error for a wrong argument. `given` must not contain a secret."""
    return invalid(message, advice, given=Masked(given))


def require_name(name: object, names: list[str]) -> None:
    """Raise KeyError unless a dependency has this name."""
    if name not in names:
        similar = closest(str(name), names, 0.5)
        advice = f"did you mean {similar!r}? The" if similar else "the"
        raise KeyError(
            f"there is no dependency {mask(str(name))!r}; {advice} names are {', '.join(names)}"
        )


def require_listener(function: object) -> None:
    """Raise TypeError unless a thread can call this function."""
    if not callable(function):
        raise TypeError(f"a listener must be a function, not {type(function).__name__}")
    if is_async(function):
        raise TypeError(
            "a listener must not be an async function, because it runs in a thread; "
            "pass a plain function that calls asyncio.run or asyncio.run_coroutine_threadsafe"
        )


def require_value(kind: ValueKind[Any], given: str, value: object) -> None:
    """Raise UsageError if this kind does not allow the value."""
    try:
        kind.read(str(value))
    except UsageError as error:
        raise argument_error(given, error.errors[0].problem, error.errors[0].correction) from None


def parse_targets(targets: tuple[str, ...]) -> Group:
    """Return the targets in the arguments, or else in the environment."""
    if targets:
        return parsed(targets, Caller.MONITOR)
    text = os.environ.get(TARGETS_VARIABLE, "")
    if not text.strip():
        advice = f'write Monitor("auto"), or set {TARGETS_VARIABLE}'
        raise argument_error("", "no target was given", advice)
    root = parse_all(lines(text, TARGETS_VARIABLE), os.environ)
    root = expanded(root, os.environ, Caller.MONITOR)
    log_notes(root)
    return root


def parse_site(port: int, host: str, app: str, taken_names: list[str]) -> Site:
    """Check the arguments of `Monitor.serve`."""
    if not isinstance(port, int):
        raise TypeError(f"port must be an int, not {port!r}; write int(...)")
    require_value(PORT, f"port={port}", port)
    if host and not is_address(host):
        raise argument_error(
            f"host={mask(host)!r}", "is not an IP address", "write host='127.0.0.1'"
        )
    return Site(port, host, _parse_app(str(app), taken_names) if app else None)


def _parse_app(app: str, taken_names: list[str]) -> Group:
    """Return the target for the application's address, with a name of its own."""
    # gunicorn's `--bind` also takes `:PORT` and `unix:PATH`.
    address = f"127.0.0.1{app}" if app[0] == ":" and app[1:].isdigit() else app
    if app.startswith("unix:") and not app.startswith("unix://"):
        address = f"unix://{Path(app.removeprefix('unix:')).absolute()}"
    name = "app"
    while name in taken_names:
        name = f"own-{name}"
    try:
        root = parsed((f"{address}#name={name}#on-lost=leave",), Caller.MONITOR)
    except UsageError as error:
        message = error.errors[0].problem
    else:
        if all(leaf.scheme.name != "dns" for leaf in leaves(root)):
            return root
        message = "there is no port"
    raise argument_error(f"app={mask(app)!r}", message, "write app='127.0.0.1:8000'")
