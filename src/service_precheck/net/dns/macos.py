"""Names that DNS servers do not know, but macOS does.

On macOS, `/etc/resolv.conf` lists only the main DNS servers. The system also knows the servers of a
VPN, the files in `/etc/resolver`, and the `.local` names of other machines in the same network (RFC
6762).
"""

from __future__ import annotations

import socket

from service_precheck.system import clock, threads


def addresses(name: str, deadline: float) -> tuple[str, ...]:
    """Return the addresses that other programs on this Mac get, or nothing at the deadline."""

    def look_up() -> tuple[str, ...]:
        try:
            found = socket.getaddrinfo(name, None, 0, socket.SOCK_STREAM)
        except (OSError, UnicodeError):
            return ()
        return tuple(dict.fromkeys(str(place[0]) for *_, place in found))

    try:
        # Nothing can cancel this look-up, so it has a thread of its own.
        return threads.call(look_up, "names", deadline - clock.monotonic())
    except TimeoutError:
        return ()
