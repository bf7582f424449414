"""Redis Sentinel: find out which server is the primary.

See "High availability with Redis Sentinel" in the Redis documentation.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable
from service_precheck.net.addresses import host_port, is_address, is_name, read_port

from .client import Client


def find_primary(client: Client, name: str) -> tuple[str, int]:
    """Return the host and port of the primary that a sentinel watches under this name.

    Raises ServerError. Raises NotReady if the sentinel reports that the primary is down
    (`no-leader`), or if the reply is invalid (`protocol`).
    """
    # GET-MASTER-ADDR-BY-NAME returns only the address. MASTER also reports whether the primary is
    # down, so the gate does not need to wait for a connection that fails.
    reply = client.call("SENTINEL", "MASTER", name)
    if not isinstance(reply, tuple):
        raise client.unexpected("SENTINEL MASTER", repr(reply))
    fields = {key or "": value or "" for key, value in zip(reply[::2], reply[1::2], strict=False)}
    host, port = fields.get("ip", ""), read_port(fields.get("port", ""))
    if port is None or not (is_address(host) or is_name(host)):
        raise client.unexpected("SENTINEL MASTER", repr(reply))
    flags = fields.get("flags", "").split(",")
    if "s_down" in flags or "o_down" in flags:
        primary = f"{host_port(host, port)}, the primary of {printable(name, 60)}"
        state = f"is down (flags {printable(','.join(flags), 80)})"
        raise blocked(Cause.NO_LEADER, f"{client.peer} reports that {primary}, {state}")
    client.call("SENTINEL", "CKQUORUM", name)
    return host, port
