"""Note the variables of libpq that the gate ignores. The gate loads this module only if one of them is set."""

from __future__ import annotations

from collections.abc import Mapping

from service_precheck.net.addresses import read_port

from .security import wants_tls
from .target import Target


def note_variables(target: Target, rest: str, environment: Mapping[str, str]) -> None:
    """Add a note if libpq would connect in another way than the target. `rest` follows the scheme."""
    ignored = {}
    host = rest.partition("/")[0].partition("?")[0].rpartition("@")[2]
    port = read_port(environment.get("PGPORT", ""))
    if port not in (None, target.port) and ":" not in host.rpartition("]")[2]:
        ignored[f"PGPORT={port}"] = f":{port} after the host"
    mode = environment.get("PGSSLMODE")
    has_choice = wants_tls(target) or any(
        name in ("tls", "unix-socket") for name, _ in target.given
    )
    if mode in ("disable", "require", "verify-ca", "verify-full") and not has_choice:
        ignored[f"PGSSLMODE={mode}"] = f"sslmode={mode} to the URL's parameters"
    if ignored:
        right = f"to connect as psql does, add {' and '.join(ignored.values())}"
        target.add_note(f"the gate ignores {' and '.join(ignored)}; {right}")
