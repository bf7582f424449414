"""Redis clusters: check the state that a node reports, and read its redirections to other nodes.

See "MOVED Redirection" and "ASK redirection" in the Redis cluster specification, and the
documentation of the commands CLUSTER INFO and CLUSTER NODES.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import is_address, is_name, read_port

from .client import Client, ServerError
from .info import Info

SLOTS = 16_384


def check(client: Client, *, every_slot: bool) -> str:
    """Check that the cluster works, according to the connected node.

    Return a description for the verdict.

    With `every_slot`, the cluster must also serve every slot. Raises ServerError, and NotReady
    (`too-few`, `not-ready`, `failed`). The cause `failed` means that the server is not part of a
    cluster.
    """
    try:
        info = Info(client.text("CLUSTER", "INFO"))
    except ServerError as error:
        if "cluster support disabled" not in error.message:
            raise
        seen = f"{client.peer} is not part of a cluster: {printable(error.message, 100)}"
        hint = "set 'cluster-enabled yes' on the server, or remove #cluster"
        raise NotReady(Verdict(Cause.FAILED, seen, hint, final=True)) from error
    state, served = info.text("cluster_state"), max(0, info.number("cluster_slots_ok"))
    seen = f"{client.peer} reports cluster_state:{state}"
    if served < SLOTS and (every_slot or state != "ok"):
        assigned = max(0, info.number("cluster_slots_assigned"))
        slots = f"{served} of {SLOTS} slots served, {assigned} assigned"
        raise blocked(Cause.TOO_FEW, f"{seen} ({slots})")
    if state != "ok":
        raise blocked(Cause.NOT_READY, seen)
    return f"is in a cluster that serves all {SLOTS} slots"


def check_own_slots(client: Client) -> None:
    """Check that the connected node owns at least one slot.

    Raises NotReady (`not-ready`), ServerError.
    """
    for line in client.text("CLUSTER", "NODES").splitlines():
        # The third field contains the flags. Slots start at the ninth, and slots that move are in
        # brackets.
        fields = line.split(None, 8)
        if len(fields) == 9 and "myself" in fields[2].split(",") and fields[8][0].isdecimal():
            return
    seen = f"{client.peer} owns no slots of its cluster, so it takes no writes"
    hint = (
        "assign slots to this node, or replace #role=primary with #cluster to check the whole "
        "cluster"
    )
    raise blocked(Cause.NOT_READY, seen, hint)


def redirection(client: Client, error: ServerError) -> tuple[str, int]:
    """Return the host and port in a redirection such as `MOVED 3999 10.0.0.7:6379`.

    The host is empty if the other node has the same host. Raises NotReady (`protocol`) if the
    redirection is invalid.
    """
    host, _, digits = error.message.rpartition(" ")[2].rpartition(":")
    port = read_port(digits)
    if port is None or (host and not is_address(host) and not is_name(host)):
        raise client.unexpected(error.command[0], error.message)
    return host, port
