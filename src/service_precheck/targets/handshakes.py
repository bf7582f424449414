"""Notice probes that abort the handshake of a server that blocks clients for doing so.

A plain `HOST:PORT`, or a URL with the wrong scheme, may reach such a server. Its greeting
identifies it. The catalogue has the `handshake_limit` of each scheme.
"""

import re
from collections.abc import Sequence

from service_precheck.catalogue.services import SERVICES
from service_precheck.net.addresses import host_port

from .schemes import BUILT_IN
from .target import Target

_LIMITS = {service.name: service.handshake_limit for service in SERVICES if service.handshake_limit}


def aborted_handshake_hint(target: Target, greetings: Sequence[bytes]) -> str:
    """Return a hint if a server counts a probe of this target as an aborted handshake, or else "".

    `greetings` contains the first bytes that the probe received on each connection.
    """
    # Servers do not count connections to a Unix socket, and a scheme from another package may
    # complete the handshake.
    if target.scheme.name == "unix" or target.scheme.name not in BUILT_IN:
        return ""
    for scheme, limit in _LIMITS.items():
        if scheme != target.scheme.name and any(re.match(limit.greeting, g) for g in greetings):
            where = "HOST:PORT"
            if target.port and "," not in target.host:
                where = host_port(target.host, target.port)
            return f"write {scheme}://{where}, because {limit.description}"
    return ""
