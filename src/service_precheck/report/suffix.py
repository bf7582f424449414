"""The stable parts of a line about a dependency: `NAME: SENTENCE [CAUSE] {KEY=VALUE ...}`.

`precheck why` reads these lines from gates of other versions, so the patterns here must not change.
docs/reference/commands.md describes the format. A line has a field only if its name does not
already show the same fact.
"""

import re
from urllib.parse import quote

from service_precheck.engine.state import State

# A group or a few plain words end before ": ". Any other name ends at the first space.
NAME = r"[a-z]+\(.*?(?=: )|[\w -]{1,40}(?=: )|\S+?(?=:? )"
WORD = r"[a-z][a-z\d-]*"
# With `-v`, the number of the attempt follows the cause in parentheses.
CAUSE = rf" \[({WORD})\](?: \([\w ]+\))?$"
FIELDS = rf" \{{({WORD}=[^{{}}]*)\}}$"
# In the result of a gate, the field with the settings in which `auto` has found a target.
FOUND_IN = "found-in"
# In the log of a monitor, the field of an optional dependency that is not ready.
OPTIONAL = "optional"


def looks_like_target(name: str) -> bool:
    """Return True if readers take a display name for the target, unless it has the field `host`."""
    return any(mark in name for mark in ":.(")


def location(state: State) -> dict[str, str]:
    """Return the fields `host` and `ip` of a dependency that is not ready, as far as needed."""
    fields: dict[str, str] = {}
    if state.cause is None:
        return fields
    if _needs_host(state):
        fields["host"] = state.host
    if state.ip:
        fields["ip"] = state.ip
    return fields


def with_fields(text: str, name: str, fields: dict[str, str]) -> str:
    """Return a line about a dependency with these fields. `text` starts with `name`."""
    if _needs_name(text, name):
        fields = {"name": name, **fields}
    if not fields:
        return text
    pairs = " ".join(f"{key}={quote(value, safe=':/,[]@*()')}" for key, value in fields.items())
    return f"{text} {{{pairs}}}"


def defused(hint: str) -> str:
    """Return a hint that does not end like a line about a dependency. It may quote a server."""
    if re.search(CAUSE, hint) or re.search(FIELDS, hint):
        return f"{hint}."
    return hint


def _needs_host(state: State) -> bool:
    if state.products or not looks_like_target(state.name):
        return bool(state.host)
    options = state.target
    if state.members:
        options = state.target.rpartition(")")[2]
    return "#name=" in options


def _needs_name(text: str, name: str) -> bool:
    if text.endswith("}"):
        # Only the last braces count, and they must not be those of a server.
        return True
    found = re.match(NAME, text)
    return found is None or found[0] != name
